// Package rolling holds what ensembles and groups of masters have in common when
// their members are changed one after the other: how many a majority is, what a
// member is at the start of a rollout, and lists of members cut into batches.
//
// Policy orders members that work independently, such as agents. The order of a quorum is in the
// package that knows the reason: ZooKeeper wants new servers before the others learn of them,
// masters want them last. It must not import any other provider.
package rolling

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Quorum is the smallest majority of n.
func Quorum(n int) int { return n/2 + 1 }

// Need is how many of n members must serve while one of them is changed. Groups of one or two
// tolerate no loss: a restart interrupts them for a moment in any order.
func Need(n int) int {
	if n < 3 {
		return 0
	}
	return Quorum(n)
}

// Server is a member of a group, as far as the order of a rollout depends on it.
type Server struct {
	Lane    string
	Serving bool
	Leads   bool
	// Data says that it has the data on which the group has agreed. A member without data is
	// new.
	Data bool
	// Lost says that it is unreachable. It counts as a member with data that is down.
	Lost     bool
	Changing bool
	Leaving  bool
	// Moves: its change moves tasks to others.
	Moves bool
	// Tasks and Suspect are those of rollout.Host.
	Tasks   int
	Suspect bool
}

// Of copies what the plan knows of a member. The caller sets Leads, Data and Lost from the
// member's facts.
func Of(m plan.Member) Server {
	return Server{Lane: m.Lane, Serving: m.Serving, Changing: m.Changing, Leaving: m.Leaving, Moves: m.Moves,
		Tasks: m.Tasks, Suspect: m.Suspect}
}

// Roles are the members of a group by their role in a rollout. Every member is in one list, in
// the order it was given.
type Roles struct {
	Serving []Server
	Down    []Server // with data
	Lost    []Server
	New     []Server // not serving, without data
	Leaving []Server // whatever else they are
}

// Sort finds the role of every member.
func Sort(all []Server) Roles {
	var r Roles
	for _, s := range all {
		list := &r.New
		switch {
		case s.Leaving:
			list = &r.Leaving
		case s.Serving:
			list = &r.Serving
		case s.Lost:
			list = &r.Lost
		case s.Data:
			list = &r.Down
		}
		*list = append(*list, s)
	}
	return r
}

// Stay is the number of members after the rollout.
func (r Roles) Stay() int { return r.Old() + len(r.New) }

// Old is the number of remaining members that aren't new.
func (r Roles) Old() int { return len(r.Serving) + len(r.Down) + len(r.Lost) }

// HasLeader reports whether one of the members leads.
func HasLeader(list []Server) bool {
	return slices.ContainsFunc(list, func(s Server) bool { return s.Leads })
}

// Leader returns the lane of the server that leads, "" for none.
func Leader(list []Server) string {
	if at := slices.IndexFunc(list, func(s Server) bool { return s.Leads }); at >= 0 {
		return list[at].Lane
	}
	return ""
}

// LeaderLast moves the leader behind the others: if it changed earlier, a member that has yet
// to change could take over.
func LeaderLast(list []Server) []Server {
	out := slices.Clone(list)
	slices.SortStableFunc(out, func(a, b Server) int {
		switch {
		case a.Leads == b.Leads:
			return 0
		case a.Leads:
			return 1
		}
		return -1
	})
	return out
}

// Batches are lanes in the order they are worked on. Members that do not change
// take no place in it.
type Batches [][]string

// Together adds members as one batch.
func (b *Batches) Together(list []Server) {
	var lanes []string
	for _, s := range list {
		if s.Changing {
			lanes = append(lanes, s.Lane)
		}
	}
	if len(lanes) > 0 {
		*b = append(*b, lanes)
	}
}

// OneByOne adds each member as a batch of its own.
func (b *Batches) OneByOne(list []Server) { b.AtMost(1, list) }

// AtMost adds members in batches of n, and fewer in the last.
func (b *Batches) AtMost(n int, list []Server) {
	for part := range slices.Chunk(list, n) {
		b.Together(part)
	}
}
