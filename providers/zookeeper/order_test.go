package zookeeper

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

func TestOrder(t *testing.T) {
	type server = rolling.Server
	up := func(lane string, m Mode) server {
		return server{Lane: lane, Serving: true, Leads: m != Follower, Data: true, Changing: true}
	}
	fresh := func(lane string) server { return server{Lane: lane, Changing: true} }
	down := func(lane string) server { return server{Lane: lane, Data: true, Changing: true} }
	// A leaving server isn't asked for its mode.
	leave := func(lane string) server { return server{Lane: lane, Serving: true, Changing: true, Leaving: true} }
	idle := func(s server) server { s.Changing = false; return s }
	lost := func(s server) server { s.Serving, s.Lost = false, true; return s }
	for _, c := range []struct {
		name string
		all  []rolling.Server
		want string
		runs int
	}{
		{name: "7 to 4, killed when two had gone", runs: 7, all: []server{up("a", Leader), up("b", Follower), up("c", Follower), up("d", Follower), leave("g")}, want: "b c d a g"},
		{name: "6 to 4, killed when one had gone", runs: 6, all: []server{up("a", Leader), up("b", Follower), up("c", Follower), up("d", Follower), leave("f")}, want: "b c d a f"},
		{name: "5 to 3, one of those that leave is lost", all: []server{up("a", Leader), up("b", Follower), up("c", Follower), leave("d"), idle(lost(leave("e")))}, want: "b c a d"},
		{name: "a lost one replaced", all: []server{up("a", Leader), up("b", Follower), idle(lost(leave("c"))), fresh("d")}, want: "d b a"},
		{name: "two lost ones replaced", all: []server{up("a", Leader), up("b", Follower), up("x", Follower), idle(lost(leave("c"))), idle(lost(leave("e"))), fresh("d"), fresh("f")}, want: "d+f b x a"},
		{name: "first start", all: []server{fresh("a"), fresh("b"), fresh("c")}, want: "a+b+c"},
		{name: "restart, leader last", all: []server{up("a", Leader), up("b", Follower), up("c", Follower)}, want: "b c a"},
		{name: "one server", all: []server{up("a", Standalone)}, want: "a"},
		{name: "1 to 3: one new server with the old one", all: []server{up("a", Standalone), fresh("b"), fresh("c")}, want: "a+b c"},
		{name: "1 to 5: two new servers with the old one", all: []server{up("a", Standalone), fresh("b"), fresh("c"), fresh("d"), fresh("e")}, want: "a+b+c d e"},
		{name: "3 to 5: new ones first", all: []server{up("a", Follower), up("b", Leader), up("c", Follower), fresh("d"), fresh("e")}, want: "d+e a c b"},
		{name: "5 to 3: one leaves late", all: []server{up("a", Follower), up("b", Leader), up("c", Follower), leave("d"), leave("e")}, want: "d a c b e"},
		{name: "5 to 3, the leader leaves", all: []server{up("a", Follower), up("b", Follower), up("c", Follower), leave("d"), leave("e")}, want: "d e+a+b+c"},
		{name: "5 to 3, killed when two had gone", runs: 5, all: []server{up("a", Leader), up("b", Follower), up("c", Follower)}, want: "a+b+c"},
		{name: "7 to 5, the leader leaves", all: []server{up("a", Follower), up("b", Follower), up("c", Follower), up("d", Follower), up("e", Follower), leave("f"), leave("g")}, want: "f g a b c d e"},
		{name: "2 to 3", runs: 2, all: []server{up("a", Follower), up("b", Leader), fresh("c")}, want: "a+b c"},
		{name: "2 to 3, with data", runs: 2,
			all: []server{up("a", Follower), up("b", Leader), down("c")}, want: "a+b+c"},
		{name: "an empty one of three", all: []server{up("a", Follower), up("b", Leader), fresh("c")}, want: "c a b"},
		{name: "3 to 2", runs: 3, all: []server{up("a", Follower), up("b", Leader), leave("c")}, want: "c+a+b"},
		{name: "3 to 1", all: []server{up("a", Leader), leave("b"), leave("c")}, want: "b c a"},
		{name: "one replaced", all: []server{up("a", Leader), up("b", Follower), leave("c"), fresh("d")}, want: "d b a c"},
		{name: "the leader replaced", all: []server{up("a", Follower), up("b", Follower), leave("c"), fresh("d")}, want: "c d a b"},
		{name: "all down with data", all: []server{down("a"), down("b"), down("c")}, want: "a+b+c"},
		{name: "1 to 3 while the old one is down", all: []server{down("a"), fresh("b"), fresh("c")}, want: "a+b c"},
		{name: "1 to 3, interrupted after the old one", all: []server{idle(down("a")), fresh("b"), fresh("c")}, want: "b c"},
		{name: "one of three dead", all: []server{up("a", Follower), down("b"), up("c", Leader)}, want: "b a c"},
		{name: "only one changes", all: []server{idle(up("a", Follower)), idle(up("b", Leader)), up("c", Follower)}, want: "c"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := shown(order(c.all, nil, c.runs)); got != c.want {
				t.Errorf("order is %q, want %q", got, c.want)
			}
		})
	}
}

