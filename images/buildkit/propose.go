package buildkit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/images/script"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/lazy"
)

// This file has what init finds out about the image of a Dockerfile. That is the original of a small image.

// onlyOriginal is originalOf without the small image's own settings.
func onlyOriginal(small *images.Recipe) *images.Recipe {
	r := originalOf(small)
	r.Config, r.Startup, r.Templates = images.Config{}, rules.Startup{}, nil
	return r
}

// ReadStart translates what the original starts.
func (b *Builders) ReadStart(ctx context.Context, builder string, small *images.Product,
	say func(string)) (start script.Start, health images.Healthcheck, _ *solve.Failure) {
	failure := b.examine(ctx, builder, onlyOriginal(small.Recipe), say, func(s *solve.Subject) error {
		files := take.NewLookup(s.Stage.Files)
		if h := s.Config.Healthcheck; h != nil {
			health = images.Healthcheck{Interval: int64(h.Interval), Timeout: int64(h.Timeout),
				StartPeriod: int64(h.StartPeriod), Retries: h.Retries}
		}
		start = script.Translate(s.Config, files)
		return files.Err()
	})
	return start, health, failure
}

// ErrMistranslated says that the original works with its own start, but not with that of the small image.
var ErrMistranslated = errors.New("the app only starts with its own script")

// Propose finds a test, and the take step for the small image. The test is nil if none passes; the notes say why.
func (b *Builders) Propose(ctx context.Context, builder string, small *images.Product, start script.Start,
	say func(string)) (_ *Survey, test *images.Test, _ *solve.Failure) {
	var out Survey
	var found finding
	r, env := small.Recipe, samples(start.Unset)
	failure := b.examine(ctx, builder, originalOf(r), say, func(s *solve.Subject) (err error) {
		found, err = findTest(s, images.Test{At: r.At, Env: env}, start.HealthURL)
		return err
	})
	if failure != nil {
		return nil, nil, failure
	}
	// A script that waits for a server never ends here.
	comparable := start.Entrypoint != nil && start.Waits == nil
	failure = b.examine(ctx, builder, onlyOriginal(r), say, func(s *solve.Subject) (err error) {
		own := found
		if comparable {
			if own, err = findTest(s, images.Test{At: r.At, Env: env}, start.HealthURL); err != nil {
				return err
			}
		}
		if own.test != nil && (found.test == nil || found.test.Describe() != own.test.Describe()) {
			return ErrMistranslated
		}
		if own.test != nil {
			out.probes = []probe{{test: *own.test, name: own.test.Describe(), answer: own.answer}}
		}
		built := take.Built{Original: found.original, Replaced: start.Replaced}
		built.Stage.Files, built.Accesses = s.Stage.Files, append(found.accesses, implied(r)...)
		built.Start.Scripts = append(r.Started(), built.Start.Programs...)
		if built.Base, err = s.Open(r.Original().Image.Dockerfile.Needs.Start.Base); err != nil {
			return err
		}
		if out.Take, out.Omitted, err = built.Whole(); err == nil {
			out.Original, err = take.ContentsOf(s.Stage.Files)
		}
		return err
	})
	if found.test == nil {
		out.Notes = []string{found.problem}
	} else if found.test.Port == 0 {
		out.Notes = []string{"The image starts no server, so the test only runs it to its end. If your containers get " +
			"another command, add a test with args."}
	}
	return &out, found.test, failure
}

// implied returns the files that the small image needs, whether a test gets to them or not.
func implied(small *images.Recipe) (out []take.Access) {
	for _, file := range small.Original().Image.Dockerfile.Needs.Start.Copies {
		out = append(out, take.Access{Use: take.Opens, Path: file})
	}
	for _, t := range small.Templates {
		out = append(out, take.Access{Use: take.Opens, Path: t.Path})
	}
	return out
}

// samples returns values that most apps accept at their start, by the words in the names of their variables.
func samples(names []string) map[string]string {
	rows := []struct{ words, value string }{{"PORT", "8080"}, {"URL URI ENDPOINT", "http://127.0.0.1:9"},
		{"HOST HOSTNAME SERVER ADDRESS ADDR DOMAIN RESOLVER", "127.0.0.1"}, {"WORKERS THREADS TIMEOUT SIZE COUNT", "2"}}
	env := map[string]string{}
	for _, name := range names {
		env[name] = "test"
		for _, word := range strings.Split(name, "_") { // the last word counts
			for _, row := range rows {
				if slices.Contains(strings.Fields(row.words), word) {
					env[name] = row.value
				}
			}
		}
	}
	return env
}

// finding is what an image did when it was started.
type finding struct {
	original take.Original
	accesses []take.Access
	test     *images.Test
	answer   string
	problem  string // why there is no test
}

// exception matches the line with the cause in a stack trace.
var exception = lazy.Compile(`[\w.]*(Error|Exception): .*`)

// findTest starts an image, and returns the strongest test that it passes.
func findTest(s *solve.Subject, t images.Test, healthURL string) (finding, error) {
	const idle, patience = 2 * time.Second, 30 * time.Second
	f := finding{original: s.Original}
	got, err := s.Probe(t.Watched(idle), "start the app", false)
	if err != nil {
		return f, err
	}
	f.accesses = got.Trace.Accesses
	if got.Failed != nil || got.Status != 0 {
		lines := strings.Split(strings.TrimSpace(got.Output), "\n")
		lines = append(lines, exception.FindAllString(got.Output, -1)...)
		f.problem = fmt.Sprintf("There is no test, because the app ends without a network and your variables: %.200s",
			lines[len(lines)-1])
		return f, nil
	}
	f.problem = "There is no test, because the app neither ends nor listens on all addresses."
	for _, t := range candidates(t, got, slices.Sorted(maps.Keys(s.Config.ExposedPorts)), healthURL) {
		if t.Timeout = patience; t.Port == 0 {
			t.Timeout = 3 * idle
		}
		got, err := s.Probe(t, t.Describe(), false)
		if f.accesses = append(f.accesses, got.Trace.Accesses...); err != nil || got.Failed == nil {
			t.Timeout = time.Minute
			f.test, f.answer = &t, got.Answer
			return f, err
		}
	}
	return f, nil
}

// candidates returns tests for an app that has started, the strongest first.
func candidates(t images.Test, got solve.Reply, exposed []string, healthURL string) (tests []images.Test) {
	ports := got.Ports
	for _, text := range slices.Backward(exposed) {
		n, _ := strconv.Atoi(strings.TrimSuffix(text, "/tcp"))
		if n > 0 && (got.Unsettled || slices.Contains(ports, n)) {
			ports = append([]int{n}, ports...)
		}
	}
	if len(ports) == 0 {
		return []images.Test{t}
	}
	t.Port = ports[0]
	paths := []string{"/", "/health", "/healthz"}
	if _, own, has := strings.Cut(strings.TrimPrefix(healthURL, "http://"), "/"); has && !strings.Contains(own, "$") {
		paths = slices.Compact(slices.Insert(paths, 1, "/"+own))
	}
	for _, path := range paths {
		t.URL = fmt.Sprintf("http://localhost:%d%s", t.Port, path)
		tests = append(tests, t)
	}
	t.URL = ""
	return append(tests, t)
}
