package images

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/containerd/platforms"
	"github.com/distribution/reference"
	"github.com/moby/patternmatcher"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/diag"
)

// Check reports mistakes in a recipe before anything is built. files is the context's directory;
// nil skips the checks that need it.
func Check(r *Recipe, files fs.FS) diag.List {
	c := checker{r: r, files: files}
	c.platforms()
	if r.Dockerfile != nil {
		c.dockerfile()
		return c.ds
	}
	c.names()
	if c.cycles() {
		return c.ds
	}
	for _, s := range r.Stages {
		c.stage(s)
	}
	c.templates()
	if !c.ds.HasErrors() {
		c.unused()
	}
	return c.ds
}

// HasCycles reports whether stages of a recipe need each other.
func HasCycles(r *Recipe) bool { return (&checker{r: r}).cycles() }

type checker struct {
	r     *Recipe
	files fs.FS
	ds    diag.List
	match *patternmatcher.PatternMatcher
}

func (c *checker) errorf(at diag.Range, summary, format string, args ...any) {
	c.ds = append(c.ds, diag.Diagnostic{Summary: summary, Detail: fmt.Sprintf(format, args...), Subject: at.Ptr(), Within: c.r.Within})
}

func (c *checker) warnf(at diag.Range, summary, format string, args ...any) {
	c.ds = append(c.ds, diag.Diagnostic{Severity: diag.Warning, Summary: summary, Detail: fmt.Sprintf(format, args...), Subject: at.Ptr(), Within: c.r.Within})
}

func (c *checker) platforms() {
	for _, p := range c.r.Platforms {
		if _, err := platforms.Parse(p); err != nil || !strings.Contains(p, "/") {
			c.errorf(c.r.At, "Not a platform", "%q isn't a platform. Write one such as linux/amd64, linux/arm64 or linux/arm/v7.", p)
		}
	}
}

// names finds stages that share a name.
func (c *checker) names() {
	seen := map[string]*Stage{}
	for _, s := range c.r.Stages[:len(c.r.Stages)-1] {
		switch first := seen[s.Name]; {
		case first != nil:
			c.errorf(s.At, "Duplicate stage", "Duplicate stage name %q; the first one is at %s. Rename one of them.", s.Name, first.At)
		case s.Name == string(FromScratch) || s.Name == string(FromContext) || strings.ContainsAny(s.Name, "/:@ ") || s.Name == "":
			c.errorf(s.At, "Unsuitable name of a stage", "Invalid stage name %q: scratch and context are reserved, and names with slashes, colons or @ are images.", s.Name)
		}
		seen[s.Name] = s
	}
}

// cycles finds stages that need each other, and unknown ones on the way.
func (c *checker) cycles() bool {
	state := map[*Stage]int{}
	found := false
	var stack []*Stage
	var visit func(s *Stage)
	visit = func(s *Stage) {
		switch state[s] {
		case 1:
			found = true
			at := slices.Index(stack, s)
			var names, places []string
			for _, x := range append(slices.Clone(stack[at:]), s) {
				names = append(names, x.label())
			}
			for _, x := range stack[at:] {
				places = append(places, x.label()+" at "+x.At.String())
			}
			c.errorf(s.At, "Cycle of stages", "These stages depend on each other in a cycle: %s.\n\nThey are declared here: %s.", strings.Join(names, " -> "), strings.Join(places, ", "))
			return
		case 2:
			return
		}
		state[s] = 1
		stack = append(stack, s)
		for _, o := range c.r.origins(s) {
			if o.Kind == FromStage {
				if t := c.r.Stage(o.Name); t != nil {
					visit(t)
				}
			}
		}
		stack = stack[:len(stack)-1]
		state[s] = 2
	}
	for _, s := range c.r.Stages {
		visit(s)
	}
	return found
}

func (s *Stage) label() string {
	if s.Name == "" {
		return "the final stage"
	}
	return s.Name
}

func (c *checker) stage(s *Stage) {
	c.origin(s.From, "from")
	if s.Platform != "" && s.Platform != Native {
		if _, err := platforms.Parse(s.Platform); err != nil || !strings.Contains(s.Platform, "/") {
			c.errorf(s.At, "Not a platform", "%q isn't a platform. Write %q for the builder's, or one such as linux/arm64.", s.Platform, Native)
		}
	}
	for i := range s.Steps {
		if st := &s.Steps[i]; st.Run != nil {
			c.run(st)
		} else {
			c.copy(st)
		}
	}
}

