package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/metronome"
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
			j := r.Spec.(metronome.Job)
			out = append(out, view.Job{Address: string(r.Addr), Name: j.Name(), State: j.State(facts[r.Lane])})
		}
	}
	return out, Ended(ctx, hostProblems(errs))
}

// runs finds a job and reads its runs.
func (s *Session) runs(ctx context.Context, name string) (*plan.Resource, []metronome.Run, diag.List) {
	r, ds := named("job", jobs(s.config), name, func(r *plan.Resource) string { return r.Spec.(metronome.Job).Name() })
	if ds != nil {
		return nil, nil, ds
	}
	r = s.reached(ctx, r)[0]
	runs, ds := s.runsOf(ctx, r)
	return r, runs, ds
}

func (s *Session) runsOf(ctx context.Context, r *plan.Resource) ([]metronome.Run, diag.List) {
	j := r.Spec.(metronome.Job)
	facts, errs := s.read(ctx, map[string][]plan.Query{r.Lane: {j.History()}})
	if err := errs[r.Lane]; err != nil {
		return nil, Ended(ctx, diag.List{HostProblem(r.Lane, err)})
	}
	runs, why := j.Runs(facts[r.Lane])
	if why != "" {
		return nil, problem("Runs can't be read", "%s", why)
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
	j := r.Spec.(metronome.Job)
	lane, err := s.lanes.Open(ctx, r.Lane)
	if err != nil {
		return nil, diag.List{HostProblem(r.Lane, err)}
	}
	told := ""
	_, err = carryOut(ctx, lane, func(p plan.Progress) {
		if p.Last != "" && p.Last != told {
			told = p.Last
			s.view.Say(fmt.Sprintf("%s: %s", r.Addr, p.Last))
		}
	}, j.Start(known, end))
	runs, ds := s.runsOf(ctx, r)
	begun := metronome.Begun(runs, known)
	switch {
	case err != nil && begun == nil:
		return nil, Ended(ctx, problem("Job doesn't run", "%s: %s", r.Addr, Sentence(err)))
	case ds != nil || begun == nil:
		return nil, ds
	case err != nil && begun.Active():
		ds = Ended(ctx, problem("Run hasn't ended", "Run %s of %s still goes on after %s. To stop it: clusterform job stop.", begun.ID, r.Addr, end))
	case begun.State == "FAILED":
		ds = problem("Run failed", "Run %s of %s failed. The sandbox of its task on the agent has what it wrote.", begun.ID, r.Addr)
	}
	return view.JobRuns([]metronome.Run{*begun}), ds
}

// StopJob carries out a plan that ends the runs of a job, or the one that is named.
func (s *Session) StopJob(ctx context.Context, name, one string, o plan.Options, how How) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, runs, ds := s.runs(ctx, name)
	if one != "" {
		if runs = slices.DeleteFunc(runs, func(x metronome.Run) bool { return x.ID != one }); ds == nil && len(runs) == 0 {
			ds = problem("Unknown run", "%s has no run %s. See clusterform job history.", r.Addr, one)
		}
	}
	if ds != nil {
		s.view.Diagnostics(ds)
		return ds
	}
	return s.alone(ctx, r, r.Spec.(metronome.Job).Stopped(runs), o, how)
}
