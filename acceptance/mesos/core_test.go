//go:build acceptance

package mesos

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceCore takes three ZooKeeper servers with masters and three agents
// through their life, on the configuration of the quickstart.
func TestAcceptanceCore(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	masters := []string{"m1", "m2", "m3"}
	agents := []string{"a1", "a2", "a3"}
	s := suite.NewLab(t, "acccore", suite.JavaBase, "m1", "m2", "m3", "a1", "a2", "a3", "a4")
	all := append(slices.Clone(masters), "a1", "a2", "a3", "a4")
	bare := map[string]string{}
	for _, h := range all {
		bare[h] = suite.Snapshot(t, s, h, false)
	}
	d := quickstart(t, s, masters, agents)

	suite.Must(t, d, 2, "plan", "-detailed-exitcode")
	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, r.Stdout, "leader", "5050")
	first := mesostest.Leader(t, s, masters...)
	before := mesostest.WantAgents(t, s, first, agents...)
	for _, h := range masters {
		suite.Want(t, suite.On(t, s, h, "systemctl is-enabled mesos-master; systemctl is-enabled mesos-slave || :"), "^enabled\n(disabled|masked)")
	}

	t.Run("again", func(t *testing.T) {
		exact := map[string]string{}
		for _, h := range []string{"m1", "m2", "m3", "a1"} {
			exact[h] = suite.Snapshot(t, s, h, true)
		}
		was := mesostest.PIDs(t, s, append(masters, agents...)...)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Must(t, d, 0, "drift")
		if now := mesostest.PIDs(t, s, append(masters, agents...)...); now != was {
			t.Errorf("processes were restarted:\n%sbecame\n%s", was, now)
		}
		for h, b := range exact {
			if diff := suite.Difference(suite.WithoutDaemonData(b), suite.WithoutDaemonData(suite.Snapshot(t, s, h, true))); diff != "" {
				t.Errorf("an apply with nothing to do changed %s:\n%s", h, diff)
			}
		}
	})

	t.Run("drift is named and repaired", func(t *testing.T) {
		suite.On(t, s, "m2", "echo 1 >/etc/mesos-master/quorum")
		suite.On(t, s, "m3", "echo 2 >/etc/mesos-master/quorum.dpkg-dist")
		suite.On(t, s, "a1", "systemctl stop mesos-slave")
		suite.On(t, s, "m1", "systemctl enable mesos-slave 2>&1; sed -i s/tickTime=2000/tickTime=3000/ /etc/zookeeper/conf/zoo.cfg")
		r := suite.Must(t, d, 2, "drift", "-json")
		wantSame(t, "drift", changed(suite.Events(t, r.Stdout), "resource_drift"), []string{
			`mesos.prod.agent["a1"].service on a1`,
			`mesos.prod.master["m1"].no_agent on m1`,
			`mesos.prod.master["m2"].flags on m2`,
			`mesos.prod.master["m3"].flags on m3`,
			// The server may have read the edited file, so apply restarts it.
			`zookeeper.main.server["m1"].service on m1`,
			`zookeeper.main.server["m1"].zoo_cfg on m1`,
		})
		r = suite.Must(t, d, 2, "drift")
		suite.Want(t, r.Stdout, `quorum\.dpkg-dist`, `-tickTime=3000`, `\+tickTime=2000`)
		w := watch(t, s, masters...)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		w.check(t)
		suite.Must(t, d, 0, "drift")
		suite.Want(t, suite.On(t, s, "m2", "cat /etc/mesos-master/quorum"), "^2\n$")
		suite.Want(t, suite.On(t, s, "m3", "ls /etc/mesos-master/quorum.dpkg-dist 2>&1 || :"), "No such file")
		suite.Want(t, suite.On(t, s, "m1", "systemctl is-enabled mesos-slave || :"), "^(disabled|masked)")
		after := mesostest.WantAgents(t, s, mesostest.Leader(t, s, masters...), agents...)
		for h, a := range before {
			if after[h].ID != a.ID {
				t.Errorf("the agent of %s came back as another one: %s became %s", h, a.ID, after[h].ID)
			}
		}
	})

	t.Run("a flag of the masters goes round, leader last", func(t *testing.T) {
		leads := mesostest.Leader(t, s, masters...)
		suite.Edit(t, d, "main.cf.hcl", "  masters {\n    hosts = host.m\n", "  masters {\n    hosts = host.m\n    flags = { agent_ping_timeout = \"20secs\" }\n")
		was := mesostest.PIDs(t, s, masters...)
		w := watch(t, s, masters...)
		r := suite.Must(t, d, 0, "apply", "-auto-approve", "-json")
		w.check(t)
		var order []string
		for _, l := range suite.Events(t, r.Stdout) {
			if l.Type == "apply_start" && strings.Contains(l.Hook.Resource.Addr, ".service") {
				order = append(order, l.Hook.Resource.Host)
			}
		}
		if len(order) != 3 || order[2] != leads {
			t.Errorf("restarted in the order %v, and %s led", order, leads)
		}
		if now := mesostest.PIDs(t, s, masters...); now == was {
			t.Errorf("no master was restarted: %s", now)
		}
		mesostest.WantAgents(t, s, mesostest.Leader(t, s, masters...), agents...)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("weights follow the leader", func(t *testing.T) {
		weightsFollowTheLeader(t, s, d, masters)
		settled(t, s, masters...)
	})

	t.Run("a lost master counts", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", `"20secs"`, `"25secs"`)()
		defer suite.Edit(t, d, "hosts.cf.hcl", "  sudo        = true\n", "  sudo        = true\n  connect_timeout = \"2s\"\n")()
		lost := masters[(slices.Index(masters, mesostest.Leader(t, s, masters...))+1)%3]
		if err := lab.Plug(t.Context(), s, lost, false); err != nil {
			t.Fatal(err)
		}
		r := d.Run(t.Context(), "plan", "-allow-unreachable")
		if err := lab.Plug(t.Context(), s, lost, true); err != nil {
			t.Fatal(err)
		}
		if r.Code != 7 {
			t.Errorf("want exit status 7: %s", r)
		}
		suite.Want(t, r.Stderr, "Rollout would break a group", `mesos\.prod\.masters`, "quorum needs 2")
		settled(t, s, masters...)
	})

	t.Run("what masters keep is changed without the first one's host", func(t *testing.T) {
		defer suite.Edit(t, d, "hosts.cf.hcl", "  sudo        = true\n", "  sudo        = true\n  connect_timeout = \"2s\"\n")()
		suite.Edit(t, d, "main.cf.hcl", "  masters {\n", "  role \"night\" { weight = 2 }\n\n  masters {\n")
		if err := lab.Plug(t.Context(), s, "m1", false); err != nil {
			t.Fatal(err)
		}
		r := d.Run(t.Context(), "apply", "-auto-approve", "-allow-unreachable")
		if err := lab.Plug(t.Context(), s, "m1", true); err != nil {
			t.Fatal(err)
		}
		if r.Code != 0 {
			t.Fatalf("want exit status 0: %s", r)
		}
		suite.Want(t, r.Stdout, `mesos\.prod\.role\["night"\]\.weight on m2`)
		settled(t, s, masters...)
		weights := "curl -s http://" + suite.Address(t, s, mesostest.Leader(t, s, masters...)) + ":5050/weights"
		suite.Want(t, suite.On(t, s, "m2", weights), `"night"`)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, suite.On(t, s, "m2", weights), `"night"`)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("a wrong quorum is refused", func(t *testing.T) {
		back := suite.Edit(t, d, "main.cf.hcl", "    flags = { agent_ping", "    quorum = 1\n    flags = { agent_ping")
		defer back()
		r := suite.Must(t, d, 1, "validate")
		suite.Want(t, r.Stderr, `Error: Quorum doesn't match the number of masters`, `on main\.cf\.hcl line \d+, in mesos "prod", in masters:`,
			`quorum = 1\n +\^`, `Three masters need a quorum of 2: with 1, two masters that can't reach each other would both write the log, and the registry would be lost\.`,
			`Set quorum = 2, or remove it: the default is right\.`)
	})

	suite.RunIfLong(t, "attributes of agents that have registered", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", `rack = "r1"`, `rack = "r2"`)
		back := suite.Edit(t, d, "main.cf.hcl", `rack = "r2" }`, `rack = "r2" }`+"\n    on_incompatible = \"refuse\"")
		r := suite.Must(t, d, 7, "plan")
		suite.Want(t, r.Stderr+r.Stdout, "would fail to start", "attribute rack changes from r1 to r2", `on_incompatible = "replace"`, `main\.cf\.hcl`)
		back()
		w := watch(t, s, masters...)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		w.check(t)
		after := mesostest.WantAgents(t, s, mesostest.Leader(t, s, masters...), agents...)
		for h, a := range after {
			if a.Attributes["rack"] != "r2" || a.ID == before[h].ID {
				t.Errorf("the agent of %s is not a new one with the new attribute: %+v", h, a)
			}
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("an agent comes and goes", func(t *testing.T) {
		was := mesostest.PIDs(t, s, append(masters, agents...)...)
		members(t, d, s, masters, append(agents, "a4"))
		suite.Must(t, d, 0, "apply", "-auto-approve")
		mesostest.WantAgents(t, s, mesostest.Leader(t, s, masters...), "a1", "a2", "a3", "a4")
		if now := mesostest.PIDs(t, s, append(masters, agents...)...); now != was {
			t.Errorf("adding an agent restarted others:\n%sbecame\n%s", was, now)
		}
		members(t, d, s, masters, agents)
		r := suite.Must(t, d, 2, "plan", "-detailed-exitcode", "-json")
		// A busy host may give a resource that stays a note.
		onlyNotes := func(l suite.Event) bool { return l.Change.Action == "noop" }
		removals := changed(slices.DeleteFunc(suite.Events(t, r.Stdout), onlyNotes), "planned_change")
		if len(removals) == 0 || slices.ContainsFunc(removals, func(s string) bool { return !strings.HasSuffix(s, " on a4") }) {
			t.Errorf("removals on a4 alone are wanted: %v", removals)
		}
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		suite.WantGone(t, bare["a4"], suite.Snapshot(t, s, "a4", false), "a4")
		if now := mesostest.PIDs(t, s, append(masters, agents...)...); now != was {
			t.Errorf("removing an agent restarted others:\n%sbecame\n%s", was, now)
		}
	})

	t.Run("destroy", func(t *testing.T) {
		suite.Must(t, d, 0, "destroy", "-auto-approve")
		for _, h := range append(masters, agents...) {
			suite.WantGone(t, bare[h], suite.Snapshot(t, s, h, false), h)
			if left := suite.On(t, s, h, "pgrep -a 'java|mesos' || :"); left != "" {
				t.Errorf("processes are left on %s:\n%s", h, left)
			}
		}
	})
}

// settled waits until all servers and masters are back.
func settled(t *testing.T, s *lab.State, masters ...string) {
	t.Helper()
	var addresses []string
	for _, h := range masters {
		addresses = append(addresses, suite.Address(t, s, h))
	}
	for limit := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
		_, serving, up, elected := mesostest.SampleQuorum(addresses)
		if serving == len(masters) && up == len(masters) && elected == 1 {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("after a minute %d servers serve, %d masters run, %d lead", serving, up, elected)
		}
	}
}
