//go:build acceptance

package swarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceSwarmReboot reboots the managers of a locked swarm, whose one task must move each time.
func TestAcceptanceSwarmReboot(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	spec := lab.Spec{Name: "accswarmboot", InstallTools: true,
		Base: lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}}}
	for i := range 3 {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprint("s", i+1), Containers: true})
	}
	l := &swarmLab{t: t, s: suite.NewLabFrom(t, spec), dir: suite.NewDir(t, nil), password: "sesame-one"}
	for _, h := range l.s.Hosts {
		suite.On(t, l.s, h.Name, fixture.ImportBusybox)
	}
	l.apply("s1 s2 s3", "")
	suite.On(t, l.s, "s1", heartbeat)
	l.await("s1", "docker service ls | grep 1/1")
	booted := suite.BootIDs(t, l.s)
	t.Log(l.run(0, "reboot", "-auto-approve"))
	suite.WantRebooted(t, l.s, booted, "s1 s2 s3")
	l.run(0, "plan", "-detailed-exitcode")

	host := strings.TrimSpace(suite.On(t, l.s, "s1", "docker service ps -f desired-state=running --format '{{.Node}}' one"))
	const availability = "docker node inspect -f '{{.Spec.Availability}}' self; docker ps -q"
	l.run(0, "drain", host, "-reason=a test", "-auto-approve")
	l.run(0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, l.s, host, availability), `^drain\n$`)
	l.run(0, "undrain", host, "-auto-approve")
	suite.Want(t, suite.On(t, l.s, host, availability), `^active\n`)
	l.wantNoGap()
}
