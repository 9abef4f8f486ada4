//go:build acceptance

package acceptance

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceCore takes three ZooKeeper servers with masters and three agents
// through their life, on the configuration of the quickstart.
func TestAcceptanceCore(t *testing.T) {
	inTurn(t)
	masters := []string{"m1", "m2", "m3"}
	agents := []string{"a1", "a2", "a3"}
	s := newLab(t, "acccore", javaBase, "m1", "m2", "m3", "a1", "a2", "a3", "a4")
	all := append(slices.Clone(masters), "a1", "a2", "a3", "a4")
	bare := map[string]string{}
	for _, h := range all {
		bare[h] = snapshot(t, s, h, false)
	}
	d := quickstart(t, s, masters, agents)

	must(t, d, 2, "plan", "-detailed-exitcode")
	r := must(t, d, 0, "apply", "-auto-approve")
	want(t, r.Stdout, "leader", "5050")
	first := leader(t, s, masters...)
	before := wantAgents(t, s, first, agents...)
	for _, h := range masters {
		want(t, on(t, s, h, "systemctl is-enabled mesos-master; systemctl is-enabled mesos-slave || :"), "^enabled\n(disabled|masked)")
	}

	t.Run("again", func(t *testing.T) {
		exact := map[string]string{}
		for _, h := range []string{"m1", "m2", "m3", "a1"} {
			exact[h] = snapshot(t, s, h, true)
		}
		was := pids(t, s, append(masters, agents...)...)
		must(t, d, 0, "plan", "-detailed-exitcode")
		must(t, d, 0, "apply", "-auto-approve")
		must(t, d, 0, "drift")
		if now := pids(t, s, append(masters, agents...)...); now != was {
			t.Errorf("processes were restarted:\n%sbecame\n%s", was, now)
		}
		for h, b := range exact {
			if diff := difference(steady(b), steady(snapshot(t, s, h, true))); diff != "" {
				t.Errorf("an apply with nothing to do changed %s:\n%s", h, diff)
			}
		}
	})

	t.Run("drift is named and repaired", func(t *testing.T) {
		on(t, s, "m2", "echo 1 >/etc/mesos-master/quorum")
		on(t, s, "m3", "echo 2 >/etc/mesos-master/quorum.dpkg-dist")
		on(t, s, "a1", "systemctl stop mesos-slave")
		on(t, s, "m1", "systemctl enable mesos-slave 2>&1; sed -i s/tickTime=2000/tickTime=3000/ /etc/zookeeper/conf/zoo.cfg")
		r := must(t, d, 2, "drift", "-json")
		wantSame(t, "drift", changed(lines(t, r.Stdout), "resource_drift"), []string{
			`mesos.prod.agent["a1"].service on a1`,
			`mesos.prod.master["m1"].no_agent on m1`,
			`mesos.prod.master["m2"].flags on m2`,
			`mesos.prod.master["m3"].flags on m3`,
			// The server may have read the edited file, so apply restarts it.
			`zookeeper.main.server["m1"].service on m1`,
			`zookeeper.main.server["m1"].zoo_cfg on m1`,
		})
		r = must(t, d, 2, "drift")
		want(t, r.Stdout, `quorum\.dpkg-dist`, `-tickTime=3000`, `\+tickTime=2000`)
		w := watch(t, s, masters...)
		must(t, d, 0, "apply", "-auto-approve")
		w.check(t)
		must(t, d, 0, "drift")
		want(t, on(t, s, "m2", "cat /etc/mesos-master/quorum"), "^2\n$")
		want(t, on(t, s, "m3", "ls /etc/mesos-master/quorum.dpkg-dist 2>&1 || :"), "No such file")
		want(t, on(t, s, "m1", "systemctl is-enabled mesos-slave || :"), "^(disabled|masked)")
		after := wantAgents(t, s, leader(t, s, masters...), agents...)
		for h, a := range before {
			if after[h].ID != a.ID {
				t.Errorf("the agent of %s came back as another one: %s became %s", h, a.ID, after[h].ID)
			}
		}
	})

	t.Run("a flag of the masters goes round, leader last", func(t *testing.T) {
		leads := leader(t, s, masters...)
		edit(t, d, "main.cf.hcl", "  masters {\n    hosts = host.m\n", "  masters {\n    hosts = host.m\n    flags = { agent_ping_timeout = \"20secs\" }\n")
		was := pids(t, s, masters...)
		w := watch(t, s, masters...)
		r := must(t, d, 0, "apply", "-auto-approve", "-json")
		w.check(t)
		var order []string
		for _, l := range lines(t, r.Stdout) {
			if l.Type == "apply_start" && strings.Contains(l.Hook.Resource.Addr, ".service") {
				order = append(order, l.Hook.Resource.Host)
			}
		}
		if len(order) != 3 || order[2] != leads {
			t.Errorf("restarted in the order %v, and %s led", order, leads)
		}
		if now := pids(t, s, masters...); now == was {
			t.Errorf("no master was restarted: %s", now)
		}
		wantAgents(t, s, leader(t, s, masters...), agents...)
		must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("a lost master counts", func(t *testing.T) {
		defer edit(t, d, "main.cf.hcl", `"20secs"`, `"25secs"`)()
		defer edit(t, d, "hosts.cf.hcl", "  sudo        = true\n", "  sudo        = true\n  connect_timeout = \"2s\"\n")()
		lost := masters[(slices.Index(masters, leader(t, s, masters...))+1)%3]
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
		want(t, r.Stderr, "Rollout would break a group", `mesos\.prod\.masters`, "quorum needs 2")
		settled(t, s, masters...)
	})

	t.Run("what masters keep is changed without the first one's host", func(t *testing.T) {
		defer edit(t, d, "hosts.cf.hcl", "  sudo        = true\n", "  sudo        = true\n  connect_timeout = \"2s\"\n")()
		edit(t, d, "main.cf.hcl", "  masters {\n", "  role \"night\" { weight = 2 }\n\n  masters {\n")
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
		want(t, r.Stdout, `mesos\.prod\.role\["night"\]\.weight on m2`)
		settled(t, s, masters...)
		weights := "curl -s http://" + address(t, s, leader(t, s, masters...)) + ":5050/weights"
		want(t, on(t, s, "m2", weights), `"night"`)
		must(t, d, 0, "apply", "-auto-approve")
		want(t, on(t, s, "m2", weights), `"night"`)
		must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("a wrong quorum is refused", func(t *testing.T) {
		back := edit(t, d, "main.cf.hcl", "    flags = { agent_ping", "    quorum = 1\n    flags = { agent_ping")
		defer back()
		r := must(t, d, 1, "validate")
		want(t, r.Stderr, `Error: Quorum doesn't match the number of masters`, `on main\.cf\.hcl line \d+, in mesos "prod", in masters:`,
			`quorum = 1\n +\^`, `Three masters need a quorum of 2: with 1, two masters that can't reach each other would both write the log, and the registry would be lost\.`,
			`Set quorum = 2, or remove it: the default is right\.`)
	})

	t.Run("attributes of agents that have registered", func(t *testing.T) {
		edit(t, d, "main.cf.hcl", `rack = "r1"`, `rack = "r2"`)
		back := edit(t, d, "main.cf.hcl", `rack = "r2" }`, `rack = "r2" }`+"\n    on_incompatible = \"refuse\"")
		r := must(t, d, 7, "plan")
		want(t, r.Stderr+r.Stdout, "would fail to start", "attribute rack changes from r1 to r2", `on_incompatible = "replace"`, `main\.cf\.hcl`)
		back()
		w := watch(t, s, masters...)
		must(t, d, 0, "apply", "-auto-approve")
		w.check(t)
		after := wantAgents(t, s, leader(t, s, masters...), agents...)
		for h, a := range after {
			if a.Attributes["rack"] != "r2" || a.ID == before[h].ID {
				t.Errorf("the agent of %s is not a new one with the new attribute: %+v", h, a)
			}
		}
		must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("an agent comes and goes", func(t *testing.T) {
		was := pids(t, s, append(masters, agents...)...)
		members(t, d, s, masters, append(agents, "a4"))
		must(t, d, 0, "apply", "-auto-approve")
		wantAgents(t, s, leader(t, s, masters...), "a1", "a2", "a3", "a4")
		if now := pids(t, s, append(masters, agents...)...); now != was {
			t.Errorf("adding an agent restarted others:\n%sbecame\n%s", was, now)
		}
		members(t, d, s, masters, agents)
		r := must(t, d, 2, "plan", "-detailed-exitcode", "-json")
		// A busy host may give a resource that stays a note.
		onlyNotes := func(l line) bool { return l.Change.Action == "noop" }
		removals := changed(slices.DeleteFunc(lines(t, r.Stdout), onlyNotes), "planned_change")
		if len(removals) == 0 || slices.ContainsFunc(removals, func(s string) bool { return !strings.HasSuffix(s, " on a4") }) {
			t.Errorf("removals on a4 alone are wanted: %v", removals)
		}
		must(t, d, 0, "apply", "-auto-approve")
		must(t, d, 0, "plan", "-detailed-exitcode")
		wantGone(t, bare["a4"], snapshot(t, s, "a4", false), "a4")
		if now := pids(t, s, append(masters, agents...)...); now != was {
			t.Errorf("removing an agent restarted others:\n%sbecame\n%s", was, now)
		}
	})

	t.Run("destroy", func(t *testing.T) {
		must(t, d, 0, "destroy", "-auto-approve")
		for _, h := range append(masters, agents...) {
			wantGone(t, bare[h], snapshot(t, s, h, false), h)
			if left := on(t, s, h, "pgrep -a 'java|mesos' || :"); left != "" {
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
		addresses = append(addresses, address(t, s, h))
	}
	for limit := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
		_, serving, up, elected := sample(addresses)
		if serving == len(masters) && up == len(masters) && elected == 1 {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("after a minute %d servers serve, %d masters run, %d lead", serving, up, elected)
		}
	}
}

// steady removes from a snapshot what ZooKeeper, masters and agents write themselves.
func steady(snapshot string) string {
	var out []string
	for l := range strings.Lines(snapshot) {
		if !strings.HasPrefix(l, "/var/lib/zookeeper/") && !strings.HasPrefix(l, "/var/lib/mesos/") {
			out = append(out, strings.TrimSuffix(l, "\n"))
		}
	}
	return strings.Join(out, "\n")
}

// owned removes Java's certificates from a snapshot: its package writes them late, when the
// next package is installed.
func owned(snapshot string) string {
	var out []string
	for l := range strings.Lines(snapshot) {
		if !strings.HasPrefix(l, "/var/lib/ca-certificates-java/") && !strings.HasPrefix(l, "/etc/ssl/certs/") {
			out = append(out, strings.TrimSuffix(l, "\n"))
		}
	}
	return strings.Join(out, "\n")
}

// wantGone fails when a host does not look as it did before clusterform came.
func wantGone(t *testing.T, before, after, host string) {
	t.Helper()
	if diff := difference(owned(before), owned(after)); diff != "" {
		t.Errorf("traces are left on %s:\n%s", host, diff[:min(len(diff), 4000)])
	}
}
