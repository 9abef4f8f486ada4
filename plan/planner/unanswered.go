package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
)

// A finder that gets no answer assumes the worst. That is no reason to ask for consent: users would learn to give it
// always. So a plan that can't rule out a loss fails like one with an unreachable host, and doesn't show its Guesses.
// With Options.AllowUnreachable the user goes on without the answers, and an assumed loss counts like any other.

// silence says why a lane that a finder asked in vain didn't answer. It is "" if the plan leaves the lane out, or if
// the finder only rejected the answer: another plan wouldn't know more.
func (p *draft) silence(q *plan.Inquiry, lane string) string {
	switch {
	case p.Read.Beside[lane], p.Read.Paused[lane], !slices.Contains(p.Read.Lanes, lane):
		return ""
	case p.Read.Errs[lane] != nil:
		return fleet.ReasonAfterName(lane, p.Read.Errs[lane])
	case q.TimedOut(lane):
		return "a query timed out."
	}
	return ""
}

// watch calls find, and returns the silence of each lane that should have answered it.
func (p *draft) watch(q *plan.Inquiry, find func()) map[string]string {
	silent := map[string]string{}
	for _, lane := range q.Unanswered(find) {
		if why := p.silence(q, lane); why != "" {
			silent[lane] = why
		}
	}
	return silent
}

// missed records a result of watch for one of the item's finders.
func (it *Item) missed(silent map[string]string) {
	if it.silent == nil {
		it.silent = map[string]string{}
	}
	maps.Copy(it.silent, silent)
}

// assumed marks the effects of a finder that missed answers, whether or not it noticed that.
func assumed(effects []plan.Effect, silent map[string]string) []plan.Effect {
	if len(silent) == 0 {
		return effects
	}
	reason := "no answer from " + diag.Listed(slices.Sorted(maps.Keys(silent)), 5)
	var out []plan.Effect
	for _, e := range effects {
		out = append(out, e.Assumed(reason))
	}
	return out
}

func isAssumed(e plan.Effect) bool { return e.Unread != "" }

// doubts returns the reasons why it is unknown whether an item needs a consent that it lacks, by lane or address.
func (p *draft) doubts(it *Item) map[string]string {
	if it.Change.Refusal != nil || len(it.Change.Effects)+len(it.silent) == 0 {
		return nil
	}
	o := p.OptionsFor(it.Resource)
	refused := o.RefusedEffects(it.Change)
	at := slices.IndexFunc(refused, isAssumed)
	switch {
	case at < 0 && (!it.usersUnread || o.Allows(plan.AllowInUse)):
		return nil
	case len(it.silent) > 0:
		return it.silent
	}
	return map[string]string{fmt.Sprintf("%s on %s", it.Addr, it.Where()): refused[at].Unread}
}

// unanswered returns one error for all changes with doubts, and takes the assumed effects out of these changes.
func (p *draft) unanswered() diag.List {
	if p.Options.AllowUnreachable {
		return nil
	}
	var changes []string
	p.silent = map[string]string{}
	for _, it := range p.Items {
		if reasons := p.doubts(it); len(reasons) > 0 {
			maps.Copy(p.silent, reasons)
			changes = append(changes, string(it.Addr))
			it.Change.Effects = slices.DeleteFunc(slices.Clone(it.Change.Effects), isAssumed)
		}
	}
	if len(changes) == 0 {
		return nil
	}
	slices.Sort(changes)
	var reasons, undeclared []string
	for _, name := range slices.Sorted(maps.Keys(p.silent)) {
		reasons = append(reasons, name+": "+p.silent[name])
		if p.Read.Left[name] && p.Read.Errs[name] != nil {
			undeclared = append(undeclared, name)
		}
	}
	text := fmt.Sprintf("Answers are missing, so the plan can't tell what is lost by the change of %s.\n%s\n"+
		"Nothing was changed. Plan again. For slow hosts, raise -read-timeout. If a host or an API stays down, "+
		"add -allow-unreachable: the plan then names what it can't rule out.",
		diag.Listed(slices.Compact(changes), 5), indented(reasons, ""))
	if len(undeclared) > 0 {
		text += " If a removed host is gone permanently, add -forget=" + strings.Join(undeclared, ",") + " instead."
	}
	return diag.List{{Kind: diag.Unreachable, Summary: "Hosts didn't answer", Detail: text}}
}

// withoutRepeats drops the errors about single hosts that the error of unanswered already names.
func (p *draft) withoutRepeats(ds diag.List) diag.List {
	return slices.DeleteFunc(ds, func(d diag.Diagnostic) bool {
		return d.Kind == diag.Unreachable && p.silent[d.Host] != ""
	})
}
