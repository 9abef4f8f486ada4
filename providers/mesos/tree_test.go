package mesos

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// world is a cluster of hosts in memory: m1 with ZooKeeper and a master, a1 with
// an agent, both with what the packages bring.
type world struct {
	t     *testing.T
	hosts conformance.Hosts
	// version and more are of the mesos block.
	version string
	more    []string
	// open leaves out credentials and access control. secret replaces the agents' secret.
	open   bool
	secret string
	// masterFlags are those of the masters, where they are not the usual ones.
	masterFlags string
	// zkPath is where masters elect their leader, where it isn't the usual path.
	zkPath string
	// frameworks are connected to the master.
	frameworks int
	// named are the principals of frameworks, where the master tells them.
	named map[string]string
	// beside are blocks of further providers.
	beside    []string
	providers []providers.Provider
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, hosts: conformance.Hosts{}, version: "1.11.0"}
	for _, n := range []string{"m1", "a1"} {
		h := conformance.NewHost()
		file := func(text string) conformance.Node {
			return conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: text}
		}
		h.Offers["zookeeper"] = []string{"3.8.0-11"}
		h.Brings["zookeeper"] = conformance.Brought{Users: []string{"zookeeper"}, Files: map[string]conformance.Node{
			confPath + "/zoo.cfg":     file("dataDir=/tmp/zookeeper\n"),
			confPath + "/myid":        file("# replace by your number\n"),
			"/var/lib/zookeeper/myid": {Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: confPath + "/myid"},
		}, Services: map[string]conformance.Service{}}
		h.Offers["mesos"] = []string{"1.11.0-2.0.1"}
		h.Brings["mesos"] = conformance.Brought{Files: map[string]conformance.Node{
			process.WrapperPath:         file("#!/bin/sh\n"),
			"/etc/mesos/zk":             file("zk://localhost:2181/mesos\n"),
			"/etc/mesos-master/quorum":  file("1\n"),
			"/etc/mesos-slave/work_dir": file("/var/lib/mesos\n"),
			"/etc/default/mesos":        file("LOGS=/var/log/mesos\n"),
		}, Services: map[string]conformance.Service{
			"mesos-master": {Active: "inactive", Enabled: "enabled"},
			"mesos-slave":  {Active: "inactive", Enabled: "enabled"},
		}}
		d := newDaemons()
		d.frameworks, d.named = &w.frameworks, &w.named
		h.Remote, h.Awaited = d.answer, attrtest.NewAgent
		w.hosts[n] = h
	}
	return w
}

const confPath = "/etc/zookeeper/conf"

// desired declares the cluster; change may alter the agents' arguments.
func (w *world) desired(change func(agents args)) (*plan.Desired, diag.List) {
	agents := args{
		"hosts":      hostObject("a1"),
		"isolators":  texts("cgroups/cpu", "cgroups/mem"),
		"attributes": object1("rack", "r1", "disk", "ssd"),
		"resources":  object1("cpus", "4", "mem", "14GB", "ports", "31000-32000", "cpus(prod)", "2"),
		"flags":      object1("executor_registration_timeout", "5mins", "cgroups_enable_cfs", "true"),
		"credential": str("agent"),
	}
	if change != nil {
		change(agents)
	}
	blocks := append(slices.Clone(w.more),
		nestedBlock("masters", "", args{"hosts": hostObject("m1"), "flags": cmp.Or(w.masterFlags, object1("weights", "prod=2"))}),
		nestedBlock("agents", "default", agents))
	if w.open {
		delete(agents, "credential")
		blocks[len(blocks)-1] = nestedBlock("agents", "default", agents)
	} else {
		blocks = append(blocks, nestedBlock("credential", "agent", args{"secret": hidden("sesame-open" + w.secret)}),
			nestedBlock("acl", "register_agents", args{"principals": str("agent"), "agents": str("ANY")}))
	}
	own := []string{nestedBlock("zookeeper", "main", args{"hosts": hostObject("m1")}),
		nestedBlock("mesos", "prod", args{"version": str(w.version), "zookeeper": "zookeeper.main", "zk_path": str(cmp.Or(w.zkPath, "/mesos"))}, blocks...)}
	res, ds := evaluateWith(w.t, w.providers, append(own, w.beside...))
	return res.Desired, ds
}