// A server that gets another address comes first: until it restarts, servers that start with
// the new list don't find it.
func TestOrderOfMoves(t *testing.T) {
	numbered := func(n int) *ensemble {
		e := ensembleOf(n)
		for i := range e.servers {
			e.servers[i].address = fmt.Sprint("10.0.0.", i)
		}
		return e
	}
	e := numbered(5)
	e.clientPort, e.peerPort, e.electionPort = 2181, 2888, 3888
	cfg := func(n int, more string, old ...string) []byte {
		was := slices.Clone(e.servers[:n])
		for i := range was {
			if slices.Contains(old, was[i].host) {
				was[i].address = fmt.Sprint("10.9.9.", i)
			}
		}
		return append(e.render("main", was), more...)
	}
	for _, c := range []struct {
		name   string
		size   int
		leader int
		fresh  int // of size
		done   int // from the first on: has its new zoo.cfg
		cfg    []byte
		want   string
	}{
		{"one of three", 3, 2, 0, 0, cfg(3, "", "s1"), "s1 s0 s2"},
		{"the leader", 3, 1, 0, 0, cfg(3, "", "s1"), "s1 s0 s2"},
		{"nobody", 3, 1, 0, 0, cfg(3, ""), "s0 s2 s1"},
		{"they listen on all addresses", 3, 1, 0, 0, cfg(3, "quorumListenOnAllIPs=true\n", "s1"), "s0 s2 s1"},
		{"two of three", 3, 2, 0, 0, cfg(3, "", "s0", "s1"), ""},
		{"two of five", 5, 2, 0, 0, cfg(5, "", "s0", "s1"), "s0 s1 s3 s4 s2"},
		{"two of five, one leads", 5, 1, 0, 0, cfg(5, "", "s0", "s1"), ""},
		{"one while three become five", 5, 2, 2, 0, cfg(3, "", "s1"), ""},
		{"none while three become five", 5, 2, 2, 0, cfg(3, ""), "s3+s4 s0 s1 s2"},
		{"names for the addresses", 3, 2, 0, 0, cfg(3, ""), "s0 s1 s2"},
		{"killed between its file and its restart", 3, 2, 0, 2, cfg(3, "", "s1"), "s1 s0 s2"},
	} {
		all := numbered(c.size)
		all.settings = e.settings
		if c.name == "names for the addresses" {
			for i, s := range all.servers {
				all.servers[i].resolved, all.servers[i].address = s.address, s.host+".example.com"
			}
		}
		var ms []plan.Member
		for i, s := range all.servers {
			m := plan.Member{Lane: s.host, Changing: true, Facts: plan.Facts{steps.Listing{Path: "version-2"}.Key(): steps.ListingFact{}}}
			if i < c.size-c.fresh {
				mode := "follower"
				if i == c.leader {
					mode = "leader"
				}
				m.Serving = true
				m.Facts[srvr(s.client).Key()] = steps.TCPFact{Open: true, Answer: []byte("Mode: " + mode + "\n")}
				if i >= c.done {
					m.Facts[all.running().Key()] = steps.FileFact{Kind: steps.Regular, Content: c.cfg}
				}
			}
			ms = append(ms, m)
		}
		if got := shown(order(all.members(ms), all.moved(ms), 0)); got != c.want {
			t.Errorf("%s: order is %q, want %q", c.name, got, c.want)
		}
		facts, told := map[string]plan.Facts{}, 0
		for _, m := range ms {
			facts[m.Lane] = m.Facts
		}
		for _, s := range all.servers {
			if text := all.refuseMoves(s.host)(facts); text != "" {
				told++
				if !strings.HasPrefix(text, "The servers on s") {
					t.Errorf("%s: %s", c.name, text)
				}
			}
		}
		if (told == 1) != (c.want == "") || told > 1 {
			t.Errorf("%s: the reason is told %d times", c.name, told)
		}
	}
}

