package agent

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// Window takes an agent out of service while it is changed, and returns it. Its machine is in the maintenance
// schedule meanwhile. From 1.9 on, the masters can also drain it, but not once it is in the schedule (Mesos
// docs/maintenance.md). Before the masters are told, a marker file on the agent's host records that
// clusterform does this, and how. So the next run, from any computer, can finish what a killed run
// left behind, and leaves alone what others drained or scheduled.
type Window struct {
	Keeper  operator.Masters
	Marker  steps.File
	Drain   DrainRule
	Timeout time.Duration // for tasks to move
	Host    string
	Apps    *workload.Cluster `json:"-"` // nil if they are unknown
	// Unscheduled: access rules may deny the schedule, or its change may abort the leading master. So only a step that
	// can't move tasks otherwise uses it.
	Unscheduled bool `json:"-"`
	// CutOff reports whether the agent and its executors reject every daemon that has restarted. May be nil.
	CutOff func(plan.Facts) bool `json:"-"`
}

func (w *Window) cutOff(f plan.Facts) bool { return w != nil && w.CutOff != nil && w.CutOff(f) }

// Ways of being out of service, as written into the marker.
const (
	Drained     = "drained"     // DRAIN_AGENT or DEACTIVATE_AGENT, and the agent comes back as it was
	Replacing   = "replacing"   // the same, and it comes back as another one
	Maintenance = "maintenance" // its machine is only in the maintenance schedule
	Vacating    = "vacating"    // the same, and it comes back without the tasks it had
)

// isDrain reports whether the masters drain an agent that leaves service this way.
func isDrain(way string) bool { return way == Drained || way == Replacing }

// wayOut returns drain where masters can drain the agent, and schedule elsewhere.
func wayOut(byDraining bool, drain, schedule string) string {
	if byDraining {
		return drain
	}
	return schedule
}

func MarkerOf(configuration string) steps.File {
	return steps.File{Path: path.Join("/var/lib/clusterform", configuration, "window"), Content: 512}
}

// marker is the content of the marker file: the way, the id if that is a drain, and the machine if it is scheduled.
type marker struct {
	way, id string
	machine Machine
}

func (w Window) marker(f plan.Facts) (m marker) {
	file, _ := w.Marker.In(f)
	if file.Kind != steps.Regular {
		return m
	}
	var rest string
	if m.way, rest, _ = strings.Cut(strings.TrimSpace(string(file.Content)), " "); isDrain(m.way) {
		m.id, rest, _ = strings.Cut(rest, " ")
	}
	m.machine.Hostname, m.machine.IP, _ = strings.Cut(rest, " ")
	return m
}

// Mark reads a marker: the way, and the id of a drained agent.
func (w Window) Mark(f plan.Facts) (way, id string) {
	m := w.marker(f)
	return m.way, m.id
}

func (w Window) set(m marker) plan.Operation {
	words := []string{m.way, m.machine.Hostname, m.machine.IP}
	if isDrain(m.way) {
		words = slices.Insert(words, 1, m.id)
	}
	return steps.Mark("note that the agent leaves service", w.Marker.Path, strings.TrimSpace(strings.Join(words, " ")))
}

// Drains reports whether the masters can drain an agent whose declared version supports it. The
// agent may still run an older version.
func (w Window) Drains(version bool, known View) bool {
	return version && (known.Address == "" || known.Drains)
}

// anew records that the agent comes back as a new one. If an earlier run opened a maintenance
// window, the marker still has to name the machine, so that the window is closed.
func (w Window) anew(id string, f plan.Facts) plan.Operation {
	was := w.marker(f)
	return w.set(marker{wayOut(was.way == "" || isDrain(was.way), Replacing, Vacating), id, was.machine})
}

// Anew returns the operations that come before an agent gives up its checkpoints.
func (a State) Anew(f plan.Facts) []plan.Operation {
	if a.Window == nil {
		return nil
	}
	return []plan.Operation{a.Window.anew(idOf(a.Latest(), f), f)}
}

// Checkpoint is the file by which an agent keeps its id. latest is State.Latest.
func Checkpoint(latest steps.File) steps.File { return steps.File{Path: latest.Path + "/slave.info"} }

