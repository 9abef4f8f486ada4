package image

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/distribution/reference"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/context"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// Handle is what other blocks may know of an image.
type Handle struct {
	Product *images.Product
	Builder images.Builder
}

type expander struct {
	in *providers.Instance
	b  *imageBlock
	r  *images.Recipe
	p  *images.Product
	ds diag.List

	names []string // see stageNames
}

func (x *expander) errorf(at diag.Range, summary, format string, args ...any) {
	x.ds = append(x.ds, diag.Diagnostic{Summary: summary, Detail: fmt.Sprintf(format, args...), Subject: at.Ptr(), Within: x.in.Within})
}

func expand(in *providers.Instance, b *imageBlock) (providers.Expansion, diag.List) {
	x := &expander{in: in, b: b}
	x.r = &images.Recipe{Addr: string(in.Addr), At: in.Range, Within: in.Within, Platforms: b.Platforms.V, Provenance: b.Provenance.V}
	x.p = &images.Product{Recipe: x.r, MaxSize: int64(b.MaxSize.V), Ignore: b.Allow.V, Metadata: x.path(b.Metadata.V)}
	if b.Epoch.Set {
		x.r.Epoch = &b.Epoch.V
	}
	if p := b.Provenance; p.Set && p.V != "min" && p.V != "max" {
		x.errorf(p.At, "Unknown provenance", "provenance is \"min\" or \"max\", not %q.", p.V)
	}
	files := x.context()
	x.secrets()
	if b.Dockerfile != nil {
		x.dockerfile()
	} else {
		x.stages()
	}
	x.config()
	x.templates()
	x.startup()
	x.tests()
	x.outputs()
	x.onlyFiles()
	x.sbom()
	x.scanners()
	x.format()
	x.sign()
	x.compression()
	x.caches()
	x.sharedCaches()
	x.publishedPasswords()
	x.leaveOut()
	builder := x.builder()
	x.ds = append(x.ds, images.Check(x.r, files)...)
	if x.ds.HasErrors() {
		return providers.Expansion{}, x.ds
	}
	return x.expansion(builder), x.ds
}

func (x *expander) expansion(builder images.Builder) providers.Expansion {
	res := x.in.Resource("", builder.Name, Image{Product: x.p, Builder: builder})
	res.NotAHost, res.Words.Explain = true, res.Spec.(Image).explain
	q := images.Status{Product: x.p}
	known := func(value func(images.StatusFact) string) providers.Deferred {
		return providers.Deferred{Type: cty.String, Lanes: []string{builder.Name},
			Queries: func(string) []plan.Query { return []plan.Query{q} },
			Value: func(_ string, f plan.Facts) (cty.Value, bool) {
				s, ok := q.In(f)
				if !ok {
					return cty.NilVal, false
				}
				text := value(s)
				return cty.StringVal(text), text != ""
			}}
	}
	tag, format := cty.NullVal(cty.String), cty.StringVal(x.b.Format.Or("oci"))
	if len(x.b.Tags.V) > 0 {
		tag = cty.StringVal(x.b.Tags.V[0])
	}
	app.AddBuilt(x.in)
	return providers.Expansion{
		Resources: []*plan.Resource{res},
		Handle:    &Handle{x.p, builder},
		Exports:   map[string]cty.Value{"name": cty.StringVal(x.in.Label), "tag": tag, "format": format},
		Deferred: map[string]providers.Deferred{
			"digest": known(func(f images.StatusFact) string { return DigestOf(x.p, f) }),
			"ref":    known(func(f images.StatusFact) string { return RefOf(x.p, f) }),
		},
	}
}

// path resolves a path that is relative to the configuration.
func (x *expander) path(p string) string {
	if p == "" || filepath.IsAbs(p) {
		return p
	}
	return filepath.Join(x.in.World.Dir, p)
}

// context finds the directory that files come from, when any do.
func (x *expander) context() fs.FS {
	b := x.b
	name := b.Context.Or(".")
	dir := x.path(name)
	abs, err := filepath.Abs(dir)
	if err != nil {
		abs = dir
	}
	info, err := os.Stat(dir)
	switch {
	case err != nil:
		x.errorf(b.Context.Place(x.in.Range), "No such directory", "The context %q is unreadable: %s doesn't exist.", name, dir)
		return nil
	case !info.IsDir():
		x.errorf(b.Context.Place(x.in.Range), "No such directory", "The context %q isn't a directory.", name)
		return nil
	}
	files := os.DirFS(dir)
	lists, list := files, b.IgnoreFile.Or(context.IgnoreFile)
	if own := x.dockerfilePath() + context.IgnoreFile; b.Dockerfile != nil && !b.IgnoreFile.Set {
		// A Dockerfile may have its own ignore list beside it, which replaces the general one.
		file := filepath.Join(dir, own)
		if _, err := os.Stat(file); err == nil {
			lists, list = os.DirFS(filepath.Dir(file)), filepath.Base(file)
		}
	}
	ignore, err := context.Ignore(lists, list, b.IgnoreFile.Set)
	if err != nil {
		x.errorf(b.IgnoreFile.Place(x.in.Range), "Unsuitable ignore list", "The file %q in the context is unreadable: %v.", list, err)
		return nil
	}
	own, err := context.Patterns(b.Ignore.V)
	if err != nil {
		x.errorf(b.Ignore.At, "Unsuitable ignore list", "The list cannot be read: %v.", err)
		return nil
	}
	scope, _, _ := strings.Cut(string(x.in.Block), "image.")
	x.r.Context = &images.Context{Dir: abs, Name: filepath.ToSlash(filepath.Clean(name)), Scope: scope, At: b.Context.Place(x.in.Range), Ignore: append(ignore, own...)}
	return files
}

