//go:build acceptance

package acceptance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/lab"
)

// rollbackHCL are files besides a cluster: one that changes, one that is secret, and
// one that is made by the second rollout.
const rollbackHCL = `
file "notice" {
  on      = [%[1]s]
  path    = "/etc/notice"
  content = %[2]q
}

file "token" {
  on      = [%[1]s]
  path    = "/etc/token"
  content = sensitive(%[3]q)
}
%[4]s
`

// TestAcceptanceRollback takes the rollout of a new version, other flags and other
// files back on a cluster that runs tasks.
func TestAcceptanceRollback(t *testing.T) {
	inTurn(t)
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	all := append(slices.Clone(masters), agents...)
	s := newLab(t, "accback", javaBase, all...)
	f := newFleet(t, s, "1.10.0", masters, agents)
	f.rollout = "    max_unavailable = 1"
	declare := func(word, secret, more string) {
		f.write()
		write(t, f.dir, "files.cf.hcl", fmt.Sprintf(rollbackHCL, hostList(agents), word+"\n", secret, more))
	}
	const former, later = "former-secret-Kx7", "later-secret-Qm2"
	forward := func() {
		f.version, f.flags = "1.11.0", `executor_registration_timeout = "4mins", max_completed_executors_per_framework = "7"`
		declare("second", later, "file \"made\" {\n  on = [host.a1]\n  path = \"/etc/made\"\n  content = \"new\"\n}\n")
	}
	want(t, must(t, f.dir, 0, "apply", "-rollback", "-auto-approve").Stdout, "Nothing to roll back")
	declare("first", former, "")
	must(t, f.dir, 0, "apply", "-auto-approve")
	f.use(5, true)
	want(t, must(t, f.dir, 7, "plan", "-rollback").Stderr, "added this host to mesos.prod.agents", "use destroy")

	since, ids, before := len(f.tasks.Records()), f.ids(), map[string]string{}
	for _, h := range all {
		before[h] = replaceable(t, s, h)
	}
	same := func(what string) {
		t.Helper()
		f.settled()
		f.wantInService()
		f.lost(since)
		f.sameIDs(what, ids)
		for _, h := range all {
			if d := difference(before[h], replaceable(t, s, h)); d != "" {
				t.Errorf("%s: %s is another than before the rollout:\n%s", what, h, d)
			}
		}
	}

	forward()
	must(t, f.dir, 0, "apply", "-auto-approve")
	f.settled()
	shown := must(t, f.dir, 0, "plan", "-rollback", "-expand")
	want(t, shown.Stdout, "undo the rollout of fleet", "/etc/notice", "as before", `version\s+1\.11\.0[^\n]*1\.10\.0`, "drain", "mesos.prod.masters")
	for _, text := range []string{former, later} {
		if strings.Contains(shown.Stdout+shown.Stderr, text) {
			t.Errorf("a plan shows %s", text)
		}
	}
	secretsStay(t, s, agents, former)
	done := must(t, f.dir, 0, "apply", "-rollback", "-auto-approve")
	want(t, done.Stdout, "Rollback complete", "The last rollout was undone")
	same("rolled back")
	leader(t, s, masters...)
	want(t, must(t, f.dir, 0, "apply", "-rollback", "-auto-approve").Stdout, "Nothing to roll back")
	want(t, must(t, f.dir, 2, "plan", "-detailed-exitcode").Stdout, "/etc/made|file.made", `1\.10\.0[^\n]*1\.11\.0`)

	// The rollback is killed while it changes masters and then agents, and continued from
	// another workstation.
	must(t, f.dir, 0, "apply", "-auto-approve")
	f.settled()
	for _, point := range []string{"install mesos", "restart mesos-master", "drain ", "restart mesos-slave"} {
		f.elsewhere()
		forward()
		r, rest := f.followed([]string{"apply", "-rollback", "-auto-approve", "-json", "-lock-timeout=60s"}, func(_, what string) bool { return strings.HasPrefix(what, point) })
		r.cmd.Process.Kill()
		if code, text := finished(r, rest); code == 0 {
			t.Errorf("it was not killed at %s:\n%s", point, tail(text, 4000))
		}
	}
	f.elsewhere()
	forward()
	must(t, f.dir, 0, "apply", "-rollback", "-auto-approve", "-lock-timeout=60s")
	same("killed and rolled back")

	// A rollback doesn't overwrite what somebody has changed since.
	must(t, f.dir, 0, "apply", "-auto-approve")
	f.settled()
	on(t, s, "a2", "echo by hand >>/etc/notice")
	want(t, must(t, f.dir, 7, "apply", "-rollback", "-auto-approve").Stderr, "Somebody else changed /etc/notice since the last rollout", "a2")
	losesTasks(f)
	f.stop()
	must(t, f.dir, 0, "destroy", "-auto-approve")
	for _, h := range all {
		if out := on(t, s, h, "ls -d /var/lib/clusterform /etc/notice /etc/token /etc/made 2>/dev/null || :"); out != "" {
			t.Errorf("left on %s: %s", h, out)
		}
	}
}

