package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// State is a group while a schedule runs: which members were begun, which are done and serve
// again, which failed. While none has failed it holds none back, because the simulation proved
// the order.
type State struct {
	*Group
	open   map[string]int  // by lane: items not ended yet
	begun  map[string]bool // lanes where work that may disturb was handed out
	failed map[string]bool // lanes that failed in this run
	gone   map[string]bool // lanes that were looked at and do not serve as they should
	// stopped: too many members failed, and no member that serves is begun any more.
	stopped bool
	// bound: at some moment, as many members served as are needed. From then on, the rollout
	// never leaves fewer.
	bound bool
	// most is the most members that can serve: those that did at first, and those whose items have all ended.
	most int
	told int // failures that a message has told of
}

func newState(g *Group) *State {
	c := &State{Group: g, open: map[string]int{}, begun: map[string]bool{}, failed: map[string]bool{}, gone: map[string]bool{}}
	for _, m := range g.Members {
		c.open[m.Lane] = len(m.Items)
	}
	c.most = c.count()
	c.bound = c.most >= c.Need
	return c
}

// Serves reports whether a member counts as serving now. A member that failed doesn't, even if
// it was restored: it stays out of service.
func (c *State) Serves(lane string) bool {
	m := c.Member(lane)
	switch {
	case m == nil || c.failed[lane] || c.gone[lane]:
		return false
	case len(m.Items) > 0 && c.open[lane] == 0:
		return !m.Leaving
	case m.Disruptive && c.begun[lane]:
		return false
	}
	return m.Serving
}

func (c *State) count() int {
	n := 0
	for _, m := range c.Members {
		if c.Serves(m.Lane) {
			n++
		}
	}
	return n
}

// spent is how many members count against the Budget.
func (c *State) spent() int { return len(c.Lost()) + len(c.failed) }

// holds reports whether a member must not be begun now: others have failed or are gone, and
// without this one too few would serve. It may be begun when others are done. In a group with
// Together, none may be gone: its members vote together, and which of them count changes while
// they find each other.
func (c *State) holds(lane string) bool {
	if len(c.failed)+len(c.gone) == 0 || c.Need == 0 || !c.bound {
		return false
	}
	if !c.Member(lane).Disruptive || c.begun[lane] || !c.Serves(lane) {
		return false
	}
	return c.Together && len(c.gone) > 0 || c.count()-1 < c.Need
}

// Counted are the members that a further batch relies on: those that serve, or did when this run began.
func (c *State) Counted() []string {
	if !c.Watched || c.Need == 0 || !c.bound {
		return nil
	}
	var out []string
	for _, m := range c.Members {
		if c.Serves(m.Lane) || c.gone[m.Lane] {
			out = append(out, m.Lane)
		}
	}
	return out
}

// Returned reports whether all work on a member has ended well, so that it must serve now.
func (c *State) Returned(lane string) bool {
	m := c.Member(lane)
	return m != nil && len(m.Items) > 0 && c.open[lane] == 0 && !c.failed[lane] && !m.Leaving && !m.StaysOut
}

// Seen records the result of checking a member.
func (c *State) Seen(lane string, serves bool) {
	delete(c.gone, lane)
	if !serves && c.Serves(lane) {
		c.gone[lane] = true
	}
}

// Tell says in a sentence what a failure means for the other members, once per failure. It
// returns "" for a group that always stops at the first failure.
func (c *State) Tell() string {
	if !c.ToleratesFailures() || len(c.failed) == c.told {
		return ""
	}
	c.told = len(c.failed)
	names := strings.Join(append(c.Lost(), slices.Sorted(maps.Keys(c.failed))...), ", ")
	if c.stopped {
		return fmt.Sprintf("The rollout of %s stops here: %s of its members may fail in one run, and %d did (%s).", c.Name, AtMost(*c.Budget), c.spent(), names)
	}
	return fmt.Sprintf("The rollout of %s continues without it: %s of its members may fail in one run, and %d did (%s).", c.Name, AtMost(*c.Budget), c.spent(), names)
}

// AtMost is a budget in a sentence.
func AtMost(n int) string {
	if n == 0 {
		return "none"
	}
	return strconv.Itoa(n)
}

// losses names the members that served before and don't now.
func (c *State) losses() string {
	var parts []string
	if len(c.failed) > 0 {
		parts = append(parts, strings.Join(slices.Sorted(maps.Keys(c.failed)), ", ")+" failed in this run")
	}
	if len(c.gone) > 0 {
		parts = append(parts, strings.Join(slices.Sorted(maps.Keys(c.gone)), ", ")+" no longer serves")
	}
	return strings.Join(parts, " and ")
}
