package mesos_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const secretPath = "/etc/marathon/mesos-secret"

// withMarathon is a cluster with a Marathon on m1. Like the real one, it presents the secret in its
// file whenever it or the master has started.
type withMarathon struct {
	mesos.World
	t  *testing.T
	m1 *conformance.Host

	// These are declared. Without a secret, nobody authenticates.
	secret, heap, masterFlags string
	removed                   bool

	undeclared map[string]string // principals by name
	starts     [2]time.Time      // of the master and of Marathon, when it last registered
	connected  bool
	// countsAgents: the master has agents, without which its gate waits for no framework.
	countsAgents bool
}

func newWithMarathon(t *testing.T, secret string) *withMarathon {
	w := &withMarathon{World: mesos.NewWorld(t, marathon.Provider()), t: t, secret: secret, heap: "128MB"}
	w.m1 = w.Hosts()["m1"]
	w.m1.Offers["marathon"] = []string{"1.10.26-1"}
	w.m1.Brings["marathon"] = conformance.Brought{Users: []string{"marathon"},
		Services: map[string]conformance.Service{"marathon": {Active: "inactive", Enabled: "enabled"}}}
	daemons := w.m1.Remote
	w.m1.Remote = func(h *conformance.Host, q plan.Query) any {
		w.register()
		switch key := q.Key(); {
		case strings.Contains(key, "/v2/apps?embed=apps.counts") && w.connected:
			return steps.HTTPFact{Status: 200, Body: []byte(`{"apps": []}`)}
		case strings.Contains(key, ":8080/") && w.connected:
			return steps.HTTPFact{Status: 200, Body: []byte(`{"leader": "10.0.0.11:8080", "frameworkId": "marathon"}`)}
		case strings.Contains(key, ":8080"):
			return steps.HTTPFact{Error: "connection refused"}
		case strings.Contains(key, "state-summary") && w.connected:
			return steps.HTTPFact{Status: 200, Body: []byte(`{"frameworks": [{"id": "marathon", "active": true}]}`)}
		}
		answer := daemons(h, q)
		if f, ok := answer.(steps.HTTPFact); ok && w.countsAgents {
			const elected = `"master/elected"`
			f.Body = bytes.Replace(f.Body, []byte(elected), []byte(`"master/slaves_active":1,`+elected), 1)
			return f
		}
		return answer
	}
	w.declare()
	w.AllPasses(nil)
	return w
}

func (w *withMarathon) register() {
	service := w.m1.Services["marathon"]
	if starts := [2]time.Time{w.m1.Services["mesos-master"].Started, service.Started}; starts != w.starts {
		w.starts = starts
		secret, known := w.m1.Files[secretPath].Content, w.m1.Files[cluster.CredentialsPath].Content
		demands := w.m1.Files["/etc/mesos-master/authenticate_frameworks"].Kind != steps.Absent
		w.connected = strings.Contains(known, `"`+secret+`"`) || secret == "" && !demands
	}
	w.connected = w.connected && service.Active == "active"
	named := map[string]string{}
	if maps.Copy(named, w.undeclared); w.connected {
		named["marathon"] = "marathon"
	}
	w.Connect(named)
}

func (w *withMarathon) declare() {
	own := attrtest.Args{"hosts": "host.m1", "version": `"1.10.26"`, "mesos": "mesos.prod", "heap": attrtest.Text(w.heap)}
	var within, beside []string
	if w.secret != "" {
		own["credential"] = `"marathon"`
		within = []string{
			attrtest.Block("credential", "marathon", attrtest.Args{"secret": attrtest.Hidden(w.secret)}),
			attrtest.Block("authentication", "", attrtest.Args{"frameworks": "true"}),
		}
	}
	if !w.removed {
		beside = []string{attrtest.Block("marathon", "main", own)}
	}
	w.Declare(within, beside, w.masterFlags)
}

func (w *withMarathon) plan(o plan.Options) *planner.Plan {
	w.t.Helper()
	w.declare()
	p, ds := w.Plan(o)
	if ds.HasErrors() {
		w.t.Fatal(ds)
	}
	return p
}

// passes expects these passes, with Marathon connected after each.
func (w *withMarathon) passes(look func(title string), want ...string) {
	w.t.Helper()
	got := w.AllPasses(func(title string) {
		if w.register(); !w.connected {
			w.t.Errorf("Marathon is locked out after %q", title)
		}
		look(title)
	})
	if !slices.Equal(got, want) {
		w.t.Errorf("the passes are %q, want %q", got, want)
	}
}

const toMarathon, asDeclared = "new secrets distributed to marathon.main", "as declared"

