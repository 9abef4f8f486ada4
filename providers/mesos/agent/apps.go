package agent

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// ChangeOf says what a plan does to the agent of a member; changing is false if it keeps running.
func ChangeOf(m plan.Member, lanes map[string]plan.Facts) (x workload.Change, changing bool) {
	x = workload.Change{Host: m.Lane, Moves: m.Moves}
	for _, spec := range m.Specs {
		switch s := spec.(type) {
		case Departure:
			if !changing && m.Leaving {
				x.ID, x.Drains, changing = idOf(s.Latest, m.Facts), s.Window != nil, true
			}
		case daemon.Service:
			d, _ := s.Role.(process.Daemon)
			if a, ok := d.Role.(State); ok {
				proc, _ := d.Process().In(m.Facts)
				running, _ := settings.Running(proc)
				x.ID, x.Flags, changing = a.Masters.idOf(a.Latest(), a.Metrics, m.Facts, lanes), d.Want, true
				x.Drains = a.Window != nil && a.Incompatible != "replace"
				x.ClosesAPI = ClosesAPI(d.Want) && !ClosesAPI(running)
				if m.Maintained { // the configuration isn't applied
					x.Flags, x.Drains, x.ClosesAPI = running, a.Window != nil, false
				}
				if m.Maintained && m.Parked {
					x.Flags = nil
				}
			}
		}
	}
	return x, changing
}

// ClosesAPI reports whether an agent with these flags rejects executors that call its operator API.
func ClosesAPI(flags map[string]string) bool {
	return settings.IsOn(flags["authenticate_http_readwrite"]) && !settings.IsOn(flags["authenticate_http_executors"])
}

// idOf returns the id of the agent on a host. With a new work_dir, only the masters know it.
func (o *MastersView) idOf(latest steps.File, metrics steps.HTTP, f plan.Facts, lanes map[string]plan.Facts) string {
	if id := idOf(latest, f); id != "" {
		return id
	}
	at, _ := metrics.Where(f)
	return o.At(lanes, at.URL, "", "")
}

// step returns the step of the agent with this id; ok is false if there is no such agent yet, or
// if its apps are unknown.
func (w *Window) step(in plan.Input, id string) (s workload.Step, ok bool) {
	if w == nil || w.Apps == nil || id == "" {
		return s, false
	}
	return w.Apps.Step(in.Lanes, w.Host, id, w.Timeout), true
}

// Leave is Open within the budgets of the apps on the agent.
func (w *Window) Leave(in plan.Input, id string, m Machine, metrics steps.HTTP, way string,
	must bool) []plan.Operation {
	ops := w.Open(id, m, metrics, way, must)
	if s, ok := w.step(in, id); ok && !inSchedule(way) {
		ops = slices.Insert(ops, 2, s.Drain()) // after the marker
	}
	return append(w.ready(in, id), ops...)
}

// ready waits for apps on the agent that are recovering.
func (w *Window) ready(in plan.Input, id string) []plan.Operation {
	if s, ok := w.step(in, id); ok {
		return []plan.Operation{s.Ready()}
	}
	return nil
}

// recovered waits for the apps that ran on an agent. If an earlier run took the agent out of
// service, it also waits for those that that run moved.
func (w *Window) recovered(in plan.Input, id string) (ops []plan.Operation) {
	way, of := w.Mark(in.Facts)
	if inSchedule(way) {
		of = ""
	}
	if s, ok := w.step(in, cmp.Or(of, id)); ok && way != "" {
		ops = append(ops, s.Resumed())
	}
	if s, ok := w.step(in, id); ok {
		ops = append(ops, s.Recovered())
	}
	return ops
}
