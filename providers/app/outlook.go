package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Outlook says how an app or a job would move to a platform.
type Outlook struct {
	Addr       plan.Addr
	Kind, Name string // Apps or Jobs, and its name on its platform
	Platform   string // where it is now
	// There says that it doesn't have to move.
	There bool
	// Fit is the worst of the findings, which are its differences and obstacles, the worst first.
	Fit      Fit
	Findings []Finding
	// Write are the lines that its block needs, so that the defaults of its platform move too.
	Write []string
}

// Target is the platform that a report or an export is for.
type Target struct {
	// To is a kind of platform, the address of a block, or the format of an export.
	To string
	// BaseImage is for the tasks without an image; default: that of the platform.
	BaseImage string
}

// Report says how all apps and jobs would move.
type Report struct {
	Outlooks []Outlook
	// Usual says what changes for all of them.
	Usual []string
}

// CheckMove judges all apps and jobs by the same translation as a plan does.
func CheckMove(rs []*plan.Resource, t Target) (Report, error) {
	var out []Outlook
	var usual []string
	to, names := t.To, map[string]plan.Addr{}
	var known []string
	found := false
	for _, r := range rs {
		var m managed
		var w Workload
		switch s := r.Spec.(type) {
		case Resource:
			m, w = s.managed, s.App
		case JobResource:
			m, w = s.managed, s.Job
		default:
			continue
		}
		d, o := m.written, Outlook{Addr: r.Addr, Kind: m.kind, Name: w.Name(), Platform: m.written.address}
		if d.move != nil { // the app is judged as it runs on the platform that it moves to
			if d.address == to || d.kind.Block == to {
				o.Addr, o.Platform = out[len(out)-1].Addr, out[len(out)-1].Platform
				d.judge(&o, d.other)
				usual = append(usual, d.kind.Usual)
				out[len(out)-1] = o
			}
			continue
		}
		handle := d.in.World.Handles[to]
		target := &declaration{kinds: d.kinds, in: d.in, address: to}
		lacks := ""
		for _, k := range d.kinds {
			p := k.Of(handle)
			if known = append(known, k.Block); p != nil || k.Block == to {
				if found, lacks = true, k.Lacks; k.Runs == m.kind {
					target.kind, target.platform, target.base = k, p, cmp.Or(t.BaseImage, baseImageOf(p))
				}
			}
		}
		switch {
		case d.address == to || d.kind.Block == to:
			o.There = true
		case target.kind.Block == "":
			o.add(Setting{Name: "platform", At: d.in.Range, Fit: Impossible,
				Says: strings.TrimSpace(fmt.Sprintf("%s doesn't run %ss. %s", to, m.kind, lacks))})
		default:
			usual = append(usual, target.kind.Usual)
			name := target.judge(&o, d.kind)
			if other := names[m.kind+" "+name]; other != "" && name != "" {
				o.add(Setting{Name: "name", At: d.in.Range, Fit: Impossible,
					Says: fmt.Sprintf("It would have the same name as %s. Change name in one of them.", other)})
			}
			names[m.kind+" "+name] = o.Addr
		}
		out = append(out, o)
	}
	if known = providers.SortedSet(known); !found && len(out) > 0 {
		return Report{}, fmt.Errorf("%q is neither a kind of platform (%s) nor the address of a platform's block.%s",
			to, strings.Join(known, ", "), diag.DidYouMean(to, known))
	}
	return Report{Outlooks: out, Usual: providers.Filter(providers.SortedSet(usual), isText)}, nil
}

func isText(s string) bool { return s != "" }

// asItRuns is translate for a workload that is still on the kind of platform from. It assumes that the block has the
// nested block of that kind, without which its defaults aren't carried over. write is that block if it is missing.
func (d *declaration) asItRuns(from Kind) (t translation, write []string, ds diag.List) {
	if from.Block == d.kind.Block {
		from = Kind{}
	}
	if d.move != nil || from.Describe == nil || Sets(d.in.Body, from.Block) {
		t, ds = d.translate(from)
		return t, nil, ds
	}
	whole := *d
	whole.in.Body.Blocks = slices.Clip(d.in.Body.Blocks)
	whole.in.Body.Block(from.Block, providers.Body{Range: d.in.Range})
	if t, ds = whole.translate(from); !isEmpty(t.carried) {
		write = []string{from.Block + " {}"}
	}
	return t, write, ds
}

// judge fills in how a workload fits the platform of the declaration. It returns the name that it has there, "" if
// that isn't known.
func (d *declaration) judge(o *Outlook, from Kind) (name string) {
	t, write, ds := d.asItRuns(from)
	if o.Write = write; o.Kind == Apps && from.Block != d.kind.Block {
		if !Sets(t.in.Body, "instances") {
			o.add(Setting{Name: "instances", At: d.in.Range, Fit: Impossible,
				Says: "Without instances, the app would start with one task. Set it to the present number."})
		}
		t.findings = append(t.findings, labelFindings(t.in.Body)...)
	}
	refused := false
	for _, f := range t.findings {
		o.add(f.Setting)
		refused = refused || f.Fit == Impossible && !f.Guess && f.Feature != LocalData
	}
	if !refused && !ds.HasErrors() { // the platform would say the same in other words
		name, ds = d.try(&t.in)
	}
	for _, e := range ds {
		if e.Severity == diag.Error {
			o.add(Setting{Name: e.Summary, At: *cmp.Or(e.Subject, &d.in.Range), Fit: Impossible, Says: e.Detail})
		}
	}
	return name
}

// add keeps the findings in their order.
func (o *Outlook) add(s Setting) {
	if s.Fit != Same {
		o.Fit, o.Findings = max(o.Fit, s.Fit), append(o.Findings, Finding{Setting: s})
		slices.SortStableFunc(o.Findings, func(a, b Finding) int { return int(b.Fit - a.Fit) })
	}
}

// try checks a translated block as a plan would.
func (d *declaration) try(in *providers.Instance) (name string, ds diag.List) {
	spec := newSpec(in.Type)
	if ds = providers.Decode(in.Body, spec); ds.HasErrors() {
		return "", ds
	}
	s, isApp := spec.(*Spec)
	if isApp {
		ds = s.check(in)
	}
	switch p, declared := d.platform.(AppPlatform); {
	case ds.HasErrors():
	case d.kind.Check != nil:
		return d.kind.Check(in, spec)
	case isApp && declared && d.move == nil:
		s.Platform.V = providers.Ref{ID: d.address}
		_, ds = p.Accept(in, s)
	}
	return "", ds
}
