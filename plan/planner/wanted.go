package planner

import (
	"context"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// readWanted reads the facts in Change.Wants, and decides again, until the diffs want nothing new.
func (p *draft) readWanted(ctx context.Context, decide func()) (ds diag.List) {
	tried := map[string]bool{}
	for {
		q := &plan.Inquiry{Missing: map[string][]plan.Query{}}
		for _, it := range p.Items {
			for lane, queries := range it.Change.Wants {
				q.Missing[lane] = append(q.Missing[lane], queries...)
			}
		}
		more := untried(q, tried, func(lane string) bool { return p.Read.Errs[lane] == nil })
		if len(more) == 0 {
			return ds
		}
		ds = append(ds, p.Read.ReadAlso(ctx, more)...)
		decide()
	}
}
