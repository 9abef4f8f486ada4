package agent

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestVolumesOfFrameworks(t *testing.T) {
	a := State{WorkDir: "/mesos"}
	const labelled = `"reservations":[{"labels":{"labels":[{"key":"marathon_framework_id","value":"F"}]}}]`
	facts := plan.Facts{
		a.ownState().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"reserved_resources_full":{"team/db":[
			{"disk":{"persistence":{"id":"of-an-operator"}}}, {` + labelled + `},
			{` + labelled + `,"disk":{"persistence":{"id":"a#d#1"},"source":{"path":{"root":"/ssd"}}}},
			{` + labelled + `,"disk":{"persistence":{"id":"b#d#2"},"source":{"mount":{"root":"/mnt"}}}}]}}`)},
		a.volumesOnDisk().Key(): steps.OutputFact{Stdout: []byte("/mesos/volumes/roles/x/c#d#3\t/aside\n#d#1\n#d#4\n")},
	}
	want := []daemon.Volume{
		{ID: "#d#4"},
		{ID: "a#d#1", FrameworkID: "F", Path: "/ssd/volumes/roles/team db/a#d#1", Shelter: "/ssd/volumes"},
		{ID: "b#d#2", FrameworkID: "F", Path: "/mnt"},
		{ID: "c#d#3", Path: "/mesos/volumes/roles/x/c#d#3", Shelter: "/mesos/volumes", SetAside: "/aside"},
	}
	if got, err := a.frameworkVolumes(facts); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v: %v", got, err)
	}
}
