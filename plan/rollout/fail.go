package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// failing collects what one failure stops in a schedule.
type failing struct {
	s       *Schedule
	cause   int // -1 for the state of a group
	queue   []int
	seen    map[int]bool
	skipped []int
	// given are the members that are given up, by group.
	given map[*State]map[string]bool
}

func (s *Schedule) failing(cause int) *failing {
	return &failing{s: s, cause: cause, seen: map[int]bool{cause: true}, given: map[*State]map[string]bool{}}
}

// fail skips what the failure of an item stops, and returns it: everything that depends on the
// item; the remaining work on its member, if the member was serving or the rollout can go on
// without it; and the rest of the rollout, if no more members may fail.
func (s *Schedule) fail(n int) []int {
	f := s.failing(n)
	f.follow(n)
	f.spread()
	for _, c := range s.Groups {
		if c.ToleratesFailures() && !c.stopped {
			f.passOn(c)
		}
	}
	slices.Sort(f.skipped)
	return f.skipped
}

// FailMember records that a member has failed after all its items were done, and returns what that stops: the rest of
// the rollout, if no more members may fail.
func (s *Schedule) FailMember(c *State, lane string) (skipped []int) {
	f := s.failing(-1)
	f.given[c], c.failed[lane] = map[string]bool{lane: true}, true
	delete(c.gone, lane)
	f.spread()
	slices.Sort(f.skipped)
	return f.skipped
}

// Abandon skips everything after a barrier that waits for Resume, and returns it.
func (s *Schedule) Abandon(barrier int) (skipped []int) {
	f := s.failing(-1)
	delete(s.paused, barrier)
	f.after(barrier)
	f.spread()
	slices.Sort(f.skipped)
	return f.skipped
}

// spread follows what was skipped, and stops the rollouts in which no more members may fail.
func (f *failing) spread() {
	for {
		for len(f.queue) > 0 {
			n := f.queue[0]
			f.queue = f.queue[1:]
			f.follow(n)
		}
		for _, c := range f.s.Groups {
			if f.given[c] != nil && !c.stopped && (!c.ToleratesFailures() || c.spent() > *c.Budget) {
				f.stop(c)
			}
		}
		if len(f.queue) == 0 {
			return
		}
	}
}

// stop begins no further serving member of a group, and none of a later batch. Members that
// were begun are finished.
func (f *failing) stop(c *State) {
	c.stopped = true
	for _, b := range c.barriers {
		if f.s.deg[b] > 0 || f.s.paused[b] {
			delete(f.s.paused, b)
			f.after(b)
		}
	}
	for _, m := range c.Members {
		if !c.begun[m.Lane] && c.Serves(m.Lane) {
			f.rest(m)
		}
	}
}

// follow skips what comes after an item that failed or was skipped. If the failure was on the
// item's own member, it gives up that member.
func (f *failing) follow(n int) {
	for _, c := range f.s.groupsOf(n) {
		lane := f.s.Items[n].Lane
		own := f.cause >= 0 && lane == f.s.Items[f.cause].Lane &&
			(c.ToleratesFailures() || n == f.cause && c.Member(lane).Serving)
		if own && !f.given[c][lane] {
			if f.given[c] == nil {
				f.given[c] = map[string]bool{}
			}
			f.given[c][lane] = true
			c.failed[lane] = true
			f.rest(c.Member(lane))
		}
	}
	f.after(n)
}

// rest skips what is left to be done on a member and was not handed out.
func (f *failing) rest(m *Member) {
	for _, n := range m.Items {
		if f.s.todo[n] && !f.s.flying[n] {
			f.skip(n)
		}
	}
}

// after skips what comes after a node. The next batch isn't skipped if the rollout goes on
// without the node's member.
func (f *failing) after(n int) {
	for _, m := range f.s.order.Next(n) {
		m := int(m)
		if c := f.s.between[m]; c != nil && !c.stopped && f.s.in(n, c) &&
			c.ToleratesFailures() && f.given[c][f.s.Items[n].Lane] {
			continue
		}
		f.skip(m)
	}
}

func (f *failing) skip(n int) {
	if f.seen[n] {
		return
	}
	f.seen[n] = true
	f.queue = append(f.queue, n)
	if f.s.Todo(n) {
		f.s.drop(n, f.cause)
		f.skipped = append(f.skipped, n)
	}
}

// passOn lets the next batch begin without the members that were given up.
func (f *failing) passOn(c *State) {
	var free []int
	for _, n := range append(slices.Clone(f.skipped), f.cause) {
		if !f.s.in(n, c) || !f.given[c][f.s.Items[n].Lane] {
			continue
		}
		for _, m := range f.s.order.Next(n) {
			if f.s.between[int(m)] != c {
				continue
			}
			if f.s.deg[m]--; f.s.deg[m] == 0 {
				free = append(free, int(m))
			}
		}
	}
	f.s.release(free)
}

// drop removes an item that will not be worked on.
func (s *Schedule) drop(n, because int) {
	s.todo[n] = false
	s.left--
	s.failedBy[n] = because
	lane := s.Items[n].Lane
	s.setReady(lane, slices.DeleteFunc(s.ready[lane], func(m int) bool { return m == n }))
}

// Refusal lists the items of a group that weren't begun because too few members would serve.
type Refusal struct {
	Group   *State
	Skipped []int
	Why     string
}

// Refuse gives up the members that are held back, when no running work can make room for them
// any more.
func (s *Schedule) Refuse() []Refusal {
	var out []Refusal
	for _, c := range s.Groups {
		waits := slices.ContainsFunc(c.Members, func(m *Member) bool {
			return slices.ContainsFunc(s.ready[m.Lane], func(n int) bool {
				return s.in(n, c) && !s.Items[n].Preinstall && c.holds(m.Lane)
			})
		})
		if !waits {
			continue
		}
		serving := c.count()
		f := s.failing(-1)
		f.stop(c)
		f.spread()
		slices.Sort(f.skipped)
		lanes := map[string]bool{}
		for _, n := range f.skipped {
			if s.in(n, c) {
				lanes[s.Items[n].Lane] = true
			}
		}
		reason := "with one more down, too few would be left"
		if serving-1 >= c.Need {
			reason = "members of a quorum are changed only while all of them serve"
		}
		out = append(out, Refusal{c, f.skipped, fmt.Sprintf("%s: %s, so %d of %d serve, and %s needs %d: %s. Not started: %s.",
			c.Name, c.losses(), serving, c.Size, c.What, c.Need, reason, strings.Join(slices.Sorted(maps.Keys(lanes)), ", "))})
	}
	return out
}
