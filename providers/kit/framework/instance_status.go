package framework

import (
	"net/url"
	"regexp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/message"
)

var _ plan.StatusReporter = gate{}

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

func (g gate) Checks() plan.StatusReporter {
	return plan.Reporter(g.check, g.f.ports(g.i).StatusQueries()...)
}

func (g gate) check(in plan.Input) []plan.Report {
	return append(g.f.ports(g.i).Status(in), g.f.checkLibrary(g.i.Host.Name, in.Facts)...)
}

func (g gate) StatusQueries() []plan.Query {
	return slices.Concat(g.Queries(), g.f.askWorks(g.i), g.f.asksVersion())
}

// Status reports one instance. The leader is well only if the masters count the framework.
func (g gate) Status(in plan.Input) []plan.Report {
	h := g.f.health(in)
	r := plan.Report{Kind: g.f.Title, Service: g.f.Addr, Leads: h.Leads, Serves: h.Leads && h.State == plan.Serves}
	if exit := g.f.lastExit(in.Facts); exit.down {
		g.f.diagnoseExit(&r, in, exit)
	} else {
		g.f.daemon().Report(&r, in, h)
	}
	if len(r.Findings) > 0 && g.f.Mesos != nil {
		g.f.diagnoseRemoval(&r, g.i, in)
	}
	role := "standby"
	switch {
	case h.Leads:
		role = "leads"
	case !h.Counts():
		role = "down"
	case h.State != plan.Serves:
		role = "runs"
	}
	v := linux.UpstreamVersion(g.f.runs(in.Facts))
	r.Facts = []plan.ReportField{{Name: "role", Value: role, Text: role}, {Name: "version", Value: v, Text: v}}
	return []plan.Report{r}
}

// daemon knows the causes of exits. An instance that starts again has them in its log.
func (f *Framework) daemon() linux.Daemon {
	d := linux.Daemon{Unit: f.Name, Start: f.start, Needs: append(slices.Clip(f.services), f.Addr)}
	for _, c := range causes {
		if c.logged != "" {
			d.Errors = append(d.Errors, linux.LoggedError{Pattern: regexp.QuoteMeta(c.logged), Remedy: f.remedy(c)})
		}
	}
	d.Errors = append(d.Errors, linux.LoggedError{Pattern: `abdicateLeadership|ConnectionLoss`, Follows: true})
	return d
}

// diagnoseExit explains the end of the last process. Its status may name only a consequence of a logged error.
func (f *Framework) diagnoseExit(r *plan.Report, in plan.Input, e exit) {
	e.errors = append(e.errors, f.daemon().Log(in)...)
	found := f.explain(e)
	if c, _ := e.cause(); c.passes && c.remedy == "" {
		found.Lacks = f.services
	}
	r.Findings = []plan.Finding{found}
}

// diagnoseRemoval takes the word of the masters. A leader that they have removed keeps answering, and only its
// successor logs why it can't register.
func (f *Framework) diagnoseRemoval(r *plan.Report, i Instance, in plan.Input) {
	if facts, _ := in.Ask(in.Lane, f.Mesos.AskFrameworks()); f.removed(i, facts) {
		r.Findings = []plan.Finding{{Remedy: f.remedy(cause{remedy: newFrameworkID}),
			Problem: "Mesos has removed the framework and ended its tasks, after a teardown or its failover_timeout"}}
	}
}

func (f *Framework) removed(i Instance, facts plan.Facts) bool {
	said, _ := f.answer(i, facts, f.info(i))
	return f.Mesos != nil && slices.ContainsFunc(f.Mesos.Removed(facts), func(gone message.Registered) bool {
		return gone.ID.Value == said.FrameworkID || said.FrameworkID == "" && gone.Name == f.frameworkName()
	})
}
