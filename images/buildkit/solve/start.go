package solve

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/platforms"
	gateway "github.com/moby/buildkit/frontend/gateway/client"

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
	for _, img := range all {
		if len(img.Sources) == 0 {
			continue
		}
		x, err := l.newTrial(ctx, gw, c, res, img.Platform, fresh)
		if err != nil {
			return err
		}
		x.sources = img.Sources
		platform := platforms.FormatAll(img.Platform)
		if len(all) > 1 {
			x.on = " on " + platform
		}
		var result string
		switch {
		case len(x.image.Config.Entrypoint)+len(x.image.Config.Cmd) == 0:
			result = "It wasn't started, because it has neither an entrypoint nor a command."
		case !c.CanRun(img.Platform):
			result = "It wasn't started, because the builder can't run programs for " + platform + "."
		default:
			if result, err = x.checkStart(ctx); err != nil {
				return err
			}
		}
		if !x.takes() {
			continue
		}
		l.warn(diag.Warnf(r.At, "Image isn't tested", "%s has no test block, and may lack files that its app opens. %s"+
			"\n\nAdd a test block, or set %s.", r.Addr, result, skipStart))
	}
	return nil
}

// takes reports whether the image has a step that lists its files. A shrink block needs no test.
func (x *trial) takes() bool {
	return slices.ContainsFunc(x.sources, func(s images.Source) bool { return s.Request.Shrink == nil })
}

// checkStart describes the start, or refuses the image. Many apps fail without their variables or their
// database, so most failures only count if the files that stayed behind cure them.
func (x *trial) checkStart(ctx context.Context) (string, error) {
	at := x.sources[0].At
	got, err := x.run(ctx, images.StartCheck(at, idleInImage), "start the image"+x.on, x.files)
	if err != nil {
		return fmt.Sprintf("The builder couldn't start it%s: %s.", x.on, plain(err)), context.Cause(ctx)
	}
	missing := strings.Join(images.MissingCommands(got.Output), ", ")
	switch {
	case got.Unsettled:
		return fmt.Sprintf("It was still busy at the time limit%s, so it may not have started.", x.on), nil
	case got.Status == 0 && missing != "":
		return fmt.Sprintf("It starts%s, but a script doesn't find these programs: %s.", x.on, missing), nil
	case got.Status == 0:
		return fmt.Sprintf("It starts%s; nothing else was tried.", x.on), nil
	}
	source, cure := x.cure(ctx, images.StartCheck(at, idleInStage), "start the image"+x.on)
	evidence := "which means that a program or a library is missing or can't run"
	switch {
	case source == nil && !got.LacksProgram(), cure == "" && !x.takes():
		output := strings.ReplaceAll(lastLines(got.Output), "\n", "\n    ")
		return fmt.Sprintf("Without variables, volumes and network, it ends with exit status %d%s:\n    %s%s",
			got.Status, x.on, output, x.leftVariables()), context.Cause(ctx)
	case !got.LacksProgram():
		at, evidence = source.At, "but it starts with all files of "+source.Name
	}
	arguments := "keep"
	if x.takes() {
		arguments = "programs, paths or with"
	}
	reason := fmt.Sprintf("the program ended with exit status %d, %s. Add what it lacks to %s. "+
		"If a volume provides that, set %s", got.Status, evidence, arguments, skipStart)
	return "", &failedTest{name: "start" + x.on, at: at, reason: reason, output: lastLines(got.Output), cure: cure}
}

// leftVariables names a cause that no file cures: runtimes find code by variables such as PYTHONPATH.
func (x *trial) leftVariables() string {
	var names []string
	for _, source := range x.sources {
		names = append(names, source.LeftVariables(x.image.Config.Env)...)
	}
	if names == nil {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("\n\ntake doesn't copy these variables: %s. Set those that the app needs in env.",
		strings.Join(slices.Compact(names), ", "))
}
