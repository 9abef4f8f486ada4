package app

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// declaration is the block of an app or a job, for one platform.
type declaration struct {
	kinds    kinds
	in       providers.Instance
	address  string // of the platform
	platform Platform
	// kind is that of the platform. other is that of the app's other platform, if it has two.
	kind, other Kind
	// move isn't nil if the platform is the second one.
	move *Move
}

func (ks kinds) declare(in *providers.Instance, ref providers.Attr[providers.Ref]) (*declaration, diag.List) {
	p, kind, ds := ks.platform(in, ref)
	d := &declaration{kinds: ks, in: *in, address: ref.V.ID, platform: p, kind: kind}
	d.in.Body.Attrs = maps.Clone(in.Body.Attrs) // the instances of a block share them
	return d, ds
}

// Finding says what becomes of a setting on a platform.
type Finding struct {
	Setting
	Fit  Fit
	Says string
	// Write is what the block lacks for it.
	Write providers.Body
	// block is the type of the platform's block that it is written in, "" for none.
	block string
	guess bool
}

// findings judges a declaration by the table of its platform. from is the kind of platform that it comes
// from, if that is known. whole is its body with all that the findings ask to write.
func (d *declaration) findings(from Kind) (out []Finding, whole providers.Body, ds diag.List) {
	whole = d.in.Body
	for _, k := range d.kinds.of(d.in.Type) {
		// The block of the app's second platform has no meaning for the first.
		second := k.Block == d.other.Block && d.move == nil
		if k.Block == d.kind.Block || second || k.Block != from.Block && nested(whole, k.Block) < 0 {
			continue
		}
		settings, more := k.describe(&d.in)
		ds = append(ds, more...)
		for _, s := range settings {
			f := d.find(s, k)
			f.block = k.Block
			out = append(out, f)
			whole = overridden(whole, missing(whole, s.Common))
		}
	}
	out, whole = d.arguments(out, whole)
	if d.kind.Takes == nil && from.Block == "" {
		return out, whole, ds
	}
	spec := described(new(Spec))
	if d.in.Type == Jobs {
		spec = new(JobSpec)
	}
	ds = append(ds, providers.Decode(whole, spec)...)
	all := description{block: d.in.Range}
	spec.describe(&all)
	for _, s := range all.settings {
		if _, listed := d.kind.Takes[s.Feature]; listed || immovable[s.Feature] != "" && from.Block != "" {
			out = append(out, d.find(s, from))
		}
	}
	return append(out, d.mentions(all.texts)...), whole, ds
}

// describe returns the settings of a platform's own block.
func (k Kind) describe(in *providers.Instance) (out []Setting, _ diag.List) {
	at := nested(in.Body, k.Block)
	switch {
	case k.Describe != nil:
		return k.Describe(in)
	case at < 0:
		return nil, nil
	}
	own := in.Body.Blocks[at].Body
	for _, name := range slices.Sorted(maps.Keys(own.Attrs)) {
		if a := own.Attrs[name]; !a.Value.IsNull() {
			out = append(out, Setting{Name: name, At: a.At})
		}
	}
	for _, n := range own.Blocks {
		out = append(out, Setting{Name: n.Type, At: n.Body.Range})
	}
	return out, nil
}

// immovable are the features whose data no move takes along, with the remedy.
var immovable = map[Feature]string{
	Persistent: "The data of a persistent volume doesn't move. Declare the new app in a block " +
		"with another label, stop this one, copy the data, then remove this block.",
	LocalData: "The data in a directory of the host doesn't move. " + localDataRemedy,
}

// find looks a setting up in the table of the platform. from is as in findings.
func (d *declaration) find(s Setting, from Kind) Finding {
	f := Finding{Setting: s, Write: missing(d.in.Body, s.Common)}
	row, listed := d.kind.Takes[s.Feature]
	switch common := len(s.Common.Attrs)+len(s.Common.Blocks) > 0; {
	case immovable[s.Feature] != "" && from.Block != "":
		f.Fit, f.Says = Impossible, immovable[s.Feature]
	case listed:
		f.Fit, f.Says = row.Fit, row.Says
	case !common:
		f.Fit, f.Says = Impossible, fmt.Sprintf("It has no equivalent there. Check that the %s works without it.", d.in.Type)
	}
	return f
}

