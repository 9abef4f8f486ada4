package zookeeper

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// ensembleOf is one of n servers s0, s1, ...
func ensembleOf(n int) *ensemble {
	e := &ensemble{place: packaged, clients: &rolling.Clients{}}
	for i := range n {
		h := fmt.Sprint("s", i)
		e.servers = append(e.servers, member{host: h, id: i + 1, address: h, client: h + ":2181"})
	}
	return e
}

// answers are those of the servers in order, "-" for one that does not answer, ""
// for one without a quorum and "silent" for one that must not say.
func answers(e *ensemble, modes ...string) plan.Facts {
	f := plan.Facts{}
	for i, m := range modes {
		a := steps.TCPFact{Open: true, Answer: []byte("This ZooKeeper instance is not currently serving requests\n")}
		switch m {
		case "":
		case "-":
			a = steps.TCPFact{Error: "connection refused"}
		case "silent":
			a.Answer = []byte("srvr is not executed because it is not in the whitelist.\n")
		default:
			a.Answer = []byte("Mode: " + m + "\n")
		}
		f[srvr(e.servers[i].client).Key()] = a
	}
	return f
}

// A server is restarted only while the others can do without it, whatever
// happened since the plan was made.
func TestCanSpare(t *testing.T) {
	for _, c := range []struct {
		name  string
		modes []string // the first is asked for
		last  string   // what is told when it cannot be spared
	}{
		{"a follower of three", []string{"follower", "leader", "follower"}, ""},
		{"the leader of three", []string{"leader", "follower", "follower"}, ""},
		{"another one was lost since", []string{"follower", "leader", "-"}, "1 of the 2 others serve, but the quorum is 2"},
		{"another one lost the quorum", []string{"follower", "leader", ""}, "1 of the 2 others"},
		{"it does not serve itself", []string{"", "leader", "-"}, ""},
		{"the leader was lost since", []string{"", "-", ""}, "the election needs this server: 1 of the 2 others run"},
		{"the others can elect a leader", []string{"", "", ""}, ""},
		{"one of five lost", []string{"follower", "leader", "follower", "follower", "-"}, ""},
		{"two of five lost", []string{"follower", "leader", "follower", "-", "-"}, "2 of the 4 others serve, but the quorum is 3"},
		{"1 to 3: the ensemble of three does not run yet", []string{"standalone", "-", "-"}, ""},
		{"3 to 7: nor that of seven", []string{"follower", "leader", "follower", "-", "-", "-", "-"}, ""},
		{"one that leaves was elected since", []string{"follower", "follower", "follower"}, "none of the remaining servers leads"},
		{"none may say what it does", []string{"silent", "silent", "silent"}, ""},
		{"none may say, and one is away", []string{"silent", "silent", "-"}, "1 of the 2 others serve"},
	} {
		e := ensembleOf(len(c.modes))
		ok, last := e.canSpare(e.servers[0], answers(e, c.modes...))
		if ok != (c.last == "") || !strings.Contains(last, c.last) {
			t.Errorf("%s: %v, %q, want %q", c.name, ok, last, c.last)
		}
	}
}

