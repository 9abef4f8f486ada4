package mesos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/simulated"
	"github.com/clusterform/clusterform/steps"
)

// masterModel simulates masters with a replicated log. The configuration of a master is its quorum,
// as in "1:2": the first number tells two configurations with the same quorum apart. The rules of
// the log are those of src/log/recover.cpp and consensus.cpp: a blank replica takes part when as
// many as its quorum do, or when all that there can be are blank; a write is known to all that run;
// a leader reads from as many as its quorum.
type masterModel struct {
	replica map[string]*replica
	leader  string
	// need is how many must take part at every moment of a run that starts with
	// as many; 0 for no promise.
	need int
	// written: there is a registry.
	written bool
	// first is how many blank replicas create a registry; 0 for 2*quorum-1. That number is odd, so
	// an even number of masters only comes about when masters join or leave.
	first int
}

type replica struct {
	running bool
	quorum  int
	log     logState
	behind  bool // something was written that it does not have
}

type logState int

const (
	none logState = iota
	blank
	voting
)

var _ simulated.System = (*masterModel)(nil)

func (m *masterModel) Clone() simulated.System {
	out := *m
	out.replica = map[string]*replica{}
	for n, r := range m.replica {
		c := *r
		out.replica[n] = &c
	}
	return &out
}

// count is how many running replicas are in a state.
func (m *masterModel) count(s logState) int {
	n := 0
	for _, r := range m.replica {
		if r.running && r.log == s {
			n++
		}
	}
	return n
}

func (m *masterModel) Start(host, config string) string {
	r := m.replica[host]
	if r == nil {
		r = &replica{}
		m.replica[host] = r
	}
	r.running = true
	if _, err := fmt.Sscanf(config[2:], "%d", &r.quorum); err != nil {
		panic(err)
	}
	if r.log == none {
		r.log = blank
	}
	for _, x := range m.replica {
		if logs := m.count(blank) + m.count(voting); x.running && logs > 2*x.quorum-1 {
			return fmt.Sprintf("%d masters run with a log when %s starts, and one has the quorum %d: two halves could each write", logs, host, x.quorum)
		}
	}
	return m.settle()
}

// settle lets blank replicas join, elects, and writes something.
func (m *masterModel) settle() string {
	for changed := true; changed; {
		changed = false
		for n, r := range m.replica {
			if !r.running || r.log != blank {
				continue
			}
			switch {
			case m.count(voting) >= r.quorum:
			case m.count(voting) == 0 && m.count(blank) >= cmp.Or(m.first, 2*r.quorum-1):
				if m.written {
					return "blank logs begin a new registry, and there was one when " + n + " joined"
				}
				for _, x := range m.replica {
					if x.running {
						x.log = voting
					}
				}
			default:
				continue
			}
			r.log, changed = voting, true
		}
	}
	if m.leader == "" || !m.replica[m.leader].running {
		m.leader = ""
		for _, n := range slices.Sorted(maps.Keys(m.replica)) {
			if m.replica[n].running {
				m.leader = n
				break
			}
		}
	}
	if !m.works() {
		return ""
	}
	old := 0
	for _, r := range m.replica {
		if r.running && r.log == voting && r.behind {
			old++
		}
	}
	if old >= m.replica[m.leader].quorum {
		return fmt.Sprintf("%s leads and reads from %d that are behind: what was written is lost", m.leader, old)
	}
	m.written = true
	for _, r := range m.replica {
		r.behind = r.log == voting && !r.running
	}
	return ""
}

// works: the leading master can read and write the registry.
func (m *masterModel) works() bool {
	l := m.replica[m.leader]
	return m.leader != "" && l.running && l.log == voting && m.count(voting) >= l.quorum
}

func (m *masterModel) Stop(host string, surprised bool) string {
	before := m.count(voting)
	broken := m.Lost(host)
	if now := m.count(voting); broken == "" && !surprised && before >= m.need && now < m.need {
		return fmt.Sprintf("%d take part while %s is down, and %d did", now, host, before)
	}
	return broken
}

func (m *masterModel) Lost(host string) string {
	if r := m.replica[host]; r != nil {
		r.running = false
	}
	return m.settle()
}

func (m *masterModel) Without() { m.need = 0 }

func (m *masterModel) Well(host string) bool {
	r := m.replica[host]
	return r != nil && r.running && r.log == voting && m.leader != ""
}

func (m *masterModel) Done() string {
	if !m.works() {
		return "the leading master has no quorum"
	}
	return ""
}

