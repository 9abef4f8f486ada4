package solve

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
)

// trial runs a finished image for one platform, and finds the files of its sources that the app misses.
type trial struct {
	gw      gateway.Client
	graph   *images.Graph
	files   llb.State
	image   ocispecs.Image
	sources []images.Source
	on      string // names the platform, if the image has several
}

func (l *Solver) newTrial(ctx context.Context, gw gateway.Client, c *builder.Conn, res *gateway.Result,
	p ocispecs.Platform, fresh bool) (x *trial, err error) {
	x = &trial{gw: gw, graph: images.NewGraph(c.Native(), nil, l.loader(ctx))}
	x.graph.NoCache = fresh
	x.files, x.image, err = finished(ctx, res, p)
	return x, err
}

// run is a test that has passed, or a watched one.
type run struct {
	test images.Test
	name string
	images.Start
	answer string
	stop   string // what is wrong with the end of a server
	trace  take.Trace
}

// run runs a test on these files. If it fails, the error is a *failedTest. Tracing never fails one.
func (x *trial) run(ctx context.Context, t images.Test, name string, files llb.State) (run, error) {
	untraced := func(name, why string) (run, error) {
		t.Traced = false
		got, err := x.run(ctx, t, name, files)
		got.trace.Gap = why
		return got, err
	}
	if t.Traced && x.image.Architecture != x.graph.Native.Architecture {
		return untraced(name, "the builder can't trace programs for "+platforms.FormatAll(x.image.Platform))
	}
	state, err := x.graph.Test(t, name, files, x.image)
	if err != nil {
		return run{}, err
	}
	ref, err := x.evaluate(ctx, state, x.image.Platform)
	switch status := exitStatus(err); {
	case t.Traced && status == images.Disturbed:
		return untraced(name+", without tracing", "the app fails while it is traced, as setuid programs and debuggers do")
	case t.IsWatched() && status == images.Unsettled:
		return run{test: t, name: name, Unsettled: true}, nil
	case status != "":
		return run{}, &failedTest{name: name, at: t.At, cause: err}
	case err != nil:
		return run{}, err
	}
	// A test has passed even if a remote cache no longer has its files.
	got := run{test: t, name: name, Output: textOf(ctx, ref, images.TestOutput)}
	if t.URL != "" {
		got.answer = textOf(ctx, ref, images.TestAnswer)
	}
	if t.Port != 0 {
		got.stop = textOf(ctx, ref, images.TestStop)
	}
	if t.IsWatched() {
		got.Start, err = images.ParseStart([]byte(textOf(ctx, ref, images.StartReport)))
	}
	if t.Traced && err == nil {
		got.trace, err = take.ParseTrace(textOf(ctx, ref, images.TestTrace))
		got.trace.Accesses = slices.DeleteFunc(got.trace.Accesses, func(a take.Access) bool {
			return minimal.Covers(t.Tmpfs, a.Path)
		})
	}
	if ctx.Err() != nil {
		return run{}, context.Cause(ctx)
	}
	return got, err
}

// evaluate has the builder make the files of a state now.
func (x *trial) evaluate(ctx context.Context, files llb.State, p ocispecs.Platform) (gateway.Reference, error) {
	imports, err := cacheImports(x.gw)
	if err != nil {
		return nil, err
	}
	def, err := files.Marshal(ctx, llb.Platform(p))
	if err != nil {
		return nil, err
	}
	res, err := x.gw.Solve(ctx, gateway.SolveRequest{Definition: def.ToPB(), CacheImports: imports, Evaluate: true})
	if err != nil {
		return nil, err
	}
	return res.SingleRef()
}

// open gives access to the files of a state; nil is an empty file system.
func (x *trial) open(ctx context.Context, files llb.State, p ocispecs.Platform) (take.Files, error) {
	ref, err := x.evaluate(ctx, files, p)
	if err != nil || ref == nil {
		return nil, err
	}
	return filesOf(ctx, x.gw, ref), nil
}

// textOf returns a file, or "" if it can't be read.
func textOf(ctx context.Context, ref gateway.Reference, file string) string {
	if ref == nil {
		return ""
	}
	text, _ := ref.ReadFile(ctx, gateway.ReadRequest{Filename: file})
	return string(text)
}

// complete is run, but also fails a server that opens its port and then fails while it loads its app.
// Servers such as gunicorn open the port first, and the kernel accepts connections for them.
func (x *trial) complete(ctx context.Context, t images.Test, name string, files llb.State) (run, error) {
	got, err := x.run(ctx, t, name, files)
	if err != nil || t.Port == 0 || t.URL != "" {
		return got, err
	}
	idle, err := x.run(ctx, t.Watched(idleInImage), name+", until the app is idle", files)
	if err == nil && idle.Status != 0 {
		reason := fmt.Sprintf("the program opens port %d, but then ends with exit status %d", t.Port, idle.Status)
		err = &failedTest{name: name, at: t.At, reason: reason, output: lastLines(idle.Output)}
	}
	got.Unsettled = idle.Unsettled
	got.trace.Accesses = append(got.trace.Accesses, idle.trace.Accesses...)
	return got, err
}

// pass runs a test on the image. If that fails, the error says what would cure it.
func (x *trial) pass(ctx context.Context, t images.Test, name string) (run, error) {
	got, err := x.complete(ctx, t, name, x.files)
	failed, isVerdict := errors.AsType[*failedTest](err)
	if !isVerdict || x.sources == nil {
		return got, err
	}
	source, cure := x.cure(ctx, t, name)
	switch failed.cure = cure; {
	case source == nil:
		failed.hint = "It also fails with all files of " + x.sources[0].Name + "." +
			x.leftVariables() + x.unknownUser(ctx, t)
	case cure == "":
		failed.hint = "It passes with all files, users and groups of " + source.Name + "."
	}
	return got, err
}

