package swarm

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

// callTimeout covers an election, and a join that takes the engine's full 20 s several times.
const callTimeout = 2 * time.Minute

// refusalLasts is how long the managers may refuse a request before its call fails; see patient.
const refusalLasts = 10 * time.Second

// operator builds the operations on one node.
type operator struct {
	member
	api steps.API
}

func (m member) operator(lanes map[string]plan.Facts) operator {
	return operator{m, m.Swarm.view(lanes).api}
}

func (o operator) info() steps.Ask  { return o.Swarm.local("/info") }
func (o operator) nodes() steps.Ask { return askNodes(o.api) }

// toEngine returns a request to the node's own engine.
func (o operator) toEngine(path string, body any) *steps.Ask {
	q := Post(o.info().API, path, body)
	return &q
}

// update returns the request that gives a node a spec. It is refused if the node has changed since
// it was read.
func (o operator) update(n node, edit func(*nodeSpec)) *steps.Ask {
	spec := n.Spec
	spec.Labels = map[string]string{}
	maps.Copy(spec.Labels, n.Spec.Labels)
	edit(&spec)
	q := Post(o.api, fmt.Sprintf("/nodes/%s/update?version=%d", n.ID, n.Version.Index), spec)
	return &q
}

// call returns a call that is decided by the node's engine and by the managers' list of nodes.
func (o operator) call(what string, next func(f plan.Facts, own info, all nodes) steps.Move,
	watch ...plan.Query) steps.Call {
	c := steps.Call{What: what, Watch: append(watch, o.info(), o.nodes()), Timeout: callTimeout, Retry: refusalLasts,
		Hint: "Run clusterform status and clusterform doctor to see the managers and their connections"}
	c.Next = func(f plan.Facts, t steps.Turn) steps.Move {
		all, err := Read[nodes](f, o.nodes())
		if err != nil || t.Expired {
			return steps.Move{Needs: fmt.Sprintf("a manager with a quorum (%v)", err)}
		}
		own, _ := Read[info](f, o.info()) // the engine of a node that is removed may be down
		return patient(next(f, own, all), t)
	}
	return c
}

// patient lets a refusal fail a call only if it lasts. The managers also refuse a request when the
// object has changed since it was read, as nodes do all the time, and during an election.
func patient(m steps.Move, t steps.Turn) steps.Move {
	if m.Send != nil && (!t.Stalled || t.Sent > 0) {
		m.Send, m.Try = nil, m.Send
	}
	return m
}

// onNode is call for a change of the node itself, which must be listed.
func (o operator) onNode(what string, next func(own info, me node) steps.Move) steps.Call {
	return o.call(what, func(_ plan.Facts, own info, all nodes) steps.Move {
		me, listed := all.of(o.Node, own)
		if !listed {
			return steps.Move{State: "the managers don't list the node"}
		}
		return next(own, me)
	})
}

// onEngine returns a call that sends one request to the node's engine, until done holds.
func (o operator) onEngine(what string, done func(info) bool, build steps.Builder, watch ...plan.Query) steps.Call {
	reached := func(f plan.Facts) (bool, string) {
		own, err := Read[info](f, o.info())
		if err != nil {
			return false, err.Error()
		}
		return done(own), cmp.Or(own.Swarm.Error, "the node is "+own.state())
	}
	return steps.Call{What: what, Watch: append(watch, o.info()), Next: steps.Ensure(reached, build),
		Timeout: callTimeout}
}

func isActive(own info) bool { return own.state() == active }

// addresses are the fields that init and join have in common.
func (o operator) addresses() map[string]any {
	listen := "0.0.0.0"
	if net.ParseIP(o.Address).To4() == nil {
		listen = "::"
	}
	return map[string]any{"ListenAddr": net.JoinHostPort(listen, managerPort), "AdvertiseAddr": o.Address,
		"Availability": o.availability()}
}

func (o operator) create() steps.Call {
	body := o.addresses()
	body["DefaultAddrPool"], body["SubnetSize"] = o.Swarm.newPool(), cmp.Or(o.Swarm.rules.subnetSize, 24)
	body["Spec"] = map[string]any{"Labels": map[string]string{OwnerLabel: o.Swarm.Owner}}
	return o.onEngine("create the swarm", isActive, o.toEngine("/swarm/init", body).Always)
}

// join makes the node a worker. The engine tries only the first address that it is given.
func (o operator) join() steps.Call {
	tokens := Get(o.api, "/swarm")
	c := o.onEngine("join the swarm", isActive, func(f plan.Facts) (steps.Ask, string) {
		swarm, err := Read[struct{ JoinTokens struct{ Worker string } }](f, tokens)
		all, _ := Read[nodes](f, o.nodes())
		leader, found := all.find(node.leads)
		if err != nil || !found {
			return steps.Ask{}, fmt.Sprintf("a manager with a quorum (%v)", err)
		}
		if own, _ := Read[info](f, o.info()); own.state() != inactive { // a join goes on after its answer
			return steps.Ask{}, "the end of an earlier attempt: " + cmp.Or(own.Swarm.Error, own.state())
		}
		body := o.addresses()
		body["JoinToken"], body["RemoteAddrs"] = swarm.JoinTokens.Worker, []string{leader.ManagerStatus.Addr}
		return *o.toEngine("/swarm/join", body), ""
	}, tokens, o.nodes())
	c.Hint = "The node must reach port " + managerPort + " of the managers: run clusterform doctor"
	return c
}

type unlockKey struct{ UnlockKey string }

