package swarm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// settings is the spec of the swarm as a whole. The managers' own resources read its facts.
type settings struct{ Swarm *Swarm }

func (settings) Queries() []plan.Query { return nil }

// Claim implements plan.Spec. Nothing is removed; the ledger only tells drift from a change.
func (s settings) Claim() plan.Claim {
	return plan.Claim{Kind: "swarm-settings", ID: s.Swarm.Name, Shared: true}
}

func (s settings) Digest() string {
	return fmt.Sprint(s.Swarm.rules.autolock.Set, s.Swarm.rules.autolock.V)
}

var autolockEnds = plan.Rule{Kind: plan.Exposes,
	When: "`autolock` is switched off, so the managers store their keys unencrypted."}

func (s settings) Diff(in plan.Input) plan.Change {
	v, r := s.Swarm.view(in.Lanes), s.Swarm.rules
	have, size := v.cluster, cmp.Or(r.subnetSize, 24)
	locks := have.Spec.EncryptionConfig.AutoLockManagers
	switch {
	case s.Swarm.lost(v):
		return plan.Unsafef("The swarm has lost its quorum: its tasks keep running, but nothing can change, and tasks "+
			"that end aren't replaced. %s", wayBack(v)).Change()
	case have.ID != "" && len(r.pool) > 0 && (!slices.Equal(r.pool, have.DefaultAddrPool) || size != have.SubnetSize):
		return plan.Impossiblef("The swarm was created with the address pool %s and subnets of /%d, and Docker can't "+
			"change that. Declare these values, or give each network a subnet.",
			strings.Join(have.DefaultAddrPool, ", "), have.SubnetSize).Change()
	case in.Lanes == nil, !r.autolock.Set, r.autolock.V == locks, have.ID == "" && len(v.members) > 0:
		return plan.NoChange()
	}
	c := plan.Change{Action: plan.Update, Ops: []plan.Operation{setAutolock(v.api, r.autolock.V)}, Cluster: have.ID,
		Deltas: []plan.Delta{{Field: "autolock", Before: fmt.Sprint(locks), After: fmt.Sprint(r.autolock.V)}}}
	if r.autolock.V {
		c.Notes = []string{"after this apply, run docker swarm unlock-key on a manager, and store the key. " +
			"Without it, the swarm is lost if all managers restart"}
	} else {
		c.Effects = []plan.Effect{autolockEnds.On("the keys of the managers",
			"without autolock, they are on their disks unencrypted", "")}
	}
	return c
}

// setAutolock sends the whole spec, because the engine resets the fields that are left out.
func setAutolock(api steps.API, on bool) steps.Call {
	get := Get(api, "/swarm")
	next := func(f plan.Facts, t steps.Turn) steps.Move {
		have, _ := Read[cluster](f, get)
		whole, err := Read[struct {
			Version version
			Spec    map[string]json.RawMessage
		}](f, get)
		if err != nil || whole.Spec == nil {
			return steps.Move{Needs: fmt.Sprintf("a manager with a quorum (%v)", err)}
		}
		if have.Spec.EncryptionConfig.AutoLockManagers == on {
			return steps.Move{Done: true}
		}
		whole.Spec["EncryptionConfig"] = fmt.Appendf(nil, `{"AutoLockManagers":%t}`, on)
		q := Post(api, fmt.Sprintf("/swarm/update?version=%d", whole.Version.Index), whole.Spec)
		return patient(steps.Move{Send: &q}, t)
	}
	return steps.Call{What: fmt.Sprintf("set autolock to %t", on), Watch: []plan.Query{get}, Next: next,
		Timeout: callTimeout, Retry: refusalLasts}
}

// recovery makes the one declared manager the only one, if the quorum is lost.
type recovery struct{ Swarm *Swarm }

func (r recovery) Queries() []plan.Query { return append(r.Swarm.ask(true), encrypted) }
func (recovery) Claim() plan.Claim       { return plan.Claim{} }

func (r recovery) Diff(in plan.Input) plan.Change {
	if !r.Swarm.recovers(r.Swarm.view(in.Lanes)) {
		return plan.NoChange()
	}
	// The engine would start the node again without its key, and fail (Docker 20.10).
	if key, _ := encrypted.In(in.Facts); key.Status == 0 {
		return plan.Unsafe("Docker can't force a new cluster on a manager with autolock, and the attempt would stop " +
			"this manager too. Bring the other managers back.").Change()
	}
	o := operator{member{r.Swarm, r.Swarm.Nodes[0]}, r.Swarm.API()}
	own, _ := r.Swarm.engine(o.Node.Name, in.Facts)
	o.Address = cmp.Or(own.Swarm.NodeAddr, o.Address)
	return plan.Change{Action: plan.Replace, Risk: plan.Risk{Level: plan.Irreversible},
		Cluster: r.Swarm.clusterOf(o.Node.Name, in.Facts),
		Why:     []string{"the quorum is lost, and force_new_cluster is set"},
		Deltas:  []plan.Delta{{Field: "managers", Before: "no quorum", After: o.Node.Name}},
		Notes: []string{"services, secrets and running tasks stay. Changes that " + o.Node.Name + " hasn't received " +
			"are lost. The other managers must never return with their old state"},
		Ops: []plan.Operation{o.force()}}
}

// force makes a manager without a quorum the only one.
func (o operator) force() steps.Call {
	body := o.addresses()
	body["ForceNewCluster"] = true
	delete(body, "Availability")
	leads := func(own info) bool { return own.Swarm.Cluster.ID != "" }
	return o.onEngine("force a new cluster", leads, o.toEngine("/swarm/init", body).Always)
}
