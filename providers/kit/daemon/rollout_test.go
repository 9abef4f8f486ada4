package daemon_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// web declares a service whose file has a port and a word. It answers on that port unless the word
// is "broken".
const web = `
locals { all = [host.a, host.b, host.c] }

file "conf" {
  on      = local.all
  path    = "/etc/web.conf"
  content = "PORT WORD"
}

service "web" {
  on         = local.all
  restart_on = [file.conf]
  health { http = "http://127.0.0.1:PORT/" }
  rollout { max_unavailable = 1 }
}
`

// fleet are three hosts in memory that have the unit web.
type fleet struct {
	*testing.T
	hosts  conformance.Hosts
	blocks string
}

func newFleet(t *testing.T, blocks string) *fleet {
	f := &fleet{t, conformance.Hosts{}, blocks}
	for _, name := range []string{"a", "b", "c"} {
		h := conformance.NewHost()
		h.Services["web"] = conformance.Service{Active: "inactive", Enabled: "disabled"}
		h.Remote = func(h *conformance.Host, q plan.Query) any {
			port, word, _ := strings.Cut(h.Files["/etc/web.conf"].Content, " ")
			if ask, ok := q.(steps.HTTP); !ok || !strings.HasSuffix(ask.URL, ":"+port+"/") {
				return nil
			}
			if word == "broken" {
				return steps.HTTPFact{Status: 503}
			}
			return steps.HTTPFact{Status: 200}
		}
		f.hosts[name] = h
	}
	return f
}

func evaluate(t *testing.T, blocks string) (*plan.Desired, diag.List) {
	ps := []providers.Provider{linux.Provider(), daemon.Provider(), Provider()}
	res, ds := conformance.Evaluate(t, t.TempDir(), ps, map[string]string{"a": "a", "b": "b", "c": "c"}, blocks)
	return res.Desired, ds
}

func (f *fleet) declare(port, word string) *plan.Desired {
	f.Helper()
	d, ds := evaluate(f.T, strings.NewReplacer("PORT", port, "WORD", word).Replace(f.blocks))
	if ds.HasErrors() {
		f.Fatal(ds)
	}
	return d
}

// run plans and applies. It returns the hosts of each step, and the errors.
func (f *fleet) run(d *plan.Desired, o plan.Options) (batches, errors string) {
	for _, h := range f.hosts {
		h.Done = nil
	}
	p, ds := planner.Make(f.Context(), d, f.hosts, o)
	if !ds.HasErrors() {
		var list []string
		for _, step := range p.Timeline {
			for _, g := range step.Groups {
				list = append(list, strings.Join(g.Working, "+"))
			}
		}
		batches = strings.Join(slices.Compact(slices.DeleteFunc(list, func(s string) bool { return s == "" })), " ")
		_, ds = apply.Walk(f.Context(), p, f.hosts, apply.Options{})
	}
	if ds.HasErrors() {
		errors = fmt.Sprint(ds)
	}
	return batches, errors
}

func (f *fleet) apply(port, word, wantBatches string) {
	f.Helper()
	if batches, errors := f.run(f.declare(port, word), plan.Options{}); batches != wantBatches || errors != "" {
		f.Fatalf("%s %s: batches %q, want %q; %s", port, word, batches, wantBatches, errors)
	}
	f.has(port + " " + word)
}

func (f *fleet) has(content string) {
	f.Helper()
	for name, h := range f.hosts {
		if got := h.Files["/etc/web.conf"].Content; got != content {
			f.Errorf("%s has %q, want %q", name, got, content)
		}
	}
}

// breaks applies a broken change, which must stop at the first host and be undone there.
func (f *fleet) breaks(port, before, verb string) {
	f.Helper()
	_, errors := f.run(f.declare(port, "broken"), plan.Options{})
	if !strings.Contains(errors, "503") || !strings.Contains(errors, "a was restored to its last working") {
		f.Errorf("errors: %s", errors)
	}
	f.has(before)
	if done := strings.Join(f.hosts["a"].Done, "\n"); strings.Count(done, verb+" web") != 2 {
		f.Errorf("a must %s with the broken file, and with the restored one:\n%s", verb, done)
	}
	if done := slices.Concat(f.hosts["b"].Done, f.hosts["c"].Done); len(done) > 0 {
		f.Errorf("the other hosts were changed: %q", done)
	}
}

