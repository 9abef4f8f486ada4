package planner

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
)

// Listed returns the items of the outline: those that do something, or have notes.
func (p *Plan) Listed() (items []*Item) {
	for _, it := range p.Items {
		if it.isListed() {
			items = append(items, it)
		}
	}
	return items
}

func (it *Item) isListed() bool { return it.Change.Action != plan.None || len(it.Change.Notes) > 0 }

// Outline is the plan as data. The package overview completes it for people.
func (p *Plan) Outline() *planfile.Outline {
	o := p.Options
	out := &planfile.Outline{Format: planfile.Format, Name: p.Name, Destroy: o.Destroy, Rollback: o.Rollback,
		Allow: o.Allow, Force: o.Force, Renew: o.Renew, Last: p.Last, Maintenance: o.Maintenance,
		Targets: o.Targets, Limit: o.Limit, Forget: o.Forget, AllowLost: o.AllowUnreachable, Lanes: p.Lanes,
		Timeline: p.Timeline, Groups: p.Groups, Unreachable: p.Unreachable, Passes: p.Passes}
	out.Clusters = p.clusters()
	out.Items = make([]planfile.OutlineItem, 0, len(p.Listed()))
	guessed := Guesses{}
	for _, it := range p.Items {
		c := &it.Change
		if it.New && p.Records(it) {
			out.Adopted++
		}
		if c.Left {
			out.Left++
		}
		if it.NotAHost && !slices.Contains(out.NotHosts, it.Lane) {
			out.NotHosts = append(out.NotHosts, it.Lane)
		}
		if !it.isListed() {
			continue
		}
		x := planfile.OutlineItem{Addr: it.Addr, Lane: it.Lane, Source: it.Source, Within: it.Within, Action: c.Action,
			Why: c.Why, Notes: c.Notes, Risk: c.Risk, Removal: it.Removal, Drift: it.Drift, Group: it.Group,
			Moves: it.Replacement != nil}
		if c.IsChange() {
			x.Path, x.UsedBy = it.Path(), c.UsedBy
			x.Effects = c.Effects
			x.Cluster = c.Cluster
		}
		x.Deltas = p.ShownDeltas(it, guessed)
		for _, op := range c.Ops {
			x.Ops, x.Checks = append(x.Ops, describe(op)), append(x.Checks, plan.TraitsOf(op).Checks)
		}
		out.Items = append(out.Items, x)
	}
	return out
}

// Summary counts what the plan does.
func (p *Plan) Summary() planfile.Summary {
	return p.Outline().Summary()
}

// Redacted returns the outline in a form that may be stored and shared; see Outline.Redact. dir is
// the directory of the configuration.
func (p *Plan) Redacted(dir string, redact func(string) string, ds diag.List) *planfile.Outline {
	return p.Seal(p.Outline(), dir, redact, ds)
}

// Seal is Redacted for an outline of the plan that the caller has completed.
func (p *Plan) Seal(s *planfile.Outline, dir string, redact func(string) string, ds diag.List) *planfile.Outline {
	prints := p.Fingerprints()
	s.Directory, s.ConfigDigest = dir, prints.Sealed(prints.Items).Config
	s.Blocks = p.declared.Blocks()
	for i, it := range s.Items {
		s.Items[i].Digest = prints.Items[plan.Key(it.Addr, it.Lane)]
	}
	s.Redact(redact, ds)
	return s
}

// Fingerprints are the digests of the plan.
func (p *Plan) Fingerprints() planfile.Fingerprints {
	out := planfile.NewFingerprints(p.ConfigDigest)
	out.Clusters = p.clusters()
	for _, it := range p.Items {
		if it.Change.IsChange() || it.Change.Action == plan.Wait || it.Change.Action == plan.Unknown {
			out.Add(it.Key(), planfile.Digest(it.Key(), it.Change), it.Change.Risk, it.Change.Effects)
			out.InCluster(it.Key(), it.Change.Cluster)
		}
	}
	return out
}
