package solve

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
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

func (f *failedTest) failure(t *trace) *Failure {
	output, reason := f.output, f.reason
	if f.cause != nil {
		output, reason = splitVerdict(t.last(t.failedStep(f.cause)))
	}
	text := fmt.Sprintf("the image isn't delivered, because its %s failed: %s", f.name, reason)
	return &Failure{Err: &RefusedError{StepError{At: f.at.Ptr(), Text: text}}, Output: output}
}

// test runs the tests of a result, for each platform that the builder can run.
func (l *Solver) test(ctx context.Context, gw gateway.Client, c *builder.Conn, r *images.Recipe,
	res *gateway.Result, want []ocispecs.Platform, fresh bool) error {
	if len(r.Tests) == 0 {
		return nil
	}
	const remedy = "Install qemu-user-static on its machine, or add a node block with a builder of that platform"
	at := r.Tests[0].At
	if !slices.ContainsFunc(want, c.CanRun) {
		return &StepError{At: at.Ptr(), Text: fmt.Sprintf("the image can't be tested: the builder can't run programs "+
			"for %s. %s", platforms.FormatAll(want[0]), remedy)}
	}
	graph := images.NewGraph(c.Native(), nil)
	graph.NoCache = fresh
	for _, p := range want {
		platform := platforms.FormatAll(p)
		if !c.CanRun(p) {
			l.warn(diag.Warnf(at, "Platform isn't tested", "%s isn't tested for %s: the builder can't run its programs. %s.",
				r.Addr, platform, remedy))
			continue
		}
		files, image, err := finished(ctx, res, p)
		if err != nil {
			return err
		}
		for _, t := range r.Tests {
			name := t.Describe()
			if len(want) > 1 {
				name += " on " + platform
			}
			state, err := graph.Test(t, name, files, image)
			if err != nil {
				return err
			}
			output, err := runTest(ctx, gw, state, p, failedTest{name: name, at: t.At})
			if err == nil && t.Port != 0 && t.URL == "" {
				err = startCheck{gw: gw, graph: graph, files: files, image: image}.survives(ctx, t, name)
			}
			if err != nil {
				return err
			}
			if missing := images.MissingCommands(output); missing != nil {
				l.warn(diag.Warnf(t.At, "Script lacks programs", "%s passes its %s, but a script doesn't find these "+
					"programs: %s. Add them to the image, or remove them from the script.",
					r.Addr, name, strings.Join(missing, ", ")))
			}
		}
	}
	return nil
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

// runTest returns the beginning of the app's output. If the test fails, the error is failed, with its cause.
func runTest(ctx context.Context, gw gateway.Client, test llb.State, p ocispecs.Platform,
	failed failedTest) (string, error) {
	imports, err := cacheImports(gw)
	if err != nil {
		return "", err
	}
	def, err := test.Marshal(ctx, llb.Platform(p))
	if err != nil {
		return "", err
	}
	res, err := gw.Solve(ctx, gateway.SolveRequest{Definition: def.ToPB(), CacheImports: imports, Evaluate: true})
	if exitStatus(err) != "" {
		failed.cause = err
		return "", &failed
	}
	if err != nil {
		return "", err
	}
	// The test has passed even if a remote cache no longer has its files.
	output, _ := res.Ref.ReadFile(ctx, gateway.ReadRequest{Filename: images.TestOutput})
	return string(output), context.Cause(ctx)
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
