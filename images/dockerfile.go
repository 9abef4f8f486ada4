package images

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"

	"github.com/clusterform/clusterform/plan/diag"
)

// DockerfileNeeds is what a target of a Dockerfile takes from elsewhere, as far as
// that can be told by reading it.
type DockerfileNeeds struct {
	// Bases are images of registries: those of FROM, of COPY --from and of mounts.
	Bases []string
	// Platforms are those of stages that name one: Native, or text that may be no platform.
	Platforms []string
	// Sources are what steps take from the context, as they write it.
	Sources []string
	// Open says that the build may read other files too.
	Open bool
	// Stages are the names of all stages of the file.
	Stages []string
	// Args are the names that any ARG of the file declares; nil where the file could
	// not be read.
	Args []string
	// Secrets are those that steps mount.
	Secrets []DockerfileSecret
	// Agents are the SSH agents that steps ask for, by id.
	Agents []string
	// HostNetwork: a step asks for the network of the builder's host.
	HostNetwork bool
	// Start is what the target says of its containers.
	Start DockerfileStart
}

// DockerfileSecret is a secret that a step of a Dockerfile mounts.
type DockerfileSecret struct {
	ID       string
	Line     int
	Required bool // without it the step fails; else it finds no file
}

// ReadDockerfile finds out what a target needs. The target is a stage, or the last one if it is
// "". args are the values of global arguments. For a file with mistakes it returns nothing: the
// frontend reports those. contexts are the names that named contexts replace.
func ReadDockerfile(text []byte, target string, args map[string]string, contexts ...string) DockerfileNeeds {
	out := DockerfileNeeds{Open: true}
	ast, err := parser.Parse(bytes.NewReader(text))
	if err != nil {
		return out
	}
	stages, metas, err := instructions.Parse(ast.AST, nil)
	if err != nil {
		return out
	}
	r := dockerfileReader{stages: stages, env: globalArgs(target, args), lex: shell.NewLex('\\'), seen: map[int]bool{}}
	r.contexts = contexts
	syntax, _, _, named := parser.DetectSyntax(text)
	out.Args, out.Open = []string{}, named && !dockersFrontend.MatchString(syntax)
	for _, m := range metas {
		for _, a := range m.Args {
			out.Args = append(out.Args, a.Key)
			if v, given := args[a.Key]; given {
				r.env[a.Key] = v
			} else if a.Value != nil {
				if v, _, err := r.lex.ProcessWord(*a.Value, r.env); err == nil {
					r.env[a.Key] = v
				}
			}
		}
	}
	for _, s := range stages {
		if s.Name != "" {
			out.Stages = append(out.Stages, s.Name)
		}
		for _, c := range s.Commands {
			if c, ok := c.(*instructions.ArgCommand); ok {
				for _, a := range c.Args {
					out.Args = append(out.Args, a.Key)
				}
			}
		}
	}
	last := len(stages)
	if i, ok := instructions.HasStage(stages, target); ok && target != "" {
		last = i + 1
	}
	r.visit(last-1, &out)
	if last > 0 {
		out.Start = r.start(last-1, args)
	}
	for _, list := range []*[]string{&out.Bases, &out.Args, &out.Agents} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return out
}

var dockersFrontend = regexp.MustCompile(`(^|/)docker/dockerfile(-upstream)?([:@]|$)`)

type dockerfileReader struct {
	stages []instructions.Stage
	env    globals
	lex    *shell.Lex
	seen   map[int]bool

	contexts []string
}

// replaced reports whether a named context takes the place of a stage or an image.
func (r *dockerfileReader) replaced(name string) bool {
	name, err := ContextName(name)
	return err == nil && slices.Contains(r.contexts, name)
}

// need follows a name that the stage with the number before uses: an earlier stage, or else an
// image. If the name depends on the platform, it follows every stage that may be meant.
func (r *dockerfileReader) need(name string, before int, out *DockerfileNeeds) {
	name, _, err := r.lex.ProcessWord(name, r.env)
	if err != nil || name == "" || strings.EqualFold(name, "scratch") {
		return
	}
	if strings.EqualFold(name, "context") {
		out.Open = true
		return
	}
	if strings.Contains(name, anyPlatform) {
		for i, s := range r.stages[:before] {
			if fits, _ := path.Match(strings.ToLower(name), strings.ToLower(s.Name)); fits && s.Name != "" {
				r.visit(i, out)
			}
		}
		return
	}
	if i, ok := instructions.HasStage(r.stages[:before], name); ok {
		r.visit(i, out)
		return
	}
	if i, err := strconv.Atoi(name); err == nil {
		if i < before {
			r.visit(i, out)
		}
		return
	}
	if n, err := reference.ParseNormalizedNamed(name); err == nil && !r.replaced(name) {
		out.Bases = append(out.Bases, reference.FamiliarString(reference.TagNameOnly(n)))
	}
}

func (r *dockerfileReader) visit(i int, out *DockerfileNeeds) {
	if i < 0 || r.seen[i] || r.replaced(r.stages[i].Name) {
		return
	}
	r.seen[i] = true
	r.need(r.stages[i].BaseName, i, out)
	out.Platforms = append(out.Platforms, r.platform(r.stages[i].Platform))
	for _, c := range r.stages[i].Commands {
		switch c := c.(type) {
		case *instructions.OnbuildCommand:
			out.Open = true
		case *instructions.CopyCommand:
			r.need(c.From, i, out)
			if c.From == "" {
				out.Sources = append(out.Sources, c.SourcePaths...)
			}
		case *instructions.AddCommand:
			out.Sources = append(out.Sources, c.SourcePaths...)
		case *instructions.RunCommand:
			r.mounts(c, i, out)
			out.HostNetwork = out.HostNetwork || instructions.GetNetwork(c) == instructions.NetworkHost
		}
	}
}

