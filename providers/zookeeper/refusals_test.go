package zookeeper

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Data stay with their server: another directory is refused where the others could not
// give them back, and another port for clients while any of them needs the old one.
func TestServerKeepsItsData(t *testing.T) {
	declared := func(n int) *ensemble {
		e := ensembleOf(n)
		e.settings = settings{dataDir: "/new", clientPort: 2181, peerPort: 2888, electionPort: 3888}
		return e
	}
	for _, c := range []struct {
		name    string
		servers int
		serving int // the first ones
		change  func(now *settings)
		plain   bool     // its zoo.cfg names no servers
		answer  string   // what a plain one says besides
		new     []string // files in /new/version-2
		refused string
	}{
		{name: "the only one", servers: 1, serving: 1, change: func(s *settings) { s.dataDir = "/old" }, refused: "from /old/version-2 to /new/version-2"},
		{name: "it is stopped", servers: 1, change: func(s *settings) { s.dataDir = "/old" }, refused: "copy the data by hand"},
		{name: "they were copied", servers: 1, change: func(s *settings) { s.dataDir = "/old" }, new: []string{"log.1", "snapshot.5"}},
		{name: "the snapshots were", servers: 1, change: func(s *settings) { s.dataDir = "/old" }, new: []string{"snapshot.5"}, refused: "copy the data by hand"},
		{name: "its log alone", servers: 1, serving: 1, change: func(s *settings) { s.dataLogDir = "/log" }, new: []string{"snapshot.5"}, refused: "logs from /log/version-2 to /new/version-2"},
		{name: "one of three", servers: 3, serving: 3, change: func(s *settings) { s.dataDir = "/old" }},
		{name: "one of three, another one is down", servers: 3, serving: 2, change: func(s *settings) { s.dataDir = "/old" }, refused: "restoring it takes 2 other servers, and 1 serve"},
		{name: "a package's own, for nobody", servers: 1, serving: 1, change: func(s *settings) { s.dataDir = "/tmp/zookeeper" }, plain: true, answer: "Zxid: 0x0\n"},
		{name: "a plain one in use", servers: 1, serving: 1, change: func(s *settings) { s.dataDir = "/tmp/zookeeper" }, plain: true, answer: "Zxid: 0x1f\n", refused: "copy the data by hand"},
		{name: "another port", servers: 3, serving: 3, change: func(s *settings) { s.clientPort = 2182 }, refused: "Keep client_port = 2182"},
		{name: "another port, stopped", servers: 3, change: func(s *settings) { s.clientPort = 2182 }},
		{name: "something else", servers: 1, serving: 1, change: func(s *settings) { s.words = []string{"*"} }},
	} {
		e, now := declared(c.servers), declared(c.servers)
		c.change(&now.settings)
		servers := now.servers
		if c.plain {
			servers = nil
		}
		facts := map[string]plan.Facts{}
		for i, s := range e.servers {
			f := plan.Facts{
				e.running().Key():                           steps.FileFact{Kind: steps.Regular, Content: now.withPlaces().render("main", servers)},
				srvr(s.client).Key():                        steps.TCPFact{Error: "connection refused"},
				steps.Service{Name: "zookeeper"}.Key():      steps.ServiceFact{Active: "inactive"},
				steps.Listing{Path: "/new/version-2"}.Key(): steps.ListingFact{Entries: entries(c.new)},
			}
			if i < c.serving {
				f[srvr(s.client).Key()] = steps.TCPFact{Open: true, Answer: []byte(c.answer + "Mode: follower\n")}
				f[steps.Service{Name: "zookeeper"}.Key()] = steps.ServiceFact{Active: "active"}
			}
			facts[s.host] = f
		}
		why := e.refuse("s0")(facts).Change().Problem()
		if (why != "") != (c.refused != "") || !strings.Contains(why, c.refused) {
			t.Errorf("%s: refused with %q, want %q", c.name, why, c.refused)
		}
	}
}

func entries(names []string) []steps.Entry {
	var out []steps.Entry
	for _, n := range names {
		out = append(out, steps.Entry{Name: n, Kind: steps.Regular})
	}
	return out
}

// withPlaces returns settings whose zoo.cfg has their directories and their port.
func (s settings) withPlaces() settings {
	s.plain = providers.Assignments(&Block{DataDir: providers.Attr[string]{V: s.dataDir, Set: true},
		DataLogDir: providers.Attr[string]{V: s.dataLogDir, Set: s.dataLogDir != ""},
		ClientPort: providers.Attr[int]{V: s.clientPort, Set: true}})
	return s
}
