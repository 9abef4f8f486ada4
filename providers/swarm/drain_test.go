package swarm

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestDrainObeysRestartPolicy(t *testing.T) {
	for _, c := range []struct {
		policy      restartPolicy
		order, note string
		kills       bool
	}{
		{restartPolicy{Condition: "none"}, "stop-first", "doesn't replace their tasks: web", true},
		{restartPolicy{Condition: "none"}, "start-first", "", false},
		{restartPolicy{Condition: "on-failure", MaxAttempts: 3}, "stop-first", "no attempt left: web", false},
	} {
		x := service{ID: "s", Spec: ServiceSpec{Name: "web"}}
		x.Spec.Mode.Replicated = &struct{ Replicas int }{1}
		x.Spec.TaskTemplate.RestartPolicy = c.policy
		x.Spec.UpdateConfig.Order = c.order
		running := task{ServiceID: "s", NodeID: "1", DesiredState: "running"}
		running.Status.State = "running"

		var change plan.Change
		o := operator{Swarm: new(Swarm)}
		o.weigh(&change, newWorkload([]service{x}, []task{running}), "1", nodes{{ID: "2"}})
		if (change.Risk.Level == plan.Kills) != c.kills || !strings.Contains(strings.Join(change.Notes, ";"), c.note) {
			t.Errorf("%+v: %+v, %q", c, change.Risk, change.Notes)
		}
		if state := newWorkload([]service{x}, nil).regressed(nil); (state == "") != (c.policy.Condition == "none") {
			t.Errorf("%+v: the drain waits for %q", c, state)
		}
	}
}

func TestGlobalServicesMustReturnToTheirNode(t *testing.T) {
	x := service{ID: "s", Spec: ServiceSpec{Name: "edge"}}
	x.Spec.Mode.Global = &struct{}{}
	on := func(x service, id string) workload {
		running := task{ServiceID: "s", NodeID: id, DesiredState: "running"}
		running.Status.State = "running"
		return newWorkload([]service{x}, []task{running})
	}
	pinned := x
	pinned.Spec.TaskTemplate.Placement.Constraints = []string{"node.id==2"}
	for name, c := range map[string]struct {
		before, now  workload
		availability string
		waits        bool
	}{
		"missing":           {on(x, "1"), on(x, "2"), active, true},
		"back":              {on(x, "1"), on(x, "1"), active, false},
		"missing before":    {on(x, "2"), on(x, "2"), active, false},
		"drained":           {on(x, "1"), on(x, "2"), drained, false},
		"other constraints": {on(x, "1"), on(pinned, "2"), active, false},
		"removed":           {on(x, "1"), workload{}, active, false},
	} {
		n := node{ID: "1", Spec: nodeSpec{Availability: c.availability}}
		if state := c.now.missingOn(n, c.before); (state != "") != c.waits {
			t.Errorf("%s: %q", name, state)
		}
	}
}

func TestUpdateOfAllTasksAtOnceHasAGap(t *testing.T) {
	for parallelism, want := range []bool{false, true, false} {
		x, _ := single("web", "1")
		x.Spec.UpdateConfig.Parallelism = &parallelism
		if got := x.movesWithoutGap(2); got != want {
			t.Errorf("two tasks, %d at once: got %t", parallelism, got)
		}
	}
}

func TestUnhealthyTaskKeepsASuccessorFromItsNode(t *testing.T) {
	x, running := single("web", "1")
	x.Spec.TaskTemplate.Placement.MaxReplicas = 1
	w := newWorkload([]service{x}, []task{running, {ServiceID: x.ID, NodeID: "2"}})
	var c plan.Change
	operator{Swarm: &Swarm{}}.weigh(&c, w, "1", nodes{{ID: "2"}})
	if c.Risk.Level != plan.Kills {
		t.Errorf("the change is %+v", c)
	}
}

func TestDrainOfAServiceWithAnUnfinishedUpdate(t *testing.T) {
	const (
		text = `{"ID": "web", "UpdateStatus": {"State": %q}, "PreviousSpec": {}, "Spec": {"Name": "web",
			"Mode": {"Replicated": {"Replicas": 1}}, "UpdateConfig": {"Order": "start-first"},
			"TaskTemplate": {"ContainerSpec": {"Image": "web:2"}, "ForceUpdate": 1, "Runtime": "container"}}}`
		unfinished = "or run docker service rollback: web"
		forced     = "no longer brings back their previous version: web"
	)
	for _, c := range []struct{ state, image, note string }{
		{"paused", "web:1", unfinished},
		{"updating", "web:1", unfinished},
		{"rollback_paused", "web:3", unfinished},
		{"paused", "web:2", forced},
		{"updating", "web:2", forced},
		{"completed", "web:2", forced},
	} {
		var x service
		_, running := single("web", "1")
		if err := errors.Join(json.Unmarshal(fmt.Appendf(nil, text, c.state), &x),
			json.Unmarshal(fmt.Appendf(nil, `{"ContainerSpec": {"Image": %q}}`, c.image), &running.Spec)); err != nil {
			t.Fatal(err)
		}
		var change plan.Change
		w := newWorkload([]service{x}, []task{running})
		operator{Swarm: &Swarm{}}.weigh(&change, w, "1", nodes{{ID: "2"}})
		kills := c.note == unfinished
		if (change.Risk.Level == plan.Kills) != kills || !strings.HasSuffix(strings.Join(change.Notes, ""), c.note) {
			t.Errorf("%+v: %+v, %q", c, change.Risk, change.Notes)
		}
		if state := newWorkload([]service{x}, nil).regressed(w.shortfalls()); (state == "") != kills {
			t.Errorf("%+v: the drain waits for %q", c, state)
		}
	}
}