func TestHostOf(t *testing.T) {
	for line, want := range map[string]string{"10.0.0.3:2888:3888": "10.0.0.3", "[fd00::3]:2888:3888": "fd00::3", "zk3.example:2888:3888:observer;2181": "zk3.example", "": ""} {
		if got := hostOf(line); got != want {
			t.Errorf("%q has the host %q, want %q", line, got, want)
		}
	}
}

// An unreachable server isn't a new one: it may have data that the others lack, and it doesn't
// help to form a quorum.
func TestLostServerCounts(t *testing.T) {
	e := &ensemble{place: packaged, servers: []member{{host: "a", id: 1, client: "a:2181"}, {host: "b", id: 2, client: "b:2181"}, {host: "c", id: 3, client: "c:2181"}}}
	e.dataDir = "/data"
	there := func(host, answer string, entries ...steps.Entry) plan.Member {
		f := plan.Facts{
			srvr(host + ":2181").Key():                   steps.TCPFact{Open: answer != "", Answer: []byte(answer)},
			steps.Listing{Path: "/data/version-2"}.Key(): steps.ListingFact{Exists: len(entries) > 0, Entries: entries},
			steps.Service{Name: "zookeeper"}.Key():       steps.ServiceFact{},
		}
		return plan.Member{Lane: host, Changing: true, Facts: f, Serving: answer != ""}
	}
	data := steps.Entry{Name: "log.1", Kind: steps.Regular}
	for _, c := range []struct {
		name    string
		members []plan.Member
		want    string
	}{
		{"two new ones without the one that may hold the data", []plan.Member{there("a", ""), there("b", ""), {Lane: "c"}}, ""},
		{"a new one, one that may be behind, and the lost one", []plan.Member{there("a", "", data), there("b", ""), {Lane: "c"}}, ""},
		{"1 to 3, a new one not reached", []plan.Member{there("a", "Mode: standalone", data), there("b", ""), {Lane: "c"}}, "a+b"},
		{"two with data are a quorum", []plan.Member{there("a", "", data), there("b", "", data), {Lane: "c"}}, "a+b"},
		{"by number, those that leave at the end", []plan.Member{{Lane: "away", Leaving: true, Changing: true, Serving: true}, there("c", "Mode: follower", data), there("b", "Mode: follower", data), there("a", "Mode: follower", data)}, "away+a+b+c"},
		{"two serve", []plan.Member{there("a", "Mode: leader", data), there("b", "Mode: follower", data), {Lane: "c"}}, "b a"},
	} {
		if got := shown(order(e.members(c.members), e.moved(c.members), 0)); got != c.want {
			t.Errorf("%s: order is %q, want %q", c.name, got, c.want)
		}
	}
}

func shown(bs [][]string) string {
	var out []string
	for _, b := range bs {
		out = append(out, strings.Join(b, "+"))
	}
	return strings.Join(out, " ")
}

// A rollout keeps the quorum of the larger of both sizes, with those that leave
// counted as long as they serve.
func TestNeed(t *testing.T) {
	servers := func(serving, down, lost, fresh, leaving int, leads bool) []rolling.Server {
		var all []rolling.Server
		add := func(n int, s rolling.Server) {
			for range n {
				all = append(all, s)
			}
		}
		add(serving, rolling.Server{Serving: true, Data: true})
		add(down, rolling.Server{Data: true})
		add(lost, rolling.Server{Data: true, Lost: true})
		add(fresh, rolling.Server{})
		add(leaving, rolling.Server{Serving: true, Leaving: true})
		if leads {
			all[0].Leads = true
		}
		return all
	}
	gone := func(s []rolling.Server) []rolling.Server {
		return append(s, rolling.Server{Data: true, Lost: true, Leaving: true})
	}
	for _, c := range []struct {
		name string
		all  []rolling.Server
		want int
		runs int
	}{
		{"first start", servers(0, 0, 0, 3, 0, false), 0, 0},
		{"restart of three", servers(3, 0, 0, 0, 0, true), 2, 0},
		{"one of three lost", servers(2, 0, 1, 0, 0, true), 2, 0},
		{"one of three down", servers(2, 1, 0, 0, 0, true), 2, 0},
		{"3 to 5", servers(3, 0, 0, 2, 0, true), 3, 0},
		{"5 to 3", servers(3, 0, 0, 0, 2, true), 3, 0},
		{"7 to 3", servers(3, 0, 0, 0, 4, true), 3, 0},
		{"5 to 3, the leader leaves", servers(3, 0, 0, 0, 2, false), 0, 0},
		{"one replaced", servers(2, 0, 0, 1, 1, true), 2, 0},
		{"1 to 3", servers(1, 0, 0, 2, 0, true), 0, 0},
		{"3 to 1", servers(1, 0, 0, 0, 2, true), 0, 0},
		{"2 to 3, a former one", servers(2, 1, 0, 0, 0, true), 0, 2},
		{"two", servers(2, 0, 0, 0, 0, true), 0, 0},
		{"7 to 4, killed when two had gone", servers(4, 0, 0, 0, 1, true), 4, 7},
		{"7 to 3, killed when three had gone", servers(3, 0, 0, 0, 2, true), 3, 7},
		{"5 to 3, two are lost for good", servers(3, 0, 0, 0, 0, true), 0, 5},
		{"5 to 3, one that leaves is lost", gone(servers(3, 0, 0, 0, 1, true)), 3, 0},
		{"a lost one replaced", gone(servers(2, 0, 0, 1, 0, true)), 0, 3},
	} {
		if got := need(c.all, c.runs); got != c.want {
			t.Errorf("%s: needs %d, want %d", c.name, got, c.want)
		}
	}
}

