package fleet

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A host is known to the ledgers by its name and its address. When a name is
// declared with another address, either the machine has moved, or another machine
// took its place and the old one still runs what was made there. Ledgers tell which.

// formerName names a machine, by its address, whose host name another machine has now.
func formerName(m plan.MemberRef) string {
	if m.Port == 0 {
		return m.Address
	}
	return net.JoinHostPort(m.Address, strconv.Itoa(m.Port))
}

// replaced renames machines whose host names other machines have now, in all ledgers that were
// read. They are treated as hosts that left.
func (r *State) replaced(d *plan.Desired, here map[plan.MemberRef]bool) diag.List {
	var ds diag.List
	told := map[string]bool{}
	for _, lane := range r.Lanes {
		l := r.Ledgers[lane]
		for _, name := range slices.Sorted(maps.Keys(l.Listed())) {
			was := l.Members[name]
			now, declared := d.Members[name]
			if !declared || here[was.Endpoint()] || r.Ledgers[name] == nil ||
				remembers(r.Ledgers[name], name, was, now) {
				continue
			}
			former := formerName(was)
			delete(l.Members, name)
			l.Members[former], l.Edited = was, true
			if !told[former] {
				told[former] = true
				ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Host: name, Subject: d.HostSource[name].Ptr(), Summary: "Another machine answers under this host's name",
					Detail: fmt.Sprintf("%s was at %s. The machine now at %s has no record of that, so it is treated "+
						"as a new host, and the old one as a host that left, named %s.", name, former, formerName(now),
						former)})
			}
		}
	}
	return ds
}

// remembers reports whether the ledger found at now belongs to the machine that had this name
// at was.
func remembers(l *ledger.Ledger, name string, was, now plan.MemberRef) bool {
	if l.Members[name].Endpoint() != was.Endpoint() {
		return false
	}
	for other, ref := range l.Members {
		if other != name && ref.Endpoint() == now.Endpoint() {
			return false // this machine had another name
		}
	}
	return true
}

// reachedTwice drops hosts that seemed to have left but are declared hosts at another address:
// nothing of them may be removed.
func (r *State) reachedTwice(d *plan.Desired) {
	ids := map[string]bool{}
	for name := range d.Members {
		if l := r.Ledgers[name]; l != nil && l.ID != "" {
			ids[l.ID] = true
		}
	}
	r.Lanes = slices.DeleteFunc(r.Lanes, func(name string) bool {
		l := r.Ledgers[name]
		if !r.Left[name] || l == nil || !ids[l.ID] {
			return false
		}
		delete(r.Left, name)
		delete(r.Ledgers, name)
		delete(r.Facts, name)
		delete(r.Held, name) // the lock is this run's own
		return true
	})
}
