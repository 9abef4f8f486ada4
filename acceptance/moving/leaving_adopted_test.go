//go:build acceptance

package acceptance

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

const retiredHCL = packagesHCL + `
zookeeper "main" {
  hosts = host.m1
  heap  = "128MB"
}
mesos "prod" {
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
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  role    = "apps"
}
`

// An adopted cluster survives destroy with its settings. Its agents leave one by one, then the rest retires.
func TestAcceptanceLeavingAdopted(t *testing.T) {
	inTurn(t)
	mesos, marathon := packages(t)
	s := newLab(t, "retire", javaBase, "m1", "a1", "a2")
	must(t, at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": fmt.Sprintf(retiredHCL, mesos.File, marathon, mesos.Version)}), 0, "apply", "-auto-approve")
	on(t, s, "m1", `curl -fsS -H 'Content-Type: application/json' `+address(t, s, "m1")+`:8080/v2/apps `+
		`-d '{"id":"/web","cmd":"exec sleep 4242","instances":2,"cpus":0.1,"mem":32}'`)
	tasks := func(host string) int { return len(strings.Fields(on(t, s, host, "pgrep -xf 'sleep 4242' || :"))) }
	eventually(t, "both tasks to run", func() bool { return tasks("a1")+tasks("a2") == 2 })
	settings := func() (all string) {
		for _, h := range s.Hosts {
			all += on(t, s, h.Name, "find /etc -type f | grep -E 'mesos|marathon|zookeeper' | sort | xargs sha256sum")
		}
		return all
	}
	before := settings()

	d := adopted(t, s, "old")
	must(t, d, 0, "apply", "-auto-approve")
	want(t, must(t, d, 0, "destroy", "-auto-approve").Stdout, "to stop and disable it instead")
	must(t, d, 0, "apply", "-auto-approve")

	leaves, stays := "a1", "a2"
	if tasks(leaves) == 0 {
		leaves, stays = stays, leaves
	}
	const volume = "/var/lib/mesos/volumes/roles/apps/db"
	on(t, s, leaves, "mkdir -p "+volume+" && echo rows >"+volume+"/table")
	hosts := regexp.MustCompile(`(agents "\w+" \{\s+hosts += host\.\w+)`)
	write(t, d, "main.cf.hcl", hosts.ReplaceAllString(declared(t, d), `$1["`+stays+`"]`))
	want(t, must(t, d, 7, "apply", "-auto-approve").Stderr, "leaves behind "+volume)
	want(t, must(t, d, 0, "apply", "-auto-approve", "-allow=data-loss").Stdout, `drains \d task`)
	wantAgents(t, s, "m1", stays)
	if tasks(leaves) != 0 || tasks(stays) != 2 {
		t.Errorf("%d tasks were left, and %d run elsewhere", tasks(leaves), tasks(stays))
	}

	write(t, d, "main.cf.hcl", regexp.MustCompile(`(?ms)^(zookeeper|mesos|marathon|app) ".*?^}`).
		ReplaceAllString(declared(t, d), ""))
	want(t, must(t, d, 7, "apply", "-auto-approve").Stderr, `a\s+task\s+of\s+/web`)
	must(t, d, 0, "apply", "-auto-approve", "-allow=in-use")
	must(t, d, 0, "plan", "-detailed-exitcode")
	for _, h := range s.Hosts {
		const left = `ps -eo comm | grep -E 'mesos|java|marathon'; pgrep -axf 'sleep 4242'
ls /etc/systemd/system/*.wants | grep -E 'mesos|marathon|zookeeper'; :`
		if got := on(t, s, h.Name, left); strings.TrimSpace(got) != "" {
			t.Errorf("%s still runs or starts:\n%s", h.Name, got)
		}
	}
	want(t, on(t, s, leaves, "cat "+volume+"/table"), "rows")
	if now := settings(); now != before {
		t.Errorf("the settings changed:\n%s", difference(before, now))
	}
}
