package zookeeper

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestStandaloneServerReturns(t *testing.T) {
	// A server has a mode, and logs that begin with these transactions at these times.
	type server struct {
		mode Mode
		logs map[int64]int
	}
	const first, later = 1<<32 + 1, 1<<32 + 500
	member, grown := map[int64]int{first: 10, later: 30}, map[int64]int{1: 5, first: 10}
	for _, c := range []struct {
		name            string
		own             server
		second, leading server
		want            string // in the effect or the refusal
	}{
		{"it has left", server{Standalone, member}, server{Follower, member}, server{Leader, member},
			"standalone-1000001f4"},
		{"it is stopped", server{"", member}, server{Follower, member}, server{Leader, member}, "standalone-"},
		{"old logs are purged", server{Standalone, member}, server{Follower, map[int64]int{later + 9: 40}},
			server{Leader, nil}, "standalone-"},
		{"it had founded the ensemble", server{Standalone, grown}, server{Follower, member}, server{Leader, member},
			"standalone-"},
		{"the others are down", server{Standalone, member}, server{"", member}, server{"", member}, "no quorum"},
		{"all have left", server{Standalone, member}, server{Standalone, member}, server{Standalone, member},
			"no quorum"},
		{"the others began again", server{Standalone, member}, server{Follower, map[int64]int{first: 40}},
			server{Leader, map[int64]int{first: 40}}, "the same history"},
		{"the new ones began without it", server{Standalone, map[int64]int{1: 5}}, server{Follower, member},
			server{Leader, member}, "the same history"},
		{"a single server grows", server{Standalone, map[int64]int{1: 5}}, server{}, server{}, ""},
	} {
		e := ensembleOf(3)
		e.settings.dataDir = "/data"
		lanes := map[string]plan.Facts{}
		for i, s := range []server{c.own, c.second, c.leading} {
			var starts string
			var files []string
			for zxid, at := range s.logs {
				starts += fmt.Sprintf("%016x%016x\n", zxid, at)
				if files = append(files, fmt.Sprintf("log.%x", zxid)); zxid >= first {
					files = append(files, "currentEpoch")
				}
			}
			cfg := "dataDir=/data\n"
			if i > 0 && s.mode != Standalone {
				cfg += "server.1=10.0.0.11:2888:3888\n"
			}
			lanes[e.servers[i].host] = plan.Facts{
				e.running().Key():                            steps.FileFact{Kind: steps.Regular, Content: []byte(cfg)},
				srvr(e.servers[i].client).Key():              steps.TCPFact{Answer: []byte("Mode: " + s.mode)},
				steps.Listing{Path: "/data/version-2"}.Key(): steps.ListingFact{Entries: entries(files)},
				e.logStarts().Key():                          steps.OutputFact{Stdout: []byte(starts)},
			}
		}
		host, change := e.servers[0].host, plan.Change{}
		e.rejoin(host, &change, plan.Input{Facts: lanes[host], Lanes: lanes})
		got := change.Problem()
		for _, effect := range change.Effects {
			got += effect.Object
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" || len(change.Ops) != len(change.Effects) {
			t.Errorf("%s: %q with %d operations, want %q", c.name, got, len(change.Ops), c.want)
		}
	}
}