// leaveOut excludes files from build contexts that nobody wants in an image: configurations
// with their hosts, values of variables, files that secrets are read from, and files that
// builds write there. This includes the files of all other images. Otherwise this image would
// contain their secrets, and change with their builds.
func (x *expander) leaveOut() {
	if x.r.Context != nil {
		x.r.Context.Ignore = append(x.r.Context.Ignore, configuration(x.r)...)
	}
	ignoreMade(x.r, x.p)
	for _, h := range x.in.World.Handles {
		if other, ok := h.(*Handle); ok && other.Product != x.p {
			ignoreMade(x.r, other.Product)
			ignoreMade(other.Product.Recipe, x.p)
		}
	}
}

// LeaveOut implements providers.Packer.
func (h *Handle) LeaveOut(files []string) {
	for _, r := range append(namedDirectories(h.Product.Recipe), h.Product.Recipe) {
		for _, file := range files {
			if r.Context != nil {
				ignore(r, file, false)
			}
		}
	}
}

// configuration returns patterns of the files that clusterform itself reads, except those
// that a step takes by name.
func configuration(r *images.Recipe) []string {
	used, _ := r.Paths()
	if r.Dockerfile != nil {
		used = r.Dockerfile.Needs.Sources
	}
	suffixes := []string{".cf.hcl", ".cf.json", ".cfvars.hcl", ".cfvars.json", ".cfvars.yaml", ".cfvars.yml"}
	out := providers.Map(suffixes, func(s string) string { return "**/*" + s })
	for _, u := range used {
		if slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(u, s) }) {
			out = append(out, "!"+images.Clean(u))
		}
	}
	return out
}

// ignoreMade excludes from the context of r the files that p reads secrets from, and those that
// a build of p writes there.
func ignoreMade(r *images.Recipe, p *images.Product) {
	for _, dir := range namedDirectories(r) {
		ignoreMade(dir, p)
	}
	if r.Context == nil {
		return
	}
	for _, s := range p.Recipe.Secrets {
		ignore(r, s.Value.File, false)
	}
	ignore(r, p.Metadata, p.Recipe == r)
	for _, o := range p.Outputs {
		ignore(r, o.Path, p.Recipe == r)
	}
	for _, c := range p.Caches {
		ignore(r, c.Path, p.Recipe == r)
	}
}

// ignore excludes a file or a directory from the context of r, unless a step uses exactly that
// path. With always, it is excluded even then.
func ignore(r *images.Recipe, file string, always bool) {
	if file == "" {
		return
	}
	abs, err := filepath.Abs(file)
	if err != nil {
		return
	}
	rel, err := filepath.Rel(r.Context.Dir, abs)
	if err != nil || !filepath.IsLocal(rel) || rel == "." {
		return
	}
	rel = filepath.ToSlash(rel)
	used, _ := r.Paths()
	wanted := slices.ContainsFunc(used, func(u string) bool { return strings.HasPrefix(images.Clean(u)+"/", rel+"/") })
	if at, known := slices.BinarySearch(r.Context.Made, rel); !known && (!wanted || always) {
		r.Context.Made = slices.Insert(r.Context.Made, at, rel)
	}
}

func (x *expander) secrets() {
	seen := map[string]bool{}
	for _, s := range x.b.Secrets {
		switch n := providers.Given(s.Value.Set, s.File.Set, s.Env.Set); {
		case n != 1:
			x.errorf(s.Range, "Unclear secret", "A secret needs exactly one of value, file and env, not %d.", n)
		case seen[s.Name]:
			x.errorf(s.Range, "Duplicate secret", "There are two secrets %q.", s.Name)
		}
		seen[s.Name] = true
		x.r.Secrets = append(x.r.Secrets, images.Secret{Name: s.Name, At: s.Range, Value: images.SecretValue{Text: s.Value.V, File: x.path(s.File.V), Env: s.Env.V}, Version: s.Version.V})
	}
}

