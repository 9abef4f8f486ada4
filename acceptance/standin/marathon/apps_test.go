package marathon

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	provider "github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/providers/marathon/apps"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	host "github.com/clusterform/clusterform/steps"
)

// cluster is a host through which a Marathon in memory is reached.
type cluster struct {
	t     *testing.T
	m     *Marathon
	hosts conformance.Hosts
	asked int
	sent  []string
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, m: lead(t, memory{}), hosts: conformance.Hosts{"m1": conformance.NewHost()}}
	request := func(q host.HTTP) *httptest.ResponseRecorder {
		u, _ := url.Parse(q.URL)
		r := httptest.NewRequest(q.Method, u.RequestURI(), strings.NewReader(q.Body))
		if q.Method == "" {
			r.Method = http.MethodGet
		}
		w := httptest.NewRecorder()
		c.m.api(w, r)
		pump(t, c.m)
		return w
	}
	c.hosts["m1"].Remote = func(_ *conformance.Host, q plan.Query) any {
		a, ok := q.(host.Ask)
		if !ok {
			return nil
		}
		c.asked++
		w := request(a.Request(a.API.Servers[0].URL))
		return host.HTTPFact{Status: w.Code, Body: w.Body.Bytes()}
	}
	c.hosts["m1"].Called = func(_ *conformance.Host, q host.HTTP) (int, string) {
		c.sent = append(c.sent, q.Method+" "+q.URL+" "+q.Body)
		w := request(q)
		return w.Code, w.Body.String()
	}
	return c
}

type attrs map[string]cty.Value

func bodyOf(a attrs, blocks ...providers.NestedBlock) providers.Body {
	b := providers.Body{Attrs: map[string]providers.Value{}, Blocks: blocks}
	for k, v := range a {
		b.Attrs[k] = providers.Value{Value: v}
	}
	return b
}

// desired are apps by name.
func (c *cluster) desired(blocks map[string]providers.Body) *plan.Desired {
	c.t.Helper()
	h := &provider.Handle{Name: "marathon.main", API: host.API{Servers: []host.Server{{URL: "http://127.0.0.1:8280"}}}, Hosts: []string{"m1"}, Version: version.Must(version.NewVersion("1.10.26"))}
	d := &plan.Desired{Name: "shop", Digest: "x", Members: map[string]plan.MemberRef{"m1": {}}, HostSource: map[string]diag.Range{}}
	p := app.Provider(move.Hosts{}, (&apps.Marathons{}).Kind())
	world := &providers.World{Name: "shop", Handles: map[string]any{"marathon.main": h}}
	for name, b := range blocks {
		b.Attrs["platform"] = providers.Value{Value: cty.ObjectVal(attrs{"id": cty.StringVal("marathon.main")})}
		in := &providers.Instance{Addr: plan.Addr("app." + name), Block: plan.Addr("app." + name), Type: "app", Label: name, Body: b, World: world}
		s := p.Blocks[0].New()
		ds := providers.Decode(b, s)
		x, more := p.Blocks[0].Expand(in, s)
		if ds = append(ds, more...); ds.HasErrors() {
			c.t.Fatal(ds)
		}
		for _, r := range x.Resources {
			r.Needs = nil // Marathon already runs
		}
		d.Resources = append(d.Resources, x.Resources...)
	}
	d.Orphan = func(cl plan.Orphan) plan.Spec { return p.Orphans[cl.Kind](cl) }
	return d
}

// apply plans and applies the apps, and plans again, which must find nothing to do. It returns
// the first plan.
func (c *cluster) apply(blocks map[string]providers.Body) string {
	c.t.Helper()
	d := c.desired(blocks)
	p, ds := planner.Make(context.Background(), d, c.hosts, plan.Options{})
	if !ds.HasErrors() {
		_, ds = apply.Walk(context.Background(), p, c.hosts, apply.Options{})
	}
	if ds.HasErrors() {
		c.t.Fatalf("%v\n%s\n%s", ds, conformance.Render(p), strings.Join(c.sent, "\n"))
	}
	again, ds := planner.Make(context.Background(), d, c.hosts, plan.Options{})
	if ds.HasErrors() || !again.Empty() {
		c.t.Errorf("something is left: %v\n%s", ds, conformance.Render(again))
	}
	return conformance.Render(p)
}

func str(s string) cty.Value { return cty.StringVal(s) }

