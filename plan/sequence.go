package plan

import (
	"context"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
)

// Sequence is a block whose declared state a running system may reach only in several passes:
// for example, everything restarts once with both TLS and plaintext connections, then again
// with TLS only. A plan covers one pass. The state of the hosts decides which one, not a stored
// position, so that any later run can continue after a run that ended between two passes.
type Sequence struct {
	// Block is the address of the block's instance; resources that name it in
	// In are its own.
	Block  Addr
	Source diag.Range
	// Passes returns the passes that must come before the declared state, the next one first;
	// none when it can be reached at once. A pass that was carried out is no longer among them.
	// Facts are of the lanes that could be read. An error refuses the plan: without the pass,
	// the declared state would be applied at once. Passes is a pure function.
	Passes func(facts map[string]Facts) ([]Pass, diag.List)
}

// Pass is a state on the way to the declared one.
type Pass struct {
	Title string // "TLS beside plain connections"
	Why   string // a full sentence
	// Resources are those of the block as they are in this pass. Declared ones
	// that are missing here are held: nothing happens to them in this pass.
	Resources []*Resource
	// Groups take the place of declared ones of the same name.
	Groups []*Group
	// First makes this a pass for everything outside the block: nothing of the block changes,
	// and members that are no longer declared don't leave these groups of the block yet. The
	// pass is skipped if nothing else would change.
	First []string
	// Stop ends a run after this pass, unless the user asked for all passes: somebody should
	// check the system before it goes on.
	Stop bool
}

// PassNote is what a plan tells of the passes of one block: the one it is for
// first, the declared state last.
type PassNote struct {
	Block  Addr       `json:"block"`
	Source diag.Range `json:"source,omitzero"`
	Passes []PassText `json:"passes"`
}

// PassText is a pass in words.
type PassText struct {
	Title string `json:"title"`
	Why   string `json:"why,omitempty"`
	Stop  bool   `json:"stop,omitempty"`
}

// declared is the last of all passes.
const declared = "as declared"

// pass replaces the declared resources of every sequence with those of its next pass, and reads
// what else these need.
func (p *Plan) pass(ctx context.Context, kept []*Resource, read *reading, lanes Lanes) ([]*Resource, diag.List) {
	d := p.now
	instead := map[string]*Resource{}
	held := map[string]bool{} // blocks whose declared resources wait for a later pass
	var order []*Resource
	groups := map[string]*Group{}
	ds := p.readBlocks(ctx, d, kept, read, lanes)
	for _, s := range d.Sequences {
		passes, more := s.Passes(read.facts)
		ds = append(ds, more...)
		passes = slices.DeleteFunc(passes, func(x Pass) bool { return len(x.First) > 0 && !p.othersChange(s.Block, kept, read) })
		if len(passes) == 0 {
			continue
		}
		note := PassNote{Block: s.Block, Source: s.Source}
		for _, x := range passes {
			note.Passes = append(note.Passes, PassText{x.Title, x.Why, x.Stop})
		}
		note.Passes = append(note.Passes, PassText{Title: declared})
		p.Passes = append(p.Passes, note)
		last := slices.DeleteFunc(slices.Clone(d.Resources), func(r *Resource) bool { return !r.of(s.Block) })
		later := append(slices.Clone(passes[1:]), Pass{Title: declared, Resources: last, Groups: d.Groups})
		ds = append(ds, p.provePasses(ctx, later, read, lanes)...)
		held[string(s.Block)] = true
		for _, name := range passes[0].First {
			p.stay[name] = true
		}
		for _, r := range AssignReachableLanes(passes[0].Resources, read.planned) {
			instead[r.Key()] = r
			order = append(order, r)
		}
		for _, g := range passes[0].Groups {
			groups[g.Name] = g
		}
	}
	if len(held) == 0 {
		return kept, ds
	}
	now := *d
	var extra []*Resource
	now.Resources, extra = beside(d.Resources, instead, order)
	now.Groups = slices.Clone(d.Groups)
	for i, g := range now.Groups {
		if x := groups[g.Name]; x != nil {
			now.Groups[i] = x
		}
	}
	p.now = &now
	extra, _ = p.Options.selected(extra)
	kept = append(replaced(kept, instead, held), extra...)
	return kept, append(ds, p.readMore(ctx, kept, read, lanes)...)
}

