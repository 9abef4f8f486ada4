package swarm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// The kinds of claims. An engine is in one swarm at most, so their ids don't name the block, and a
// block can be renamed.
const (
	nodeClaim    = "swarm-node"
	managerClaim = "swarm-manager"
	labelPrefix  = "label " // of a claim's data: a label that was declared
)

// member is the spec of a host's node: it is in the swarm, with its labels and availability.
type member struct {
	Swarm *Swarm
	Node
}

func (m member) Queries() []plan.Query { return append(m.Swarm.ask(m.Manager), IPVS()) }

func (m member) Digest() string { return fmt.Sprint(m.Node) }

func (m member) Claim() plan.Claim {
	c := m.claim(nodeClaim)
	for name := range m.Labels {
		c.Data[labelPrefix+name] = "true"
	}
	return c
}

func (m member) claim(kind string) plan.Claim {
	data := m.Swarm.Data()
	data["host"], data["address"], data["manager"] = m.Node.Name, m.Address, fmt.Sprint(m.Manager)
	return plan.Claim{Kind: kind, ID: "engine", Data: data}
}

func (n Node) availability() string {
	if n.Drained {
		return drained
	}
	return active
}

// dropped returns the labels that were declared at the last apply, and no longer are.
func (m member) dropped(in plan.Input) (names []string) {
	if in.Owned == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(in.Owned.Data)) {
		name, isLabel := strings.CutPrefix(key, labelPrefix)
		if _, declared := m.Labels[name]; isLabel && !declared {
			names = append(names, name)
		}
	}
	return names
}

func (n Node) differences(have node, drop []string) (ds []plan.Delta) {
	if have.Spec.Availability != n.availability() {
		ds = append(ds, plan.Delta{Field: "availability", Before: have.Spec.Availability, After: n.availability()})
	}
	for _, name := range append(slices.Sorted(maps.Keys(n.Labels)), drop...) {
		before, has := have.Spec.Labels[name]
		if after, wants := n.Labels[name]; has != wants || before != after {
			ds = append(ds, plan.Delta{Field: "labels." + name, Before: before, After: after})
		}
	}
	return ds
}

func (m member) Diff(in plan.Input) plan.Change { return m.locate(m.compare(in), in) }

func (m member) compare(in plan.Input) plan.Change {
	own, err := m.Swarm.engine(m.Node.Name, in.Facts)
	declared, set := m.Swarm.rules.addresses[m.Node.Name]
	disk, asked := joined.In(in.Facts)
	switch {
	case err != nil && len(in.Changed)+len(in.Earlier) == 0:
		return plan.Impossiblef("The Docker engine doesn't answer: %s. Start it, or let the swarm block install it.",
			err).Change()
	case own.LiveRestoreEnabled && len(in.Changed) == 0:
		return plan.Impossible("The engine runs with live-restore, so it can't be in a swarm. Declare its settings " +
			"without that key, such as docker { daemon = {} }. The restart that follows stops its containers.").Change()
	case own.state() == inactive && asked && disk.Status == 0:
		return plan.Unsafe("The engine says that it is in no swarm, but has the state of one on its disk, which a " +
			"join could delete. Restart the engine.").Change()
	case own.state() == inactive:
		return m.enter(in)
	case own.state() == stopped || own.state() == locked:
		return m.wake(in, own)
	case set && own.Swarm.NodeAddr != "" && own.Swarm.NodeAddr != declared:
		return plan.Impossiblef("The node advertises %s, and can't change that to %s. Remove the host from the "+
			"swarm, apply, and add it again.", own.Swarm.NodeAddr, declared).Change()
	}
	v := m.Swarm.plannedView(in.Lanes)
	if v.nodes == nil { // settings reports a lost quorum; a verification has no other lanes
		return plan.NoChange()
	}
	me, listed := v.nodes.of(m.Node, own)
	if !listed {
		return m.unlisted(in, own, v)
	}
	return m.adjust(in, own, me)
}

// enter creates the swarm, or joins it.
func (m member) enter(in plan.Input) plan.Change {
	v := m.Swarm.view(in.Lanes)
	o := operator{m, v.api}
	c := plan.Change{Action: plan.Create, Deltas: append([]plan.Delta{{Field: "address", After: m.Address}},
		m.differences(node{}, nil)...)}
	if in.Made() {
		c.Why = append(c.Why, "it is no longer in the swarm")
	}
	if len(v.members) == 0 && m.Node.Name == m.Swarm.Managers[0] {
		wasRead := func(host string) bool { return in.Lanes[host] != nil }
		unread := slices.DeleteFunc(slices.Clone(m.Swarm.Managers), wasRead)
		if len(unread) > 0 && in.Lanes != nil {
			return plan.Unsafef("This would create a new swarm, but one may exist on %s, which couldn't be read.",
				diag.Listed(unread, 5)).Change()
		}
		c.Ops = []plan.Operation{o.create(), o.configure(nil)}
		return c
	}
	old, stale := v.nodes.find(m.was)
	if stale {
		c.Notes = append(c.Notes, "the managers still list its old node "+old.ID+", which is removed first")
		c.Guards = append(c.Guards, rejoin{o, old})
	}
	if v.nodes != nil {
		c.Guards = append(c.Guards, nodeChange{o, node{}, m.applied(node{}).withRole(roleWorker)})
	}
	if stale || v.nodes == nil && len(v.members) > 0 {
		c.Ops = append(c.Ops, o.remove(""))
	}
	c.Ops = append(c.Ops, o.join(), o.configure(nil))
	return c
}

