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
		{name: "unmarked", kind: "file", before: `path = "/etc/a"; content = "password=Example4711"; mode = "0600"`,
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

func TestNewNameIsAnEdit(t *testing.T) {
	const dropIn = `; drop_in "d" { content = "[Service]" }`
	for _, e := range []edit{
		{kind: "user", before: `name = "shop"; shell = "/bin/sh"; comment = "web"`,
			after: `name = "store"; shell = "/bin/bash"; comment = "web"; system = true`, plan: `
			  ~  name  shop -> store
			  ~  shell  /bin/sh -> /bin/bash
			  =  system  true
			  note  its home directory /home/shop stays`},
		{kind: "group", before: `name = "shop"; gid = 700`, after: `name = "store"; gid = 701`, plan: `
			  ~  name  shop -> store
			  ~  gid  700 -> 701`},
		{kind: "sysctl", before: `name = "vm.a"; value = 1`, after: `name = "vm.b"; value = 2`, plan: `
			  ~  name  vm.a -> vm.b
			  ~  value  1 -> 2`},
		{kind: "service", before: `name = "shop"` + dropIn, after: `name = "store"; enabled = false` + dropIn, plan: `
			  ~  drop_in["d"]  /etc/systemd/system/shop.service.d/d.conf -> /etc/systemd/system/store.service.d/d.conf
			  ~  name  shop -> store
			  ~  enabled  true -> false
			  effect  stops  the service shop  on m1  store replaces it
			  last line  stops  the service shop`, rollback: `
			  ~  name  store -> shop
			  ~  drop_in["d"]  /etc/systemd/system/store.service.d/d.conf -> /etc/systemd/system/shop.service.d/d.conf
			  ~  enabled  false -> true
			  effect  stops  the service store  on m1  shop replaces it
			  last line  stops  the service store`},
	} {
		t.Run(e.kind, e.check)
	}
}

func TestRestatedValuesAreNoAdditions(t *testing.T) {
	edit{kind: "command", before: `command = "true"; env = { A = "1" }; workdir = "/"; stdin = "Example4711"`,
		after: `command = "true"; env = { A = "2" }; workdir = "/"; stdin = "Example4711"`, plan: `
		  ~  run again
		  =  command  true
		  =  env  { A 2 }
		  =  workdir  /
		  =  stdin  (sensitive)`}.check(t)
}

func TestValueOfASysctlIsOneEdit(t *testing.T) {
	edit{kind: "sysctl", before: `name = "vm.a"; value = 1`, after: `name = "vm.a"; value = 2`,
		plan: "~  value  1 -> 2", rollback: "~  value  2 -> 1"}.check(t)
}