// origin checks what a stage or a copy takes something from.
func (c *checker) origin(o Origin, argument string) {
	switch o.Kind {
	case FromStage:
		if c.r.Stage(o.Name) == nil {
			c.errorf(o.At, "Unknown stage", "There is no stage %q.%s", o.Name, c.meant(o.Name))
		}
	case FromRegistry:
		ref, err := reference.ParseNormalizedNamed(o.Name)
		switch {
		case err != nil:
			c.errorf(o.At, "Not the name of an image", "%s = %q is neither a stage nor an image name: %s.%s", argument, o.Name, err, c.meant(o.Name))
		case reference.IsNameOnly(ref):
			c.errorf(o.At, "Image without a version", "There is no stage %q. If it's an image, it needs a tag or a digest, since latest changes without notice.%s Write a tag (%s:VERSION) or a digest (%s@sha256:…).", o.Name, c.meant(o.Name), o.Name, o.Name)
		}
	case FromHTTP:
		if !strings.HasPrefix(o.Checksum, "sha256:") || len(o.Checksum) != 7+64 {
			c.errorf(o.At, "Download without a digest", "The file at %s can change at any time. Set sha256 to its digest (64 hexadecimal digits).", o.Name)
		}
	case FromGit:
		if len(o.Checksum) != 40 && len(o.Checksum) != 64 {
			c.errorf(o.At, "Repository without a commit", "Branches and tags of %s can move. Set commit to the full hash (40 digits).", o.Name)
		}
		if hint, declared := c.secret(o.Secret); o.Secret != "" && !declared {
			c.errorf(o.At, "Missing secret", "The token for %s is the secret %q, which the image doesn't declare.%s", o.Name, o.Secret, hint)
		}
	}
}

func (c *checker) meant(name string) string {
	if near := diag.Suggest(name, c.r.StageNames()); near != "" {
		return fmt.Sprintf(" Did you mean the stage %q?", near)
	}
	if all := c.r.StageNames(); len(all) > 0 {
		return " The stages are: " + strings.Join(all, ", ") + "."
	}
	return ""
}

func (c *checker) run(st *Step) {
	run := st.Run
	if run.Command == "" && len(run.Args) == 0 {
		c.errorf(st.At, "Empty command", "The command is empty. Write a command line as a string, or a program with its arguments as a list.")
	}
	if run.Network != "" && run.Network != "none" && run.Network != "host" {
		c.errorf(st.At, "Unknown network", "network must be \"none\" or \"host\", not %q.", run.Network)
	}
	for i := range run.Mounts {
		c.mount(st, &run.Mounts[i])
	}
}

func (c *checker) mount(st *Step, m *Mount) {
	if m.Target != "" && !path.IsAbs(m.Target) {
		c.errorf(m.At, "Path is not absolute", "The mount point %q must be an absolute path in the container.", m.Target)
	}
	switch m.Kind {
	case SecretMount:
		if hint, declared := c.secret(m.ID); !declared {
			c.errorf(m.At, "Missing secret", "The step needs the secret %q, which the image doesn't declare. The step would find an empty file instead.%s", m.ID, hint)
		}
	case CacheMount:
		if m.Sharing != "" && m.Sharing != "shared" && m.Sharing != "private" && m.Sharing != "locked" {
			c.errorf(m.At, "Unknown sharing", "sharing must be \"shared\", \"private\" or \"locked\", not %q.", m.Sharing)
		}
	}
	if m.From != nil {
		c.origin(*m.From, "from")
		if m.From.Kind == FromContext {
			c.source(m.Source, &Copy{Sources: []string{m.Source}, At: m.At})
		}
	}
}

// secret reports whether the image declares a secret, and what to do where it does
// not.
func (c *checker) secret(id string) (hint string, declared bool) {
	var names []string
	for _, s := range c.r.Secrets {
		names = append(names, s.Name)
	}
	if slices.Contains(names, id) {
		return "", true
	}
	if hint = diag.DidYouMean(id, names); hint != "" {
		return hint, false
	}
	return fmt.Sprintf(" Declare it in the image: secret %q { value = … }, or with file or env instead of value.", id), false
}

// accountName is what a user or a group can be called.
var accountName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)

