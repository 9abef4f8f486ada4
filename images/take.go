package images

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moby/buildkit/client/llb"

	"github.com/clusterform/clusterform/images/take"
)

// takes reports whether the image has a take step.
func (r *Recipe) takes() bool {
	return slices.ContainsFunc(r.Steps(), func(st Step) bool { return st.Copy != nil && st.Copy.Take != nil })
}

// Shrinks reports whether the image has a shrink block.
func (r *Recipe) Shrinks() bool {
	steps := r.Final().Steps
	return len(steps) > 0 && steps[0].Copy != nil && steps[0].Copy.Take != nil && steps[0].Copy.Take.Shrink != nil
}

// KeepsTimes reports whether an image has layers of a Dockerfile or a shrink block. These stand for an image that
// works, and anything in it may depend on the times of its files.
func (r *Recipe) KeepsTimes() bool {
	if r.Dockerfile != nil || r.Shrinks() {
		return true
	}
	from := r.Final().From
	for from.Kind == FromStage {
		from = r.Stage(from.Name).From
	}
	return from.Kind == FromImage && from.Image.KeepsTimes()
}

// Original returns what an image shrinks or first takes files from, or else its base.
func (r *Recipe) Original() Origin {
	for _, st := range r.Final().Steps {
		if st.Copy != nil && st.Copy.Take != nil {
			return st.Copy.From
		}
	}
	return r.Final().From
}

// takenUser is the user that a take step of the stage gives to an image without one, or "".
func (s *Stage) takenUser() (user string) {
	for _, st := range s.Steps {
		if st.Copy != nil && st.Copy.Take != nil {
			user = cmp.Or(user, st.Copy.Take.User())
		}
	}
	return user
}

// preemptsTmp reports whether workdir or a copy would make /tmp before the take step that asks for it. That step
// can't change the mode of a directory.
func (s *Stage) preemptsTmp() bool {
	inTmp := func(file string) bool { return strings.HasPrefix(path.Join("/", file)+"/", "/tmp/") }
	made := inTmp(s.Workdir)
	for _, st := range s.Steps {
		switch {
		case st.Copy == nil:
		case st.Copy.Take == nil:
			made = made || inTmp(st.Copy.To)
		case st.Copy.Take.MakesTmp():
			return made
		}
	}
	return false
}

func (c *checker) take(st *Step) {
	if from := st.Copy.From; from.Kind == FromContext {
		c.errorf(from.At, "Unsuitable source", "take needs a stage or an image, because the context has no libraries. "+
			"Copy the files into a stage that can run them, and take them from there.")
	}
	for _, d := range st.Copy.Take.Check() {
		d.Within = c.r.Within
		c.ds = append(c.ds, d)
	}
}

// take reads another stage, and adds the files that the step selects there, a layer for each origin.
func (g *Graph) take(r *Recipe, st *Step, b *built, name string) error {
	if g.Open == nil {
		return errors.New("only a builder can read the stage of a take step")
	}
	from, err := g.source(r, st.Copy.From, b)
	if err != nil {
		return err
	}
	config := &b.config.Config
	source := take.Stage{Name: st.Copy.From.String(), Architecture: b.platform.Architecture,
		Path:        cmp.Or(lookup(from.config.Config.Env, "PATH"), defaultPath),
		LibraryPath: lookup(from.config.Config.Env, "LD_LIBRARY_PATH"),
		Locale:      localeOf(from.config.Config.Env), RemovesTargets: g.RemovesTargets}
	before, written := recentSteps(from.state, from.platform)
	source.Written = written
	if source.Files, err = g.Open(from.state, from.platform); err != nil {
		return err
	}
	epoch := cmp.Or(r.Epoch, g.Epoch)
	target := take.Target{User: cmp.Or(r.Config.User, config.User), HasLocale: localeOf(config.Env) != nil,
		FixedTimes: epoch != nil}
	if b.state.Output() != nil {
		if target.Files, err = g.Open(b.state, b.platform); err != nil {
			return err
		}
	}
	layer, err := take.Select(st.Copy.Take, source, target)
	if err != nil {
		return err
	}
	if g.Warn != nil && len(layer.Warnings) > 0 {
		g.Warn(layer.Warnings)
	}
	b.taken = append(slices.Clip(b.taken), sourceOf(st, source, from, layer.Omitted))
	config.Env = slices.Concat(config.Env, layer.Env)
	for _, variable := range layer.Defaults {
		name, value, _ := strings.Cut(variable, "=")
		config.Env = setEnv(config.Env, name, cmp.Or(lookup(config.Env, name), value))
	}
	config.User = cmp.Or(config.User, layer.User)
	config.Env = withDirs(config.Env, "PATH", layer.Path)
	config.Env = withDirs(config.Env, "LD_LIBRARY_PATH", layer.LibraryPath)

	b.config.History = b.config.History[:len(b.config.History)-1] // each layer gets a line
	for i, part := range layer.Parts {
		origin, name, text := " ("+part.Origin+")", name, st.Describe()
		if strings.HasPrefix(part.Origin, "package") { // there are many of these
			text = "take from " + source.Name
			name = r.Addr + " " + text
		}
		b.history(text+origin, false)
		opts := g.options(st.At, name+origin)
		collected := g.collect(b, append([]llb.State{from.state}, before...), part, opts)
		if part.HasBytecode {
			if collected, err = g.retime(collected, epoch, g.options(st.At, name+origin+", its bytecode")); err != nil {
				return err
			}
		}
		all := &llb.CopyInfo{CopyDirContentsOnly: true}
		if !part.KeepsTimes {
			all.CreatedTime = &fileTime
		}
		files := llb.Copy(collected, "/", "/", all)
		if i == len(layer.Parts)-1 && b.withApp != nil {
			files, b.withApp = b.withApp(files), nil
		}
		b.state = b.state.File(files, opts...)
	}
	return nil
}

