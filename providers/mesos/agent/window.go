package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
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

// Window takes an agent out of service while it is changed, and returns it: from 1.9 on by draining
// it, before by scheduling maintenance for its machine (Mesos docs/maintenance.md; the two exclude
// each other). Before the masters are told, a marker file on the agent's host records that
// clusterform does this, and how. So the next run, from any computer, can finish what a killed run
// left behind, and leaves alone what others drained or scheduled.
type Window struct {
	Keeper  operator.Masters
	Marker  steps.File
	Drain   DrainRule
	Timeout time.Duration // for tasks to move
	Host    string
	Apps    *workload.Cluster `json:"-"` // nil if they are unknown
}

// Ways of being out of service, as written into the marker.
const (
	Drained     = "drained"     // DRAIN_AGENT, and the agent comes back as it was
	Replacing   = "replacing"   // the same, and it comes back as another one
	Maintenance = "maintenance" // its machine is in the maintenance schedule
	Vacating    = "vacating"    // the same, and it comes back without the tasks it had
)

// inSchedule reports whether the masters' maintenance schedule has clusterform's window for the
// agent's machine.
func inSchedule(way string) bool { return way == Maintenance || way == Vacating }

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

// Mark reads a marker: the way, and the id of the agent or the address of the
// machine.
func (w Window) Mark(f plan.Facts) (way, of string) {
	m, _ := w.Marker.In(f)
	if m.Kind != steps.Regular {
		return "", ""
	}
	way, of, _ = strings.Cut(strings.TrimSpace(string(m.Content)), " ")
	return way, of
}

func (w Window) set(way, of string) plan.Operation {
	return steps.Mark("note that the agent leaves service", w.Marker.Path, way+" "+of)
}

// Drains reports whether to have the masters drain an agent whose declared version supports it. The
// agent may still run an older version. If an earlier run put its machine into the schedule, that
// way is kept, since such an agent can't be drained.
func (w Window) Drains(version bool, known View, f plan.Facts) bool {
	way, _ := w.Mark(f)
	return version && !inSchedule(way) && (known.Address == "" || known.Drains)
}

// anew records that the agent comes back as a new one. If an earlier run opened a maintenance
// window, the marker still has to name the machine, so that the window is closed.
func (w Window) anew(id string, f plan.Facts) plan.Operation {
	if way, machine := w.Mark(f); inSchedule(way) {
		return w.set(Vacating, machine)
	}
	return w.set(Replacing, id)
}

// Open takes the agent out of service, in one of the ways above. machine is the agent's host as
// registered, metrics tell how many tasks it has. With must, the run continues only when the agent
// has no tasks, since the remaining ones would be lost.
func (w Window) Open(id string, machine Machine, metrics steps.HTTP, way string, must bool) []plan.Operation {
	if !inSchedule(way) {
		return []plan.Operation{w.free(id, machine), w.set(way, id), w.drained(id, metrics), w.acknowledged(id), w.emptied(metrics)}
	}
	call := w.Reschedule("schedule maintenance of "+w.Host, nil, func(plan.Facts) bool { return true },
		func(_ plan.Facts, s Schedule) (Schedule, bool) { return s.With(machine) })
	move := steps.WaitFor{
		What: "frameworks to move their tasks from " + w.Host, Queries: []plan.Query{metrics}, Timeout: w.Timeout, Anyway: !must,
		Until: func(f plan.Facts) (bool, string) {
			h := operator.HealthOf(f, metrics)
			return h.Up && h.Tasks() == 0, cmp.Or(h.Last, providers.Count(h.Tasks(), "task")+" left")
		},
		Hint: "Inverse offers ask frameworks to move their tasks, but frameworks may ignore them. To end the remaining tasks, set on_incompatible = \"replace\" in the agents block for agents that come back as new ones, and " + AgreeToKills + " for others.",
	}
	return []plan.Operation{w.set(way, machine.Hostname+" "+machine.IP), call, move, w.emptied(metrics)}
}

// drained drains an agent until it has no task left, by the masters' word or by its own:
// masters keep it in DRAINING until the framework of each task acknowledges its end, and a
// disconnected one doesn't (Master::checkAndTransitionDrainingAgent in
// src/master/master.cpp).
func (w Window) drained(id string, metrics steps.HTTP) steps.Call {
	q := AskAgents(w.Keeper, id)
	return w.drainCall(id, []plan.Query{q, metrics}, func(f plan.Facts) (bool, string) {
		a, why := readAgent(f, q, id)
		if a.Gone {
			why = "the masters don't list it: it is unreachable or was removed, and its tasks may still run"
		}
		h := operator.HealthOf(f, metrics)
		empty := a.State == "DRAINING" && h.Up && !h.Closed && h.Tasks() == 0
		return why == "" && (a.State == "DRAINED" || empty), cmp.Or(why, "it is "+cmp.Or(strings.ToLower(a.State), "in service"))
	})
}

// acknowledged gives frameworks a moment to acknowledge the end of their tasks: if the agent stops
// earlier, they also get reports of lost tasks. When a framework disappears with its tasks, masters
// notice that the agent is drained only when they are told to drain it once more.
func (w Window) acknowledged(id string) steps.Call {
	q := AskAgents(w.Keeper, id)
	call := w.drainCall(id, []plan.Query{q}, func(f plan.Facts) (bool, string) {
		a, why := readAgent(f, q, id)
		return why == "" && a.State == "DRAINED", cmp.Or(why, "a framework hasn't acknowledged the end of a task")
	})
	call.What = "have the masters note that the agent on " + w.Host + " is drained"
	call.Timeout, call.Retry = 5*time.Second, time.Second
	next := call.Next
	call.Next = func(f plan.Facts, t steps.Turn) steps.Move {
		if t.Expired { // the agent has no tasks, so the run continues
			return steps.Move{Done: true}
		}
		return next(f, t)
	}
	return call
}

