package images

import (
	"cmp"
	_ "embed"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/client/llb"

	"github.com/clusterform/clusterform/images/entrypoint"
)

//go:embed bytecode.py
var compileModules string

var pythonName = regexp.MustCompile(`^python[\d.]*t?$`)

// bytecode compiles the modules that a take step has added, with the Python of their stage. Libraries and the
// app get a layer each, so that a change of the app doesn't move the bytecode of the libraries.
func (g *Graph) bytecode(r *Recipe, st *Step, b *built) error {
	request := st.Copy.Take
	if !slices.Contains(request.With.List, "bytecode") {
		return nil
	}
	from, err := g.source(r, st.Copy.From, b)
	if err != nil {
		return err
	}
	python := "python3"
	for _, program := range request.Programs.List {
		if pythonName.MatchString(path.Base(program)) {
			python = program
		}
	}
	const image = "/.clusterform-image"
	for _, part := range []string{"libraries", "app"} {
		what := "compile the bytecode of the " + part
		args := []string{python, "-B", "-c", compileModules, image, part, strconv.FormatInt(fileTime.Unix(), 10)}
		opts := []llb.RunOption{llb.Args(args), llb.Network(llb.NetModeNone), llb.User("0:0")}
		for _, variable := range append(slices.Clip(from.config.Config.Env), "PYTHONHASHSEED=0") {
			name, value, _ := strings.Cut(variable, "=")
			opts = append(opts, llb.AddEnv(name, value))
		}
		for _, o := range g.options(request.With.At, r.Addr+" "+what) {
			opts = append(opts, o)
		}
		b.state = from.state.Run(opts...).AddMount(image, b.state)
		b.history(what, false)
	}
	return nil
}

// retime keeps the compiled modules among some files valid when their sources get the time of a take step. It runs
// nothing of their stage, so it needs no emulation.
func (g *Graph) retime(files llb.State, epoch *int64, options []llb.ConstraintsOpt) (llb.State, error) {
	if entrypoint.For(entrypoint.Tester, g.Native.OS+"/"+g.Native.Architecture) == nil {
		return files, nil // Python compiles them again
	}
	tester, err := g.tester(g.Native)
	if err != nil {
		return files, err
	}
	seconds := min(DefaultEpoch, *cmp.Or(epoch, new(int64(DefaultEpoch))))
	opts := []llb.RunOption{llb.Args([]string{"/tester", "-retime", strconv.FormatInt(seconds, 10), "/files"}),
		llb.Network(llb.NetModeNone), llb.Platform(g.Native)}
	for _, o := range options {
		opts = append(opts, o)
	}
	return tester.Run(opts...).AddMount("/files", files), nil
}