// unknownUser names a cause that platforms bring about when they choose the user.
func (x *trial) unknownUser(ctx context.Context, t images.Test) string {
	uid, _, _ := strings.Cut(t.User, ":")
	ref, err := x.evaluate(ctx, x.files, x.image.Platform)
	if uid == "" || err != nil || strings.Trim(uid, "0123456789") != "" {
		return ""
	}
	for line := range strings.Lines(textOf(ctx, ref, "/etc/passwd")) {
		if fields := strings.Split(line, ":"); len(fields) > 2 && fields[2] == uid {
			return ""
		}
	}
	return fmt.Sprintf("\n\nThe user %s isn't in /etc/passwd, which programs such as ssh and initdb require. Add an "+
		"account block. For any user id, install Debian's package libnss-unknown in the stage.", uid)
}

// inStage runs a test with all files of a source, and reports whether it passes. An error proves
// nothing: the two may have different kinds of file at one path.
func (x *trial) inStage(ctx context.Context, t images.Test, name string, source images.Source) ([]take.Access, bool) {
	image, errImage := x.evaluate(ctx, x.files, x.image.Platform)
	stage, errStage := x.evaluate(ctx, source.State, source.Platform)
	if errImage != nil || errStage != nil {
		return nil, false
	}
	accounts := map[string][]byte{}
	for _, file := range []string{"/etc/passwd", "/etc/group"} {
		// The first line with a name or a number counts.
		if own := textOf(ctx, image, file); own != "" {
			accounts[file] = []byte(strings.TrimSuffix(own, "\n") + "\n" + textOf(ctx, stage, file))
		}
	}
	t.Traced, t.Unstopped = true, true
	got, err := x.complete(ctx, t, name+" in "+source.Name, source.Under(x.files, accounts))
	return got.trace.Accesses, err == nil && got.Status == 0 && !got.Unsettled
}

// distinct returns each source once.
func (x *trial) distinct() (out []images.Source) {
	for _, s := range x.sources {
		if !slices.ContainsFunc(out, func(other images.Source) bool { return other.Name == s.Name }) {
			out = append(out, s)
		}
	}
	return out
}

// cure returns the source whose files make a failed test pass, or nil. The text names all files that
// the app uses there; it is "" if the trace shows none.
func (x *trial) cure(ctx context.Context, t images.Test, name string) (*images.Source, string) {
	for _, source := range x.distinct() {
		accesses, passes := x.inStage(ctx, t, name, source)
		if !passes {
			continue
		}
		lines, err := x.suggest(ctx, source, take.Lacks{Accesses: accesses, Failed: true})
		if err != nil || lines == nil {
			return &source, ""
		}
		return &source, fmt.Sprintf("The app works with all files of %s, and uses some that the image lacks. "+
			"Add them to %s:%s", source.Name, source.Block(), indented(lines))
	}
	return nil, ""
}

// missed warns of the files that the app looked for in vain in tests that it passed.
func (x *trial) missed(ctx context.Context, addr string, runs []run) (ds diag.List, _ error) {
	var lacks take.Lacks
	for _, s := range x.sources {
		lacks.Exclude = append(lacks.Exclude, s.Request.Exclude.List...)
	}
	var failures, found []take.Access
	for _, r := range runs {
		for _, a := range r.trace.Accesses {
			if a.Found {
				found = append(found, a)
			} else {
				failures = append(failures, a)
			}
		}
	}
	if len(failures) == 0 {
		return nil, nil
	}
	var said []string
	for _, source := range x.distinct() {
		lacks.Accesses, lacks.Loaded = slices.Clip(failures), found
		lines, err := x.suggest(ctx, source, lacks)
		if err == nil && lines != nil && !slices.Equal(lines, said) {
			// One file leads to others, as settings do to the plugins that they load.
			said = lines
			for _, r := range runs {
				more, _ := x.inStage(ctx, r.test, r.name, source)
				lacks.Accesses = append(lacks.Accesses, more...)
			}
			lacks.Loaded = nil
			if lines, err = x.suggest(ctx, source, lacks); lines != nil && source.Request.Shrink != nil {
				ds = append(ds, diag.Warnf(source.At, "App looks for removed files", "%s passes its tests%s, but the "+
					"app looks in vain for files that %s has. To keep them, add:%s",
					addr, x.on, source.Name, indented(lines))...)
			} else if lines != nil {
				ds = append(ds, diag.Warnf(source.At, "App looks for files that aren't taken", "%s passes its tests%s, "+
					"but the app looks in vain for files that %s has. To take them, add:%s\n\n"+
					"Add those that the app doesn't need to exclude.", addr, x.on, source.Name, indented(lines))...)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return ds, context.Cause(ctx)
}

// suggest returns lines for the take step of a source.
func (x *trial) suggest(ctx context.Context, source images.Source, lacks take.Lacks) (lines []string, err error) {
	lacks.Stage = source.Stage
	if lacks.Stage.Files, err = x.open(ctx, source.State, source.Platform); err != nil {
		return nil, err
	}
	if lacks.Image, err = x.open(ctx, x.files, x.image.Platform); err != nil {
		return nil, err
	}
	if source.Request.Shrink != nil {
		names, err := lacks.Keep(source.Request, x.image.Config.User)
		return take.Argument("keep", names), err
	}
	request, err := lacks.Suggest()
	return request.Lines(), err
}

func indented(lines []string) string { return "\n    " + strings.Join(lines, "\n    ") }
