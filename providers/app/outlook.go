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
	// Write are the lines that take the place of its platform's own block.
	Write []string
}

// CheckMove judges all apps and jobs by the same tables as a plan does. to is a kind of platform, or the
// address of a block; the latter also checks what that platform would refuse.
func CheckMove(rs []*plan.Resource, to string) (out []Outlook, _ error) {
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
					target.kind, target.platform = k, p
				}
			}
		}
		switch {
		case d.address == to || d.kind.Block == to:
			o.There = true
		case target.kind.Block == "":
			o.Fit = Impossible
			o.Findings = []Finding{{Setting: Setting{Name: "platform", At: d.in.Range}, Fit: Impossible,
				Says: strings.TrimSpace(fmt.Sprintf("%s doesn't run %ss. %s", to, m.kind, lacks))}}
		default:
			target.judge(&o, d.kind)
		}
		out = append(out, o)
	}
	if known = providers.SortedSet(known); !found && len(out) > 0 {
		return nil, fmt.Errorf("%q is neither a kind of platform (%s) nor the address of a platform's block.%s",
			to, strings.Join(known, ", "), diag.DidYouMean(to, known))
	}
	return out, nil
}

// judge fills in how a workload fits the platform of the declaration.
func (d *declaration) judge(o *Outlook, from Kind) {
	if from.Block == d.kind.Block {
		from = Kind{}
	}
	list, whole, ds := d.findings(from)
	if o.Kind == Apps && whole.Attrs["instances"].Value.IsNull() && from.Block != "" {
		list = append(list, Finding{Setting: Setting{Name: "instances", At: d.in.Range}, Fit: Impossible,
			Says: "Without instances, the app would start with one task. Set it to the present number."})
	}
	if o.Kind == Apps && from.Block != "" {
		list = append(list, labelFindings(whole)...)
	}
	var write providers.Body
	for _, f := range list {
		if d.move != nil && f.block != "" && slices.Contains(d.move.Without.V, f.Name) {
			f.Fit, f.Says, f.Write = Differs, "It runs without it.", providers.Body{}
		}
		if write = joined(write, f.Write); f.Fit != Same {
			o.Fit, o.Findings = max(o.Fit, f.Fit), append(o.Findings, f)
		}
	}
	if p, apps := d.platform.(AppPlatform); apps && o.Kind == Apps && o.Fit != Impossible && d.move == nil {
		in, s := d.in, new(Spec)
		in.Body = whole
		if ds = append(ds, providers.Decode(whole, s)...); !ds.HasErrors() {
			s.Platform.V = providers.Ref{ID: d.address, Value: providers.RefTo(d.address)}
			_, more := p.Accept(&in, s)
			ds = append(ds, more...)
		}
	}
	for _, e := range ds {
		if e.Severity == diag.Error {
			s := Setting{Name: e.Summary, At: *cmp.Or(e.Subject, &d.in.Range)}
			o.Findings = append(o.Findings, Finding{Setting: s, Fit: Impossible, Says: e.Detail})
			o.Fit = Impossible
		}
	}
	slices.SortStableFunc(o.Findings, func(a, b Finding) int { return int(b.Fit - a.Fit) })
	o.Write = lines(write)
}