// A leaving server isn't asked for its mode: it serves if its service runs.
func TestServing(t *testing.T) {
	e := &ensemble{place: packaged, servers: []member{{host: "a", client: "a:2181"}}}
	service := steps.Service{Name: "zookeeper"}.Key()
	for _, c := range []struct {
		name string
		f    plan.Facts
		want bool
	}{
		{"asked, and serves", plan.Facts{srvr("a:2181").Key(): steps.TCPFact{Open: true, Answer: []byte("Mode: follower\n")}}, true},
		{"asked, and runs without a quorum", plan.Facts{srvr("a:2181").Key(): steps.TCPFact{Open: true, Answer: []byte("This ZooKeeper instance is not currently serving requests\n")}, service: steps.ServiceFact{Active: "active"}}, false},
		{"leaves, and runs", plan.Facts{service: steps.ServiceFact{Active: "active"}}, true},
		{"leaves, and is stopped", plan.Facts{service: steps.ServiceFact{Active: "inactive"}}, false},
		{"not reached", nil, false},
	} {
		if got := e.serving(c.f); got != c.want {
			t.Errorf("%s: serving is %v", c.name, got)
		}
	}
}

// model is an ensemble with static configuration files: every running server
// knows the list it was started with. Servers are elected by their number when
// several could be, as ZooKeeper does among equals.
type model struct {
	running map[string]bool
	list    map[string][]string // by server, the list it was last started with
	data    map[string]bool     // in sync with what was committed
	leader  string
}

// served lets the leader go on while it has a quorum of its list, and elects
// another one otherwise; false when none can be.
func (m *model) served() bool {
	if m.running[m.leader] && m.follows(m.leader) >= rolling.Quorum(len(m.list[m.leader])) {
		return true
	}
	m.leader = ""
	for s := range m.running {
		if m.follows(s) >= rolling.Quorum(len(m.list[s])) && s > m.leader {
			m.leader = s
		}
	}
	return m.leader != ""
}

// serves is the gate of one server: it leads, or has the leader in its list. One
// whose list is itself alone leads nobody: it does not listen for others.
func (m *model) serves(s string) bool {
	return m.served() && m.running[s] && slices.Contains(m.list[s], m.leader) && (s == m.leader || len(m.list[m.leader]) > 1)
}

// follows counts the servers that a leader's list has and that follow it.
func (m *model) follows(leader string) int {
	n := 0
	for _, x := range m.list[leader] {
		if m.votes(x, leader) && m.believes(x, leader) {
			n++
		}
	}
	return n
}

// votes: a server votes for another that is in its list.
func (m *model) votes(x, leader string) bool {
	return m.running[x] && slices.Contains(m.list[x], leader)
}

// believes: a server follows when a quorum of its own list votes like it.
func (m *model) believes(x, leader string) bool {
	n := 0
	for _, y := range m.list[x] {
		if m.votes(y, leader) {
			n++
		}
	}
	return n >= rolling.Quorum(len(m.list[x]))
}

// apart finds a server that goes on by itself, with a list of one, while others
// still have a quorum of theirs.
func (m *model) apart() (alone, other string) {
	for s := range m.running {
		if len(m.list[s]) != 1 {
			continue
		}
		for x := range m.running {
			if x != s && m.follows(x) >= rolling.Quorum(len(m.list[x])) {
				return s, x
			}
		}
	}
	return "", ""
}

