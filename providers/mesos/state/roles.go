package state

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// Roles are what a registry holds of roles, as the masters answer.
type Roles struct {
	Weights []weightJSON      `json:"weights,omitempty"`
	Infos   []quotaInfoJSON   `json:"infos,omitempty"`
	Configs []quotaConfigJSON `json:"configs,omitempty"`
}

// AskRoles are the questions that ReadRoles needs answers to.
func AskRoles(m operator.Masters) []plan.Query {
	return []plan.Query{weight{Masters: m}.query(), quota{Masters: m}.query()}
}

// ReadRoles reads the answers. It fails if one is missing. Versions without weights (before 1.0) or
// quotas (before 0.27) have none.
func ReadRoles(f plan.Facts, m operator.Masters) (Roles, error) {
	var out, quotas Roles
	ofWeights, ofQuotas := weight{Masters: m}.query(), quota{Masters: m}.query()
	if why, _ := operator.Read(f, ofWeights, &out.Weights); why != "" && !operator.Unknown(f, ofWeights) {
		return Roles{}, fmt.Errorf("%s: %s", ofWeights.Path, why)
	}
	if why, _ := operator.Read(f, ofQuotas, &quotas); why != "" && !operator.Unknown(f, ofQuotas) {
		return Roles{}, fmt.Errorf("%s: %s", ofQuotas.Path, why)
	}
	// Masters still list a quota that was removed, without any amounts.
	out.Infos = providers.Filter(quotas.Infos, func(q quotaInfoJSON) bool { return len(q.Guarantee) > 0 })
	out.Configs = providers.Filter(quotas.Configs, func(q quotaConfigJSON) bool { return !none(q.Guarantees, q.Limits) })
	return out, nil
}

// Write makes the operations that write the roles into an empty registry. v1 says that its masters
// are of 1.9.0 or later. Older masters reported only guarantees, which were also the limits.
func (r Roles) Write(m operator.Masters, v1 bool) []plan.Operation {
	var ops []plan.Operation
	for _, w := range r.Weights {
		s := weight{Masters: m, Role: w.Role, Value: w.Weight}
		c := s.Diff(plan.Input{Facts: plan.Facts{s.query().Key(): steps.HTTPFact{Error: "not asked yet"}}})
		ops = append(ops, c.Ops...)
	}
	told := map[string]bool{}
	if v1 {
		for _, q := range r.Configs {
			told[q.Role] = true
			ops = append(ops, quota{Masters: m, Role: q.Role, Guarantees: plainScalars(q.Guarantees), Limits: plainScalars(q.Limits), Force: true, V1: true}.write(false)...)
		}
	}
	for _, q := range r.Infos {
		if told[q.Role] {
			continue
		}
		g := q.guarantees()
		ops = append(ops, quota{Masters: m, Role: q.Role, Guarantees: g, Limits: g, Force: true, V1: v1}.write(false)...)
	}
	return ops
}