// Marathon's other changes restart it while it still has the old secret.
func TestNewSecretOfDeclaredFramework(t *testing.T) {
	for heap, restarts := range map[string]bool{"128MB": false, "256MB": true} {
		w := newWithMarathon(t, "old")
		w.secret, w.heap = "new", heap
		if stop := w.plan(plan.Options{}).Stop(); stop != "" {
			t.Errorf("the run stops after %q", stop)
		}
		before := w.starts
		w.passes(func(title string) {
			if title == toMarathon && (w.starts[0] != before[0] || (w.starts[1] != before[1]) != restarts) {
				t.Errorf("with the heap %s, the starts %v became %v", heap, before, w.starts)
			}
			if got := w.m1.Files[secretPath].Content; got != "new" {
				t.Errorf("after %q, Marathon's secret is %q", title, got)
			}
		}, toMarathon, asDeclared)
		if _, ds := w.Plan(plan.Options{Rollback: true}); !ds.HasErrors() || !strings.Contains(ds.Error(), "new secrets") {
			t.Errorf("a rollback would lock Marathon out: %v", ds)
		}
	}
}

// A Marathon that restarts between the passes is locked out until the next run.
func TestNextRunEndsLockout(t *testing.T) {
	w := newWithMarathon(t, "old")
	w.secret = "new"
	if _, ds := apply.Walk(context.Background(), w.plan(plan.Options{}), w.Hosts(), apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	w.connected = false
	w.passes(func(string) {}, asDeclared)
}

func TestOnlyUndeclaredFrameworksStopTheRun(t *testing.T) {
	w := newWithMarathon(t, "old")
	w.secret, w.undeclared = "new", map[string]string{"spark": "marathon"}
	const stop = "frameworks need new secrets"
	if p := w.plan(plan.Options{}); p.Stop() != stop || !strings.Contains(p.Passes[0].Passes[0].Why, "now: spark.") {
		t.Errorf("the passes are %+v", p.Passes)
	}
	w.passes(func(title string) {
		if got := w.m1.Files[secretPath].Content; (got == "old") != (title == stop) {
			t.Errorf("after %q, Marathon's secret is %q", title, got)
		}
	}, stop, toMarathon, asDeclared)

	w.secret, w.undeclared = "newer", nil
	if p := w.plan(plan.Options{Targets: []string{"mesos.prod"}}); p.Stop() != stop {
		t.Errorf("without Marathon, the passes are %+v", p.Passes)
	}
}

func TestFirstSecretOfDeclaredFramework(t *testing.T) {
	w := newWithMarathon(t, "")
	w.secret = "first"
	if stop := w.plan(plan.Options{}).Stop(); stop != "" {
		t.Errorf("the run stops after %q", stop)
	}
	w.passes(func(string) {}, "credentials distributed, not required yet", asDeclared)
}

func TestWaitsAfterTheLeadingMaster(t *testing.T) {
	w := newWithMarathon(t, "old")
	w.masterFlags, w.undeclared = `{ weights = "prod=3" }`, map[string]string{"spark": "spark"}
	w.countsAgents = true
	// awaited returns, for each framework that the master's gate awaits, whether the step needs it.
	awaited := func() map[string]bool {
		nobody := steps.HTTPFact{Status: 200, Body: []byte(`{"get_frameworks": {}}`)}
		out := map[string]bool{}
		for _, it := range w.plan(plan.Options{}).Items {
			for _, op := range it.Change.Ops {
				if wait, ok := op.(steps.WaitFor); ok && it.Addr == `mesos.prod.master["m1"].cluster` {
					_, last := wait.Until(plan.Facts{wait.Queries[0].Key(): nobody})
					if names, ok := strings.CutPrefix(last, "not back: "); ok {
						out[names] = !wait.Anyway
					}
				}
			}
		}
		return out
	}
	if got, want := awaited(), map[string]bool{"marathon": true, "spark": false}; !maps.Equal(got, want) {
		t.Errorf("the gate awaits %v, want %v", got, want)
	}
	w.removed = true
	if got, want := awaited(), map[string]bool{"spark": false}; !maps.Equal(got, want) {
		t.Errorf("without the block, the gate awaits %v, want %v", got, want)
	}
	// An adopted Marathon has its old secret elsewhere, and gets the new one after the masters.
	w.removed, w.secret = false, "new"
	delete(w.m1.Files, secretPath)
	if got, want := awaited(), map[string]bool{"spark": false}; !maps.Equal(got, want) {
		t.Errorf("before its new secret, the gate awaits %v, want %v", got, want)
	}
}

// A Marathon that changes too is tested after its own step, when it answers as declared.
func TestMarathonStartsTaskAfterTheLeadingMaster(t *testing.T) {
	for heap, want := range map[string]plan.Addr{"128MB": `mesos.prod.master["m1"].cluster`,
		"256MB": `marathon.main.instance["m1"].test`} {
		w := newWithMarathon(t, "old")
		w.masterFlags, w.heap, w.countsAgents = `{ weights = "prod=3" }`, heap, true
		startsTask := func(op plan.Operation) bool { return strings.Contains(op.Describe(), "start a task") }
		var tests []plan.Addr
		for _, it := range w.plan(plan.Options{}).Items {
			if slices.ContainsFunc(it.Change.Ops, startsTask) {
				tests = append(tests, it.Addr)
			}
		}
		if !slices.Equal(tests, []plan.Addr{want}) {
			t.Errorf("with the heap %s, the tests are %v", heap, tests)
		}
	}
}
