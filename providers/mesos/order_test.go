package mesos

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/steps"
)

func text(bs [][]string) string {
	var out []string
	for _, b := range bs {
		out = append(out, strings.Join(b, "+"))
	}
	return strings.Join(out, " ")
}

func TestOrderMasters(t *testing.T) {
	type server = rolling.Server
	up := func(lane string) server { return server{Lane: lane, Serving: true, Data: true, Changing: true} }
	lead := func(s server) server { s.Leads = true; return s }
	leave := func(s server) server { s.Leaving = true; return s }
	fresh := func(lane string) server { return server{Lane: lane, Changing: true} }
	for _, c := range []struct {
		name string
		all  []server
		want string
		need int
	}{
		{"first start", []server{fresh("a"), fresh("b"), fresh("c")}, "a+b+c", 2},
		{"rolling, leader last", []server{lead(up("a")), up("b"), up("c")}, "b c a", 2},
		{"one master", []server{lead(up("a"))}, "a", 0},
		{"3 to 5: quorum first", []server{up("a"), lead(up("b")), up("c"), fresh("d"), fresh("e")}, "a c b d+e", 2},
		{"5 to 3: away first", []server{up("a"), lead(up("b")), up("c"), leave(up("d")), leave(up("e"))}, "d e a c b", 2},
		{"one down", []server{up("a"), {Lane: "b", Data: true, Changing: true}, lead(up("c"))}, "b a c", 2},
		{"only one changes", []server{lead(server{Lane: "a", Serving: true, Data: true}), up("b"), {Lane: "c", Serving: true, Data: true}}, "b", 2},
	} {
		if got := text(master.Order(c.all)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if got := master.Need(c.all); got != c.need {
			t.Errorf("%s: needs %d, want %d", c.name, got, c.need)
		}
	}
}

// TestMastersKeepTheirQuorum restarts clusters of every size, with each master as the leader: no
// more than one master is down at a time, and the leader comes last.
func TestMastersKeepTheirQuorum(t *testing.T) {
	for n := 1; n <= 7; n++ {
		for leader := range n {
			var all []rolling.Server
			for i := range n {
				all = append(all, rolling.Server{Lane: fmt.Sprint(i), Serving: true, Data: true, Leads: i == leader, Changing: true})
			}
			bs := master.Order(all)
			for _, b := range bs {
				if n-len(b) < rolling.Quorum(n)-1 || n > 2 && n-len(b) < rolling.Quorum(n) {
					t.Errorf("%d masters: %v down at once", n, b)
				}
			}
			if last := bs[len(bs)-1]; !slices.Equal(last, []string{fmt.Sprint(leader)}) {
				t.Errorf("%d masters: %v comes last, and %d leads", n, last, leader)
			}
		}
	}
}

func TestMastersWithoutALeaderChangeTogether(t *testing.T) {
	const elected = `"master/elected":1,"registrar/queued_operations":0`
	c := deployed(t, hostNames(3, 1), args{})
	for first, want := range map[string]string{
		elected + `,"registrar/registry_size_bytes":135`: "m2 m3 m1",
		elected:              "m1+m2+m3",
		`"master/elected":0`: "m1+m2+m3",
	} {
		var ms []plan.Member
		for i, metrics := range []string{first, "", ""} {
			n := c.Masters.Nodes[i]
			ms = append(ms, plan.Member{Lane: n.Host.Name, Serving: true, Changing: true, Facts: plan.Facts{
				c.Metrics(n).Key(): steps.HTTPFact{Status: 200, Body: []byte("{" + metrics + "}")},
				master.State{WorkDir: c.Masters.WorkDir}.Log().Key(): steps.FileFact{Kind: steps.Dir}}})
		}
		if got := text(c.decideMasters(ms, nil).Batches); got != want {
			t.Errorf("with %s: got %q, want %q", first, got, want)
		}
	}
}

// An unreachable master doesn't count as a new one: the others must keep the quorum of all masters.
func TestLostMasterCounts(t *testing.T) {
	c := &deployment{Cluster: &cluster.Cluster{Masters: cluster.Masters{Daemons: cluster.Daemons{WorkDir: "/var/lib/mesos"}}}}
	log := master.State{WorkDir: c.Masters.WorkDir}.Log()
	there := plan.Facts{log.Key(): steps.FileFact{Kind: steps.Dir}}
	all := c.masterServers([]plan.Member{
		{Lane: "a", Serving: true, Changing: true, Facts: there},
		{Lane: "b", Serving: true, Changing: true, Facts: there},
		{Lane: "c"},
	})
	if got := master.Need(all); got != 2 {
		t.Errorf("a rollout needs %d masters, want 2", got)
	}
	all = c.masterServers([]plan.Member{
		{Lane: "a", Serving: true, Changing: true, Facts: there},
		{Lane: "b", Changing: true, Facts: plan.Facts{log.Key(): steps.FileFact{}}},
		{Lane: "c", Changing: true, Facts: plan.Facts{log.Key(): steps.FileFact{}}},
	})
	if all[1].Data || all[2].Data {
		t.Errorf("new masters have no Data: %+v", all)
	}
}
