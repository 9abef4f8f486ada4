//go:build acceptance

package moving

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// A host of the other family of packages: the repository is found by what dnf says.
func TestAcceptanceAdoptRPM(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	rpm, err := mesostest.StandIn(standin.BuildRPM, standin.Options{Version: mesostest.Version})
	if err != nil {
		t.Fatal(err)
	}
	s := suite.NewLab(t, "adoptrpm", suite.JavaBase, "h1")
	suite.Send(t, s, "h1", rpm, "/root/mesos.rpm")
	suite.On(t, s, "h1", suite.HideApt)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": `
package_source "mesos" {
  family = "apache"
  yum {
    baseurl  = "file:///srv/repo"
    gpgcheck = false
  }
}

mesos "main" {
  open = true
  version         = "1.11.0"
  source          = package_source.mesos
  standalone      = true
  allow_colocated = true

  masters {
    hosts = host.h1
  }
  agents "default" {
    hosts    = host.h1
    launcher = "posix"
  }
}
`})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	again := suite.Adopt(t, s, "adoptrpm")
	suite.Want(t, suite.AdoptedHCL(t, again), `family = "apache"`,
		`yum \{\s+baseurl += "file:///srv/repo"\s+gpgcheck = false`, `source += package_source\.mesos`)
}

// handMade installs the stand-in core as people do it who build Mesos themselves: below /usr/local,
// with the flags in the unit.
const handMade = `set -e
mkdir -p /usr/local /var/lib/mesos
tar -xzf /root/mesos.tar.gz -C /usr/local --strip-components=1
cat >/etc/systemd/system/%[1]s.service <<X
[Service]
Environment=MESOS_LOGGING_LEVEL=WARNING
ExecStart=/usr/local/sbin/%[2]s --work_dir=/var/lib/mesos --ip=%[3]s %[4]s
Restart=always
KillMode=process
[Install]
WantedBy=multi-user.target
X
systemctl daemon-reload
systemctl enable --now %[1]s`

// A cluster that somebody built and installed by hand is taken over without a restart. Later changes
// go through clusterform's own units, and so does another version that somebody installs.
func TestAcceptanceAdoptByHand(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accbyhand", suite.SmallBase, "m1", "a1", "a2")
	install := func(version string) {
		t.Helper()
		archive, err := mesostest.StandIn(standin.BuildArchive, standin.Options{Version: version})
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range s.Hosts {
			suite.Send(t, s, h.Name, archive, "/root/mesos.tar.gz")
		}
	}
	install("1.9.0")
	m := suite.Address(t, s, "m1")
	suite.On(t, s, "m1", fmt.Sprintf(handMade, "mesos-master", "mesos-master", m, "--cluster=old --registry=in_memory"))
	for _, h := range []string{"a1", "a2"} {
		suite.On(t, s, h, fmt.Sprintf(handMade, "mesos-slave", "mesos-agent", suite.Address(t, s, h), "--master="+m+":5050 --attributes=rack:r1 --launcher=posix --resources=cpus:1;mem:256"))
	}
	var ids map[string]mesostest.Agent
	suite.Eventually(t, "both agents to register", func() bool {
		ids = mesostest.ActiveAgents(t, s, "m1")
		return len(ids) == 2
	})
	was := mesostest.PIDs(t, s, "m1", "a1", "a2")
	d := suite.Adopt(t, s, "old")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	if now := mesostest.PIDs(t, s, "m1", "a1", "a2"); now != was {
		t.Errorf("taking ownership changed the processes:\n%sbecame\n%s", was, now)
	}

	// A change restarts the agents with everything that is declared.
	suite.Edit(t, d, "main.cf.hcl", `attributes `, `flags = { gc_delay = "6days" }
    attributes `)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Eventually(t, "both agents to be back with their ids", func() bool {
		now := mesostest.ActiveAgents(t, s, "m1")
		return now["a1"].ID == ids["a1"].ID && now["a2"].ID == ids["a2"].ID
	})

	suite.Edit(t, d, "main.cf.hcl", `"1.9.0"`, `"1.10.0"`)
	r := suite.Must(t, d, 1, "plan")
	suite.Want(t, r.Stdout+r.Stderr, `/usr/local/sbin/mesos-master has version 1\.9\.0, but 1\.10\.0 is declared`)
	install("1.10.0")
	for _, h := range s.Hosts {
		suite.On(t, s, h.Name, "tar -xzmf /root/mesos.tar.gz -C /usr/local --strip-components=1")
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(t, suite.On(t, s, "a1", "curl -s http://"+suite.Address(t, s, "a1")+":5051/version"), `"version":"1\.10\.0"`)
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "a1",
		"ls /usr/local/sbin; cat /var/backups/clusterform/old/etc/systemd/system/mesos-slave.service"),
		"mesos-agent", "ExecStart=/usr/local/sbin/mesos-agent --work_dir")
}