// losesTasks plans a change that containers don't survive, while no master can move the tasks.
func losesTasks(f *fleet) {
	t := f.t
	for _, h := range f.masters {
		on(t, f.lab, h, "systemctl stop mesos-master")
	}
	running := 0
	eventually(t, "agents to miss their masters", func() bool {
		running = 0
		for _, h := range f.agents {
			m := map[string]float64{}
			if err := fetch("http://"+address(t, f.lab, h)+":5051/metrics/snapshot", &m); err != nil || m["slave/registered"] != 0 {
				return false
			}
			running += int(m["slave/tasks_running"])
		}
		return true
	})
	isolators, rollout := f.isolators, f.rollout
	f.isolators = `"posix/cpu"`
	f.write()
	r := must(t, f.dir, 7, "plan")
	want(t, r.Stderr, "Tasks would be lost", `would end [1-9][0-9]* tasks? instead of moving them`, `posix/mem, which is\s+removed`, "-allow=kills", `allow_kills = true in the\s+rollout\s+block`)
	want(t, must(t, f.dir, 0, "plan", "-allow=kills").Stdout, fmt.Sprintf(`highest risk: kills %d tasks`, running))
	f.rollout += "\n    allow_kills = true"
	f.write()
	must(t, f.dir, 0, "plan")
	f.isolators, f.rollout = isolators, rollout
	f.write()
	for _, h := range f.masters {
		on(t, f.lab, h, "systemctl start mesos-master")
	}
	var addresses []string
	for _, h := range f.masters {
		addresses = append(addresses, address(t, f.lab, h))
	}
	eventually(t, "masters with a leader", func() bool { _, _, up, elected := sample(addresses); return up == len(f.masters) && elected == 1 })
	f.settled()
	f.wantInService()
}

// replaceable is what a rollout replaces on a host: files with their content, package
// versions, units, and the flags of what runs.
func replaceable(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	return on(t, s, host, `find /etc/mesos* /etc/default/mesos* /etc/zookeeper/ /etc/notice /etc/token /etc/made -type f -printf '%p %m %u %g ' -exec sha256sum {} \; 2>/dev/null | sort
dpkg-query -W -f '${Package} ${Version}\n' mesos zookeeper
for u in mesos-master mesos-slave zookeeper; do echo $u $(systemctl is-enabled $u 2>/dev/null) $(systemctl is-active $u); done
for p in $(pidof mesos-master mesos-slave mesos-agent); do tr '\000' '\n' </proc/$p/cmdline | sort; done
cat /var/lib/clusterform/fleet/window 2>/dev/null || :`)
}

// secretsStay fails unless the former secret is only in a backup that root alone can read.
func secretsStay(t *testing.T, s *lab.State, hosts []string, secret string) {
	t.Helper()
	for _, h := range hosts {
		files := strings.Fields(on(t, s, h, "grep -rlF "+secret+" /var/lib/clusterform /etc 2>/dev/null || :"))
		if len(files) != 1 || !strings.HasPrefix(files[0], "/var/lib/clusterform/fleet/backup/") {
			t.Errorf("%s: the former secret is in %v", h, files)
			continue
		}
		want(t, on(t, s, h, "stat -c '%a %U' "+files[0]+" $(dirname "+files[0]+")"), `^600 root\n700 root`)
	}
}
