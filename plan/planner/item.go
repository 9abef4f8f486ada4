package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Item is one resource with what shall happen to it. A plan has one for each resource, so its flags stand together.
type Item struct {
	*plan.Resource
	// Inherited is the entry that the object of a new resource has under another claim, nil for none.
	Inherited *plan.Entry
	Change    plan.Change
	Entry     plan.Entry // of the ledger, when not New
	// Predecessors are the objects that it replaces; see Input.
	Predecessors []plan.Orphan
	// Replacement is the shared object that replaces a removed one; see Input.Successor.
	Replacement plan.Spec
	// Undeclared are the found settings that the configuration lacks, and that the change keeps.
	Undeclared []plan.FoundSetting
	// Covered is the next value of that field of Entry.
	Covered map[string]bool
	// FinishedBy is, for the hook before a member's turn, the node of the hook after it; 0 for none.
	FinishedBy int

	// Removal: it is no longer declared (or everything is to be destroyed).
	Removal bool
	// Drift: its declaration hasn't changed since it was applied, but the lane differs from it.
	Drift bool
	// New: the ledger has no entry for it yet. With the action None it is adopted.
	New bool
	// Served: the member of its group that it belongs to was serving.
	Served bool
	// Gated: it changes in a Stage.
	Gated bool

	hook          bool // see plan.Hooks
	early         bool // it mends its member before that one's turn
	renews        bool // its diff is repeated when its step begins
	reacts        bool // to changes of its triggers
	gone          bool // the object of a removal doesn't exist any more
	departs       bool // with this removal, its lane leaves a group
	reachesMember bool // it is known to disturb the member of another block
	usersUnread   bool // some of its users are unknown, because a lane is silent

	input  *plan.Input // of its diff, if it changes
	digest string
	// successor is the key of the resource that replaces a removed object: the block still
	// exists, but declares something else now.
	successor string
	// taken are the operations that it took over from the removal of its predecessor.
	taken []plan.Operation
	// silent says by lane why its finders got no answer.
	silent map[string]string
}

// Path is that of the file or directory an item is about, "" for anything else.
func (it *Item) Path() string {
	id := it.Entry.ID
	if it.Spec != nil && !it.Removal {
		id = it.Spec.Claim().ID
	}
	if !strings.HasPrefix(id, "/") {
		return ""
	}
	return id
}

// Object names the object that an item changes. The ledger knows it even if the spec only goes back, or removes it.
func (it *Item) Object() plan.Claim {
	if it.New {
		return it.Spec.Claim()
	}
	return it.Entry.Claim
}

// Input returns that of its diff, nil if it doesn't change.
func (it *Item) Input() *plan.Input { return it.input }

// Successor returns the key of the resource that its block declares instead of a removed object, "" for none.
func (it *Item) Successor() string { return it.successor }

// LeavesObject reports whether an object remains when its claim is forgotten.
func (it *Item) LeavesObject() bool {
	f, _ := it.Spec.(forget)
	return !it.gone && f.why != blockRemoved && f.why != blockChanged
}

// forgetGone also drops something from the ledger when it is to be removed but is already gone.
func (it *Item) forgetGone() {
	if it.Removal && !it.New && it.Change.Action == plan.None && it.Change.Refusal == nil {
		it.Change = plan.Change{Action: plan.Forget, Why: []string{"it is already gone from the host"},
			Notes: it.Change.Notes}
		it.gone = true
	}
}

// forgetOtherCluster keeps a removal from deleting an object that only has the name of the claimed one.
func (it *Item) forgetOtherCluster() {
	if then, now := it.Entry.Cluster(), it.Change.Cluster; it.Removal && plan.OtherCluster(then, now) {
		why := fmt.Sprintf("it was in the cluster %s, and %s answers now, so nothing is removed", then, now)
		it.Spec = forget{it.Entry.Claim, why}
		it.Change = it.Spec.Diff(plan.Input{})
	}
}

