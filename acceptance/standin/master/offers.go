package master

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// allocation is what the master knows of frameworks and of what it offers to
// them. The master's mu guards it.
type allocation struct {
	frameworks    map[string]*framework
	completed     []*framework
	offers        map[string]*offer
	nextFramework int
	nextOffer     int
	wake          chan struct{}
}

func newAllocation() allocation {
	return allocation{frameworks: map[string]*framework{}, offers: map[string]*offer{}, wake: make(chan struct{}, 1)}
}

// offer holds resources of one agent for one role of one framework.
type offer struct {
	id        string
	framework *framework
	agent     string
	role      string
	resources []task.Resource
	made      time.Time
	window    string // the unavailability that it carries
}

// refusal is a filter that a framework set: until then, it gets no offers of the agent that
// only have these resources.
type refusal struct {
	agent, role string
	resources   []task.Resource
	until       time.Time
}

// smallest offers (Mesos src/master/constants.hpp).
const (
	minCPUs = 0.01
	minMem  = 32
)

func (m *Master) allocateSoon() {
	select {
	case m.sched.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// allocate makes offers at each allocation interval, and at once when a framework
// or an agent came.
func (m *Master) allocate() {
	every := time.Second
	if m.flags.Has("allocation_interval") {
		every = m.flags.Duration("allocation_interval")
	}
	tick := time.NewTicker(every)
	for {
		select {
		case <-tick.C:
		case <-m.sched.wake:
		}
		m.mu.Lock()
		if m.leading() && m.recovered {
			m.expireOffers()
			m.makeOffers()
			m.makeInverse()
		}
		m.mu.Unlock()
	}
}

// total is what an agent has, reservations marked.
func (m *Master) total(reg *Registry, a *agent) []task.Resource {
	var out []task.Resource
	for _, r := range a.info.Resources {
		x := task.Resource{Name: r.Name, Value: r.Value}
		if r.Role != "" {
			x.Reservations = []task.Reserved{{Type: "STATIC", Role: r.Role}}
		}
		out = append(out, x)
	}
	out = slices.DeleteFunc(task.Sum(out), task.Resource.None)
	dynamic := reg.Dynamic[a.info.ID.Value]
	for _, d := range dynamic {
		out, _ = task.Subtract(out, []task.Resource{unreserved(d)}) // unless the agent has shrunk
	}
	return append(out, dynamic...)
}

// used lists what tasks of an agent hold; of all frameworks when f is nil.
func (m *Master) used(agentID string, f *framework) []task.Resource {
	var out []task.Resource
	for _, g := range m.sched.frameworks {
		for _, t := range g.tasks {
			if (f == nil || f == g) && (agentID == "" || t.Agent.Value == agentID) && !task.Terminal(t.State) {
				out = append(out, t.Resources...)
			}
		}
	}
	return task.Sum(out)
}

func (m *Master) offered(agentID string, f *framework) []task.Resource {
	var out []task.Resource
	for _, o := range m.sched.offers {
		if (f == nil || o.framework == f) && (agentID == "" || o.agent == agentID) {
			out = append(out, o.resources...)
		}
	}
	return task.Sum(out)
}

// share is a framework's dominant share of the cluster.
func (m *Master) share(f *framework) float64 {
	mine := task.Sum(m.used("", f), m.offered("", f))
	most := 0.0
	for _, name := range []string{"cpus", "mem"} {
		var all float64
		for _, a := range m.agents {
			all += info.Total(a.info.Resources, name)
		}
		if all > 0 {
			most = max(most, task.Scalar(mine, name)/all)
		}
	}
	return most
}

// makeOffers offers the free resources of each agent to the framework with the smallest share.
func (m *Master) makeOffers() {
	reg := m.registrar.read()
	batches := map[*framework][]any{}
	for _, a := range m.sortedAgents() {
		if !a.active() {
			continue
		}
		agentID := a.info.ID.Value
		free, ok := task.Subtract(m.total(&reg, a), m.used(agentID, nil))
		if ok {
			free, ok = task.Subtract(free, m.offered(agentID, nil))
		}
		if !ok {
			continue // the agent now has less than its tasks use
		}
		for _, f := range m.byShare() {
			for _, role := range f.info.InRoles() {
				var give, rest []task.Resource
				for _, r := range free {
					if r.For() == "" || r.For() == role {
						give = append(give, r)
					} else {
						rest = append(rest, r)
					}
				}
				if !m.allocatable(give) || f.refuses(agentID, role, give) {
					continue
				}
				free = rest
				o := &offer{id: fmt.Sprintf("%s-O%d", m.info.ID, m.sched.nextOffer), framework: f, agent: agentID, role: role, resources: give, made: time.Now()}
				m.sched.nextOffer++
				m.sched.offers[o.id] = o
				batches[f] = append(batches[f], m.offerEvent(&reg, a, o))
			}
		}
	}
	for f, list := range batches {
		f.send(event("OFFERS", info.Object{{Name: "offers", Value: list}}))
	}
}

// allocatable reports whether resources are worth an offer: they reach one of the sets in min_allocatable_resources.
func (m *Master) allocatable(give []task.Resource) bool {
	const flag = "min_allocatable_resources"
	if !m.flags.Has(flag) {
		return task.Scalar(give, "cpus") >= minCPUs || task.Scalar(give, "mem") >= minMem
	}
	return slices.ContainsFunc(strings.Split(m.flags.String(flag), "|"), func(set string) bool {
		return !slices.ContainsFunc(strings.Split(set, ";"), func(pair string) bool {
			name, amount, _ := strings.Cut(pair, ":")
			least, _ := strconv.ParseFloat(amount, 64) // an empty set has none
			return task.Scalar(give, name) < least
		})
	})
}

// byShare lists the frameworks that take offers.
func (m *Master) byShare() []*framework {
	var out []*framework
	for _, f := range m.sched.frameworks {
		if f.stream != nil {
			out = append(out, f)
		}
	}
	sort.Slice(out, func(i, j int) bool {
		if a, b := m.share(out[i]), m.share(out[j]); a != b {
			return a < b
		}
		return out[i].id() < out[j].id()
	})
	return out
}

func (f *framework) refuses(agentID, role string, give []task.Resource) bool {
	now := time.Now()
	f.refused = slices.DeleteFunc(f.refused, func(r refusal) bool { return now.After(r.until) })
	return slices.ContainsFunc(f.refused, func(r refusal) bool {
		_, within := task.Subtract(r.resources, give)
		return within && r.agent == agentID && r.role == role
	})
}

// offerEvent is an offer as its framework gets it: with reservations and
// allocation only where it said that it knows them.
func (m *Master) offerEvent(reg *Registry, a *agent, o *offer) info.Object {
	host, path, _ := strings.Cut(a.pid, "@")
	ip, _, _ := strings.Cut(path, ":")
	out := info.Object{
		{Name: "id", Value: info.ID{Value: o.id}}, {Name: "framework_id", Value: o.framework.info.ID}, {Name: "agent_id", Value: a.info.ID},
		{Name: "hostname", Value: a.info.Hostname},
		{Name: "url", Value: info.Object{{Name: "scheme", Value: "http"},
			{Name: "address", Value: info.Object{{Name: "hostname", Value: a.info.Hostname}, {Name: "ip", Value: ip}, {Name: "port", Value: a.info.Port}}},
			{Name: "path", Value: "/" + host}}},
	}
	out = append(out, info.Field{Name: "resources", Value: shown(o.framework, o.role, o.resources)}, info.Field{Name: "attributes", Value: a.info.Attributes})
	if u := reg.unavailability(a.machine()); u != nil {
		out = append(out, info.Field{Name: "unavailability", Value: u})
		o.window = window(u)
	}
	if o.framework.info.Can("MULTI_ROLE") {
		out = append(out, info.Field{Name: "allocation_info", Value: task.Allocation{Role: o.role}})
	}
	return out
}

// shown is the form of resources for one framework.
func shown(f *framework, role string, rs []task.Resource) []task.Resource {
	out := slices.Clone(rs)
	for i := range out {
		r := &out[i]
		if f.info.Can("MULTI_ROLE") {
			r.Allocation = &task.Allocation{Role: role}
		}
		if f.info.Can("RESERVATION_REFINEMENT") {
			continue
		}
		if r.Role = r.For(); r.Role == "" {
			r.Role = "*"
		}
		r.Reservations = nil
	}
	return out
}

// rescind withdraws an offer.
func (m *Master) rescind(o *offer) {
	delete(m.sched.offers, o.id)
	o.framework.send(event("RESCIND", info.Object{{Name: "offer_id", Value: info.ID{Value: o.id}}}))
}

// rescindAll forgets all offers of a framework that has disconnected.
func (m *Master) rescindAll(f *framework) {
	for name, o := range m.sched.offers {
		if o.framework == f {
			delete(m.sched.offers, name)
		}
	}
	clear(f.asked)
}

// expireOffers withdraws offers of agents that may no longer get any, and those that were not
// answered within --offer_timeout.
func (m *Master) expireOffers() {
	limit := m.flags.Duration("offer_timeout")
	for _, o := range m.sched.offers {
		a := m.agents[o.agent]
		if a == nil || !a.active() || limit > 0 && time.Since(o.made) > limit {
			m.rescind(o)
		}
	}
}

// accept carries out what a framework wants done with offers of one agent; what
// is left of them counts as declined.
func (m *Master) accept(f *framework, in *answer) {
	var a *agent
	var pool []task.Resource
	role, problem := "", ""
	for _, name := range in.Offers {
		o := m.sched.offers[name.Value]
		switch {
		case o == nil || o.framework != f:
			problem = "Offer " + name.Value + " is no longer valid"
			continue
		case a != nil && a.info.ID.Value != o.agent:
			problem = "Aggregated offers must belong to one single agent"
		}
		delete(m.sched.offers, o.id)
		a, role, pool = m.agents[o.agent], o.role, task.Sum(pool, o.resources)
	}
	if len(in.Offers) == 0 {
		problem = "No offers specified"
	}
	if problem == "" && (a == nil || !a.connected) {
		problem = "Agent disconnected"
	}
	for _, op := range in.Operations {
		if op.Type != "LAUNCH" {
			m.log.Warnf("master.cpp:4700", "Dropping %s operation from framework %s: this stand-in launches tasks only", op.Type, f)
			continue
		}
		for _, t := range op.Launch.Tasks {
			if problem != "" {
				m.say(f, t.ID, &t.Agent, aware(f, task.Dropped), "REASON_INVALID_OFFERS", "Task launched with invalid offers: "+problem)
				continue
			}
			pool = m.launch(f, a, role, pool, t)
		}
	}
	if a != nil {
		f.refuse(a.info.ID.Value, role, pool, in.refuse())
	}
	m.allocateSoon()
}

func (m *Master) decline(f *framework, in *answer) {
	for _, name := range in.Offers {
		if o := m.sched.offers[name.Value]; o != nil && o.framework == f {
			delete(m.sched.offers, o.id)
			f.refuse(o.agent, o.role, o.resources, in.refuse())
		}
	}
	m.allocateSoon()
}

func (f *framework) refuse(agentID, role string, rs []task.Resource, d time.Duration) {
	if d > 0 && len(rs) > 0 {
		f.refused = append(f.refused, refusal{agentID, role, rs, time.Now().Add(d)})
	}
}
