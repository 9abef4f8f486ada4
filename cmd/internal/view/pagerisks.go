package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// linkedChanges is how many changes a risk names.
const linkedChanges = 8

// risks lists what stands out, the worst first.
func (g *pager) risks() part {
	by := map[string]parts{} // high, medium
	add := func(level, head, text string, es []*entry) {
		links := each(es[:min(len(es), linkedChanges)], func(e *entry) part {
			return parts{el("a", attr{"href", "#" + g.ids[e]}, g.text(string(e.Addr))), sp}
		})
		by[level] = append(by[level], nl, el("li", class(level), el("strong", g.text(head)), sp, g.text(text),
			when(len(es) > 0, span("links", links)),
			when(len(es) > linkedChanges, shown(" and "), number(len(es)-linkedChanges), shown(" more"))))
	}
	g.riskyChanges(add)
	g.riskySteps(add)
	if n := len(g.p.Unreachable); n > 0 {
		lost := slices.Sorted(maps.Keys(g.p.Unreachable))
		add("high", plural(n, "host")+" unreachable: "+hostRanges(lost), "What would change there is unknown. "+g.p.Unreachable[lost[0]], nil)
	}
	for _, w := range g.p.Warnings {
		text := w.Detail
		if !w.Source.IsZero() {
			text += fmt.Sprintf(" (%s:%d)", w.Source.File, w.Source.Start.Line)
		}
		add("medium", w.Summary, text, nil)
	}
	for _, n := range g.p.Passes {
		var titles []string
		for _, x := range n.Passes {
			titles = append(titles, x.Title)
		}
		add("medium", fmt.Sprintf("%s takes %d passes", n.Block, len(n.Passes)),
			"This plan is for the first of them: "+strings.Join(titles, "; then ")+". "+n.Passes[0].Why, nil)
	}
	if len(by) > 0 {
		return chapter("risks", "Ask about", el("ul", class("risks"), by["high"], by["medium"], nl))
	}
	const calm = "Nothing stands out: nothing is removed, no task moves, and every group tolerates a failure " +
		"during the rollout."
	return when(len(g.ids) > 0, chapter("risks", "Ask about", el("p", shown(calm))))
}

// riskyChanges finds changes that take something away.
func (g *pager) riskyChanges(add func(class, head, text string, es []*entry)) {
	var kills, final, drains, removed, replaced, drifted, used, losing []*entry
	var users []string
	lost, moved := 0, 0
	for _, sec := range g.sections {
		for _, e := range sec.es {
			switch e.Risk.Level {
			case plan.Kills:
				kills, lost = append(kills, e), lost+e.Risk.Tasks*len(e.lanes)
			case plan.Drains:
				drains, moved = append(drains, e), moved+e.Risk.Tasks*len(e.lanes)
			case plan.Irreversible:
				final = append(final, e)
			}
			switch {
			case e.Action == plan.Delete && !g.p.Destroy:
				removed = append(removed, e)
			case e.Action == plan.Replace:
				replaced = append(replaced, e)
			}
			if len(e.UsedBy) > 0 {
				used, users = append(used, e), append(users, e.UsedBy...)
			}
			if slices.ContainsFunc(e.Effects, needsConsent) {
				losing = append(losing, e)
			}
			if e.Drift && e.Action != plan.Create {
				drifted = append(drifted, e)
			}
		}
	}
	if sum := g.p.Summary(); g.p.Destroy && sum.Changes() {
		add("high", "Removes everything that "+g.p.Name+" owns on "+plural(sum.Hosts, "host"), "This can't be undone. Is there a backup of the data?", nil)
	}
	if slices.Sort(users); len(used) > 0 {
		add("high", "Stops or removes "+plural(count(used), "resource")+" in use",
			"In use by "+userList(slices.Compact(users), false)+". Do the owners know?", used)
	}
	if len(losing) > 0 {
		add("high", "Affects data, access or other people's things",
			"Each change lists its effects. Do the owners know?", losing)
	}
	if len(final) > 0 {
		add("high", "Changes that can't be undone", "Is there a backup, and has a restore been tried?", final)
	}
	if len(kills) > 0 {
		add("high", "Kills "+plural(lost, "task"), "No other agent takes over. Do the owners know?", kills)
	}
	if len(drains) > 0 {
		add("medium", "Moves at least "+plural(moved, "task"), "Each starts again on another agent. Is there room?", drains)
	}
	if len(removed) > 0 {
		add("medium", "Removes "+plural(count(removed), "resource"), "Is anything still using this?", removed)
	}
	if len(replaced) > 0 {
		add("medium", "Replaces "+plural(count(replaced), "resource"), "Each is removed and made again.", replaced)
	}
	if len(drifted) > 0 {
		add("medium", "Overwrites manual changes on the hosts", "Somebody changed this since the last apply. Is it still needed?", drifted)
	}
}

// count is the number of resources in entries.
func count(es []*entry) int {
	n := 0
	for _, e := range es {
		n += len(e.lanes)
	}
	return n
}

// riskySteps finds the apps with downtime, and the groups that tolerate no further failure, during
// the rollout.
func (g *pager) riskySteps(add func(class, head, text string, es []*entry)) {
	for _, group := range g.p.Groups {
		for _, a := range group.Apps {
			if a.Least == 0 {
				add("high", a.Name+" has downtime", "None of its tasks serves for a while, because "+a.Why+".", nil)
			}
		}
	}
	type tight struct {
		steps, margin, at int
		what              string
	}
	by, down := map[string]*tight{}, map[string]bool{}
	for _, t := range g.p.Timeline {
		for _, s := range t.Groups {
			// Groups that can't spare a member have no Need.
			if s.Need == 0 && len(s.Down) > 0 && (s.Serving == 0 || s.What == "quorum") && !down[s.Group] {
				down[s.Group] = true
				add("high", s.Group+" has downtime", fmt.Sprintf(
					"In step %d, %d of %d members serve. Has this downtime been agreed?", t.N, s.Serving, s.Size), nil)
			}
			if s.Need == 0 || len(s.Down) == 0 || s.Margin() > 0 {
				continue
			}
			x := by[s.Group]
			if x == nil {
				x = &tight{margin: 1, what: s.What}
				by[s.Group] = x
			}
			x.steps++
			if s.Margin() < x.margin {
				x.margin, x.at = s.Margin(), t.N
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(by)) {
		x := by[name]
		if x.margin < 0 {
			add("high", name+" falls below what it needs", fmt.Sprintf("In step %d too few members serve (%s). Has this downtime been agreed?", x.at, x.what), nil)
			continue
		}
		add("medium", name+" tolerates no further failure", fmt.Sprintf("During %s, the loss of one more member would break its bound (%s). Are all members healthy now?", plural(x.steps, "step"), x.what), nil)
	}
}