// evaluate is what blocks declare for the hosts of a world.
func evaluate(t *testing.T, blocks ...string) (*eval.Result, diag.List) {
	return evaluateWith(t, nil, blocks)
}

func evaluateWith(t *testing.T, more []providers.Provider, blocks []string) (*eval.Result, diag.List) {
	ps := []providers.Provider{linux.Provider(), source.Provider(), zookeeper.Provider(), docker.Provider(), Provider()}
	hosts := map[string]string{"m1": "10.0.0.11", "a1": "10.0.0.21"}
	return conformance.Evaluate(t, t.TempDir(), append(ps, more...), hosts, blocks...)
}

func (w *world) plan(change func(args), o plan.Options) (*planner.Plan, diag.List) {
	w.t.Helper()
	d, ds := w.desired(change)
	if ds.HasErrors() {
		w.t.Fatalf("the declaration is refused: %v", ds)
	}
	p, ds := planner.Make(context.Background(), d, w.hosts, o)
	return p, ds
}

func (w *world) walk(change func(args), o plan.Options) {
	w.t.Helper()
	p, ds := w.plan(change, o)
	if ds.HasErrors() {
		w.t.Fatal(ds)
	}
	if _, ds := apply.Walk(context.Background(), p, w.hosts, apply.Options{}); ds.HasErrors() {
		w.t.Fatal(ds)
	}
}

// changes are what a plan would do, as action and address.
func changes(p *planner.Plan) string {
	var out []string
	for _, it := range p.Items {
		if it.Change.IsChange() {
			out = append(out, fmt.Sprintf("%s %s", it.Change.Action, it.Addr))
		}
	}
	return strings.Join(out, "\n")
}

// tree shows the files of the cluster on a host.
func tree(h *conformance.Host) string {
	var b strings.Builder
	var paths []string
	for p := range h.Files {
		if strings.HasPrefix(p, "/etc/mesos") || strings.HasPrefix(p, "/etc/default/mesos") || strings.HasPrefix(p, "/etc/zookeeper") || strings.HasPrefix(p, "/etc/systemd/system/") {
			paths = append(paths, p)
		}
	}
	slices.Sort(paths)
	for _, p := range paths {
		n := h.Files[p]
		fmt.Fprintf(&b, "%s %s 0%o %s:%s\n", p, n.Kind, n.Mode, n.Owner, n.Group)
		for _, line := range strings.SplitAfter(n.Content, "\n") {
			if line != "" {
				b.WriteString("    " + strings.TrimRight(line, "\n") + "\n")
			}
		}
	}
	for _, s := range []string{"zookeeper", "mesos-master", "mesos-slave"} {
		fmt.Fprintf(&b, "service %s: %s, %s\n", s, h.Services[s].Active, h.Services[s].Enabled)
	}
	return b.String()
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	file := "testdata/" + name
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s differs; it is\n%s", name, got)
	}
}