// Refusals says why the item's change can't be applied.
func (it *Item) Refusals() diag.List {
	var ds diag.List
	if it.Change.Refusal != nil {
		d := diag.Diagnostic{Summary: "Cannot be applied", Within: it.Within, Host: it.HostName(),
			Subject: it.Source.Ptr(),
			Detail:  fmt.Sprintf("%s on %s: %s", it.Addr, it.Where(), it.Change.Problem())}
		if it.Change.Unsafe() {
			d.Kind, d.Summary = diag.Refused, "Refused as unsafe"
		}
		ds = append(ds, d)
	}
	if it.PreventDestroy && (it.Change.Action == plan.Delete || it.Change.Action == plan.Replace) {
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Removal is prevented", Within: it.Within,
			Host: it.HostName(), Subject: it.Source.Ptr(),
			Detail: fmt.Sprintf("%s on %s would be removed or replaced, but its lifecycle block has prevent_destroy = "+
				"true. Remove that setting to allow it, or undo the change that causes this.", it.Addr, it.Where())})
	}
	return ds
}

// Disturbs reports whether an item takes down the member of a group that it belongs to.
func (it *Item) Disturbs() bool {
	return it.Group != "" && !it.Gate && it.Change.IsChange() && it.Change.Risk.Level >= plan.Restart
}

// Mends reports whether an item brings back a part of a member that has broken since the last apply.
func (it *Item) Mends() bool { return it.Change.Broken && it.Drift && it.Group != "" }

// Row is what the schedule of a rollout must know of an item.
func (it *Item) Row() rollout.Item {
	c := it.Change
	row := rollout.Item{Lane: it.Lane, Groups: it.Groups(), Todo: c.IsChange() ||
		c.Action == plan.Wait, Preinstall: it.Preinstall && c.Action == plan.Create || it.early,
		Gate: it.Gate || it.Return, Return: it.Return, Removal: it.Removal, Disturbs: c.Risk.Level >= plan.Restart,
		Leads: c.Blind || it.hook && it.Return}
	row.Heavy, row.Joint = heavy(c.Ops)
	switch c.Risk.Level {
	case plan.Drains:
		row.Drains = c.Risk.Tasks
	case plan.Kills, plan.Irreversible:
		row.Kills = c.Risk.Tasks
	}
	return row
}

// heavy reports whether any of the operations takes long. If there is only one, joint says with
// which others it can be combined.
func heavy(ops []plan.Operation) (yes bool, joint string) {
	for _, o := range ops {
		switch t := plan.TraitsOf(o); {
		case t.Heavy && yes:
			joint = ""
		case t.Heavy:
			yes, joint = true, t.Joint
		}
	}
	return yes, joint
}

// IsProcess reports whether an item of a member stands for a process: files need no Reverter.
func (it *Item) IsProcess() bool {
	_, ok := it.Spec.(plan.Reverter)
	return ok
}

// IsHook reports whether it is one of plan.Hooks.
func (it *Item) IsHook() bool { return it.hook }

// Renews reports whether the diff must be repeated when the item's step begins.
func (it *Item) Renews() bool { return it.renews }

// Renew repeats the diff of an item that disturbs its member or is blind, with the facts as they are now. It
// returns why the item must not begin, or "".
func (p *Plan) Renew(it *Item) string {
	if it.Change.Fixed {
		return ""
	}
	in := *it.input
	in.Facts, in.Lanes = p.Read.Facts[it.Lane], p.Read.Facts
	if in.Hung != "" { // an earlier step may have been the cure
		in.Hung = p.Rules(it.Group).HealthOf(it.Lane, p.Read.Facts).Hung
	}
	now := it.Compare(in)
	unannounced := p.unannounced(it, now.Effects)
	switch {
	case it.Change.Blind:
		return p.unforeseen(it, now, unannounced)
	case now.Refusal != nil:
		return now.Problem()
	case p.OptionsFor(it.Resource).RefusesKills(now):
		return fmt.Sprintf("it would now end %s; the plan said: %s. Make a new plan to see why",
			plan.CountTasks(now.Risk.Tasks), it.Change.Risk)
	case !now.IsChange():
		it.Change.Ops = it.taken // somebody did the rest meanwhile
	case len(unannounced) > 0:
		return fmt.Sprintf("it now %s, which the plan didn't say. Make a new plan to see why", unannounced[0].Name())
	default:
		now.Effects = it.Change.Effects
		it.Change = now
		it.Change.Ops = append(slices.Clone(now.Ops), it.taken...)
	}
	return ""
}
