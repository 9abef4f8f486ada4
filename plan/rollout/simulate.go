package rollout

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
)

// Step is one moment of the simulated run: what is worked on at the same time, and which
// members of which groups may be down meanwhile.
type Step struct {
	N      int         `json:"step"`
	Lanes  []string    `json:"lanes"`
	Groups []GroupStep `json:"groups,omitempty"`
	Nodes  []int       `json:"-"` // of its items
	// Seconds is how long it takes at least: pauses, and what the software
	// imposes. 0 where nothing is known of that.
	Seconds float64 `json:"expected_seconds,omitempty"`
}

// GroupStep is the state of one group during a step.
type GroupStep struct {
	Group   string   `json:"group"`
	Working []string `json:"working"`        // lanes worked on
	Down    []string `json:"down,omitempty"` // of those, the ones that do not serve meanwhile
	Up      []string `json:"up,omitempty"`   // lanes that serve when the step is done, and did not before or meanwhile
	Gone    []string `json:"gone,omitempty"` // lanes that are no members any more when the step is done
	Serving int      `json:"serving"`        // at the worst moment of the step
	Need    int      `json:"need,omitempty"`
	Size    int      `json:"size"`
	What    string   `json:"what,omitempty"`
	// Tasks that are moved to other members, and that are ended.
	Drains int `json:"drains_tasks,omitempty"`
	Kills  int `json:"kills_tasks,omitempty"`
	// Restarts names the other programs that restart because members do.
	Restarts []string `json:"restarts,omitempty"`
	// Pause is what is waited before the step begins, in seconds, Seconds how
	// long it takes at least after that.
	Pause   float64 `json:"pause_seconds,omitempty"`
	Seconds float64 `json:"expected_seconds,omitempty"`
}

// Margin is how many more members could fail during the step. It is negative when fewer serve
// than are needed, even if that was so before.
func (g GroupStep) Margin() int { return g.Serving - g.Need }

// Start is a group at the start of a rollout.
type Start struct {
	Group   string   `json:"group"`
	Members []string `json:"members"`
	Serving []string `json:"serving,omitempty"`
	// Apps are those that lose tasks in the rollout.
	Apps []AppCost `json:"apps,omitempty"`
}

// simulation runs the schedule and starts everything that may run at the same time: the worst
// case of a real run.
type simulation struct {
	s       *Schedule
	serving map[*State]map[string]bool
	made    map[*State]map[string]bool // members on which something other than a removal was begun
	batch   map[*State]int             // the last one that was begun
	told    map[string]bool            // the summaries of diagnostics, with their groups
}

// work is what is done on one member in one step.
type work struct {
	disturbs bool // something there restarts, or worse
	begins   bool // something is begun that isn't Preinstall
	drains   int
	kills    int
}

// Simulate makes the timeline of a run, and refuses a step that would break a group. A
// member is down from the first thing that restarts until all of its group's work on it, the
// gate included, is done. starts are the groups of the timeline as they begin.
func Simulate(order *graph.Graph, items []Item, groups []*Group) (steps []Step, starts []Start, ds diag.List) {
	sim := &simulation{s: NewSchedule(order, items, groups), serving: map[*State]map[string]bool{},
		made: map[*State]map[string]bool{}, batch: map[*State]int{}, told: map[string]bool{}}
	for _, c := range sim.s.Groups {
		sim.serving[c], sim.made[c] = map[string]bool{}, map[string]bool{}
		for _, m := range c.Members {
			sim.serving[c][m.Lane] = m.Serving
		}
	}
	for n := 1; ; n++ {
		batches := sim.s.all()
		if len(batches) == 0 {
			break
		}
		step, refused := sim.moment(n, batches)
		steps, ds = append(steps, step), append(ds, refused...)
	}
	if left := sim.s.Remaining(); left > 0 && !ds.HasErrors() {
		panic(fmt.Sprintf("rollout: the simulation ended with %d items not done", left))
	}
	return steps, beginnings(groups, steps), ds
}

// all takes every batch that may run now.
func (s *Schedule) all() []*Batch {
	var out []*Batch
	for _, lane := range s.Ready() {
		if b := s.Next(lane); b != nil {
			out = append(out, b)
		}
	}
	for _, b := range out {
		s.Busy[b.Lane] = false
	}
	return out
}

// moment does batches at the same time.
func (sim *simulation) moment(n int, batches []*Batch) (Step, diag.List) {
	var ds diag.List
	step := Step{N: n}
	working := map[*State]map[string]*work{}
	for _, b := range batches {
		step.Lanes, step.Nodes = append(step.Lanes, b.Lane), append(step.Nodes, b.Nodes...)
		for _, node := range b.Nodes {
			ds = append(ds, sim.beside(sim.s.Items[node])...)
			for _, c := range sim.s.groupsOf(node) {
				sim.add(working, c, sim.s.Items[node])
			}
		}
	}
	sort.Strings(step.Lanes)
	at := map[*State]int{}
	for _, c := range sim.s.Groups {
		if working[c] == nil {
			continue
		}
		gs, d := sim.step(c, working[c], n)
		at[c] = len(step.Groups)
		step.Groups = append(step.Groups, gs)
		step.Seconds = max(step.Seconds, gs.Pause+gs.Seconds)
		ds = append(ds, d...)
	}
	for _, b := range batches {
		for _, node := range b.Nodes {
			sim.s.Finish(node, true)
			for _, c := range sim.s.groupsOf(node) {
				sim.ended(c, b.Lane, &step.Groups[at[c]])
			}
		}
	}
	for i := range step.Groups {
		sort.Strings(step.Groups[i].Up)
		sort.Strings(step.Groups[i].Gone)
	}
	return step, ds
}

