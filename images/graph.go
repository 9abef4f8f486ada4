package images

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/solver/pb"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
	fsutil "github.com/tonistiigi/fsutil/types"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
)

// Base is what is known of an image in a registry for one platform.
type Base struct {
	Digest digest.Digest // that a reference is pinned to; "" leaves it
	Config []byte        // JSON
}

// Resolve finds a base. It is asked once for each reference and platform.
type Resolve func(ref string, p ocispecs.Platform) (Base, error)

// DefaultEpoch is the time of images outside of Git: the first that a ZIP archive can hold, in 1980.
const DefaultEpoch = 315532800

// fileTime is the time of what clusterform adds to images itself: directories, the
// entrypoint and its templates. It is the same in all images, so that they share layers.
var fileTime = time.Unix(DefaultEpoch, 0).UTC()

// Graph makes the LLB of recipes. Images share what they have in common, so that a builder makes
// it only once.
type Graph struct {
	// Native is the platform that the builder runs on.
	Native  ocispecs.Platform
	Resolve Resolve
	Load    Load
	// Dockerfile has a frontend make the image of a recipe with a Dockerfile.
	Dockerfile func(r *Recipe, p ocispecs.Platform) (state llb.State, config, base []byte, err error)
	// Look returns the existing files and directories on the way to a path, from the top. It
	// doesn't follow links. If Look is nil, nothing exists.
	Look func(files llb.State, p ocispecs.Platform, to string) ([]*fsutil.Stat, error)
	// Read returns a file of a stage, nil if there is none. If Read is nil, no file exists.
	Read func(files llb.State, p ocispecs.Platform, path string) ([]byte, error)
	// Open gives access to the files of a stage, for take steps; nil is an empty file system.
	Open func(files llb.State, p ocispecs.Platform) (take.Files, error)
	// Warn gets warnings about images; may be nil.
	Warn func(diag.List)
	// Run tells apart the files of runs that use the same builder at the same time; "" in tests.
	Run string
	// NoCache runs every step again, without the cache.
	NoCache bool
	// Epoch is the one that the run has set for all images; may be nil.
	Epoch *int64
	// SmallSteps is for the builder of Docker 20.10. If a step has many copies from one stage, they
	// compete for it, and fail with "flightcontrol: exceeded retry timeout".
	SmallSteps bool
	// RemovesTargets is as in take.Stage.
	RemovesTargets bool
	Proxies        Proxies

	sources map[string]*llb.SourceMap
	stages  map[stageKey]*built
	bases   map[string]Base
	sent    map[string]llb.State // programs, by their ID
}

type stageKey struct {
	recipe   *Recipe
	stage    *Stage
	platform string
}

// built is a stage or an image.
type built struct {
	state  llb.State
	config dockerspec.DockerOCIImage
	// base is the configuration of the image in a registry that it begins with,
	// whose layers stay as they are.
	base     []byte
	platform ocispecs.Platform
	image    ocispecs.Platform // of the image that it is for
	env      map[string]string // of steps, with arguments
	named    []Named
	taken    []Source
	// withApp adds the working directory to the last layer of the first take step.
	withApp func(*llb.FileAction) *llb.FileAction
	err     error
}

// Image is an image as a value: what BuildKit is asked for.
type Image struct {
	Platform ocispecs.Platform
	State    llb.State
	Config   []byte // JSON
	Base     []byte // JSON of the base's configuration, nil for scratch
	Named    []Named
	Sources  []Source // of the take steps that made its layers
}

// NewGraph makes an empty graph.
func NewGraph(native ocispecs.Platform, resolve Resolve, load Load) *Graph {
	return &Graph{Native: native, Resolve: resolve, Load: load,
		sources: map[string]*llb.SourceMap{}, stages: map[stageKey]*built{}, bases: map[string]Base{},
		sent: map[string]llb.State{}}
}

