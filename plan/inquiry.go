package plan

import (
	"fmt"
	"maps"
	"slices"
)

// Ident identifies something that uses or is used. Kind and ID are those of its claim, if it
// has one. Lane is "" for something that isn't on a host, such as an app.
type Ident struct{ Lane, Kind, ID string }

// Tasks stands for all tasks on a host.
func Tasks(lane string) Ident { return Ident{Lane: lane, Kind: "tasks"} }

// End is something that a change stops, removes or deletes.
type End struct {
	Kind, ID string
	// Shared: it isn't on the lane of the change, but in an API.
	Shared bool
	// Users finds its users; nil if the change itself takes care of them.
	Users UserFinder
}

// UserFinder finds the users of one thing. It is a value and performs no I/O.
type UserFinder interface {
	// Find returns the users, or says why they are unknown. If it asks the Inquiry for facts
	// that weren't read yet, its result is dropped, and it is called again once they are.
	Find(q *Inquiry, lane string) (users []User, unknown string)
}

// Retainer is a spec that uses objects of an API without referring to their blocks, as a proxy uses apps.
// The removal of an object that it retains waits for its change. The facts are those of its own lane,
// and empty if that couldn't be read.
type Retainer interface {
	Retains(Claim, Facts) bool
}

// PastRetainer is a Retainer that goes back. Retained reports whether its past state uses an object.
type PastRetainer interface {
	Retained(Claim, Facts) bool
}

// User is something that depends on what a change ends.
type User struct {
	Name string // for people: "the service mesos-master on m1"
	// Host is the lane that it runs on, "" if that isn't one of the configuration's hosts.
	Host string
	// Is lists what it is, or is a part of. It doesn't count if the plan ends one of these.
	Is []Ident
	// UntilRestart: it also doesn't count if the plan restarts one of them.
	UntilRestart bool
}

// Inquiry gives a Guard or a UserFinder the facts of all lanes.
type Inquiry struct {
	Name  string   // of the configuration
	Hosts []string // those that could be read, sorted
	// Declared are the resources of the configuration, also those that the plan destroys.
	Declared []*Resource
	// Planned are the changes of the plan.
	Planned []Planned
	// Rollback says that the plan undoes a rollout, and with it some of what is declared.
	Rollback bool
	// Destroy says that the user asked to remove what is declared.
	Destroy bool
	// Known are the facts by lane. Ended is what the plan stops, removes or deletes, and Removed has
	// the keys of the resources that it removes.
	Known   map[string]Facts
	Ended   map[Ident]bool
	Removed map[string]bool
	// Missing collects what Ask finds no answer to.
	Missing Missing
	// Beyond has the lanes that are read for AskBeyond.
	Beyond map[string]bool
	// Notes and Refusal are what guards have said about the change that is being judged.
	Notes   []string
	Refusal *Refusal

	memo map[string]memo
	// vain has the lanes that were asked in vain within Unanswered, late those with an answer that timed out.
	vain, late map[string]bool
}

// memo is a result of Once, with the lanes that it has asked in vain.
type memo struct {
	value any
	vain  []string
}

// Expirer is a fact that may only say that its query took too long.
type Expirer interface{ TimedOut() bool }

// Ask is like Input.Ask. An answer that has timed out is among the facts, but its query counts as asked in vain.
func (q *Inquiry) Ask(lane string, qs ...Query) (Facts, bool) {
	f, all := q.Known[lane], true
	for _, x := range qs {
		fact, known := f[x.Key()]
		if !known {
			all = false
			q.Reject(lane, x)
		} else if e, expires := fact.(Expirer); expires && e.TimedOut() {
			mark(&q.late, lane)
			mark(&q.vain, lane)
		}
	}
	return f, all
}

// AskBeyond is like Ask, and also reads a host that -limit or -target leaves out. That host may be
// down without failing the plan.
func (q *Inquiry) AskBeyond(lane string, qs ...Query) (Facts, bool) {
	mark(&q.Beyond, lane)
	return q.Ask(lane, qs...)
}

// Reject records that a finder can't use the answer to a query, as if there were none.
func (q *Inquiry) Reject(lane string, x Query) {
	q.Missing.Add(lane, x)
	mark(&q.vain, lane)
}

// TimedOut reports whether a finder has asked for an answer of a lane that timed out.
func (q *Inquiry) TimedOut(lane string) bool { return q.late[lane] }

// Unanswered calls find, and returns the sorted lanes that it has asked in vain.
func (q *Inquiry) Unanswered(find func()) []string {
	earlier := q.vain
	q.vain = nil
	find()
	own := slices.Sorted(maps.Keys(q.vain))
	q.vain = earlier
	mark(&q.vain, own...)
	return own
}

func mark(set *map[string]bool, lanes ...string) {
	for _, lane := range lanes {
		if *set == nil {
			*set = map[string]bool{}
		}
		(*set)[lane] = true
	}
}

// Transitions returns those of the planned changes that have the type T.
func (q *Inquiry) Transitions[T any]() []T {
	var all []T
	for _, planned := range q.Planned {
		if transition, is := planned.Change.Transition.(T); is {
			all = append(all, transition)
		}
	}
	return all
}

// PlannedOn returns those of Planned that are on a lane.
func (q *Inquiry) PlannedOn(lane string) []Planned {
	return onLane(q, "planned by lane", q.Planned, lane, func(p Planned) string { return p.Lane })
}

// DeclaredOn returns those of Declared that are on a lane.
func (q *Inquiry) DeclaredOn(lane string) []*Resource {
	return onLane(q, "declared by lane", q.Declared, lane, func(r *Resource) string { return r.Lane })
}

func onLane[T any](q *Inquiry, key string, all []T, lane string, laneOf func(T) string) []T {
	return q.Once(key, func() map[string][]T {
		byLane := map[string][]T{}
		for _, x := range all {
			byLane[laneOf(x)] = append(byLane[laneOf(x)], x)
		}
		return byLane
	})[lane]
}

// Ends reports whether the plan stops, removes or deletes something.
func (q *Inquiry) Ends(id Ident) bool { return q.Ended[id] }

// Destroys reports whether the plan destroys a declared resource.
func (q *Inquiry) Destroys(r *Resource) bool { return q.Removed[r.Key()] }

// Owned adds to the name of a user which other configuration it is labelled for, if any.
func (q *Inquiry) Owned(name, owner string) string {
	if owner == "" || owner == q.Name {
		return name
	}
	return fmt.Sprintf("%s of the configuration %q", name, owner)
}

// Once computes a value from the facts once for all finders that ask with this key. Each of them misses the answers
// that compute has missed.
func (q *Inquiry) Once[T any](key string, compute func() T) T {
	if q.memo == nil {
		q.memo = map[string]memo{}
	}
	m, done := q.memo[key]
	if !done {
		m.vain = q.Unanswered(func() { m.value = compute() })
		q.memo[key] = m
	}
	mark(&q.vain, m.vain...)
	return m.value.(T)
}
