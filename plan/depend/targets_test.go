package depend

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

type unclaimed struct{ plan.Spec }

func (unclaimed) Claim() plan.Claim { return plan.Claim{} }

func resource(addr, lane, group string, needs ...string) *plan.Resource {
	block, _, _ := strings.Cut(addr, ".")
	return &plan.Resource{Addr: plan.Addr(addr), Lane: lane, Group: group, Needs: needs, In: []string{block},
		Spec: unclaimed{}}
}

func keys(rs []*plan.Resource) string {
	var out []string
	for _, r := range rs {
		out = append(out, r.Key())
	}
	return strings.Join(out, " ")
}

func declared() []*plan.Resource {
	file := resource("file", "a", "")
	file.Follows = []string{"dir@a"}
	return []*plan.Resource{resource("dir", "a", ""), file,
		resource("db.run", "a", "db", "file"), resource("db.gate", "a", "db", "db.run@a"),
		resource("db.run", "b", "db"), resource("web", "b", "", "db"), resource("motd", "b", "")}
}

func TestExcludingTargets(t *testing.T) {
	for _, c := range []struct {
		targets       string
		destroy       bool
		kept, unknown string
	}{
		{"!motd !web", false, "dir@a file@a db.run@a db.gate@a db.run@b", ""},
		{"!file", false, "dir@a db.run@b motd@b", ""},
		{"!dir", false, "db.run@b motd@b", ""},
		{"!db.gate", false, "dir@a file@a db.run@b motd@b", ""},
		{"db !db.run@b", false, "dir@a file@a db.run@a db.gate@a", ""},
		{"web !db", false, "dir@a file@a", "web"},
		{"!nothing !", false, "dir@a file@a db.run@a db.gate@a db.run@b web@b motd@b", "!nothing !"},
		{"!db", true, "web@b motd@b", ""},
		{"!db.run@a", true, "db.run@b web@b motd@b", ""},
		{"file !web", true, "", "file"},
	} {
		kept, unknown := Select(plan.Options{Targets: strings.Fields(c.targets), Destroy: c.destroy}, declared())
		if keys(kept) != c.kept || strings.Join(unknown, " ") != c.unknown {
			t.Errorf("%+v: kept %q, unknown %q", c, keys(kept), unknown)
		}
	}
}

// The resources of a pass don't name what their block needs indirectly.
func TestExclusionReachesPasses(t *testing.T) {
	pass := []*plan.Resource{resource("web.interim", "b", "", "db"), resource("motd.interim", "b", "")}
	if got := keys(SelectBeside(plan.Options{Targets: []string{"!dir"}}, declared(), pass)); got != "motd.interim@b" {
		t.Errorf("kept %q", got)
	}
}
