// Package rollout decides when each member of a group is worked on, and proves that enough
// members keep serving. It knows only items, lanes and numbers: no facts, resources or
// operations. Simulate, which makes the timeline of a plan, and the walk that carries the plan
// out run the same Schedule.
//
// Start reading at Group; then schedule.go (what may run next), state.go (a group while a
// schedule runs), fail.go (what a failure stops), simulate.go, app.go (budgets of apps), order.go (the
// batches of changes to whole hosts).
package rollout

import (
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
)

// Item is what a schedule knows of one thing to do. The first nodes of its graph are the
// items, in their order; the others are barriers.
type Item struct {
	Lane   string
	Groups []string // that bound the disruption
	// Todo: it changes something or waits. Every other item is done from the start.
	Todo bool
	// Preinstall: making it disturbs nobody, so that it need not wait for its member's batch.
	Preinstall bool
	// Gate only waits, and a Return takes the member back into service.
	Gate, Return bool
	Removal      bool
	// Heavy items take long: a batch ends after one, so that a run can be stopped there.
	Heavy bool
	// Leads: it is read again once the items that it needs are done, so these aren't in its batch.
	Leads bool
	// Disturbs: something on the member restarts, or worse. Tasks are moved to other
	// members (Drains) or end (Kills).
	Disturbs      bool
	Drains, Kills int
	// Beside are the quorums whose members serve on its lane, if it belongs to none of them. Reaches: it may take
	// these members down.
	Beside  []string
	Reaches bool
	// Joint: heavy items with the same value are done in one go; "" is done alone.
	Joint string
}

// Member is a lane of a group.
type Member struct {
	Lane       string
	Serving    bool
	Disruptive bool // an item on it disturbs
	Leaving    bool // it is no longer a member when its items are done
	Lost       bool // it was not reached
	StaysOut   bool // somebody else keeps it out of service
	// Expect is how long it is down at least when it is disturbed.
	Expect time.Duration
	// Restarts names the other programs that restart when it is disturbed.
	Restarts []string
	Items    []int // that are to be done on it
}

// Group is a set of lanes that serve one thing together, and what bounds their rollout.
type Group struct {
	Name    string
	Source  diag.Range
	Members []*Member // see Add
	// Batches are the lanes that are worked on at a time, one batch after the other.
	Batches [][]string
	// Need is how many members must serve at every moment, 0 for no bound, Size how many
	// there are by declaration, and What names the bound.
	Need, Size int
	What       string
	// Together: members of a batch need each other to start.
	Together bool
	// Budget is how many members may fail in one run; nil stops at the first.
	Budget *int
	Pause  time.Duration // between two batches
	// Watched: members can be asked whether they serve, before each batch but the first and at the end.
	Watched bool
	// Apps are those that lose tasks in the rollout.
	Apps []AppCost

	barriers []int // the nodes between two batches
	at       map[string]*Member
}

// Add adds a member.
func (g *Group) Add(m *Member) {
	if g.at == nil {
		g.at = map[string]*Member{}
	}
	g.Members, g.at[m.Lane] = append(g.Members, m), m
}

// Member is the one on a lane, nil for none.
func (g *Group) Member(lane string) *Member { return g.at[lane] }

func (g *Group) items(lane string) []int {
	if m := g.at[lane]; m != nil {
		return m.Items
	}
	return nil
}

// Barriers are the nodes between two batches.
func (g *Group) Barriers() []int { return g.barriers }

// Spare is how many members may be down at a time, and at least one.
func (g *Group) Spare() int { return max(1, g.Size-g.Need) }

// ToleratesFailures reports whether members may fail and the rollout go on.
func (g *Group) ToleratesFailures() bool { return g != nil && g.Budget != nil && !g.Together }

// Lost are the members that were not reached.
func (g *Group) Lost() []string {
	var out []string
	for _, m := range g.Members {
		if m.Lost {
			out = append(out, m.Lane)
		}
	}
	return out
}

// Tie makes each batch wait for the one before. barrier adds a node under a name, or finds
// it.
func (g *Group) Tie(order *graph.Graph, items []Item, barrier func(name string) int) {
	if len(g.Batches) == 0 {
		return
	}
	for _, m := range g.Members {
		returnLast(order, items, m.Items)
	}
	for i, lanes := range g.Batches {
		if g.Together && len(lanes) > 1 {
			var all []int
			for _, lane := range lanes {
				all = append(all, g.items(lane)...)
			}
			together(order, items, all, barrier(fmt.Sprintf("%s batch %d made", g.Name, i+1)), barrier(fmt.Sprintf("%s batch %d done", g.Name, i+1)))
		}
	}
	for i := 1; i < len(g.Batches); i++ {
		b := barrier(fmt.Sprintf("%s batch %d", g.Name, i))
		for _, lane := range g.Batches[i-1] {
			for _, n := range g.items(lane) {
				order.Edge(n, b)
			}
		}
		for _, lane := range g.Batches[i] {
			for _, n := range g.items(lane) {
				if !items[n].Preinstall {
					order.Edge(b, n)
				}
			}
		}
		if i > 1 { // a batch whose lanes have nothing to do passes the order on
			order.Edge(g.barriers[i-2], b)
		}
		g.barriers = append(g.barriers, b)
	}
}

// returnLast takes a member back into service only after everything else on it is done: if
// anything fails, the member stays out of service.
func returnLast(order *graph.Graph, items []Item, own []int) {
	for _, n := range own {
		if !items[n].Return {
			continue
		}
		for _, m := range own {
			if !items[m].Return {
				order.Edge(m, n)
			}
		}
	}
}

// together splits a batch into what is made ahead, the work, and the gates. Otherwise a gate
// could wait for a member that is still being installed, or that can't start because too many
// lanes are busy.
func together(order *graph.Graph, items []Item, batch []int, made, done int) {
	for _, n := range batch {
		switch {
		case items[n].Preinstall:
			order.Edge(n, made)
		case items[n].Gate:
			order.Edge(done, n)
		default:
			order.Edge(made, n)
			order.Edge(n, done)
		}
	}
}
