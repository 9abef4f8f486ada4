package mesos

import (
	"path"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// removeBlocks applies a configuration that has only the hosts, and returns its plan.
func (w *world) removeBlocks() string {
	w.t.Helper()
	empty, _ := evaluate(w.t)
	p, ds := planner.Make(w.t.Context(), empty.Desired, w.hosts, plan.Options{})
	text := conformance.Render(p)
	if !ds.HasErrors() {
		_, ds = apply.Walk(w.t.Context(), p, w.hosts, apply.Options{})
	}
	if ds.HasErrors() {
		w.t.Fatalf("%v\n%s", ds, text)
	}
	return text
}

func (w *world) plant(host, file string) {
	w.t.Helper()
	if err := w.hosts[host].Do(steps.MakeDir{Path: path.Dir(file)}); err != nil {
		w.t.Fatal(err)
	}
	w.hosts[host].Files[file] = conformance.Node{Kind: steps.Regular, Content: "data"}
}

func adoptedWorld(t *testing.T) *world {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	for _, h := range w.hosts {
		h.Ledger = nil
	}
	w.walk(nil, plan.Options{})
	return w
}

func TestAdoptedClusterRetires(t *testing.T) {
	w := adoptedWorld(t)
	text := w.removeBlocks()
	for service, host := range map[string]string{"zookeeper": "m1", "mesos-master": "m1", "mesos-slave": "a1"} {
		if s := w.hosts[host].Services[service]; s.Active != "inactive" || s.Enabled != "disabled" {
			t.Errorf("%s is %s and %s", service, s.Active, s.Enabled)
		}
	}
	if !strings.Contains(text, "make the agent unregister") || strings.Contains(text, "do Remove") {
		t.Errorf("the tasks must end, and the files must stay:\n%s", text)
	}
}

func TestAdoptedAgentIsDrained(t *testing.T) {
	w := adoptedWorld(t)
	w.link("a1", "/var/lib/mesos/meta/slaves/latest", "/var/lib/mesos/meta/slaves/S1")
	res, _ := evaluate(t, nestedBlock("zookeeper", "main", args{"hosts": hostObject("m1")}),
		nestedBlock("mesos", "prod", args{"version": str(w.version), "zookeeper": "zookeeper.main"},
			nestedBlock("masters", "", args{"hosts": hostObject("m1")})))
	w.plant("a1", "/var/lib/mesos/volumes/roles/db/v1/table")
	p, _ := planner.Make(t.Context(), res.Desired, w.hosts, plan.Options{})
	for _, want := range []string{"service@a1: delete, drains 3 tasks", "needs -allow=data-loss",
		"leaves behind /var/lib/mesos/volumes/roles/db/v1:"} {
		if text := conformance.Render(p); !strings.Contains(text, want) {
			t.Errorf("the plan lacks %q:\n%s", want, text)
		}
	}
}

func TestSurvivorKeepsItsSettings(t *testing.T) {
	w := adoptedWorld(t)
	change := func(a args) { a["attributes"] = object1("rack", "r2") }
	w.walk(change, plan.Options{})
	before := tree(w.hosts["m1"]) + tree(w.hosts["a1"])
	w.walk(change, plan.Options{Destroy: true})
	if now := tree(w.hosts["m1"]) + tree(w.hosts["a1"]); now != before {
		t.Errorf("the hosts had\n%s\nand have\n%s", before, now)
	}
	was := w.hosts["a1"].Files["/var/backups/clusterform/test/etc/mesos-slave/attributes/rack"]
	if was.Content != "r1\n" {
		t.Errorf("the copy of the original is %+v", was)
	}
}

func TestDataIsSetAside(t *testing.T) {
	for _, c := range []struct {
		host, dir, file string
		destroy, stays  bool
	}{
		{"a1", "/var/lib/mesos", "volumes/roles/db/v1/table", false, true},
		{"a1", "/var/lib/mesos", "volumes/roles/db/v1/table", true, false},
		{"a1", "/var/lib/mesos", "volumes/before-restore-1/v1/table", false, true},
		{"a1", "/var/lib/mesos", "slaves/S1/stdout", false, false},
		{"a1", "/var/lib/mesos", "dumps/monday", true, true},
		{"m1", "/var/lib/zookeeper", "version-2/log.1", false, false},
		{"m1", "/var/lib/zookeeper", "copy.tar", true, true},
	} {
		w := newWorld(t)
		w.walk(nil, plan.Options{})
		w.plant(c.host, c.dir+"/"+c.file)
		if c.destroy {
			w.walk(nil, plan.Options{Destroy: true})
		} else {
			w.removeBlocks()
		}
		_, stays := w.hosts[c.host].Files[c.dir+".removed/"+c.file]
		if _, left := w.hosts[c.host].Files[c.dir]; left || stays != c.stays {
			t.Errorf("%+v: set aside: %v, still in place: %v", c, stays, left)
		}
	}
}

func TestReplacedAgentNamesData(t *testing.T) {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	w.link("a1", "/var/lib/mesos/meta/slaves/latest", "/var/lib/mesos/meta/slaves/S1")
	for _, dir := range []string{"/var/lib/mesos/volumes/roles/db/v1", "/srv/db", "/srv/read", "/var/log/db"} {
		w.plant("a1", dir+"/file")
	}
	answer := w.hosts["a1"].Remote
	w.hosts["a1"].Remote = func(h *conformance.Host, q plan.Query) any {
		switch ask, _ := q.(steps.HTTP); {
		case strings.Contains(ask.Body, "GET_FRAMEWORKS"):
			return steps.HTTPFact{Status: 404}
		case strings.Contains(ask.Body, "GET_TASKS"):
			return steps.HTTPFact{Status: 200, Body: []byte(`{"get_tasks":{"launched_tasks":[{"container":{"volumes":[
				{"mode":"RW","host_path":"/srv/db"}, {"mode":"RO","host_path":"/srv/read"},
				{"mode":"RW","host_path":"/srv/empty"}, {"mode":"RW","host_path":"/var/log/db"}]}}]}}`)}
		}
		return answer(h, q)
	}
	p, _ := w.plan(func(a args) {
		a["attributes"] = object1("rack", "r2")
		a["on_incompatible"] = str("replace")
	}, plan.Options{})
	var refused []string
	for _, it := range p.Items {
		for _, e := range p.Options.RefusedEffects(it.Change) {
			refused = append(refused, e.Object)
		}
	}
	if got := strings.Join(refused, " "); got != "/srv/db /var/lib/mesos/volumes/roles/db/v1" {
		t.Errorf("these need consent: %s", got)
	}
}

func TestAgentLeavesTheHostOfAMaster(t *testing.T) {
	w := newWorld(t)
	planWith := func(agent string) (*planner.Plan, diag.List) {
		res, _ := evaluate(t, nestedBlock("zookeeper", "main", args{"hosts": hostObject("m1")}),
			nestedBlock("mesos", "prod",
				args{"version": str(w.version), "zookeeper": "zookeeper.main", "allow_colocated": "true"},
				nestedBlock("masters", "", args{"hosts": hostObject("m1")}),
				nestedBlock("agents", "default", args{"hosts": hostObject(agent)})))
		return planner.Make(t.Context(), res.Desired, w.hosts, plan.Options{})
	}
	first, _ := planWith("m1")
	if _, ds := apply.Walk(t.Context(), first, w.hosts, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	w.plant("m1", "/var/lib/mesos/volumes/roles/db/v1/table")
	p, ds := planWith("a1")
	text := conformance.Render(p)
	if !ds.HasErrors() || !strings.Contains(text, "leaves behind /var/lib/mesos/volumes/roles/db/v1:") {
		t.Errorf("%v\n%s", ds, text)
	}
}
