package view

import (
	"fmt"
	"time"

	"github.com/clusterform/clusterform/providers/app"
)

// Job is how a job is on its platform.
type Job struct {
	Address, Name string
	Problem       string // why nothing is known of it, or that it doesn't exist
	Differs       bool   // from its block
	Active        int    // runs that go on
	app.History
}

func (j Job) object() map[string]any {
	o := map[string]any{"type": "job", "address": j.Address, "name": j.Name, "problem": j.Problem, "differs": j.Differs, "active_runs": j.Active,
		"succeeded": j.Succeeded, "failed": j.Failed}
	if !j.Next.IsZero() {
		o["next_run"] = j.Next.UTC().Format(time.RFC3339)
	}
	return o
}

func (j Job) cells() []string {
	if j.Problem != "" {
		return []string{j.Address, oneLine(j.Problem)}
	}
	state := "idle"
	if j.Active > 0 {
		state = fmt.Sprintf("%d running", j.Active)
	}
	if j.Differs {
		state += ", differs from the configuration"
	}
	next := "no schedule"
	if !j.Next.IsZero() {
		next = "next run " + j.Next.Local().Format("2006-01-02 15:04 MST")
	}
	return []string{j.Address, state, fmt.Sprintf("%d succeeded, %d failed", j.Succeeded, j.Failed), next}
}

// JobRun is a run of a job.
type JobRun app.Run

// JobRuns are several.
func JobRuns(runs []app.Run) (out []JobRun) {
	for _, r := range runs {
		out = append(out, JobRun(r))
	}
	return out
}

func (r JobRun) took() time.Duration {
	if r.Finished.IsZero() {
		return 0
	}
	return r.Finished.Sub(r.Started)
}

func (r JobRun) object() map[string]any {
	o := map[string]any{"type": "job_run", "id": r.ID, "state": r.State, "started": r.Started.UTC().Format(time.RFC3339)}
	if !r.Finished.IsZero() {
		o["finished"], o["seconds"] = r.Finished.UTC().Format(time.RFC3339), r.took().Seconds()
	}
	return o
}

func (r JobRun) cells() []string {
	took := ""
	if !r.Finished.IsZero() {
		took = "took " + r.took().Round(time.Second).String()
	}
	return []string{oneLine(r.ID), oneLine(r.State), r.Started.Local().Format("2006-01-02 15:04:05 MST"), took}
}
