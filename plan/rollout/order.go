package rollout

import (
	"cmp"
	"slices"
)

// Host is what decides the turn of a host whose change may harm the members that serve there.
type Host struct {
	Lane string
	// Turn is the batch that the rules of its groups give it. Hosts of different turns never share a batch.
	Turn int
	// Kind is the same for hosts that have the same members, and the same change.
	Kind string
	// Suspect: a change has failed there before.
	Suspect bool
	// Leads is how many groups it leads, and Tasks how many run on it.
	Leads, Tasks int
	Loads        []Load
}

// Load is what a host takes of something that a batch may only have a part of: the members of a group, or the tasks of
// an app. A host that takes more than Room shares it with no other.
type Load struct {
	Of          string
	Takes, Room int
}

// Pace divides hosts into batches, and remembers how many have passed in earlier ones.
type Pace struct{ passed map[class]int }

// class is a set of hosts. A batch has at most one host more of it than have passed before.
type class struct {
	kind string // "" for all
	busy bool   // only those with tasks
}

func (h Host) classes() []class {
	all := []class{{}, {kind: h.Kind}}
	if h.Tasks > 0 {
		all = append(all, class{busy: true}, class{h.Kind, true})
	}
	return all
}

// Batches orders hosts. Of each kind, an idle one goes first, then the one with the fewest tasks. Only then do batches
// grow. Leaders come last.
func (p *Pace) Batches(hosts []Host) (batches [][]Host) {
	if p.passed == nil {
		p.passed = map[class]int{}
	}
	p.passed[class{}], p.passed[class{busy: true}] = 0, 0
	for _, h := range hosts {
		for _, busy := range []bool{false, true} {
			all := class{busy: busy}
			p.passed[all] = max(p.passed[all], p.passed[class{h.Kind, busy}])
		}
	}
	for left := Sorted(hosts); len(left) > 0; {
		var batch []Host
		turn, counts, taken, untried := left[0].Turn, map[class]int{}, map[string]int{}, p.untried(left)
		left = slices.DeleteFunc(left, func(h Host) bool {
			grows := slices.ContainsFunc(h.classes(), func(c class) bool { return counts[c] > p.passed[c] })
			second := untried[h.Kind] && counts[class{kind: h.Kind}] > 0
			if h.Turn != turn || grows || second || !h.fits(taken) {
				return false
			}
			for _, c := range h.classes() {
				counts[c]++
			}
			for _, l := range h.Loads {
				taken[l.Of] += l.Takes
			}
			batch = append(batch, h)
			return true
		})
		for c, n := range counts {
			p.passed[c] += n
		}
		batches = append(batches, batch)
	}
	return batches
}

// untried returns the kinds that have hosts with tasks in the next turn, and none that has passed.
func (p *Pace) untried(left []Host) map[string]bool {
	kinds := map[string]bool{}
	for _, h := range left {
		if h.Turn == left[0].Turn && h.Tasks > 0 && p.passed[class{h.Kind, true}] == 0 {
			kinds[h.Kind] = true
		}
	}
	return kinds
}

func (h Host) fits(taken map[string]int) bool {
	return !slices.ContainsFunc(h.Loads, func(l Load) bool { return taken[l.Of] > 0 && taken[l.Of]+l.Takes > l.Room })
}

// Sorted returns hosts in the order of Batches.
func Sorted(hosts []Host) []Host {
	pilots := map[class]Host{}
	for _, h := range hosts {
		c := class{h.Kind, h.Tasks > 0}
		if first, found := pilots[c]; !found || cmp.Or(h.Leads-first.Leads, h.Tasks-first.Tasks) < 0 {
			pilots[c] = h
		}
	}
	rank := func(h Host) []int {
		switch {
		case h.Suspect:
			return []int{h.Turn}
		case pilots[class{h.Kind, h.Tasks > 0}].Lane == h.Lane:
			return []int{h.Turn, h.Leads, min(h.Tasks, 1)}
		}
		return []int{h.Turn, h.Leads, 2}
	}
	return slices.SortedStableFunc(slices.Values(hosts), func(a, b Host) int { return slices.Compare(rank(a), rank(b)) })
}

// Lanes returns those of some hosts.
func Lanes(hosts []Host) (lanes []string) {
	for _, h := range hosts {
		lanes = append(lanes, h.Lane)
	}
	return lanes
}

// Load returns what a member takes of its group when it restarts. The members that are down have taken their part.
func (g *Group) Load() Load {
	room := g.Spare()
	for _, m := range g.Members {
		if !m.Serving && !m.Leaving {
			room--
		}
	}
	if g.Together {
		room = 1
	}
	return Load{Of: g.Name, Takes: 1, Room: room}
}

// Spares reports whether each group with a member on a lane can do without it, beside those on other lanes.
func (s *Schedule) Spares(lane string, beside []string) bool {
	h, taken := Host{}, map[string]int{}
	for _, c := range s.Groups {
		if c.Member(lane) != nil {
			h.Loads = append(h.Loads, c.Load())
		}
		for _, other := range beside {
			if c.Member(other) != nil {
				taken[c.Name]++
			}
		}
	}
	return h.fits(taken)
}

// LacksMargin reports whether a quorum serves, and would be lost with any further member. One that needs all its
// members never has a margin, so it doesn't count.
func (g *Group) LacksMargin(serves func(*Member) bool) bool {
	serving := 0
	for _, m := range g.Members {
		if serves(m) {
			serving++
		}
	}
	return g.Together && g.Need > 0 && g.Need < g.Size && serving == g.Need
}