// Image makes the image of a recipe for one platform. An error is a diag.List
// where the recipe is to blame.
func (g *Graph) Image(r *Recipe, p ocispecs.Platform) (*Image, error) {
	b, err := g.final(r, p)
	if err != nil {
		return nil, err
	}
	config, err := json.Marshal(b.config)
	if err != nil {
		return nil, err
	}
	return &Image{Platform: p, State: b.state, Config: config, Base: b.base, Named: b.named, Sources: b.taken}, nil
}

// Marshal is the image's graph in the form that BuildKit takes. The same recipe
// gives the same bytes.
func (i *Image) Marshal(ctx context.Context) (*llb.Definition, error) {
	return i.State.Marshal(ctx, llb.Platform(i.Platform))
}

// SecretID is what a secret is called between us and the builder: secrets of
// different images do not meet.
// It is part of the cache key of the steps that use the secret, and so is the version.
func SecretID(r *Recipe, name string) string {
	id := r.Addr + "/" + name
	if v := r.secretVersion(name); v != "" {
		id += "@" + v
	}
	return id
}

// TokenID is what a secret is called as the token for a repository: without the newline
// that a file ends with.
func TokenID(r *Recipe, name string) string { return SecretID(r, name) + "/token" }

func (r *Recipe) secretVersion(name string) string {
	for _, s := range r.Secrets {
		if s.Name == name {
			return s.Version
		}
	}
	return ""
}

// final is the finished image: the last stage with its templates and what a
// container starts with.
func (g *Graph) final(r *Recipe, p ocispecs.Platform) (*built, error) {
	key := stageKey{recipe: r, platform: platforms.FormatAll(p)}
	if b := g.stages[key]; b != nil {
		return b, b.err
	}
	if r.Dockerfile != nil {
		b := g.foreign(r, p)
		g.stages[key] = b
		return b, b.err
	}
	s, err := g.stage(r, r.Final(), p, p)
	if err != nil {
		g.stages[key] = &built{err: err}
		return nil, err
	}
	b := *s
	b.err = g.finish(r, &b)
	g.stages[key] = &b
	return &b, b.err
}

// foreign is an image that a frontend makes of a Dockerfile.
func (g *Graph) foreign(r *Recipe, p ocispecs.Platform) *built {
	b := &built{platform: p}
	if g.Dockerfile == nil {
		b.err = fmt.Errorf("%s is built from a Dockerfile, which only a builder can read", r.Addr)
		return b
	}
	var config []byte
	if b.state, config, b.base, b.err = g.Dockerfile(r, p); b.err != nil {
		return b
	}
	b.state = b.state.Platform(p)
	if err := json.Unmarshal(config, &b.config); err != nil {
		b.err = fmt.Errorf("the configuration of %s is unreadable: %w", r.Addr, err)
	}
	return b
}

// stage makes one stage. p is its platform, unless the stage names one; image is the platform of
// the image that it is for. Check has made sure that there are no cycles.
func (g *Graph) stage(r *Recipe, s *Stage, p, image ocispecs.Platform) (*built, error) {
	switch s.Platform {
	case "":
	case Native:
		p = g.Native
	default:
		fixed, err := platforms.Parse(s.Platform)
		if err != nil {
			return nil, diag.Errorf(s.At, "Not a platform", "%q isn't a platform: expected one such as linux/arm64.", s.Platform)
		}
		p = platforms.Normalize(fixed)
	}
	key := stageKey{r, s, platforms.FormatAll(p) + " for " + platforms.FormatAll(image)}
	if b := g.stages[key]; b != nil {
		return b, b.err
	}
	b, err := g.from(r, s.From, p, image)
	if err != nil {
		g.stages[key] = &built{err: err}
		return nil, err
	}
	g.stages[key] = b
	if later := b.config.Config.OnBuild; s.From.Kind == FromRegistry && len(later) > 0 && g.Warn != nil {
		g.Warn(diag.Warnf(s.From.At, "Instructions of the base image are ignored", "%s has ONBUILD instructions, which only apply to Dockerfiles. Write them as steps:\n    %s", s.From.Name, strings.Join(later, "\n    ")))
	}
	b.image = image
	g.enter(r, s, b)
	for i := range s.Steps {
		if b.err = g.step(r, s, &s.Steps[i], b); b.err != nil {
			return nil, b.err
		}
	}
	return b, nil
}