func (c *checker) copy(st *Step) {
	cp := st.Copy
	c.origin(cp.From, "from")
	if cp.Take != nil {
		c.take(st)
		return
	}
	if cp.Link && cp.Owner != "" && strings.Trim(cp.Owner, "0123456789:") != "" {
		c.errorf(st.At, "Name of an owner with link", "A linked layer can't read /etc/passwd of the layers below it. Write the owner in numbers, such as \"1000:1000\", or remove link.")
	}
	if a := cp.Account; a != nil {
		if !accountName.MatchString(a.Name) {
			c.errorf(st.At, "Unsuitable name of an account", "Invalid account name %q: only letters, digits, dots, hyphens and underscores are allowed.", a.Name)
		}
		for _, x := range []struct{ argument, path string }{{"home", a.Home}, {"shell", a.Shell}} {
			if x.path != "" && (!path.IsAbs(x.path) || strings.ContainsAny(x.path, ":\n")) {
				c.errorf(st.At, "Path is not absolute", "The %s of an account must be an absolute path without a colon, not %q.", x.argument, x.path)
			}
		}
		return
	}
	if cp.From.Kind == FromNothing && (!path.IsAbs(cp.To) || path.Clean(cp.To) == "/") {
		c.errorf(st.At, "Path is not absolute", "%q isn't a valid directory. Write its absolute path in the image.", cp.To)
	}
	if len(cp.Sources) > 1 && !strings.HasSuffix(cp.To, "/") {
		c.errorf(st.At, "Several files to one name", "Several sources are copied to %q. To copy into a directory, end the path with a slash.", cp.To)
	}
	if cp.To == "" {
		c.errorf(st.At, "Missing destination", "The destination is missing.")
	}
	if cp.From.Kind == FromContext {
		for _, s := range cp.Sources {
			c.source(s, cp)
		}
	}
}

// source checks a path or a pattern of the context. A pattern may match nothing where
// another source of the copy is there: package-lock.json* beside package.json.
func (c *checker) source(src string, cp *Copy) {
	p, at := Clean(src), cp.At
	if p == ".." || strings.HasPrefix(p, "../") {
		c.errorf(at, "Path outside of the context", "%q is outside of %s, and a build can only use files of its context. Set context to a directory above both, or move the file.", src, c.r.Context)
		return
	}
	if c.files == nil || p == "." {
		return
	}
	matches := []string{p}
	if isPattern(p) {
		var err error
		if matches, err = fs.Glob(c.files, p); err != nil {
			c.errorf(at, "Unsuitable pattern", "%q isn't a valid pattern of file names: %v.", src, err)
			return
		}
		if len(matches) == 0 && slices.ContainsFunc(cp.Sources, c.exists) {
			return
		}
		if len(matches) == 0 {
			c.errorf(at, "No such file in the context", "Nothing in %s matches %q.", c.r.Context, src)
			return
		}
	} else if _, err := fs.Stat(c.files, p); err != nil {
		if _, err := fs.ReadLink(c.files, p); err != nil {
			c.errorf(at, "No such file in the context", "There is no %q in %s.%s", src, c.r.Context, c.nearPath(p))
			return
		}
	}
	if ignored := c.ignored(matches, at); len(ignored) == len(matches) && len(matches) > 0 {
		c.errorf(at, "Needed file is ignored", "%q is needed here, but the ignore list excludes it (%s). Remove the pattern, or add the exception \"!%s\".", src, ignored[0], p)
	}
}

// exists reports whether a path or a pattern names something in the context.
func (c *checker) exists(src string) bool {
	if !isPattern(src) {
		_, err := fs.Stat(c.files, Clean(src))
		return err == nil
	}
	matches, err := fs.Glob(c.files, Clean(src))
	return err == nil && len(matches) > 0
}

func isPattern(src string) bool { return strings.ContainsAny(src, "*?[") }

// ignored returns, for each path that the ignore list excludes completely, the pattern that
// excludes it.
func (c *checker) ignored(paths []string, at diag.Range) []string {
	if len(c.r.Context.Ignored()) == 0 {
		return nil
	}
	if c.match == nil {
		m, err := patternmatcher.New(c.r.Context.Ignored())
		if err != nil {
			c.errorf(at, "Unsuitable ignore list", "The ignore list is invalid: %v.", err)
			return nil
		}
		c.match = m
	}
	var out []string
	for _, p := range paths {
		ok, err := c.match.MatchesOrParentMatches(p)
		if err != nil || !ok {
			continue
		}
		if info, err := fs.Stat(c.files, p); err == nil && info.IsDir() && c.match.Exclusions() {
			continue // something in it may be excepted
		}
		out = append(out, c.pattern(p))
	}
	return out
}

