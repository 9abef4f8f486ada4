package metronome

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/marathon"
)

type object = map[string]any

func answer(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the reader may be gone
}

// ServeHTTP answers as the leader, or forwards the request to the leader
// (LeaderProxyFilter.scala).
func (m *Metronome) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	leader, own := m.Leads()
	switch {
	case r.URL.Path == "/ping":
		fmt.Fprint(w, "pong")
	case own:
		m.Do(func() { m.api(w, r) })
	case r.Header.Get("X-VIA") == m.Address():
		http.Error(w, "Prevent proxying already proxied request", http.StatusBadRequest)
	case leader == "":
		http.Error(w, "No consistent leadership", http.StatusServiceUnavailable)
	default:
		m.pass(w, r, leader)
	}
}

func (m *Metronome) pass(w http.ResponseWriter, r *http.Request, leader string) {
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	r.Header.Set("X-VIA", m.Address())
	w.Header().Set("X-LEADER", leader)
	marathon.Forward(w, r, scheme, leader, 30*time.Second, func(error) {
		answer(w, http.StatusInternalServerError, object{"requestPath": r.URL.Path})
	})
}

// api answers as the leader.
func (m *Metronome) api(w http.ResponseWriter, r *http.Request) {
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	for len(parts) < 6 {
		parts = append(parts, "")
	}
	j := m.jobs[parts[2]]
	what := strings.Join(parts[:2], "/")
	switch known := parts[2] == "" || j != nil; {
	case what == "info/":
		answer(w, http.StatusOK, object{"version": m.version, "libVersion": "1.7.202"})
	case what != "v1/jobs" && what != "v0/scheduled-jobs":
		answer(w, http.StatusNotFound, object{"message": "Unknown route.", "requestPath": r.URL.Path})
	case !known:
		answer(w, http.StatusNotFound, object{"message": fmt.Sprintf("Job '%s' does not exist", parts[2])})
	case parts[3] == "runs":
		m.runsOf(w, r, j, parts[4], parts[5])
	case parts[3] == "schedules" && r.Method == http.MethodPut:
		m.reschedule(w, r, j, parts[4])
	case r.Method == http.MethodPost || r.Method == http.MethodPut:
		m.write(w, r, j, parts[0] == "v0")
	case r.Method == http.MethodDelete:
		m.remove(w, r, j)
	case j != nil:
		answer(w, http.StatusOK, m.shown(j, r))
	default:
		list := []any{}
		for _, j := range m.jobs {
			list = append(list, m.shown(j, r))
		}
		answer(w, http.StatusOK, list)
	}
}

// shown is a job with what the request embeds.
func (m *Metronome) shown(j *Job, r *http.Request) object {
	for _, s := range j.Schedules {
		s.after(time.Now())
	}
	plain := *j
	plain.Past = nil
	out := object{}
	text, _ := json.Marshal(plain) // our own
	_ = json.Unmarshal(text, &out)
	past := j.Past
	if past == nil {
		past = &History{Succeeded: []Ended{}, Failed: []Ended{}}
	}
	embeds := r.URL.Query()["embed"]
	if !slices.Contains(embeds, "schedules") {
		delete(out, "schedules")
	}
	for name, v := range map[string]any{"activeRuns": m.active(j.ID), "history": past, "historySummary": past.Summary} {
		if slices.Contains(embeds, name) {
			out[name] = v
		}
	}
	return out
}

// reschedule replaces the schedule of a job, and creates none.
func (m *Metronome) reschedule(w http.ResponseWriter, r *http.Request, old *Job, id string) {
	s := new(Schedule)
	switch err := json.NewDecoder(r.Body).Decode(s); {
	case err != nil:
		answer(w, http.StatusUnprocessableEntity, object{"message": "Object is not valid"})
	case len(old.Schedules) == 0 || old.Schedules[0].ID != id:
		answer(w, http.StatusNotFound, object{"message": fmt.Sprintf("Schedule '%s' does not exist", id)})
	default:
		j := *old
		j.Schedules, m.jobs[j.ID] = []*Schedule{s}, &j
		m.keep(&j)
		m.follow(&j)
		answer(w, http.StatusOK, s)
	}
}

func (m *Metronome) write(w http.ResponseWriter, r *http.Request, old *Job, v0 bool) {
	body, err := io.ReadAll(r.Body)
	var j *Job
	if err == nil {
		j, err = read(body, v0)
	}
	status := http.StatusCreated
	switch {
	case err != nil:
		answer(w, http.StatusUnprocessableEntity, object{"message": "Object is not valid", "details": []any{object{"path": "", "errors": []string{err.Error()}}}})
		return
	case old == nil && m.jobs[j.ID] != nil:
		answer(w, http.StatusConflict, object{"message": "Job with this id already exists"})
		return
	case old != nil:
		j.ID, j.Past, status = old.ID, old.Past, http.StatusOK
		if !v0 {
			j.Schedules = old.Schedules
		}
	}
	m.jobs[j.ID] = j
	m.keep(j)
	m.follow(j)
	answer(w, status, m.shown(j, r))
}

func (m *Metronome) remove(w http.ResponseWriter, r *http.Request, j *Job) {
	active := m.active(j.ID)
	if len(active) > 0 && r.URL.Query().Get("stopCurrentJobRuns") != "true" {
		answer(w, http.StatusConflict, object{"message": "There are active job runs. Override with stopCurrentJobRuns=true"})
		return
	}
	for _, r := range active {
		m.stop(r.ID)
	}
	delete(m.jobs, j.ID)
	m.Keep("job-specs/"+j.ID, nil)
	if t := m.timers[j.ID]; t != nil {
		t.Stop()
	}
	answer(w, http.StatusOK, m.shown(j, r))
}

func (m *Metronome) stop(run string) bool {
	at := slices.IndexFunc(m.runs, func(r *Run) bool { return r.ID == run })
	if at < 0 {
		return false
	}
	r := m.runs[at]
	m.Kill(r.app())
	m.end(r, false)
	return true
}

func (m *Metronome) runsOf(w http.ResponseWriter, r *http.Request, j *Job, run, action string) {
	switch {
	case r.Method == http.MethodPost && run == "":
		started := *m.start(j)
		started.Spec = nil
		answer(w, http.StatusCreated, started)
	case r.Method == http.MethodPost && action == "actions" && m.stop(run):
		answer(w, http.StatusOK, object{})
	case run == "":
		answer(w, http.StatusOK, m.active(j.ID))
	default:
		answer(w, http.StatusNotFound, object{"message": fmt.Sprintf("Job Run '%s.%s' does not exist", j.ID, run)})
	}
}
