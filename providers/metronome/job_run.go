package metronome

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/sandbox"
	"github.com/clusterform/clusterform/steps"
)

type run struct {
	ID, Status, CreatedAt, FinishedAt string
}

// of returns a run as commands show it. Runs in the history have no state of their own.
func (r run) of(state string) app.Run {
	return app.Run{ID: r.ID, State: state, Started: moment(r.CreatedAt), Finished: moment(r.FinishedAt)}
}

// moment is a time of an answer, zero where it has none.
func moment(text string) time.Time {
	t, _ := time.Parse("2006-01-02T15:04:05.000-0700", text)
	return t
}

func (s shown) history() app.History {
	h := app.History{Succeeded: s.Summary.SuccessCount, Failed: s.Summary.FailureCount,
		Failing: moment(s.Summary.LastFailureAt).After(moment(s.Summary.LastSuccessAt))}
	if len(s.Schedules) > 0 && s.Schedules[0].Enabled {
		h.Next = moment(s.Schedules[0].NextRunAt)
		h.Lags = runsEveryMinute(s.Schedules[0].Cron, h.Next)
	}
	return h
}

// runsEveryMinute reports whether two of the next runs are a minute apart. Metronome waits at least that long for each
// run, so they never catch up on a delay.
func runsEveryMinute(schedule string, from time.Time) bool {
	c, err := parseCron(schedule)
	if err != nil {
		return false
	}
	runs := c.next(from, 3)
	return len(runs) == 3 && min(runs[1].Sub(runs[0]), runs[2].Sub(runs[1])) == time.Minute
}

// Runs implements app.Job.
func (j Job) Runs(ask app.Ask) (out []app.Run, err error) {
	q := j.ask("/v1/jobs/" + j.id + "?embed=activeRuns&embed=history")
	f, err := ask(q)
	s, unknown := q.Decode[shown](f)
	switch answer, _ := q.In(f); {
	case err != nil:
		return nil, err
	case answer.Status == http.StatusNotFound:
		return nil, errors.New("the job " + j.id + " isn't deployed. Apply the configuration first")
	case unknown != nil:
		return nil, errors.New("there is no answer from Metronome: " + problem(unknown))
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
	slices.SortFunc(out, func(a, b app.Run) int {
		return cmp.Or(b.Started.Compare(a.Started), strings.Compare(b.ID, a.ID))
	})
	return out, nil
}

// Start implements app.Job.
func (j Job) Start(known []app.Run, end time.Duration) plan.Operation {
	request := j.ask("/v1/jobs/" + j.id + "/runs")
	request.Method = http.MethodPost
	next := func(f plan.Facts, t steps.Turn) steps.Move {
		runs, err := j.Runs(f.Ask)
		switch r := app.Begun(runs, known); {
		case err != nil:
			return steps.Move{State: err.Error()}
		case r != nil: // also if the answer to the request was lost
			return steps.Move{Done: end == 0 || !r.Active(), State: "run " + r.ID + " goes on"}
		case t.Sent == 0:
			return steps.Move{Send: &request}
		}
		return steps.Move{State: "it hasn't begun"}
	}
	return steps.Call{What: "run the job " + j.id, Watch: plan.QueriesOf(j.Runs), Next: next, Timeout: end}
}

// Stop implements app.Job.
func (j Job) Stop(r app.Run) plan.Operation {
	request := j.ask("/v1/jobs/" + j.id + "/runs/" + r.ID + "/actions/stop")
	request.Method = http.MethodPost
	next := func(f plan.Facts, t steps.Turn) steps.Move {
		runs, err := j.Runs(f.Ask)
		active := slices.ContainsFunc(runs, func(x app.Run) bool { return x.ID == r.ID && x.Active() })
		if t.Sent > 0 || err == nil && !active {
			return steps.Move{Done: true}
		}
		return steps.Move{Send: &request}
	}
	return steps.Call{What: "stop run " + r.ID, Watch: plan.QueriesOf(j.Runs), Next: next}
}

// Tasks implements app.Workload. Metronome starts each run as the app /JOB/RUN of the Marathon that
// it contains, so the ids of its tasks begin with both names.
func (j Job) Tasks(ask app.Ask, ended bool) (out []app.Instance, err error) {
	if len(j.masters.Servers) == 0 {
		return nil, errors.New("its cluster isn't known, because " + j.Handle.Name + " doesn't refer to a mesos block")
	}
	runs, err := j.Runs(ask)
	if err != nil {
		return nil, err
	}
	all, err := sandbox.Cluster{Masters: j.masters}.Tasks(ask)
	for _, t := range all {
		rest, ours := strings.CutPrefix(t.ID, strings.ReplaceAll(j.id, ".", "_")+"_")
		t.Run, _, _ = strings.Cut(rest, ".")
		if ours && (ended || !t.Ended()) && slices.ContainsFunc(runs, func(r app.Run) bool { return r.ID == t.Run }) {
			out = append(out, t.Instance)
		}
	}
	return out, err
}

// Logs implements app.Workload.
func (j Job) Logs(ask app.Ask, tasks []app.Instance, stream string, last int) (func() ([]app.LogChunk, error), error) {
	return sandbox.Cluster{Masters: j.masters}.Logs(ask, tasks, stream, last)
}
