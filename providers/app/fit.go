package app

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// This file has the one translation of plans, reports and exports. Its result depends only on the text of a block,
// so an app stays the same from the first share of a move until the block of its old platform is gone.

// Declaration is the block of an app or a job, for one platform.
type Declaration struct {
	Kinds    Kinds
	mover    Mover
	In       providers.Instance // as it is written
	Address  string             // of the platform
	Platform Platform
	// Kind is that of the platform. Other is that of the app's other platform, if it has two.
	Kind, Other Kind
	// Move isn't nil if the platform is the second one.
	Move *Move
	// Base is the image for tasks without one, "" for none.
	Base string
	// directory is nil if no proxy keeps the addresses from Mesos. doubts are the names that don't work without one.
	directory AddressBook
	doubts    []Finding
	// keptPorts is nil until all blocks are known.
	keptPorts func() map[string]bool
}

func (ks expander) declare(in *providers.Instance, ref providers.Attr[providers.Ref]) (*Declaration, diag.List) {
	p, kind, ds := ks.platform(in, ref)
	d := &Declaration{Kinds: ks.Kinds, mover: ks.mover, In: *in, Address: ref.V.ID, Platform: p, Kind: kind,
		Base: baseImageOf(p)}
	d.In.Body.Attrs = maps.Clone(in.Body.Attrs) // the instances of a block share them
	return d, ds
}

func baseImageOf(p Platform) string {
	if based, is := p.(Based); is {
		return based.BaseImage()
	}
	return ""
}

// from returns the other kind of platform that also runs the app, if the declaration is the second side of a move.
func (d *Declaration) from() Kind {
	if d.Move == nil || d.Other.Block == d.Kind.Block {
		return Kind{}
	}
	return d.Other
}

// Finding is a setting, with what becomes of it on a platform.
type Finding struct {
	Setting
	// Shown is what a report may show of Given.
	Shown string
	// block is the type of the platform's block that it comes from, "" for none.
	block string
	// mention says that it is about a name in a text.
	mention bool
}

// Translation is a block as its platform gets it.
type Translation struct {
	In       providers.Instance
	Findings []Finding
	// Carried is what the blocks of other platforms have added.
	Carried providers.Body
}

// Translate carries the settings in the blocks of other platforms over, and judges all settings by the table of the
// declaration's platform. from is the kind of platform that it comes from, if that is known.
func (d *Declaration) Translate(from Kind) (t Translation, ds diag.List) {
	t.In = d.In
	for _, k := range d.Kinds.Of(d.In.Type) {
		// The block of the app's second platform has no meaning for the first.
		second := k.Block == d.Other.Block && d.Move == nil
		unused := nested(d.In.Body, k.Block) < 0 || d.Prepares(k)
		if k.Block == d.Kind.Block || second || k.Block != from.Block && unused {
			continue
		}
		settings, more := k.Settings(&d.In)
		ds = append(ds, more...)
		for _, s := range settings {
			d.carry(&t, s, k)
		}
	}
	if d.Move != nil {
		t.In.Body.Attrs = maps.Clone(t.In.Body.Attrs)
		maps.DeleteFunc(t.In.Body.Attrs, func(name string, _ providers.Value) bool { return d.Move.removes(name) })
	}
	if d.Kind.Takes == nil && from.Block == "" {
		return t, ds
	}
	d.runOnBase(&t)
	spec := newSpec(d.In.Type)
	ds = append(ds, providers.Decode(t.In.Body, spec)...)
	all := description{block: d.In.Range, moves: from.Block != ""}
	spec.describe(&all)
	for _, s := range all.settings {
		if row, stays := immovable[s.Feature]; stays && from.Block != "" {
			if app, _ := spec.(*Spec); app != nil && app.Instances.V > 1 {
				row.Advice = forSeveral[s.Feature]
			}
			s = s.Judged(row)
			s.Loss = true
		} else if _, listed := d.Kind.Takes[s.Feature]; listed {
			s, _ = d.find(s)
		}
		t.Findings = append(t.Findings, Finding{Setting: s})
	}
	t.Findings = slices.Concat(t.Findings, d.mentions(d.Texts(t)), d.otherResolvers(t), d.resolvedByNodes(t))
	return t, ds
}

// Prepares reports whether a block for a kind of platform only prepares a move from Mesos to it.
func (d *Declaration) Prepares(k Kind) bool { return d.OnMesos() && k.Takes != nil }

// Texts returns those that the platform gets.
func (d *Declaration) Texts(t Translation) []Text {
	var others []string
	for _, k := range d.Kinds {
		if k.Block != d.Kind.Block {
			others = append(others, k.Block)
		}
	}
	return TextsOf(t.In.Body, "", others)
}