// emptyQuorum reports whether running servers without the data could serve
// without any that has it: then the data is lost.
func (m *model) emptyQuorum() bool {
	for s := range m.running {
		if m.data[s] {
			continue
		}
		n := 0
		for _, x := range m.list[s] {
			if m.running[x] && !m.data[x] && slices.Contains(m.list[x], s) {
				n++
			}
		}
		if n >= rolling.Quorum(len(m.list[s])) {
			return true
		}
	}
	return false
}

func names(n, from int) []string {
	var out []string
	for i := range n {
		out = append(out, fmt.Sprintf("s%d", from+i))
	}
	return out
}

// TestOrderKeepsQuorumAndData runs every change between ensembles of 1 to 7
// servers, with every server as the leader, with some replaced on the way.
func TestOrderKeepsQuorumAndData(t *testing.T) {
	for before := 1; before <= 7; before++ {
		for stay := 1; stay <= before; stay++ {
			for added := 0; stay+added <= 7; added++ {
				for leader := range before {
					t.Run(fmt.Sprintf("%d without %d and with %d, leader %d", before, before-stay, added, leader), func(t *testing.T) {
						runChange(t, before, stay, added, leader)
					})
				}
			}
		}
	}
}

func runChange(t *testing.T, before, stay, added, leader int) {
	old := names(before, 0)
	next := append(slices.Clone(old[:stay]), names(added, before)...)
	m := &model{running: map[string]bool{}, list: map[string][]string{}, data: map[string]bool{}}
	var all []rolling.Server
	for i, s := range old {
		m.running[s], m.list[s], m.data[s] = true, old, true
		if i == leader {
			m.leader = s
		}
		all = append(all, rolling.Server{Lane: s, Serving: true, Leads: i == leader && i < stay, Data: true, Changing: true, Leaving: i >= stay})
	}
	for _, s := range next[stay:] {
		all = append(all, rolling.Server{Lane: s, Changing: true})
	}
	batches := order(all, nil, 0)
	if batches == nil && added > 0 && before-stay > 0 && (before-stay > 1 || stay < rolling.Quorum(len(next))) {
		return // refused: to be done in two steps
	}
	if got := len(slices.Concat(batches...)); got != len(all) {
		t.Fatalf("order works on %d servers of %d: %v", got, len(all), batches)
	}
	// A pure growth or shrinkage between sizes that tolerate a loss never interrupts the
	// service. Other changes may interrupt it for a moment, but the data must survive.
	smooth := before >= 3 && len(next) >= 3 && stay >= rolling.Quorum(len(next)) && (added == 0 || before == stay) && leader < stay
	// The plan refuses a batch that leaves fewer than needed: it must not
	// refuse what is safe.
	serving, needed := before, need(all, 0)
	for _, b := range batches {
		enough := serving >= needed
		for _, s := range b {
			if slices.Contains(old, s) {
				serving--
			}
		}
		if enough && serving < needed {
			t.Fatalf("%v would leave %d serving, and %d are needed; order %v", b, serving, needed, batches)
		}
		for _, s := range b {
			if slices.Contains(next, s) {
				serving++
			}
		}
		var down, up []string
		for _, s := range b {
			delete(m.running, s)
			down = append(down, s)
			if slices.Contains(next, s) {
				up = append(up, s)
			}
		}
		existing := slices.ContainsFunc(down, func(s string) bool { return m.data[s] })
		if smooth && existing && !m.served() {
			t.Fatalf("no quorum while %v are down; order %v", down, batches)
		}
		// The servers of a batch come up in any order: the empty ones first
		// is the worst.
		slices.SortFunc(up, func(a, b string) int {
			switch {
			case m.data[a] == m.data[b]:
				return 0
			case m.data[a]:
				return 1
			}
			return -1
		})
		for _, s := range up {
			m.running[s], m.list[s] = true, next
			if m.emptyQuorum() {
				t.Fatalf("empty servers form a quorum after %v; order %v", b, batches)
			}
		}
		for _, s := range up {
			if !m.serves(s) {
				t.Fatalf("%s does not serve after %v, so that its gate never passes; order %v", s, b, batches)
			}
			m.data[s] = true // it serves, so it is in sync
		}
		if alone, other := m.apart(); alone != "" {
			t.Fatalf("%s and %s both lead after %v; order %v", alone, other, b, batches)
		}
	}
	for _, s := range next {
		if !m.running[s] || len(m.list[s]) != len(next) {
			t.Fatalf("%s does not run with the new list", s)
		}
	}
}
