//go:build acceptance

package rollouts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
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
	suite.AskForResources(t)
	suite.InTurn(t)
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	all := append(slices.Clone(masters), agents...)
	s := suite.NewLab(t, "accback", suite.JavaBase, all...)
	f := newFleet(t, s, "1.10.0", masters, agents)
	f.rollout = "    max_unavailable = 1"
	declare := func(word, secret, more string) {
		f.write()
		suite.Write(t, f.dir, "files.cf.hcl", fmt.Sprintf(rollbackHCL, hostList(agents), word+"\n", secret, more))
	}
	const former, later = "former-secret-Kx7", "later-secret-Qm2"
	// A real Mesos has only one version, so only its agents change.
	version, upgrade, undone := f.version, "", []string{"drain"}
	points := []string{"drain ", "restart mesos-slave"}
	if version == "1.10.0" {
		version, upgrade = "1.11.0", `1\.10\.0[^\n]*1\.11\.0`
		undone = append(undone, `version\s+1\.11\.0[^\n]*1\.10\.0`, "mesos.prod.masters")
		points = slices.Insert(points, 0, "install mesos", "restart mesos-master")
	}
	forward := func() {
		f.version = version
		f.flags = `executor_registration_timeout = "4mins", max_completed_executors_per_framework = "7"`
		declare("second", later, "file \"made\" {\n  on = [host.a1]\n  path = \"/etc/made\"\n  content = \"new\"\n}\n")
	}
	suite.Want(t, suite.Must(t, f.dir, 0, "apply", "-rollback", "-auto-approve").Stdout, "Nothing to roll back")
	declare("first", former, "")
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.use(5, true)
	suite.Want(t, suite.Must(t, f.dir, 7, "plan", "-rollback").Stderr, "added this host to mesos.prod.agents", "use destroy")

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
			if d := suite.Difference(before[h], replaceable(t, s, h)); d != "" {
				t.Errorf("%s: %s is another than before the rollout:\n%s", what, h, d)
			}
		}
	}

	forward()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.settled()
	shown := suite.Must(t, f.dir, 0, "plan", "-rollback", "-expand")
	suite.Want(t, shown.Stdout, "undo the rollout of fleet", "/etc/notice", `/etc/token +\(sensitive, differs\)`)
	suite.Want(t, shown.Stdout, undone...)
	for _, text := range []string{former, later} {
		if strings.Contains(shown.Stdout+shown.Stderr, text) {
			t.Errorf("a plan shows %s", text)
		}
	}
	secretsStay(t, s, agents, former)

	// The rollback is killed while it changes masters and then agents, and continued from
	// another workstation.
	for _, point := range points {
		f.elsewhere()
		forward()
		r, rest := f.followed([]string{"apply", "-rollback", "-auto-approve", "-json", "-lock-timeout=60s"}, func(_, what string) bool { return strings.HasPrefix(what, point) })
		r.Cmd.Process.Kill()
		if code, text := finished(r, rest); code == 0 {
			t.Errorf("it was not killed at %s:\n%s", point, tail(text, 4000))
		}
	}
	f.elsewhere()
	forward()
	done := suite.Must(t, f.dir, 0, "apply", "-rollback", "-auto-approve", "-lock-timeout=60s")
	suite.Want(t, done.Stdout, "Rollback complete", "The last rollout was undone")
	same("killed and rolled back")
	mesostest.Leader(t, s, masters...)
	suite.Want(t, suite.Must(t, f.dir, 0, "apply", "-rollback", "-auto-approve").Stdout, "Nothing to roll back")
	suite.Want(t, suite.Must(t, f.dir, 2, "plan", "-detailed-exitcode").Stdout, "/etc/made|file.made", upgrade)

	if sample.Long() { // these also run in memory
		suite.Must(t, f.dir, 0, "apply", "-auto-approve")
		f.settled()
		suite.Must(t, f.dir, 0, "apply", "-rollback", "-auto-approve")
		same("rolled back")

		// A rollback doesn't overwrite what somebody has changed since.
		suite.Must(t, f.dir, 0, "apply", "-auto-approve")
		f.settled()
		suite.On(t, s, "a2", "echo by hand >>/etc/notice")
		suite.Want(t, suite.Must(t, f.dir, 7, "apply", "-rollback", "-auto-approve").Stderr,
			"Somebody else changed /etc/notice since the last rollout", "a2")
		losesTasks(f)
	}
	f.stop()
	suite.Must(t, f.dir, 0, "destroy", "-auto-approve")
	for _, h := range all {
		if out := suite.On(t, s, h, "ls -d /var/lib/clusterform /etc/notice /etc/token /etc/made 2>/dev/null || :"); out != "" {
			t.Errorf("left on %s: %s", h, out)
		}
	}
}

