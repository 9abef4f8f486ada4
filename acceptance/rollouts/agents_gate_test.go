//go:build acceptance

package rollouts

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
)

// TestAcceptanceAgentGates changes an agent whose tasks have failed, whose framework is
// disconnected or quits, that runs with other resources than it registered with, and whose program
// is broken.
func TestAcceptanceAgentGates(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accgate", suite.JavaBase, "m1", "a1")
	f := newFleet(t, s, mesostest.Version, []string{"m1"}, []string{"a1"})
	const inPlace, drained = "    drain = \"needed\"", ""
	start := func(c workload.Config) *workload.Workload {
		c.Masters, c.Dial = []string{"http://" + suite.Address(t, s, "m1") + ":5050"}, eitherWay
		return workload.Start(c)
	}
	restart := func(timeout string) {
		f.flags = `executor_registration_timeout = "` + timeout + `"`
		f.write()
	}
	f.rollout = inPlace
	f.write()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")

	// The agent has no tasks left, but after a restart its counters still include the failed
	// ones.
	failing := start(workload.Config{Name: "failing", Tasks: 4, Command: "exit 1"})
	suite.Eventually(t, "tasks to fail", func() bool {
		n := 0
		for _, r := range failing.Records() {
			if r.State == "TASK_FAILED" {
				n++
			}
		}
		return n >= 8
	})
	if err := failing.Stop(); err != nil {
		t.Fatal(err)
	}
	ids := f.ids()
	restart("4mins")
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.sameIDs("empty", ids)

	// The agent runs with more resources than it registered with, as long as the policy allows
	// it.
	f.use(2, false)
	since, processes := len(f.tasks.Records()), f.processes("a1")
	resources := func(cpus, policy string) {
		f.flags = `executor_registration_timeout = "4mins"` + policy
		f.write()
		suite.Edit(t, f.dir, "main.cf.hcl", "cpus = 1,", "cpus = "+cpus+",")
	}
	resources("2", `, reconfiguration_policy = "additive"`)
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	suite.Must(t, f.dir, 0, "plan", "-detailed-exitcode")
	resources("2", "")
	suite.Want(t, suite.Must(t, f.dir, 2, "plan", "-detailed-exitcode").Stdout, "agent_id", "first registration")
	resources("1", "")
	if out := suite.Must(t, f.dir, 2, "plan", "-detailed-exitcode").Stdout; strings.Contains(out, "agent_id") {
		t.Errorf("it goes back to what it registered with, and is replaced:\n%s", out)
	}
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.sameIDs("other resources", ids)
	if now := f.processes("a1"); now != processes || len(f.tasks.Records()) > since {
		t.Errorf("tasks did not go on:\n%sbecame\n%s%v", processes, now, f.tasks.Records()[since:])
	}

	// While the framework is disconnected, nobody acknowledges the end of these tasks or starts
	// them elsewhere.
	f.tasks.Disconnect()
	suite.Eventually(t, "the framework to be disconnected", func() bool {
		m, err := mesostest.Metrics(suite.Address(t, s, "m1"))
		return err == nil && m["master/frameworks_disconnected"] == 1
	})
	f.rollout = drained
	restart("3mins")
	r := suite.Must(t, f.dir, 7, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, `the framework "workload" is disconnected: a drain kills its two tasks`, "-allow=kills", "wait until the framework is connected again")
	if now := f.processes("a1"); now != processes {
		t.Errorf("refused, and tasks changed:\n%sbecame\n%s", processes, now)
	}
	suite.Must(t, f.dir, 0, "apply", "-auto-approve", "-allow=kills")
	f.wantInService()
	f.tasks.Reconnect()
	f.settled()
	f.stop()

	// The framework quits without acknowledging the end of its task, so the masters only notice
	// that the agent is drained when they are told to drain it again.
	quits := start(workload.Config{Name: "quits", Tasks: 1, Quits: true})
	t.Cleanup(func() { _ = quits.Stop() })
	suite.Eventually(t, "its task to run", func() bool { return quits.Running() == 1 })
	ids = f.ids()
	restart("2mins")
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.wantInService()
	f.sameIDs("its framework quit", ids)
	suite.Must(t, f.dir, 0, "plan", "-detailed-exitcode")

	// Another build of the same version doesn't start, so the agent gets the previous one again.
	const program = "sha256sum /usr/sbin/mesos-slave"
	was := suite.On(t, s, "a1", program)
	back := suite.Edit(t, f.dir, "main.cf.hcl", mesostest.PackageOf(t, f.version), brokenBuild(t, mesostest.PackageOf(t, f.version)))
	suite.Want(t, suite.Must(t, f.dir, 1, "apply", "-auto-approve").Stderr, "a1 was restored to its last working configuration")
	if now := suite.On(t, s, "a1", program); now != was {
		t.Errorf("the agent's program was %sand is %s", was, now)
	}
	back()
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.wantInService()
}

// brokenBuild returns a package of Mesos with the same version, whose agent ends at once.
func brokenBuild(t *testing.T, deb string) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `
dpkg-deb -R "$1" build
for p in mesos-agent mesos-slave; do
	rm -f build/usr/sbin/$p
	printf '#!/bin/sh\nexit 1\n' >build/usr/sbin/$p
	chmod 755 build/usr/sbin/$p
	[ -e build/DEBIAN/md5sums ] || continue
	sed -i "s|^[0-9a-f]*\( .*usr/sbin/$p\)$|$(md5sum <build/usr/sbin/$p | cut -c 1-32)\1|" build/DEBIAN/md5sums
done
dpkg-deb --root-owner-group -Zgzip -z1 -b build mesos.deb
`, "sh", deb)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, "mesos.deb")
}
