//go:build acceptance

package moving

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/lab"
)

// The addresses of the tutorial "Reusing the hosts of Mesos".
const leavingGateway, leavingProxy = "10.75.0.1", "10.75.0.12"

// TestAcceptanceLeavingMesos follows the tutorial while a client keeps asking every route.
func TestAcceptanceLeavingMesos(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	mesos, marathon := mesostest.RealPackages(t)
	if mesos.File != "" && !lab.HasCgroup1() {
		t.Skip("a real Mesos needs control groups of version 1 for Docker")
	}
	var client *traffic.Client
	exports, tasks := "", ""
	suite.FollowTutorials(t, "leaving", []string{"reusing-hosts.md"}, func(command string, shell suite.Shell) string {
		began := time.Now()
		defer func() { t.Logf("%4.0fs %s", time.Since(began).Seconds(), command) }()
		switch is := func(start string) bool { return strings.HasPrefix(command, start) }; {
		case is("clusterform lab up"):
			if mesos.File != "" {
				shell(fmt.Sprintf("cp %s mesos.deb; cp %s marathon.deb", steps.Quote(mesos.File), steps.Quote(marathon)))
				exports = "export CLUSTERFORM_VAR_mesos_version=" + mesos.Version + "; "
				command += " -kubernetes -packages=" + strings.Join(mesos.Needs, ",") // for control groups of version 1
			}
			out := shell(exports + command)
			lab.Favour("leaving", "edge")
			exports += "export CLUSTERFORM_VAR_registry=" + fixture.PerlRegistry(t, leavingGateway) + "; "
			return out
		case is("curl") && client == nil:
			client = traffic.AskSteadily(t, leavingProxy, "www", "api", "blog", "search", "shop")
		case is("clusterform lab down"):
			client.Stop()
		case strings.Contains(command, `"50%"`), is("clusterform plan") && tasks != "":
			// Shares and the end of the move leave the tasks on Swarm alone.
			now := shell("clusterform lab ssh -name=leaving m1 docker service ps -q shop | sort")
			if tasks != "" && now != tasks || len(strings.Fields(now)) != 3 {
				t.Errorf("the tasks of the shop were %q, and are %q", tasks, now)
			}
			tasks = map[bool]string{true: now}[tasks == ""]
		}
		client.During(command)
		return shell(exports + command)
	})
}