func TestIncompleteServiceMustKeepItsTasks(t *testing.T) {
	x, running := single("web", "1")
	x.Spec.Mode.Replicated.Replicas = 3
	before := newWorkload([]service{x}, []task{running})
	if state := before.regressed(before.shortfalls()); state != "" {
		t.Errorf("the drain waits for tasks that were missing before: %s", state)
	}
	if state := newWorkload([]service{x}, nil).regressed(before.shortfalls()); state != "web runs 0 of 3 tasks" {
		t.Errorf("without its last task, the state is %q", state)
	}
}

func TestDrainNamesFloatingTags(t *testing.T) {
	for image, want := range map[string]bool{
		"r:5000/web": true, "web:latest": true, "web:1": false, "web:latest@sha256:ab": false,
	} {
		x, running := single("web", "1")
		x.Spec.TaskTemplate.ContainerSpec.Image = image
		var c plan.Change
		o := operator{Swarm: &Swarm{}}
		o.weigh(&c, newWorkload([]service{x}, []task{running}), "1", nodes{{ID: "2"}})
		if strings.Contains(strings.Join(c.Notes, ""), "a newer image: web") != want {
			t.Errorf("%s: %q", image, c.Notes)
		}
	}
}

func TestDrainWatchesServicesThatHaveFailed(t *testing.T) {
	before, _ := single("web", "1")
	for _, c := range []struct {
		id, state string
		index     uint64
		want      time.Duration
	}{
		{"other", "paused", 1, 0}, {"web", "completed", 1, steady}, {"web", "paused", 0, steady},
		{"web", "paused", 1, probation}, {"web", "rollback_completed", 1, probation},
	} {
		x := service{ID: c.id, Version: version{c.index}}
		x.UpdateStatus.State = c.state
		d := draining{moving: map[string]service{before.ID: before}}
		if got := d.watch(workload{services: []service{x}}); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestSchedulerHasForgottenATask(t *testing.T) {
	var back node
	back.Status.State, back.Spec.Availability = "ready", active
	for _, c := range []struct {
		reason string
		all    nodes
		stuck  bool
	}{
		{"1 node not available for new tasks", nodes{back}, true},
		{"1 node not available for new tasks; insufficient resources on 1 node", nodes{back, {}}, false},
		{"insufficient resources on 1 node", nodes{back}, false},
	} {
		var pending task
		pending.Status.State, pending.Status.Err = "pending", "no suitable node ("+c.reason+")"
		if got := newWorkload([]service{{}}, []task{pending}).forgotten(back, c.all); (got != "") != c.stuck {
			t.Errorf("%s: %q", c.reason, got)
		}
	}
}

func TestDrainNamesServicesThatKeepFewerTasks(t *testing.T) {
	x, first := single("web", "1")
	_, second := single("web", "2")
	for _, c := range []struct {
		perNode    int
		candidates nodes
		named      bool
	}{{1, nodes{{ID: "2"}}, true}, {1, nodes{{ID: "2"}, {ID: "3"}}, false}, {2, nodes{{ID: "2"}}, false},
		{0, nodes{{ID: "2"}}, false}} {
		x.Spec.TaskTemplate.Placement.MaxReplicas = c.perNode
		var change plan.Change
		w := newWorkload([]service{x}, []task{first, second})
		operator{Swarm: new(Swarm)}.weigh(&change, w, "1", c.candidates)
		if strings.Contains(strings.Join(change.Notes, ";"), "fewer of them run: web") != c.named {
			t.Errorf("%+v: %q", c, change.Notes)
		}
	}
}

func TestDrainsDoNotCountOnEachOther(t *testing.T) {
	x, first := single("web", "1")
	_, second := single("web", "2")
	x.Spec.TaskTemplate.Placement.MaxReplicas = 1
	w := newWorkload([]service{x}, []task{first, second})
	for want, candidates := range map[string]nodes{
		"so they stop: web": nil, "fewer of them run: web (1 of 2)": {{ID: "3"}}, "": {{ID: "3"}, {ID: "4"}},
	} {
		var c plan.Change
		operator{Swarm: new(Swarm)}.weigh(&c, w, "1", candidates)
		notes := strings.Join(c.Notes, ";")
		noted := strings.HasSuffix(notes, want) && (want != "" || notes == "")
		if !noted || (c.Risk.Level == plan.Kills) != (candidates == nil) {
			t.Errorf("with %d free nodes: %+v, %q", len(candidates), c.Risk, notes)
		}
	}
}

// A label that maintenance sets is in no ledger, so it would stay when it is no longer declared.
func TestReturnToServiceLeavesTheLabelsAlone(t *testing.T) {
	o := operator{member: member{new(Swarm), Node{Name: "w1", Labels: map[string]string{"db": "yes"}}}}
	f := plan.Facts{}
	respond(f, o.info(), `{"Swarm": {"NodeID": "1"}}`)
	respond(f, o.nodes(), `[{"ID": "1", "Spec": {"Availability": "drain", "Labels": {"rack": "a"}}}]`)
	m := o.reopen().Next(f, steps.Turn{})
	const want = `{"Labels":{"clusterform.host":"w1","rack":"a"},"Role":"","Availability":"active"}`
	if m.Try == nil || m.Try.Body != want {
		t.Errorf("the request is %+v", m.Try)
	}
}

func TestGateDoesNotWaitForAHostOutsideTheSwarm(t *testing.T) {
	g := gate{member{new(Swarm), Node{Name: "w1"}}, "node"}
	for changed, want := range map[string]plan.Action{"node": plan.Wait, "maintenance": plan.None} {
		if c := g.Diff(plan.Input{Changed: []string{changed}}); c.Action != want {
			t.Errorf("after a change of %s: %+v", changed, c)
		}
	}
}