// from returns what a stage begins with, as a copy that the stage can change.
func (g *Graph) from(r *Recipe, o Origin, p, image ocispecs.Platform) (*built, error) {
	switch o.Kind {
	case FromScratch:
		b := &built{state: llb.Scratch().Platform(p), platform: p}
		b.config.Platform = p
		b.config.RootFS.Type = "layers"
		return b, nil
	case FromStage:
		return clone(g.stage(r, r.Stage(o.Name), p, image))
	case FromImage:
		return clone(g.final(o.Image, p))
	}
	return g.base(o, p)
}

// base is an image of a registry.
func (g *Graph) base(o Origin, p ocispecs.Platform) (*built, error) {
	key := o.Name + " " + platforms.FormatAll(p)
	base, ok := g.bases[key]
	if !ok {
		var err error
		if base, err = g.Resolve(o.Name, p); err != nil {
			return nil, err
		}
		g.bases[key] = base
	}
	ref := o.Name
	if base.Digest != "" && !strings.Contains(ref, "@") {
		ref += "@" + base.Digest.String()
	}
	b := &built{base: base.Config, platform: p}
	b.state = llb.Image(ref, llb.Platform(p), g.location(o.At), llb.WithCustomName("image "+o.Name)).Platform(p)
	if len(base.Config) > 0 {
		if err := json.Unmarshal(base.Config, &b.config); err != nil {
			return nil, fmt.Errorf("the configuration of %s is unreadable: %w", o.Name, err)
		}
	}
	if b.config.OS == "" {
		b.config.Platform = p
	}
	return b, nil
}

// clone copies a stage that was made without an error.
func clone(b *built, err error) (*built, error) {
	if err != nil {
		return nil, err
	}
	c := *b
	c.config, c.env = dockerspec.DockerOCIImage{}, nil
	text, err := json.Marshal(b.config)
	return &c, cmp.Or(err, json.Unmarshal(text, &c.config))
}

// enter applies the variables, arguments and working directory of a stage.
func (g *Graph) enter(r *Recipe, s *Stage, b *built) {
	c := &b.config.Config
	if len(s.Path) > 0 {
		old := cmp.Or(lookup(c.Env, "PATH"), defaultPath)
		c.Env = setEnv(c.Env, "PATH", strings.Join(append(slices.Clone(s.Path), old), ":"))
	}
	for _, k := range slices.Sorted(maps.Keys(s.Env)) {
		c.Env = setEnv(c.Env, k, s.Env[k])
	}
	if s.preemptsTmp() {
		b.state = b.state.File(directory(nil, "/tmp", 0o1777, ""), g.options(s.At, "make directory /tmp")...)
		b.history("make directory /tmp", false)
	}
	if s.Workdir != "" {
		c.WorkingDir = path.Join("/", c.WorkingDir, s.Workdir)
		if path.IsAbs(s.Workdir) {
			c.WorkingDir = path.Clean(s.Workdir)
		}
		// Without this, a step would create the directory when it first needs it. But not every
		// runtime can start an image whose working directory doesn't exist.
		opts := []llb.MkdirOption{llb.WithParents(true), llb.WithCreatedTime(fileTime)}
		user := s.numbered(cmp.Or(r.Config.User, c.User, s.takenUser()))
		if numeric := strings.Trim(user, "0123456789:") == ""; s == r.Final() && user != "" && (numeric || b.state.Output() != nil) {
			// The app can write to its directory. User names are looked up in what the stage
			// begins with, so the directory belongs to root on scratch, or if only a later step
			// creates the user.
			opts = append(opts, llb.WithUser(user))
		}
		dir := c.WorkingDir
		mkdir := func(after *llb.FileAction) *llb.FileAction { return after.Mkdir(dir, 0o755, opts...) }
		if len(s.Steps) > 0 && s.Steps[0].Copy != nil && s.Steps[0].Copy.Take != nil {
			// Engines share a layer only if all layers below it are equal too.
			b.withApp = mkdir
		} else {
			b.state = b.state.File(mkdir(nil), g.options(s.At, "make directory "+dir)...)
		}
		b.history("workdir "+dir, b.withApp != nil)
	}
	b.env = map[string]string{}
	if s.Platform != "" {
		b.env = platformArgs(g.Native, b.image)
	}
	maps.Copy(b.env, s.Arg)
	if lookup(c.Env, "PATH") == "" {
		c.Env = append(c.Env, "PATH="+defaultPath)
	}
}

