package rolling

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/providers"
)

// Vote is a member of a quorum whose size changes when members join and leave, as with Raft.
type Vote struct{ Votes, Reachable, Leaving, Restarts bool }

// Voters orders the members of such a quorum so that the number of reachable ones rises first and falls last.
// Members that are down come back, dead ones leave, new ones join, then the others restart, and living ones leave.
// A leader is the last of its kind.
func Voters(all []Server) Batches {
	of := Sort(all)
	living := providers.Filter(of.Leaving, func(s Server) bool { return s.Serving })
	dead := providers.Filter(of.Leaving, func(s Server) bool { return !s.Serving })
	var b Batches
	b.Together(of.Down) // they may need each other for a quorum
	b.OneByOne(slices.Concat(dead, of.New, LeaderLast(of.Serving), LeaderLast(living)))
	return b
}

// CanSpare reports whether a reachable member may restart. One or two members tolerate no loss: a restart
// interrupts them in any order.
func CanSpare(voters, reachable int) bool { return reachable > Quorum(voters) || reachable == voters }

// Prove counts the votes through the batches. It returns the first member whose step would cost the quorum, "" for
// none, and how many are reachable before it: "2 of 3". The simulation knows only declared hosts and one size, but
// the quorum changes with every step, and members that nobody declares vote too.
func (b Batches) Prove(voters, reachable int, members map[string]Vote) (lane, before string) {
	for _, lane := range slices.Concat(b...) {
		m, before := members[lane], fmt.Sprintf("%d of %d", reachable, voters)
		safe := !m.Reachable || m.Leaving || !m.Restarts || CanSpare(voters, reachable)
		if m.Votes {
			voters--
		}
		if m.Reachable {
			reachable--
		}
		if !m.Leaving {
			voters, reachable = voters+1, reachable+1
		}
		if !safe || reachable < Quorum(voters) {
			return lane, before
		}
	}
	return "", ""
}
