package solve

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/plan/diag"
)

// An app counts as started when it has been idle this long. It gets more time in the whole stage, so
// that a failure near the limit shows in both places.
const (
	idleInImage = 2 * time.Second
	idleInStage = 6 * time.Second
)

const skipStart = `allow = ["` + images.Untested + `"]`

// checkStarts starts those of a result's images that have taken files. A refusal is a *failedTest.
func (l *Solver) checkStarts(ctx context.Context, gw gateway.Client, c *builder.Conn, r *images.Recipe,
	res *gateway.Result, all []*images.Image, fresh bool) error {
	graph := images.NewGraph(c.Native(), nil)
	graph.NoCache = fresh
	for _, img := range all {
		if len(img.Sources) == 0 {
			continue
		}
		files, image, err := finished(ctx, res, img.Platform)
		if err != nil {
			return err
		}
		check := startCheck{gw: gw, graph: graph, files: files, image: image, sources: img.Sources}
		platform := platforms.FormatAll(img.Platform)
		if len(all) > 1 {
			check.on = " on " + platform
		}
		var result string
		switch {
		case len(image.Config.Entrypoint)+len(image.Config.Cmd) == 0:
			result = "It wasn't started, because it has neither an entrypoint nor a command."
		case !c.CanRun(img.Platform):
			result = "It wasn't started, because the builder can't run programs for " + platform + "."
		default:
			if result, err = check.run(ctx); err != nil {
				return err
			}
		}
		l.warn(diag.Warnf(r.At, "Image isn't tested", "%s has no test block, and may lack files that its app opens. %s"+
			"\n\nAdd a test block, or set %s.", r.Addr, result, skipStart))
	}
	return nil
}

// startCheck is the start check of an image for one platform.
type startCheck struct {
	gw      gateway.Client
	graph   *images.Graph
	files   llb.State
	image   ocispecs.Image
	sources []images.Source
	on      string // names the platform, if the image has several
}

// run describes the start, or refuses the image. Many apps fail without their variables or their
// database, so most failures only count if the files that stayed behind cure them.
func (c startCheck) run(ctx context.Context) (string, error) {
	got, err := c.start(ctx, "start the image", c.files, idleInImage)
	if err != nil {
		return fmt.Sprintf("The builder couldn't start it%s: %s.", c.on, plain(err)), context.Cause(ctx)
	}
	missing := strings.Join(images.MissingCommands(got.Output), ", ")
	switch {
	case got.Status == 0 && missing != "":
		return fmt.Sprintf("It starts%s, but a script doesn't find these programs: %s.", c.on, missing), nil
	case got.Status == 0:
		return fmt.Sprintf("It starts%s; nothing else was tried.", c.on), nil
	case got.LacksProgram():
		return "", c.refuse(got, c.sources[0], "which means that a program or a library is missing or can't run")
	}
	for _, source := range c.sources {
		for _, files := range source.Under(c.files) {
			whole, err := c.start(ctx, "start the image in "+source.Name, files, idleInStage)
			// An error proves nothing: the two may have different kinds of file at one path.
			if err == nil && whole.Status == 0 {
				return "", c.refuse(got, source, "but it starts with all files of "+source.Name)
			}
		}
	}
	output := strings.ReplaceAll(lastLines(got.Output), "\n", "\n    ")
	return fmt.Sprintf("Without variables, volumes and network, it ends with exit status %d%s:\n    %s%s",
		got.Status, c.on, output, c.leftVariables()), context.Cause(ctx)
}

// leftVariables names a cause that no file cures: runtimes find code by variables such as PYTHONPATH.
func (c startCheck) leftVariables() string {
	var names []string
	for _, source := range c.sources {
		names = append(names, source.LeftVariables(c.image.Config.Env)...)
	}
	if names == nil {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("\n\ntake doesn't copy these variables: %s. Set those that the app needs in env.",
		strings.Join(slices.Compact(names), ", "))
}

func (c startCheck) refuse(got images.Start, source images.Source, evidence string) error {
	reason := fmt.Sprintf("the program ended with exit status %d, %s. Add what it lacks to programs, paths or with. "+
		"If a volume provides that, set %s", got.Status, evidence, skipStart)
	return &failedTest{name: "start" + c.on, at: source.At, reason: reason, output: lastLines(got.Output)}
}

func (c startCheck) start(ctx context.Context, name string, files llb.State, idle time.Duration) (images.Start, error) {
	return c.watch(ctx, images.StartCheck(c.sources[0].At, idle), name+c.on, files)
}

// survives refuses a server that passed the test of a port, but fails while it loads its app. Servers
// such as gunicorn open the port first, and the kernel accepts connections for them.
func (c startCheck) survives(ctx context.Context, t images.Test, name string) error {
	got, err := c.watch(ctx, t.Watched(idleInImage), name+", until the app is idle", c.files)
	if err != nil || got.Status == 0 {
		return err
	}
	reason := fmt.Sprintf("the program opens port %d, but then ends with exit status %d", t.Port, got.Status)
	return &failedTest{name: name, at: t.At, reason: reason, output: lastLines(got.Output)}
}

func (c startCheck) watch(ctx context.Context, t images.Test, name string, files llb.State) (images.Start, error) {
	state, err := c.graph.Test(t, name, files, c.image)
	if err != nil {
		return images.Start{}, err
	}
	ref, err := evaluate(ctx, c.gw, state, c.image.Platform, nil)
	if err != nil {
		return images.Start{}, err
	}
	report, err := ref.ReadFile(ctx, gateway.ReadRequest{Filename: images.StartReport})
	if err != nil {
		return images.Start{}, err
	}
	return images.ParseStart(report)
}
