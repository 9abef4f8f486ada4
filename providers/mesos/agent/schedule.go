package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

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
	window := Scheduled{[]Machine{m}, fmt.Appendf(nil, `{"start":{"nanoseconds":%d}}`, begun)}
	return Schedule{append(slices.Clone(s.Windows), window)}, true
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
func (w Window) Reschedule(what string, more []plan.Query, applies func(plan.Facts) bool,
	change func(plan.Facts, Schedule) (Schedule, bool)) steps.Call {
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

// schedule puts a machine into the maintenance schedule.
func (w Window) schedule(m Machine) steps.Call {
	call := w.Reschedule("schedule maintenance of "+w.Host, nil, func(plan.Facts) bool { return true },
		func(_ plan.Facts, s Schedule) (Schedule, bool) { return s.With(m) })
	call.Timeout = w.patience()
	return call
}

// unschedule takes the machine that the marker names out of the schedule.
func (w Window) unschedule() steps.Call {
	return w.unscheduleIf("end the maintenance of "+w.Host, nil, func(plan.Facts) bool { return true })
}

// Reopen ends the window early, so that Marathon starts tasks on the agent. w may be nil.
func (w *Window) Reopen() []plan.Operation {
	if w == nil {
		return nil
	}
	return []plan.Operation{w.unschedule()}
}

// unscheduleIf does that only if a condition holds for the answers to more.
func (w Window) unscheduleIf(what string, more []plan.Query, holds func(plan.Facts) bool) steps.Call {
	return w.Reschedule(what, append([]plan.Query{w.Marker}, more...),
		func(f plan.Facts) bool { return w.marker(f).machine != Machine{} && holds(f) },
		func(f plan.Facts, s Schedule) (Schedule, bool) { return s.Without(w.marker(f).machine) })
}
