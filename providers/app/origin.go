package app

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// Copies reports whether the app gets the data of its predecessor.
func (m moving) Copies() bool { return slices.ContainsFunc(m.Volumes, Volume.Copied) }

// fate returns the argument data of the volume that takes the place of a mount.
func (m moving) fate(old Mount) string {
	v, _ := providers.First(m.Volumes, func(v Volume) bool { return v.Is(old) })
	return v.Data.V
}

// settles reports whether the app says what becomes of each persistent volume of its predecessor.
func (m moving) settles(old State) bool {
	return len(old.Mounts) > 0 && !slices.ContainsFunc(old.Mounts, func(x Mount) bool {
		return x.Host == "" && m.fate(x) != CopyData && m.fate(x) != DisposableData
	})
}

// Origin is an app that is being replaced.
type Origin struct {
	Resource
	Lane  string
	State State
}

func (o Origin) String() string { return o.App.Name() + " on " + PlatformOf(o.ID) }

// OriginsOf returns the apps that an app replaces, as their platforms have them.
func OriginsOf(in plan.Input) (origins []Origin) {
	for _, claim := range in.Predecessors {
		if claim.Removal == nil {
			continue
		}
		if old, isApp := claim.Removal.Spec.(Resource); isApp {
			lane := claim.Removal.Lane
			state := old.App.Compare(plan.Input{Facts: in.Lanes[lane], Lanes: in.Lanes})
			origins = append(origins, Origin{Resource: old, Lane: lane, State: state})
		}
	}
	return origins
}

// withData puts the operations that make and fill the volumes of an app before those of its change.
func (r Resource) withData(c plan.Change, in plan.Input, s State) plan.Change {
	if c.Refusal != nil || !s.Asked {
		return c
	}
	if in.Partial && r.mayBeStale(in, s) {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafe("The app may have moved with its data, and this " +
			"plan can't see whether it runs elsewhere. It would then run twice, here with its old data. Apply " +
			"without -target and -limit, when all hosts are reachable.")}
	}
	if silent := r.silentSuccessor(in, s); silent != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The app may have moved to %s with its data, and "+
			"that platform doesn't answer. It would then run twice, here with its old data. Repair %[1]s first.", silent)}
	}
	if r.Copies() {
		c = r.Written.mover.Copy(r, c, in, s)
	}
	if r.Node == nil || !c.IsChange() || s.Exists && (s.Persistent || !s.Replaces) {
		return c
	}
	for _, v := range r.Volumes {
		if v.Size.Set && v.Node.Set {
			c.Ops = slices.Concat(r.App.(Keeper).Provide(v), c.Ops)
		}
	}
	return c
}

// mayBeStale reports whether the app would start where a copy may have left its old data: its block still names the
// node of that copy, or the ledger has forgotten it.
func (r Resource) mayBeStale(in plan.Input, s State) bool {
	_, isSource := r.App.(Source)
	namesNode := slices.ContainsFunc(r.Volumes, func(v Volume) bool { return v.Node.Set })
	return isSource && s.starts() && (namesNode || s.Exists && s.Persistent && in.Owned == nil)
}

// silentSuccessor returns the platform to which a stopped app was being moved, if the change starts the app again and
// that platform doesn't answer.
func (r Resource) silentSuccessor(in plan.Input, s State) string {
	if _, isSource := r.App.(Source); !isSource || !s.Exists || !s.starts() {
		return ""
	}
	for _, other := range OriginsOf(in) {
		if other.State.Unread != "" && !other.State.Abandoned {
			return PlatformOf(other.ID)
		}
	}
	return ""
}

// HasSuccessorWithData reports whether one of the resources has the name of an app, and its volumes on a node of
// another platform. After a copy, that app stays without instances, only to hold the old data.
func HasSuccessorWithData(name string, rs []*plan.Resource) bool {
	return slices.ContainsFunc(rs, func(r *plan.Resource) bool {
		next, isApp := r.Spec.(Resource)
		return isApp && next.formerName() == name
	})
}

// formerName returns the name on Marathon of an app whose data may be a copy from there; "" for other apps.
func (r Resource) formerName() string {
	if r.Node == nil {
		return ""
	}
	return path.Join("/", r.Written.Callee().ID)
}
