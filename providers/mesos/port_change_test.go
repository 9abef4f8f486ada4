package mesos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// An agent whose declared port changes is asked at its current port, so that its tasks are found
// and drained.
func TestAgentOnAnotherPort(t *testing.T) {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	w.link("a1", "/var/lib/mesos/meta/slaves/latest", "/var/lib/mesos/meta/slaves/S1")
	p, ds := w.plan(func(a args) { a["port"] = "5052" }, plan.Options{})
	if r := p.Summary().Risk; ds.HasErrors() || r != (plan.Risk{Level: plan.Drains, Tasks: 3}) {
		t.Errorf("the risk is %v, want that three tasks are drained: %v", r, ds)
	}
	for _, it := range p.Items {
		for _, op := range it.Change.Ops {
			if wait, ok := op.(steps.WaitFor); ok && strings.HasPrefix(wait.What, "executors on") {
				if q := wait.Queries[0].(steps.HTTP); !strings.Contains(q.URL, ":5051/") {
					t.Errorf("its executors are looked for at %s, where it isn't running yet", q.URL)
				}
			}
		}
	}
}

func (w *world) link(host, p, target string) {
	h := w.hosts[host]
	h.Files[p] = conformance.Node{Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: target, ModTime: h.Now}
}

// Where a daemon listens, by its command line and the names in its environment.
func TestListener(t *testing.T) {
	for _, c := range []struct{ service, args, env, host, port string }{
		{process.AgentService, "mesos-slave --ip=10.0.0.1 --port=5052", "", "10.0.0.1", "5052"},
		{process.AgentService, "mesos-slave", "", "", "5051"},
		{process.AgentService, "mesos-slave --ip=0.0.0.0", "MESOS_PORT", "", ""},
		{process.MasterService, "mesos-master --ip=10.0.0.1", "PATH", "10.0.0.1", "5050"},
		{process.MasterService, "docker run --entrypoint mesos-master image --port=5060", "", "", "5060"},
		{process.MasterService, "sh -c mesos-master", "", "", ""},
	} {
		f := plan.Facts{steps.Process{Service: c.service}.Key(): steps.ProcessFact{PID: 1, Args: strings.Fields(c.args), Env: []string{c.env}}}
		if host, port := (process.Listener{Service: c.service}).Listens(f); host != c.host || port != c.port {
			t.Errorf("%s with %q: %q and %q, want %q and %q", c.args, c.env, host, port, c.host, c.port)
		}
	}
	if host, port := (process.Listener{Service: process.AgentService}).Listens(nil); host != "" || port != "" {
		t.Errorf("one that does not run listens on %s:%s", host, port)
	}
}

// movers are three masters that run on port 5050, of which the first leads and the last
// ones have been restarted on port 6050, which is declared for all. Some have another
// name than declared, too.
func movers(moved int) (*deployment, map[string]plan.Facts) {
	c := &deployment{Cluster: &cluster.Cluster{Masters: cluster.Masters{Quorum: 2, Daemons: cluster.Daemons{WorkDir: "/w"}}}}
	c.Masters.Service = process.MasterService
	lanes := map[string]plan.Facts{}
	for i := range 3 {
		c.Masters.Nodes = append(c.Masters.Nodes, cluster.Node{Host: &providers.Host{Name: fmt.Sprint("m", i)}, IP: fmt.Sprint("10.0.0.", i), Hostname: fmt.Sprint("m", i), Port: 6050})
	}
	for i, n := range c.Masters.Nodes {
		port := "5050"
		if i >= len(c.Masters.Nodes)-moved {
			port = "6050"
		}
		lanes[n.Host.Name] = runs(n, port, i == 0).Answer(append(c.askMaster(n.Host.Name), master.State{WorkDir: c.Masters.WorkDir}.Log()))
	}
	return c, lanes
}

// runs is the host of a master that listens on a port.
func runs(n cluster.Node, port string, leads bool) *conformance.Host {
	h := conformance.NewHost()
	h.Remote = func(_ *conformance.Host, q plan.Query) any {
		switch q := q.(type) {
		case steps.Process:
			return steps.ProcessFact{PID: 1, Args: []string{"mesos-master", "--ip=" + n.IP, "--port=" + port, "--hostname=old-" + n.Hostname}}
		case steps.HTTP:
			if strings.Contains(q.URL, ":"+port+"/") {
				return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"master/elected":%d,"registrar/log/recovered":1}`, map[bool]int{true: 1}[leads])}
			}
		}
		return nil
	}
	return h
}

// Masters that get another port serve on the old one until they are restarted: one at a
// time, the leader last.
func TestMastersOnAnotherPort(t *testing.T) {
	for moved := range 3 {
		c, lanes := movers(moved)
		var ms []plan.Member
		for _, n := range c.Masters.Nodes {
			f := lanes[n.Host.Name]
			h := c.masterHealth(plan.Input{Lanes: map[string]plan.Facts{n.Host.Name: f}}.On(n.Host.Name))
			ms = append(ms, plan.Member{Lane: n.Host.Name, Facts: f, Serving: h.Counts(), Changing: true})
		}
		if got := text(master.Order(c.masterServers(ms))); got != "m1 m2 m0" {
			t.Errorf("%d have moved: the order is %q", moved, got)
		}
	}
}

// The gate of a master that has moved finds the leader, which hasn't moved yet.
func TestLeaderIsFoundWhereItRuns(t *testing.T) {
	c, lanes := movers(1)
	change := c.masterGate(c.Masters.Nodes[2]).Diff(plan.Input{Facts: lanes["m2"], Lanes: lanes, Changed: []string{"service"}})
	var api steps.API
	for _, q := range change.Ops[0].(steps.WaitFor).Queries {
		if ask, ok := q.(steps.Ask); ok {
			api = ask.API
		}
	}
	for location, want := range map[string]string{"//old-m0:5050/master/version": "http://10.0.0.0:5050", "//m2:6050": "http://10.0.0.2:6050", "//10.0.0.1:5050": "http://10.0.0.1:5050"} {
		if got, _ := api.Find(location); got != want {
			t.Errorf("%s is %q, want %q", location, got, want)
		}
	}
	if _, found := api.Find("//elsewhere:5050"); found {
		t.Error("credentials would go to anybody")
	}
}

// A daemon that was put back to its old port is well there.
func TestGateAfterTheWayBack(t *testing.T) {
	c, _ := movers(0)
	n := c.Masters.Nodes[1]
	g := c.masterGate(n)
	if ok, last := g.wait.Until(runs(n, "5050", false).Answer(g.wait.Queries)); !ok {
		t.Errorf("it is not: %s", last)
	}
}
