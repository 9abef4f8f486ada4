package state

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// roleBlock has what the masters keep about a role.
type roleBlock struct {
	Role   string                  `cf:",label"`
	Range  diag.Range              `cf:",range"`
	Weight providers.Attr[float64] `cf:"weight" doc:"share of the role when resources are scarce; the weight is 1 if unset, also after you remove the block"`
	Quota  *quotaBlock             `cf:"quota,block" doc:"guarantees and limits of the role"`
}

func (c Cluster) checkWeight(r roleBlock) diag.List {
	switch flag, ok := c.Flags["weights"]; {
	case !release.RunningWeights.In(c.Version):
		return diag.Errorf(r.Weight.At, "Weights of a later version", "Changing weights at run time needs Mesos 1.0.0; for %s, set flags = { weights = \"%s=%g\" } in the masters block.", c.Version, r.Role, r.Weight.V)
	case r.Weight.V <= 0:
		return diag.Errorf(r.Weight.At, "Weight is not positive", "A weight must be greater than 0, such as 2 or 0.5; this is %g.", r.Weight.V)
	case ok:
		for w := range strings.SplitSeq(flag, ",") {
			if name, _, _ := strings.Cut(strings.TrimSpace(w), "="); name == r.Role {
				return diag.Errorf(r.Weight.At, "Weight in two places", "The masters' flag weights also sets %q. The flag only applies to roles without a weight; remove %[1]q from the flag.", r.Role)
			}
		}
	}
	return nil
}

// weight is the weight of a role. One that was set cannot be removed, only set
// to 1, which is what roles without one have (Mesos docs/weights.md).
type weight struct {
	operator.Masters
	ID    string
	Role  string
	Value float64
	Gone  bool
}

func (s weight) Claim() plan.Claim {
	return plan.Claim{Kind: weightKind, ID: s.ID, Shared: true, Data: map[string]string{"role": s.Role}}
}

func (s weight) query() steps.Ask { return s.Ask("/weights") }

func (s weight) Queries() []plan.Query { return []plan.Query{s.query()} }

type weightJSON struct {
	Role   string  `json:"role"`
	Weight float64 `json:"weight"`
}

// have is the weight that the masters use now; set says that it was given.
func (s weight) have(f plan.Facts) (value float64, set bool, why string, asked bool) {
	var list []weightJSON
	why, asked = operator.Read(f, s.query(), &list)
	for _, w := range list {
		if w.Role == s.Role {
			return w.Weight, true, why, asked
		}
	}
	return 1, false, why, asked
}

func (s weight) Diff(in plan.Input) plan.Change {
	have, set, why, asked := s.have(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	if s.Gone {
		if c, ok := untouched(in, why); ok {
			return c
		}
	}
	d := plan.Delta{Field: "weight", Before: amount.Number(have), After: amount.Number(s.Value)}
	done := func(f plan.Facts) (bool, string) {
		now, _, why, _ := s.have(f)
		return why == "" && sameScalar(now, s.Value), cmp.Or(why, "it is "+amount.Number(now))
	}
	what := fmt.Sprintf("set the weight of role %s to %s", s.Role, amount.Number(s.Value))
	put := s.Request("PUT", "/weights", operator.JSON, operator.Compact([]weightJSON{{s.Role, s.Value}}))
	ops := []plan.Operation{s.Call(what, s.Queries(), done, put.Always)}
	switch {
	case why != "":
		return blind(in, why, ops, d)
	case sameScalar(have, s.Value):
		return plan.NoChange()
	case s.Gone:
		return plan.Change{Action: plan.Delete, Ops: ops, Deltas: []plan.Delta{d}, Why: []string{"it is no longer declared, and a weight can only be reset to 1"}}
	}
	c := plan.Change{Action: plan.Update, Ops: ops, Deltas: []plan.Delta{d}}
	if !set {
		c.Action = plan.Create
	}
	return c
}
