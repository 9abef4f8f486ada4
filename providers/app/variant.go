package app

import "github.com/clusterform/clusterform/plan"

// variant is the base of the specs that do something else with an app than to apply its block. It forwards what the
// planner asks of a Resource, except Diff.
type variant struct{ Resource Resource }

// The planner looks for these interfaces at run time, so the loss of one would still compile.
var _ interface {
	plan.Digester
	plan.Heir
	plan.Noter
	plan.Renamed
	plan.Reverter
	plan.UserFinder
} = variant{}

func (v variant) Queries() []plan.Query                    { return v.Resource.Queries() }
func (v variant) StatusQueries() []plan.Query              { return v.Resource.StatusQueries() }
func (v variant) Claim() plan.Claim                        { return v.Resource.Claim() }
func (v variant) Digest() string                           { return v.Resource.Digest() }
func (v variant) Inherits(c plan.Claim, f plan.Facts) bool { return v.Resource.Inherits(c, f) }
func (v variant) Note(in plan.Input) map[string]string     { return v.Resource.Note(in) }
func (v variant) Return(past plan.Snapshot) plan.Spec      { return v.Resource.Return(past) }

func (v variant) Since(in plan.Input, old plan.Orphan) ([]plan.Delta, bool) {
	return v.Resource.Since(in, old)
}

func (v variant) Find(q *plan.Inquiry, lane string) ([]plan.User, string) {
	return v.Resource.Find(q, lane)
}
