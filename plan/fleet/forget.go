package fleet

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Forgotten hosts are gone permanently: only the ledgers of other hosts remember them, and the
// user says with -forget that they must no longer be contacted. What is on them stays as it is;
// clusterform cleans up what other hosts know about them.

// forget checks the hosts of Options.Forget. It rejects hosts that are still declared. A host that no ledger knows is
// no error, because the repetition of a failed run names it.
func (r *State) forget(d *plan.Desired, o plan.Options) diag.List {
	var ds diag.List
	for _, name := range o.Forget {
		ref, known := r.Forgotten[name]
		_, still := d.Members[name]
		switch {
		case still:
			ds = append(ds, diag.Diagnostic{Summary: "Host is still declared", Subject: d.HostSource[name].Ptr(),
				Detail: fmt.Sprintf("-forget names %s, which is still declared here. Remove it from the configuration first.", name)})
		case !known && o.LaterPass:
		case !known:
			ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Unknown host", Detail: fmt.Sprintf(
				"-forget names %s, which no host's ledger knows. An earlier run may have forgotten it.", name)})
		default:
			ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Host is forgotten",
				Detail: fmt.Sprintf("%s (%s) is no longer contacted, and everything clusterform made there stays. If the host comes back, all of that runs again.", name, ref.Address)})
		}
	}
	return ds
}