// NoCheckpoint describes a registered agent without that file.
const NoCheckpoint = "it has lost its checkpoints (slave.info), so its next start ends its tasks and gives it a new id"

// Announce opens the window of an agent that keeps its tasks. One that an earlier run took out of service stays
// as it is.
func (w Window) Announce(machine Machine, f plan.Facts) []plan.Operation {
	m := w.marker(f)
	if m.way == "" {
		m = marker{way: Maintenance, machine: machine}
	}
	if w.Unscheduled || m.machine == (Machine{}) {
		return nil
	}
	return []plan.Operation{w.set(m), w.schedule(m.machine)}
}

func (w Window) onlyAnnounced(f plan.Facts) bool { return w.marker(f).way == Maintenance }

// vacate asks the frameworks to move their tasks, which is all that masters before 1.9 can do. With must, the
// run continues only when the agent has no tasks, since the remaining ones would be lost.
func (w Window) vacate(m marker, metrics steps.HTTP, must bool) []plan.Operation {
	move := steps.WaitFor{
		What: "frameworks to move their tasks from " + w.Host, Queries: []plan.Query{metrics}, Timeout: w.Timeout, Anyway: !must,
		Until: func(f plan.Facts) (bool, string) {
			h := operator.HealthOf(f, metrics)
			return h.Up && h.Tasks() == 0, cmp.Or(h.Last, providers.Count(h.Tasks(), "task")+" left")
		},
		Hint: "Inverse offers ask frameworks to move their tasks, but frameworks may ignore them. To end the remaining tasks, set on_incompatible = \"replace\" in the agents block for agents that come back as new ones, and " + AgreeToKills + " for others.",
	}
	return []plan.Operation{w.set(m), w.schedule(m.machine), move, w.emptied(metrics)}
}

// drain has the masters drain the agent, after the operations that move tasks within their budgets.
func (w Window) drain(m marker, metrics steps.HTTP, moves ...plan.Operation) []plan.Operation {
	free, window := w.free(m.id, m.machine), []plan.Operation{w.schedule(m.machine)}
	if w.Unscheduled || m.machine == (Machine{}) {
		m.machine, window = Machine{}, nil
	}
	return slices.Concat([]plan.Operation{free, w.set(m)}, moves, []plan.Operation{w.beginDrain(m.id)}, window,
		[]plan.Operation{w.drained(m.id, metrics), w.acknowledged(m.id), w.emptied(metrics)})
}

// beginDrain is done when the masters have accepted the drain.
func (w Window) beginDrain(id string) steps.Call {
	q := AskAgents(w.Keeper, id)
	return w.drainCall(id, []plan.Query{q}, func(f plan.Facts) (bool, string) {
		a, why := readAgent(f, q, id)
		if a.Gone {
			why = "the masters don't list it: it is unreachable or was removed, and its tasks may still run"
		}
		return why == "" && a.State != "", cmp.Or(why, "it is in service")
	})
}

// drained waits until an agent has no task left, by the masters' word or by its own:
// masters keep it in DRAINING until the framework of each task acknowledges its end, and a
// disconnected one doesn't (Master::checkAndTransitionDrainingAgent in
// src/master/master.cpp).
func (w Window) drained(id string, metrics steps.HTTP) steps.WaitFor {
	q := AskAgents(w.Keeper, id)
	return steps.WaitFor{
		What: "the tasks on " + w.Host + " to end", Queries: []plan.Query{q, metrics}, Timeout: w.Timeout, Hint: drainHint,
		Until: func(f plan.Facts) (bool, string) {
			a, why := readAgent(f, q, id)
			h := operator.HealthOf(f, metrics)
			empty := a.State == "DRAINING" && h.Up && !h.Closed && h.Tasks() == 0
			state := cmp.Or(why, a.Absent(), "it is "+cmp.Or(strings.ToLower(a.State), "in service"))
			return why == "" && (a.State == "DRAINED" || empty), state
		},
	}
}

