package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// Two configurations in directories of the same name share their ledgers, so each would remove the
// other's work as no longer declared. Ledgers record where the files of their last run came from.

// namesakes refuses a configuration without a name if its ledgers list the work of another one.
func (p *draft) namesakes() diag.List {
	if !p.mayHaveNamesake() {
		return nil
	}
	o := p.overlap()
	var things []string
	var last *ledger.Ledger
	for _, lane := range slices.Sorted(maps.Keys(o.atRisk)) {
		if l := p.Read.Ledgers[lane]; o.isForeign(l.Origin, p.declared.Origin()) {
			things = append(things, o.atRisk[lane]...)
			last = l
		}
	}
	if last == nil {
		return nil
	}
	slices.Sort(things)
	return diag.List{{Kind: diag.Refused, Summary: "Another configuration may have this name",
		Detail: fmt.Sprintf("This configuration has no name, so it is called %q after its directory. Earlier runs "+
			"under that name, the last by %s, seem to come from another directory or repository. They own resources "+
			"that this run could remove: %s. Nothing was changed.\n\n"+
			"If they are two configurations, give this one its own name:\n\nclusterform {\n  name = \"…\"\n}\n\n"+
			"If they are the same, set name = %[1]q, or add -allow=takeover for one run.",
			p.Name, cmp.Or(last.By, "an unknown user"), diag.Listed(things, listedEffects))}}
}

func (p *Plan) mayHaveNamesake() bool {
	return p.declared.Unnamed && p.declared.Origin != nil && !p.Options.Allows(plan.AllowTakeover)
}

// severalOrigins is recorded once two origins have written a ledger. It differs from both, so a run that
// removes nothing doesn't earn the right to remove something later.
var severalOrigins = plan.Origin{Path: "several"}

// nextOrigin returns the origin that a run records on a lane.
func (p *Plan) nextOrigin(lane string) plan.Origin {
	own := p.declared.Origin()
	if p.mayHaveNamesake() && p.ownsOn(lane) && originsDiffer(p.Read.Ledgers[lane].Origin, own) {
		return severalOrigins
	}
	return own
}

// originsDiffer reports whether two origins certainly aren't the same.
func originsDiffer(recorded, own plan.Origin) bool {
	if recorded.Repository != "" && own.Repository != "" {
		return recorded.Repository != own.Repository
	}
	return recorded.Path != "" && recorded.Path != own.Path
}

// overlap compares the objects in all ledgers with the declared ones.
type overlap struct {
	atRisk               map[string][]string // in words, by lane
	kept, removed, added int
}

func (p *draft) overlap() overlap {
	o := overlap{atRisk: map[string][]string{}}
	if !slices.ContainsFunc(p.Read.Lanes, p.ownsOn) {
		return o
	}
	declared, inherited := map[claimKey]bool{}, map[claimKey]bool{}
	for _, r := range p.declared.Resources {
		if from := p.inherited(r); from != nil {
			inherited[keyOf(from.lane, from.Claim)] = true
		}
		if c := r.Spec.Claim(); !c.IsZero() {
			declared[keyOf(r.Lane, c)] = true
		}
	}
	for lane, l := range p.Read.Ledgers {
		for _, e := range l.Owned {
			isDeclared := declared[keyOf(lane, e.Claim)] || inherited[keyOf(lane, e.Claim)]
			if isDeclared {
				o.kept++
			} else {
				o.removed++
			}
			if !isDeclared || p.Options.Destroy || p.Options.Rollback {
				o.atRisk[lane] = append(o.atRisk[lane], fmt.Sprintf("the %s %s on %s", e.Kind, e.ID, lane))
			}
		}
	}
	o.added = len(declared) - o.kept
	return o
}

func (p *Plan) ownsOn(lane string) bool {
	l := p.Read.Ledgers[lane]
	return l != nil && len(l.Owned) > 0
}

// isForeign reports whether a ledger with an origin is that of another configuration. If the origins
// can't tell, the contents decide: another configuration has its own objects, and lacks many of these.
func (o overlap) isForeign(recorded, own plan.Origin) bool {
	switch {
	case originsDiffer(recorded, own):
		return true
	case recorded.Repository != "" && own.Repository != "", recorded.Workstation == own.Workstation:
		return false
	}
	return o.added > 0 && o.removed >= o.kept
}