func TestServiceLooksFirst(t *testing.T) {
	running := steps.ServiceFact{Loaded: true, Active: "active", Sub: "running", Enabled: "enabled", MainPID: 7}
	const looks = "wait for the other ZooKeeper servers to keep a quorum without s0, restart zookeeper"
	for _, c := range []struct {
		name    string
		size    int
		modes   []string
		service steps.ServiceFact
		changed []string
		want    string
	}{
		{"its file changes", 3, []string{"follower"}, running, []string{"zoo_cfg"}, looks},
		{"it leads", 3, []string{"leader"}, running, []string{"zoo_cfg"}, looks},
		{"it may not say", 3, []string{"silent"}, running, []string{"zoo_cfg"}, looks},
		{"nothing changes", 3, []string{"follower"}, running, nil, ""},
		{"it does not serve", 3, []string{""}, running, []string{"zoo_cfg"}, "restart zookeeper"},
		{"it serves alone", 3, []string{"standalone"}, running, []string{"zoo_cfg"}, "restart zookeeper"},
		{"two bear no loss", 2, []string{"leader"}, running, []string{"zoo_cfg"}, "restart zookeeper"},
		{"it is down", 3, []string{"-"}, steps.ServiceFact{Loaded: true, Active: "inactive", Enabled: "enabled"}, nil, "start zookeeper"},
	} {
		e := ensembleOf(c.size)
		s := daemon.Service{Name: "zookeeper", Enabled: linux.On(), Running: linux.On(),
			Role: voter{own: srvr(e.servers[0].client), spare: e.spare(e.servers[0])}}
		f := answers(e, c.modes...)
		f[steps.Service{Name: "zookeeper"}.Key()] = c.service
		var ops []string
		for _, o := range s.Diff(plan.Input{Facts: f, Changed: c.changed, Owned: &plan.Claim{}}).Ops {
			ops = append(ops, o.Describe())
		}
		if got := strings.Join(ops, ", "); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// A unit of systemd is refused where nothing would read it.
func TestServiceWithoutSystemd(t *testing.T) {
	for _, c := range []struct {
		sys  steps.SystemFact
		unit bool
		want string
	}{
		{steps.SystemFact{Init: "systemd", Packages: "apt"}, true, ""},
		{steps.SystemFact{Init: "upstart", Packages: "apt"}, false, ""},
		{steps.SystemFact{Init: "upstart", Packages: "apt"}, true, `package = "zookeeperd"`},
		{steps.SystemFact{Init: "sysv", Packages: "yum"}, true, `package = "mesosphere-zookeeper"`},
	} {
		e := ensembleOf(1)
		s := daemon.Service{Name: "zookeeper", Running: linux.On()}
		if c.unit {
			s.WithoutSystemd = withoutSystemd
		}
		f := answers(e, "standalone")
		f[steps.Service{Name: "zookeeper"}.Key()], f[steps.System{}.Key()] = steps.ServiceFact{Loaded: true, Active: "active"}, c.sys
		if got := s.Diff(plan.Input{Facts: f}).Problem(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%v, a unit: %v: %q, want %q", c.sys, c.unit, got, c.want)
		}
	}
}

// The whitelist of an ensemble that others set up may lack srvr. Its servers still restart one
// by one, and the answers of those that already have the new whitelist count.
func TestSilentEnsemble(t *testing.T) {
	e := ensembleOf(3)
	all := answers(e, "silent", "silent", "silent")
	var ms []plan.Member
	for _, s := range e.servers {
		q := srvr(s.client)
		f := plan.Facts{q.Key(): all[q.Key()]}
		ms = append(ms, plan.Member{Lane: s.host, Facts: f, Serving: e.serving(f), Changing: true})
	}
	if got := fmt.Sprint(order(e.members(ms), nil, 0)); got != "[[s0] [s1] [s2]]" {
		t.Errorf("they are restarted in the order %s", got)
	}
	for _, c := range []struct {
		modes []string
		want  bool
	}{
		{[]string{"follower", "silent", "silent"}, true},
		{[]string{"", "silent", "silent"}, false},
		{[]string{"follower", "leader", "silent"}, true},
		{[]string{"standalone", "leader", "silent"}, false},
	} {
		_, until := e.healthy(e.servers[0])
		if ok, last := until(answers(e, c.modes...)); ok != c.want {
			t.Errorf("%q: the first is well: %v (%s)", c.modes, ok, last)
		}
	}
}

// The gate of a server waits for the others that served before: one of them may take longer
// than the changed one to find the new leader.
func TestGateWaitsForOthers(t *testing.T) {
	for _, c := range []struct {
		before, after []string
		last          string
	}{
		{[]string{"follower", "leader", "follower"}, []string{"follower", "follower", "leader"}, ""},
		{[]string{"leader", "follower", "follower"}, []string{"follower", "leader", ""}, "on s2 the server runs without a quorum"},
		{[]string{"leader", "follower", "follower"}, []string{"follower", "leader", "-"}, ""},
		{[]string{"leader", "follower", ""}, []string{"follower", "leader", ""}, ""},
		{[]string{"leader", "follower", "silent"}, []string{"follower", "leader", "silent"}, ""},
		{[]string{"leader", "follower", "-"}, []string{"follower", "leader", ""}, ""},
	} {
		e := ensembleOf(len(c.before))
		lanes := map[string]plan.Facts{}
		before := answers(e, c.before...)
		for _, s := range e.servers {
			q := srvr(s.client)
			lanes[s.host] = plan.Facts{q.Key(): before[q.Key()]}
		}
		qs, until := e.healthy(e.servers[0])
		g := gate{own: srvr(e.servers[0].client), wait: steps.WaitFor{Queries: qs, Until: until},
			others: e.rejoined(e.servers[0]), ensemble: e}
		last := ""
		for _, op := range g.Diff(plan.Input{Facts: lanes["s0"], Lanes: lanes, Changed: []string{"service"}}).Ops {
			wait, f := op.(steps.WaitFor), plan.Facts{}
			for _, q := range wait.Queries {
				f[q.Key()] = answers(e, c.after...)[q.Key()]
			}
			if ok, why := wait.Until(f); !ok {
				last += why
			}
		}
		if last != c.last {
			t.Errorf("%q, then %q: it waits for %q, want %q", c.before, c.after, last, c.last)
		}
	}
}

// Servers that run, as many as could serve together, and none of which serves, are
// in an election.
func TestElecting(t *testing.T) {
	for _, c := range []struct {
		modes []string // of those that were reached
		of    int
		want  bool
	}{
		{[]string{"", "", ""}, 3, true},
		{[]string{"", "", "-"}, 3, true},
		{[]string{"", "-", "-"}, 3, false},
		{[]string{"", ""}, 3, true},
		{[]string{"leader", "follower", ""}, 3, false},
		{[]string{"", "", "leader"}, 3, false},
		{[]string{"-", "-", "-"}, 3, false},
		{[]string{"", ""}, 5, false},
		{[]string{"standalone"}, 1, false},
	} {
		e := ensembleOf(c.of)
		all := answers(e, c.modes...)
		var ms []plan.Member
		for i := range c.modes {
			q := srvr(e.servers[i].client)
			f := plan.Facts{q.Key(): all[q.Key()]}
			ms = append(ms, plan.Member{Lane: e.servers[i].host, Facts: f, Serving: e.serving(f)})
		}
		if got := e.electing(ms) != ""; got != c.want {
			t.Errorf("%q of %d: electing is %v", c.modes, c.of, got)
		}
	}
}

func TestRollbackDoesNotMoveData(t *testing.T) {
	v := voter{cfg: steps.File{Path: "/zoo.cfg"}, dirs: dataDirs("/data", "")}
	for cfg, moved := range map[string]bool{
		"":                                  false,
		"dataDir=/data/\n":                  false,
		"dataDir=/data\ndataLogDir=/data\n": false,
		"dataDir=/data\ndataLogDir=/logs\n": true,
		"dataDir=/old\n":                    true,
	} {
		facts := plan.Facts{v.cfg.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(cfg)}}
		past := plan.Snapshot{Noted: v.Note(plan.Input{Facts: facts})}
		if _, refused := v.Return(past); (refused != "") != moved {
			t.Errorf("%q: refused: %q", cfg, refused)
		}
		past.Alone = true
		if _, refused := v.Return(past); refused != "" {
			t.Errorf("%q: a failed member isn't restored: %s", cfg, refused)
		}
	}
}

func TestLeaderCountsItsFollowers(t *testing.T) {
	e := ensembleOf(3)
	for leader, want := range map[string]string{
		"zk_server_state\tleader\nzk_synced_followers\t2\n":          "",
		"zk_server_state\tleader\nzk_synced_followers\t1\n":          "the leader on s1 counts only 1 of 2 followers",
		"mntr is not executed because it is not in the whitelist.\n": "",
	} {
		f := answers(e, "follower", "leader", "follower")
		for i, text := range []string{"zk_server_state\tfollower\n", leader, "zk_server_state\tfollower\n"} {
			f[mntr(e.servers[i].client).Key()] = steps.TCPFact{Open: true, Answer: []byte(text)}
		}
		_, gate := e.healthy(e.servers[0])
		if ok, last := gate(f); ok != (want == "") || !ok && last != want {
			t.Errorf("%q: the gate says %v, %s", leader, ok, last)
		}
		if got := e.health(plan.Input{Lanes: map[string]plan.Facts{"s0": f}}.On("s0")).Why; got != want {
			t.Errorf("%q: the fault is %q", leader, got)
		}
	}
}