// wake brings back a node whose engine can't tell how it is.
func (m member) wake(in plan.Input, own info) plan.Change {
	v := m.Swarm.view(in.Lanes)
	o := operator{m, v.api}
	if own.state() == locked && v.nodes == nil && !m.Swarm.rules.unlockKey.IsSet() {
		return plan.Impossible("The manager is locked, and no other manager can tell the key. Set unlock_key, " +
			"or run docker swarm unlock on the host.").Change()
	}
	c := plan.Change{Action: plan.Update, Deltas: []plan.Delta{{Field: "state", Before: own.state(), After: active}}}
	if m.Manager || own.state() == locked {
		c.Ops = append(c.Ops, o.unlock(v.nodes != nil))
	}
	configure := o.configure(m.dropped(in))
	if v.nodes == nil {
		configure.Hint = strings.TrimSuffix(wayBack(v), ".")
	}
	c.Ops = append(c.Ops, configure)
	return c
}

// unlisted decides on an engine that is in a swarm, although the managers don't list it.
func (m member) unlisted(in plan.Input, own info, v view) plan.Change {
	ours := in.Owned != nil && own.state() != active
	for _, remote := range own.Swarm.RemoteManagers {
		_, found := v.nodes.find(func(n node) bool { return n.votes() && n.ManagerStatus.Addr == remote.Addr })
		ours = ours || found
	}
	if !ours {
		return plan.Unsafe(inOtherSwarm).Change()
	}
	o := m.operator(in.Lanes)
	return plan.Change{Action: plan.Replace, Why: []string{"somebody removed its node from the swarm"},
		Deltas: []plan.Delta{{Field: "state", Before: "removed", After: active}},
		Guards: []plan.Guard{attachments{m.Swarm, permanent}},
		Ops:    []plan.Operation{o.leave(true), o.remove(""), o.join(), o.configure(nil)}}
}

// adjust compares a node that the managers list.
func (m member) adjust(in plan.Input, own info, me node) plan.Change {
	c := plan.Change{Action: plan.None, Deltas: m.differences(me, m.dropped(in))}
	if !me.ready() || own.state() != active {
		c.Notes = append(c.Notes, "the node isn't ready: "+cmp.Or(own.Swarm.Error, "it is "+me.Status.State))
	}
	// The removal of its role demotes a manager that clusterform knows.
	demotes := !m.Manager && me.Spec.Role == roleManager && !slices.Contains(in.Earlier, plan.Departed("", m.Node.Name))
	if len(c.Deltas) == 0 && !demotes {
		return c
	}
	o := m.operator(in.Lanes)
	if c.Action = plan.Update; demotes {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "role", Before: roleManager, After: roleWorker})
		o.becomeWorker(&c, me)
	}
	if m.Drained && (me.Spec.Availability != drained || in.Interrupted) {
		c.Ops = append(c.Ops, o.drain(&c, in, own, lasting))
	}
	after := m.applied(me)
	for _, name := range m.dropped(in) {
		delete(after.Spec.Labels, name)
	}
	o.mayEvict(&c, in, me, after)
	c.Ops = append(c.Ops, o.configure(m.dropped(in)))
	return c
}

// role is the spec that makes a node a manager. It is a resource of its own, so that a manager that
// becomes a worker leaves the group of the managers under its rules.
type role struct{ m member }

func (r role) Queries() []plan.Query { return r.m.Swarm.ask(true) }
func (r role) Claim() plan.Claim     { return r.m.claim(managerClaim) }
func (r role) Digest() string        { return roleManager }

func (r role) Diff(in plan.Input) plan.Change {
	c := r.compare(in)
	c.Cluster = r.m.Swarm.clusterOf(r.m.Node.Name, in.Facts)
	return c
}

func (r role) compare(in plan.Input) plan.Change {
	own, _ := r.m.Swarm.engine(r.m.Node.Name, in.Facts)
	v := r.m.Swarm.plannedView(in.Lanes)
	me, listed := v.nodes.of(r.m.Node, own)
	switch {
	case own.state() == inactive:
	case listed && me.Spec.Role == roleManager && me.votes():
		return plan.NoChange()
	case v.nodes == nil && (own.Swarm.ControlAvailable || own.state() != active):
		return plan.NoChange()
	}
	o := r.m.operator(in.Lanes)
	c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "role", After: roleManager}},
		Ops: []plan.Operation{o.promote()}}
	if listed {
		o.mayEvict(&c, in, me, me.withRole(roleManager))
	} else if v.nodes != nil {
		joined := r.m.applied(node{})
		c.Guards = append(c.Guards, nodeChange{o, joined.withRole(roleWorker), joined})
	}
	return c
}
