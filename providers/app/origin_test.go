package app

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// source is an app whose data can be copied away.
type source struct {
	knownApp
	Source
}

func TestStoppedSourceWaitsForItsSuccessorsPlatform(t *testing.T) {
	stopped := State{Asked: true, Exists: true, Wanted: 1}
	for unread, want := range map[string]bool{"timeout": true, "": false} {
		w := source{state: State{Asked: true, Exists: true, Unread: unread}}
		successor := &plan.Resource{Spec: Resource{App: w, managed: managed{ID: "swarm.main:db"}}}
		in := plan.Input{Predecessors: []plan.Orphan{{Removal: successor}}}
		if c := (Resource{App: w}).withData(plan.Change{Action: plan.Update}, in, stopped); c.Unsafe() != want {
			t.Errorf("the platform's error is %q: %+v", unread, c)
		}
	}
}

func TestOnlyDisposableVolumesGoWithTheirApp(t *testing.T) {
	old := State{Asked: true, Exists: true, Persistent: true, Mounts: []Mount{{Path: "/0"}, {Path: "/1"}}}
	for fates, want := range map[string]plan.Action{"copy copy": plan.Forget, "disposable copy": plan.Forget,
		"disposable disposable": plan.Delete, "copy": plan.None, "shared disposable": plan.None} {
		var next Resource
		for i, fate := range strings.Fields(fates) {
			v := Volume{Path: fmt.Sprint("/", i), Data: providers.Attr[string]{V: fate, Set: true}}
			next.Volumes = append(next.Volumes, v)
		}
		next.ID = "swarm.main:db"
		c := managed{ID: "marathon.main:db"}.remove(knownApp{}, plan.Input{Successor: next}, old)
		if c.Action != want || c.Unsafe() != (want == plan.None) {
			t.Errorf("%s: %+v", fates, c)
		}
	}
}
