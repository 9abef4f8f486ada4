//go:build acceptance

package moving

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const retiredHCL = mesostest.PackagesHCL + `
zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}
mesos "prod" {
  open = true
  version   = %q
  source    = package_source.mesos
  zookeeper = zookeeper.main
  masters { hosts = host.m1 }
  agents "default" {
    hosts     = [host.a1, host.a2]
    isolators = ["posix/cpu", "posix/mem"]
    launcher  = "posix"
    resources = { cpus = 2, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags     = { systemd_enable_support = "false" }
  }
}
marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  role    = "apps"
}
`

// An adopted cluster survives destroy with its settings. Its agents leave one by one, then the rest retires.
func TestAcceptanceLeavingAdopted(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	s := suite.NewLab(t, "retire", suite.JavaBase, "m1", "a1", "a2")
	suite.Must(t, suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": fmt.Sprintf(retiredHCL, mesos.File, marathon, mesos.Version)}), 0, "apply", "-auto-approve")
	suite.On(t, s, "m1", `curl -fsS -H 'Content-Type: application/json' `+suite.Address(t, s, "m1")+`:8080/v2/apps `+
		`-d '{"id":"/web","cmd":"exec sleep 4242","instances":2,"cpus":0.1,"mem":32}'`)
	tasks := func(host string) int { return len(strings.Fields(suite.On(t, s, host, "pgrep -xf 'sleep 4242' || :"))) }
	suite.Eventually(t, "both tasks to run", func() bool { return tasks("a1")+tasks("a2") == 2 })
	settings := func() (all string) {
		for _, h := range s.Hosts {
			all += suite.On(t, s, h.Name, "find /etc -type f | grep -E 'mesos|marathon|zookeeper' | sort | xargs sha256sum")
		}
		return all
	}
	before := settings()

	d := suite.Adopt(t, s, "old")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.Must(t, d, 0, "destroy", "-auto-approve").Stdout, "to stop and disable it instead")
	suite.Must(t, d, 0, "apply", "-auto-approve")

	leaves, stays := "a1", "a2"
	if tasks(leaves) == 0 {
		leaves, stays = stays, leaves
	}
	const volume = "/var/lib/mesos/volumes/roles/apps/db"
	suite.On(t, s, leaves, "mkdir -p "+volume+" && echo rows >"+volume+"/table")
	hosts := regexp.MustCompile(`(agents "\w+" \{\s+hosts += host\.\w+)`)
	suite.Write(t, d, "main.cf.hcl", hosts.ReplaceAllString(suite.AdoptedHCL(t, d), `$1["`+stays+`"]`))
	suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stderr, "leaves behind "+volume)
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=data-loss").Stdout, `drains \d task`)
	mesostest.WantAgents(t, s, "m1", stays)
	if tasks(leaves) != 0 || tasks(stays) != 2 {
		t.Errorf("%d tasks were left, and %d run elsewhere", tasks(leaves), tasks(stays))
	}

	suite.Write(t, d, "main.cf.hcl", regexp.MustCompile(`(?ms)^(zookeeper|mesos|marathon|app) ".*?^}`).
		ReplaceAllString(suite.AdoptedHCL(t, d), ""))
	suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stderr, `a\s+task\s+of\s+/web`)
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=in-use")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	for _, h := range s.Hosts {
		const left = `ps -eo comm | grep -E 'mesos|java|marathon'; pgrep -axf 'sleep 4242'
ls /etc/systemd/system/*.wants | grep -E 'mesos|marathon|zookeeper'; :`
		if got := suite.On(t, s, h.Name, left); strings.TrimSpace(got) != "" {
			t.Errorf("%s still runs or starts:\n%s", h.Name, got)
		}
	}
	suite.Want(t, suite.On(t, s, leaves, "cat "+volume+"/table"), "rows")
	if now := settings(); now != before {
		t.Errorf("the settings changed:\n%s", suite.Difference(before, now))
	}
}
