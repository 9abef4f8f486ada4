package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// listedEffects is how many effects of one change a refusal lists.
const listedEffects = 12

// findEffects returns what the finders of an item's change find.
func (it *Item) findEffects(q *plan.Inquiry) []plan.Effect {
	var found []plan.Effect
	for _, guard := range it.Change.Guards {
		found = append(found, guard.Effects(q, it.Lane)...)
	}
	return found
}

// watchEffects is like findEffects, and marks the effects of finders that missed answers. It also returns the
// lanes that they have asked in vain.
func (p *draft) watchEffects(q *plan.Inquiry, it *Item) (all []plan.Effect, unread []string) {
	unread = q.Unanswered(func() {
		for _, guard := range slices.Concat(it.Change.Guards, it.Guards) {
			var found []plan.Effect
			silent := p.watch(q, func() { found = guard.Effects(q, it.Lane) })
			all = append(all, assumed(found, silent)...)
			it.missed(silent)
		}
	})
	return all, unread
}

// unchecked returns the note for a change whose finders got no answer from some lanes.
func (p *draft) unchecked(lanes []string) []string {
	hosts := slices.DeleteFunc(lanes, func(lane string) bool {
		_, isHost := p.declared.Members[lane]
		return !isHost
	})
	if len(hosts) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the plan couldn't check %s, so this change may have further effects there",
		diag.Listed(hosts, 5))}
}

// unannounced returns the effects of an item that need consent now, and that the plan didn't show.
func (p *Plan) unannounced(it *Item, now []plan.Effect) []plan.Effect {
	return slices.DeleteFunc(plan.Unannounced(it.Change.Effects, now), func(e plan.Effect) bool {
		return e.FollowsTask && slices.ContainsFunc(p.Items, func(other *Item) bool {
			return len(plan.Unannounced(other.Change.Effects, []plan.Effect{e})) == 0
		})
	})
}

func (p *Plan) planned() []plan.Planned {
	changes := slices.DeleteFunc(slices.Clone(p.Items), func(it *Item) bool { return !it.Change.IsChange() })
	out := make([]plan.Planned, len(changes))
	for i, it := range changes {
		out[i] = plan.Planned{Resource: it.Resource, Change: it.Change, Predecessors: it.Predecessors,
			Replaced: it.Replacement != nil}
	}
	return out
}

// jointEffects returns the effects that no change has alone, and the lanes that their finders missed, both by key.
func (p *draft) jointEffects(q *plan.Inquiry) (map[string][]plan.Effect, map[string]map[string]string) {
	all, missed := map[string][]plan.Effect{}, map[string]map[string]string{}
	for _, find := range p.declared.Effects {
		var found map[string][]plan.Effect
		silent := p.watch(q, func() { found = find(q) })
		for key, effects := range found {
			all[key] = append(all[key], assumed(effects, silent)...)
			if len(silent) > 0 {
				missed[key] = silent
			}
		}
	}
	return all, missed
}

// losses refuses changes with effects that need a consent which the run doesn't give.
func (p *draft) losses() diag.List {
	var ds diag.List
	for _, it := range p.Items {
		if len(it.Change.Effects) == 0 || it.Change.Refusal != nil {
			continue
		}
		refused := p.OptionsFor(it.Resource).RefusedEffects(it.Change)
		if len(refused) == 0 {
			continue
		}
		var texts []string
		for _, e := range refused {
			texts = append(texts, e.String())
		}
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Change needs consent", Within: it.Within,
			Host: it.HostName(), Subject: it.Source.Ptr(),
			Detail: fmt.Sprintf("The change of %s on %s\n%s\nNothing was changed. %s",
				it.Addr, it.Where(), indented(texts, " (the plan lists all)"), p.remedies(it, refused))})
	}
	return ds
}

// indented lists the first of some texts, a line each. The hint follows the number of the others.
func indented(texts []string, hint string) string {
	var b strings.Builder
	for _, text := range texts[:min(len(texts), listedEffects)] {
		fmt.Fprintf(&b, "  %s\n", text)
	}
	if rest := len(texts) - listedEffects; rest > 0 {
		fmt.Fprintf(&b, "  and %d more%s\n", rest, hint)
	}
	return b.String()
}

// remedies says how to avoid effects, and how to accept them.
func (p *draft) remedies(it *Item, effects []plan.Effect) string {
	var sentences, dangers []string
	for i, e := range effects {
		if i < listedEffects && e.Remedy != "" && !slices.Contains(sentences, e.Remedy) {
			sentences = append(sentences, e.Remedy)
		}
		if !slices.Contains(dangers, e.Needs) {
			dangers = append(dangers, e.Needs)
		}
	}
	return strings.Join(append(sentences, p.howToAccept(it, dangers...)), " ")
}
