package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// A rollback is a plan like any other. Its items restore what the last rollout replaced,
// according to the ledgers. The order of groups, gates, windows, the simulation and the walk
// are the same as in any plan.

// LastRollout says which rollout a plan with Options.Rollback takes back.
type LastRollout struct {
	Run   string    `json:"run"` // that began it
	Begun time.Time `json:"begun"`
	Hosts []string  `json:"hosts"`
}

// planBack makes the items that take the last rollout back.
func (p *Plan) planBack(ctx context.Context, kept []*Resource, read *reading, lanes Lanes) diag.List {
	p.ix = newIndex(nil)
	last := latest(read.ledgers)
	if last == nil || last.Back {
		return nil
	}
	p.Last = &LastRollout{Run: last.ID, Begun: last.Begun}
	todo := map[string]Snapshot{} // by key
	runs := map[string]bool{}
	for _, r := range kept {
		_, runs[r.Key()] = r.Spec.(Reverter)
	}
	var stays []string
	removed := map[string]string{}
	for _, lane := range read.lanes {
		l := read.ledgers[lane]
		if l == nil || !l.Last.is(last) {
			continue
		}
		p.Last.Hosts = append(p.Last.Hosts, lane)
		maps.Copy(removed, l.Last.Removed)
		for _, a := range inOrder(l.Last.Changed) {
			if k, past := Key(Addr(a), lane), l.Last.Changed[a]; len(past.Objects) > 0 || past.Noted != nil && runs[k] {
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
	more := map[string][]Query{}
	for _, r := range rs {
		if _, ok := todo[r.Key()]; !ok {
			continue
		}
		for _, q := range r.Spec.Queries() {
			if _, known := read.facts[r.Lane][q.Key()]; !known {
				more[r.Lane] = append(more[r.Lane], q)
			}
		}
	}
	ds := p.readAlso(ctx, more, read, lanes)
	p.planApply(rs, nil, read)
	if len(stays) > 0 {
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "The rollback is incomplete",
			Detail: fmt.Sprintf("A rollback restores files, packages, services and apps. "+
				"The rollout also changed these, which stay as they are: %s.", listed(stays, 12))})
	}
	return ds
}

// inOrder returns the keys of pasts in the order in which they were recorded.
func inOrder(pasts map[string]Snapshot) []string {
	return slices.SortedFunc(maps.Keys(pasts), func(a, b string) int {
		return cmp.Or(pasts[a].Order-pasts[b].Order, strings.Compare(a, b))
	})
}

// backResources returns the resources of a way back to the pasts in todo, which are by key: what
// is to be restored, the gates of members, and everything else as unchanged resources, which
// keep the order and the groups complete.
func (p *Plan) backResources(kept []*Resource, todo map[string]Snapshot) []*Resource {
	declared := map[string]bool{}
	for _, r := range kept {
		declared[r.Key()] = true
	}
	// What was removed returns in reverse order, and before the processes of its member restart.
	var rs, removed []*Resource
	lastRemoved := map[string][]string{} // by group and lane
	for _, k := range slices.Backward(inOrder(todo)) {
		if declared[k] {
			continue
		}
		at := strings.LastIndexByte(k, '@')
		addr, lane, member := k[:at], k[at+1:], memberKey(todo[k].Group, k[at+1:])
		removed = append(removed, &Resource{Addr: Addr(addr), Lane: lane, Group: todo[k].Group, Needs: lastRemoved[member],
			Source: p.desired.HostSource[lane], Within: "the ledger of " + lane, Spec: p.back(nil, todo[k])})
		lastRemoved[member] = []string{k}
	}
	early := map[string][]string{} // by lane: what comes first
	for _, r := range kept {
		c := *r
		past, changed := todo[r.Key()]
		switch {
		case changed:
			c.Spec, c.Refuse, c.IgnoreChanges, c.Baseline = p.back(r.Spec, past), nil, nil, ""
			c.Preinstall, c.PreventDestroy = false, false
			if e, ok := c.Spec.(Early); ok && e.Early() {
				early[c.Lane] = append(early[c.Lane], c.Key())
				c.Needs, c.Triggers = nil, nil
			} else if _, runs := r.Spec.(Reverter); runs {
				c.Needs = slices.Concat(c.Needs, lastRemoved[memberKey(c.Group, c.Lane)])
			}
		case r.Gate && r.Group != "": // other gates, such as probes, wait for what is declared now
		default:
			c.Spec, c.Refuse = nothing{}, nil
		}
		rs = append(rs, &c)
	}
	rs = append(rs, removed...)
	for _, r := range rs {
		if first := early[r.Lane]; len(first) > 0 && !slices.Contains(first, r.Key()) {
			r.Needs = slices.Concat(r.Needs, first)
		}
	}
	return rs
}

func (p *Plan) back(s Spec, past Snapshot) Spec {
	if r, ok := s.(Reverter); ok {
		return r.Return(past)
	}
	if p.desired.Back == nil {
		return nothing{}
	}
	return p.desired.Back(past)
}

func listed(names []string, most int) string {
	text := strings.Join(names[:min(len(names), most)], ", ")
	if more := len(names) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// takesBack reports whether a lane has something of the rollout that the plan
// takes back.
func (p *Plan) takesBack(lane string) bool {
	l := p.ledgers[lane]
	return p.Last != nil && l != nil && l.Last.is(&Rollout{ID: p.Last.Run, Begun: p.Last.Begun})
}
