package metronome

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// The commands for jobs use these methods. They act on a job without changing its definition.

// Run is one run of a job.
type Run struct {
	ID string
	// State is STARTING or ACTIVE while it goes on, then SUCCESS or FAILED.
	State             string
	Started, Finished time.Time // the latter is zero while it goes on
}

// Active reports whether it goes on.
func (r Run) Active() bool { return r.Finished.IsZero() }

type run struct {
	ID, Status, CreatedAt, FinishedAt string
}

// of returns a run as commands show it. Runs in the history have no state of their own.
func (r run) of(state string) Run {
	return Run{ID: r.ID, State: state, Started: moment(r.CreatedAt), Finished: moment(r.FinishedAt)}
}

// moment is a time of an answer, zero where it has none.
func moment(text string) time.Time {
	t, _ := time.Parse("2006-01-02T15:04:05.000-0700", text)
	return t
}

// State is how a job is in Metronome.
type State struct {
	// Problem says why nothing is known of it, or that it isn't there; "" otherwise.
	Problem           string
	Differs           bool // from its block
	Active            int  // runs that go on
	Succeeded, Failed int
	Failing           bool      // the last run that ended has failed
	Next              time.Time // of the next run, zero for none
}

// State reads the answer to Queries.
func (j Job) State(f plan.Facts) State {
	s, why, _ := j.read(f)
	switch {
	case why != "":
		return State{Problem: "unknown: " + why}
	case s.def == nil:
		return State{Problem: "not deployed"}
	}
	out := State{Differs: len(j.differs(s, nil)) > 0, Active: len(s.ActiveRuns), Succeeded: s.Summary.SuccessCount, Failed: s.Summary.FailureCount,
		Failing: moment(s.Summary.LastFailureAt).After(moment(s.Summary.LastSuccessAt))}
	if len(s.Schedules) > 0 && s.Schedules[0].Enabled {
		out.Next = moment(s.Schedules[0].NextRunAt)
	}
	return out
}

var _ plan.StatusReporter = Job{}

func (j Job) StatusQueries() []plan.Query { return []plan.Query{j.all()} }

func (j Job) Status(in plan.Input) []plan.Report {
	s := j.State(in.Facts)
	r := plan.Report{Kind: "job", Name: j.id, Facts: []plan.ReportField{
		{Name: "active_runs", Value: s.Active, Text: fmt.Sprintf("%d running", s.Active)},
		{Name: "succeeded", Value: s.Succeeded, Text: fmt.Sprintf("%d succeeded", s.Succeeded)},
		{Name: "failed", Value: s.Failed, Text: fmt.Sprintf("%d failed", s.Failed)},
	}}
	switch {
	case s.Problem != "":
		r.Findings = []plan.Finding{{Problem: s.Problem, Remedy: "clusterform apply"}}
	case s.Failing:
		r.Findings = []plan.Finding{{Problem: "its last run failed", Remedy: "The sandbox of the task on its agent has what it wrote. Earlier runs: clusterform job history " + j.id}}
	}
	return []plan.Report{r}
}

// History asks for the runs of the job.
func (j Job) History() steps.Ask {
	return j.ask("/v1/jobs/" + j.id + "?embed=activeRuns&embed=history")
}

// Runs reads the answer to History, the newest run first. problem says why there is none.
func (j Job) Runs(f plan.Facts) (out []Run, problemText string) {
	answer, _ := j.History().In(f)
	var s shown
	switch {
	case answer.Status == http.StatusNotFound:
		return nil, fmt.Sprintf("The job %s isn't deployed. Apply the configuration first.", j.id)
	case problem(answer) != "":
		return nil, "Metronome doesn't answer: " + problem(answer) + "."
	case json.Unmarshal(answer.Body, &s) != nil:
		return nil, "Metronome's answer is unreadable."
	}
	for _, r := range s.ActiveRuns {
		out = append(out, r.of(r.Status))
	}
	for _, r := range s.History.Succeeded {
		out = append(out, r.of("SUCCESS"))
	}
	for _, r := range s.History.Failed {
		out = append(out, r.of("FAILED"))
	}
	slices.SortFunc(out, func(a, b Run) int { return strings.Compare(b.ID, a.ID) }) // they begin with the time
	return out, ""
}

// Start starts a run and waits until it has begun or, if a time is given in end, until it has
// ended. known are the runs that existed before.
func (j Job) Start(known []Run, end time.Duration) plan.Operation {
	request := j.ask("/v1/jobs/" + j.id + "/runs")
	request.Method = http.MethodPost
	next := func(f plan.Facts, t steps.Turn) steps.Move {
		runs, problem := j.Runs(f)
		switch r := Begun(runs, known); {
		case problem != "":
			return steps.Move{State: problem}
		case r != nil: // also if the answer to the request was lost
			return steps.Move{Done: end == 0 || !r.Active(), State: "run " + r.ID + " goes on"}
		case t.Sent == 0:
			return steps.Move{Send: &request}
		}
		return steps.Move{State: "it hasn't begun"}
	}
	return steps.Call{What: "run the job " + j.id, Watch: []plan.Query{j.History()}, Next: next, Timeout: end}
}

// Begun is the oldest run that wasn't known before, nil for none.
func Begun(runs, known []Run) *Run {
	for _, r := range slices.Backward(runs) {
		if !slices.ContainsFunc(known, func(k Run) bool { return k.ID == r.ID }) {
			return &r
		}
	}
	return nil
}

// Stopped is a spec whose plan ends runs of the job.
func (j Job) Stopped(runs []Run) plan.Spec { return stop{j, runs} }

type stop struct {
	Job
	runs []Run
}

func (s stop) Queries() []plan.Query { return []plan.Query{s.History()} }

func (s stop) Claim() plan.Claim { return plan.Claim{} }

func (s stop) Diff(in plan.Input) plan.Change {
	now, problem := s.Runs(in.Facts)
	if problem != "" {
		return plan.Change{Problem: problem}
	}
	c := plan.NoChange()
	for _, r := range now {
		if !r.Active() || !slices.ContainsFunc(s.runs, func(x Run) bool { return x.ID == r.ID }) {
			continue
		}
		request := s.ask("/v1/jobs/" + s.id + "/runs/" + r.ID + "/actions/stop")
		request.Method = http.MethodPost
		c.Action = plan.Update
		c.Deltas = append(c.Deltas, plan.Delta{Field: "run " + r.ID, Before: r.State, After: "stopped"})
		next := func(f plan.Facts, t steps.Turn) steps.Move {
			runs, problem := s.Runs(f)
			active := slices.ContainsFunc(runs, func(x Run) bool { return x.ID == r.ID && x.Active() })
			if t.Sent > 0 || problem == "" && !active {
				return steps.Move{Done: true}
			}
			return steps.Move{Send: &request}
		}
		c.Ops = append(c.Ops, steps.Call{What: "stop run " + r.ID, Watch: s.Queries(), Next: next})
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: len(c.Ops)}, true
	}
	return c
}