func TestCluster(t *testing.T) {
	w := newWorld(t)
	for _, h := range w.hosts { // the unit is ours, and not brought by a package
		h.Services["zookeeper"] = conformance.Service{Active: "inactive", Enabled: "disabled"}
	}
	w.walk(nil, plan.Options{})
	golden(t, "tree-master.txt", tree(w.hosts["m1"]))
	golden(t, "tree-agent.txt", tree(w.hosts["a1"]))
	empty := func(when string) {
		t.Helper()
		if p, ds := w.plan(nil, plan.Options{}); ds.HasErrors() || !p.Empty() {
			t.Fatalf("%s there is something to do: %v\n%s", when, ds, changes(p))
		}
	}
	empty("after an apply")
	for n, h := range w.hosts {
		if strings.Contains(string(h.Ledger), "sesame") {
			t.Errorf("the ledger of %s holds a secret", n)
		}
	}
	put := func(host, p, content string) {
		h := w.hosts[host]
		h.Now = h.Now.Add(time.Minute)
		h.Files[p] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: content, ModTime: h.Now}
		dir := h.Files[path.Dir(p)]
		dir.ModTime = h.Now
		h.Files[path.Dir(p)] = dir
	}
	expectPlan := func(change func(args), want string) *planner.Plan {
		t.Helper()
		p, ds := w.plan(change, plan.Options{})
		if got := changes(p); got != want {
			t.Fatalf("the plan is\n%s\nwant\n%s\n%v", got, want, ds)
		}
		return p
	}

	// A stray file is removed without a restart: the process hasn't read it.
	put("a1", "/etc/mesos-slave/work_dir.dpkg-dist", "/var/lib/mesos\n")
	p := expectPlan(nil, `update mesos.prod.agent["a1"].flags`)
	if text := conformance.Render(p); !strings.Contains(text, "/etc/mesos-slave/work_dir.dpkg-dist isn't declared") {
		t.Errorf("the plan does not say why:\n%s", text)
	}
	w.walk(nil, plan.Options{})
	empty("after the stray file is gone")

	// A flag that somebody changed without restarting the daemon is also put back without a
	// restart.
	put("a1", "/etc/mesos-slave/cgroups_enable_cfs", "false\n")
	expectPlan(nil, `update mesos.prod.agent["a1"].flags`)
	w.walk(nil, plan.Options{})
	empty("after the flag was put back")

	// A process with other flags is restarted, although every file is right.
	s := w.hosts["m1"].Services["mesos-master"]
	w.hosts["m1"].Remote = func(h *conformance.Host, q plan.Query) any {
		a := newDaemons().answer(h, q)
		if f, ok := a.(steps.ProcessFact); ok && h.Services["mesos-master"].Started.Equal(s.Started) {
			f.Args = append(slices.Clone(f.Args), "--quiet")
			return f
		}
		return a
	}
	p = expectPlan(nil, `update mesos.prod.master["m1"].service`)
	if text := conformance.Render(p); !strings.Contains(text, "running.quiet") {
		t.Errorf("the plan does not show the flag:\n%s", text)
	}
	w.walk(nil, plan.Options{})
	empty("after the restart")

	// A restart-safe flag costs a restart.
	safe := func(a args) {
		a["flags"] = object1("executor_registration_timeout", "6mins", "cgroups_enable_cfs", "true")
	}
	expectPlan(safe, "update mesos.prod.agent[\"a1\"].flags\nupdate mesos.prod.agent[\"a1\"].service")
	w.walk(safe, plan.Options{})

	// Different attributes are incompatible with the metadata of a registered agent.
	put("a1", "/var/lib/mesos/meta/slaves/latest", "")
	latest := w.hosts["a1"].Files["/var/lib/mesos/meta/slaves/latest"]
	latest.Kind, latest.Target = steps.Symlink, "/var/lib/mesos/meta/slaves/S1"
	w.hosts["a1"].Files["/var/lib/mesos/meta/slaves/latest"] = latest
	moved := func(a args) { safe(a); a["attributes"] = object1("rack", "r2", "disk", "ssd") }
	refuse := func(a args) { moved(a); a["on_incompatible"] = str("refuse") }
	_, ds := w.plan(refuse, plan.Options{})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "attribute rack changes from r1 to r2") || !strings.Contains(ds[0].Detail, "three tasks") {
		t.Fatalf("the change is not refused as it should be: %v", ds)
	}
	p, ds = w.plan(moved, plan.Options{})
	if r := p.Summary().Risk; ds.HasErrors() || r != (plan.Risk{Level: plan.Drains, Tasks: 3}) {
		t.Fatalf("the risk is %v, want that three tasks are drained: %v", r, ds)
	}
	replace := func(a args) { moved(a); a["on_incompatible"] = str("replace") }
	p, ds = w.plan(replace, plan.Options{})
	if r := p.Summary().Risk; ds.HasErrors() || r != (plan.Risk{Level: plan.Kills, Tasks: 3}) {
		t.Fatalf("the risk is %v, want that three tasks are killed: %v", r, ds)
	}
	w.walk(replace, plan.Options{})
	if _, left := w.hosts["a1"].Files["/var/lib/mesos/meta/slaves/latest"]; left {
		t.Error("the agent would still find its old metadata")
	}

	w.walk(replace, plan.Options{Destroy: true})
	for n, h := range w.hosts {
		for p, f := range h.Files {
			if f.Kind == steps.Dir && strings.HasPrefix(p, "/etc/mesos-") {
				continue // the package's own
			}
			if strings.HasPrefix(p, "/etc/mesos-") || strings.HasPrefix(p, "/var/lib/mesos") || strings.HasPrefix(p, "/var/lib/zookeeper") || strings.HasSuffix(p, ".json") {
				t.Errorf("destroying left %s on %s", p, n)
			}
		}
	}
}