func TestRolledService(t *testing.T) {
	const between = `
command "check" {
  on      = local.all
  command = "check-web"
  run_on  = [file.conf]
}`
	for name, c := range map[string]struct{ blocks, verb string }{
		"restart":          {web, "restart"},
		"reload":           {strings.Replace(web, "restart_on", "reload_on", 1), "reload"},
		"no rollout block": {strings.Replace(web, "rollout { max_unavailable = 1 }", "", 1), "restart"},
		"a command between": {
			strings.Replace(web, "restart_on", "depends_on = [command.check]\nrestart_on", 1) + between, "restart"},
		"a block for each host": {strings.Replace(web, "on         = local.all",
			"for_each = { for h in local.all : h.name => h }\non = each.value", 1), "restart"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, c.blocks)
			f.apply("80", "one", "a+b+c")
			f.apply("80", "two", "a b c")
			f.breaks("80", "80 two", c.verb)
			f.apply("80", "three", "a b c")
			batches, errors := f.run(f.declare("80", "three"), plan.Options{Rollback: true})
			if batches != "a b c" || errors != "" {
				t.Errorf("rollback: batches %q; %s", batches, errors)
			}
			f.has("80 two")
			f.blocks = ""
			if _, errors := f.run(f.declare("", ""), plan.Options{}); errors != "" {
				t.Errorf("removal: %s", errors)
			}
			f.has("")
		})
	}
}

// All hosts fail a check that has moved, although they serve.
func TestCheckMovesWithService(t *testing.T) {
	f := newFleet(t, web)
	f.apply("80", "one", "a+b+c")
	f.breaks("81", "80 one", "restart")
	f.apply("81", "one", "a b c")
	_, errors := f.run(f.declare("81", "one"), plan.Options{Rollback: true})
	if !strings.Contains(errors, "The health check has changed") {
		t.Errorf("rollback: %s", errors)
	}
	f.has("81 one")
}

func TestUnhealthyHosts(t *testing.T) {
	f := newFleet(t, web)
	f.apply("80", "one", "a+b+c")
	conf := f.hosts["c"].Files["/etc/web.conf"]
	conf.Content = "80 broken"
	f.hosts["c"].Files["/etc/web.conf"] = conf
	f.apply("80", "two", "c a b")

	f.hosts["c"].Remote = nil
	if _, errors := f.run(f.declare("80", "three"), plan.Options{Limit: []string{"a", "b"}}); errors == "" {
		t.Error("a second host may be unavailable")
	}
	f.has("80 two")
}

func TestCanary(t *testing.T) {
	f := newFleet(t, strings.Replace(web, "{ max_unavailable = 1 }", "{\nmax_unavailable = 2\ncanary = 1\n}", 1))
	f.apply("80", "one", "a+b+c")
	f.apply("80", "two", "a b+c")
}

func TestKilledRollout(t *testing.T) {
	f := newFleet(t, web)
	f.apply("80", "one", "a+b+c")
	f.hosts = conformance.Killed(t, f.declare("80", "two"), f.hosts)
	f.has("80 two")
}

// A run was killed after the restart, before it saw the result of the check.
func TestInterruptedWait(t *testing.T) {
	s := daemon.Service{Name: "web", Running: linux.On(), Check: daemon.Check{Command: "false"}}
	h := conformance.NewHost()
	h.Services["web"] = conformance.Service{Active: "active", Enabled: "enabled"}
	for interrupted, want := range map[bool]int{false: 0, true: 1} {
		c := s.Diff(plan.Input{Facts: h.Answer(s.Queries()), Owned: &plan.Claim{}, Interrupted: interrupted})
		if len(c.Ops) != want || len(c.Notes) != 1-want {
			t.Errorf("interrupted: %t: %+v", interrupted, c)
		}
	}
	if r := s.Status(plan.Input{Facts: h.Answer(s.StatusQueries())}); len(r) != 1 || r[0].Well() {
		t.Errorf("status: %+v", r)
	}
}

func TestInvalidBlocks(t *testing.T) {
	for body, want := range map[string]string{
		`health {}`: "exactly one",
		"health {\ntcp = \"a:1\"\ncommand = \"x\"\n}":  "exactly one",
		`health { http = "localhost:80" }`:             "must be a URL",
		`health { tcp = "80" }`:                        "host and a port",
		`health { tcp = "a:65536" }`:                   "host and a port",
		`health { command = " " }`:                     "always pass",
		"health {\ntcp = \"a:1\"\nstatus = [200]\n}":   "status needs http",
		"health {\ntcp = \"a:1\"\ntimeout = \"0s\"\n}": "greater than zero",
		`health { command = sensitive("x") }`:          "is sensitive",
		"running = false\nrollout {}":                  "never healthy",
		`rollout { max_unavailable = 0 }`:              "no host may be unavailable",
		`rollout { order_by = "rack" }`:                "don't have it: a",
	} {
		_, ds := evaluate(t, "service \"web\" {\non = host.a\n"+body+"\n}")
		if len(ds) != 1 || !strings.Contains(ds[0].Detail, want) || ds[0].Subject == nil {
			t.Errorf("%s: %v, want %q", body, ds, want)
		}
	}
}

