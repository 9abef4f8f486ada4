package app

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/steps"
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
	job := JobResource{managed: managed{id: claimID("kubernetes.main", "report")},
		volumes: []JobVolume{volume("/srv/in", true), volume("/srv/out", false), volume("/run/lock", false)}}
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
	job := JobResource{managed: managed{id: claimID("kubernetes.main", "report")}}
	old := plan.Orphan{Claim: plan.Claim{ID: claimID("metronome.main", "report")},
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
	job := JobResource{managed: managed{id: claimID("kubernetes.main", "report")}}
	old := plan.Orphan{Claim: plan.Claim{ID: claimID("metronome.main", "report")},
		Removal: &plan.Resource{Spec: JobResource{Job: lateJob{}}}}
	c := job.takeOver(plan.Change{Action: plan.Create}, plan.Input{Predecessors: []plan.Orphan{old}})
	if len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "miss one run") {
		t.Errorf("the notes are %q", c.Notes)
	}
}

func TestCopyNamesTheJobsThatKeepTheOldFiles(t *testing.T) {
	copies := strandedJobs{{From: transfer.Place{Host: "a1", Dir: "/srv/db"}}}
	for _, c := range []struct {
		image, command, mounts string
		want                   int
	}{
		{"tar", "", "/srv/db/", 1},
		{"tar", "", "/srv", 1},
		{"tar", "", "/", 0},
		{"tar", "tar c /srv/db", "/srv/db2", 0},
		{"", "tar c /srv/db/base", "", 1},
		{"", "tar c /srv/db2 /old/srv/db", "", 0},
	} {
		var body, volume providers.Body
		volume.Set("host", cty.StringVal(c.mounts), "")
		body.Block("volume", volume, "/data")
		body.Set("command", cty.StringVal(c.command), "")
		if c.image != "" {
			body.Set("image", cty.StringVal(c.image), "")
		}
		job := JobResource{managed: managed{written: &declaration{in: providers.Instance{Body: body}}}}
		got := copies.Effects(&plan.Inquiry{Declared: []*plan.Resource{{Addr: "job.backup", Spec: job}}}, "")
		if len(got) != c.want || c.want > 0 && got[0].Needs != plan.AllowInUse {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// placedJob runs on w1.
type placedJob struct{ idleJob }

func (placedJob) Hosts(*plan.Inquiry, string) []string { return []string{"w1"} }

func TestMovedJobFindsAnEmptyDirectory(t *testing.T) {
	v := JobVolume{Host: providers.Attr[string]{V: "/srv/in", Set: true}, ReadOnly: providers.Attr[bool]{V: true}}
	world := &providers.World{Hosts: map[string]*providers.Host{}}
	q := &plan.Inquiry{Known: map[string]plan.Facts{}}
	for host, contents := range map[string]string{"m1": "", "a1": "files", "w1": emptyDirectory} {
		world.Hosts[host] = &providers.Host{Name: host}
		q.Known[host] = plan.Facts{askContents(v.AsVolume()).Key(): steps.OutputFact{Stdout: []byte(contents)}}
	}
	job := JobResource{Job: placedJob{}, volumes: []JobVolume{v}}
	job.written = &declaration{in: providers.Instance{World: world}}

	got := otherJobFiles{job}.Effects(q, "")
	if len(got) != 1 || got[0].Object != "the files in /srv/in on a1" || got[0].Needs != plan.AllowDataLoss {
		t.Errorf("got %+v", got)
	}
}
