package app

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// idleJob exists, and has no runs.
type idleJob struct{ Job }

func (idleJob) Name() string             { return "report" }
func (idleJob) Queries() []plan.Query    { return nil }
func (idleJob) Pause() plan.Operation    { return nil }
func (idleJob) Compare(plan.Input) State { return State{Asked: true, Exists: true} }

func TestMovedJobNamesItsData(t *testing.T) {
	volume := func(host string, readOnly bool) JobVolume {
		return JobVolume{Host: providers.Attr[string]{V: host}, ReadOnly: providers.Attr[bool]{V: readOnly}}
	}
	job := JobResource{ID: claimID("kubernetes.main", "report"),
		Volumes: []JobVolume{volume("/srv/in", true), volume("/srv/out", false), volume("/run/lock", false)}}
	old := plan.Claim{ID: claimID("metronome.main", "report")}
	removal := &plan.Resource{Spec: JobResource{Job: idleJob{}}}
	in := plan.Input{Predecessors: []plan.Orphan{{Claim: old, Removal: removal}}}

	c := job.takeOver(plan.Change{Action: plan.Create}, in)
	refused := plan.Options{}.RefusedEffects(c)
	if len(refused) != 1 || refused[0].Object != "the data in /srv/out" {
		t.Errorf("these need consent: %v", refused)
	}
}

// silentJob is on a platform that doesn't answer.
type silentJob struct{ idleJob }

func (silentJob) Compare(plan.Input) State { return State{Asked: true, Unread: "connection refused"} }

func TestMovedJobWaitsForItsOldPlatform(t *testing.T) {
	job := JobResource{ID: claimID("kubernetes.main", "report")}
	old := plan.Orphan{ID: claimID("metronome.main", "report"),
		Removal: &plan.Resource{Spec: JobResource{Job: silentJob{}}}}
	c := job.takeOver(plan.Change{Action: plan.Create}, plan.Input{Predecessors: []plan.Orphan{old}})
	if !c.Unsafe() || !strings.Contains(c.Problem(), "could run twice") {
		t.Errorf("the change is %+v", c)
	}
}

type lateJob struct{ idleJob }

func (lateJob) Compare(plan.Input) State {
	return State{Asked: true, Exists: true, History: History{Lags: true}}
}

func TestMovedJobNamesALateRun(t *testing.T) {
	job := JobResource{ID: claimID("kubernetes.main", "report")}
	old := plan.Orphan{ID: claimID("metronome.main", "report"),
		Removal: &plan.Resource{Spec: JobResource{Job: lateJob{}}}}
	c := job.takeOver(plan.Change{Action: plan.Create}, plan.Input{Predecessors: []plan.Orphan{old}})
	if len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "miss one run") {
		t.Errorf("the notes are %q", c.Notes)
	}
}