func (x *expander) stageNames() []string {
	if x.names == nil {
		x.names = providers.SortedSet(providers.Map(x.b.Stages, func(s stageBlock) string { return s.Name }))
	}
	return x.names
}

func (x *expander) stages() {
	if !x.b.From.Set && x.b.Shrink == nil {
		x.errorf(x.in.Range, "Missing required argument", "The argument \"from\" is required: scratch, a stage, an image with a tag, or another image block. To use an existing Dockerfile, add a dockerfile block.")
	}
	for i := range x.b.Stages {
		s := &x.b.Stages[i]
		if !s.From.Set {
			x.errorf(s.Range, "Missing required argument", "The argument \"from\" is required: the base of the stage.")
		}
		st := x.stage(&s.stageBody, s.Range)
		st.Name, st.Platform = s.Name, s.Platform.V
		x.r.Stages = append(x.r.Stages, st)
	}
	x.r.Stages = append(x.r.Stages, x.stage(&x.b.stageBody, x.in.Range))
	if x.b.Shrink != nil {
		x.shrink(x.b.Shrink, x.r.Final())
	}
}

func (x *expander) stage(b *stageBody, at diag.Range) *images.Stage {
	s := &images.Stage{At: at, From: x.origin(b.From), Workdir: b.Workdir.V, Env: b.Env.V,
		Arg: b.Arg.V, Path: b.Path.V, Shell: b.Shell.V}
	if b.From.Set && s.From.Kind == images.FromContext {
		x.errorf(b.From.At, "Unsuitable beginning", "The context can't be the base of a stage. Write from = \"scratch\" and copy the files.")
	}
	for i := range b.Runs {
		s.Steps = append(s.Steps, x.run(&b.Runs[i]))
	}
	for i := range b.Copies {
		s.Steps = append(s.Steps, x.copy(&b.Copies[i]))
	}
	for i := range b.Takes {
		s.Steps = append(s.Steps, x.take(&b.Takes[i]))
	}
	for i := range b.Accounts {
		s.Steps = append(s.Steps, x.account(&b.Accounts[i]))
	}
	for _, d := range b.Directories {
		s.Steps = append(s.Steps, images.Step{At: d.Range, Copy: &images.Copy{From: images.Origin{Kind: images.FromNothing, At: d.Range}, To: d.Path, Owner: d.Owner.V, Mode: bits(d.Mode)}})
	}
	// Blocks of several kinds come apart when they are decoded; the order they are
	// written in is the order they are done in.
	sort.SliceStable(s.Steps, func(i, j int) bool { return s.Steps[i].At.Start.Byte < s.Steps[j].At.Start.Byte })
	return s
}

func (x *expander) run(b *runBlock) images.Step {
	r := &images.Run{Command: b.Command.V.Line, Args: b.Command.V.Args, Env: b.Env.V, Workdir: b.Workdir.V, User: b.User.V, Network: b.Network.V}
	for _, m := range b.Caches {
		c := images.Mount{Kind: images.CacheMount, At: m.Range, Target: m.Target, ID: m.ID.Or(m.Target), Sharing: m.Sharing.V, Source: m.Source.V, UID: m.UID.V, GID: m.GID.V, Mode: bits(m.Mode)}
		if m.From.Set {
			c.From = new(x.origin(m.From))
		}
		r.Mounts = append(r.Mounts, c)
	}
	for _, m := range b.Secrets {
		s := images.Mount{Kind: images.SecretMount, At: m.Range, ID: m.Name, Target: m.Target.V, Env: m.Env.V, UID: m.UID.V, GID: m.GID.V, Mode: bits(m.Mode)}
		if s.Target == "" && s.Env == "" {
			s.Target = "/run/secrets/" + m.Name
		}
		r.Mounts = append(r.Mounts, s)
	}
	for _, m := range b.SSH {
		r.Mounts = append(r.Mounts, images.Mount{Kind: images.SSHMount, At: m.Range, ID: m.ID.V, Target: m.Target.V, UID: m.UID.V, GID: m.GID.V})
	}
	for _, m := range b.Tmpfs {
		r.Mounts = append(r.Mounts, images.Mount{Kind: images.TmpfsMount, At: m.Range, Target: m.Target, Size: int64(m.Size.V)})
	}
	for _, m := range b.Binds {
		o := images.Origin{Kind: images.FromContext, At: m.Range}
		if m.From.Set {
			o = x.origin(m.From)
		}
		r.Mounts = append(r.Mounts, images.Mount{Kind: images.BindMount, At: m.Range, Target: m.Target, From: &o, Source: m.Source.Or("."), Writable: m.Writable.V})
	}
	return images.Step{At: b.Range, Run: r}
}