// A file that two services read follows the stricter rollout, and a failure of either one restores both.
func TestSharedFile(t *testing.T) {
	const first = `
service "first" {
  on         = local.all
  restart_on = [file.conf]
  rollout { max_unavailable = "100%" }
}`
	for _, order := range []string{"", "depends_on = [service.first]\n"} {
		f := newFleet(t, first+strings.Replace(web, "restart_on", order+"restart_on", 1))
		for _, h := range f.hosts {
			h.Services["first"] = h.Services["web"]
		}
		for _, word := range []string{"one", "two"} {
			if _, errors := f.run(f.declare("80", word), plan.Options{}); errors != "" {
				t.Fatal(errors)
			}
		}
		f.breaks("80", "80 two", "restart")
		if n := strings.Count(strings.Join(f.hosts["a"].Done, "\n"), "restart first"); n != 2 {
			t.Errorf("the other service restarted %d times, so it doesn't run with the restored file", n)
		}
	}
}

// TestLongHistory mixes changes, broken changes, rollbacks, killed runs and stopped services.
func TestLongHistory(t *testing.T) {
	for seed := range uint64(2) {
		f, random := newFleet(t, web), rand.New(rand.NewPCG(seed, 0))
		f.apply("80", "0", "a+b+c")
		now, before := "0", "" // before is what a rollback returns to; "" if it isn't tried
		for step := 1; step <= sample.Size(10, 50) && !t.Failed(); step++ {
			word, kind := fmt.Sprint(step), random.IntN(10)
			t.Logf("seed %d, step %d: kind %d", seed, step, kind)
			switch {
			case kind < 3:
				f.apply("80", word, "a b c")
				now, before = word, now
			case kind < 4:
				f.hosts = conformance.Killed(t, f.declare("80", word), f.hosts)
				now, before = word, now
			case kind < 6:
				f.breaks("80", "80 "+now, "restart")
				before = ""
			case kind < 7:
				web := f.hosts["b"].Services["web"]
				web.Active = "inactive"
				f.hosts["b"].Services["web"] = web
				f.apply("80", word, "b a c")
				now, before = word, ""
			case before != "":
				if _, errors := f.run(f.declare("80", now), plan.Options{Rollback: true}); errors != "" {
					t.Error(errors)
				}
				now, before = before, ""
			}
			f.has("80 " + now)
			p, ds := planner.Make(t.Context(), f.declare("80", now), f.hosts, plan.Options{})
			if len(ds) > 0 || !p.Empty() {
				t.Errorf("the next plan isn't empty: %v\n%s", ds, conformance.Render(p))
			}
		}
	}
}

func (f *fleet) crashes(host string, times int) {
	s := f.hosts[host].Services["web"]
	s.Restarts, s.Started = times, f.hosts[host].Now
	f.hosts[host].Services["web"] = s
}

// The service runs and passes its check whenever it is asked.
func TestServiceThatCrashesAfterItsCheck(t *testing.T) {
	f := newFleet(t, web)
	f.apply("80", "one", "a+b+c")
	p, _ := planner.Make(t.Context(), f.declare("80", "two"), f.hosts, plan.Options{})
	_, ds := apply.Walk(t.Context(), p, f.hosts, apply.Options{Events: func(e plan.Event) {
		if e.Type == plan.ApplyDone && e.Lane == "a" && e.Addr.Block() == "service.web" {
			f.crashes("a", 1)
		}
	}})
	if got := fmt.Sprint(ds); !strings.Contains(got, "restarted it") || !strings.Contains(got, "a was restored") {
		t.Errorf("got %s", got)
	}
	f.has("80 one")

	f.crashes("b", 3)
	f.hosts["b"].Now = f.hosts["b"].Now.Add(time.Minute)
	_, ds = planner.Make(t.Context(), f.declare("80", "one"), f.hosts, plan.Options{})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "b (the service web keeps crashing") {
		t.Errorf("the next plan says %v", ds)
	}
}
