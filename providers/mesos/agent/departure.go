package agent

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// RuntimeDir is where agents keep the state of running containers, unless the flag runtime_dir says
// otherwise (Mesos docs/configuration/agent.md).
const RuntimeDir = "/var/run/mesos"

// Departure drains an agent and makes it unregister before its service is removed: the masters
// would wait for an agent that was only stopped, and then count it as unreachable. Executors
// outlive a service that is only stopped (KillMode), so Departure ends them too.
type Departure struct {
	Off     plan.Spec
	Window  *Window // nil where nobody can move its tasks
	Unit    string
	Drains  bool
	MayKill bool // the rollout block agrees to lose tasks
	Masters *MastersView
	Latest  steps.File
	Metrics steps.HTTP
	Machine Machine
	Runtime string
	// WorkDir is set if the cluster goes on without the agent.
	WorkDir string
}

func (l Departure) Queries() []plan.Query {
	qs := append(l.Off.Queries(), l.Latest, l.Metrics, tasksOf(l.Metrics), FrameworksOf(l.Metrics))
	if l.Window != nil {
		qs = append(qs, l.Window.Marker)
	}
	return qs
}

func (l Departure) Claim() plan.Claim { return plan.Claim{} }

func (l Departure) Diff(in plan.Input) plan.Change {
	c := l.Off.Diff(in)
	if c.Action != plan.Delete {
		return c
	}
	if l.WorkDir != "" {
		c.Guards = append(c.Guards,
			strandedVolumes{l.WorkDir, idOf(l.Latest, in.Facts), l.Masters, "its agent leaves", ""},
			hostData{metrics: l.Metrics, window: l.Window})
	}
	if c.Risk.Level < plan.Restart { // it isn't running
		if l.Window != nil {
			if way, _ := l.Window.Mark(in.Facts); way != "" {
				c.Ops = append(c.Ops, l.after()...) // an earlier run was interrupted before this
				return c
			}
		}
		if latest, _ := l.Latest.In(in.Facts); latest.Kind != steps.Absent {
			c.Notes = append(c.Notes, "the agent isn't running, so its tasks can't be moved. Any that still run "+
				"end after recovery_timeout (default 15 minutes). To move them, start the agent first")
		}
		return c
	}
	// The agent's users are its tasks: the change moves them, or needs consent to kill them.
	c.Ends = append(slices.Clone(c.Ends), plan.End{Kind: plan.Tasks("").Kind})
	for i := range c.Ends {
		c.Ends[i].Users = nil
	}
	var ops []plan.Operation
	latest, _ := l.Latest.In(in.Facts)
	h := operator.HealthOf(in.Facts, l.Metrics)
	tasks := h.Tasks()
	if l.Window != nil && latest.Kind != steps.Absent && h.FoundLeader() && !h.Closed {
		if tasks > 0 {
			c.Risk = plan.Risk{Level: plan.Drains, Tasks: tasks}
		}
		id := path.Base(latest.Target)
		byDraining := l.Window.Drains(l.Drains, l.Masters.Agent(in.Lanes, id))
		if byDraining {
			l.Masters.orphanTasks(in, l.Metrics).cost(&c, l.MayKill)
		}
		ops = l.Window.Leave(in, id, l.Machine, l.Metrics, wayOut(byDraining, Replacing, Vacating), !l.MayKill)
	} else if tasks > 0 {
		// The agent runs tasks, and nobody moves them.
		c.Risk, c.Agreed, c.Agree = plan.Risk{Level: plan.Kills, Tasks: tasks}, l.MayKill, AgreeToKills
	}
	c.Ops = append(ops, shutDown(l.Unit, c.Ops)...)
	c.Ops = append(c.Ops, steps.Remove{Path: l.Runtime, Recursive: true})
	if l.Window != nil {
		c.Ops = slices.Concat(c.Ops, l.after(), l.Window.recovered(in, idOf(l.Latest, in.Facts)))
	}
	return c
}

// Retire removes the service of an agent whose whole cluster is removed, so that its tasks have nowhere
// to move. Tasks keep a work_dir from being deleted. That of an adopted agent stays, so there the service
// itself names the tasks as its users, and ends them.
func Retire(c plan.Orphan) plan.Spec {
	off := linux.RemoveMember(c)
	if !c.Leaving.Departs || !c.Adopted && !c.Existed {
		return off
	}
	unit := cmp.Or(c.Data[linux.ServiceName], c.ID)
	return providers.Removal{Asks: off.Queries(), Decide: func(f plan.Facts) plan.Change {
		out := off.Diff(plan.Input{Facts: f})
		if out.Risk.Level == plan.Restart {
			out.Ends = append(out.Ends, linux.Abandons("its tasks", c.Data[process.OfWorkDir]))
			out.Ops = shutDown(unit, out.Ops)
		}
		return out
	}}
}

