package acl

import (
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func TestCheck(t *testing.T) {
	anyone, nobody := Entity{Type: "ANY"}, Entity{Type: "NONE"}
	some := func(v ...string) Entity { return Entity{Values: v} }
	register := func(line int, who, roles Entity) Block {
		return Block{Action: "register_frameworks", Range: attrtest.At(line), Principals: attrtest.Of(line, who), Roles: attrtest.Of(line, roles)}
	}
	quotas := func(line int, action string) Block {
		return Block{Action: action, Range: attrtest.At(line), Principals: attrtest.Of(line, anyone), Roles: attrtest.Of(line, anyone), QuotaPrincipals: attrtest.Of(line, anyone)}
	}
	for _, c := range []struct {
		name, version string
		rules         []Block
		want          []string
	}{
		{"the Cookbook's", "1.11.0", []Block{register(1, some("marathon"), some("services")), register(2, anyone, nobody)}, nil},
		{"the Cookbook's, turned round", "1.11.0", []Block{register(1, anyone, nobody), register(2, some("marathon"), some("services"))}, []string{"2 warning Rule is never reached: prod.cf.hcl:1"}},
		{"a part of another", "1.11.0", []Block{register(1, some("a", "b"), anyone), register(2, some("b"), some("x"))}, []string{"2 warning Rule is never reached"}},
		{"more than another", "1.11.0", []Block{register(1, some("a"), anyone), register(2, some("a", "b"), anyone)}, nil},
		{"other objects", "1.11.0", []Block{register(1, anyone, some("x")), register(2, anyone, some("y"))}, nil},
		{"the old name of an action", "1.0.4", []Block{{Action: "shutdown_frameworks", Range: attrtest.At(1), Principals: attrtest.Of(1, anyone), FrameworkPrincipals: attrtest.Of(1, anyone)}}, []string{"1 warning Action was renamed: teardown_frameworks"}},
		{"old and new", "1.1.0", []Block{quotas(1, "set_quotas"), quotas(2, "update_quotas")}, []string{"1 warning Action was renamed", "2 error Old and new rules of quotas: set_quotas"}},
		{"an object that came later", "0.27.3", []Block{{Action: "reserve_resources", Range: attrtest.At(1), Principals: attrtest.Of(1, anyone), Roles: attrtest.Of(1, anyone)}}, []string{"1 error Object of a later version: 0.28.0"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			attrtest.Expect(t, Check(c.rules, version.Must(version.NewVersion(c.version))), c.want...)
		})
	}
}

func TestRender(t *testing.T) {
	v := version.Must(version.NewVersion("1.11.0"))
	who := attrtest.Of(2, Entity{Values: []string{"marathon"}})
	rules := []Block{
		{Action: "register_frameworks", Range: attrtest.At(1), Principals: who, Roles: attrtest.Of(3, Entity{Values: []string{"services"}})},
		{Action: "register_frameworks", Range: attrtest.At(1), Principals: attrtest.Of(2, Entity{Type: "ANY"}), Roles: attrtest.Of(3, Entity{Type: "NONE"})},
	}
	got, ds := Render(rules, providers.Attr[bool]{}, v)
	attrtest.Expect(t, ds)
	want := `{
  "permissive": true,
  "register_frameworks": [
    {
      "principals": {
        "values": [
          "marathon"
        ]
      },
      "roles": {
        "values": [
          "services"
        ]
      }
    },
    {
      "principals": {
        "type": "ANY"
      },
      "roles": {
        "type": "NONE"
      }
    }
  ]
}
`
	if string(got) != want {
		t.Errorf("rules are\n%s\nwant\n%s", got, want)
	}
	for _, c := range []struct {
		rule Block
		want string
	}{
		{Block{Action: "register_framework", Range: attrtest.At(1), Principals: who}, `1 error Unknown action: Did you mean "register_frameworks"?`},
		{Block{Action: "set_quotas", Range: attrtest.At(1), Principals: who}, "1 error Action was removed: update_quotas"},
		{Block{Action: "run_tasks", Range: attrtest.At(1), Principals: who}, "1 error Rule without an object: users"},
		{Block{Action: "run_tasks", Range: attrtest.At(1), Principals: who, Users: attrtest.Of(4, Entity{Type: "ANY"}), Roles: attrtest.Of(5, Entity{Type: "ANY"})}, "5 error Object of another action: not to roles"},
		{Block{Action: "view_flags", Range: attrtest.At(1), Principals: who, Flags: attrtest.Of(4, Entity{Values: []string{"zk"}})}, "4 error List not supported: ANY"},
		{Block{Action: "get_endpoints", Range: attrtest.At(1), Principals: who, Paths: attrtest.Of(4, Entity{Values: []string{"/metrics/snapshot", "/state"}})}, "4 error Path without access control: /state"},
	} {
		_, ds := Render([]Block{c.rule}, providers.Attr[bool]{}, v)
		attrtest.Expect(t, ds, c.want)
	}
	_, ds = Render([]Block{{Action: "drain_agents", Range: attrtest.At(1), Principals: who, Agents: who}}, providers.Attr[bool]{}, version.Must(version.NewVersion("1.8.0")))
	attrtest.Expect(t, ds, "1 error Action of a later version: 1.9.0")
}

// Agents get the rules for requests that they authorize themselves, and allow everything else.
func TestForAgents(t *testing.T) {
	v := version.Must(version.NewVersion("1.11.0"))
	ops, nobody := attrtest.Of(2, Entity{Values: []string{"ops"}}), attrtest.Of(3, Entity{Type: "NONE"})
	register := Block{Action: "register_frameworks", Range: attrtest.At(1), Principals: ops, Roles: nobody}
	sandboxes := Block{Action: "access_sandboxes", Range: attrtest.At(1), Principals: ops, Users: attrtest.Of(3, Entity{Type: "ANY"})}
	if got := ForAgents([]Block{register}, v); got != nil {
		t.Errorf("agents get a rule of the masters: %s", got)
	}
	got := string(ForAgents([]Block{register, sandboxes}, v))
	if !strings.Contains(got, `"access_sandboxes"`) || !strings.Contains(got, `"permissive": true`) || strings.Contains(got, "register") {
		t.Errorf("agents get %s", got)
	}
	roles := Block{Action: "view_roles", Range: attrtest.At(1), Principals: ops, Roles: nobody}
	for _, c := range []struct {
		version string
		asked   bool
	}{{"1.4.3", false}, {"1.5.0", true}} {
		if got := ForAgents([]Block{roles}, version.Must(version.NewVersion(c.version))); (got != nil) != c.asked {
			t.Errorf("agents of %s get %s", c.version, got)
		}
	}
	if got := ForAgents([]Block{sandboxes}, version.Must(version.NewVersion("0.28.2"))); got != nil {
		t.Errorf("agents of 0.28 know no rules, and get %s", got)
	}
}

func TestAllows(t *testing.T) {
	v := version.Must(version.NewVersion("1.11.0"))
	some := func(v ...string) Entity { return Entity{Values: v} }
	rule := func(who, paths Entity) Block {
		return Block{Action: "get_endpoints", Principals: attrtest.Of(1, who), Paths: attrtest.Of(1, paths)}
	}
	anyone, nobody := Entity{Type: "ANY"}, Entity{Type: "NONE"}
	rules := []Block{rule(some("ops"), anyone), rule(some("eve"), nobody), rule(anyone, some("/containers")), rule(nobody, some("/files/debug"))}
	for _, c := range []struct {
		who, path        string
		open, restricted bool
	}{
		{"ops", "/files/debug", true, true}, {"eve", "/containers", false, false}, {"", "/containers", true, true},
		{"", "/files/debug", false, false}, {"joe", "/metrics/snapshot", true, false},
	} {
		if open, restricted := Allows(rules, true, v, "get_endpoints", c.who, c.path), Allows(rules, false, v, "get_endpoints", c.who, c.path); open != c.open || restricted != c.restricted {
			t.Errorf("%q at %s: %v, and %v when what no rule covers is forbidden", c.who, c.path, open, restricted)
		}
	}
}

// Rules also apply to nested roles, and under the old name of their action. An action that the
// version doesn't know can't be forbidden.
func TestAllowsByVersion(t *testing.T) {
	ops := attrtest.Of(1, Entity{Values: []string{"ops"}})
	rules := []Block{
		{Action: "view_roles", Principals: ops, Roles: attrtest.Of(1, Entity{Values: []string{"eng/%"}})},
		{Action: "set_quotas", Principals: ops, Roles: attrtest.Of(1, Entity{Type: "ANY"})},
	}
	for _, c := range []struct {
		version, action, object string
		want                    bool
	}{
		{"1.11.0", "view_roles", "eng/dev", true}, {"1.11.0", "view_roles", "eng", false}, {"1.11.0", "view_roles", "engine", false},
		{"1.2.0", "update_quotas", "eng", true}, {"1.2.0", "get_quotas", "eng", false},
		{"1.8.0", "drain_agents", "", true}, {"1.9.0", "drain_agents", "", false},
	} {
		if got := Allows(rules, false, version.Must(version.NewVersion(c.version)), c.action, "ops", c.object); got != c.want {
			t.Errorf("%s of %q in %s: %v", c.action, c.object, c.version, got)
		}
	}
}
