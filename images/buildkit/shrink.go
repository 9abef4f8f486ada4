package buildkit

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/lazy"
)

// Survey is what the probes of an original image have shown.
type Survey struct {
	// Outcome has only the contents of the original if the small image has a take step.
	take.Outcome
	// Take is that step, and Omitted is what it leaves out, although the app may need it.
	Take    *take.Request
	Omitted []take.Omission

	probes []probe // those that the original passes
}

type probe struct {
	test         images.Test
	name, answer string
}

// strangerID is a user that no image knows.
const strangerID = "12345"

// variants returns a test, and the stricter ways in which platforms start an image. Only a list of files
// can miss what these need.
func variants(small *images.Recipe, t images.Test) []probe {
	name := t.Describe()
	if small.Shrinks() {
		return []probe{{test: t, name: name}}
	}
	readOnly, stranger := t, t
	readOnly.ReadOnly, readOnly.Tmpfs = true, []string{"/tmp"}
	stranger.User = strangerID
	return []probe{{test: t, name: name}, {test: readOnly, name: name + ", read-only"},
		{test: stranger, name: name + ", as user " + strangerID}}
}

// Survey runs the tests of a small image on its original, which is the source of its first step.
func (b *Builders) Survey(ctx context.Context, builder string, small *images.Product,
	say func(string)) (*Survey, *solve.Failure) {
	var out Survey
	failure := b.examine(ctx, builder, originalOf(small.Recipe), say, func(s *solve.Subject) (err error) {
		for _, t := range small.Recipe.Tests {
			for i, p := range variants(small.Recipe, t) {
				got, err := s.Probe(p.test, p.name, false)
				switch required := i == 0; {
				case err != nil:
					return err
				case required && got.Failed != nil:
					return fmt.Errorf("the original doesn't work in the builder. Its %w", got.Failed)
				case required && got.Trace.Gap != "":
					return fmt.Errorf("the files that its %s uses are unknown, because %s", p.name, got.Trace.Gap)
				case got.Failed == nil:
					p.answer = got.Answer
					out.probes, s.Accesses = append(out.probes, p), append(s.Accesses, got.Trace.Accesses...)
				}
			}
		}
		if small.Recipe.Shrinks() {
			outcome, err := s.Subtract()
			out.Outcome = *outcome
			return err
		}
		if out.Take, out.Omitted, err = s.UsedOnly(); err != nil {
			return err
		}
		out.Original, err = take.ContentsOf(s.Stage.Files)
		return err
	})
	return &out, failure
}

func originalOf(small *images.Recipe) *images.Recipe {
	r := *small
	r.Stages = []*images.Stage{{At: small.At, From: small.Original()}}
	return &r
}

// Comparison is how a small image differs from its original.
type Comparison struct {
	Small  take.Contents
	Probes []ComparedProbe
}

// ComparedProbe is a probe that both images pass.
type ComparedProbe struct {
	Name string `json:"name"`
	// Varies says that the original's own answers differ, so only their constant lines were compared.
	Varies bool `json:"varies,omitempty"`
	// Difference is "" if the answers are equal.
	Difference string `json:"difference,omitempty"`
}

// Compare runs the probes of a survey on the small image.
func (b *Builders) Compare(ctx context.Context, builder string, small *images.Product, survey *Survey,
	say func(string)) (*Comparison, *solve.Failure) {
	out := Comparison{Small: survey.Small, Probes: []ComparedProbe{}}
	if len(survey.probes) == 0 && survey.Take == nil {
		return &out, nil
	}
	differing := map[int]string{}
	failure := b.examine(ctx, builder, small.Recipe, say, func(s *solve.Subject) (err error) {
		for i, p := range survey.probes {
			got, err := s.Probe(p.test, p.name, false)
			if err != nil {
				return err
			}
			if got.Failed != nil {
				return fmt.Errorf("the original passes a probe, but in the small image the %w", got.Failed)
			}
			if out.Probes = append(out.Probes, ComparedProbe{Name: p.name}); got.Answer != p.answer {
				differing[i] = got.Answer
			}
		}
		if survey.Take != nil {
			out.Small, err = take.ContentsOf(s.Stage.Files)
		}
		return err
	})
	if failure != nil || len(differing) == 0 {
		return &out, failure
	}
	return &out, b.examine(ctx, builder, originalOf(small.Recipe), say, func(s *solve.Subject) error {
		for i, answer := range differing {
			p := survey.probes[i]
			again, err := s.Probe(p.test, p.name+", in the original again", true)
			if err != nil {
				return err
			}
			if again.Failed != nil {
				return fmt.Errorf("the original doesn't always work. Its %w", again.Failed)
			}
			out.Probes[i].Varies = again.Answer != p.answer
			out.Probes[i].Difference = difference(p.answer, again.Answer, answer)
		}
		return nil
	})
}

// processID matches how logs name a process. Two runs may get the same number by chance.
var processID = lazy.Compile(`(?i)(tini \(|\bpid[ =:]+|[a-z]\[|\] \[)\d+`)

// difference describes the first line in which an answer differs from two answers of the original.
// Lines in which these two differ, such as those with a time, don't count.
func difference(first, second, answer string) string {
	lines := func(text string) []string { return strings.Split(processID.ReplaceAllString(text, "${1}PID"), "\n") }
	want, again, got := lines(first), lines(second), lines(answer)
	if len(want) != len(again) { // the positions of lines mean nothing
		for _, line := range want {
			if slices.Contains(again, line) && !slices.Contains(got, line) {
				return fmt.Sprintf("the line %.200q is missing", line)
			}
		}
		return ""
	}
	for i := range min(len(want), len(got)) {
		if want[i] == again[i] && got[i] != want[i] {
			return fmt.Sprintf("line %d is %.200q instead of %.200q", i+1, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("it has %d lines instead of %d", len(got), len(want))
	}
	return ""
}

func (b *Builders) examine(ctx context.Context, builder string, r *images.Recipe, say func(string),
	use func(*solve.Subject) error) *solve.Failure {
	return b.examineAt(ctx, builder, r, say, nil, use)
}

// Debug runs the steps of an image for the builder's own platform, and opens a shell in one that fails.
func (b *Builders) Debug(ctx context.Context, builder string, r *images.Recipe, say func(string),
	terminal *solve.Terminal) *solve.Failure {
	whole := &images.Recipe{Addr: r.Addr, At: r.At,
		Stages: []*images.Stage{{At: r.At, From: images.Origin{Kind: images.FromImage, Image: r}}}}
	return b.examineAt(ctx, builder, whole, say, terminal, func(*solve.Subject) error { return nil })
}

func (b *Builders) examineAt(ctx context.Context, builder string, r *images.Recipe, say func(string),
	terminal *solve.Terminal, use func(*solve.Subject) error) *solve.Failure {
	l, err := b.lane(builder)
	if err != nil {
		return &solve.Failure{Err: err}
	}
	p := &images.Product{Recipe: r, Ignore: []string{images.Untested}}
	facts, err := l.status(ctx, []*images.Product{p}, nil)
	if err != nil {
		return &solve.Failure{Err: err}
	}
	if problem := facts[0].Problem; problem != "" {
		return &solve.Failure{Err: &solve.StepError{Text: problem}}
	}
	c, err := l.connect(ctx, say)
	if err != nil {
		return &solve.Failure{Err: err}
	}
	return l.solver.Examine(ctx, c, images.Make{Product: p, Input: facts[0].Input}, say, terminal, use)
}