// carry adds a setting of another kind of platform to a translation. What the block says itself has priority.
func (d *Declaration) carry(t *Translation, s Setting, k Kind) {
	if s.Feature == Address && s.Fit == Same || d.keeps(s) {
		return
	}
	s, wanted := d.find(d.withObstacle(s))
	more := missing(t.In.Body, wanted)
	switch {
	case d.Move != nil && slices.Contains(d.Move.Without.V, s.Name):
		s = s.Judged(Equal{Fit: Differs, Says: "It runs without it."})
	case s.yieldsToNode() && namesNode(d.In.Body):
		s = s.Judged(Equal{Fit: Differs,
			Says: "Instead, its one task stays on the node of its volume, and stops before an update."})
	case isEmpty(more):
	case nested(d.In.Body, k.Block) < 0:
		implied := strings.Join(strings.Fields(strings.Join(lines(more), " ")), " ")
		s = s.Judged(Work(fmt.Sprintf("%s implies %s, which only moves with a %[1]s block.", k.Block, implied),
			Advise("To keep the defaults, add an empty block: %s {}", k.Block)))
		if !s.Needed {
			s.Fit = Differs
		}
	case d.Move != nil && Sets(more, "overlap"):
		s = s.Judged(Work("It keeps the app from running twice, and a move block runs it on both platforms.",
			Advise("Remove the move block and change platform instead, or set overlap = true if both may run.")))
	default:
		more = placed(more, cmp.Or(s.At, d.In.Range))
		t.In.Body, t.Carried = joined(t.In.Body, more), joined(t.Carried, more)
	}
	t.Findings = append(t.Findings, Finding{Setting: s, block: k.Block})
}

// runOnBase gives the base image to the tasks that have no image.
func (d *Declaration) runOnBase(t *Translation) {
	if d.Base == "" {
		return
	}
	var image, wanted providers.Body
	image.Set("image", cty.StringVal(d.Base), "")
	for _, n := range t.In.Body.Blocks {
		if n.Type == "container" {
			wanted.Block(n.Type, image, n.Labels...)
		}
	}
	if isEmpty(wanted) {
		wanted = image
	}
	s := Setting{Name: "image", At: d.In.Range, Feature: BaseImage, Value: Sandbox, Common: missing(t.In.Body, wanted)}
	if isEmpty(s.Common) {
		return
	} else if len(s.Common.Blocks) < len(wanted.Blocks) {
		s.Says = "A container has no image, so all containers start in the sandbox."
	}
	s, wanted = d.find(s)
	t.In.Body = joined(t.In.Body, placed(missing(t.In.Body, wanted), d.In.Range))
	t.Findings = append(t.Findings, Finding{Setting: s})
}

