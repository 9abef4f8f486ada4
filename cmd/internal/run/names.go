package run

import (
	"context"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/secret"
)

// makePlan is planner.Make on the session's lanes. Only ledgers have the names of removed blocks and hosts, so it tells
// the set of secrets that these were declared in clear.
func (s *Session) makePlan(ctx context.Context, d *plan.Desired, o plan.Options) (*planner.Plan, diag.List) {
	p, ds := planner.Make(ctx, d, s.lanes, o)
	if p == nil {
		return p, ds
	}
	for _, it := range p.Items {
		if it.Removal {
			s.config.Secrets.AddName(it.Lane)
			s.config.Secrets.AddName(it.Entry.ID) // such as a path
			addLabels(s.config.Secrets, it.Addr)
		}
	}
	return p, ds
}

// addLabels keeps the labels and keys of an address readable.
func addLabels(secrets *secret.Set, addr plan.Addr) {
	for _, part := range addr.Parts() {
		label, key, _ := strings.Cut(part, `["`)
		secrets.AddLabel(plan.WithoutKey(label))
		secrets.AddLabel(strings.TrimSuffix(key, `"]`))
	}
}
