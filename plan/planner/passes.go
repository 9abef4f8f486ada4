package planner

import (
	"context"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/planfile"
)

// asDeclared is the last of all passes.
const asDeclared = "as declared"

// pass replaces the declared resources of every sequence with those of its next pass, and reads
// what else these need.
func (p *draft) pass(ctx context.Context, kept []*plan.Resource) ([]*plan.Resource, diag.List) {
	d := p.Desired
	instead := map[string]*plan.Resource{}
	held := map[string]bool{} // blocks whose declared resources wait for a later pass
	others := map[string]*plan.Resource{}
	var order []*plan.Resource
	groups := map[string]*plan.Group{}
	ds := p.readBlocks(ctx, d, kept)
	for _, s := range d.Sequences {
		passes, more := s.Passes(p.Read.Facts)
		ds = append(ds, more...)
		passes = slices.DeleteFunc(passes, func(x plan.Pass) bool {
			return len(x.First) > 0 && !p.othersChange(s.Block, kept)
		})
		if len(passes) == 0 {
			continue
		}
		note := planfile.PassNote{Block: s.Block, Source: s.Source}
		for _, x := range passes {
			note.Passes = append(note.Passes, planfile.PassText{Title: x.Title, Why: x.Why, Stop: x.Stop})
		}
		note.Passes = append(note.Passes, planfile.PassText{Title: asDeclared})
		p.Passes = append(p.Passes, note)
		last := slices.DeleteFunc(slices.Clone(d.Resources), func(r *plan.Resource) bool {
			return !ofBlock(r, s.Block)
		})
		later := append(slices.Clone(passes[1:]), plan.Pass{Title: asDeclared, Resources: last, Groups: d.Groups})
		ds = append(ds, p.provePasses(ctx, later)...)
		held[string(s.Block)] = true
		for _, name := range passes[0].First {
			p.stay[name] = true
		}
		for _, r := range plan.AssignReachableLanes(passes[0].Resources, p.Read.Planned) {
			instead[r.Key()] = r
			order = append(order, r)
		}
		maps.Copy(others, passes[0].Others)
		for _, g := range passes[0].Groups {
			groups[g.Name] = g
		}
	}
	if len(held) == 0 {
		return kept, ds
	}
	now := *d
	var extra []*plan.Resource
	now.Resources, extra = beside(d.Resources, instead, order)
	now.Groups = slices.Clone(d.Groups)
	for i, g := range now.Groups {
		if x := groups[g.Name]; x != nil {
			now.Groups[i] = x
		}
	}
	p.Desired = &now
	extra = depend.SelectBeside(p.Options, d.Resources, extra)
	kept = append(withOthers(replaced(kept, instead, held), others), extra...)
	return kept, append(ds, p.Read.ReadMore(ctx, kept)...)
}

// readBlocks reads the rest of the blocks that a partial plan changes: which pass is next
// depends on all their resources.
func (p *draft) readBlocks(ctx context.Context, d *plan.Desired, kept []*plan.Resource) diag.List {
	if !p.Options.Partial() {
		return nil
	}
	var whole []*plan.Resource
	for _, s := range d.Sequences {
		if !p.changes(kept, func(r *plan.Resource) bool { return ofBlock(r, s.Block) }) {
			continue
		}
		for _, r := range d.Resources {
			if ofBlock(r, s.Block) {
				whole = append(whole, r)
			}
		}
	}
	planned := fleet.QueriesByLane(kept)
	for lane := range fleet.QueriesByLane(whole) {
		if _, ok := planned[lane]; !ok {
			p.Read.Beside[lane] = true
		}
	}
	ds := p.Read.ReadMore(ctx, whole)
	return append(ds, p.Read.ReadMore(ctx, plan.AssignReachableLanes(whole, p.Read.Answered))...)
}

func ofBlock(r *plan.Resource, block plan.Addr) bool { return slices.Contains(r.In, string(block)) }

// othersChange reports whether anything would change that is not of a block.
func (p *draft) othersChange(block plan.Addr, kept []*plan.Resource) bool {
	return p.changes(kept, func(r *plan.Resource) bool { return !ofBlock(r, block) })
}

// changes reports whether anything would change of what is asked for.
func (p *draft) changes(kept []*plan.Resource, asked func(*plan.Resource) bool) bool {
	return slices.ContainsFunc(kept, func(r *plan.Resource) bool {
		f, known := p.Read.Facts[r.Lane]
		if !known || !asked(r) {
			return false
		}
		in := plan.Input{Facts: f, Lanes: p.Read.Facts}
		if l := p.Read.Ledgers[r.Lane]; l != nil {
			if e, ok := l.EntryOf(r, r.Spec.Claim()); ok {
				e.Fill(&in)
			}
		}
		return r.Compare(in).IsChange()
	})
}

// beside returns all resources, with those of the pass in place of the declared ones. extra are
// those that exist only in the pass.
func beside(list []*plan.Resource, instead map[string]*plan.Resource, order []*plan.Resource) (all,
	extra []*plan.Resource) {
	known := map[string]bool{}
	for _, r := range list {
		known[r.Key()] = true
		if x := instead[r.Key()]; x != nil {
			r = x
		}
		all = append(all, r)
	}
	for _, r := range order {
		if !known[r.Key()] {
			all, extra = append(all, r), append(extra, r)
		}
	}
	return all, extra
}

// replaced puts the resources of a pass in the place of the declared ones, and
// leaves out those that are held.
func replaced(list []*plan.Resource, instead map[string]*plan.Resource, held map[string]bool) []*plan.Resource {
	var out []*plan.Resource
	for _, r := range list {
		if !slices.ContainsFunc(r.In, func(name string) bool { return held[name] }) {
			out = append(out, r)
		} else if x := instead[r.Key()]; x != nil {
			out = append(out, x)
		}
	}
	return out
}

// withOthers applies Pass.Others to a list.
func withOthers(list []*plan.Resource, others map[string]*plan.Resource) (out []*plan.Resource) {
	for _, r := range list {
		if x, named := others[r.Key()]; !named {
			out = append(out, r)
		} else if x != nil {
			out = append(out, x)
		}
	}
	return out
}

// Later reports whether passes remain after this plan's.
func (p *Plan) Later() bool { return len(p.Passes) > 0 }

// Stop is the title of this plan's pass when a run is to end after it, "" when
// it may go on.
func (p *Plan) Stop() string {
	for _, n := range p.Passes {
		if n.Passes[0].Stop {
			return n.Passes[0].Title
		}
	}
	return ""
}

// Follows reports whether p is the expected plan after one with these notes was carried out: no block is in a pass
// that was not announced, and at least one has gone on. The others wait for a block whose pass held their daemons.
func (p *Plan) Follows(before []planfile.PassNote) bool {
	announced := map[plan.Addr][]planfile.PassText{}
	for _, n := range before {
		announced[n.Block] = n.Passes
	}
	advanced := len(p.Passes) < len(before)
	for _, n := range p.Passes {
		then, ok := announced[n.Block]
		if !ok || len(n.Passes) > len(then) ||
			!slices.Equal(titles(n.Passes), titles(then[len(then)-len(n.Passes):])) {
			return false
		}
		advanced = advanced || len(n.Passes) < len(then)
	}
	return advanced
}

func titles(list []planfile.PassText) []string {
	out := make([]string, len(list))
	for i, t := range list {
		out[i] = t.Title
	}
	return out
}
