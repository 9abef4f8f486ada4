//go:build acceptance

package apps

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/steps/lab"
)

const gatesHCL = `
clusterform { name = "gates" }

variable "agent_flags" {
  type    = map(string)
  default = {}
}
variable "master_flags" {
  type    = map(string)
  default = {}
}
variable "marathon_flags" {
  type    = map(string)
  default = {}
}
variable "rack" { default = "r1" }
variable "instances" { default = 3 }
variable "drain" {
  type    = string
  default = null
}
` + mesostest.PackagesHCL + `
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

  masters {
    hosts = [host.m1, host.m2, host.m3]
    # Firewalls cut agents off for longer than the default allows.
    flags = merge({ max_agent_ping_timeouts = "20" }, var.master_flags)
  }

  agents "default" {
    hosts      = [host.a1, host.a2, host.a3]
    credential = "agent"
    launcher   = "posix"
    isolators  = ["posix/cpu", "posix/mem"]
    attributes = { rack = var.rack }
    resources  = { cpus = 2, mem = "1GB", disk = "1GB", ports = "31000-32000" }
    flags      = merge({ systemd_enable_support = "false" }, var.agent_flags)
  }

  credential "agent" { secret = sensitive("sesame-agent") }
  authentication { agents = true }

  rollout { drain = var.drain }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  role    = "apps"
  heap    = "300MB"
  flags   = var.marathon_flags
}
`

// servedApp is an app block with a name, instances and further lines.
func servedApp(name, instances, more string) string {
	_, server, _ := strings.Cut(slowServer, "done; ")
	return fmt.Sprintf(`
app %q {
  platform  = marathon.main
  command   = %q
  instances = %s
  cpus      = 0.1
  memory    = "64MB"
  port "http" {}
  marathon {
    healthChecks = [{ protocol = "MESOS_HTTP", path = "/", portIndex = 0, delaySeconds = 0, intervalSeconds = 1 }]
  }
  %s
}
`, name, server, instances, more)
}

// gated is a cluster of three masters and three agents, with Marathon.
type gated struct {
	s *lab.State
	d harness.Dir
	*visitor
}

var gatedAgents = []string{"a1", "a2", "a3"}

func newGated(t *testing.T, name, apps string) gated {
	suite.InTurn(t)
	s := suite.NewLab(t, name, suite.JavaBase, "m1", "m2", "m3", "a1", "a2", "a3")
	mesos, marathon := mesostest.Packages(t)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": fmt.Sprintf(gatesHCL, mesos.File, marathon, mesos.Version),
		"apps.cf.hcl": apps, "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	return gated{s, d, &visitor{marathon: "http://" + suite.Address(t, s, "m1") + ":8080", known: map[string][]string{}}}
}

// apply runs with these variables, while a client asks apps. It fails the test if one of them doesn't answer.
func (g gated) apply(t *testing.T, code int, apps []string, variables ...string) harness.Result {
	t.Helper()
	args := []string{"apply", "-auto-approve"}
	for _, v := range variables {
		args = append(args, "-var="+v)
	}
	requests, failed := 0, 0
	stop := traffic.Repeat(200*time.Millisecond, func() {
		for _, app := range apps {
			requests++
			answers := g.answers(app)
			if answers == 0 { // a task may have been replaced between listing it and asking it
				answers = g.answers(app)
			}
			if answers == 0 {
				failed++
			}
		}
	})
	defer stop()
	began := time.Now()
	r := suite.Must(t, g.d, code, args...)
	stop()
	t.Logf("%v took %s; %d of %d requests failed\n%s", variables, time.Since(began).Round(time.Second), failed, requests,
		r.Stderr)
	if failed > 0 {
		t.Errorf("%d requests failed", failed)
	}
	return r
}

// reject makes a host refuse new connections to a port from some hosts, until the returned function is called.
func (g gated) reject(t *testing.T, host, port string, from ...string) (allow func()) {
	var sources []string
	for _, h := range from {
		sources = append(sources, suite.Address(t, g.s, h))
	}
	rule := func(verb string) {
		out, err := exec.Command("nsenter", "--net="+filepath.Join(g.s.Dir, "hosts", host, "net"), "iptables", verb,
			"INPUT", "-p", "tcp", "--syn", "--dport", port, "-s", strings.Join(sources, ","),
			"-j", "REJECT").CombinedOutput()
		if err != nil {
			t.Fatalf("iptables: %v: %s", err, out)
		}
	}
	rule("-A")
	return func() { rule("-D") }
}

func (g gated) agentProcesses(t *testing.T) (pids []string) {
	for _, h := range gatedAgents {
		pids = append(pids, suite.On(t, g.s, h, "systemctl show -p MainPID --value mesos-slave"))
	}
	return pids
}

