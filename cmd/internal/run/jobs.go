package run

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
)

// Jobs tells how the jobs are.
func (s *Session) Jobs(ctx context.Context) (out []view.Job, ds diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked := map[string][]plan.Query{}
	list := s.reached(ctx, jobs(s.config)...)
	for _, r := range list {
		asked[r.Lane] = append(asked[r.Lane], r.Spec.Queries()...)
	}
	facts, errs := s.read(ctx, asked)
	for _, r := range list {
		if facts[r.Lane] != nil {
			j := workload(r)
			st := j.Compare(plan.Input{Facts: facts[r.Lane]})
			out = append(out, view.Job{Address: string(r.Addr), Name: j.Name(), Problem: st.Problem(),
				Differs: st.Exists && s.config.Differs(st.Deltas), Active: st.Running, History: st.History})
		}
	}
	return out, Ended(ctx, HostProblems(errs))
}

// runs finds a job and reads its runs.
func (s *Session) runs(ctx context.Context, name string) (*plan.Resource, []app.Run, diag.List) {
	r, ds := s.named(ctx, app.Jobs, name)
	if ds != nil {
		return nil, nil, ds
	}
	runs, ds := s.runsOf(ctx, r)
	return r, runs, ds
}

func (s *Session) runsOf(ctx context.Context, r *plan.Resource) ([]app.Run, diag.List) {
	j := r.Spec.(app.JobResource).Job
	facts, err := s.asking(ctx, r)(plan.QueriesOf(j.Runs)...)
	if err != nil {
		return nil, Ended(ctx, diag.List{HostProblem(r.Lane, err)})
	}
	runs, err := j.Runs(facts.Ask)
	if err != nil {
		return nil, Problem("Runs can't be read", "%s", Sentence(err))
	}
	return runs, nil
}

// JobHistory are the last runs of a job, the newest first.
func (s *Session) JobHistory(ctx context.Context, name string, last int) ([]view.JobRun, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, runs, ds := s.runs(ctx, name)
	return view.JobRuns(runs[:min(len(runs), last)]), ds
}

// RunJob starts a run of a job. If end is set, it waits up to that long for the run to end, and a
// failed run is an error.
func (s *Session) RunJob(ctx context.Context, name string, end time.Duration) ([]view.JobRun, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, known, ds := s.runs(ctx, name)
	if ds != nil {
		return nil, ds
	}
	j := r.Spec.(app.JobResource).Job
	told := ""
	_, err := carryOut(ctx, s.through(r), func(p plan.Progress) {
		if p.Last != "" && p.Last != told {
			told = p.Last
			s.view.Say(fmt.Sprintf("%s: %s", r.Addr, p.Last))
		}
	}, j.Start(known, end))
	runs, ds := s.runsOf(ctx, r)
	begun := app.Begun(runs, known)
	switch {
	case err != nil && begun == nil:
		return nil, Ended(ctx, Problem("Job doesn't run", "%s: %s", r.Addr, Sentence(err)))
	case ds != nil || begun == nil:
		return nil, ds
	case err != nil && begun.Active():
		ds = Ended(ctx, Problem("Run hasn't ended", "Run %s of %s is still running after %s. To stop it: clusterform job stop.", begun.ID, r.Addr, end))
	case begun.State == "FAILED":
		ds = Problem("Run failed", "%s", strings.TrimSpace(fmt.Sprintf("Run %s of %s failed.\n%s",
			begun.ID, r.Addr, app.LastLines(j, s.asking(ctx, r), begun.ID))))
	}
	return view.JobRuns([]app.Run{*begun}), ds
}

// StopJob carries out a plan that ends the runs of a job, or the one that is named.
func (s *Session) StopJob(ctx context.Context, name, one string, o plan.Options, how How) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, runs, ds := s.runs(ctx, name)
	if one != "" {
		if runs = slices.DeleteFunc(runs, func(x app.Run) bool { return x.ID != one }); ds == nil && len(runs) == 0 {
			ds = Problem("Unknown run", "%s has no run %s. See clusterform job history.", r.Addr, one)
		}
	}
	if ds != nil {
		s.view.Diagnostics(ds)
		return ds
	}
	return s.alone(ctx, r, r.Spec.(app.JobResource).Stopped(runs), o, how)
}
