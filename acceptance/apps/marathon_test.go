//go:build acceptance

package apps

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const marathonHCL = `
clusterform {
  name = "marathon"
}
` + mesostest.PackagesHCL + `
zookeeper "main" {
  open = true
  hosts = [host.m1, host.m2, host.m3]
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version         = "1.11.0"
  source          = package_source.mesos
  zookeeper       = zookeeper.main
  allow_colocated = true

  masters {
    hosts = [host.m1, host.m2, host.m3]
  }

  agents "default" {
    hosts          = host.m3
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }
  }

  credential "marathon" {
    secret = "open-sesame-mesos"
  }
  credential "metronome" {
    secret = "open-sesame-jobs"
  }
  authentication {
    frameworks = true
  }
}

marathon "main" {
  open = true
  hosts      = [host.m1, host.m2]
  version    = "1.10.26"
  source     = package_source.marathon
  mesos      = mesos.prod
  role       = "services"
  credential = "marathon"
  heap       = "128MB"
  flags      = { max_instances_per_offer = 5 }

  basic_auth {
    user     = "ops"
    password = "open-sesame-http"
  }
}
`

// gap measures the longest time without a known leader, until the returned function is called.
// That function also returns how many instances led.
func gap(addresses ...string) func() (time.Duration, int) {
	stop, done := make(chan struct{}), sync.WaitGroup{}
	longest, last, leaders := time.Duration(0), time.Now(), map[string]bool{}
	done.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Millisecond):
			}
			for _, a := range addresses {
				if l, err := mesostest.MarathonLeader(a); err == nil {
					longest, last, leaders[l] = max(longest, time.Since(last)), time.Now(), true
					break
				}
			}
		}
	})
	return func() (time.Duration, int) {
		close(stop)
		done.Wait()
		return max(longest, time.Since(last)), len(leaders)
	}
}

// TestAcceptanceMarathon takes two Marathons and two Metronomes through their life.
func TestAcceptanceMarathon(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	hosts := []string{"m1", "m2", "m3"}
	s := suite.NewLab(t, "accmarathon", suite.JavaBase, hosts...)
	bare := map[string]string{}
	for _, h := range hosts {
		bare[h] = suite.Snapshot(t, s, h, false)
	}
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": mesostest.WithPackages(t, marathonHCL),
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	withJobs, frameworks := mesostest.HasMetronome(t), `marathon\.main`
	if withJobs {
		suite.Write(t, d, "jobs.cf.hcl", fmt.Sprintf(metronomeHCL, mesostest.ReleaseOf(t, "metronome", "0.6.48")))
		frameworks = `m\w+\.main and m\w+\.main`
	}
	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, r.Stdout, `marathon\.main`)
	for _, secret := range []string{"open-sesame-mesos", "open-sesame-http", "open-sesame-job"} {
		if strings.Contains(r.Stdout+r.Stderr, secret) {
			t.Errorf("%s is in what apply said", secret)
		}
		if found := suite.On(t, s, "m1", "ps -eo args | grep -v grep | grep "+secret+"; su -s /bin/sh nobody -c 'grep -rls "+secret+" /etc /var/lib/clusterform' || :"); found != "" {
			t.Errorf("everybody on the host can see %s: %s", secret, found)
		}
	}
	instances := []string{suite.Address(t, s, "m1"), suite.Address(t, s, "m2")}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	if withJobs {
		suite.Want(t, r.Stdout, `metronome\.main`, `next runs: \w{3} [\d-]+ [\d:]+ CES?T, `)
		useJobs(t, s, d)
	}

	t.Run("a flag goes round, leader last", func(t *testing.T) {
		leads, err := mesostest.MarathonLeader(instances[0])
		if err != nil {
			t.Fatal(err)
		}
		suite.Edit(t, d, "main.cf.hcl", "max_instances_per_offer = 5", "max_instances_per_offer = 10")
		longest := gap(instances...)
		r := suite.Must(t, d, 0, "apply", "-auto-approve", "-json")
		without, leaders := longest()
		t.Logf("no leader for %v", without)
		// A session that isn't closed properly ends after 10 s.
		if without > 8*time.Second || leaders != 2 {
			t.Errorf("no leader for %v, and %d led: one election is wanted", without, leaders)
		}
		var order []string
		for _, l := range suite.Events(t, r.Stdout) {
			if l.Type == "apply_start" && strings.Contains(l.Hook.Resource.Addr, ".service") {
				order = append(order, suite.Address(t, s, l.Hook.Resource.Host)+":8080")
			}
		}
		if len(order) != 2 || order[1] != leads {
			t.Errorf("restarted in the order %v, and %s led", order, leads)
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("new secrets take one run", func(t *testing.T) {
		for _, old := range []string{"open-sesame-mesos", "open-sesame-jobs", "open-sesame-http"} {
			suite.Edit(t, d, "main.cf.hcl", old, old+"-new")
		}
		r := suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, r.Stdout, "new secrets distributed to "+frameworks)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("another principal is refused", func(t *testing.T) {
		back := suite.Edit(t, d, "main.cf.hcl", "  credential \"marathon\" {", "  credential \"other\" {\n    secret = \"x\"\n  }\n  credential \"marathon\" {")
		again := suite.Edit(t, d, "main.cf.hcl", "  credential = \"marathon\"", "  credential = \"other\"")
		r := suite.Must(t, d, 1, "plan")
		suite.Want(t, r.Stderr, "status 106")
		again()
		back()
	})

	t.Run("destroy", func(t *testing.T) {
		r := suite.Must(t, d, 0, "destroy", "-auto-approve")
		suite.Want(t, r.Stdout, `7 days \(failover_timeout\)`)
		for _, h := range hosts {
			suite.WantGone(t, bare[h], suite.Snapshot(t, s, h, false), h)
			if left := suite.On(t, s, h, "pgrep -a 'java|mesos' || pgrep -a marathon || :"); left != "" {
				t.Errorf("processes are left on %s:\n%s", h, left)
			}
		}
	})
}

// useJobs runs jobs, also while the first host is lost.
func useJobs(t *testing.T, s *lab.State, d harness.Dir) {
	t.Run("jobs", func(t *testing.T) { runJobs(t, s, d) })

	t.Run("commands go through the next host", func(t *testing.T) {
		defer suite.Edit(t, d, "hosts.cf.hcl", `host "m1" {`, "host \"m1\" {\n  port = 1")()
		suite.Want(t, suite.Must(t, d, 0, "job", "list").Stdout, `job\.`)
		suite.Want(t, suite.Must(t, d, 0, "job", "run", "report").Stdout, "ACTIVE|STARTING")
		suite.Want(t, suite.Must(t, d, 0, "job", "stop", "report", "-auto-approve").Stdout, "kills 1 task")
		suite.Want(t, suite.Must(t, d, 0, "job", "history", "report").Stdout, "FAILED")
	})

	t.Run("a command survives the loss of its host", func(t *testing.T) {
		waiting := suite.Start(t, d, "job", "run", "report", "-wait=3m")
		suite.Eventually(t, "the run to begin", func() bool {
			return strings.Contains(suite.Must(t, d, 0, "job", "list").Stdout, "1 running")
		})
		suite.On(t, s, "m1", "mv ~ops/.ssh ~ops/.ssh.off\n"+suite.DropConnections)
		defer suite.On(t, s, "m1", "mv ~ops/.ssh.off ~ops/.ssh")
		suite.Must(t, d, 0, "job", "stop", "report", "-auto-approve")
		suite.Want(t, waiting.Wait().Stderr, `Run \w+ of job\.report failed`)
	})
}
