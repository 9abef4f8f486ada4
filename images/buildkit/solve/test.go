package solve

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
)

// Rejected is the name in the store of an image that failed a test.
func Rejected(m images.Make) string { return m.Name() + " (rejected)" }

// failedTest is a test that ran and failed.
type failedTest struct {
	name  string
	at    diag.Range
	cause error // from the builder
	// reason and output are set if there is no cause.
	reason, output string
	// cure says what the image lacks. Without one, hint may say what else is known.
	cure, hint string
}

func (f *failedTest) Error() string { return f.name + " failed" }

// splitVerdict takes the reason from the last line of a test's output.
func splitVerdict(output string) (rest, reason string) {
	const verdict = "failed: "
	if at := strings.LastIndex("\n"+output, "\n"+verdict); at >= 0 {
		return strings.TrimRight(output[:at], "\n"), output[at+len(verdict):]
	}
	return output, "it was killed"
}

// verdict needs the whole trace, so the build must have ended.
func (f *failedTest) verdict(t *trace) (output, reason string) {
	if f.cause == nil {
		return f.output, f.reason
	}
	return splitVerdict(t.last(t.failedStep(f.cause)))
}

func (f *failedTest) failure(t *trace) *Failure {
	output, reason := f.verdict(t)
	text := fmt.Sprintf("the image isn't delivered, because its %s failed: %s", f.name, reason)
	output = strings.Trim(output+"\n\n"+cmp.Or(f.cure, f.hint), "\n")
	return &Failure{Err: &RefusedError{StepError{At: f.at.Ptr(), Text: text}}, Output: output}
}

// test runs the tests of a result, for each platform that the builder can run.
func (l *Solver) test(ctx context.Context, gw gateway.Client, c *builder.Conn, g *shared, product *images.Product,
	res *gateway.Result, want []ocispecs.Platform) error {
	r := product.Recipe
	const remedy = "Install qemu-user-static on its machine, or add a node block with a builder of that platform"
	if len(r.Tests) > 0 && !slices.ContainsFunc(want, c.CanRun) {
		return &StepError{At: r.Tests[0].At.Ptr(), Text: fmt.Sprintf("the image can't be tested: the builder can't run "+
			"programs for %s. %s", platforms.FormatAll(want[0]), remedy)}
	}
	for _, p := range want {
		sources, err := g.sources(r, p)
		if err == nil && !slices.Contains(product.Ignore, images.LostConfig) {
			err = l.warnOfLostConfig(r, sources, metaOf(res, exptypes.ExporterImageConfigKey, p))
		}
		if err != nil {
			return err
		}
		if len(sources) == 1 && !slices.Contains(product.Ignore, images.Gained) {
			l.warnOfGains(r, sources[0])
		}
		if len(r.Tests) == 0 {
			continue
		}
		if !c.CanRun(p) {
			l.warn(diag.Warnf(r.Tests[0].At, "Platform isn't tested",
				"%s isn't tested for %s: the builder can't run its programs. %s.", r.Addr, platforms.FormatAll(p), remedy))
			continue
		}
		x, err := l.newTrial(ctx, gw, c, res, p, g.fresh)
		if err != nil {
			return err
		}
		if x.sources = sources; len(want) > 1 {
			x.on = " on " + platforms.FormatAll(p)
		}
		if err := l.runTests(ctx, x, product); err != nil {
			return err
		}
	}
	return nil
}

