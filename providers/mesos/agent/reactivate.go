package agent

import (
	"cmp"
	"path"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Back returns an agent to service that a window took out. It comes after the gate, so that an
// agent which failed the gate stays out; a later run returns it once it is healthy. Then it waits for
// the apps that ran on the agent: some of their tasks can only start there.
type Back struct {
	Window  Window
	Latest  steps.File // names the agent that the host has now
	Metrics steps.HTTP // where it says which tasks it has
	Masters *MastersView
}

func (b Back) Queries() []plan.Query { return []plan.Query{b.Window.Marker, b.Latest} }

// Claim implements plan.Spec: nothing is owned.
func (b Back) Claim() plan.Claim { return plan.Claim{} }

func (b Back) Diff(in plan.Input) plan.Change {
	if _, ok := b.Window.Marker.In(in.Facts); !ok {
		return plan.Change{Action: plan.Unknown}
	}
	// The marker of an earlier run may name an agent that has been replaced since. This run can only
	// drain the one that the host has now.
	way, marked := b.Window.Mark(in.Facts)
	id := b.now(in.Facts)
	ops := append(b.ops(id), b.Window.recovered(in, b.Masters.idOf(b.Latest, b.Metrics, in.Facts, in.Lanes))...)
	if way == Drained || way == Replacing && marked == id {
		ops = append([]plan.Operation{b.finish(marked)}, ops...)
	}
	switch {
	case len(in.Changed) > 0:
		c := plan.Change{Action: plan.Wait, Ops: ops, Why: []string{"its daemon changes"}}
		if way != "" {
			c.Notes = []string{"an earlier run took this agent out of service (" + way + ") and didn't return it; it returns to service after this change succeeds"}
		}
		return c
	case way != "" && len(b.awaited(in, marked)) > 0:
		c := plan.NoChange()
		c.Notes = []string{"an earlier run drained this agent; the masters keep it out of service until these frameworks reconnect: " + strings.Join(b.awaited(in, marked), ", ") + ". Apply again then"}
		return c
	case way != "":
		return plan.Change{Action: plan.Update, Ops: ops, Risk: plan.Risk{Level: plan.Safe},
			Deltas: []plan.Delta{{Field: "service", Before: "out: " + way, After: "in"}},
			Why:    []string{"an earlier run took this agent out of service and didn't return it"}}
	}
	return plan.NoChange()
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

// finish waits for the end of a drain that an earlier run didn't wait for: masters don't reactivate
// an agent that is still draining.
func (b Back) finish(id string) plan.Operation {
	w, agents := b.Window, AskAgents(b.Window.Keeper, id)
	call := w.drainCall(id, []plan.Query{agents}, func(f plan.Facts) (bool, string) {
		a, why := readAgent(f, agents, id)
		return why == "" && a.State != "DRAINING", cmp.Or(why, "it is still draining")
	})
	call.Retry = 5 * time.Second
	return call
}

// ops reactivate the agent that was drained under this id, and take its machine out of the
// maintenance schedule. An agent that came back with a new id needs no reactivation. An agent that
// should have got a new id but kept its old one does.
func (b Back) ops(id string) []plan.Operation {
	w, agents := b.Window, AskAgents(b.Window.Keeper, id)
	active := func(f plan.Facts) (bool, string) {
		if way, marked := w.Mark(f); way != Drained && way != Replacing || marked != id || b.now(f) != id {
			return true, ""
		}
		a, why := readAgent(f, agents, id)
		if a.Gone {
			why = "the masters do not list it"
		}
		return why == "" && !a.Deactivated, cmp.Or(why, "it is deactivated")
	}
	request := func(f plan.Facts) (steps.Ask, string) {
		a, why := readAgent(f, agents, id)
		switch {
		case a.Gone:
			why = "the masters do not list it"
		case a.State == "DRAINING": // they would refuse
			why = "it is still draining: the framework of one of its tasks is disconnected and hasn't acknowledged the task's end"
		}
		return w.Keeper.AgentCall("REACTIVATE_AGENT", id), why
	}
	watch := []plan.Query{w.Marker, b.Latest, agents}
	reactivate := w.Keeper.Call("take the agent on "+w.Host+" back into service", watch, active, request)
	ops := []plan.Operation{w.unschedule(), steps.Unmark("note that the agent is in service", w.Marker.Path)}
	if id == "" {
		return ops // there was no agent to drain
	}
	return append([]plan.Operation{reactivate}, ops...)
}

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
				return false, "it doesn't report its tasks"
			}
			unit, _ := service.In(f)
			return survived(ran, tasks, unit.StartedAt)
		}
	}
}
