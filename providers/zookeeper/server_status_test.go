package zookeeper

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestStatusOfServers(t *testing.T) {
	e := &ensemble{place: packaged, servers: []member{{host: "m1", client: "10.0.0.1:2181"}, {host: "m2", client: "10.0.0.2:2181"}}}
	answer := func(mode, zxid string) steps.TCPFact {
		return steps.TCPFact{Open: true, Answer: []byte("Zookeeper version: 3.8.0-${mvngit.commit.id}, built on 2022\nLatency min/avg/max: 0/0/1\nZxid: 0x" + zxid + "\nMode: " + mode + "\n")}
	}
	leader := plan.Facts{srvr("10.0.0.1:2181").Key(): answer("leader", "20000000f")}
	for _, c := range []struct {
		server steps.TCPFact
		mode   string
		behind string
		well   bool
	}{
		{answer("follower", "20000000f"), "follower", "", true},
		{answer("follower", "20000000a"), "follower", "5 transactions behind", true},
		{answer("follower", "1000000ff"), "follower", "", true}, // of the epoch before
		{steps.TCPFact{Error: "refused"}, "down", "", false},
	} {
		own := srvr("10.0.0.2:2181")
		f := plan.Facts{own.Key(): c.server, steps.Service{Name: "zookeeper"}.Key(): steps.ServiceFact{Loaded: true, Active: "active"}}
		got := gate{own: own, ensemble: e}.Status(plan.Input{Facts: f, Lanes: map[string]plan.Facts{"m1": leader, "m2": f}})[0]
		behind := ""
		if len(got.Facts) > 2 {
			behind = got.Facts[2].Text
		}
		if got.Facts[0].Text != c.mode || behind != c.behind || got.Well() != c.well || c.well && got.Facts[1].Text != "3.8.0" {
			t.Errorf("%s: %+v", c.server.Answer, got)
		}
	}
}
