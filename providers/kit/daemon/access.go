package daemon

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Access is what a block leaves open to strangers. It keeps plans from creating such a block by accident, and reports
// it to status and doctor.
type Access struct {
	Block string
	// Service runs on Hosts. While any of them has it, a new one only joins.
	Service string
	Hosts   []string
	// Intended says that the block is declared open, or that its own arguments open what the secret would close.
	Intended bool
	// Remedy says how to close it; "" for the secret.
	Remedy string
	// Accounts have the declared settings: one for each kind of its daemons.
	Accounts []*Account
	// Probes are made only for doctor.
	Probes func() []Probe
}

// Probe is an attempt to use a port without a login.
type Probe struct {
	What  string // completes "anybody can"
	Query plan.Query
	Works func(plan.Facts) bool
}

// ReadProbe tries a request without its login.
func ReadProbe(q steps.HTTP) Probe {
	q.Authorization, q.Credentials, q.Daemon = secret.Text{}, "", nil
	q.URL += "?anonymous" // the answer must not count for the same request with a login
	return Probe{What: "read " + strings.TrimSuffix(q.URL, "?anonymous"), Query: q,
		Works: func(f plan.Facts) bool { answer, _ := q.In(f); return answer.Succeeded() }}
}

var (
	_ plan.StatusReporter = (*Access)(nil)
)

// NewAccess begins the access of a block. closed says that the secret closes it.
func NewAccess(in *providers.Instance, open providers.Attr[bool], closed bool, service string, hosts []string) *Access {
	return &Access{Block: string(in.Addr), Service: service, Hosts: hosts,
		Intended: open.V || closed || in.World.Disposable}
}

// Reporter returns the resource for Expansion.Reporters.
func (a *Access) Reporter(in *providers.Instance) *plan.Resource {
	r := in.Resource("access", a.Hosts[0], a)
	r.Via = a.Hosts[1:]
	return r
}

// Ways returns the ways in for strangers.
func (a *Access) Ways() (ways []string) {
	for _, account := range a.Accounts {
		for _, way := range account.Protections.Open(account.declared()) {
			if !slices.Contains(ways, way) {
				ways = append(ways, way)
			}
		}
	}
	return ways
}

var createdOpen = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "A plan creates ZooKeeper, Mesos, Marathon or Metronome so that strangers can run code, change its state " +
		"or read its secrets.",
	Unless: "There is no such effect with `open = true`, for a new member, or in `restore` and `test`."}

// Effects implements plan.Guard, for the first start of a member. The first of them speaks for all.
func (a *Access) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	starts := func(host string) bool {
		return slices.ContainsFunc(q.PlannedOn(host), func(p plan.Planned) bool {
			return slices.ContainsFunc(p.Change.Guards, func(f plan.Guard) bool {
				other, _ := f.(*Access)
				return other == a
			})
		})
	}
	exists := func(host string) bool {
		unit, read := steps.Service{Name: a.Service}.In(q.Known[host])
		return !starts(host) && (!read || unit.Loaded)
	}
	first, _ := providers.First(a.Hosts, starts)
	if lane != first || slices.ContainsFunc(a.Hosts, exists) {
		return nil
	}
	ways := a.Ways()
	if ways == nil {
		return nil
	}
	remedy := a.Remedy
	if remedy == "" {
		remedy = providers.AddSecret + " If its network is trusted, add to this block instead: open = true"
	}
	return []plan.Effect{createdOpen.On(a.Block+" to strangers", "no login protects its "+diag.Listed(ways, 8),
		remedy+".")}
}

func (*Access) Queries() []plan.Query       { return nil }
func (*Access) Claim() plan.Claim           { return plan.Claim{} }
func (*Access) Diff(plan.Input) plan.Change { return plan.NoChange() }
func (*Access) StatusQueries() []plan.Query { return nil }

// Status implements plan.StatusReporter.
func (a *Access) Status(plan.Input) []plan.Report {
	if ways := a.Ways(); ways != nil {
		return []plan.Report{{Open: []string{a.Block + " (" + strings.Join(ways, ", ") + ")"}}}
	}
	return nil
}

func (a *Access) Checks() plan.StatusReporter {
	return plan.Reporter(a.check, providers.Map(a.Probes(), func(p Probe) plan.Query { return p.Query })...)
}

func (a *Access) check(in plan.Input) []plan.Report {
	working := providers.Filter(a.Probes(), func(p Probe) bool { return p.Works(in.Facts) })
	if len(working) == 0 {
		return nil
	}
	whats := providers.Map(working, func(p Probe) string { return p.What })
	return []plan.Report{{Kind: "resource", Notes: []plan.Finding{{
		Problem: a.Block + " is open: without a login, anybody can " + diag.Listed(whats, 3),
		Remedy:  "To close it, see docs/operate/access.md"}}}}
}