// Apps are created, scaled, changed and removed, and a second run changes nothing.
func TestAppsOfConfiguration(t *testing.T) {
	c := newCluster(t)
	web := attrs{"command": str("sleep 1000"), "cpus": cty.NumberFloatVal(0.1), "memory": str("32MiB"), "instances": cty.NumberIntVal(2),
		"env": cty.ObjectVal(attrs{"GREETING": str("hello"), "TOKEN": str("sesame-open").Mark(providers.SensitiveMark)})}
	declared := map[string]providers.Body{"web": bodyOf(web), "other": bodyOf(attrs{"command": str("sleep 5"), "cpus": cty.NumberFloatVal(0.1), "memory": str("32MiB")})}
	want := func(step, plan string, words ...string) {
		t.Helper()
		for _, w := range words {
			if !strings.Contains(plan, w) {
				t.Errorf("%s: %q is missing in\n%s", step, w, plan)
			}
		}
		if strings.Contains(plan, "sesame") {
			t.Errorf("%s: the secret shows in\n%s", step, plan)
		}
	}
	want("create", c.apply(declared), "+ app.web@m1: create\n")
	if a := c.m.state.apps; len(a) != 2 || !strings.Contains(fmt.Sprint(a[0].Env, a[1].Env), "sesame-open") {
		t.Errorf("%+v", a)
	}
	before := len(c.sent)
	web["instances"] = cty.NumberIntVal(3)
	declared["web"] = bodyOf(web)
	want("scale", c.apply(declared), "~ app.web@m1: update\n", `instances: "2" -> "3"`, "no task is replaced")
	web["env"] = cty.ObjectVal(attrs{"GREETING": str("hi"), "TOKEN": str("sesame-open").Mark(providers.SensitiveMark)})
	declared["web"] = bodyOf(web)
	want("change", c.apply(declared), "update, drains 3 tasks", `env.GREETING: "hello" -> "hi"`, "replaces three tasks as soon as others have started")
	web["env"] = cty.ObjectVal(attrs{"GREETING": str("hi")})
	declared["web"] = bodyOf(web)
	want("without the secret", c.apply(declared), "env.TOKEN: (sensitive)")
	delete(declared, "web")
	want("remove", c.apply(declared), "- app.web@m1: delete, kills 3 tasks")
	if a := c.m.state.apps; len(a) != 1 || len(c.sent)-before != 4 {
		t.Errorf("%d apps are left, after\n%s", len(a), strings.Join(c.sent[before:], "\n"))
	}
}

// If an app's command fails, apply reports an error, although the deployment succeeds. The next
// run reports it again, and a corrected definition is deployed.
func TestAppFails(t *testing.T) {
	c := newCluster(t)
	block := func(command string) map[string]providers.Body {
		return map[string]providers.Body{"web": bodyOf(attrs{"command": str(command), "cpus": cty.NumberFloatVal(0.1), "memory": str("32MiB")})}
	}
	run := func(command string) (*planner.Plan, string) {
		t.Helper()
		p, ds := planner.Make(context.Background(), c.desired(block(command)), c.hosts, plan.Options{})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		res, ds := apply.Walk(context.Background(), p, c.hosts, apply.Options{})
		return res.Plan, fmt.Sprint(ds)
	}
	for _, want := range []string{"+ app.web", "its last deployment isn't finished: 0 of 1 running"} {
		p, said := run("exit 3")
		if !strings.Contains(conformance.Render(p), want) || !strings.Contains(said, "0 of 1 running; the last task failed on 127.0.0.1: Command exited with status 3") {
			t.Errorf("%s\n%s", conformance.Render(p), said)
		}
	}
	c.apply(block("sleep 1000"))

	// A failed change goes back to the previous version.
	if _, said := run("exit 4"); !strings.Contains(said, "status 4") || !strings.Contains(said, "was rolled back") {
		t.Error(said)
	}
	if got := c.m.state.apps[0].Cmd; got != "sleep 1000" {
		t.Errorf("Marathon runs %q", got)
	}
}

// acted plans and carries out another spec of the app web.
func (c *cluster) acted(d *plan.Desired, of func(app.Resource, app.Ask) (plan.Spec, error)) (string, error) {
	c.t.Helper()
	spec, err := of(d.Resources[0].Spec.(app.Resource), func(qs ...plan.Query) (plan.Facts, error) { return c.hosts["m1"].Answer(qs), nil })
	if err != nil {
		return "", err
	}
	one, other := *d.Resources[0], *d
	one.Spec, other.Resources = spec, []*plan.Resource{&one}
	p, ds := planner.Make(context.Background(), &other, c.hosts, plan.Options{})
	if !ds.HasErrors() {
		_, ds = apply.Walk(context.Background(), p, c.hosts, apply.Options{})
	}
	if ds.HasErrors() {
		c.t.Fatal(ds)
	}
	return conformance.Render(p), nil
}

// Each rollback goes back one more version. It skips versions that only differ in the number of
// instances, and versions that were rolled back.
func TestRollbackOfApp(t *testing.T) {
	c := newCluster(t)
	at := func(command string, n int64) map[string]providers.Body {
		return map[string]providers.Body{"web": bodyOf(attrs{"command": str(command), "instances": cty.NumberIntVal(n), "cpus": cty.NumberFloatVal(0.1), "memory": str("32MiB")})}
	}
	for _, v := range []string{"sleep 1", "sleep 2", "sleep 3"} {
		c.apply(at(v, 1))
	}
	c.apply(at("sleep 3", 2))
	d := c.desired(at("sleep 3", 2))
	if _, err := c.acted(d, func(r app.Resource, _ app.Ask) (plan.Spec, error) { return r.Restarted(), nil }); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"sleep 2", "sleep 1"} {
		p, err := c.acted(d, app.Resource.Earlier)
		if err != nil {
			t.Fatal(err)
		}
		if a := c.m.state.apps[0]; a.Cmd != want || a.Instances != 2 || !strings.Contains(p, `-> "`+want+`"`) || !strings.Contains(p, "the configuration still declares the newer version") {
			t.Errorf("Marathon runs %d of %q, want %q, after\n%s", a.Instances, a.Cmd, want, p)
		}
	}
	if _, err := c.acted(d, app.Resource.Earlier); err == nil || !strings.Contains(err.Error(), "no earlier version") {
		t.Error(err)
	}
	if p := c.apply(at("sleep 3", 2)); !strings.Contains(p, `"sleep 1" -> "sleep 3"`) {
		t.Errorf("the next apply:\n%s", p)
	}
}
