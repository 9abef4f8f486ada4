package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// Ledgers returns the readable ledgers of the lanes that have answered. A plan tells what is wrong with the others.
func Ledgers(read map[string]plan.Reading) map[string]*ledger.Ledger {
	ledgers := map[string]*ledger.Ledger{}
	for lane, r := range read {
		if l, err := ledger.Parse(r.Ledger); err == nil && r.Facts != nil {
			ledgers[lane] = l
		}
	}
	return ledgers
}

// lastChange reports the latest run in any ledger, and the hosts where the last run didn't finish.
func lastChange(ledgers map[string]*ledger.Ledger, asked int) []plan.Report {
	var last *ledger.Ledger
	hosts, out := 0, missedChanges(ledgers)
	runs := ledger.Runs(ledgers)
	for _, name := range slices.Sorted(maps.Keys(ledgers)) {
		l := ledgers[name]
		if l.Run == "" {
			continue
		}
		rolledBack := func(r ledger.Run) bool { return r.Run == l.Run && r.RolledBack() }
		out = append(out, openTurns(name, l)...)
		if l.Checks != nil {
			out = append(out, pendingChecks(name, l.Checks))
		} else if l.Unsettled && !slices.ContainsFunc(runs, rolledBack) {
			out = append(out, plan.Report{Kind: "host", Name: name, Host: name,
				Findings: []plan.Finding{{Problem: "the last run didn't finish here",
					Remedy: "If no run is at work (clusterform lock status), finish it: clusterform apply"}}})
		}
		switch {
		case last != nil && l.Run == last.Run:
			hosts++
		case last == nil || isLater(l, last, runs):
			last, hosts = l, 1
		}
	}
	if last == nil || last.At.IsZero() {
		return out
	}
	at, by := last.At.UTC().Format(time.RFC3339), "by "+last.By
	if last.By == "" {
		by = ""
	}
	return append(out, plan.Report{Kind: "last change", Name: at, Facts: []plan.ReportField{
		{Name: "by", Value: last.By, Text: by},
		{Name: "hosts", Value: hosts, Text: fmt.Sprintf("on %d of %d hosts", hosts, asked)},
		{Name: "run", Value: last.Run, Text: "run " + last.Run},
	}})
}

// isLater reports whether a ledger was written after another one. The times of runs may be wrong.
func isLater(a, b *ledger.Ledger, runs []ledger.Run) bool {
	place := func(l *ledger.Ledger) int {
		return slices.IndexFunc(runs, func(r ledger.Run) bool { return r.Run == l.Run })
	}
	if place(a) < 0 || place(b) < 0 {
		return a.At.After(b.At)
	}
	return place(a) < place(b)
}

// missedChanges reports the hosts that answer again after an apply has gone on without them.
func missedChanges(ledgers map[string]*ledger.Ledger) (out []plan.Report) {
	var hosts []string
	for _, l := range ledgers {
		hosts = append(hosts, l.Missed...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		if ledgers[name] != nil {
			out = append(out, plan.Report{Kind: "host", Name: name, Host: name, Findings: []plan.Finding{{
				Problem: "it was unreachable during an apply, and may lack its changes",
				Remedy:  "Bring it up to date: clusterform apply"}}})
		}
	}
	return out
}

// pendingChecks reports a host that hasn't passed its checks since a run changed it.
func pendingChecks(host string, c *ledger.Checks) plan.Report {
	f := plan.Finding{Problem: fmt.Sprintf("the run %s changed it, and hasn't checked it since", c.Run),
		Remedy: "If no run is at work (clusterform lock status), check it: clusterform verify " + host}
	if len(c.Failed) > 0 {
		f.Problem = fmt.Sprintf("since the run %s changed it, it fails these checks: %s", c.Run,
			diag.Listed(slices.Sorted(maps.Keys(c.Failed)), 3))
		f.Remedy = "See why, or confirm its repair: clusterform verify " + host
	}
	return plan.Report{Kind: "host", Name: host, Host: host, Findings: []plan.Finding{f}}
}

// openTurns reports those in the ledger of a host.
func openTurns(host string, l *ledger.Ledger) (out []plan.Report) {
	for _, t := range l.Turns {
		out = append(out, plan.Report{Kind: "host", Name: host, Host: host, Findings: []plan.Finding{{
			Problem:      "a run took " + t.Subject(host) + " out of service, and hasn't finished",
			OutOfService: t.Group != "",
			Remedy:       "If no run is at work (clusterform lock status), finish it: clusterform apply"}}})
	}
	return out
}

// withDrains adds to the reports of status who drained a host, when and why.
func withDrains(list []plan.Report, ledgers map[string]*ledger.Ledger) []plan.Report {
	drains := ledger.Drains(ledgers)
	for i := range list {
		r := &list[i]
		d, drained := drains[r.Host]
		if !drained {
			continue
		}
		r.Findings = slices.DeleteFunc(r.Findings, func(f plan.Finding) bool { return f.OutOfService })
		if r.Kind == "host" {
			r.Facts = append(r.Facts, plan.ReportField{Name: "drained", Value: d})
			r.Findings = append([]plan.Finding{{Problem: d.String(),
				Remedy: "When the work is done, return it to service: clusterform undrain " + r.Host}}, r.Findings...)
		}
	}
	return list
}
