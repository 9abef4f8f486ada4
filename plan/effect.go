package plan

import (
	"reflect"
	"slices"
)

// Effect is what a change does to data, addresses or other people's things, as read from the live
// system. Deltas say what differs from the declaration; effects say what follows from that.
type Effect struct {
	Kind EffectKind `json:"kind"`
	// Object names the thing as its users know it, such as "the volume pgdata" or
	// "http://shop.example.com/api". It identifies the effect, so it has no sizes or counts.
	Object string `json:"object"`
	// Detail is a phrase with more: the contents, the reason, the new place.
	Detail string `json:"detail,omitempty"`
	// Contents identify what goes with the object, such as the entries of a directory. A plan that is
	// applied later must have shown them all, so leave out what comes and goes by itself. If it is nil
	// rather than empty, the plan shows the object with whatever it holds.
	Contents []string `json:"contents,omitzero"`
	// Needs is the one of Dangers that the run must allow. It is "" if nothing is lost, or if the
	// user asked for exactly this.
	Needs string `json:"needs,omitempty"`
	// Remedy is a sentence that says how to avoid an effect that needs consent.
	Remedy string `json:"-"`
	// Unread says why the facts are missing that would confirm the effect; "" if it was seen.
	Unread string `json:"-"`
	// Owner is the Words.Name of the app whose data the object is, if Object doesn't say that.
	Owner string `json:"-"`
	// OnlyTransient: it is about nothing but logs, caches, temporary files, and what a configuration can make again.
	OnlyTransient bool `json:"-"`
	// InEdits: the overview has it among the edits, so it shows no effect.
	InEdits bool `json:"-"`
	// FollowsTask: a rollout may move the task that it is about to a host whose turn comes later. It
	// counts as announced there if the plan has it on any host.
	FollowsTask bool `json:"-"`
}

// EffectKind is the verb of an effect. A verb that only one package needs is a constant beside its Rule.
type EffectKind string

const (
	Deletes      EffectKind = "deletes"       // data or an object is gone permanently
	LeavesBehind EffectKind = "leaves behind" // data stays where it is, and its user goes on without it
	SetsAside    EffectKind = "sets aside"    // data moves to the place that Detail names
	Copies       EffectKind = "copies"        // data gets a copy at the place that Detail names
	Shares       EffectKind = "shares"        // data gets a second writer
	Drops        EffectKind = "drops"         // a setting that the configuration lacks no longer applies
	Keeps        EffectKind = "keeps"         // a setting still applies, although its declaration has changed
	Opens        EffectKind = "opens"         // an address begins to answer, or admits further clients
	Closes       EffectKind = "closes"        // an address no longer answers
	Exposes      EffectKind = "exposes"       // an address loses the protection that Detail names
	Protects     EffectKind = "protects"      // an address gets the protection that Detail names
	Breaks       EffectKind = "breaks"        // an object refers to something that is no longer there
	TakesOver    EffectKind = "takes over"    // an object of another tool or configuration becomes ours
	Stops        EffectKind = "stops"         // an app or a job ends
	Starts       EffectKind = "starts"        // an app or a job that had ended runs again
	Restarts     EffectKind = "restarts"      // an app's tasks are replaced
	WaitsFor     EffectKind = "waits for"     // an app holds up a drain
)

// Name identifies the effect among those of its change.
func (e Effect) Name() string { return string(e.Kind) + " " + e.Object }

// Equal reports whether two effects are the same in all fields.
func (e Effect) Equal(other Effect) bool {
	return e.Object == other.Object && reflect.DeepEqual(e, other)
}

func (e Effect) String() string {
	if e.Detail == "" {
		return e.Name()
	}
	return e.Name() + ": " + e.Detail
}

// JointEffects is like a Guard, for effects that no change has alone: what a proxy serves follows
// from its settings, its routes and the labels of apps. It returns them by keys of Inquiry.Planned.
type JointEffects func(*Inquiry) map[string][]Effect

// Planned is a change that a plan makes.
type Planned struct {
	*Resource
	Change Change
	// Predecessors are as in Input. Replaced says that it removes a predecessor.
	Predecessors []Orphan
	Replaced     bool
}

// Unannounced returns the effects that need consent now, and didn't in the plan that was shown.
func Unannounced(shown, now []Effect) []Effect {
	harmless := func(e Effect) bool { return e.Needs == "" }
	return Unshown(slices.DeleteFunc(slices.Clone(shown), harmless), slices.DeleteFunc(slices.Clone(now), harmless))
}

// Unshown returns the effects that a plan didn't show. Each new content of an object that it showed is
// an effect of its own.
func Unshown(shown, now []Effect) []Effect {
	type content struct{ effect, name string }
	named, whole, listed := map[string]bool{}, map[string]bool{}, map[content]bool{}
	for _, e := range shown {
		named[e.Name()] = true
		whole[e.Name()] = whole[e.Name()] || e.Contents == nil
		for _, name := range e.Contents {
			listed[content{e.Name(), name}] = true
		}
	}
	var out []Effect
	for _, e := range now {
		switch {
		case !named[e.Name()]:
			out = append(out, e)
		case !whole[e.Name()]:
			for _, name := range e.Contents {
				if !listed[content{e.Name(), name}] {
					out = append(out, Effect{Kind: e.Kind, Object: name + " in " + e.Object, Needs: e.Needs})
				}
			}
		}
	}
	return out
}
