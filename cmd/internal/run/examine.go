package run

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
)

// examiner gives a run the reports of status, those of doctor about hosts and members, and those of connections.go.
type examiner struct {
	*opened
	reporters []*plan.Resource
	// calls are the connections that hosts had to each other before the run; see linux.Calls.
	calls map[string]map[string]string
	begun bool
}

// examiner implements plan.Desired.Examiner.
func (o *opened) examiner(pass *plan.Desired, foreign map[string][]plan.Claim) plan.Examiner {
	e := &examiner{opened: o, reporters: o.reporters(pass)}
	for _, lane := range o.config.Members() {
		for _, c := range foreign[lane] {
			if service, runs := daemon.Claimed(c); runs {
				e.reporters = append(e.reporters, &plan.Resource{Lane: lane, Spec: service})
			}
		}
	}
	return e.examine
}

func (e *examiner) examine(read plan.Reader, hosts []string) (out []plan.Report) {
	rs, facts := readReachable(e.reporters, e.queries, read)
	if !e.begun {
		e.calls, e.begun = linux.Calls(facts), true
	}
	clients := e.clients(rs, facts)
	for _, r := range rs {
		in := plan.Input{Facts: facts[r.Lane], Lanes: facts}
		reports := e.reports(r, in)
		if c := checkerOf(r); c != nil && in.Facts != nil {
			reports = append(reports, placed(r, c.Check(in), false)...)
		}
		for _, report := range merge(reports) {
			report.Of, report.Peers = r.Addr, slices.Concat(report.Peers, clients.taskHosts[r.Addr])
			out = append(out, report)
		}
	}
	for _, host := range hosts {
		login := plan.Report{Kind: "host", Name: host, Host: host}
		if facts[host] == nil {
			login.Findings = []plan.Finding{{Problem: "it no longer answers over SSH"}}
		}
		out = append(out, login)
	}
	return append(out, clients.try(read, hosts)...)
}

func (e *examiner) queries(r *plan.Resource) []plan.Query {
	qs := slices.Clip(statusQueries(r))
	if c := checkerOf(r); c != nil {
		qs = append(qs, c.CheckQueries()...)
	}
	if _, isHost := r.Spec.(linux.Host); isHost && !e.begun {
		qs = append(qs, linux.Connections())
	}
	return qs
}

// checkerOf returns the checks of a host or a member. The others are about the servers of packages and downloads.
func checkerOf(r *plan.Resource) plan.Checker {
	c, _ := r.Spec.(plan.Checker)
	if _, isHost := r.Spec.(linux.Host); isHost || r.Group != "" {
		return c
	}
	return nil
}
