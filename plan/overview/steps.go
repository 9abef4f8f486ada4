package overview

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
)

// stepsOf returns what each host does for each actor, also for those that have no turn.
func stepsOf(turns []planfile.Turn, actors []*actor) (out []planfile.Step) {
	numbers := map[int]int{} // of turns, by item
	for _, t := range turns {
		for _, index := range t.Items {
			numbers[index] = t.N
		}
	}
	members := map[string]bool{} // by block and host
	for _, a := range actors {
		for _, x := range a.items {
			members[plan.Key(x.share.block(), a.lane)] = a.lane != ""
		}
	}
	for _, a := range actors {
		for _, part := range a.byHost() {
			s := planfile.Step{N: numbers[part.items[0].index], Name: a.name, Host: part.items[0].host(),
				Verbs: part.ownVerbs()}
			if a.stage != nil {
				s.Name = diag.Listed(blocksOf([]*actor{a}), 3)
			}
			if a.lane == "" && s.Verbs != nil && members[plan.Key(plan.Addr(s.Name), s.Host)] {
				s.Verbs = []string{"configure"} // its daemon there has a step of its own
			}
			for _, x := range part.items {
				s.Items, s.AwaitsCheck = append(s.Items, x.index), s.AwaitsCheck || x.Gated
			}
			out = append(out, s)
		}
	}
	return out
}

// host is "" for what an API or a builder holds, whichever lane reaches it.
func (x *shownItem) host() string {
	if x.NotAHost || x.share.object != "" {
		return ""
	}
	return x.Lane
}

// byHost splits an actor outside of groups, which may be on many hosts.
func (a *actor) byHost() (parts []*actor) {
	if a.lane != "" {
		return []*actor{a}
	}
	byHost := map[string]*actor{}
	for _, x := range a.items {
		if byHost[x.host()] == nil {
			byHost[x.host()] = &actor{name: a.name}
			parts = append(parts, byHost[x.host()])
		}
		byHost[x.host()].items = append(byHost[x.host()].items, x)
	}
	return parts
}

// ownVerbs are those of its turn. They don't count tasks, because earlier steps may move more to its host.
// One that only waits has none.
func (a *actor) ownVerbs() []string {
	if !slices.ContainsFunc(a.items, func(x *shownItem) bool { return x.Change.IsChange() }) {
		return nil
	}
	if !slices.ContainsFunc(a.items, func(x *shownItem) bool { return x.Change.Action != plan.Forget }) {
		return []string{"forget"}
	}
	list, tasks := a.verbs()
	for i, verb := range list {
		if tasks[verb] > 0 {
			list[i] = fmt.Sprintf(verb, "its tasks")
		}
	}
	if list == nil {
		return []string{roleVerbs[changes]}
	}
	return list
}