// localeOf returns the variables that choose a locale.
func localeOf(env []string) (out []string) {
	for _, variable := range env {
		name, _, _ := strings.Cut(variable, "=")
		if name == "LANG" || name == "LANGUAGE" || strings.HasPrefix(name, "LC_") {
			out = append(out, variable)
		}
	}
	return out
}

// collect copies the files of one layer from another stage. They are collected apart from the stage, so that
// removing a part of a copied directory can't remove a file of the stage.
func (g *Graph) collect(b *built, from []llb.State, part take.Part, opts []llb.ConstraintsOpt) llb.State {
	files := llb.Scratch().Platform(b.platform)
	for actions := range slices.Chunk(part.Actions, g.actionsPerStep(len(part.Actions))) {
		files = files.File(fileActions(from, actions), opts...)
	}
	return files
}

// actionsPerStep divides file actions among steps. Each step is a layer on the builder, and Docker
// stacks at most 125.
func (g *Graph) actionsPerStep(actions int) int {
	const few, mostSteps = 10, 100
	if !g.SmallSteps {
		return actions
	}
	return max(few, actions/mostSteps+1)
}

// fileActions turns the actions into those of BuildKit. It uses no patterns: older builders lack
// them, and the cache key then covers only the copied paths. from has the stage for each age.
func fileActions(from []llb.State, actions []take.Action) *llb.FileAction {
	var a *llb.FileAction
	for _, x := range actions {
		switch x.Kind {
		case take.Copy:
			a = a.Copy(from[x.Age], x.Path, cmp.Or(x.To, x.Path), &llb.CopyInfo{CreateDestPath: x.To != ""})
		case take.Remove:
			a = a.Rm(x.Path, llb.WithAllowNotFound(true)) // BuildKit doesn't find a link whose target is missing
		case take.MakeDir:
			a = takenDirectory(a, x)
		case take.MakeTemp:
			a = directory(a, x.Path, 0o1777, "")
		case take.Write:
			a = mkdir(a, path.Dir(x.Path)).Mkfile(x.Path, 0o644, x.Content, llb.WithCreatedTime(fileTime))
		}
	}
	return a
}

// takenDirectory makes a directory with the mode that it has in its stage. Mkdir is cheaper than
// directory, but loses the sticky bit, the setgid bit, and those of the builder's umask.
func takenDirectory(a *llb.FileAction, x take.Action) *llb.FileAction {
	if x.Mode&^0o755 != 0 {
		return directory(a, x.Path, x.Mode, fmt.Sprintf("%d:%d", x.UID, x.GID))
	}
	return a.Mkdir(x.Path, x.Mode, llb.WithUIDGID(x.UID, x.GID), llb.WithCreatedTime(fileTime))
}

// withDirs puts directories before those of a variable such as PATH, unless it has them.
func withDirs(env []string, name string, dirs []string) []string {
	have := strings.FieldsFunc(lookup(env, name), func(r rune) bool { return r == ':' })
	dirs = slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return slices.Contains(have, dir) })
	if len(dirs) == 0 {
		return env
	}
	return setEnv(env, name, strings.Join(append(dirs, have...), ":"))
}
