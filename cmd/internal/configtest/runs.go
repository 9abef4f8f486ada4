package configtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/image"
)

// session is the configuration of one run block, with its hosts.
type session struct {
	*run.Session
	file  *file
	block *config.TestRun
	said  *recorder
	// client is nil unless a condition refers to it.
	client  *client
	outcome *outcome
	// unrestored are the changes that a rollback with if_possible leaves.
	unrestored []string
}

// imagined reports whether the file only plans, so that there are no hosts.
func (s *session) imagined() bool { return s.file.machines == nil }

// runBlock runs one run block. If it fails, the result has what its hosts logged since the given time.
func (f *file) runBlock(ctx context.Context, i int, since time.Time) view.TestResult {
	began := time.Now()
	o, r := f.forRun(i)
	out := view.TestResult{File: f.File, Name: r.Name, Status: view.TestPass}
	if f.versions.lacks(r) {
		out.Status, out.Why = view.TestSkip, r.From.Text+" doesn't have this directory, so the hosts begin empty."
		return out
	}
	f.View.Running(r.Name, "", false)
	s := &session{file: f, block: r, said: &recorder{}}
	s.said.progress = func(what string, slow bool) { f.View.Running(r.Name, what, slow) }
	inner := o.View
	o.View = func(res *eval.Result) view.Run {
		s.said.config, s.said.Run = res, inner(res)
		return s.said
	}
	var ds diag.List
	if s.Session, ds = run.Open(ctx, o); s.Session != nil {
		defer s.Close()
		if out.Why = s.impossible(ctx, i); out.Why != "" {
			out.Status = view.TestSkip
			return out
		}
		if ds = s.TakeSeeds(ctx, nil); !ds.HasErrors() {
			ds = s.carryOut(ctx, i)
		}
	}
	if len(r.Expected) > 0 {
		ds = expected(s.said, r)
	}
	out.Sources = run.SourcesOf(s.said.config)
	var hosts []string // whose journals may tell more
	if ds.HasErrors() {
		out.Status = view.TestError
		for _, d := range ds {
			if r.On != nil && d.Kind != diag.Unreachable { // errors of plans already include the logs
				hosts = append(hosts, d.Host)
			}
		}
	} else if s.outcome != nil {
		if ds, hosts = s.examine(ctx); ds.HasErrors() {
			out.Status = view.TestFail
		}
	}
	if s.client != nil {
		s.client.stop()
	}
	if out.Traffic = s.traffic(); out.Traffic != nil && len(s.said.plans) > 0 {
		out.Plan, out.Remarks = new(summary(s.said.plans)), s.remarks()
		if r.Command == "apply" {
			out.Edits = s.said.edits()
		}
	}
	if s.outcome != nil {
		s.outcome.Traffic = out.Traffic
	}
	if s.outcome != nil || f.progress.Outcome == nil {
		ds = append(ds, run.Problems(f.save(r, s.outcome), "Progress can't be saved")...)
	}
	if ds = run.Ended(ctx, ds); ds.HasErrors() && out.Status == view.TestPass {
		out.Status = view.TestError
	}
	out.Diagnostics = providers.Filter(ds, func(d diag.Diagnostic) bool { return d.Severity == diag.Error })
	for i, d := range out.Diagnostics { // the same command would make new hosts
		out.Diagnostics[i].Detail = strings.TrimRight(strings.ReplaceAll(d.Detail, "\n"+apply.Advice, ""), "\n")
	}
	f.Interrupted = f.Interrupted || s.said.stopped.Load()
	if s.Session != nil && out.Status != view.TestPass {
		out.Journals = s.journals(ctx, hosts, since)
	}
	out.Elapsed = time.Since(began)
	return out
}

