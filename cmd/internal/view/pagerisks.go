package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/rollout"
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
	if g.p.Overview != nil {
		g.riskyImpacts(add)
	} else {
		g.riskyResources(add)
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
	const calm = "Nothing stands out: no data is lost, no access opens, and nothing stops serving."
	return when(len(g.ids) > 0, chapter("risks", "Ask about", el("p", shown(calm))))
}

// addRisk lists a risk with its colour, and links to the changes that it stems from.
type addRisk func(class, head, text string, es []*entry)

// changesWith returns the changes that have a property.
func (g *pager) changesWith(has func(*entry) bool) (out []*entry) {
	for _, sec := range g.sections {
		for _, e := range sec.es {
			if has(e) {
				out = append(out, e)
			}
		}
	}
	return out
}

var questions = map[planfile.Harm]string{
	planfile.LosesData:   "Is there a backup, and has a restore been tried?",
	planfile.OpensAccess: "Should everybody who can reach this have access?",
	planfile.Unavailable: "Do its users know?",
	planfile.Restarting:  "Is this a good time?",
}

// riskyImpacts asks about each kind of thing that users notice.
func (g *pager) riskyImpacts(add addRisk) {
	alike := func(x, y planfile.Impact) bool { return x.Kind == y.Kind && impactClass(x) == impactClass(y) }
	for run := range RunsOf(g.p.Overview.Impacts, alike) {
		first := run[0]
		if first.Harm == planfile.Harmless && first.Needs == "" {
			continue
		}
		var objects []string
		for _, x := range run {
			objects = append(objects, x.Object)
		}
		causes := g.changesWith(func(e *entry) bool {
			return slices.Contains(objects, string(e.Addr)) || slices.ContainsFunc(e.Effects, func(x plan.Effect) bool {
				return x.Kind == first.Kind && slices.Contains(objects, x.Object)
			})
		})
		head := upperFirst(string(first.Kind)) + ": " + someOf(slices.Compact(objects), linkedChanges)
		add(impactClass(first), head, cmp.Or(questions[first.Harm], "Do the owners know?"), causes)
	}
}

// riskyResources finds what users may notice in a plan without an overview.
func (g *pager) riskyResources(add addRisk) {
	for _, a := range g.appsDown() {
		add("high", a.Name+" has downtime", "None of its tasks serves for a while, because "+a.Why+".", nil)
	}
	if used := g.changesWith(func(e *entry) bool { return len(e.UsedBy) > 0 }); used != nil {
		var users []string
		for _, e := range used {
			users = append(users, e.UsedBy...)
		}
		slices.Sort(users)
		add("high", "Stops or removes "+plural(count(used), "resource")+" in use",
			"In use by "+userList(slices.Compact(users), false)+". Do the owners know?", used)
	}
	if losing := g.changesWith((*entry).harms); losing != nil {
		add("high", "Affects data, access or other people's things",
			"Each change lists its effects. Do the owners know?", losing)
	}
	if final := g.changesAt(plan.Irreversible); final != nil {
		add("high", "Changes that can't be undone", questions[planfile.LosesData], final)
	}
	if kills := g.changesAt(plan.Kills); kills != nil {
		add("high", "Kills "+tasksOf(kills), "No other agent takes over. Do the owners know?", kills)
	}
	if removed := g.changesWith(func(e *entry) bool { return e.Action == plan.Delete && !g.p.Destroy }); removed != nil {
		add("medium", "Removes "+plural(count(removed), "resource"), "Is anything still using this?", removed)
	}
	if replaced := g.changesWith(func(e *entry) bool { return e.Action == plan.Replace }); replaced != nil {
		add("medium", "Replaces "+plural(count(replaced), "resource"), "Each is removed and made again.", replaced)
	}
}

// harms reports whether a change has an effect that needs consent, loses data or stops something.
func (e *entry) harms() bool {
	return slices.ContainsFunc(e.Effects, func(x plan.Effect) bool {
		return needsConsent(x) || !x.OnlyTransient && harmClasses[planfile.HarmOf(x.Kind, "")] == "high"
	})
}

// riskyChanges finds what is worth a question although users may not notice it.
func (g *pager) riskyChanges(add addRisk) {
	if sum := g.p.Summary(); g.p.Destroy && sum.Changes() {
		add("high", "Removes everything that "+g.p.Name+" owns on "+plural(sum.Hosts, "host"),
			"This can't be undone. Is there a backup of the data?", nil)
	}
	if drains := g.changesAt(plan.Drains); drains != nil {
		add("medium", "Moves at least "+tasksOf(drains), "Each starts again on another agent. Is there room?", drains)
	}
	if drifted := g.changesWith(func(e *entry) bool { return e.Drift && e.Action != plan.Create }); drifted != nil {
		add("medium", "Overwrites manual changes on the hosts",
			"Somebody changed this since the last apply. Is it still needed?", drifted)
	}
}

func (g *pager) changesAt(level plan.Level) []*entry {
	return g.changesWith(func(e *entry) bool { return felt(&e.OutlineItem).Level == level })
}

func tasksOf(es []*entry) string {
	n := 0
	for _, e := range es {
		n += e.Risk.Tasks * len(e.lanes)
	}
	return plural(n, "task")
}

// count is the number of resources in entries.
func count(es []*entry) int {
	n := 0
	for _, e := range es {
		n += len(e.lanes)
	}
	return n
}

// appsDown returns the apps of which no task serves at some moment of the rollout.
func (g *pager) appsDown() (down []rollout.AppCost) {
	for _, group := range g.p.Groups {
		for _, a := range group.Apps {
			if a.Least == 0 {
				down = append(down, a)
			}
		}
	}
	return down
}

// outageClass is the colour of a group that doesn't serve. Users don't always notice: tasks run without a master.
func (g *pager) outageClass(group string) string {
	noticed := func(x planfile.Impact) bool { return x.Kind == planfile.Downtime && x.Object == group }
	if v := g.p.Overview; v != nil && !slices.ContainsFunc(v.Impacts, noticed) {
		return "medium"
	}
	return "high"
}

// riskySteps finds the groups that stop serving during the rollout, or that tolerate no further failure.
func (g *pager) riskySteps(add addRisk) {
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
				g.riskyOutage(add, t.N, s)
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

// riskyOutage asks about a step in which a group doesn't serve, unless the overview has done so.
func (g *pager) riskyOutage(add addRisk, step int, s rollout.GroupStep) {
	state := fmt.Sprintf("In step %d, %d of %d members serve. ", step, s.Serving, s.Size)
	if g.p.Overview == nil {
		add("high", s.Group+" has downtime", state+"Has this downtime been agreed?", nil)
	} else if g.outageClass(s.Group) != "high" {
		add("medium", s.Group+" doesn't serve for a while", state+questions[planfile.Restarting], nil)
	}
}
