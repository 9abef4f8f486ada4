package agent

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Back returns an agent to service that a window took out. It comes after the gate, so that an agent which failed
// the gate stays out; a later run returns it once it is healthy. The agent is tested before its window ends. Then
// Back waits for the apps that ran on the agent: some of their tasks can only start there.
type Back struct {
	Window  Window
	Latest  steps.File // names the agent that the host has now
	Metrics steps.HTTP // where it says which tasks it has
	Masters *MastersView
	Test    Test `json:"-"` // may be nil
}

// Test returns the operations that have an agent run tasks, and says in notes which tests aren't possible.
type Test func(plan.Input) (ops []plan.Operation, notes []string)

func (b Back) Queries() []plan.Query { return []plan.Query{b.Window.Marker, b.Latest} }

// Claim implements plan.Spec: nothing is owned.
func (b Back) Claim() plan.Claim { return plan.Claim{} }

func (b Back) Diff(in plan.Input) plan.Change {
	if _, ok := b.Window.Marker.In(in.Facts); !ok {
		return plan.Change{Action: plan.Unknown}
	}
	way, marked := b.Window.Mark(in.Facts)
	switch {
	case len(in.Changed) > 0:
		c := plan.Change{Action: plan.Wait, Why: []string{"its daemon changes"}}
		if c.Ops, c.Notes = b.ops(in); way != "" {
			c.Notes = append(c.Notes, "an earlier run took this agent out of service ("+way+") and didn't return it; "+
				"it returns to service after this change succeeds")
		}
		return c
	case way == "":
		return plan.NoChange()
	case len(b.awaited(in, marked)) > 0:
		c := plan.NoChange()
		c.Notes = []string{"an earlier run drained this agent; the masters keep it out of service until these frameworks reconnect: " + strings.Join(b.awaited(in, marked), ", ") + ". Apply again then"}
		return c
	}
	c := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Safe},
		Deltas: []plan.Delta{{Field: "service", Before: "out: " + way, After: "in"}},
		Why:    []string{"an earlier run took this agent out of service and didn't return it"}}
	c.Ops, c.Notes = b.ops(in)
	return c
}

func (b Back) ops(in plan.Input) (ops []plan.Operation, notes []string) {
	w, id := b.Window, b.Masters.idOf(b.Latest, b.Metrics, in.Facts, in.Lanes)
	if s, ok := w.step(in, id); ok {
		ops = append(w.yield(in, id), s.Watch(b.Latest, b.now))
	}
	// The marker of an earlier run may name an agent that has been replaced since. This run can only
	// drain the one that the host has now.
	if now := b.now(in.Facts); now != "" {
		ops = append(ops, b.reactivate(now)...)
	}
	var test []plan.Operation
	if b.Test != nil {
		test, notes = b.Test(in)
	}
	end := []plan.Operation{w.unschedule(), steps.Unmark("note that the agent is in service", w.Marker.Path)}
	return slices.Concat(ops, test, end, w.recovered(in, id)), notes
}

// now is the id of the agent that the host has, "" for none.
func (b Back) now(f plan.Facts) string { return idOf(b.Latest, f) }

// idOf is the id of the agent that the link latest names, "" for none.
func idOf(latest steps.File, f plan.Facts) string {
	link, _ := latest.In(f)
	if link.Kind != steps.Symlink {
		return ""
	}
	return path.Base(link.Target)
}

// awaited returns the frameworks that must reconnect before the masters reactivate the agent.
func (b Back) awaited(in plan.Input, id string) []string {
	if b.now(in.Facts) != id || b.Masters.Agent(in.Lanes, id).State != "DRAINING" {
		return nil
	}
	return b.Masters.orphanTasks(in, b.Metrics).frameworks
}

// reactivate ends the drain of the agent with this id. An agent that came back with a new id needs no
// reactivation. An agent that should have got a new id but kept its old one does.
//
// Masters don't reactivate an agent that is still draining. When a framework disappears with its tasks, they notice
// that the agent is drained only when they are told to drain it once more, which they refuse during its window.
func (b Back) reactivate(id string) []plan.Operation {
	w, agents := b.Window, AskAgents(b.Window.Keeper, id)
	watch := []plan.Query{w.Marker, b.Latest, agents}
	ours := func(f plan.Facts) bool {
		way, marked := w.Mark(f)
		return isDrain(way) && marked == id && b.now(f) == id
	}
	until := func(holds func(View) bool, otherwise string) steps.Condition {
		return func(f plan.Facts) (bool, string) {
			a, why := readAgent(f, agents, id)
			return !ours(f) || why == "" && holds(a), cmp.Or(why, a.Absent(), otherwise)
		}
	}
	draining := func(f plan.Facts) bool {
		a, _ := readAgent(f, agents, id)
		return ours(f) && a.State == "DRAINING"
	}
	finish := w.drainCall(id, watch, until(func(a View) bool { return a.State != "DRAINING" },
		"it is still draining: the framework of one of its tasks is disconnected and hasn't acknowledged the task's end"))
	finish.What, finish.Retry = "finish the drain of "+w.Host, 5*time.Second
	active := until(func(a View) bool { return !a.Gone && !a.Deactivated }, "it is deactivated")
	request := func(f plan.Facts) (steps.Ask, string) {
		a, why := readAgent(f, agents, id)
		return w.Keeper.AgentCall("REACTIVATE_AGENT", id), cmp.Or(why, a.Absent())
	}
	return []plan.Operation{w.unscheduleIf("let the drain of "+w.Host+" finish", watch[1:], draining), finish,
		w.Keeper.Call("reactivate the agent on "+w.Host, watch, active, request)}
}

// TasksUnknown is the only state of AsBefore that waiting may mend.
const TasksUnknown = "it doesn't report its tasks"

// AsBefore checks, after an agent has restarted and registered, that it still has what it had when
// the plan was made. An agent that wasn't drained must have its old id, and its tasks must have
// survived: otherwise the next agent would lose its tasks too.
func (w *Window) AsBefore(own steps.HTTP, latest steps.File,
	service steps.Service) func(plan.Facts) (more []plan.Query, until func(plan.Facts) (bool, string)) {
	return func(before plan.Facts) ([]plan.Query, func(plan.Facts) (bool, string)) {
		id := idOf(latest, before)
		if w == nil || id == "" {
			return nil, func(plan.Facts) (bool, string) { return true, "" }
		}
		more := []plan.Query{latest, w.Marker}
		had, _ := readTasks(before, own)
		ran := alive(had)
		if len(ran) > 0 {
			more = append(more, tasksOf(own), FrameworksOf(own), service)
		}
		return more, func(f plan.Facts) (bool, string) {
			now := idOf(latest, f)
			switch way, _ := w.Mark(f); {
			case way == Replacing, way == Drained, way == Vacating:
				return true, ""
			case now != "" && now != id:
				return false, "it was " + id + ", and is " + now + " now, without its previous tasks: was the host rebooted, or was the agent away for too long?"
			case len(ran) == 0:
				return true, ""
			}
			tasks, known := readTasks(f, own)
			if !known {
				return false, TasksUnknown
			}
			unit, _ := service.In(f)
			return survived(ran, tasks, unit.StartedAt)
		}
	}
}
