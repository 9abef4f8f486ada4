package planner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planfile"
)

// A rollback is a plan like any other. Its items restore what the last rollout replaced,
// according to the ledgers. The order of groups, gates, windows, the simulation and the walk
// are the same as in any plan.

// planBack makes the items that take the last rollout back.
func (p *draft) planBack(ctx context.Context, kept []*plan.Resource) diag.List {
	p.ix = depend.New(nil)
	last := ledger.Latest(p.Read.Ledgers)
	if last == nil || last.Back {
		return nil
	}
	p.Last = &planfile.LastRollout{Run: last.ID, Begun: last.Begun}
	todo := map[string]plan.Snapshot{} // by key
	runs := map[string]bool{}
	for _, r := range kept {
		_, runs[r.Key()] = r.Spec.(plan.Reverter)
	}
	var stays []string
	var replaced []plan.Claim
	removed := map[string]string{}
	for _, lane := range p.Read.Lanes {
		l := p.Read.Ledgers[lane]
		if l == nil || !l.Last.Is(last) {
			continue
		}
		p.Last.Hosts = append(p.Last.Hosts, lane)
		maps.Copy(removed, l.Last.Removed)
		for _, a := range inOrder(l.Last.Changed) {
			k, past := plan.Key(plan.Addr(a), lane), l.Last.Changed[a]
			if why := past.Noted[plan.NoWayBack]; why != "" {
				return diag.List{{Kind: diag.Refused, Summary: "Refused as unsafe", Detail: a + ": " + why}}
			}
			if p.replaced(a, past) {
				replaced = append(replaced, past.Entry.Claim)
			}
			if len(past.Objects) > 0 || past.Noted != nil && (runs[k] || p.returns(a, past)) {
				todo[k] = past
			} else {
				stays = append(stays, k)
			}
		}
	}
	for _, host := range slices.Sorted(maps.Keys(removed)) {
		if group := removed[host]; group != "" {
			return diag.List{{Kind: diag.Refused, Summary: "Refused as unsafe", Detail: fmt.Sprintf(
				"The last rollout removed %s from %s. A rollback doesn't add members: "+
					"add the host to the configuration again, and apply.", host, group)}}
		}
		stays = append(stays, "the removed host "+host)
	}
	rs := p.backResources(kept, todo)
	ds := p.Read.ReadMore(ctx, slices.DeleteFunc(slices.Clone(rs), func(r *plan.Resource) bool {
		_, restored := todo[r.Key()]
		return !restored
	}))
	if refusal := p.refuseDangling(rs, replaced); refusal != nil {
		return append(ds, refusal...)
	}
	p.planApply(rs, nil)
	p.Unrestored = stays
	if len(stays) > 0 {
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "The rollback is incomplete",
			Detail: fmt.Sprintf("A rollback restores files, packages, services and apps. "+
				"The rollout also changed these, which stay as they are: %s.", diag.Listed(stays, 12))})
	}
	return append(ds, p.keptByEarlierRuns(todo)...)
}

// returns reports whether a rollback creates a removed object of an API again. It doesn't if another
// object has replaced it, or another block declares it.
func (p *draft) returns(addr string, past plan.Snapshot) bool {
	return past.Entry != nil && past.Entry.Shared && !strings.Contains(addr, ledger.WasSuffix) &&
		!slices.ContainsFunc(p.declared.Resources, func(r *plan.Resource) bool {
			return string(r.Addr) == addr || past.Entry.IsAbout(r.Spec.Claim())
		})
}

// replaced reports whether the rollout removed an object of an API for another one, as a move does.
func (p *draft) replaced(addr string, past plan.Snapshot) bool {
	if past.Entry == nil || !past.Entry.Shared || p.returns(addr, past) {
		return false
	}
	for _, l := range p.Read.Ledgers {
		for _, e := range l.Owned {
			if e.IsAbout(past.Entry.Claim) {
				return false
			}
		}
	}
	return true
}

// refuseDangling refuses a way back after which a resource would use an object that doesn't return.
func (p *draft) refuseDangling(rs []*plan.Resource, gone []plan.Claim) diag.List {
	for _, r := range rs {
		s, retains := r.Spec.(plan.PastRetainer)
		for _, c := range gone {
			if retains && s.Retained(c, p.Read.Facts[r.Lane]) {
				return diag.List{{Kind: diag.Refused, Summary: "Refused as unsafe", Subject: r.Source.Ptr(),
					Detail: fmt.Sprintf("%s would point at the %s %s, which the last rollout moved or renamed. "+
						"A rollback doesn't undo that: set its previous platform and name, and apply.",
						r.Addr, c.Kind, c.ID)}}
			}
		}
	}
	return nil
}

// inOrder returns the keys of pasts in the order in which they were recorded.
func inOrder(pasts map[string]plan.Snapshot) []string {
	return slices.SortedFunc(maps.Keys(pasts), func(a, b string) int {
		return cmp.Or(pasts[a].Order-pasts[b].Order, strings.Compare(a, b))
	})
}