// arguments adds to findings what the platform's own block lacks for them. Several findings may add to one
// list; each gets the whole of it.
func (d *declaration) arguments(list []Finding, whole providers.Body) ([]Finding, providers.Body) {
	var all providers.Body
	lacks := map[int]string{}
	for i, f := range list {
		row := d.kind.Takes[f.Feature]
		if row.Argument == "" {
			continue
		}
		path, value := d.kind.Block+"."+row.Argument, f.Value
		if row.Value != nil {
			value = row.Value(f.Setting)
		}
		have, want := argument(d.in.Body, path), valueOf(value)
		if items := elements(want); items != nil {
			so := elements(have)
			if items = slices.DeleteFunc(items, func(e cty.Value) bool {
				return slices.ContainsFunc(so, e.RawEquals)
			}); len(items) == 0 {
				continue
			}
			if earlier := elements(argument(all, path)); earlier != nil {
				so = earlier
			}
			want = cty.TupleVal(append(so, items...))
		} else if !have.IsNull() {
			continue
		}
		setArgument(&all, path, want)
		lacks[i] = path
	}
	for i, path := range lacks {
		setArgument(&list[i].Write, path, argument(all, path))
	}
	return list, joined(whole, all)
}

// joined is overridden for the blocks of platforms, whose arguments add up.
func joined(base, top providers.Body) providers.Body {
	out := overridden(base, top)
	for _, n := range top.Blocks {
		if at := nested(base, n.Type, n.Labels...); at >= 0 {
			out.Blocks[at].Body = joined(base.Blocks[at].Body, n.Body)
		}
	}
	return out
}

func valueOf(v any) cty.Value {
	switch v := v.(type) {
	case float64:
		return cty.NumberFloatVal(v)
	case bool:
		return cty.BoolVal(v)
	case []string:
		var items []cty.Value
		for _, text := range v {
			items = append(items, cty.StringVal(text))
		}
		return cty.TupleVal(items)
	}
	return cty.StringVal(fmt.Sprint(v))
}

// mentions finds the names of other kinds of platforms. It never quotes a text, which may be sensitive.
func (d *declaration) mentions(texts []Setting) (out []Finding) {
	for _, k := range d.kinds {
		for _, m := range k.Mentions {
			for _, t := range texts {
				if k.Block != d.kind.Block && m.Pattern.MatchString(t.Value.(string)) {
					t.Value = nil
					out = append(out, Finding{Setting: t, Fit: m.Fit, Says: m.Says, guess: true})
				}
			}
		}
	}
	return out
}

// admit reports everything that the platform would drop. accept asks the platform itself. The notes are
// the differences that remain.
func (d *declaration) admit(accept func() diag.List) (notes []string, _ diag.List) {
	var from Kind
	if d.move != nil && d.other.Block != d.kind.Block {
		from = d.other
	}
	list, _, ds := d.findings(from)
	var late diag.List // the platform may have more to say about these
	for _, f := range list {
		switch waived := d.move != nil && slices.Contains(d.move.Without.V, f.Name); {
		case f.block != "" && waived:
			notes = append(notes, "it runs without "+f.Name)
		case f.block != "" && (d.move == nil || f.Fit == Impossible || lines(f.Write) != nil):
			ds = append(ds, d.leftBehind(f)...)
		case f.Feature == LocalData: // the plan asks for consent when the app starts there
		case f.Fit == Impossible && f.guess:
			ds = append(ds, diag.Warnf(f.At, "Name doesn't move", "%s: %s", f.Name, f.Says)...)
		case f.Fit == Impossible:
			late = append(late, diag.Errorf(f.At, "Not possible on this platform", "%s on %s: %s",
				f.Name, d.address, f.Says)...)
		case f.Fit == Differs:
			notes = append(notes, f.Name+": "+f.Says)
		}
	}
	if !ds.HasErrors() {
		ds = append(ds, accept()...)
	}
	if !ds.HasErrors() {
		ds = append(ds, late...)
	}
	return notes, ds
}

// leftBehind is the error for a setting in the block of another platform.
func (d *declaration) leftBehind(f Finding) diag.List {
	write, remedy := lines(f.Write), fmt.Sprintf("Remove it from the %s block.", f.block)
	switch {
	case d.move != nil && !argument(f.Write, "overlap").IsNull():
		write = nil
		remedy = "It keeps the app from running twice, and a move block runs it on both platforms. Change platform " +
			"instead, with overlap = false. If both may run, set overlap = true."
	case d.move != nil && write == nil:
		remedy = fmt.Sprintf("To move without it, add %q to without in the move block.", f.Name)
	case d.move != nil && nested(f.Write, d.kind.Block) < 0:
		remedy = "Add this to the move block:"
	case d.move != nil:
		remedy = "Add this to the app block:"
	case write != nil:
		remedy = fmt.Sprintf("Remove it from the %s block, and add this to the %s block:", f.block, d.in.Type)
	}
	text := strings.Join(slices.DeleteFunc([]string{f.Says, remedy}, func(s string) bool { return s == "" }), " ")
	if write != nil {
		text += "\n\n    " + strings.Join(write, "\n    ")
	}
	return diag.Errorf(cmp.Or(f.At, d.in.Range), "Setting of another platform", "%s is a setting of %s, and %s would "+
		"ignore it. %s", f.Name, f.block, d.address, text)
}
