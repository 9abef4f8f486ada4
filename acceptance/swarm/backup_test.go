//go:build acceptance

package swarm

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceSwarmBackup loses all managers, and restores onto a new one. The worker keeps its task.
func TestAcceptanceSwarmBackup(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	spec := lab.Spec{Name: "accswarmbackup", InstallTools: true,
		Base: lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}}}
	for i := range 5 {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprint("s", i+1), Containers: true})
	}
	l := &swarmLab{t: t, s: suite.NewLabFrom(t, spec), dir: suite.NewDir(t, nil), password: "sesame-one", unlocked: true}
	l.dir.Env = []string{"CLUSTERFORM_BACKUP_PASSPHRASE=sesame-backup"}
	suite.On(t, l.s, "s2", fixture.ImportBusybox)
	l.apply("s1 s3 s4", "s2")
	suite.On(t, l.s, "s1", strings.Replace(heartbeat, "--name one", "--name one --constraint node.role==worker", 1))
	l.await("s1", "docker service ls | grep 1/1")
	task := suite.On(t, l.s, "s2", "docker ps -q")
	found := regexp.MustCompile(`swarm\.main +from (s\d)`).FindStringSubmatch(l.run(0, "backup", "-out=swarm.backup"))
	if found == nil {
		t.Fatal("the backup lacks the swarm")
	}
	source := found[1]
	suite.Want(t, l.run(7, "restore", "-auto-approve", "swarm.backup"), `single\s+member\s+with\s+the\s+address\s+`+
		suite.Address(t, l.s, source))

	others := slices.DeleteFunc([]string{"s1", "s3", "s4"}, func(h string) bool { return h == source })
	l.kill(others...)
	suite.On(t, l.s, source, `systemctl stop docker.socket docker && rm -rf /var/lib/docker/swarm /var/lib/clusterform &&
systemctl start docker`)
	l.declare(source, "s2")
	// As in the manual. Otherwise chance decides whether the worker finds this manager before it counts as down.
	toSource := " OUTPUT -p tcp --dport 2377 -j DNAT --to-destination " + suite.Address(t, l.s, source)
	suite.On(t, l.s, "s2", "iptables -t nat -A"+toSource)
	l.run(0, "restore", "-auto-approve", "swarm.backup")
	l.await(source, "docker node ls | grep 's2 *Ready' && docker service ls | grep 1/1")
	suite.On(t, l.s, "s2", "iptables -t nat -D"+toSource)
	l.apply(source+" s5", "s2", "-forget="+strings.Join(others, ","))
	l.run(0, "plan", "-detailed-exitcode")
	if now := suite.On(t, l.s, "s2", "docker ps -q"); now != task {
		t.Errorf("the container %s ran, and now %s runs", task, now)
	}

	// New tasks get the secret from the restored log.
	suite.On(t, l.s, source, "docker service scale -d one=2")
	l.await("s2", `[ "$(for c in $(docker ps -q); do docker exec $c busybox cat /run/secrets/db-1; done)" = `+
		"sesame-onesesame-one ]")

	// The running swarm goes back. The restore ends when the task of the backup is replaced.
	l.apply(source, "s2 s5")
	suite.On(t, l.s, "s5", fixture.ImportBusybox)
	suite.On(t, l.s, source, "docker service rm one && "+strings.Replace(heartbeat, "--name one", "--name two", 1))
	l.await("s2", `[ -z "$(docker ps -qf name=one)" ]`)
	suite.On(t, l.s, source, dependentUnit)
	suite.Want(t, l.run(7, "restore", "-auto-approve", "swarm.backup"), "breaks the node s5", "stops the unit report",
		"opens the swarm to the removed node "+others[0])
	suite.Want(t, l.run(0, "restore", "-auto-approve", "-allow=in-use,access", "swarm.backup"),
		"starts one", "stops two")
	suite.On(t, l.s, "s2", `[ -n "$(docker ps -qf name=one)" ]`)
	l.await(source, "systemctl is-active report")

	// The engine hasn't read this edit.
	suite.On(t, l.s, source, `echo '{"data-root": "/srv/docker"}' >/etc/docker/daemon.json`)
	suite.Want(t, l.run(7, "restore", "-auto-approve", "-allow=in-use", "swarm.backup"),
		"with the edits of /etc/docker/daemon.json", "leaves behind /var/lib/docker")
}

// dependentUnit starts somebody else's service that stops with Docker.
const dependentUnit = `printf '%s\n' [Unit] Requires=docker.service [Service] 'ExecStart=/bin/sleep infinity' \
  >/etc/systemd/system/report.service && systemctl start report`