// backResources returns the resources of a way back to the pasts in todo, which are by key: what
// is to be restored, the gates of members, and everything else as unchanged resources, which
// keep the order and the groups complete.
func (p *Plan) backResources(kept []*plan.Resource, todo map[string]plan.Snapshot) []*plan.Resource {
	declared := map[string]bool{}
	for _, r := range kept {
		declared[r.Key()] = true
	}
	// What was removed returns in reverse order, and before the processes of its member restart.
	var rs, removed []*plan.Resource
	lastRemoved := map[string][]string{} // by group and lane
	for _, k := range slices.Backward(inOrder(todo)) {
		if declared[k] {
			continue
		}
		at := strings.LastIndexByte(k, '@')
		addr, lane, member := k[:at], k[at+1:], plan.MemberKey(todo[k].Group, k[at+1:])
		removed = append(removed, &plan.Resource{Addr: plan.Addr(addr), Lane: lane, Group: todo[k].Group,
			Needs: lastRemoved[member], NotAHost: p.declared.APIs[lane] != nil,
			Source: p.declared.HostSource[lane], Within: "the ledger of " + lane, Spec: p.back(nil, todo[k])})
		lastRemoved[member] = []string{k}
	}
	joined := func(key string) bool { // it goes back to not being a member
		past, changed := todo[key]
		return changed && !past.Alone && !past.Served && !past.WasOwned()
	}
	early := map[string][]string{} // by lane: what comes first
	for _, r := range kept {
		c := *r
		past, changed := todo[r.Key()]
		switch {
		case changed:
			c.Spec, c.Guards, c.IgnoreChanges, c.Baseline = p.back(r.Spec, past), nil, nil, ""
			c.Preinstall, c.PreventDestroy, c.Verify = false, false, nil
			if past.Group == "" && !past.WasOwned() { // no group counts on it
				c.Group, c.OtherGroups = "", nil
			}
			if plan.TraitsOf(c.Spec).Early {
				early[c.Lane] = append(early[c.Lane], c.Key())
				c.Needs, c.Triggers = nil, nil
			} else if _, runs := r.Spec.(plan.Reverter); runs {
				c.Needs = slices.Concat(c.Needs, lastRemoved[plan.MemberKey(c.Group, c.Lane)])
			}
		case r.Gate && r.Group != "" && !slices.ContainsFunc(r.Triggers, joined):
			// Other gates, such as probes, wait for what is declared now.
		default:
			c.Spec, c.Guards = nothing{}, nil
		}
		rs = append(rs, &c)
	}
	rs = append(rs, removed...)
	handBack(rs, removed, todo)
	for _, r := range rs {
		if first := early[r.Lane]; len(first) > 0 && !slices.Contains(first, r.Key()) {
			r.Needs = slices.Concat(r.Needs, first)
		}
	}
	return rs
}

// handBack puts each Retainer that goes back after the shared objects that return, and before those
// that the rollout created. A proxy then never names an app that doesn't run.
func handBack(rs, removed []*plan.Resource, todo map[string]plan.Snapshot) {
	for _, r := range rs {
		if _, retains := r.Spec.(plan.Retainer); !retains {
			continue
		}
		for _, o := range rs {
			switch past, changed := todo[o.Key()]; {
			case !changed || !o.Spec.Claim().Shared:
			case slices.Contains(removed, o):
				r.Follows = append(slices.Clip(r.Follows), o.Key())
			case past.Entry == nil:
				o.In = slices.DeleteFunc(slices.Clone(o.In), func(b string) bool { return slices.Contains(r.Needs, b) })
				o.Follows = append(slices.Clip(o.Follows), r.Key())
			}
		}
	}
}

// back returns the spec that goes back to a past state. s is nil if its block is gone.
func (p *Plan) back(s plan.Spec, past plan.Snapshot) plan.Spec {
	if s == nil && past.Entry != nil && past.Entry.Shared {
		s = p.removal(plan.Orphan{Claim: past.Entry.Claim})
	}
	if r, ok := s.(plan.Reverter); ok {
		return r.Return(past)
	}
	if p.declared.Back == nil {
		return nothing{}
	}
	return p.declared.Back(past)
}

// recordReturned gives the former entry to each item that a rollback finds in its former state. A killed rollback may
// have put it back without writing that down.
func (p *Plan) recordReturned(next *ledger.Ledger, lane string) {
	if !p.Options.Rollback || !p.takesBack(lane) {
		return
	}
	for _, it := range p.On(lane) {
		_, stays := it.Spec.(nothing)
		if past := next.Last.Changed[string(it.Addr)]; !stays && it.Change.Action == plan.None && past.Entry != nil {
			next.Owned[string(it.Addr)] = *past.Entry
		}
	}
}

// takesBack reports whether a lane has something of the rollout that the plan
// takes back.
func (p *Plan) takesBack(lane string) bool {
	l := p.Read.Ledgers[lane]
	return p.Last != nil && l != nil && l.Last.Is(&ledger.Rollout{ID: p.Last.Run, Begun: p.Last.Begun})
}
