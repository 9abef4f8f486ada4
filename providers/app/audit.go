package app

import "github.com/clusterform/clusterform/plan"

// auditOf returns the plan.Resource.Audit of a declared app or job, nil if its platform has none.
func auditOf(spec plan.Spec) func(plan.Input, plan.Change) plan.Audit {
	var auditor Auditor
	switch r := spec.(type) {
	case Resource:
		auditor, _ = r.App.(Auditor)
	case JobResource:
		auditor, _ = r.Job.(Auditor)
	}
	if auditor == nil {
		return nil
	}
	return func(in plan.Input, c plan.Change) plan.Audit {
		if in.Made() && !in.Owned.Adopted && !in.Owned.Existed {
			return plan.Audit{}
		}
		audit := auditor.Audit(in)
		audit.Replaced = audit.Replaced && c.IsChange() && len(c.Deltas) > 0
		return audit
	}
}