// readBlocks reads the rest of the blocks that a partial plan changes: which pass is next
// depends on all their resources.
func (p *Plan) readBlocks(ctx context.Context, d *Desired, kept []*Resource, read *reading, lanes Lanes) diag.List {
	if !p.Options.part() {
		return nil
	}
	var whole []*Resource
	for _, s := range d.Sequences {
		if !changes(kept, read, func(r *Resource) bool { return r.of(s.Block) }) {
			continue
		}
		for _, r := range d.Resources {
			if r.of(s.Block) {
				whole = append(whole, r)
			}
		}
	}
	planned := queriesByLane(kept)
	for lane := range queriesByLane(whole) {
		if _, ok := planned[lane]; !ok {
			read.beside[lane] = true
		}
	}
	ds := p.readMore(ctx, whole, read, lanes)
	return append(ds, p.readMore(ctx, AssignReachableLanes(whole, read.answered), read, lanes)...)
}

func (r *Resource) of(block Addr) bool { return slices.Contains(r.In, string(block)) }

// othersChange reports whether anything would change that is not of a block.
func (p *Plan) othersChange(block Addr, kept []*Resource, read *reading) bool {
	return changes(kept, read, func(r *Resource) bool { return !r.of(block) })
}

// changes reports whether anything would change of what is asked for.
func changes(kept []*Resource, read *reading, asked func(*Resource) bool) bool {
	return slices.ContainsFunc(kept, func(r *Resource) bool {
		f, known := read.facts[r.Lane]
		if !known || !asked(r) {
			return false
		}
		in := Input{Facts: f, Lanes: read.facts}
		if l := read.ledgers[r.Lane]; l != nil {
			if e, ok := ownedAs(l, r, r.Spec.Claim()); ok {
				e.tell(&in)
			}
		}
		return r.diff(in).IsChange()
	})
}

// beside returns all resources, with those of the pass in place of the declared ones. extra are
// those that exist only in the pass.
func beside(list []*Resource, instead map[string]*Resource, order []*Resource) (all, extra []*Resource) {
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
func replaced(list []*Resource, instead map[string]*Resource, held map[string]bool) []*Resource {
	var out []*Resource
	for _, r := range list {
		if !slices.ContainsFunc(r.In, func(name string) bool { return held[name] }) {
			out = append(out, r)
		} else if x := instead[r.Key()]; x != nil {
			out = append(out, x)
		}
	}
	return out
}

// readMore runs the queries that weren't asked yet: one more round trip on the lanes where a
// pass needs to know more.
func (p *Plan) readMore(ctx context.Context, kept []*Resource, read *reading, lanes Lanes) diag.List {
	more := map[string][]Query{}
	for lane, qs := range queriesByLane(kept) {
		if _, lost := read.errs[lane]; lost {
			continue
		}
		for _, q := range qs {
			if _, known := read.facts[lane][q.Key()]; !known {
				more[lane] = append(more[lane], q)
			}
		}
	}
	return p.readAlso(ctx, more, read, lanes)
}

// readAlso adds the answers to further queries to what was read.
func (p *Plan) readAlso(ctx context.Context, more map[string][]Query, read *reading, lanes Lanes) diag.List {
	extra := newReading(read.beside)
	o := p.Options
	o.Lock = nil // taken already, where it could be
	ds := extra.wave(ctx, p.desired, more, lanes, o)
	for lane, f := range extra.facts {
		merged := make(Facts, len(f)+len(read.facts[lane]))
		maps.Copy(merged, read.facts[lane])
		maps.Copy(merged, f)
		read.facts[lane] = merged
	}
	maps.Copy(read.errs, extra.errs)
	return ds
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

// Follows reports whether p is the expected plan after one with these notes was carried out:
// each block is in a later pass, or as declared, and no block is in a pass that was not
// announced.
func (p *Plan) Follows(before []PassNote) bool {
	announced := map[Addr][]PassText{}
	for _, n := range before {
		announced[n.Block] = n.Passes
	}
	for _, n := range p.Passes {
		then, ok := announced[n.Block]
		if !ok || len(n.Passes) >= len(then) || !slices.Equal(titles(n.Passes), titles(then[len(then)-len(n.Passes):])) {
			return false
		}
	}
	return true
}

func titles(list []PassText) []string {
	out := make([]string, len(list))
	for i, t := range list {
		out[i] = t.Title
	}
	return out
}