// Settings returns the settings of a platform's own block.
func (k Kind) Settings(in *providers.Instance) (out []Setting, _ diag.List) {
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

// immovable are the features whose data no move takes along.
var immovable = map[Feature]Equal{
	Persistent: Work("The data of a persistent volume doesn't move.",
		Advise(`In a volume block with the path of each persistent volume, set data = "copy" and node, or `+
			`data = "disposable".`)),
	LocalData: Work("The data in a directory of the host doesn't move.",
		Advise(`In a volume block with the path of each directory, set data = "copy" and node, or `+
			`data = "disposable", or data = "shared" if all hosts see the same files. Shared files need `+
			`overlap = false, unless two tasks may use them at once.`)),
}

// forSeveral replaces their advice for an app with several instances, whose data isn't copied.
var forSeveral = map[Feature]Advice{
	Persistent: Advise(`Replicate the data of each persistent volume with the app's own means and set ` +
		`data = "disposable" in a volume block with its path, or scale to one instance and set data = "copy" and node.`),
	LocalData: Advise(`Several instances can't have a copy. In a volume block with the path of the directory, set ` +
		`data = "shared" if all hosts see the same files, or data = "disposable". Shared files need ` +
		`overlap = false, unless two tasks may use them at once.`),
}

// find looks a setting up in the table of the platform, and returns the arguments that stand for it there.
func (d *Declaration) find(s Setting) (_ Setting, wanted providers.Body) {
	row, listed := d.Kind.Takes[s.Feature]
	if !listed {
		if s.Says == "" && (s.Feature != "" || isEmpty(s.Common)) {
			s = s.Judged(Work("It has no equivalent there.",
				Advise("Check that the %s works without the setting, and remove it.", d.In.Type)))
		}
		return s, s.Common
	}
	sets := func(name string) bool {
		p, configured := d.Platform.(Configured)
		return Sets(d.In.Body, d.Kind.Block+"."+name) || configured && p.Sets(name)
	}
	if row.For != nil {
		row = row.For(s, sets)
	}
	if row.Fit != Same {
		if row.Fit >= s.Fit {
			s.Advice = cmp.Or(row.Advice, s.Advice)
		}
		s.General = row.General && s.Fit == Same
		s.Fit, s.Says = max(s.Fit, row.Fit), strings.TrimSpace(s.Says+" "+row.Says)
	}
	if own := row.body(s); !isEmpty(own) {
		wanted.Block(d.Kind.Block, own)
	}
	return s, joined(wanted, s.Common)
}

// admit reports everything that the platform would drop. accept asks the platform itself, for the translated block.
func (d *Declaration) admit(accept func(*providers.Instance) diag.List) diag.List {
	t, ds := d.Translate(d.from())
	ds = append(ds, d.preparations()...)
	var late diag.List // the platform may have more to say about these
	for _, f := range t.Findings {
		switch {
		case f.Fit != Impossible:
		case f.Feature == LocalData: // the plan asks for consent when the app starts there
		case f.Feature == DockerFiles: // the plan has a note when the app arrives
		case f.mention: // CheckNames knows the proxies
			d.doubts = append(d.doubts, f)
		case f.Guess:
			ds = append(ds, diag.Warnf(f.At, "Name doesn't move", "%s: %s", f.Name, f.Text())...)
		case f.block != "":
			ds = append(ds, d.leftBehind(f)...)
		default:
			late = append(late, diag.Errorf(f.At, "Not possible on this platform", "%s on %s: %s",
				f.Name, d.Address, f.Text())...)
		}
	}
	if !ds.HasErrors() {
		ds = append(ds, accept(&t.In)...)
	}
	if !ds.HasErrors() {
		ds = append(ds, late...)
	}
	return ds
}

// preparations warns of the blocks that have no effect until the workload moves.
func (d *Declaration) preparations() (ds diag.List) {
	for _, k := range d.Kinds.Of(d.In.Type) {
		if !d.Prepares(k) || k.Block == d.Other.Block {
			continue
		}
		if settings, _ := k.Settings(&d.In); len(settings) > 0 {
			ds = append(ds, diag.Warnf(settings[0].At, "Setting of another platform", "%s is a setting of %s. %s "+
				"ignores that block, so it only applies after a move.", settings[0].Name, k.Block, d.Address)...)
		}
	}
	return ds
}

// kindAt returns the kind of the platform with an address that a workload arrives from, unless that is its own.
func (d *Declaration) kindAt(address string) Kind {
	for _, k := range d.Kinds.Of(d.In.Type) {
		if k.Block == TypeOf(address) && k.Block != d.Kind.Block {
			return k
		}
	}
	return d.from()
}

// dropsBlock refuses a workload that returns to Mesos without the settings in the block of the platform that it leaves.
func (d *Declaration) dropsBlock(address string) *plan.Refusal {
	from := d.kindAt(address)
	if d.Move != nil || from.Block == d.Other.Block || !d.Prepares(from) {
		return nil
	}
	if settings, _ := from.Settings(&d.In); len(settings) > 0 {
		return plan.Unsafef("%s is a setting of %s, and %s would ignore it. To run without it, remove the %[2]s block.",
			settings[0].Name, from.Block, d.Address)
	}
	return nil
}

// differences returns the notes for a workload that arrives from the platform with an address.
func (d *Declaration) differences(address string) (notes []string) {
	t, _ := d.Translate(d.kindAt(address)) // admit has reported the errors
	for _, f := range t.Findings {
		if f.Fit == Differs && !d.isKept(f, t) || f.Fit == Impossible && (f.block != "" || f.Feature == DockerFiles) {
			notes = append(notes, f.Name+": "+f.Text())
		}
	}
	return notes
}

// leftBehind is the error for a setting in the block of another platform.
func (d *Declaration) leftBehind(f Finding) diag.List {
	remedy := fmt.Sprintf("To run without it, remove it from the %s block.", f.block)
	if d.Move != nil {
		remedy = fmt.Sprintf("To move without it, add %q to without in the move block.", f.Name)
	}
	return diag.Errorf(cmp.Or(f.At, d.In.Range), "Setting of another platform", "%s is a setting of %s, and %s would "+
		"ignore it. %s\n\n%s", f.Name, f.block, d.Address, f.Text(), remedy)
}