// drainCall tells the masters to drain an agent, and repeats that until the drain is done.
func (w Window) drainCall(id string, watch []plan.Query, done steps.Condition) steps.Call {
	call := w.Keeper.Call("drain the agent on "+w.Host, watch, done, w.Keeper.AgentCall("DRAIN_AGENT", id).Always)
	call.Timeout, call.Retry = w.Timeout, 15*time.Second
	call.Hint = "Tasks end according to their kill policy. A task that stays has its own grace period, or its framework doesn't acknowledge its end."
	return call
}

// unschedule takes the agent's machine out of the schedule, where the marker says that
// it was us who put it there.
func (w Window) unschedule() steps.Call {
	return w.Reschedule("end the maintenance of "+w.Host, []plan.Query{w.Marker},
		func(f plan.Facts) bool { way, _ := w.Mark(f); return inSchedule(way) },
		func(f plan.Facts, s Schedule) (Schedule, bool) {
			_, of := w.Mark(f)
			host, ip, _ := strings.Cut(of, " ")
			return s.Without(Machine{host, ip})
		})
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

// Machine is a machine as the maintenance schedule names it. Both fields must be as the agent
// registered them, or the entry matches nothing. Incomplete entries of others stay as they are.
type Machine struct {
	Hostname string `json:"hostname,omitempty"`
	IP       string `json:"ip,omitempty"`
}

// Schedule is the masters' maintenance schedule. Windows of others are kept as
// they are, to the letter.
type Schedule struct{ Windows []Scheduled }

type Scheduled struct {
	Machines       []Machine       `json:"machine_ids"`
	Unavailability json.RawMessage `json:"unavailability"`
}

// begun is the start time of clusterform's windows, in 1970: they are open whatever the masters'
// clock says. Nobody else schedules maintenance for that moment, so it also tells clusterform's
// windows from those of others.
const begun = 1

func (w Scheduled) ours() bool {
	var u struct {
		Start    struct{ Nanoseconds int64 }
		Duration json.RawMessage
	}
	return json.Unmarshal(w.Unavailability, &u) == nil && u.Start.Nanoseconds == begun && u.Duration == nil
}

// is compares as the masters do: the case of a host name does not matter.
func (m Machine) is(x Machine) bool {
	return strings.EqualFold(x.Hostname, m.Hostname) && x.IP == m.IP
}

func (s Schedule) Has(m Machine) bool {
	return slices.ContainsFunc(s.Windows, func(w Scheduled) bool { return slices.ContainsFunc(w.Machines, m.is) })
}

// With adds a window for a machine, unless there is one already: a machine can be in only one
// window, and a window of somebody else also asks its tasks to leave.
func (s Schedule) With(m Machine) (Schedule, bool) {
	if s.Has(m) {
		return s, false
	}
	return Schedule{append(append([]Scheduled(nil), s.Windows...), Scheduled{[]Machine{m}, json.RawMessage(fmt.Sprintf(`{"start":{"nanoseconds":%d}}`, begun))})}, true
}

// Without takes a machine out of clusterform's window, and removes the window when no machine is
// left in it.
func (s Schedule) Without(m Machine) (Schedule, bool) {
	var out Schedule
	changed := false
	for _, w := range s.Windows {
		rest := w.Machines
		if w.ours() {
			rest = slices.DeleteFunc(slices.Clone(rest), m.is)
		}
		changed = changed || len(rest) < len(w.Machines)
		if len(rest) > 0 {
			out.Windows = append(out.Windows, Scheduled{rest, w.Unavailability})
		}
	}
	return out, changed
}

func (s Schedule) Text() string {
	if s.Windows == nil {
		s.Windows = []Scheduled{}
	}
	return strings.TrimSpace(operator.Indented(map[string]any{"windows": s.Windows}))
}

const SchedulePath = "/maintenance/schedule"

// Reschedule changes the schedule as it is when the call is made, since posting a schedule replaces
// all of it. It makes no call if applies returns false for the answers to more.
func (w Window) Reschedule(what string, more []plan.Query, applies func(plan.Facts) bool, change func(plan.Facts, Schedule) (Schedule, bool)) steps.Call {
	q := w.Keeper.Ask(SchedulePath)
	changed := func(f plan.Facts) (to Schedule, differs bool, why string) {
		var s struct{ Windows []Scheduled }
		if why, _ := operator.Read(f, q, &s); why != "" {
			return Schedule{}, true, why
		}
		to, differs = change(f, Schedule{s.Windows})
		return to, differs, ""
	}
	done := func(f plan.Facts) (bool, string) {
		if !applies(f) {
			return true, ""
		}
		_, differs, why := changed(f)
		return !differs, cmp.Or(why, "the schedule has changed")
	}
	watch := append([]plan.Query{q}, more...)
	call := w.Keeper.Call(what, watch, done, func(f plan.Facts) (steps.Ask, string) {
		s, _, why := changed(f)
		return w.Keeper.Request("POST", SchedulePath, operator.JSON, s.Text()), why
	})
	call.Mutex = SchedulePath
	return call
}

// DrainRule says for which restarts agents leave service: "always", or "needed" for those after
// which an agent wouldn't find its tasks again. With "" it depends on whether the masters can drain
// the agent.
type DrainRule string

// Always reports whether agents leave service for every restart. Where agents can't be drained,
// frameworks are only asked to move their tasks, and some never do (Marathon, for one). clusterform
// waits for that only if the block asks for it.
func (r DrainRule) Always(byDraining bool) bool {
	return r == "always" || r == "" && byDraining
}