// losesTasks plans a change that containers don't survive, while no master can move the tasks.
func losesTasks(f *fleet) {
	t := f.t
	for _, h := range f.masters {
		suite.On(t, f.lab, h, "systemctl stop mesos-master")
	}
	running := 0
	suite.Eventually(t, "agents to miss their masters", func() bool {
		running = 0
		for _, h := range f.agents {
			m := map[string]float64{}
			if err := mesostest.GetJSON("http://"+suite.Address(t, f.lab, h)+":5051/metrics/snapshot", &m); err != nil || m["slave/registered"] != 0 {
				return false
			}
			running += int(m["slave/tasks_running"])
		}
		return true
	})
	isolators, rollout := f.isolators, f.rollout
	f.isolators = `"posix/cpu"`
	f.write()
	r := suite.Must(t, f.dir, 7, "plan")
	suite.Want(t, r.Stderr, "Tasks would be lost", `would end [1-9][0-9]* tasks? instead of moving them`, `posix/mem, which is\s+removed`, "-allow=kills", `allow_kills = true in the\s+rollout\s+block`)
	suite.Want(t, suite.Must(t, f.dir, 0, "plan", "-allow=kills").Stdout, fmt.Sprintf(`highest risk: kills %d tasks`, running))
	f.rollout += "\n    allow_kills = true"
	f.write()
	suite.Must(t, f.dir, 0, "plan")
	f.isolators, f.rollout = isolators, rollout
	f.write()
	for _, h := range f.masters {
		suite.On(t, f.lab, h, "systemctl start mesos-master")
	}
	var addresses []string
	for _, h := range f.masters {
		addresses = append(addresses, suite.Address(t, f.lab, h))
	}
	suite.Eventually(t, "masters with a leader", func() bool {
		_, _, up, elected := mesostest.SampleQuorum(addresses)
		return up == len(f.masters) && elected == 1
	})
	f.settled()
	f.wantInService()
}

// replaceable is what a rollout replaces on a host: files with their content, package
// versions, units, and the flags of what runs.
func replaceable(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	return suite.On(t, s, host, `find /etc/mesos* /etc/default/mesos* /etc/zookeeper/ /etc/notice /etc/token /etc/made -type f -printf '%p %m %u %g ' -exec sha256sum {} \; 2>/dev/null | sort
dpkg-query -W -f '${Package} ${Version}\n' mesos zookeeper
for u in mesos-master mesos-slave zookeeper; do echo $u $(systemctl is-enabled $u 2>/dev/null) $(systemctl is-active $u); done
for p in $(pidof mesos-master mesos-slave mesos-agent); do tr '\000' '\n' </proc/$p/cmdline | sort; done
cat /var/lib/clusterform/fleet/window 2>/dev/null || :`)
}

// secretsStay fails unless the former secret is only in a backup that root alone can read.
func secretsStay(t *testing.T, s *lab.State, hosts []string, secret string) {
	t.Helper()
	for _, h := range hosts {
		files := strings.Fields(suite.On(t, s, h, "grep -rlF "+secret+" /var/lib/clusterform /etc 2>/dev/null || :"))
		if len(files) != 1 || !strings.HasPrefix(files[0], "/var/lib/clusterform/fleet/backup/") {
			t.Errorf("%s: the former secret is in %v", h, files)
			continue
		}
		suite.Want(t, suite.On(t, s, h, "stat -c '%a %U' "+files[0]+" $(dirname "+files[0]+")"), `^600 root\n700 root`)
	}
}
