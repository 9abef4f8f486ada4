package planner

import (
	"github.com/clusterform/clusterform/plan"
)

// Baseline returns the differences that the baseline lacks for the plan to be empty. It omits
// resources that only react to another change: once that change is left alone, the
// next plan shows whether they still differ. It needs Options.Baseline.
func (p *Plan) Baseline() plan.Baseline { return p.differs }

// Uncompared returns the resources with a baseline that the plan leaves alone because their API doesn't answer.
func (p *Plan) Uncompared() (addresses []string) {
	for _, it := range p.Items {
		if it.Change.Left && it.Change.Blind {
			addresses = append(addresses, string(it.Addr))
		}
	}
	return addresses
}

// differ records what the items would change. Differences that the baseline covers aren't among
// them.
func (p *draft) differ() {
	if p.differs == nil {
		p.differs = plan.Baseline{}
	}
	for _, it := range p.Items {
		if d, ok := it.DifferenceOf(it.Change); ok && !it.Removal && !it.reacts {
			p.differs[it.Key()] = d
		}
	}
}

// dropBaselines drops the baseline of everything that a changed resource reacts to: a daemon that
// restarts picks up its whole declared configuration. It reports whether it dropped any.
func (p *draft) dropBaselines() bool {
	if p.Options.Baseline {
		p.differ()
	}
	left := map[string][]*Item{} // by key and by barrier
	for _, it := range p.Items {
		if it.Change.Left {
			for _, name := range append([]string{it.Key()}, it.In...) {
				left[name] = append(left[name], it)
			}
		}
	}
	some := false
	for _, it := range p.Items {
		if len(left) == 0 || !it.Change.IsChange() || keepsProcess(it) {
			continue
		}
		for _, t := range it.Triggers {
			for _, other := range left[t] {
				other.Baseline, p.baselineEnded[other.Resource] = "", true
				some = true
			}
			delete(left, t)
		}
	}
	return some
}

// keepsProcess reports whether the change of a service doesn't make its process read any settings.
func keepsProcess(it *Item) bool {
	s, tells := it.Spec.(interface{ KeepsProcess(plan.Change) bool })
	return tells && s.KeepsProcess(it.Change)
}
