package solve

import (
	"cmp"
	stdcontext "context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"syscall"

	gatewaypb "github.com/moby/buildkit/frontend/gateway/pb"
	"github.com/moby/buildkit/solver/errdefs"
	"github.com/opencontainers/go-digest"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// fault turns what a build failed with into what a person can act on: the step, its
// place, its command and the last it printed.
func (l *Solver) fault(ctx stdcontext.Context, c *builder.Conn, r *images.Recipe, err error, t *trace) *Failure {
	var ds diag.List
	var lost *plan.UnreachableError
	var emulation *builder.NoEmulation
	var step *StepError
	switch {
	case ctx.Err() != nil:
		return &Failure{Err: stdcontext.Cause(ctx)}
	case errors.As(err, &ds), errors.As(err, &lost), errors.As(err, &emulation), errors.As(err, &step):
		return &Failure{Err: err}
	}
	f := &Failure{Output: t.last(t.failedStep(err))}
	text := plain(err)
	switch {
	case died(c, err):
		text = "the builder at " + c.Address + " stopped in the middle of the build"
		if said, ended := c.Ended(); ended && (strings.Contains(said, "error") || strings.Contains(said, "fatal") || strings.Contains(said, "panic")) {
			text += "; the last it said was: " + said
		}
		text += ". Its cache keeps the finished steps: run the same command again"
		f.Lost = true
	case errors.Is(err, syscall.ENOSPC), strings.Contains(text, "no space left on device"):
		text = "no space left on the disk of the builder or of this machine: " + text + ". Free some, for example with \"clusterform image prune\", and run the same command again"
	case strings.Contains(text, "message larger than max"):
		text = "the image's steps are too large for this builder: " + text + ". They include its templates, " +
			"the content of copy blocks, and the names of taken files. Copy large files with source, take whole " +
			"directories with paths, or use a buildkitd instead of Docker 20.10"
	case exitStatus(err) != "":
		text = "the command ended with status " + exitStatus(err)
	}
	place := ""
	var at *diag.Range
	for _, s := range errdefs.Sources(err) {
		if s.Info == nil || len(s.Ranges) == 0 {
			continue
		}
		start, end := s.Ranges[0].Start, s.Ranges[0].End
		if s.Info.Language != "HCL" {
			// A Dockerfile: its own line says more than the block that names it.
			place = fmt.Sprintf("%s line %d: ", s.Info.Filename, start.Line)
			if lines := strings.Split(string(s.Info.Data), "\n"); int(start.Line) <= len(lines) && start.Line > 0 {
				place += strings.TrimSpace(lines[start.Line-1]) + ": "
			}
			continue
		}
		at = &diag.Range{File: s.Info.Filename, Start: diag.Pos{Line: int(start.Line), Column: int(start.Character)}, End: diag.Pos{Line: int(end.Line), Column: int(end.Character)}}
	}
	st := stepAt(r, at)
	if st != nil {
		place = "the step \"" + st.Describe() + "\": "
	}
	failed := StepError{Text: place + text, At: at}
	if f.Err = &failed; f.Lost {
		f.Err = &LostError{failed}
	}
	return f
}

// exitText is how Docker 20.10 reports a failed command. Its errors are only text.
var exitText = regexp.MustCompile(`(?s)executor failed running .*: exit code: (\d+)$`)

// exitStatus returns the status of the command that caused an error, or "" if no command did.
func exitStatus(err error) string {
	if exit, ok := errors.AsType[*gatewaypb.ExitError](err); ok {
		return fmt.Sprint(exit.ExitCode)
	}
	if match := exitText.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		return match[1]
	}
	return ""
}

// failedStep returns the step that caused an error, or "".
func (t *trace) failedStep(err error) digest.Digest {
	if v, ok := errors.AsType[*errdefs.VertexError](err); ok {
		return digest.Digest(v.Vertex.Digest)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for d, step := range t.steps {
		if step.failure != "" && strings.HasSuffix(err.Error(), step.failure) {
			return d
		}
	}
	return ""
}

// StepError is a step that failed, with the place that it is written at.
type StepError struct {
	Text string
	At   *diag.Range
}

func (e *StepError) Error() string { return e.Text }

// Refine implements diag.Refiner.
func (e *StepError) Refine(d *diag.Diagnostic) { d.Subject = cmp.Or(e.At, d.Subject) }

// LostError: the builder went away in the middle of a step.
type LostError struct{ StepError }

// Refine implements diag.Refiner.
func (e *LostError) Refine(d *diag.Diagnostic) {
	e.StepError.Refine(d)
	d.Kind = diag.Unreachable
}

// RefusedError: an image was built and isn't delivered.
type RefusedError struct{ StepError }

// Refine implements diag.Refiner.
func (e *RefusedError) Refine(d *diag.Diagnostic) {
	e.StepError.Refine(d)
	d.Kind = diag.Refused
}

// stepAt finds a step by its place.
func stepAt(r *images.Recipe, at *diag.Range) *images.Step {
	if at == nil {
		return nil
	}
	for _, x := range r.All() {
		for _, s := range x.Stages {
			for i := range s.Steps {
				if p := s.Steps[i].At; p.File == at.File && p.Start.Line == at.Start.Line && p.Start.Column == at.Start.Column {
					return &s.Steps[i]
				}
			}
		}
	}
	return nil
}

// died reports whether the connection to the builder broke.
func died(c *builder.Conn, err error) bool {
	if _, ended := c.Ended(); ended {
		return true
	}
	for e := err; e != nil; e = errors.Unwrap(e) {
		if s, ok := status.FromError(e); ok && s.Code() == codes.Unavailable {
			return true
		}
	}
	return false
}

// wrappers are the words that every layer of a builder puts before what happened.
var wrappers = regexp.MustCompile(`^(failed to solve|failed to run Build function|rpc error: code = \w+ desc =|failed to resolve source metadata for [^:]+(:[^ ]+)?|process "[^"]*" did not complete successfully)(: | )`)

// plain is what an error says without those.
func plain(err error) string {
	text := strings.TrimSpace(err.Error())
	for {
		next := wrappers.ReplaceAllString(text, "")
		if next == text {
			return strings.TrimRight(text, ".")
		}
		text = next
	}
}
