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

// Is reports whether the platform has a kind or an address.
func (d *Declaration) Is(platform string) bool {
	return d.Address == platform || d.Kind.Block == platform
}

// On returns the same block on another platform. It has no kind if that doesn't run such blocks; lacks then says why.
func (d *Declaration) On(t Target) (target *Declaration, lacks string, _ error) {
	var known []string
	found := false
	target = &Declaration{Kinds: d.Kinds, In: d.In, Address: t.To, directory: d.directory}
	for _, k := range d.Kinds {
		address := cmp.Or(d.onlyBlock(k, t.To), t.To)
		p := k.Of(d.In.World.Handles[address])
		if known = append(known, k.Block); p == nil && k.Block != t.To {
			continue
		}
		if found, lacks = true, k.Lacks; k.Runs == d.In.Type {
			target.Kind, target.Platform, target.Base = k, p, cmp.Or(t.BaseImage, baseImageOf(p))
			target.Address = address
		}
	}
	if known = providers.SortedSet(known); !found {
		return nil, "", fmt.Errorf("%q is neither a kind of platform (%s) nor the address of a platform's block.%s",
			t.To, strings.Join(known, ", "), diag.DidYouMean(t.To, known))
	}
	return target, lacks, nil
}

// onlyBlock returns the address of the platform of the kind with a name, "" unless exactly one is declared.
func (d *Declaration) onlyBlock(k Kind, name string) (only string) {
	if k.Block != name {
		return ""
	}
	for address, handle := range d.In.World.Handles {
		if k.Of(handle) == nil {
			continue
		} else if only != "" {
			return ""
		}
		only = address
	}
	return only
}

// AsItRuns is translate for a workload that is still on the kind of platform from. It assumes that the block has the
// nested block of that kind, without which its defaults aren't carried over. write is that block if it is missing.
func (d *Declaration) AsItRuns(from Kind) (t Translation, write []string, ds diag.List) {
	if from.Block == d.Kind.Block {
		from = Kind{}
	}
	if d.Move != nil || from.Describe == nil || Sets(d.In.Body, from.Block) {
		t, ds = d.Translate(from)
		return t, nil, ds
	}
	whole := *d
	whole.In.Body.Blocks = slices.Clip(d.In.Body.Blocks)
	whole.In.Body.Block(from.Block, providers.Body{Range: d.In.Range})
	if t, ds = whole.Translate(from); !isEmpty(t.Carried) {
		write = []string{from.Block + " {}"}
	}
	return t, write, ds
}

// Try checks a translated block as a plan would. If findings have refused it, its platform isn't asked: that would say
// the same in other words.
func (d *Declaration) Try(in *providers.Instance, refused bool) (name string, ds diag.List) {
	spec := newSpec(in.Type)
	if ds = providers.Decode(in.Body, spec); ds.HasErrors() {
		return "", ds
	}
	s, isApp := spec.(*Spec)
	if isApp {
		ds = s.check(in)
	}
	switch p, declared := d.Platform.(AppPlatform); {
	case ds.HasErrors(), refused:
	case d.Kind.Check != nil:
		return d.Kind.Check(in, spec)
	case isApp && declared && d.Move == nil:
		s.Platform.V = providers.Ref{ID: d.Address}
		_, ds = p.Accept(in, s)
	}
	return "", ds
}

// KeptAddresses returns those of the routes and service ports in a translated block.
func (d *Declaration) KeptAddresses(b providers.Body) (out []Setting) {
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

// ProxiedRoutes returns the routes that proxies get from a translated block. They also have a back end on the platform
// of now, because no proxy has to follow the new platform yet.
func (d *Declaration) ProxiedRoutes(b providers.Body, now *Declaration) (out []Routed) {
	for _, nested := range b.Blocks {
		own, _ := nested.Body.Attrs[d.Kind.OwnRoutes].Value.Unmark()
		if nested.Type == d.Kind.Block && !own.IsNull() && own.RawEquals(cty.True) {
			return nil
		}
	}
	s := new(Spec)
	_ = providers.Decode(b, s) // the report has named its errors
	for _, e := range s.declaredPorts("", "", "", 0, s.Labels.V) {
		if e.declared == nil {
			continue
		}
		r := Routed{Route: e.declared.inTable(), Declared: e.declared, App: now.In.Addr}
		for _, platform := range []string{now.Address, d.Address} {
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