// beside refuses an item that may take down a member which its quorum can't spare, and warns of any other item there.
func (sim *simulation) beside(it Item) (ds diag.List) {
	for _, name := range it.Beside {
		c := sim.s.Group(name)
		serves := func(m *Member) bool { return sim.serving[c][m.Lane] }
		if !sim.serving[c][it.Lane] || !c.LacksMargin(serves) {
			continue
		}
		d := diag.Diagnostic{Severity: diag.Warning, Summary: "Quorum has no margin", Subject: c.Source.Ptr()}
		risk := "If the change of " + it.Lane + " harms its member, the quorum is lost."
		if it.Reaches {
			d = diag.Diagnostic{Kind: diag.Refused, Summary: "Rollout would break a group", Subject: d.Subject}
			risk = "The change of " + it.Lane + " may restart its member. Bring the others back first."
		}
		d.Detail = fmt.Sprintf("%s: %d of %d serve, and %s needs %d. %s", name, c.Need, c.Size, c.What, c.Need, risk)
		if !sim.told[d.Summary+name] {
			sim.told[d.Summary+name], ds = true, append(ds, d)
		}
	}
	return ds
}

// ended notes what became of a member when its last item is done.
func (sim *simulation) ended(c *State, lane string, gs *GroupStep) {
	switch {
	case c.open[lane] > 0:
	case c.Member(lane).Leaving:
		gs.Gone = append(gs.Gone, lane)
	case !sim.serving[c][lane] && sim.made[c][lane]:
		sim.serving[c][lane] = true
		gs.Up = append(gs.Up, lane)
	}
}

// beginnings describes all groups as they are at the start of a timeline, unless that concerns none of them.
func beginnings(groups []*Group, steps []Step) []Start {
	if !slices.ContainsFunc(steps, func(t Step) bool { return len(t.Groups) > 0 }) {
		return nil
	}
	var out []Start
	for _, g := range groups {
		start := Start{Group: g.Name, Apps: g.Apps}
		for _, m := range g.Members {
			start.Members = append(start.Members, m.Lane)
			if m.Serving {
				start.Serving = append(start.Serving, m.Lane)
			}
		}
		out = append(out, start)
	}
	return out
}

func (sim *simulation) add(working map[*State]map[string]*work, c *State, it Item) {
	if working[c] == nil {
		working[c] = map[string]*work{}
	}
	w := working[c][it.Lane]
	if w == nil {
		w = &work{}
		working[c][it.Lane] = w
	}
	sim.made[c][it.Lane] = sim.made[c][it.Lane] || !it.Removal
	w.begins = w.begins || !it.Preinstall
	w.disturbs = w.disturbs || it.Disturbs
	w.drains, w.kills = max(w.drains, it.Drains), max(w.kills, it.Kills)
}

// step works out the worst moment of a group during one step. It refuses the step if too few
// members would serve, unless too few served before and this run brings up enough. Members that
// come up together have nothing more to lose once too few serve.
func (sim *simulation) step(c *State, working map[string]*work, n int) (GroupStep, diag.List) {
	gs := GroupStep{Group: c.Name, Need: c.Need, Size: c.Size, What: c.What}
	serving := sim.serving[c]
	before, coming := 0, 0
	for _, m := range c.Members {
		switch {
		case serving[m.Lane]:
			before++
		case c.open[m.Lane] > 0 && !m.Leaving:
			coming++
		}
		w := working[m.Lane]
		if w == nil {
			continue
		}
		gs.Working = append(gs.Working, m.Lane)
		gs.Drains += w.drains
		gs.Kills += w.kills
		if w.disturbs {
			if serving[m.Lane] {
				gs.Down = append(gs.Down, m.Lane)
			}
			gs.Seconds = max(gs.Seconds, m.Expect.Seconds())
			gs.Restarts = append(gs.Restarts, m.Restarts...)
		}
	}
	slices.Sort(gs.Restarts)
	gs.Restarts = slices.Compact(gs.Restarts)
	gs.Pause = sim.pause(c, working).Seconds()
	after := before - len(gs.Down)
	gs.Serving = after
	gs.Size = max(gs.Size, before) // members that leave still serve
	if c.Together && c.Size == 2 && after == 1 && len(gs.Down) > 0 {
		gs.Serving = 0 // the other member has no quorum
	}
	for _, lane := range gs.Down {
		serving[lane] = false
	}
	excused := before < c.Need && (c.Together || before+coming >= c.Need)
	if c.Need == 0 || after >= c.Need || len(gs.Down) == 0 || excused {
		return gs, nil
	}
	down := fmt.Sprintf("%s: in step %d %s would be down at the same time, which leaves %d of %d serving, and %s needs %d.",
		c.Name, n, strings.Join(gs.Down, ", "), after, c.Size, c.What, c.Need)
	if c.Need >= c.Size && len(gs.Down) == 1 {
		// No order could help: a group that needs all its members is down whenever one of
		// them is changed.
		return gs, diag.List{{Severity: diag.Warning, Summary: "Group is down during its rollout", Subject: c.Source.Ptr(),
			Detail: down + " A group of this size tolerates no loss, so no order avoids this; three members would tolerate one."}}
	}
	return gs, diag.List{{Kind: diag.Refused, Summary: "Rollout would break a group", Subject: c.Source.Ptr(), Detail: down + " Nothing was changed."}}
}

// pause is the pause before this step, if a new batch begins in it.
func (sim *simulation) pause(c *State, working map[string]*work) time.Duration {
	last, first := sim.batch[c], 0
	for i, lanes := range c.Batches {
		if slices.ContainsFunc(lanes, func(l string) bool { return working[l] != nil && working[l].begins }) {
			first = i + 1
		}
	}
	if first <= last {
		return 0
	}
	sim.batch[c] = first
	if last == 0 {
		return 0
	}
	return c.Pause
}