func (x *expander) copy(b *copyBlock) images.Step {
	c := &images.Copy{Sources: b.Source.V, At: b.Source.Place(b.Range), To: b.To.V, Owner: b.Owner.V, Exclude: b.Exclude.V, Link: b.Link.V, Unpack: b.Unpack.V, Mode: bits(b.Mode)}
	set := map[string]bool{"from": b.From.Set, "content": b.Content.Set, "url": b.URL.Set, "git": b.Git.Set}
	given := providers.Filter([]string{"from", "content", "url", "git"}, func(name string) bool { return set[name] })
	if len(given) > 1 {
		x.errorf(b.Range, "Unclear source of a copy", "A copy has one source, not %s.", strings.Join(given, " and "))
	}
	needsSource := true
	switch {
	case b.Content.Set:
		c.From, c.Content, needsSource = images.Origin{Kind: images.FromContent, At: b.Content.At}, []byte(b.Content.V), false
		if b.Source.Set {
			x.errorf(b.Source.At, "Unclear source of a copy", "source and content are mutually exclusive. Remove one of them.")
		}
		if strings.HasSuffix(c.To, "/") {
			x.errorf(b.To.At, "Name of a file is missing", "content needs the path of a file, but %q is a directory.", c.To)
		}
	case b.URL.Set:
		c.From = images.Origin{Kind: images.FromHTTP, Name: b.URL.V, Checksum: "sha256:" + strings.TrimPrefix(strings.ToLower(b.SHA256.V), "sha256:"), At: b.URL.At}
		c.Sources, needsSource = []string{"/"}, false
	case b.Git.Set:
		c.From = images.Origin{Kind: images.FromGit, Name: b.Git.V, Checksum: strings.ToLower(b.Commit.V), Secret: b.Secret.V, At: b.Git.At}
		if !b.Source.Set {
			c.Sources = []string{"/"}
		}
		needsSource = false
	case b.From.Set:
		c.From = x.origin(b.From)
	default:
		c.From = images.Origin{Kind: images.FromContext, At: b.Range}
	}
	if b.Secret.Set && !b.Git.Set {
		x.errorf(b.Secret.At, "Secret without a repository", "secret is the token for the repository in git. To use a secret in a command, add it to a run block.")
	}
	if needsSource && len(b.Source.V) == 0 {
		x.errorf(b.Range, "Missing required argument", "The argument \"source\" is required: the files to copy.")
	}
	return images.Step{At: b.Range, Copy: c}
}

func (x *expander) account(b *accountBlock) images.Step {
	a := &images.Account{Name: b.Name, GID: b.GID.Or(b.UID.V), Home: b.Home.V, Shell: b.Shell.V, Groups: b.Groups.V}
	switch {
	case b.UID.Set:
		a.UID = &b.UID.V
	case !b.GID.Set:
		x.errorf(b.Range, "Missing required argument", "An account needs uid (a user) or gid (a group).")
	case b.Home.Set || b.Shell.Set || b.Groups.Set:
		x.errorf(b.Range, "Missing required argument", "home, shell and groups need a user. Set uid.")
	}
	return images.Step{At: b.Range, Copy: &images.Copy{From: images.Origin{Kind: images.FromAccount, At: b.Range}, At: b.Range, To: "/etc/passwd", Account: a}}
}

func bits(m providers.Attr[providers.Mode]) *uint32 {
	if !m.Set {
		return nil
	}
	return new(uint32(m.V))
}

// origin says what a word means: scratch, the context, a stage, or else an image
// in a registry.
func (x *expander) origin(a providers.Attr[Origin]) images.Origin {
	o, names := images.Origin{Name: a.V.Text, At: a.At}, x.stageNames()
	switch {
	case a.V.ID != "":
		h, ok := x.in.World.Handles[a.V.ID].(*Handle)
		if !ok {
			x.errorf(a.At, "Not an image", "%s isn't an image.", a.V.ID)
			return o
		}
		o.Kind, o.Name, o.Image = images.FromImage, "", h.Product.Recipe
		h.Product.Inner = true
	case slices.Contains(names, o.Name):
		o.Kind = images.FromStage
	case o.Name == string(images.FromScratch):
		o.Kind, o.Name = images.FromScratch, ""
	case o.Name == string(images.FromContext):
		o.Kind, o.Name = images.FromContext, ""
	default:
		o.Kind = images.FromRegistry
		if n, err := reference.ParseNormalizedNamed(o.Name); err == nil && !strings.ContainsAny(o.Name, "/:@") && len(names) > 0 {
			// A single word is more likely a misspelled stage than an image without a tag.
			if near := diag.Suggest(o.Name, names); near != "" {
				x.errorf(a.At, "Unknown stage", "There is no stage %q. Did you mean %q? To use the image %s of a registry, write its tag.", o.Name, near, reference.FamiliarName(n))
				o.Kind = images.FromScratch // already reported
			}
		}
	}
	return o
}
