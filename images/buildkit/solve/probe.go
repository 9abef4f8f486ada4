package solve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/distribution/reference"
	"github.com/moby/buildkit/client"
	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/take"
)

// Subject is an image in a builder, while it is probed.
type Subject struct {
	// Original describes its files and its configuration, without Accesses.
	take.Original
	Config dockerspec.DockerOCIImageConfig
	ctx    context.Context
	trial  *trial
	graph  *images.Graph
}

// Open returns the files of another image, by its reference. Those of "" and scratch are nil.
func (s *Subject) Open(ref string) (take.Files, error) {
	name, err := reference.ParseNormalizedNamed(ref)
	if err != nil || ref == string(images.FromScratch) {
		return nil, nil
	}
	from := images.Origin{Kind: images.FromRegistry, Name: reference.FamiliarString(reference.TagNameOnly(name))}
	other, err := s.graph.Image(&images.Recipe{Stages: []*images.Stage{{From: from}}}, s.trial.image.Platform)
	if err != nil {
		return nil, err
	}
	return s.trial.open(s.ctx, other.State, other.Platform)
}

// Reply is what an app did in a probe.
type Reply struct {
	// Failed is nil if the probe passed. Examine completes it with the reason and the app's output.
	Failed error
	// Answer is the answer to a URL, or the output of a program that ends.
	Answer       string
	Trace        take.Trace
	images.Start // of a watched test
}

// Probe runs a test, and traces it. With again, it doesn't accept the result of an earlier run.
func (s *Subject) Probe(t images.Test, name string, again bool) (Reply, error) {
	t.Traced, t.Unstopped, s.trial.graph.NoCache = true, true, again
	got, err := s.trial.complete(s.ctx, t, name, s.trial.files)
	if failed, isVerdict := errors.AsType[*failedTest](err); isVerdict {
		return Reply{Failed: failed}, nil
	}
	if t.Port == 0 {
		got.answer = got.Output
	}
	return Reply{Answer: got.answer, Trace: got.trace, Start: got.Start}, err
}

// Examine makes the image of a recipe without a Dockerfile for the builder's own platform, and calls
// use. It exports nothing. With a terminal, a command that fails opens a shell there.
func (l *Solver) Examine(ctx context.Context, c *builder.Conn, m images.Make, say func(string), terminal *Terminal,
	use func(*Subject) error) *Failure {
	s, err := l.session(ctx, c, map[int]images.Make{0: m}, []int{0})
	if err != nil {
		return &Failure{Err: err}
	}
	defer s.end()
	s.proxies = l.proxies(c.Address, nil)
	log, p := newTrace(say), c.Native()
	var refusal error // the builder returns errors as text
	build := func(ctx context.Context, gw gateway.Client) (*gateway.Result, error) {
		g, subject := &shared{bases: bases{dir: l.Bases}}, &Subject{ctx: ctx}
		res, _, err := l.recipe(ctx, gw, g, c, s, m, []ocispecs.Platform{p})
		if err == nil {
			subject.trial, err = l.newTrial(ctx, gw, c, res, p, false)
		}
		if err != nil && terminal != nil {
			time.Sleep(300 * time.Millisecond) // the builder sends the step's last lines after its error
			if problem := terminal.shell(ctx, gw, err); problem != nil {
				say(problem.Error())
			}
		}
		if err != nil {
			return nil, err
		}
		files, err := subject.trial.open(ctx, subject.trial.files, p)
		if err != nil {
			return nil, err
		}
		var image dockerspec.DockerOCIImage
		if err := json.Unmarshal(metaOf(res, exptypes.ExporterImageConfigKey, p), &image); err != nil {
			return nil, err
		}
		subject.Original, subject.Config, subject.graph = images.Original(files, image), image.Config, g.graph
		refusal = use(subject)
		return gateway.NewResult(), nil
	}
	opt := client.SolveOpt{SharedSession: s.Session, SessionPreInitialized: true}
	if m.Product.Recipe.HostNetwork() {
		opt.AllowedEntitlements = []string{"network.host"}
	}
	status := make(chan *client.SolveStatus)
	var watch sync.WaitGroup
	watch.Go(func() { log.follow(status) })
	_, err = c.Build(ctx, opt, "clusterform", build, status)
	watch.Wait()
	if err != nil {
		return l.fault(ctx, c, m.Product.Recipe, err, log)
	}
	if failed, isVerdict := errors.AsType[*failedTest](refusal); isVerdict {
		output, reason := failed.verdict(log)
		text := fmt.Sprintf("%v: %s", refusal, reason)
		return &Failure{Err: &RefusedError{StepError{Text: text}}, Output: output}
	}
	if refusal != nil {
		return &Failure{Err: refusal}
	}
	return nil
}
