package daemon_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// store rolls a service with its package and its file. It is declared under the name NAME.
const store = `
package "store" { on = local.all }

file "conf" {
  on      = local.all
  path    = "/etc/store.conf"
  content = "1"
}

service "store" {
  on         = local.all
  name       = "NAME"
  restart_on = [package.store, file.conf]
  rollout { max_unavailable = 1 }
}
`

// secondHosts are hosts as another configuration sees them: their ledgers aren't its own.
type secondHosts struct{ conformance.Hosts }

type secondLane struct{ plan.Lane }

func (h secondHosts) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := h.Hosts.Open(ctx, name)
	return secondLane{l}, err
}

func (l secondLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	r, err := l.Lane.Read(ctx, qs)
	r.Ledger, r.Others = nil, r.Ledger
	return r, err
}

func declare(t *testing.T, blocks ...string) *plan.Desired {
	t.Helper()
	res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{linux.Provider(), daemon.Provider()},
		map[string]string{"a": "a", "b": "b", "c": "c"},
		append(blocks, "locals { all = [host.a, host.b, host.c] }")...)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return res.Desired
}

// storeHosts returns hosts to which the blocks of store were applied. The service has the alias db.
func storeHosts(t *testing.T, blocks string) conformance.Hosts {
	hosts := conformance.Hosts{}
	for _, name := range []string{"a", "b", "c"} {
		h := conformance.NewHost()
		h.Services["store"] = conformance.Service{Active: "inactive", Enabled: "enabled"}
		h.Services["cron"] = conformance.Service{Active: "active", Enabled: "enabled", Started: h.Now}
		h.Aliases = map[string]string{"db": "store", "store.service": "store"}
		h.Offers["store"] = []string{"1.0"}
		hosts[name] = h
	}
	p, ds := planner.Make(t.Context(), declare(t, blocks), hosts, plan.Options{})
	if !ds.HasErrors() {
		_, ds = apply.Walk(t.Context(), p, hosts, apply.Options{})
	}
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	for _, h := range hosts {
		h.Offers["store"] = []string{"2.0", "1.0"}
	}
	return hosts
}

func second(kind string, lines ...string) string {
	return fmt.Sprintf("%s \"second\" {\non = local.all\n%s\n}\n", kind, strings.Join(lines, "\n"))
}

func TestOtherBlocksDontTakeMembersDown(t *testing.T) {
	const (
		dropIn     = `drop_in "limits" { content = "[Service]\nLimitNOFILE=65536\n" }`
		together   = "would go down at the same time"
		consent    = "-allow=takeover:"
		anotherOne = true // one configuration can't declare the object twice
	)
	dropInFile := second("file", `path = "/etc/systemd/system/store.service.d/x.conf"`, `content = "[Service]\n"`,
		"parents = true")
	for _, c := range []struct {
		name, blocks, refusal string
		onlyAnother           bool
	}{
		{"its name", second("service", `name = "store"`, dropIn), together, anotherOne},
		{"its unit", second("service", `name = "store.service"`, dropIn), together, anotherOne},
		{"an alias", second("service", `name = "db"`, dropIn), together, anotherOne},
		{"stopped", second("service", `name = "db"`, "running = false"), together, anotherOne},
		{"a drop-in file", dropInFile + second("service", `name = "store.service"`, "restart_on = [file.second]"),
			together, false},
		{"a command", second("command", `command = "systemctl daemon-reload && systemctl restart db"`), together, false},
		{"an upgrade", second("package", `name = "store"`, `version = "2.0"`), together, anotherOne},
		{"no package", second("package", `name = "store"`, "absent = true"), together, anotherOne},
		{"its file", second("file", `path = "/etc/store.conf"`, `content = "2"`), consent, anotherOne},
		{"another rollout", second("service", `name = "store.service"`, dropIn, "rollout {}"), consent, anotherOne},
		{"a copy", strings.NewReplacer("NAME", "store", `"1"`, `"2"`).Replace(store), consent, anotherOne},

		{"an equal copy", strings.ReplaceAll(store, "NAME", "store"), "", anotherOne},
		{"only running", second("service", `name = "store.service"`), "", anotherOne},
		{"a drop-in without a restart", dropInFile, "", false},
		{"a hold", second("package", `name = "store"`, "hold = true"), "", anotherOne},
		{"another service", second("service", `name = "cron"`, dropIn), "", false},
		{"a reload", second("command", `command = "systemctl reload store; systemctl restart cron"`), "", false},
	} {
		for _, name := range []string{"store", "db"} {
			t.Run(c.name+" beside "+name, func(t *testing.T) {
				first := strings.ReplaceAll(store, "NAME", name)
				hosts := storeHosts(t, first)
				judge := func(d *plan.Desired, lanes plan.Lanes) {
					t.Helper()
					_, ds := planner.Make(t.Context(), d, lanes, plan.Options{})
					refused := ds.HasErrors()
					if refused != (c.refusal != "") || refused && !strings.Contains(ds.Error(), c.refusal) {
						t.Errorf("%s: want the refusal %q, got %v", d.Name, c.refusal, ds)
					}
				}
				other := declare(t, c.blocks)
				other.Name = "second"
				judge(other, secondHosts{hosts})
				if !c.onlyAnother {
					judge(declare(t, first, c.blocks), hosts)
				}
			})
		}
	}
}
