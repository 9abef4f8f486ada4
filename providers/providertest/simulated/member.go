package simulated

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Member is a host that shall run a daemon with a configuration.
type Member struct {
	Host   string
	Config string
	// Queries are what the group's rules must know of it.
	Queries []plan.Query
}

// Desired is a configuration with these members in one group. leave are the
// queries about a member that is no longer declared.
func Desired(g *plan.Group, members []Member, leave []plan.Query) *plan.Desired {
	d := &plan.Desired{Name: "simulated", Digest: fmt.Sprint(members), Groups: []*plan.Group{g},
		Members: map[string]plan.MemberRef{}, HostSource: map[string]diag.Range{}}
	d.Orphan = func(c plan.Orphan) plan.Spec { return leaving{c.Claim, leave} }
	d.Back = func(p plan.Snapshot) plan.Spec {
		return part{kind: "config", verb: "configure", config: p.Objects[0].Was}
	}
	for _, m := range members {
		d.Members[m.Host] = plan.MemberRef{Address: m.Host}.In(g.Name)
		add := func(name string, spec plan.Spec) *plan.Resource {
			r := &plan.Resource{Addr: plan.Addr(fmt.Sprintf("daemon[%q].%s", m.Host, name)), Lane: m.Host, Spec: spec, Group: g.Name}
			d.Resources = append(d.Resources, r)
			return r
		}
		pkg := add("package", part{kind: "installed", verb: "install", config: "daemon"})
		pkg.Preinstall = true
		config := add("config", part{kind: "config", verb: "configure", config: m.Config})
		config.Needs = []string{pkg.Key()}
		service := add("service", service{m.Config, m.Queries})
		service.Triggers = []string{pkg.Key(), config.Key()}
		g := add("gate", gate{})
		g.Gate, g.Triggers = true, []string{service.Key()}
	}
	return d
}

// query is one about what is on a host.
type query string

func (q query) Key() string { return string(q) }

// part is the package or the configuration.
type part struct{ kind, verb, config string }

func (p part) Queries() []plan.Query { return []plan.Query{query(p.kind)} }
func (p part) Claim() plan.Claim     { return plan.Claim{Kind: p.kind, ID: "daemon"} }
func (p part) Diff(in plan.Input) plan.Change {
	have := in.Facts[p.kind]
	switch have {
	case true, p.config:
		return plan.NoChange()
	case false, "":
		return plan.Change{Action: plan.Create, Ops: []plan.Operation{act{p.verb, p.config}}}
	}
	return plan.Change{Action: plan.Update, Ops: []plan.Operation{act{p.verb, p.config}}}
}

// service runs, and was started with the configuration that is declared.
type service struct {
	config string
	more   []plan.Query
}

func (s service) Queries() []plan.Query {
	return append([]plan.Query{query("running")}, s.more...)
}
func (s service) Claim() plan.Claim                 { return plan.Claim{Kind: "running", ID: "daemon"} }
func (s service) Note(plan.Input) map[string]string { return nil }
func (s service) Return(p plan.Snapshot) plan.Spec  { return service{p.Objects[0].Was, s.more} }
func (s service) Diff(in plan.Input) plan.Change {
	c := plan.Change{Action: plan.Update, Ops: []plan.Operation{act{"restart", ""}}, Risk: plan.Risk{Level: plan.Restart}}
	switch in.Facts["running"] {
	case s.config:
		if len(in.Changed) == 0 {
			return plan.NoChange()
		}
	case "":
		c.Action = plan.Create
	}
	return c
}

// gate waits for a daemon to be well.
type gate struct{}

func (gate) Queries() []plan.Query { return nil }
func (gate) Claim() plan.Claim     { return plan.Claim{} }
func (gate) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Wait, Ops: []plan.Operation{act{"gate", ""}}}
}

// leaving removes what is no longer declared.
type leaving struct {
	claim plan.Claim
	more  []plan.Query
}

func (l leaving) Queries() []plan.Query {
	return append([]plan.Query{query(l.claim.Kind)}, l.more...)
}
func (l leaving) Claim() plan.Claim { return l.claim }
func (l leaving) Diff(in plan.Input) plan.Change {
	c := plan.Change{Action: plan.Delete}
	switch have := in.Facts[l.claim.Kind]; {
	case have == false || have == "":
		return plan.NoChange()
	case l.claim.Kind == "running":
		c.Ops, c.Risk.Level = []plan.Operation{act{"stop", ""}}, plan.Restart
	case l.claim.Kind == "config":
		c.Ops = []plan.Operation{act{"configure", ""}}
	default:
		c.Ops = []plan.Operation{act{"remove", ""}}
	}
	return c
}
