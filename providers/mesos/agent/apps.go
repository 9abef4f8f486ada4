package agent

import (
	"cmp"
	"strings"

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
				proc.Mesos = nil // variables outlast a change of the flags
				if arguments, read := settings.Running(proc); read && !m.Maintained {
					x.Loses = workload.RuntimesOf(arguments) &^ workload.RuntimesOf(d.Wanted(running))
				}
				if m.Maintained { // the configuration isn't applied
					x.Flags, x.Drains, x.ClosesAPI = running, a.Window != nil, false
				}
				if m.Maintained && m.Parked {
					x.Flags, x.Parked, x.Strands = nil, true, m.Strands
				}
			}
		}
	}
	return x, changing
}

// ClosesAPI reports whether an agent with these flags rejects executors that call its operator API.
func ClosesAPI(flags map[string]string) bool {
	return settings.IsOn(flags["authenticate_http_readwrite"]) && !needsTokens(flags) &&
		!strings.Contains(flags["http_authenticators"], "jwt")
}

// idOf returns the id of the agent on a host. While it runs in another work_dir than the declared one, only the masters
// know that: latest may name an agent that once ran there.
func (o *MastersView) idOf(latest steps.File, metrics steps.HTTP, f plan.Facts, lanes map[string]plan.Facts) string {
	listener, _ := metrics.Daemon.(process.Listener)
	proc, _ := listener.Process().In(f)
	running, _ := settings.Running(proc)
	moves := running["work_dir"] != "" && State{WorkDir: running["work_dir"]}.Latest().Path != latest.Path
	if id := idOf(latest, f); id != "" && !moves {
		return id
	}
	at, _ := metrics.Where(f)
	return o.At(lanes, at.URL, running["advertise_ip"], running["advertise_port"])
}

// step returns the step of the agent with this id; ok is false if there is no such agent yet, or
// if its apps are unknown.
func (w *Window) step(in plan.Input, id string) (s workload.Step, ok bool) {
	if w == nil || w.Apps == nil || id == "" || w.cutOff(in.Facts) {
		return s, false
	}
	return w.Apps.Step(in.Lanes, w.Host, id, w.Timeout), true
}

// Leave takes the agent out of service in one of the ways, within the budgets of the apps on it. m is its host as
// registered, and metrics tell how many tasks it has. must is that of vacate.
func (w *Window) Leave(in plan.Input, id string, m Machine, metrics steps.HTTP, way string,
	must bool) []plan.Operation {
	ops := w.ready(in, id)
	if was := w.marker(in.Facts).machine; was != (Machine{}) && (isDrain(way) || was != m) {
		ops = append(ops, w.unschedule()) // the window of an earlier run
	}
	if !isDrain(way) {
		return append(ops, w.vacate(marker{way: way, machine: m}, metrics, must)...)
	}
	var moves []plan.Operation
	if s, ok := w.step(in, id); ok {
		moves = append(moves, s.Drain())
	}
	return append(ops, w.drain(marker{way, id, m}, metrics, moves...)...)
}

// yield ends the window early if a task waits for an agent. Marathon declines the offers of a machine in
// maintenance, and the masters then hold these back for two minutes (decline_offer_duration).
func (w *Window) yield(in plan.Input, id string) []plan.Operation {
	s, ok := w.step(in, id)
	if !ok {
		return nil
	}
	queries, waiting := s.Unplaced()
	return []plan.Operation{w.unscheduleIf("offer "+w.Host+" to tasks that wait for it", queries, waiting)}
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
	if s, ok := w.step(in, cmp.Or(of, id)); ok && way != "" {
		ops = append(ops, s.Resumed())
	}
	if s, ok := w.step(in, id); ok {
		ops = append(ops, s.Recovered())
	}
	return ops
}
