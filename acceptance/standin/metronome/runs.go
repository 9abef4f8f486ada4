package metronome

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/marathon"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// Run is a run that goes on.
type Run struct {
	ID      string `json:"id"`
	Job     string `json:"jobId"`
	Status  string `json:"status"`
	Created string `json:"createdAt"`
	Ended   any    `json:"completedAt"` // always null: those that have ended are in the history
	Tasks   []any  `json:"tasks"`

	Spec *Spec `json:"spec,omitempty"` // only in what is stored
}

// History are the runs that have ended, the newest first.
type History struct {
	Succeeded []Ended `json:"successfulFinishedRuns"`
	Failed    []Ended `json:"failedFinishedRuns"`
	Summary
}

// Summary is a History in numbers.
type Summary struct {
	Successes int `json:"successCount"`
	Failures  int `json:"failureCount"`

	LastSuccess *string `json:"lastSuccessAt"`
	LastFailure *string `json:"lastFailureAt"`
}

// Ended is a run of the history.
type Ended struct {
	ID       string   `json:"id"`
	Created  string   `json:"createdAt"`
	Finished string   `json:"finishedAt"`
	Tasks    []string `json:"tasks"`
}

func (m *Metronome) Lead() {
	for _, j := range marathon.Kept[Job](m.Marathon, "job-specs") {
		m.jobs[j.ID] = j
		m.follow(j)
	}
	m.runs = marathon.Kept[Run](m.Marathon, "job-runs")
}

func (m *Metronome) keep(j *Job) { m.Keep("job-specs/"+j.ID, j) }

// follow waits for the next time of a schedule, for at least a minute.
func (m *Metronome) follow(j *Job) {
	if t := m.timers[j.ID]; t != nil {
		t.Stop()
	}
	var wait func(from time.Time)
	wait = func(from time.Time) {
		if len(j.Schedules) == 0 {
			return
		}
		next := j.Schedules[0].after(from)
		m.timers[j.ID] = time.AfterFunc(max(time.Until(next), time.Minute), func() {
			m.Do(func() {
				if s := j.Schedules; m.jobs[j.ID] != j || len(s) == 0 {
					return
				}
				if s := j.Schedules[0]; s.Enabled && (s.Concurrent == "ALLOW" || len(m.active(j.ID)) == 0) {
					m.start(j)
				}
				wait(next)
			})
		})
	}
	wait(time.Now())
}

func (m *Metronome) active(job string) []*Run {
	out := []*Run{}
	for _, r := range m.runs {
		if r.Job == job {
			shown := *r
			shown.Spec = nil
			out = append(out, &shown)
		}
	}
	return out
}

const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

func (m *Metronome) start(j *Job) *Run {
	now, spec := time.Now().UTC(), j.Run
	r := &Run{ID: now.Format("20060102150405"), Job: j.ID, Status: "STARTING", Created: now.Format(stamp), Tasks: []any{}, Spec: &spec}
	for range 5 {
		r.ID += string(letters[rand.IntN(len(letters))])
	}
	m.runs = append(m.runs, r)
	m.Keep("job-runs/"+r.ID, r)
	m.launch(r)
	return r
}

func (r *Run) app() string { return "/" + strings.ReplaceAll(r.Job, ".", "/") + "/" + r.ID }

func (m *Metronome) launch(r *Run) {
	s := r.Spec
	a := &marathon.App{ID: r.app(), Cmd: s.Cmd, Args: s.Args, CPUs: info.Number(s.CPUs), Mem: info.Number(s.Mem), Disk: info.Number(s.Disk), Env: s.Env, User: s.User, KillGrace: s.KillGrace}
	for _, c := range s.Placement.Constraints {
		a.Constraints = append(a.Constraints, []string{c.Attribute, c.Operator, c.Value})
	}
	for _, f := range s.Artifacts {
		a.Fetch = append(a.Fetch, marathon.Fetch{URI: f.URI, Extract: f.Extract, Executable: f.Executable})
	}
	if image, ok := s.Docker["image"].(string); ok {
		a.Container = &marathon.Container{Type: "DOCKER", Docker: &marathon.Docker{Image: image}}
	}
	m.Launch(a)
}

func (m *Metronome) Update(app, of, state string) {
	at := slices.IndexFunc(m.runs, func(r *Run) bool { return r.app() == app })
	if at < 0 {
		return
	}
	switch r := m.runs[at]; {
	case !task.Terminal(state):
		r.Status, r.Tasks = "ACTIVE", []any{map[string]any{"id": of, "startedAt": r.Created, "status": state}}
		m.Keep("job-runs/"+r.ID, r)
	case state != task.Finished && r.Spec.Restart.Policy == "ON_FAILURE":
		m.launch(r)
	default:
		m.end(r, state == task.Finished, of)
	}
}

// end moves a run to the history.
func (m *Metronome) end(r *Run, well bool, tasks ...string) {
	m.runs = slices.DeleteFunc(m.runs, func(x *Run) bool { return x == r })
	m.Keep("job-runs/"+r.ID, nil)
	j := m.jobs[r.Job]
	if j == nil {
		return
	}
	if j.Past == nil {
		j.Past = &History{Succeeded: []Ended{}, Failed: []Ended{}}
	}
	list, count, last := &j.Past.Failed, &j.Past.Failures, &j.Past.LastFailure
	if well {
		list, count, last = &j.Past.Succeeded, &j.Past.Successes, &j.Past.LastSuccess
	}
	now := time.Now().UTC().Format(stamp)
	*list = append([]Ended{{r.ID, r.Created, now, append([]string{}, tasks...)}}, *list...)
	*count, *last = *count+1, &now
	m.keep(j)
}
