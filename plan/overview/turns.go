package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// actor is what changes as one: a member of a group, or an app or a service outside of groups.
type actor struct {
	name, lane string // lane is "" outside of groups
	items      []*shownItem
	// first is the step of the timeline at which it is disturbed, or else at which it starts.
	first int
	// stage is set for the changes of a host that no group orders.
	stage *planner.Stage
}

// role tells actors apart that don't share a row.
type role int

const (
	changes role = iota
	arrives
	leaves
)

func (a *actor) role() role {
	switch {
	case a.stage != nil:
	case !slices.ContainsFunc(a.items, (*shownItem).stays):
		return leaves
	case !slices.ContainsFunc(a.items, func(x *shownItem) bool { return x.stays() && !x.share.isNew() }):
		return arrives
	}
	return changes
}

// stays reports whether a change leaves something that is declared. The return of a member to service is one.
func (x *shownItem) stays() bool {
	return !x.Removal && x.Change.Action != plan.Delete && (!x.Gate || x.returns())
}

func (x *shownItem) returns() bool { return x.Return && x.Change.IsChange() }

// isStep reports whether it is a step of a command or of a turn, and no edit.
func (x *shownItem) isStep() bool {
	return x.Words.Command != "" || x.Words.Generated && x.Words.Verb != ""
}

// noticed reports whether it does more than wait, or write files that nothing reads yet.
func (a *actor) noticed() bool {
	return a.stage != nil || slices.ContainsFunc(a.items, func(x *shownItem) bool {
		if !x.Change.IsChange() || x.Change.Action == plan.Forget || x.Change.Blind && len(x.deltas) == 0 {
			return false
		}
		return x.Change.Risk.Level > plan.Safe && (a.lane != "" || !x.Removal || x.IsProcess()) ||
			x.Words.Name != "" || a.lane != "" && (x.IsProcess() || x.joins() || x.isStep())
	})
}

// disturbance returns its first change that restarts something, else the first that reloads, and else the last.
func (a *actor) disturbance() (last *shownItem) {
	for _, least := range []plan.Level{plan.Restart, plan.Reload} {
		for _, x := range a.items {
			if !x.Change.IsChange() {
				continue
			}
			if last = x; x.Change.Risk.Level >= least {
				return x
			}
		}
	}
	return last
}

// joins reports whether a change makes its host a member; see plan.Words.
func (x *shownItem) joins() bool { return x.Words.Joins != "" && x.Change.Action == plan.Create }

// actors returns those of the plan, as they begin.
func (v *overview) actors() (all []*actor) {
	step := map[*planner.Item]int{}
	for _, s := range v.Timeline {
		for _, node := range s.Nodes {
			step[v.Node(node)] = s.N
		}
	}
	stages := map[*planner.Item]*planner.Stage{}
	for _, s := range v.Stages {
		for _, it := range s.Items {
			stages[it] = s
		}
	}
	byKey := map[string]*actor{}
	for _, x := range v.changes {
		name, lane := x.Group, x.Lane
		var stage *planner.Stage
		switch {
		case x.Gate && x.Words.Command != "" && len(x.OtherGroups) > 0: // the turn is that of the whole host
			name = x.OtherGroups[0]
		case v.Rules(name) != nil:
		case stages[x.Item] != nil:
			stage = stages[x.Item]
			name = stage.Name()
		default:
			name, lane = string(x.share.block()), ""
		}
		key := plan.MemberKey(name, lane)
		if lane == "" && x.Removal {
			key += "removed"
		}
		if byKey[key] == nil {
			byKey[key] = &actor{name: name, lane: lane, stage: stage}
			all = append(all, byKey[key])
		}
		byKey[key].items = append(byKey[key].items, x)
	}
	for _, a := range all {
		slices.SortStableFunc(a.items, func(x, y *shownItem) int { return cmp.Compare(step[x.Item], step[y.Item]) })
		a.first = step[cmp.Or(a.disturbance(), a.items[0]).Item]
	}
	slices.SortStableFunc(all, func(a, b *actor) int { return cmp.Compare(a.first, b.first) })
	return all
}

