//go:build acceptance

package apps

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/steps/lab"
)

const servingHCL = `
clusterform {
  name = "serving"
}
` + mesostest.PackagesHCL + `
zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = host.m1
  }

  agents "default" {
    hosts          = [host.a1, host.a2, host.a3]
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    attributes     = { rack = "r1" }
    resources      = { cpus = 2, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }
  }

  rollout {
    max_unavailable = 1
    drain_timeout   = "2m"
  }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "128MB"
}
`

// slowServer listens only after some seconds, and not while /run/hang exists.
const slowServer = `sleep 6; while [ -e /run/hang ]; do sleep 1; done; ` +
	`exec perl -MIO::Socket::INET -e '$SIG{PIPE} = "IGNORE"; ` +
	`$s = IO::Socket::INET->new(LocalPort => $ENV{PORT0}, Listen => 50, ReuseAddr => 1) or die; ` +
	`while ($c = $s->accept) { while (<$c>) { last if /^\r?$/ } print $c "HTTP/1.0 200 OK\r\n\r\n"; close $c }'`

const slowAppsHCL = `
app "web" {
  platform  = marathon.main
  command   = %[1]q
  instances = 3
  cpus      = 0.1
  memory    = "32MB"
  port "http" { host = 31080 }
  health {
    http     = "/"
    interval = "1s"
  }
  marathon {
    upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = 0 }
  }
}

app "single" {
  platform = marathon.main
  command  = "exec sleep 100000"
  cpus     = 0.1
  memory   = "32MB"
  marathon { constraints = [["rack", "LIKE", "r[0-9]"]] }
}
`

const readwriteHCL = `
  credential "ops" {
    secret = "open-sesame"
  }
  authentication {
    http_readwrite = true
    operator       = "ops"
  }
`

const refusedPodHCL = `
app "pod" {
  platform = marathon.main
  container "c" {
    command = "sleep 100000"
  }
}
`

// TestAcceptanceAppsKeepServing changes agents and ZooKeeper under apps that start slowly, while a
// client asks their tasks.
func TestAcceptanceAppsKeepServing(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accserving", suite.JavaBase, "m1", "a1", "a2", "a3")
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": mesostest.WithPackages(t, servingHCL),
		"apps.cf.hcl": fmt.Sprintf(slowAppsHCL, slowServer), "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	suite.Must(t, d, 0, "apply", "-auto-approve")

	// The configuration doesn't declare these apps. Marathon itself checks the first, and no agent
	// can run the second.
	c := &visitor{marathon: "http://" + suite.Address(t, s, "m1") + ":8080", known: map[string][]string{}}
	c.send(t, http.MethodPost, "/v2/apps", fmt.Sprintf(`{"id": "/pair", "cmd": %q, "instances": 2, "cpus": 0.1,
		"mem": 32, "healthChecks": [{"protocol": "HTTP", "portIndex": 0, "intervalSeconds": 1}]}`, slowServer))
	c.send(t, http.MethodPost, "/v2/apps", `{"id": "/stuck", "cmd": "sleep 1000", "cpus": 64, "mem": 32}`)
	for end := time.Now().Add(2 * time.Minute); c.answers("/pair") < 2; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the app /pair doesn't start")
		}
	}

	t.Run("an app without a suitable agent is refused", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", `"r1"`, `"other"`)()
		suite.Want(t, suite.Must(t, d, 7, "plan").Stderr, "App would have nowhere to run", "/single")
	})

	t.Run("authentication that would end pods is refused", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", "  rollout {", readwriteHCL+"  rollout {")()
		suite.Write(t, d, "pod.cf.hcl", refusedPodHCL)
		suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "Pod can't start", "http_executors")
		suite.Write(t, d, "pod.cf.hcl", "")
		c.send(t, http.MethodPut, "/v2/pods/foreign", `{"id": "/foreign", "containers": [{"name": "c",
			"exec": {"command": {"shell": "sleep 100000"}}, "resources": {"cpus": 0.1, "mem": 32}}]}`)
		suite.Want(t, suite.Must(t, d, 7, "plan").Stderr, "Pods would fail", "/foreign")
	})

	t.Run("agents change one by one", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", `"r1"`, `"r2"`)
		c.during(t, func() {
			suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, `/web +2 of 3 serve`, `/pair +1 of 2 serve`,
				`/single +1 of 1 serve`)
		})
	})

	suite.RunIfLong(t, "a batch of two, killed while a task moves", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", `"r2"`, `"r3"`)
		suite.Edit(t, d, "main.cf.hcl", "max_unavailable = 1", "max_unavailable = 2")
		c.during(t, func() {
			drains := func(e suite.Event) bool { return strings.Contains(suite.Operation(e), "with its tasks") }
			if r := suite.ApplyAndKill(t, d, suite.KillPoint{Event: 1, Of: drains}); r.Over {
				t.Fatalf("the run ended before it was killed:\n%s", r.Text)
			}
			suite.Must(t, d, 0, "apply", "-auto-approve", "-lock-timeout=60s")
		})
	})

	suite.RunIfLong(t, "a task that doesn't come back stops the rollout", func(t *testing.T) {
		onAgents := func(script string) {
			suite.InParallel([]string{"a1", "a2", "a3"}, func(h string) { suite.On(t, s, h, script) })
		}
		defer suite.Edit(t, d, "main.cf.hcl", "max_unavailable = 2", "max_unavailable = 1")()
		c.during(t, func() {
			onAgents("touch /run/hang")
			rack, timeout := suite.Edit(t, d, "main.cf.hcl", `"r3"`, `"r4"`), suite.Edit(t, d, "main.cf.hcl", `"2m"`, `"15s"`)
			r := suite.Must(t, d, 1, "apply", "-auto-approve")
			t.Log(r.Stderr)
			suite.Want(t, r.Stderr, `(?s)waited .*/(web|pair): \d\s+of\s+\d\s+serve`)
			onAgents("rm /run/hang")
			timeout()
			rack()
			suite.Must(t, d, 0, "apply", "-auto-approve")
		})
	})

	t.Run("Marathon is back after ZooKeeper's restart", func(t *testing.T) {
		process := func() string { return suite.On(t, s, "m1", "systemctl show -p MainPID marathon") }
		// A host that lacks the short delay gets it without a restart.
		before := process()
		suite.On(t, s, "m1", "rm /etc/systemd/system/marathon.service.d/clusterform-restart.conf; systemctl daemon-reload")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		if process() != before {
			t.Error("Marathon restarted for RestartSec")
		}
		suite.Want(t, suite.On(t, s, "m1", "systemctl show -p RestartUSec marathon"), "=5s")

		suite.Edit(t, d, "main.cf.hcl", "hosts = host.m1\n  heap  = \"128MB\"", "hosts = host.m1\n  heap  = \"160MB\"")
		suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, `zookeeper\.main .*restarts marathon\.main`)
		if !c.locate("/web") || process() == before {
			t.Errorf("Marathon didn't exit, or isn't back: it had %s, and has %s", before, process())
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})
}

