package framework

import (
	"net/url"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/linux"
)

var (
	_ plan.StatusReporter = gate{}
	_ plan.Checker        = gate{}
)

// ports returns where an instance listens and what it connects to: the other instances, to
// which it forwards requests, ZooKeeper and the masters.
func (f *Framework) ports(i Instance) reach.Ports {
	p := reach.Ports{Needs: f.needs[:len(f.needs):len(f.needs)]}
	for n, s := range f.API.Servers {
		u, err := url.Parse(s.URL)
		switch {
		case err != nil:
		case f.Instances[n].Host == i.Host:
			p.Listens = append(p.Listens, u.Host)
		default:
			p.Needs = append(p.Needs, reach.Server{Address: u.Host, Host: f.Instances[n].Host.Name, What: f.Title})
		}
	}
	return p
}

func (g gate) CheckQueries() []plan.Query { return g.f.ports(g.i).Queries() }

func (g gate) Check(in plan.Input) []plan.Report {
	return append(g.f.ports(g.i).Check(in), g.f.checkLibrary(g.i.Host.Name, in.Facts)...)
}

func (g gate) StatusQueries() []plan.Query {
	return slices.Concat(g.Queries(), g.f.askWorks(g.i), g.f.asksVersion())
}

// Status reports one instance. The leader is well only if the masters count the framework.
func (g gate) Status(in plan.Input) []plan.Report {
	r := plan.Report{Kind: g.f.Title}
	role := "standby"
	_, why := g.f.answer(g.i, in.Facts, g.f.leader(g.i))
	switch exit := g.f.lastExit(in.Facts); {
	case exit.down:
		role, r.Findings = "down", []plan.Finding{g.f.explain(exit)}
	case why != "":
		role, r.Findings = "down", linux.Unwell(in.Facts, g.f.Name, why)
	case g.f.leads(g.i.Host.Name, in.Facts):
		role = "leads"
		if ok, why := g.f.works(g.i, in.Facts); !ok {
			r.Findings = linux.Unwell(in.Facts, g.f.Name, why)
		}
	}
	v := linux.UpstreamVersion(g.f.runs(in.Facts))
	r.Facts = []plan.ReportField{{Name: "role", Value: role, Text: role}, {Name: "version", Value: v, Text: v}}
	return []plan.Report{r}
}