// acknowledged gives frameworks a moment to acknowledge the end of their tasks: if the agent stops
// earlier, they also get reports of lost tasks. The agent has no tasks, so the run continues without that.
func (w Window) acknowledged(id string) steps.WaitFor {
	q := AskAgents(w.Keeper, id)
	return steps.WaitFor{
		What: "the masters to note that the agent on " + w.Host + " is drained", Queries: []plan.Query{q},
		Timeout: 5 * time.Second, Anyway: true,
		Until: func(f plan.Facts) (bool, string) {
			a, why := readAgent(f, q, id)
			return why == "" && a.State == "DRAINED", cmp.Or(why, "a framework hasn't acknowledged the end of a task")
		},
	}
}

const drainHint = "Tasks end according to their kill policy. " +
	"A task that stays has its own grace period, or its framework doesn't acknowledge its end."

// drainCall tells the masters to drain an agent, and repeats that until done holds.
func (w Window) drainCall(id string, watch []plan.Query, done steps.Condition) steps.Call {
	call := w.Keeper.Call("drain the agent on "+w.Host, watch, done, w.Keeper.AgentCall("DRAIN_AGENT", id).Always)
	call.Timeout, call.Retry, call.Hint = w.Timeout, 15*time.Second, drainHint
	return call
}

// free waits until nobody else has the agent out of service: draining and then reactivating it
// would undo what they did. Only the masters can tell (see foreign). If the marker exists,
// clusterform itself took the agent out, and there is nothing to wait for.
func (w Window) free(id string, machine Machine) plan.Operation {
	agents, machines := AskAgents(w.Keeper, id), askMachines(w.Keeper)
	return steps.WaitFor{
		What: "the agent on " + w.Host + " to be in service", Queries: []plan.Query{w.Marker, agents, machines}, Timeout: w.patience(),
		Until: func(f plan.Facts) (bool, string) {
			if way, _ := w.Mark(f); way != "" {
				return true, ""
			}
			a, why := readAgent(f, agents, id)
			switch {
			case why != "":
			case a.Deactivated:
				why = "it is " + a.Service() + " by somebody else"
			case readMachines(f, machines)(machine) != "":
				why = "somebody else put its machine into the maintenance schedule, during which agents can't be drained"
			}
			return why == "", why
		},
		Hint: "Wait until they return it to service (REACTIVATE_AGENT, or a schedule without it), or skip it: -limit='!" + w.Host + "'.",
	}
}

// emptied waits until the executors of finished tasks have exited, which takes a moment. An agent
// that starts earlier waits executor_reregistration_timeout for them, which is longer. Executors
// whose tasks stay are not waited for.
func (w Window) emptied(metrics steps.HTTP) plan.Operation {
	return steps.WaitFor{
		What: "executors on " + w.Host + " to end", Queries: []plan.Query{metrics}, Timeout: 5 * time.Second, Anyway: true,
		Until: func(f plan.Facts) (bool, string) {
			n := 0
			for _, state := range []string{"registering", "running", "terminating"} {
				n += operator.Metric(f, metrics, "slave/executors_"+state)
			}
			return n == 0 || operator.HealthOf(f, metrics).Tasks() > 0, providers.Count(n, "executor") + " left"
		},
	}
}

// patience is enough time for a leader to appear, but not for other people to finish their work on
// an agent, which may take days.
func (w Window) patience() time.Duration { return min(w.Timeout, 30*time.Second) }

// DrainRule says for which restarts agents are drained: "always", or "needed" for those after which an agent
// wouldn't find its tasks again. With "", also those that the masters can drain without cost to an app.
type DrainRule string

// drains reports whether the agent with this id is drained before a restart that its tasks would survive. If an
// app keeps it from that, why says so. Where agents can't be drained, frameworks are only asked to move their
// tasks, and some never do (Marathon, for one). clusterform waits for that only if the block asks for it.
func (w *Window) drains(byDraining bool, id string, lanes map[string]plan.Facts) (yes bool, why string) {
	switch {
	case w == nil:
		return false, ""
	case w.Drain != "" || !byDraining:
		return w.Drain == "always", ""
	case w.Apps != nil:
		why = w.Apps.Stays(lanes, id)
	}
	return why == "", why
}

// Empties reports whether the agent of a connection is drained before any restart.
func (w *Window) Empties(byDraining bool, c Connection, own plan.Facts, lanes map[string]plan.Facts) bool {
	yes, _ := w.drains(byDraining, c.ID(own, lanes), lanes)
	return yes && byDraining
}
