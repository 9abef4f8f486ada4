package app

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// Only the ledger knows where a workload comes from. If its block changes its platform before the first apply, or
// together with its label, the plan sees a new workload, and the old one keeps running.

var namesakeRuns = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowInUse,
	When: "A new app or job has the name of one that runs on Mesos without a block, so both will run. That " +
		"happens if a block changes its platform before its first apply, or together with its label.",
	Unless:    "None for an app without a `marathon` block.",
	Unchecked: "pods, and platforms that don't answer"}

// namesakes finds the workloads on such platforms that have the name of a new one.
type namesakes struct{ managed }

// mayHaveMoved reports whether a new workload replaces none, and is on a platform that workloads move to.
func (m managed) mayHaveMoved(in plan.Input) bool {
	return len(in.Predecessors) == 0 && m.Written != nil && m.Written.Move == nil && !m.Written.OnMesos()
}

// Effects implements plan.Guard.
func (n namesakes) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	d := n.Written
	for _, k := range d.Kinds.Of(n.kind) {
		catalogs := q.Once("catalogs of "+k.Block, func() map[string]Catalog { return k.catalogs(d.In.World) })
		for _, address := range slices.Sorted(maps.Keys(catalogs)) {
			old := catalogs[address].Named(d.name())
			if removes(q, claimID(address, old.Name())) || !n.runs(q, k, catalogs[address], old) {
				continue
			}
			e := namesakeRuns.On(fmt.Sprintf("the %s %s on %s", n.kind, old.Name(), address),
				"this block has never been applied there, so this isn't a move, and both will run",
				"To move it, first apply the block with platform = "+address+".")
			if !n.likelyFrom(k) {
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return effects
}

// likelyFrom reports whether a namesake on a kind of platform is probably the same workload.
func (n namesakes) likelyFrom(k Kind) bool { return n.kind == Jobs || Sets(n.Written.In.Body, k.Block) }

// catalogs returns the declared platforms of a kind by their addresses.
func (k Kind) catalogs(world *providers.World) map[string]Catalog {
	found := map[string]Catalog{}
	for address, handle := range world.Handles {
		if c, is := k.Of(handle).(Catalog); is {
			found[address] = c
		}
	}
	return found
}

// name returns that of an accepted block, before its platform adapts it.
func (d *Declaration) name() string {
	t, _ := d.Translate(d.from())
	if name, _ := t.In.Body.Attrs["name"].Value.Unmark(); !name.IsNull() && name.Type() == cty.String {
		return name.AsString()
	}
	return DefaultName(&d.In)
}

func (n namesakes) runs(q *plan.Inquiry, k Kind, c Catalog, old Workload) bool {
	hosts, _ := c.Reach()
	reachable := slices.IndexFunc(hosts, func(host string) bool { return slices.Contains(q.Hosts, host) })
	lane := hosts[max(0, reachable)]
	f, _ := q.AskBeyond(lane, old.Queries()...)
	s := old.Compare(plan.Input{Facts: f, Lanes: q.Known})
	if s.Unread != "" && n.likelyFrom(k) {
		q.Reject(lane, old.Queries()[0])
	}
	return s.Exists && !s.Declared && !n.Foreign(s) && (n.kind == Jobs || s.Instances > 0)
}

// removes reports whether the plan deletes the workload with the id of a claim.
func removes(q *plan.Inquiry, id string) bool {
	return slices.ContainsFunc(q.Planned, func(p plan.Planned) bool {
		return p.Change.Action == plan.Delete && p.Spec.Claim().ID == id
	})
}