func (m *masterModel) Answer(host string, q plan.Query) any {
	r := m.replica[host]
	if r == nil {
		r = &replica{}
	}
	switch q.(type) {
	case steps.HTTP:
		if !r.running {
			return steps.HTTPFact{Error: "connection refused"}
		}
		one := map[bool]int{true: 1}
		return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"master/elected":%d,"registrar/log/recovered":%d}`, one[m.leader == host], one[r.log == voting])}
	case steps.Process:
		if r.running {
			return steps.ProcessFact{PID: 1, Args: []string{"mesos-master", fmt.Sprintf("--quorum=%d", r.quorum)}}
		}
		return steps.ProcessFact{}
	case steps.Service:
		if r.running {
			return steps.ServiceFact{Loaded: true, Active: "active"}
		}
		return steps.ServiceFact{Loaded: true, Active: "inactive"}
	case steps.File:
		if r.log == none {
			return steps.FileFact{Kind: steps.Absent}
		}
		return steps.FileFact{Kind: steps.Dir}
	}
	return nil
}

// mastersDesired are masters on these hosts, with the rules of the real block.
func mastersDesired(t *testing.T, version int, hosts []string) *plan.Desired {
	c := deployed(t, hosts, args{})
	var ms []simulated.Member
	for _, n := range c.Masters.Nodes {
		ms = append(ms, simulated.Member{Host: n.Host.Name, Config: fmt.Sprintf("%d:%d", version, c.Masters.Quorum),
			Queries: []plan.Query{c.Metrics(n), master.State{WorkDir: c.Masters.WorkDir}.Log(), steps.Process{Service: process.MasterService}}})
	}
	return simulated.Desired(c.planGroups()[0], ms, []plan.Query{steps.Service{Name: process.MasterService}})
}

func hostNames(n, from int) []string {
	var out []string
	for i := range n {
		out = append(out, fmt.Sprint("m", from+i))
	}
	return out
}

// Every change between 1 and 7 masters, with the real rules, planned and carried out by the real
// engine: also with a run that is killed at every operation and continued by the next one, and with
// a host lost at every operation.
func TestEveryChangeOfMasters(t *testing.T) {
	largest := sample.Size(3, 7)
	for before := 1; before <= largest; before++ {
		t.Run(fmt.Sprint(before), func(t *testing.T) {
			t.Parallel()
			// Waits take no real time here.
			synctest.Test(t, func(t *testing.T) { everyChangeOfMasters(t, before, largest) })
		})
	}
}

func everyChangeOfMasters(t *testing.T, before, largest int) {
	sum := map[string]int{}
	old := hostNames(before, 0)
	up, err := simulated.Up(&masterModel{replica: map[string]*replica{}, first: before}, mastersDesired(t, 1, old))
	if err != nil {
		t.Fatal(err)
	}
	for stay := 1; stay <= before; stay++ {
		for added := 0; stay+added <= largest; added++ {
			if before == 1 && added > 0 {
				continue // the master's own diff refuses it
			}
			next := append(slices.Clone(old[:stay]), hostNames(added, before)...)
			// The second version restarts all; the first one only those that a
			// replacement needs.
			for version := 1; version <= 2; version++ {
				if version == 1 && (added == 0 || stay == before) {
					continue
				}
				desired := mastersDesired(t, version, next)
				for _, leader := range slices.Compact([]int{0, before - 1}) {
					m := up.Sys.Clone().(*masterModel)
					m.leader, m.first = old[leader], 0
					if before >= 3 && len(next) >= 3 {
						m.need = min(rolling.Quorum(before), rolling.Quorum(len(next)))
					}
					h := up.Clone()
					h.Sys = m
					out := simulated.Trial{Hosts: h, More: next[stay:], Desired: desired,
						Waits: func(host string) bool { return !slices.Contains(next, host) },
						Losses: func(op int) []string {
							all := append(slices.Clone(old), next[stay:]...)
							return all[op%len(all):][:1]
						}}.Run()
					name := fmt.Sprintf("%d without %d and with %d, %s leads, version %d", before, before-stay, added, m.leader, version)
					if out.Broken != "" {
						t.Errorf("%s: %s", name, out.Broken)
					}
					if out.Refused != "" {
						sum["refused"]++
					}
					leave := before - stay
					usual := leave == 0 && added == 0 || // upgrade
						before >= 3 && before%2 == 1 && (leave == 0 && added <= 2 && added <= (before+1)/2 || // two more
							added == 0 && leave <= 2 && stay >= 2 || // two fewer
							added == 1 && leave == 1 && version == 1) // one replaced
					if usual && out.Refused != "" {
						t.Errorf("%s: %s", name, out.Refused)
					}
					sum["runs"] += out.Runs
					sum["kept"] += out.Kept
					sum["waited"] += out.Waited
				}
			}
		}
	}
	t.Logf("%v", sum)
}
