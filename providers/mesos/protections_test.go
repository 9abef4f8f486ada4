package mesos

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// exposed lists what addresses lose in a plan, with "!" after the losses that need consent.
func exposed(p *planner.Plan) string {
	var out []string
	for _, it := range p.Items {
		for _, e := range it.Change.Effects {
			if e.Kind == plan.Exposes {
				out = append(out, e.Object+": "+e.Detail+strings.ReplaceAll(e.Needs, plan.AllowAccess, "!"))
			}
		}
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}

func TestMastersLoseProtections(t *testing.T) {
	const master = "the port of mesos-master: it loses "
	demand := func(on string) string { return nestedBlock("authentication", "", args{"agents": on}) }
	rule := func(who string) string {
		return nestedBlock("acl", "register_frameworks", args{"principals": str(who), "roles": str("ANY")})
	}
	strict := []string{"acl_permissive = false\n",
		nestedBlock("acl", "get_endpoints", args{"principals": str("ANY"), "paths": str("ANY")}),
		nestedBlock("acl", "reserve_resources", args{"principals": str("ANY"), "roles": str("ANY")}),
		nestedBlock("acl", "drain_agents", args{"principals": str("ANY"), "agents": str("ANY")}),
		nestedBlock("acl", "reactivate_agents", args{"principals": str("ANY"), "agents": str("ANY")}),
		nestedBlock("acl", "get_maintenance_statuses", args{"principals": str("ANY"), "machines": str("ANY")})}
	for _, c := range []struct {
		before, after []string
		want          string
	}{
		{[]string{demand("true")}, nil, master + "the authentication of agents!"},
		{[]string{demand("true")}, []string{demand("false")}, master + "the authentication of agents!"},
		{[]string{demand("false")}, nil, ""},
		{[]string{demand("true")}, []string{demand("true"), rule("agent")}, ""},
		{[]string{rule("agent")}, []string{rule("ANY")}, master + "access rules in their present form"},
		{strict, strict[1:], master + "the denial of what no rule allows!"},
	} {
		w := newWorld(t)
		w.more = c.before
		w.walk(nil, plan.Options{})
		w.more = c.after
		if p, _ := w.plan(nil, plan.Options{}); exposed(p) != c.want {
			t.Errorf("from %q to %q: %q", c.before, c.after, exposed(p))
		}
	}
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	w.open = true
	if p, _ := w.plan(nil, plan.Options{}); exposed(p) != master+"all access rules!" {
		t.Errorf("without rules: %q", exposed(p))
	}
}
