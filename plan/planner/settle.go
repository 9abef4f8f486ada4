package planner

import (
	"context"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
)

// A group that is read during a temporary state, such as an election, looks as if none of its
// members served, and its rollout would be ordered for that. So it is read again for a while
// before the plan is made.

const (
	settleTries = 10
	settleAgain = time.Second
)

// settle reads unsettled groups again until they settle or the time is up, and warns of those
// that don't settle.
func (p *draft) settle(ctx context.Context) diag.List {
	ds := p.findHung(ctx)
	for _, g := range p.declared.Groups {
		if g.Decide == nil || g.Ask == nil {
			continue
		}
		for try := 0; ; try++ {
			ms := p.readMembers(g)
			why := g.Decide(ms, p.Read.Facts).Unsettled
			if why == "" {
				break
			}
			if try == settleTries {
				ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Group is not settled", Subject: g.Source.Ptr(),
					Detail: fmt.Sprintf("%s: %s That did not change within %s, so the plan takes it as the current state. If it is about to change, plan again afterwards.", g.Name, why, settleTries*settleAgain)})
				break
			}
			if !fleet.Sleep(ctx, settleAgain, nil) {
				return ds
			}
			more := map[string][]plan.Query{}
			for _, m := range ms {
				more[m.Lane] = g.Ask(m.Lane)
			}
			ds = append(ds, p.Read.ReadAlso(ctx, more)...)
		}
	}
	return ds
}

// findHung asks the silent members a second time, and notes those that hang.
func (p *draft) findHung(ctx context.Context) diag.List {
	silent, again := map[*plan.Group][]string{}, map[string][]plan.Query{}
	for _, g := range p.declared.Groups {
		if g.Ask == nil {
			continue
		}
		for _, lane := range p.readLanes(g) {
			if qs := g.SecondLook(lane, p.Read.Facts); qs != nil {
				silent[g], again[lane] = append(silent[g], lane), append(again[lane], qs...)
			}
		}
	}
	if len(silent) == 0 {
		return nil
	}
	ds := p.Read.ReadAlso(ctx, again)
	p.hung = map[string]string{}
	for g, lanes := range silent {
		for _, lane := range lanes {
			p.hung[plan.MemberKey(g.Name, lane)] = g.HealthOf(lane, p.Read.Facts).Hung
		}
	}
	return ds
}

// hungService returns Input.Hung of an item.
func (p *draft) hungService(it *Item) string {
	if len(p.hung) == 0 || !it.IsProcess() {
		return ""
	}
	return p.hung[plan.MemberKey(it.Group, it.Lane)]
}

// readLanes returns the lanes of the declared members of a group that were read.
func (p *draft) readLanes(g *plan.Group) (lanes []string) {
	seen := map[string]bool{}
	for _, r := range p.declared.Resources {
		if r.Group != g.Name || seen[r.Lane] {
			continue
		}
		seen[r.Lane] = true
		if _, lost := p.Read.Errs[r.Lane]; !lost && p.Read.Facts[r.Lane] != nil {
			lanes = append(lanes, r.Lane)
		}
	}
	return lanes
}

func (p *draft) readMembers(g *plan.Group) (out []plan.Member) {
	for _, lane := range p.readLanes(g) {
		serves := g.HealthOf(lane, p.Read.Facts).Counts()
		out = append(out, plan.Member{Lane: lane, Facts: p.Read.Facts[lane], Serving: serves})
	}
	return out
}
