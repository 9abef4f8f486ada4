package diagnosis

import (
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
)

// Doctor makes a plan that also reads what checks need, and adds the problems of Status. Without makePlan, it checks
// only the hosts.
func (c *Config) Doctor(makePlan func(*plan.Desired) (*planner.Plan, diag.List)) []plan.Report {
	rs := providers.Map(c.HostResources(), withChecks)
	if makePlan == nil {
		return c.checkHosts(rs)
	}
	desired := *c.Desired
	rs = append(rs, providers.Map(desired.Resources, withChecks)...)
	desired.Resources = rs
	p, ds := makePlan(&desired)
	if p == nil {
		return nil
	}
	facts, errs := p.Facts()
	found := c.Of(c.allReporters())
	for lane, f := range found.facts { // so that both find the same about a host
		if facts[lane] != nil {
			maps.Copy(facts[lane], f)
		}
	}
	return withCauses(merge(slices.Concat(checked(rs, facts, errs), resources(p.Items, ds), found.applied(),
		c.undeclared(lost(errs)), c.probe())))
}

// probe tries the ports of the clusters without a login.
func (c *Config) probe() []plan.Report {
	isAccess := func(r *plan.Resource) bool { _, is := r.Spec.(*daemon.Access); return is }
	rs, facts := readReachable(providers.Filter(c.Desired.Reporters, isAccess),
		func(r *plan.Resource) []plan.Query { return plan.ChecksOf(r.Spec).StatusQueries() }, c.facts)
	return checked(rs, facts, nil)
}

// applied leaves out the reports of blocks that wait for their first apply, and names these blocks in a note.
func (s Survey) applied() (out []plan.Report) {
	type place struct {
		block plan.Addr
		host  string // "" for any
	}
	owned := map[place]bool{}
	for lane, l := range s.ledgers {
		for addr := range l.Owned {
			block := plan.Addr(addr).Instance()
			owned[place{block, lane}], owned[place{block, ""}] = true, true
		}
	}
	var pending []string
	for _, r := range s.Reports {
		at := place{r.Of.Instance(), r.Host}
		if s.ledgers[r.Host] == nil {
			at.host = ""
		}
		if r.Kind == "access" { // probe knows better
			continue
		}
		if len(r.Findings) == 0 || r.Of == "" || r.Kind == "host" || owned[at] {
			out = append(out, r)
		} else {
			pending = append(pending, r.Of.Block())
		}
	}
	if pending == nil {
		return out
	}
	return append(out, plan.Report{Kind: "resource", Notes: []plan.Finding{{
		Problem: "These don't work, and haven't been applied yet: " + diag.Listed(providers.SortedSet(pending), 8),
		Remedy:  "To see their problems: clusterform status"}}})
}

// resources has a report for each resource of a plan, and for each error. Hosts have reports of
// their own.
func resources(items []*planner.Item, ds diag.List) []plan.Report {
	var out []plan.Report
	for _, d := range ds {
		if d.Severity == diag.Error && d.Kind != diag.Unreachable {
			out = append(out, plan.Report{Kind: "resource", Findings: []plan.Finding{{Problem: d.Detail}}})
		}
	}
	for _, it := range items {
		if _, isHost := it.Spec.(linux.Host); !isHost && len(it.Refusals()) == 0 {
			out = append(out, plan.Report{Kind: "resource", Unknown: it.Change.Action == plan.Unknown})
		}
	}
	return out
}

// undeclared marks reports about lanes that aren't declared hosts: builders, and hosts that only
// ledgers remember.
func (c *Config) undeclared(list []plan.Report) []plan.Report {
	for i := range list {
		r := &list[i]
		if r.Host == "" || c.Hosts[r.Host] != nil {
			continue
		}
		if slices.ContainsFunc(c.Desired.Resources, func(x *plan.Resource) bool {
			return x.NotAHost && x.Lane == r.Host
		}) {
			r.Kind, r.Host = "builder", ""
			continue
		}
		r.Findings = append(r.Findings, plan.Finding{Problem: "it is no longer declared, but clusterform still owns resources there", Remedy: "If it is gone permanently: clusterform apply -forget=" + r.Host})
	}
	return list
}

// checkHosts looks at hosts alone.
func (c *Config) checkHosts(rs []*plan.Resource) []plan.Report {
	asked := map[string][]plan.Query{}
	for _, r := range rs {
		asked[r.Lane] = r.Asks
	}
	began := time.Now()
	got, errs := c.Read(asked)
	facts, took := factsOf(got), time.Since(began)
	return merge(append(append(checked(rs, facts, errs), clocks(facts, began, took)...), lost(errs)...))
}

// withChecks returns a resource that also queries what its checks need.
func withChecks(r *plan.Resource) *plan.Resource {
	c := plan.ChecksOf(r.Spec)
	if c == nil {
		return r
	}
	more := *r
	more.Asks = slices.Concat(r.Asks, c.StatusQueries())
	return &more
}

func checked(rs []*plan.Resource, facts map[string]plan.Facts, errs map[string]error) []plan.Report {
	var out []plan.Report
	for _, r := range rs {
		if c := plan.ChecksOf(r.Spec); c != nil && facts[r.Lane] != nil {
			out = append(out, placed(r, c.Status(plan.Input{Lanes: facts}.On(r.Lane)), false)...)
		} else if _, isHost := r.Spec.(linux.Host); isHost && errs[r.Lane] != nil {
			out = append(out, plan.Report{Kind: "host", Name: r.Lane, Host: r.Lane, Unknown: true})
		}
	}
	return out
}