// unlock takes the key from another manager, or else from the configuration.
func (o operator) unlock(others bool) steps.Call {
	key, watch := Get(o.api, "/swarm/unlockkey"), []plan.Query(nil)
	if others {
		watch = append(watch, key)
	}
	unlocked := func(own info) bool { return own.state() != locked }
	c := o.onEngine("unlock the manager", unlocked, func(f plan.Facts) (steps.Ask, string) {
		told, _ := Read[unlockKey](f, key)
		if told.UnlockKey = cmp.Or(told.UnlockKey, o.Swarm.rules.unlockKey.Reveal()); told.UnlockKey == "" {
			return steps.Ask{}, "the unlock key, which no other manager tells"
		}
		return *o.toEngine("/swarm/unlock", told), ""
	}, watch...)
	c.Hint = "Set unlock_key, or run docker swarm unlock on the host. If the key was rotated while the manager " +
		"was down, give that command the earlier key"
	return c
}

// checkKey fails before a manager restarts if the declared key wouldn't unlock it.
func (o operator) checkKey() steps.Call {
	key := Get(o.api, "/swarm/unlockkey")
	return o.call("check the unlock key", func(f plan.Facts, _ info, _ nodes) steps.Move {
		told, err := Read[unlockKey](f, key)
		if err == nil && told.UnlockKey != o.Swarm.rules.unlockKey.Reveal() {
			return steps.Move{Fail: "unlock_key isn't the key of this swarm, so the manager would stay locked. " +
				"To print the key, run on the manager: docker swarm unlock-key"}
		}
		return steps.Move{Done: err == nil, State: fmt.Sprint(err)}
	}, key)
}

func (o operator) leave(force bool) steps.Call {
	left := func(own info) bool { return own.state() == inactive }
	return o.onEngine("leave the swarm", left, o.toEngine(fmt.Sprintf("/swarm/leave?force=%t", force), nil).Always)
}

// configure gives the node its availability and labels, and removes the labels in drop.
func (o operator) configure(drop []string) steps.Call {
	return o.onNode("set the labels and the availability of the node", func(_ info, me node) steps.Move {
		if len(o.differences(me, drop)) == 0 && me.Spec.Labels[hostLabel] == o.Node.Name {
			return steps.Move{Done: true}
		}
		return steps.Move{Send: o.update(me, func(spec *nodeSpec) {
			for _, name := range drop {
				delete(spec.Labels, name)
			}
			maps.Copy(spec.Labels, o.Labels)
			spec.Labels[hostLabel], spec.Availability = o.Node.Name, o.availability()
		})}
	})
}

// reopen gives the node only its availability. Its own change sets the labels, and records them in the ledger.
func (o operator) reopen() steps.Call {
	o.Labels = nil
	c := o.configure(nil)
	c.What = "set the availability of the node"
	return c
}

func (o operator) setRole(me node, role string) steps.Move {
	if me.Spec.Role == role {
		return steps.Move{State: "the node is changing its role"}
	}
	return steps.Move{Send: o.update(me, func(spec *nodeSpec) { spec.Role = role })}
}

func (o operator) promote() steps.Call {
	c := o.onNode("promote the node to a manager", func(own info, me node) steps.Move {
		if me.reachable() && own.Swarm.ControlAvailable {
			return steps.Move{Done: true}
		}
		return o.setRole(me, roleManager)
	})
	c.Mutex, c.Hint = o.Swarm.managersGroup(), "The managers must reach its port "+managerPort+": run clusterform doctor"
	return c
}

// demote takes the node's vote; the managers refuse that if it would cost the quorum. With
// exceptLast, the last manager keeps its role.
func (o operator) demote(exceptLast bool) steps.Call {
	c := o.call("demote the manager", func(_ plan.Facts, own info, all nodes) steps.Move {
		me, _ := all.of(o.Node, own)
		voters, _ := all.votes()
		if !me.votes() && me.Spec.Role != roleManager && !own.Swarm.ControlAvailable ||
			exceptLast && voters == 1 && me.votes() {
			return steps.Move{Done: true}
		}
		return o.setRole(me, roleWorker)
	})
	c.Mutex = o.Swarm.managersGroup()
	return c
}

// remove deletes the nodes that the host was: the one with this id, and others once they are down.
func (o operator) remove(id string) steps.Call {
	c := o.call("remove the old node of "+o.Node.Name, func(_ plan.Facts, own info, all nodes) steps.Move {
		old, found := all.find(func(n node) bool { return n.ID == id || o.was(n) && n.ID != own.Swarm.NodeID })
		switch {
		case !found:
			return steps.Move{Done: true}
		case old.ready() && old.ID != id:
			return steps.Move{State: "the managers still list it as ready"}
		case old.votes(): // after a forced recovery, old managers have no vote and can't be demoted
			return o.setRole(old, roleWorker)
		}
		q := Delete(o.api, "/nodes/"+old.ID+"?force=true")
		return steps.Move{Send: &q}
	})
	c.Mutex = o.Swarm.managersGroup()
	return c
}

// awaitSpare holds a manager back until the others have a quorum without it.
func (o operator) awaitSpare() steps.Call {
	return o.call("have a quorum without this manager", func(_ plan.Facts, own info, all nodes) steps.Move {
		me, _ := all.of(o.Node, own)
		voters, reachable := all.votes()
		return steps.Move{Done: !me.reachable() || rolling.CanSpare(voters, reachable),
			State: fmt.Sprintf("%d of %d managers are reachable", reachable, voters)}
	})
}

// optional lets a call succeed after a short time, whatever it has reached.
func optional(c steps.Call) steps.Call {
	next := c.Next
	c.Timeout, c.Retry = 20*time.Second, 0
	c.Next = func(f plan.Facts, t steps.Turn) steps.Move {
		m := next(f, t)
		m.Done = m.Done || t.Expired
		return m
	}
	return c
}
