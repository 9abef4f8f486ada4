package mesos

import (
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// onePlace is a master on a host of its own.
func onePlace() cluster.Masters {
	return cluster.Masters{Nodes: []cluster.Node{{Host: &providers.Host{Name: "m1"}, IP: "10.0.0.11", Port: 5050}}}
}

// Others know a daemon by what it advertises, which is not where it listens.
func TestAdvertisedAddress(t *testing.T) {
	flags := func(ip, port string) settings.Flags {
		return settings.Flags{"advertise_ip": {Value: ip}, "advertise_port": {Value: port}}
	}
	in := &providers.Instance{Addr: "mesos.prod", World: &providers.World{Name: "x"}}
	g := &cluster.Group{Flags: flags("1.2.3.21", "6051"), Nodes: []cluster.Node{{Host: &providers.Host{Name: "a1"}, IP: "10.0.0.21", Port: 5051}}}
	c := &deployment{in: in, block: &cluster.Block{}, Cluster: &cluster.Cluster{
		Version: version.Must(version.NewVersion("1.11.0")), Groups: []*cluster.Group{g},
		Masters: cluster.Masters{Daemons: cluster.Daemons{Flags: flags("1.2.3.11", ""), Nodes: []cluster.Node{{Host: &providers.Host{Name: "m1"}, IP: "10.0.0.11", Hostname: "m1.example", Port: 5050}}}}}}
	const known = "1.2.3.21:6051"
	if got := newCanary(c.Cluster).Agents[0]; got.address != known || got.URL != "http://10.0.0.21:5051" {
		t.Errorf("tasks run on %+v", got)
	}
	if got := c.keeps().Agents[0].Addr; got != known {
		t.Errorf("reservations are on %s", got)
	}
	o := c.mastersView()
	if o.Agents[known] != "a1" {
		t.Errorf("out of service are %v", o.Agents)
	}
	lanes := map[string]plan.Facts{"m1": {agent.AskAgents(o.Masters, "").Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[{"id":"S1","pid":"slave(1)@` + known + `"}]}`)}}}
	if id := o.At(lanes, c.OwnURL(g.Nodes[0]), "1.2.3.21", "6051"); id != "S1" {
		t.Errorf("the masters have it as %q", id)
	}
	if got := c.leaveData(g, g.Nodes[0])[process.OfIP]; got != "1.2.3.21" {
		t.Errorf("the machine that leaves is %s", got)
	}
	if server, _ := c.API().Find("//1.2.3.11:5050"); server != "http://10.0.0.11:5050" {
		t.Errorf("the leader is %q", server)
	}
}

// The agent of a forgotten host is known by its own address, which SSH need not use.
func TestGoneAgentsAddress(t *testing.T) {
	c := &deployment{in: &providers.Instance{Addr: "mesos.prod"}, Cluster: &cluster.Cluster{Version: version.Must(version.NewVersion("1.11.0")), Masters: onePlace()}}
	c.block = &cluster.Block{Addresses: providers.Attr[map[string]string]{V: map[string]string{"a1": "10.0.0.21"}}}
	gone := c.gone()
	for host, want := range map[string]string{"a1": "10.0.0.21", "a2": "203.0.113.9"} {
		if got := gone(host, plan.MemberRef{Address: "203.0.113.9"})[0].Spec.(agent.Gone).IP; got != want {
			t.Errorf("the agent of %s is looked for at %s, want %s", host, got, want)
		}
	}
}

// Masters shut down an agent that comes back from another address.
func TestAgentAtAnotherAddress(t *testing.T) {
	a := agent.State{WorkDir: "/w", Policy: "equal", Incompatible: "drain"}
	f := plan.Facts{a.Latest().Key(): steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S0"}}
	for _, c := range []struct {
		was, is string
		want    plan.Action
	}{
		{"ip=10.0.0.1", "ip=10.0.0.1", plan.Update},
		{"ip=10.0.0.1", "ip=10.0.0.2", plan.Replace},
		{"ip=10.0.0.1 advertise_ip=1.2.3.4", "ip=10.0.0.2 advertise_ip=1.2.3.4", plan.Update},
		{"", "ip=10.0.0.2", plan.Update},
	} {
		flags := func(text string) map[string]string {
			out := map[string]string{"hostname": "a1"}
			for pair := range strings.FieldsSeq(text) {
				name, value, _ := strings.Cut(pair, "=")
				out[name] = value
			}
			return out
		}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Service: linux.Service{Name: process.AgentService}, Want: flags(c.is), Role: a}, &change, flags(c.was), plan.Input{Facts: f})
		if change.Action != c.want {
			t.Errorf("from %q to %q: %s, want %s", c.was, c.is, change.Action, c.want)
		}
	}
}