// pattern is the one that decides about a path: the last that matches.
func (c *checker) pattern(p string) string {
	for _, text := range slices.Backward(c.r.Context.Ignored()) {
		m, err := patternmatcher.New([]string{text})
		if err != nil {
			continue
		}
		if ok, _ := m.MatchesOrParentMatches(p); ok {
			return text
		}
	}
	return "the ignore list"
}

// nearPath names the files that may have been meant.
func (c *checker) nearPath(p string) string {
	dir := path.Dir(p)
	for {
		if _, err := fs.Stat(c.files, dir); err == nil || dir == "." {
			break
		}
		p, dir = dir, path.Dir(dir)
	}
	entries, err := fs.ReadDir(c.files, dir)
	if err != nil {
		return ""
	}
	var names, closest []string
	for _, e := range entries {
		names = append(names, path.Join(dir, e.Name()))
		if strings.EqualFold(e.Name(), path.Base(p)) || strings.TrimSuffix(e.Name(), path.Ext(e.Name())) == strings.TrimSuffix(path.Base(p), path.Ext(p)) {
			closest = append(closest, path.Join(dir, e.Name()))
		}
	}
	if n := diag.Suggest(path.Join(dir, path.Base(p)), names); n != "" {
		closest = append([]string{n}, closest...)
	}
	if len(closest) > 0 {
		return fmt.Sprintf(" Did you mean %q?", closest[0])
	}
	const most = 8
	if len(names) > most {
		names = append(names[:most], fmt.Sprintf("and %d more", len(names)-most))
	}
	if len(names) == 0 {
		return fmt.Sprintf(" The directory %s is empty.", dir)
	}
	return " There are: " + strings.Join(names, ", ") + "."
}

// templateName is what the file of a template can be called.
var templateName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

func (c *checker) templates() {
	seen := map[string]bool{}
	for _, t := range c.r.Templates {
		switch {
		case !templateName.MatchString(t.Name):
			c.errorf(t.At, "Unsuitable name of a template", "Invalid template name %q: only letters, digits, dots, hyphens and underscores are allowed, as in server.properties.", t.Name)
		case seen[t.Name]:
			c.errorf(t.At, "Duplicate template", "There are two templates %q.", t.Name)
		case t.Mode != nil && (*t.Mode == 0 || *t.Mode > 0o777):
			c.errorf(t.At, "Unsuitable mode", "The mode of the template %q must be permission bits such as \"0640\".", t.Name)
		case t.Path != "" && (!path.IsAbs(t.Path) || !doublestar.ValidatePattern(t.Path)):
			c.errorf(t.At, "Unsuitable pattern", "The path of the template %q must be an absolute path or pattern "+
				"in the image, not %q. For a file beside the configuration, set source.", t.Name, t.Path)
		case !path.IsAbs(t.alone().To):
			c.errorf(t.At, "Path is not absolute", "The destination of the template %q must be an absolute path, not %q.", t.Name, t.To)
		}
		seen[t.Name] = true
	}
	if c.ds.HasErrors() || !c.r.asksForEntrypoint() {
		return
	}
	at, spec := c.r.At, c.r.spec()
	if c.r.Templates != nil {
		at = c.r.Templates[0].At
	}
	if err := spec.Validate(); err != nil {
		c.errorf(at, "Unsuitable template", "%s.", strings.TrimSuffix(err.Error(), "."))
	}
	if e := c.r.Envsubst; e != nil {
		if e.From != nil {
			c.origin(*e.From, "from")
		}
		if _, err := entrypoint.Script(spec, "envsubst"); err != nil && !c.ds.HasErrors() {
			c.ds = append(c.ds, placedList(err, e.At)...)
		}
		return
	}
	for _, p := range c.r.Platforms {
		if _, err := entrypoint.Binary(spec, p); err != nil {
			c.ds = append(c.ds, placedList(err, at)...)
		}
	}
}

// unused are stages that the image does not need.
func (c *checker) unused() {
	used := c.r.Used()
	for _, s := range c.r.Stages {
		if !slices.Contains(used, s) {
			c.warnf(s.At, "Unused stage", "The stage %q is unused, so that it isn't built. Remove it, or use it with from = %q.", s.Name, s.Name)
		}
	}
}
