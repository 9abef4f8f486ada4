package app

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// This file shows a block on a platform that it has not moved to, for reports and exports.

// Target is the platform that a report or an export is for.
type Target struct {
	// To is a kind of platform, the address of a block, or the format of an export.
	To string
	// BaseImage is for the tasks without an image; default: that of the platform.
	BaseImage string
}

// is reports whether the platform has a kind or an address.
func (d *declaration) is(platform string) bool {
	return d.address == platform || d.kind.Block == platform
}

// on returns the same block on another platform. It has no kind if that doesn't run such blocks; lacks then says why.
func (d *declaration) on(t Target) (target *declaration, lacks string, _ error) {
	var known []string
	found := false
	target = &declaration{kinds: d.kinds, in: d.in, address: t.To, directory: d.directory}
	for _, k := range d.kinds {
		p := k.Of(d.in.World.Handles[t.To])
		if known = append(known, k.Block); p == nil && k.Block != t.To {
			continue
		}
		if found, lacks = true, k.Lacks; k.Runs == d.in.Type {
			target.kind, target.platform, target.base = k, p, cmp.Or(t.BaseImage, baseImageOf(p))
		}
	}
	if known = providers.SortedSet(known); !found {
		return nil, "", fmt.Errorf("%q is neither a kind of platform (%s) nor the address of a platform's block.%s",
			t.To, strings.Join(known, ", "), diag.DidYouMean(t.To, known))
	}
	return target, lacks, nil
}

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

// keptAddresses returns those of the routes and service ports in a translated block.
func (d *declaration) keptAddresses(b providers.Body) (out []Setting) {
	s := new(Spec)
	_ = providers.Decode(b, s) // the report has named its errors
	for _, g := range s.programs() {
		for _, p := range g.Ports {
			if d.keepsPort(p.Service.V) {
				out = append(out, Setting{Key: PortKey(p.Service.V), Value: PortKey(p.Service.V)})
			}
			for _, r := range p.Routes {
				for _, host := range r.inTable().Hosts {
					if net.ParseIP(host) == nil { // all service ports have the proxy's IP address too
						out = append(out, Setting{Key: "host " + host, Value: host})
					}
				}
				if r.Listen.Set {
					out = append(out, Setting{Key: PortKey(r.Listen.V), Value: PortKey(r.Listen.V)})
				}
			}
		}
	}
	return out
}

// proxiedRoutes returns the routes that proxies get from a translated block. They also have a back end on the platform
// of now, because no proxy has to follow the new platform yet.
func (d *declaration) proxiedRoutes(b providers.Body, now *declaration) (out []Routed) {
	for _, nested := range b.Blocks {
		own, _ := nested.Body.Attrs[d.kind.OwnRoutes].Value.Unmark()
		if nested.Type == d.kind.Block && !own.IsNull() && own.RawEquals(cty.True) {
			return nil
		}
	}
	s := new(Spec)
	_ = providers.Decode(b, s) // the report has named its errors
	for _, e := range s.declaredPorts("", "", "", 0, s.Labels.V) {
		if e.declared == nil {
			continue
		}
		r := Routed{Route: e.declared.inTable(), Declared: e.declared, App: now.in.Addr}
		for _, platform := range []string{now.address, d.address} {
			r.Backends = append(r.Backends, table.Backend{Platform: platform, Port: e.name, Index: e.index,
				Labels: table.Limiting(e.labels, e.index)})
		}
		out = append(out, r)
	}
	return out
}

// DecodePinned returns the *Spec or the *JobSpec of a translated block, with the digests of its pinned images.
func DecodePinned(in *providers.Instance) (spec any, ds diag.List) {
	s, job := new(Spec), new(JobSpec)
	spec, tasks := s, []*Task{&job.Task}
	if in.Type == Jobs {
		spec = job
	}
	ds = providers.Decode(in.Body, spec)
	for _, p := range s.programs() {
		tasks = append(tasks, &p.Task)
	}
	for _, t := range tasks {
		if t.pin(in); t.Image.V.unpinned != "" {
			ds = append(ds, diag.Errorf(t.Image.At, "Image can't be pinned", "%s", t.Image.V.unpinned)...)
		}
	}
	return spec, ds
}

// FitImages returns a *Spec or a *JobSpec with the corrections that its images need in a definition.
func FitImages(in *providers.Instance, spec any, def Definition) (_ any, corrected bool, notes diag.List) {
	switch s := spec.(type) {
	case *Spec:
		spec, corrected, notes = s.fitImages(in, def)
	case *JobSpec:
		corrected, notes = s.Task.fitImage(in, def, "", nil, nil)
	}
	return spec, corrected, notes
}
