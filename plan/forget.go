package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
)

// Forgotten hosts are gone permanently: only the ledgers of other hosts remember them, and the
// user says with -forget that they must no longer be contacted. What is on them stays as it is;
// clusterform cleans up what other hosts know about them.

// forget checks the hosts of Options.Forget. It rejects hosts that are still declared, and
// hosts that no ledger knows.
func (r *reading) forget(d *Desired, o Options) diag.List {
	var ds diag.List
	for _, name := range o.Forget {
		ref, known := r.forgotten[name]
		_, still := d.Members[name]
		switch {
		case still:
			ds = append(ds, diag.Diagnostic{Summary: "Host is still declared", Subject: d.HostSource[name].Ptr(),
				Detail: fmt.Sprintf("-forget names %s, which is still declared here. Remove it from the configuration first.", name)})
		case !known:
			ds = append(ds, diag.Diagnostic{Summary: "Unknown host",
				Detail: fmt.Sprintf("-forget names %s, which no host's ledger knows: there is nothing to forget.", name)})
		default:
			ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Host is forgotten",
				Detail: fmt.Sprintf("%s (%s) is no longer contacted, and everything clusterform made there stays. If the host comes back, all of that runs again.", name, ref.Address)})
		}
	}
	return ds
}

// gone adds the resources that clean up after forgotten hosts.
func (p *Plan) gone(r *reading, kept []*Resource) []*Resource {
	if p.desired.Gone == nil || p.Options.part() {
		return kept
	}
	for _, name := range slices.Sorted(maps.Keys(r.forgotten)) {
		kept = append(kept, AssignReachableLanes(p.desired.Gone(name, r.forgotten[name]), r.planned)...)
	}
	return kept
}
