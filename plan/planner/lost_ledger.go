package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// A host that lost its ledger looks like one that clusterform has never seen. Adopting
// what is there does no harm, but nothing on the host tells that a command has run: it
// would run again.

// reruns refuses to run commands a second time on hosts that lost their ledger. It recognizes
// such a host by two signs: another host's ledger names it, from a run that ended well, and
// objects declared for it already exist.
func (p *draft) reruns() diag.List {
	if p.Options.Destroy || p.Options.Rollback {
		return nil
	}
	again, there := map[string][]*Item{}, map[string]bool{}
	for _, it := range p.Items {
		if !it.New || it.Removal {
			continue
		}
		c := it.Spec.Claim()
		if c.Declared.Done && it.Change.IsChange() && !p.OptionsFor(it.Resource).Allows(plan.AllowReruns) {
			again[it.Lane] = append(again[it.Lane], it)
		} else if !c.Declared.Done && !c.IsZero() && it.Change.Action == plan.None {
			there[it.Lane] = true
		}
	}
	var ds diag.List
	for _, lane := range slices.Sorted(maps.Keys(again)) {
		if !there[lane] {
			continue
		}
		by := p.knownBy(lane)
		if by == "" {
			continue
		}
		var names, flags []string
		for _, it := range again[lane] {
			names = append(names, string(it.Addr))
			flags = append(flags, p.Flags(it, plan.AllowReruns))
		}
		first := again[lane][0]
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Commands may run a second time",
			Within: first.Within, Host: first.HostName(), Subject: first.Source.Ptr(),
			Detail: fmt.Sprintf("%s has no ledger, but the ledger of %s names it, so it was probably lost. "+
				"It is unknown whether these commands ran there: %s. Nothing was changed.\n\n"+
				"With creates or unless, a command can tell whether it must run. "+
				"To run them, for example after the host was reinstalled, add:\n\n  %s",
				diag.Capitalize(first.Where()), by, diag.Listed(names, 12), strings.Join(flags, " "))})
	}
	return ds
}

// knownBy returns another lane whose ledger names a lane without a ledger, from a run that
// ended well; "" for none.
func (p *draft) knownBy(lane string) string {
	if l := p.Read.Ledgers[lane]; l == nil || l.Run != "" || l.Unusable {
		return ""
	}
	for _, other := range slices.Sorted(maps.Keys(p.Read.Ledgers)) {
		l := p.Read.Ledgers[other]
		if ref, named := l.Members[lane]; named && !l.Unsettled &&
			ref.Endpoint() == p.declared.Members[lane].Endpoint() {
			return other
		}
	}
	return ""
}
