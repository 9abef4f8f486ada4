package daemon

import (
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/source"
)

// Hosts returns the hosts that an attribute names. A daemon needs at least one host, and runs once
// on each. For messages, whole is what the hosts form, and member what one of them runs.
func Hosts(in *providers.Instance, names providers.Attr[providers.Hosts],
	whole, member string) (hosts []*providers.Host, ds diag.List) {
	for _, name := range names.V {
		switch h := in.World.Hosts[name]; {
		case h == nil:
			ds = append(ds, diag.Errorf(names.At, "Unknown host", "There is no host %q.", name)...)
		case slices.Contains(hosts, h):
			ds = append(ds, diag.Errorf(names.At, "Host named twice",
				"%s is listed twice; one host runs one %s.", name, member)...)
		default:
			hosts = append(hosts, h)
		}
	}
	if len(names.V) == 0 {
		ds = diag.Errorf(names.Place(in.Range), "No hosts", "%s needs at least one host, but this list is empty.", whole)
	}
	return hosts, ds
}

// Source returns the package source that the attribute source refers to; nil if it isn't set.
func Source(in *providers.Instance, ref providers.Attr[providers.Ref]) (*source.Source, diag.List) {
	s, ok := in.World.Handles[ref.V.ID].(*source.Source)
	if ref.Set && !ok {
		return nil, diag.Errorf(ref.At, "Not a package source",
			"source must refer to a package_source block; %s isn't one.", ref.V.ID)
	}
	return s, nil
}