// sources returns the stages that an image of the graph has taken files from.
func (g *shared) sources(r *images.Recipe, p ocispecs.Platform) ([]images.Source, error) {
	if r.Dockerfile != nil {
		return nil, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	img, err := g.graph.Image(r, p)
	if err != nil {
		return nil, err
	}
	return img.Sources, nil
}

func (l *Solver) warnOfLostConfig(r *images.Recipe, sources []images.Source, config []byte) error {
	if sources == nil {
		return nil
	}
	var image dockerspec.DockerOCIImage
	if err := json.Unmarshal(config, &image); err != nil {
		return err
	}
	for _, s := range sources {
		if lost := s.Lost(image.Config); lost != nil {
			l.warn(diag.Warnf(s.At, "Configuration isn't taken", "%s starts the app of %s without these settings:%s\n\n"+
				"To keep them, add %q to with. Otherwise set allow = [%q].",
				r.Addr, s.Name, indented(lost), take.Config, images.LostConfig))
		}
	}
	return nil
}

// runTests runs the tests of an image for one platform, and warns of what the app has missed in them.
func (l *Solver) runTests(ctx context.Context, x *trial, p *images.Product) error {
	var runs []run
	r := p.Recipe
	for _, t := range r.Tests {
		t.Traced, t.Unstopped = x.sources != nil, slices.Contains(p.Ignore, images.IgnoresStop)
		got, err := x.pass(ctx, t, t.Describe()+x.on)
		if err != nil {
			return err
		}
		if missing := images.MissingCommands(got.Output); missing != nil {
			l.warn(diag.Warnf(t.At, "Script lacks programs", "%s passes its %s, but a script doesn't find these "+
				"programs: %s. Add them to the image, or remove them from the script.",
				r.Addr, got.name, strings.Join(missing, ", ")))
		}
		if got.stop != "" {
			l.warnOfStop(r, t, x.image.Config, got.stop)
		}
		if got.trace.Gap != "" {
			l.warn(diag.Warnf(t.At, "Test isn't traced", "%s passes its %s, but may lack files that the app looks "+
				"for. They are unknown, because %s.", r.Addr, got.name, got.trace.Gap))
		}
		runs = append(runs, got)
	}
	missed, err := x.missed(ctx, r.Addr, runs)
	l.warn(missed)
	return err
}

func (l *Solver) warnOfStop(r *images.Recipe, t images.Test, c ocispecs.ImageConfig, problem string) {
	remedy := "Have the app end on this signal, or set stopsignal to the one that it expects"
	switch {
	case !strings.Contains(problem, "process 1"):
	case r.Dockerfile != nil:
		remedy = "Start the app with an init such as tini, or declare an image with from = " + r.Addr +
			" and init = true"
	default:
		remedy = "Set init = true"
	}
	l.warn(diag.Warnf(t.At, "App doesn't stop", "Platforms stop %s with %s, but the app %s. So they kill it after its "+
		"grace period.\n\n%s. Otherwise set allow = [%q].", r.Addr, cmp.Or(c.StopSignal, "SIGTERM"), problem, remedy,
		images.IgnoresStop))
}

// finished builds the image of a result for one platform, so that a failing step isn't taken for a
// failing test.
func finished(ctx context.Context, res *gateway.Result, p ocispecs.Platform) (llb.State, ocispecs.Image, error) {
	var image ocispecs.Image
	ref, err := refOf(res, p)
	if err == nil {
		err = json.Unmarshal(metaOf(res, exptypes.ExporterImageConfigKey, p), &image)
	}
	if err != nil || ref == nil {
		return llb.Scratch(), image, err
	}
	if err := ref.Evaluate(ctx); err != nil {
		return llb.State{}, image, err
	}
	files, err := ref.ToState()
	return files.Platform(p), image, err
}

// refOf returns the files of a result for a platform; nil is an empty file system.
func refOf(res *gateway.Result, p ocispecs.Platform) (gateway.Reference, error) {
	if ref, ok := res.FindRef(platforms.FormatAll(p)); ok {
		return ref, nil
	}
	return res.SingleRef()
}

func metaOf(res *gateway.Result, key string, p ocispecs.Platform) []byte {
	if v, ok := res.Metadata[key+"/"+platforms.FormatAll(p)]; ok {
		return v
	}
	return res.Metadata[key]
}

func (l *Solver) warn(ds diag.List) {
	if l.Warn != nil {
		l.Warn(ds)
	}
}
