package apply

import (
	"context"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/planner"
)

// carryOut runs in the lane's goroutine: send the batch, then read again. items are those of the
// batch's steps.
func carryOut(ctx context.Context, l plan.Lane, msg plan.Batch, items []*planner.Item,
	on func(plan.Progress)) batchResult {
	r := batchResult{verdicts: make([]string, len(items))}
	if r.outcomes, r.err = l.Run(ctx, msg, on); r.err == nil {
		r.err = verify(ctx, l, items, &r)
	}
	return r
}

// verify reads what the batch changed once more: what is still different after
// its operations succeeded is an error, not a surprise of the next plan.
func verify(ctx context.Context, l plan.Lane, items []*planner.Item, r *batchResult) error {
	var qs []plan.Query
	for i, it := range items {
		if !r.outcomes[i].Skipped && r.outcomes[i].Err == nil && !it.Gate {
			qs = append(qs, it.Spec.Queries()...)
		}
	}
	if len(qs) == 0 {
		return nil
	}
	got, err := l.Read(ctx, fleet.Distinct(qs))
	if err != nil {
		return fmt.Errorf("the changes were made but could not be verified: %w", err)
	}
	r.facts = got.Facts
	r.clusters = map[int]string{}
	for i, it := range items {
		if r.outcomes[i].Skipped || r.outcomes[i].Err != nil || it.Gate {
			continue
		}
		c := it.Verified(got.Facts)
		r.clusters[i] = c.Cluster
		if it.Change.Action == plan.Forget && len(it.Change.Ops) == 0 { // the reason may be on another lane
			continue
		}
		if c.IsChange() && c.Action != plan.Forget || c.Refusal != nil {
			r.verdicts[i] = unconverged(c)
			if c.DiagnosticQuery == nil || r.outcomes[i].Output != "" {
				continue
			}
			if more, err := l.Read(ctx, []plan.Query{c.DiagnosticQuery}); err == nil &&
				more.Facts[c.DiagnosticQuery.Key()] != nil {
				r.outcomes[i].Output = fmt.Sprint(more.Facts[c.DiagnosticQuery.Key()])
			}
		}
	}
	return nil
}

func unconverged(c plan.Change) string {
	var b strings.Builder
	b.WriteString("every operation succeeded, but the host still differs from the configuration")
	for _, d := range c.Deltas {
		// A rollback names the content of a file by its path.
		if d.Secrecy >= plan.Hidden || d.Text || strings.HasPrefix(d.Field, "/") || planner.LikelySecret(d) {
			fmt.Fprintf(&b, "; %s differs", d.Field)
		} else {
			fmt.Fprintf(&b, "; %s is %q instead of %q", d.Field, d.Before, d.After)
		}
	}
	for _, y := range c.Why {
		b.WriteString("; " + y)
	}
	if c.Refusal != nil {
		b.WriteString("; " + c.Problem())
	}
	return b.String()
}