// defaultPath is the PATH for images that don't set one.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// platformArgs are the variables that Dockerfiles know for cross compilation.
func platformArgs(build, target ocispecs.Platform) map[string]string {
	return map[string]string{
		"BUILDPLATFORM": platforms.FormatAll(build), "BUILDOS": build.OS, "BUILDARCH": build.Architecture,
		"TARGETPLATFORM": platforms.FormatAll(target), "TARGETOS": target.OS, "TARGETARCH": target.Architecture, "TARGETVARIANT": target.Variant,
	}
}

func lookup(env []string, name string) string {
	for _, e := range env {
		if k, v, _ := strings.Cut(e, "="); k == name {
			return v
		}
	}
	return ""
}

func setEnv(env []string, name, value string) []string {
	for i, e := range env {
		if k, _, _ := strings.Cut(e, "="); k == name {
			env = slices.Clone(env)
			env[i] = name + "=" + value
			return env
		}
	}
	return append(env[:len(env):len(env)], name+"="+value)
}

// history adds a line to the history of the image. It contains only text of the recipe, never the
// value of a secret.
func (b *built) history(text string, empty bool) {
	b.config.History = append(b.config.History[:len(b.config.History):len(b.config.History)],
		ocispecs.History{CreatedBy: text, Comment: "clusterform", EmptyLayer: empty})
}

// options are those of every step: where it stands, what it is called, and whether
// it is done again.
func (g *Graph) options(at diag.Range, name string) []llb.ConstraintsOpt {
	o := []llb.ConstraintsOpt{g.location(at), llb.WithCustomName(name)}
	if g.NoCache {
		o = append(o, llb.IgnoreCache)
	}
	return o
}

// nowhere is the place of what stands in no file.
var nowhere *llb.SourceMap

// location attaches the place of a step in the configuration, for errors. The text of the file
// isn't sent to the builder, because it may be confidential.
func (g *Graph) location(at diag.Range) llb.ConstraintsOpt {
	if at.IsZero() {
		return nowhere.Location(nil)
	}
	m := g.sources[at.File]
	if m == nil {
		m = llb.NewSourceMap(nil, at.File, "HCL", nil)
		g.sources[at.File] = m
	}
	pos := func(p diag.Pos) *pb.Position { return &pb.Position{Line: int32(p.Line), Character: int32(p.Column)} }
	return m.Location([]*pb.Range{{Start: pos(at.Start), End: pos(at.End)}})
}

// finish adds to the last stage what makes it an image that can be started.
func (g *Graph) finish(r *Recipe, b *built) error {
	c := &b.config.Config
	own := r.Config
	filled := len(c.Entrypoint) > 0 && c.Entrypoint[0] == entrypoint.ProgramPath
	c.Entrypoint, c.Cmd = own.process(c.Entrypoint, c.Cmd)
	c.User, c.StopSignal = cmp.Or(own.User, c.User), cmp.Or(own.StopSignal, c.StopSignal)
	c.ExposedPorts, c.Volumes = union(c.ExposedPorts, own.Expose), union(c.Volumes, own.Volumes)
	if len(own.Labels) > 0 {
		if c.Labels == nil {
			c.Labels = map[string]string{}
		}
		maps.Copy(c.Labels, own.Labels)
	}
	c.Healthcheck = own.health(c.Healthcheck)
	b.config.Created = nil
	return g.addEntrypoint(r, b, filled)
}

// union adds to a set of an image's configuration, which may be nil.
func union(set map[string]struct{}, more []string) map[string]struct{} {
	for _, name := range more {
		if set == nil {
			set = map[string]struct{}{}
		}
		set[name] = struct{}{}
	}
	return set
}