// uselessAgent is a change of the agents that must fail for a cause. mode has further variables.
type uselessAgent struct {
	name, change, mode string
	firewall           func(*testing.T) []func()
	cause              string
}

// TestAcceptanceUselessMembers makes changes after which a daemon runs, but can't do its job. Each must stop at the
// first member, name its cause, and cost no request.
func TestAcceptanceUselessMembers(t *testing.T) {
	suite.AskForResources(t)
	g := newGated(t, "accuseless", servedApp("web", "var.instances", ""))
	const harmless, needed, idle = `agent_flags={gc_delay="2days"}`, "drain=needed", "instances=0"
	const noLauncher = `agent_flags={launcher_dir="/usr/lib/mesos"}`
	const proxy = `agent_flags={executor_environment_variables=` +
		`"{\"PATH\":\"/usr/bin:/bin\",\"http_proxy\":\"http://127.0.0.1:3128\"}"}`
	masters := []string{"m1", "m2", "m3"}
	fromMasters := func(t *testing.T) (undo []func()) {
		for _, h := range gatedAgents {
			undo = append(undo, g.reject(t, h, "5051", masters...))
		}
		return undo
	}
	fromAgents := func(t *testing.T) (undo []func()) {
		for _, h := range masters {
			undo = append(undo, g.reject(t, h, "5050", gatedAgents...))
		}
		return undo
	}
	for _, c := range harness.Sample(t, []uselessAgent{
		{"no launcher", noLauncher, "", nil, "TASK_FAILED"},
		{"no time for executors", `agent_flags={executor_registration_timeout="1ms"}`, needed, nil, "TASK_FAILED"},
		{"no shell in PATH", `agent_flags={executor_environment_variables="{\"PATH\":\"/opt/bin\"}"}`, needed, nil,
			"TASK_FAILED"},
		{"a proxy for health checks", proxy, needed, nil, "HTTP health checks need"},
		{"wrong address", `agent_flags={advertise_ip="127.0.0.1"}`, "", nil, `reach it at 127\.0\.0\.1:5051`},
		{"masters can't connect", harmless, "", fromMasters, "hasn't registered with the leading master|lost its conn"},
		{"masters can't connect, in place", harmless, needed, fromMasters, "lost its connection"},
		{"agents can't connect", harmless, needed, fromAgents, "(?i)connection refused"},
		{"no launcher, idle", noLauncher, idle, nil, "TASK_FAILED"},
		{"wrong port", `agent_flags={advertise_port="5999"}`, idle, nil, `reach it at \S+:5999`},
	}) {
		t.Run(c.name, func(t *testing.T) {
			apps, mode := []string{"/web"}, strings.Fields(c.mode)
			if c.mode == idle {
				apps = nil
				g.apply(t, 0, nil, mode...)
			}
			var undo []func()
			if c.firewall != nil {
				undo = c.firewall(t)
			}
			before := g.agentProcesses(t)
			r := g.apply(t, 1, apps, append(mode, c.change)...)
			suite.Want(t, suite.OneLine(r.Stderr), c.cause)
			same := func(pid string) bool { return slices.Contains(before, pid) }
			restarted := slices.DeleteFunc(g.agentProcesses(t), same)
			if len(restarted) > 1 {
				t.Errorf("the change has reached %d agents", len(restarted))
			}
			switch {
			case len(restarted) == 0:
			case c.mode == needed && c.firewall == nil:
				// It wasn't drained, so it serves again. The exit code depends on whether it had tasks.
				suite.Want(t, g.d.Run(t.Context(), "status").Stdout, "Agents +3/3")
			default:
				suite.Want(t, suite.Must(t, g.d, 2, "status").Stdout, "Agents +2/3")
			}
			for _, allow := range undo {
				allow()
			}
			g.apply(t, 0, apps, mode...)
			mesostest.WantAgents(t, g.s, mesostest.Leader(t, g.s, masters...), gatedAgents...)
		})
	}

	// The first agent with tasks loses them, so this change costs requests.
	t.Run("no time for executors to return", func(t *testing.T) {
		g.apply(t, 0, nil)
		r := g.apply(t, 1, nil, needed, `agent_flags={executor_reregistration_timeout="1ns"}`)
		suite.Want(t, suite.OneLine(r.Stderr), "gave up waiting .* ended with the agent", "was restored")
	})

	t.Run("wrong address of the masters", func(t *testing.T) {
		g.apply(t, 0, nil)
		leader := mesostest.Leader(t, g.s, masters...)
		r := g.apply(t, 1, []string{"/web"}, `master_flags={advertise_ip="127.0.0.1"}`)
		suite.Want(t, suite.OneLine(r.Stderr), `reachable at 127\.0\.0\.1:5050`, "was restored")
		if now := mesostest.Leader(t, g.s, masters...); now != leader {
			t.Errorf("%s led, and now %s does", leader, now)
		}
		suite.Must(t, g.d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("a Marathon that places nothing", func(t *testing.T) {
		r := g.apply(t, 1, []string{"/web"}, `marathon_flags={accepted_resource_roles_default_behavior="reserved"}`)
		suite.Want(t, suite.OneLine(r.Stderr), "declines every offer: UnfulfilledRole", "m1 was restored")
		suite.Want(t, g.apply(t, 0, []string{"/web"}, `marathon_flags={decline_offer_duration="60000"}`).Stdout,
			`marathon.main.instance\["m1"\].test`)
		var list struct{ Apps []struct{ ID string } }
		if err := mesostest.GetJSON(g.marathon+"/v2/apps", &list); err != nil || len(list.Apps) != 1 {
			t.Errorf("Marathon has the apps %v: %v", list.Apps, err)
		}
	})

	// Standbys make no offers, so this shows only when a changed master leads.
	t.Run("masters that offer nothing", func(t *testing.T) {
		r := g.apply(t, 1, []string{"/web"}, `master_flags={min_allocatable_resources="cpus:99"}`)
		suite.Want(t, suite.OneLine(r.Stderr), "offers it to nobody", "m1 was restored", "m2 was restored",
			"m3 was restored")
		mesostest.WantAgents(t, g.s, mesostest.Leader(t, g.s, masters...), gatedAgents...)
		suite.Must(t, g.d, 0, "verify")
	})
}

// TestAcceptanceMaintenanceWindows changes agents under a database and an app with one instance.
func TestAcceptanceMaintenanceWindows(t *testing.T) {
	suite.AskForResources(t)
	g := newGated(t, "accwindows", servedApp("web", "var.instances", "")+servedApp("single", "1", ""))
	suite.Write(t, g.d, "db.cf.hcl", servedApp("db", "1", `volume "data" { size = "20MB" }`))
	suite.Must(t, g.d, 0, "apply", "-auto-approve")
	leader := "http://" + suite.Address(t, g.s, mesostest.Leader(t, g.s, "m1", "m2", "m3")) + ":5050"
	const foreign = `{"windows":[{"machine_ids":[{"hostname":"other","ip":"10.9.9.9"}],` +
		`"unavailability":{"start":{"nanoseconds":1900000000000000000}}}]}`
	(&visitor{marathon: leader}).send(t, http.MethodPost, "/maintenance/schedule", foreign)
	scheduled := func() (addresses []string) {
		var status struct {
			Machines []struct{ ID struct{ IP string } } `json:"draining_machines"`
		}
		_ = mesostest.GetJSON(leader+"/maintenance/status", &status) // the foreign window shows that it has answered
		for _, m := range status.Machines {
			addresses = append(addresses, m.ID.IP)
		}
		return addresses
	}
	onlyForeign := func(t *testing.T) {
		if got := scheduled(); !slices.Equal(got, []string{"10.9.9.9"}) {
			t.Errorf("the schedule has %v", got)
		}
	}
	all := []string{"/web", "/single", "/db"}

	t.Run("a restart costs no request, and each agent has its window", func(t *testing.T) {
		seen := map[string]bool{}
		stop := traffic.Repeat(100*time.Millisecond, func() {
			for _, address := range scheduled() {
				seen[address] = true
			}
		})
		defer stop()
		r := g.apply(t, 0, all, `agent_flags={gc_delay="2days"}`)
		stop()
		suite.Want(t, suite.OneLine(r.Stdout), "gentler than a drain: /db has one instance")
		for _, h := range gatedAgents {
			if !seen[suite.Address(t, g.s, h)] {
				t.Errorf("%s was never in the schedule, only %v", h, seen)
			}
		}
		onlyForeign(t)
	})

	suite.RunIfLong(t, "the run after a killed one ends its window", func(t *testing.T) {
		restarts := func(e suite.Event) bool { return strings.Contains(suite.Operation(e), "restart mesos-slave") }
		if r := suite.ApplyAndKill(t, g.d, suite.KillPoint{Event: 1, Of: restarts}); r.Over || len(scheduled()) != 2 {
			t.Fatalf("the killed run has left the windows %v:\n%s", scheduled(), r.Text)
		}
		suite.Must(t, g.d, 0, "apply", "-auto-approve", "-lock-timeout=60s")
		onlyForeign(t)
	})

	suite.RunIfLong(t, "a single task that must move gets its successor first", func(t *testing.T) {
		suite.Write(t, g.d, "db.cf.hcl", "")
		suite.Must(t, g.d, 0, "apply", "-auto-approve", "-allow=data-loss")
		suite.Want(t, g.apply(t, 0, all[:2], "rack=r2").Stdout, "/single +1 of 1 serve")
		onlyForeign(t)
	})
}
