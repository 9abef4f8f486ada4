package maintenance

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers"
)

// Turns shortens a timeline for people: one step for each turn of hosts, with the worst moment of
// each of their groups.
func Turns(timeline []rollout.Step, declared *plan.Desired) (turns []rollout.Step) {
	runsTasks := map[string]bool{}
	for _, r := range declared.Resources {
		runsTasks[r.Group] = runsTasks[r.Group] || r.Return
	}
	for _, s := range timeline {
		for i, g := range s.Groups {
			if !runsTasks[g.Group] {
				s.Groups[i].Drains, s.Groups[i].Kills = 0, 0
			}
		}
		if len(s.Groups) > 1 {
			s.Groups = providers.Filter(s.Groups, func(g rollout.GroupStep) bool { return g.Group != allHosts })
		}
		last := len(turns) - 1
		switch {
		case len(s.Groups) == 0: // markers are removed
		case last < 0 || !slices.Contains(turns[last].Lanes, s.Lanes[0]):
			s.N = len(turns) + 1
			turns = append(turns, s)
		default:
			turns[last].Nodes = slices.Concat(turns[last].Nodes, s.Nodes)
			turns[last].Seconds = max(turns[last].Seconds, s.Seconds)
			for i := range turns[last].Groups {
				join(&turns[last].Groups[i], s.Groups)
			}
		}
	}
	return turns
}

// join adds to a group's step what a later step of the same turn says about that group.
func join(g *rollout.GroupStep, later []rollout.GroupStep) {
	x, found := providers.First(later, func(x rollout.GroupStep) bool { return x.Group == g.Group })
	if !found {
		return
	}
	g.Down, g.Up = providers.SortedSet(append(g.Down, x.Down...)), providers.SortedSet(append(g.Up, x.Up...))
	g.Restarts = providers.SortedSet(append(g.Restarts, x.Restarts...))
	g.Serving, g.Seconds = min(g.Serving, x.Serving), max(g.Seconds, x.Seconds)
}