// carryOut runs the command, unless it has ended on these hosts already.
func (s *session) carryOut(ctx context.Context, i int) (ds diag.List) {
	f, r := s.file, s.block
	if past := f.progress; past.Run == r.Name && past.Outcome != nil {
		if r.Uses("client") && past.Outcome.Traffic == nil {
			return within(r, diag.Errorf(r.Range, "No client ran", "The conditions of this run didn't refer to client "+
				"when its command ran. Run the test without -again."))
		}
		s.outcome = past.Outcome
		f.View.Note(fmt.Sprintf("The command of %q isn't repeated. Its plan and its requests are those of the "+
			"earlier test.", r.Name))
		return nil
	}
	if r.Command == "apply" && f.progress.Run != r.Name { // a second attempt continues the rollout of the first
		f.progress.RolledOut = false
	}
	if err := f.save(r, nil); err != nil {
		return run.Problems(err, "Progress can't be saved")
	}
	if r.Uses("client") {
		if s.client, ds = f.startClient(ctx, i); ds.HasErrors() {
			return ds
		}
	}
	ds = s.do(ctx)
	if r.Command == "apply" && s.said.changesHosts() {
		f.progress.RolledOut = true
	}
	if ds.HasErrors() {
		return ds
	}
	s.outcome = &outcome{Plan: ctyjson.SimpleJSONValue{Value: planValue(s.said.plans)}, Planned: s.said.planned()}
	if !s.imagined() {
		pause(ctx, r.Wait)
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// traffic is what the client has seen so far, nil if none ran.
func (s *session) traffic() []view.Traffic {
	switch {
	case s.client != nil:
		return s.client.report(impacts(s.said.plans), s.Config(), &s.said.steps)
	case s.outcome != nil:
		return s.outcome.Traffic
	}
	return nil
}

// remarks says what the run's plans do that no request shows.
func (s *session) remarks() (lines []string) {
	if effects := s.said.effects(); effects != nil {
		lines = append(lines, fmt.Sprintf("Its effects: %s.", diag.Listed(effects, 5)))
	}
	if s.unrestored != nil {
		lines = append(lines, fmt.Sprintf("It doesn't undo %s.", diag.Listed(s.unrestored, 5)))
	}
	return lines
}

// expected compares the errors of a run with those that it expects.
func expected(rec *recorder, r *config.TestRun) (ds diag.List) {
	blocks, ds := rec.config.Blocks(r.Expected)
	met := make([]bool, len(blocks))
	for _, d := range rec.ds {
		if d.Severity != diag.Error {
			continue
		}
		i := slices.IndexFunc(blocks, func(b eval.Span) bool { return d.Subject != nil && b.Has(*d.Subject) })
		if i < 0 {
			ds = append(ds, d)
			continue
		}
		met[i] = true
	}
	for i, b := range blocks {
		if !met[i] {
			ds = append(ds, diag.Errorf(r.Expected[i].Range, "Expected failure is missing",
				"%s has no error, but this run expects one.", b.Name)...)
		}
	}
	return ds
}

// recorder keeps what a session says.
type recorder struct {
	view.Run
	config   *eval.Result
	ds       diag.List
	plans    []*planfile.Outline
	progress func(what string, slow bool)
	steps    stepTimes
	stopped  atomic.Bool // a first ^C only stops an apply
}

func (r *recorder) Diagnostics(ds diag.List) { r.ds = append(r.ds, ds...) }

func (r *recorder) Event(e plan.Event) {
	if e.Addr != "" && (e.Type == plan.ApplyStart || e.Type == plan.ApplyLine || e.Type == plan.Waiting) {
		what := string(e.Addr)
		if e.Type == plan.Waiting && e.Line != "" {
			what += ": " + e.Line
		}
		r.progress(what, false)
	}
	r.steps.event(e)
	if e.Type == plan.Stopping {
		r.stopped.Store(true)
		r.progress("waiting for running steps to finish. Press ^C again to abort", true)
	}
	r.Run.Event(e)
}

func (r *recorder) Plan(p *planfile.Outline, o view.PlanOptions) {
	r.plans = append(r.plans, p)
	r.Run.Plan(p, o)
}

// edits returns those of the first plan that has any. Later plans repeat them, for further passes.
func (r *recorder) edits() []planfile.Block {
	for _, p := range r.plans {
		if p.Overview != nil {
			return p.Overview.Blocks
		}
	}
	return nil
}

// changesHosts reports whether the plans of a run do more than build images.
func (r *recorder) changesHosts() bool {
	images := providers.Map(run.Images(r.config), func(h *image.Handle) string { return h.Product.Recipe.Addr })
	return slices.ContainsFunc(r.plans, func(p *planfile.Outline) bool {
		return slices.ContainsFunc(p.Items, func(it planfile.OutlineItem) bool {
			return it.Action.IsChange() && !slices.Contains(images, string(it.Addr))
		})
	})
}

// planned lists what the plans of a run change, for people.
func (r *recorder) planned() string {
	var lines []string
	for _, p := range r.plans {
		for _, it := range p.Items {
			if it.Action.IsChange() {
				var fields []string
				for _, d := range it.Deltas {
					fields = append(fields, d.Field)
				}
				line := fmt.Sprintf("    %-3s %s on %s", it.Action.Symbol(), it.Addr, it.Lane)
				if it.Action == plan.Update && len(fields) > 0 {
					line += ": " + strings.Join(fields, ", ")
				}
				lines = append(lines, line)
			}
		}
	}
	if len(lines) == 0 {
		return "The plan changes nothing."
	}
	text := listing("The plan:", lines)
	if effects := r.effects(); effects != nil {
		text += "\n" + listing("Its effects:", providers.Map(effects, func(x string) string { return "    " + x }))
	}
	return text
}

func (r *recorder) effects() []string {
	return providers.Map(impacts(r.plans), func(x planfile.Impact) string {
		return strings.TrimSuffix(fmt.Sprintf("%s %s: %s", x.Kind, x.Object, x.Detail), ": ")
	})
}

// listing has a heading and the first of some lines.
func listing(heading string, lines []string) string {
	const most = 12
	if n := len(lines) - most; n > 1 {
		lines = append(lines[:most], fmt.Sprintf("    and %d more", n))
	}
	return heading + "\n" + strings.Join(lines, "\n")
}