// platform reads the flag of FROM, as Stage.Platform has it.
func (r *dockerfileReader) platform(flag string) string {
	switch strings.Trim(flag, `"${}`) {
	case "TARGETPLATFORM":
		return ""
	case "BUILDPLATFORM":
		return Native
	}
	text, _, err := r.lex.ProcessWord(flag, r.env)
	if err != nil {
		return anyPlatform
	}
	return text
}

func (r *dockerfileReader) mounts(c *instructions.RunCommand, stage int, out *DockerfileNeeds) {
	// Where a variable is not known here, from alone is.
	_ = c.Expand(func(word string) (string, error) {
		v, missing, err := r.lex.ProcessWord(word, r.env)
		if len(missing) > 0 && err == nil {
			err = fmt.Errorf("%v have no value", missing)
		}
		return v, err
	})
	for _, m := range instructions.GetMounts(c) {
		switch m.Type {
		case instructions.MountTypeSecret:
			s := DockerfileSecret{ID: cmp.Or(m.CacheID, m.Source, path.Base(m.Target)), Required: m.Required}
			if at := c.Location(); len(at) > 0 {
				s.Line = at[0].Start.Line
			}
			out.Secrets = append(out.Secrets, s)
		case instructions.MountTypeSSH:
			out.Agents = append(out.Agents, AgentID(m.CacheID))
		default:
			r.need(m.From, stage, out)
			if m.Type == instructions.MountTypeBind && m.From == "" {
				out.Sources = append(out.Sources, m.Source)
			}
		}
	}
}

// globals are the arguments before the first FROM.
type globals map[string]string

// anyPlatform stands for what depends on the platforms of the builder and the image.
const anyPlatform = "*"

// globalArgs are the arguments that are there before any ARG (BuildKit's Dockerfile
// reference, "Automatic platform ARGs in the global scope").
func globalArgs(target string, args map[string]string) globals {
	out := globals{"TARGETSTAGE": cmp.Or(target, "default")}
	for _, side := range []string{"BUILD", "TARGET"} {
		for _, part := range []string{"PLATFORM", "OS", "OSVERSION", "ARCH", "VARIANT"} {
			out[side+part] = anyPlatform
		}
	}
	for k := range out {
		if v, given := args[k]; given {
			out[k] = v
		}
	}
	return out
}

func (g globals) Get(key string) (string, bool) {
	v, ok := g[key]
	return v, ok
}

func (g globals) Keys() []string { return slices.Sorted(maps.Keys(g)) }

func (c *checker) dockerfile() {
	d := c.r.Dockerfile
	p := Clean(d.Path)
	if c.files == nil {
		return
	}
	if !fs.ValidPath(p) { // it is outside of the context
		if d.Digest == "" {
			c.errorf(d.At, "No such Dockerfile", "%q is unreadable. The path is relative to %s.", d.Path, c.r.Context)
		}
	} else if info, err := fs.Stat(c.files, p); err != nil {
		c.errorf(d.At, "No such Dockerfile", "There is no %q in %s.%s", d.Path, c.r.Context, c.nearPath(p))
	} else if info.IsDir() {
		c.errorf(d.At, "No such Dockerfile", "%q is a directory.", d.Path)
	}
	for _, s := range d.Needs.Secrets {
		hint, declared := c.secret(s.ID)
		switch {
		case declared:
		case s.Required:
			c.errorf(d.At, "Missing secret", "Line %d of %s needs the secret %q, which the image doesn't declare.%s", s.Line, d.Path, s.ID, hint)
		default:
			c.warnf(d.At, "Missing secret", "Line %d of %s mounts the secret %q, which the image doesn't declare: the command won't find the file.%s", s.Line, d.Path, s.ID, hint)
		}
	}
}

// CheckArguments warns of arguments that a Dockerfile doesn't declare. Images often share one map of
// arguments, so it is enough that one of those that get an argument declares it.
func CheckArguments(recipes []*Recipe) (ds diag.List) {
	recipes = slices.DeleteFunc(slices.Clone(recipes), func(r *Recipe) bool { return r.Dockerfile == nil })
	used := map[string]bool{}
	for _, r := range recipes {
		for name := range r.Dockerfile.Args {
			used[name] = used[name] || slices.Contains(r.Dockerfile.Needs.Args, name)
		}
	}
	for _, r := range recipes {
		c := checker{r: r}
		c.arguments(used)
		ds = append(ds, c.ds...)
	}
	return ds
}

func (c *checker) arguments(used map[string]bool) {
	d := c.r.Dockerfile
	if d.Needs.Args == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(d.Args)) {
		if used[name] || predefined.MatchString(name) {
			continue
		}
		hint := diag.DidYouMean(name, d.Needs.Args)
		if hint == "" && len(d.Needs.Args) > 0 {
			hint = " Those that it declares are: " + strings.Join(d.Needs.Args, ", ") + "."
		}
		c.warnf(d.At, "Argument without effect", "No ARG of %s declares %q, so that its value has no effect.%s", d.Path, name, hint)
	}
}

// predefined are arguments that every Dockerfile knows (BuildKit's Dockerfile
// reference, "Predefined ARGs" and "BuildKit built-in build args").
var predefined = regexp.MustCompile(`^(?i:(HTTP|HTTPS|FTP|NO|ALL)_PROXY)$|^BUILDKIT_|^SOURCE_DATE_EPOCH$`)
