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
	var ds diag.List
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

// readMembers are the declared members of a group that were read.
func (p *draft) readMembers(g *plan.Group) []plan.Member {
	var out []plan.Member
	seen := map[string]bool{}
	for _, r := range p.declared.Resources {
		f := p.Read.Facts[r.Lane]
		if r.Group != g.Name || seen[r.Lane] || f == nil {
			continue
		}
		seen[r.Lane] = true
		if _, lost := p.Read.Errs[r.Lane]; !lost {
			serves, _ := g.Serves(r.Lane, p.Read.Facts)
			out = append(out, plan.Member{Lane: r.Lane, Facts: f, Serving: serves})
		}
	}
	return out
}
