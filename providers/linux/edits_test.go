package linux_test

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

// edit is a change of one block. Its values are its attributes, separated by semicolons.
type edit struct {
	name, kind, before, after string
	// plan and rollback are the overviews; "" isn't compared.
	plan, rollback string
}

func (e edit) check(t *testing.T) {
	h := conformance.NewHost()
	h.Sysctls["vm.a"], h.Sysctls["vm.b"] = "0", "0"
	for _, name := range []string{"shop", "store"} {
		h.Services[name] = conformance.Service{Active: "inactive", Enabled: "disabled"}
	}
	s := schemawalk.OnHosts(t, []providers.Provider{linux.Provider(), daemon.Provider()}, conformance.Hosts{"m1": h})
	block := func(values string) string {
		return e.kind + " \"x\" {\non = host.m1\n" + strings.ReplaceAll(values, ";", "\n") + "\n}\n"
	}
	compare := func(want string, o plan.Options) {
		t.Helper()
		res, _ := conformance.Evaluate(t, s.Dir, s.Providers, s.Hosts, block(e.after))
		p, ds := planner.Make(t.Context(), res.Desired, s.Lanes, o)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		got := strings.TrimPrefix(conformance.RenderOverview(p), e.kind+".x")
		if want != "" && strings.TrimSpace(got) != strings.TrimSpace(strings.ReplaceAll(want, "\t", "")) {
			t.Errorf("rollback: %v; got:%swant:%s", o.Rollback, got, want)
		}
	}
	s.Apply(block(e.before))
	compare(e.plan, plan.Options{})
	s.Apply(block(e.after))
	compare(e.rollback, plan.Options{Rollback: true})
}

func TestRollbackShowsTheEditsOfAPathReversed(t *testing.T) {
	for _, e := range []edit{
		{name: "path", kind: "file", before: `path = "/etc/a"; content = "1"; mode = "0600"`,
			after: `path = "/etc/b"; content = "1"; mode = "0640"; owner = "daemon"`, rollback: `
			  ~  path  /etc/b -> /etc/a
			  ~  mode  0640 -> 0600
			  ~  owner  daemon -> root`},
		{name: "path and content", kind: "file", before: `path = "/etc/a"; content = "1"`,
			after: `path = "/etc/b"; content = "2"`, rollback: `
			  ~  path  /etc/b -> /etc/a
			  ~  content  2 -> 1`},
		{name: "private content", kind: "file", before: `path = "/etc/a"; content = "1"; mode = "0600"`,
			after: `path = "/etc/a"; content = "2"; mode = "0600"`, rollback: `
			  ~  content  2 -> 1`},
		{name: "former secret", kind: "file", before: `path = "/etc/a"; content = sensitive("Example4711")`,
			after: `path = "/etc/b"; content = "2"`, rollback: `
			  ~  path  /etc/b -> /etc/a
			  ~  content  (sensitive)
			  ~  mode  0644 -> 0600`},
		{name: "present secret", kind: "file", before: `path = "/etc/a"; content = "1"`,
			after: `path = "/etc/b"; content = sensitive("Example4711"); mode = "0644"`, rollback: `
			  ~  path  /etc/b -> /etc/a
			  ~  content  (sensitive)`},
		{name: "unmarked secret", kind: "file", before: `path = "/etc/a"; content = "password=Example4711"; mode = "0600"`,
			after: `path = "/etc/a"; content = "2"; mode = "0600"`, rollback: `
			  ~  content  (sensitive)`},
		{name: "directory", kind: "directory", before: `path = "/srv/a"; mode = "0700"`,
			after: `path = "/srv/b"`, rollback: `
			  ~  path  /srv/b -> /srv/a
			  ~  mode  0755 -> 0700`},
		{name: "link", kind: "symlink", before: `path = "/srv/a"; target = "/etc"`,
			after: `path = "/srv/b"; target = "/opt"`, rollback: `
			  ~  path  /srv/b -> /srv/a
			  ~  target  /opt -> /etc`},
	} {
		t.Run(e.name, e.check)
	}
}