// turns returns the order of the plan. It has none if that would be one row outside of groups.
func (v *overview) turns(actors []*actor) (out []planfile.Turn) {
	var runs [][]*actor
	open := map[string]int{} // the last run of each group, and with "" of the other actors
	for _, a := range actors {
		if len(v.Timeline) == 0 || !a.noticed() {
			continue
		}
		group := a.name
		if a.lane == "" {
			group = ""
		}
		at, known := open[group]
		if known && runs[at][0].role() == a.role() && (group != "" || at == len(runs)-1) {
			runs[at] = append(runs[at], a)
		} else {
			open[group], runs = len(runs), append(runs, []*actor{a})
		}
	}
	if _, others := open[""]; others && len(runs) == 1 {
		return nil
	}
	number, busyUntil := 0, 0
	begun := map[string]bool{} // the lanes on which the turns of a number begin; each does one thing at a time
	for i, run := range runs {
		t, lane := v.turn(run), run[0].disturbance().Lane
		if i == 0 || run[0].first > runs[i-1][0].first || begun[lane] {
			number++
			clear(begun)
			if run[0].first < busyUntil && run[0].role() == changes {
				t.Remarks = append(t.Remarks, "begins before the row above has ended")
			}
		}
		t.N, busyUntil, begun[lane] = number, run[len(run)-1].first, true
		out = append(out, t)
	}
	return out
}

func (v *overview) turn(run []*actor) (t planfile.Turn) {
	together := map[int]int{}
	for _, a := range run {
		if a.lane != "" {
			t.Hosts = append(t.Hosts, a.lane)
			together[a.first]++
			t.AtOnce = max(t.AtOnce, together[a.first])
		}
		if a.lane == "" || t.Names == nil {
			t.Names = append(t.Names, a.name)
		}
		for _, x := range a.items {
			t.Items = append(t.Items, x.index)
		}
	}
	t.Verbs = verbs(run)
	if run[0].stage != nil {
		t.Names = blocksOf(run)
		if t.AtOnce > 1 {
			t.Remarks = append(t.Remarks, t.Hosts[0]+" first")
		}
	} else if run[0].lane != "" {
		t.Restarts = v.Options.Maintenance == "" && slices.ContainsFunc(t.Verbs, func(verb string) bool {
			return strings.HasPrefix(verb, restart) || verb == recreate
		})
		v.remark(&t)
	}
	return t
}

// blocksOf returns the blocks that the actors of a run change.
func blocksOf(run []*actor) (blocks []string) {
	for _, a := range run {
		for _, x := range a.items {
			if block := x.Addr.Block(); !slices.Contains(blocks, block) {
				blocks = append(blocks, block)
			}
		}
	}
	return blocks
}

const (
	restart, recreate = "restart", "re-create"
	// The numbers of tasks are filled in for the whole run.
	moveTasks, killTasks = "move %s", "kill %s"
)

// verbs merges those of the actors of a run, and keeps the order of each.
func verbs(run []*actor) (all []string) {
	tasks := map[string]int{}
	for _, a := range run {
		at := 0
		own, counts := a.verbs()
		for _, verb := range own {
			if known := slices.Index(all, verb); known >= 0 {
				at = known
			} else {
				all = slices.Insert(all, at, verb)
			}
			tasks[verb] += counts[verb]
			at++
		}
	}
	if all == nil {
		return []string{roleVerbs[changes]}
	}
	for i, verb := range all {
		if tasks[verb] > 0 {
			all[i] = fmt.Sprintf(verb, plan.CountTasks(tasks[verb]))
		}
	}
	return all
}