// visitor is a client that asks the tasks of apps, like a load balancer.
type visitor struct {
	marathon string
	known    map[string][]string // addresses of tasks, by app
}

var patient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// send gives Marathon a definition.
func (v *visitor) send(t *testing.T, method, path, body string) {
	t.Helper()
	req, err := http.NewRequest(method, v.marathon+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := patient.Do(req)
	if err != nil || resp.Body.Close() != nil || resp.StatusCode > http.StatusCreated {
		t.Fatalf("%v, %v for %s", err, resp, body)
	}
}

// locate asks Marathon where the tasks of an app run, and reports whether it answered.
func (v *visitor) locate(app string) bool {
	resp, err := patient.Get(v.marathon + "/v2/apps" + app + "/tasks")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	var answer struct {
		Tasks []struct {
			Host  string
			Ports []int
		}
	}
	if resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&answer) != nil {
		return false
	}
	v.known[app] = nil
	for _, task := range answer.Tasks {
		if len(task.Ports) > 0 {
			v.known[app] = append(v.known[app], net.JoinHostPort(task.Host, strconv.Itoa(task.Ports[0])))
		}
	}
	return true
}

// answers returns how many tasks of an app answer now.
func (v *visitor) answers(app string) int {
	v.locate(app)
	var n atomic.Int32
	var all sync.WaitGroup
	for _, at := range v.known[app] {
		all.Go(func() {
			if resp, err := patient.Get("http://" + at); err == nil && resp.Body.Close() == nil {
				n.Add(1)
			}
		})
	}
	all.Wait()
	return int(n.Load())
}

// during sends requests while something happens. A request fails if no task answers. No app may
// lack more than one task at any time, or any task at the end.
func (v *visitor) during(t *testing.T, happens func()) {
	t.Helper()
	wanted := map[string]int{"/web": 3, "/pair": 2}
	requests, failed, overBudget, lacking := 0, 0, 0, 0
	stop := traffic.Repeat(200*time.Millisecond, func() {
		for app, n := range wanted {
			got := v.answers(app)
			requests++
			switch {
			case got == 0:
				failed++
			case got < n-1:
				overBudget++
			case got < n:
				lacking++
			}
		}
	})
	func() {
		defer stop()
		happens()
	}()
	t.Logf("%d requests: %d failed, %d met an app over its budget, %d one within it",
		requests, failed, overBudget, lacking)
	if failed > 0 || overBudget > 0 || lacking == 0 {
		t.Error("apps must lose tasks, but only within their budgets")
	}
	for app, n := range wanted {
		if got := v.answers(app); got != n {
			t.Errorf("apply has ended, and %d of %d tasks of %s answer", got, n, app)
		}
	}
}