// shutDown surrounds the operations that stop an agent's service with those that end its tasks.
func shutDown(unit string, stop []plan.Operation) []plan.Operation {
	first := steps.Command{Label: "make the agent unregister from its masters", Script: endAgent}
	last := steps.Command{Label: "end the remaining processes of its tasks",
		Script: fmt.Sprintf(endLeftovers, steps.Quote(unit))}
	return slices.Concat([]plan.Operation{first}, stop, []plan.Operation{last})
}

// endLeftovers kills the processes that systemd still counts as part of a stopped unit.
const endLeftovers = `command -v systemctl >/dev/null 2>&1 || exit 0
systemctl kill --kill-who=all --signal=KILL %s 2>/dev/null
exit 0
`

// after closes the maintenance window of an agent that has left, and removes the marker.
func (l Departure) after() []plan.Operation {
	return []plan.Operation{l.Window.unschedule(), steps.Command{Label: "remove the note that it was drained", Script: "rm -f " + steps.Quote(l.Window.Marker.Path) + "\n"}}
}

// AgreeToKills tells how a block consents to the loss of tasks.
const AgreeToKills = "allow_kills = true in the rollout block of the cluster"

// endAgent makes an agent shut its executors down and unregister (SIGUSR1); an agent that is only
// stopped does neither. Executors have executor_shutdown_grace_period for that, which is minutes
// where tasks shut down slowly. meta/resources stays, and with it reservations and volumes. Upstart
// immediately restarts an agent that has exited, so it must be stopped before it registers and
// accepts tasks.
const endAgent = `pids=$(pidof mesos-slave mesos-agent 2>/dev/null) || exit 0
kill -USR1 $pids 2>/dev/null
n=0
while [ $n -lt 6000 ]; do
  alive=
  for p in $pids; do kill -0 "$p" 2>/dev/null && alive=1; done
  [ -n "$alive" ] || exit 0
  n=$((n+1)); sleep 0.1
done
echo "the agent did not end within 10 min" >&2
exit 1
`

// Gone marks the agent of a host that will not come back as gone, so that frameworks learn at
// once that its tasks are lost.
type Gone struct {
	Window Window
	IP     string
}

func (g Gone) Queries() []plan.Query { return []plan.Query{AskAgents(g.Window.Keeper, "")} }

// Claim implements plan.Spec: nothing is owned.
func (g Gone) Claim() plan.Claim { return plan.Claim{} }

// registered returns the ids under which the masters list an agent of the host. They don't list
// agents that they have given up.
func (g Gone) registered(f plan.Facts) (ids []string, why string) {
	all, why := ReadAgents(f, AskAgents(g.Window.Keeper, ""))
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if all[id].Machine.IP == g.IP {
			ids = append(ids, id)
		}
	}
	return ids, why
}

func (g Gone) Diff(in plan.Input) plan.Change {
	ids, why := g.registered(in.Facts)
	switch {
	case why != "":
		return plan.Change{Action: plan.None, Notes: []string{"it is unknown whether the masters still list an agent of " + g.Window.Host + ": " + why}}
	case len(ids) == 0:
		return plan.Change{Action: plan.None, Notes: []string{"the masters list no agent of " + g.Window.Host + " at " + g.IP + " any more. If it was unreachable before, the masters know only its id: frameworks that still wait for its tasks learn that they ended when that id is marked gone (MARK_AGENT_GONE). The log of the leading master shows the id"}}
	}
	c := plan.Change{Action: plan.Delete, Risk: plan.Risk{Level: plan.Irreversible}, Why: []string{g.Window.Host + " is forgotten, but the masters still list its agent"}}
	for _, id := range ids {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "agent_id", Before: id, After: "(gone)"})
		gone := func(f plan.Facts) (bool, string) {
			left, why := g.registered(f)
			return why == "" && len(left) == 0, cmp.Or(why, "it is still listed")
		}
		masters, what := g.Window.Keeper, "mark the agent of "+g.Window.Host+" gone"
		c.Ops = append(c.Ops, masters.Call(what, g.Queries(), gone, masters.AgentCall("MARK_AGENT_GONE", id).Always))
	}
	return c
}