// verbs returns what an actor does, in order, and the tasks that it moves or kills.
func (a *actor) verbs() (list []string, tasks map[string]int) {
	tasks = map[string]int{}
	role := a.role()
	say := func(verb string) {
		if verb != "" && !slices.Contains(list, verb) {
			list = append(list, verb)
		}
	}
	if a.lane == "" {
		return []string{a.verbOutsideGroups()}, nil
	}
	if a.stage != nil {
		return []string{"change", "check"}, nil
	}
	installs := slices.ContainsFunc(a.items, func(x *shownItem) bool { return x.share.startsProcess })
	if role == arrives && (installs || !slices.ContainsFunc(a.items, (*shownItem).joins)) {
		say("install")
	}
	for _, x := range a.items {
		if risk := x.Change.Risk; risk.Tasks > 0 {
			verb := moveTasks
			if risk.Level > plan.Drains {
				verb = killTasks
			}
			tasks[verb] = max(tasks[verb], risk.Tasks)
			say(verb)
		}
		if x.returns() && !x.isStep() {
			say("return to service")
		}
		switch {
		case x.joins() && !installs:
			say(x.Words.Joins)
		case role == changes, x.Gate, role == arrives && !installs && x.Disturbs():
			say(x.verb())
		}
	}
	if role == leaves {
		say("remove")
	}
	if slices.ContainsFunc(a.items, func(x *shownItem) bool { return x.Gated }) {
		if list == nil {
			say("change")
		}
		say("check")
	}
	return list, tasks
}

var roleVerbs = map[role]string{changes: "update", arrives: "create", leaves: "remove"}

// verbOutsideGroups is what happens to an app, a job or a service without a rollout.
func (a *actor) verbOutsideGroups() string {
	role, last := a.role(), a.items[len(a.items)-1]
	if isWorkload := last.Words.Name != ""; role == changes && !isWorkload {
		return cmp.Or(last.verb(), roleVerbs[role])
	}
	return roleVerbs[role]
}

// verb is what an item of a member that stays does to it, "" if that isn't worth a word.
func (x *shownItem) verb() string {
	switch level := x.Change.Risk.Level; {
	case x.Words.Verb != "" && (level > plan.Safe || !x.IsProcess()):
		return x.Words.Verb
	case x.Gate, x.Words.Command != "":
		return ""
	case level == plan.Reload:
		return "reload"
	case x.IsProcess() && level >= plan.Restart && x.stops():
		return "stop"
	case x.IsProcess() && level >= plan.Restart && x.Change.Action == plan.Replace:
		return recreate
	case x.IsProcess() && level >= plan.Restart:
		return restart
	case level >= plan.Restart && x.Change.Risk.Tasks == 0:
		return "change " + cmp.Or(x.name(), string(x.share.block()))
	case x.IsProcess() && x.Group != "" && !x.Served && x.Input() != nil && len(x.Input().Changed) == 0:
		return "start"
	}
	return ""
}

// remark adds what the rules of its group say of a turn.
func (v *overview) remark(t *planfile.Turn) {
	name := t.Names[0]
	group := v.Rollout(name)
	others := map[string]bool{}
	var waits time.Duration
	for n, lane := range t.Hosts {
		m := group.Member(lane)
		if !m.Disruptive {
			continue
		}
		if n%t.AtOnce == 0 {
			waits += m.Expect + group.Pause*time.Duration(min(1, n))
		}
		for _, other := range m.Restarts {
			others[other] = true
		}
	}
	t.Seconds = waits.Seconds()
	if len(t.Hosts) > t.AtOnce && t.Hosts[len(t.Hosts)-1] == v.Leader(name) {
		t.Remarks = append(t.Remarks, "the leader last")
	}
	if down := v.allDown(name); len(down) > 0 && slices.Contains(t.Hosts, down[0]) && v.Rules(name).Outage != "" {
		t.Remarks = append(t.Remarks, "none serves meanwhile, "+v.Rules(name).Outage)
	}
	if len(others) > 0 {
		t.Remarks = append(t.Remarks, "may also restart "+strings.Join(slices.Sorted(maps.Keys(others)), ", "))
	}
}
