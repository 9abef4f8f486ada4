//go:build acceptance

package swarm

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

const swarmHCL = `
swarm "main" {
  managers     = %s
  workers      = %s
  address_pool = ["172.28.0.0/16"]
  autolock     = %t
  labels       = { s2 = { disk = "ssd" } }

  network "back" {}
  secret "db" { value = %q }
  config "motd" { content = "hello" }
  %s
}
`

// heartbeat is a service of one task, which writes the times of its start and its end to its host.
const heartbeat = `docker service create -d --name one --no-resolve-image --endpoint-mode dnsrr \
--label clusterform.movable=/srv \
--update-order start-first --secret db-1 --mount type=bind,src=/srv,dst=/srv 127.0.0.1:1/busybox:1 sh -c \
'trap "echo \$(date +%s) stop >>/srv/life; exit" TERM; echo $(date +%s) start >>/srv/life; sleep 9999 & wait'`

// swarmLab is a swarm on lab hosts, of which some may be dead.
type swarmLab struct {
	t        *testing.T
	s        *lab.State
	dir      harness.Dir
	password string
	more     string
	dead     []string
	unlocked bool
}

func (l *swarmLab) alive() *lab.State {
	s := *l.s
	s.Hosts = slices.DeleteFunc(slices.Clone(s.Hosts), func(h lab.Host) bool { return slices.Contains(l.dead, h.Name) })
	return &s
}

func (l *swarmLab) declare(managers, workers string) {
	refs := func(names string) string {
		return "[" + regexp.MustCompile(`\w+`).ReplaceAllString(names, "host.$0,") + "]"
	}
	suite.Write(l.t, l.dir, "hosts.cf.hcl", harness.HostsHCL(l.alive(), lab.UserOps, true))
	suite.Write(l.t, l.dir, "main.cf.hcl", fmt.Sprintf(swarmHCL, refs(managers), refs(workers),
		!l.unlocked, l.password, l.more))
}

var swarmSecrets = regexp.MustCompile(`SWMTKN-|SWMKEY-|sesame-`)

func (l *swarmLab) run(code int, args ...string) string {
	l.t.Helper()
	r := suite.Must(l.t, l.dir, code, args...)
	if swarmSecrets.MatchString(r.Stdout + r.Stderr) {
		l.t.Errorf("%s shows a secret", args[0])
	}
	return r.Stdout + r.Stderr
}

// apply makes a change, and checks the roles that a manager lists afterwards.
func (l *swarmLab) apply(managers, workers string, flags ...string) string {
	l.t.Helper()
	l.declare(managers, workers)
	out := l.run(0, append([]string{"apply", "-auto-approve"}, flags...)...)
	var roles []string
	for role, names := range map[string]string{"manager": managers, "worker": workers} {
		for name := range strings.FieldsSeq(names) {
			roles = append(roles, name+" "+role+" active\n")
		}
	}
	slices.Sort(roles)
	const list = `docker node inspect -f '{{.Description.Hostname}} {{.Spec.Role}} {{.Spec.Availability}}' \
$(docker node ls -q) | sort`
	if got := suite.On(l.t, l.s, managers[:2], list); got != strings.Join(roles, "") {
		l.t.Fatalf("the nodes are\n%s", got)
	}
	return out
}

// kill cuts the power of hosts. The configuration no longer has them.
func (l *swarmLab) kill(hosts ...string) {
	for _, h := range hosts {
		if err := lab.Cut(l.t.Context(), l.s, h); err != nil {
			l.t.Fatal(err)
		}
	}
	l.dead = append(l.dead, hosts...)
}

// await waits up to five minutes for a command to succeed.
func (l *swarmLab) await(host, script string) {
	l.t.Helper()
	suite.On(l.t, l.s, host, "n=0; until "+script+"; do n=$((n+1)); [ $n -lt 150 ] || exit 1; sleep 2; done")
}

// wantNoGap checks that the heartbeat has moved, and that each task started before the previous one
// had ended.
func (l *swarmLab) wantNoGap() {
	var events []string
	for _, h := range l.s.Hosts {
		events = slices.AppendSeq(events, strings.Lines(suite.On(l.t, l.s, h.Name, "cat /srv/life 2>/dev/null || :")))
	}
	slices.Sort(events)
	running := 0
	for _, e := range events {
		if running++; strings.Contains(e, "stop") {
			running -= 2
		}
		if running == 0 || len(events) < 3 {
			l.t.Fatalf("the service didn't move without a gap:\n%s", strings.Join(events, ""))
		}
	}
}

// TestAcceptanceSwarm takes a swarm of Debian's engines through its life.
func TestAcceptanceSwarm(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	spec := lab.Spec{Name: "accswarm", InstallTools: true,
		Base: lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}}}
	for i := range 5 {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprint("s", i+1), Containers: true})
	}
	l := &swarmLab{t: t, s: suite.NewLabFrom(t, spec), dir: suite.NewDir(t, nil), password: "sesame-one"}
	s := l.s
	for _, h := range s.Hosts {
		suite.On(t, s, h.Name, fixture.ImportBusybox)
	}

	l.apply("s1", "s2")
	suite.On(t, s, "s1", heartbeat)
	l.await("s1", "docker service ls | grep 1/1")
	const tasks = "docker service ps -q one"
	before := suite.On(t, s, "s1", tasks)
	l.apply("s1 s2 s3", "")
	l.run(0, "plan", "-detailed-exitcode")
	if now := suite.On(t, s, "s1", tasks); now != before {
		t.Errorf("growing replaced tasks: %q, then %q", before, now)
	}
	suite.Want(t, l.run(0, "status"), `s1 +leader, ready, active`, `three managers`)
	suite.Want(t, l.run(0, "doctor"), `(?i)connection`)

	t.Log("the engines restart, and the first run is killed while a manager is locked")
	l.more = `docker { daemon = { log-level = "warn" } }`
	l.declare("s1 s2 s3", "")
	k := suite.ApplyAndKill(t, l.dir, suite.KillPoint{Event: 1, Of: func(e suite.Event) bool { return e.Hook.Operation == "restart docker" }})
	if k.Over || swarmSecrets.MatchString(k.Text) {
		t.Fatalf("the run wasn't killed, or shows a secret:\n%s", k.Text)
	}
	l.apply("s1 s2 s3", "")
	l.wantNoGap()

	t.Log("drift, and a secret that changes while a service uses it")
	suite.On(t, s, "s1", "docker node update --label-rm disk s2")
	suite.On(t, s, "s3", "systemctl stop docker.service 2>/dev/null")
	suite.Want(t, l.run(2, "drift"), `labels.disk`, `stopped`)
	suite.Want(t, suite.On(t, s, "s3", "systemctl is-active docker || :"), "^inactive")
	l.password = "sesame-two"
	suite.Want(t, l.apply("s1 s2 s3", ""), `db-1 -> db-2`, `the secret db-1 stays while these services use it: one`)

	t.Log("five managers, of which a dead and a living one leave")
	l.apply("s1 s2 s3 s4 s5", "")
	suite.Want(t, suite.AdoptCopy(t, s, "found"), `swarm "main"`, `autolock += true`, `disk = "ssd"`, `network "back"`)
	l.kill("s5")
	l.await("s1", "docker node ls | grep 's5 .*Down'")
	l.unlocked = true // Docker can't force a new cluster with autolock
	l.apply("s2 s3 s4", "", "-forget=s5")
	suite.Want(t, suite.On(t, s, "s1", "docker info -f '{{.Swarm.LocalNodeState}}'"), "^inactive")
	l.run(0, "plan", "-detailed-exitcode")

	t.Log("the quorum is lost")
	l.kill("s3", "s4")
	l.await("s2", "! docker node ls") // a leader goes on answering until it notices
	l.declare("s2", "")
	suite.Want(t, l.run(7, "apply", "-auto-approve", "-forget=s3,s4"), `lost its quorum`, `force_new_cluster`)
	l.more += "\nforce_new_cluster = true"
	l.apply("s2", "", "-forget=s3,s4")
	l.await("s2", "docker service ls | grep 1/1")

	for _, h := range l.alive().Hosts {
		const search = "{ cat /var/lib/clusterform/*/ledger.json; journalctl -o cat; } 2>&1; :"
		if swarmSecrets.MatchString(suite.On(t, s, h.Name, search)) {
			t.Errorf("the ledger or the log of %s has a secret", h.Name)
		}
	}
	suite.Want(t, l.run(7, "destroy", "-auto-approve"), `used by the service one`)
	l.run(0, "destroy", "-auto-approve", "-allow=in-use")
	suite.Want(t, suite.On(t, s, "s2", "docker info -f '{{.Swarm.LocalNodeState}}'; docker ps -q"), "^inactive\n$")
}

const agentsToWorkersHCL = `
package_source "mesos" {
  deb { file = %q }
}

mesos "old" {
  open = true
  version         = "1.12.0"
  source          = package_source.mesos
  standalone      = true
  allow_colocated = true

  masters { hosts = host.m }

  agents "plain" {
    hosts     = host.m
    flags     = { systemd_enable_support = "false" }
    isolators = ["posix/cpu", "posix/mem"]
    launcher  = "posix"
  }

  agents "docker" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    flags          = { systemd_enable_support = "false" }
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    docker { daemon = { live-restore = true } }
  }
}

swarm "new" {
  managers     = host.m
  workers      = []
  address_pool = ["172.28.0.0/16"]
}
`

// TestAcceptanceAgentBecomesWorker moves a host with its engine from Mesos to a swarm in one plan.
func TestAcceptanceAgentBecomesWorker(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLabFrom(t, lab.Spec{Name: "accworker", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "m", Containers: true}, {Name: "a", Containers: true}}})
	deb, err := mesostest.StandIn(standin.BuildDeb, standin.Options{Version: "1.12.0"})
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(agentsToWorkersHCL, deb)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, "root", false), "main.cf.hcl": text})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "a", "docker volume create kept")

	suite.Edit(t, d, "main.cf.hcl", regexp.MustCompile(`(?s)agents "docker".*?\n  }\n`).FindString(text), "")
	suite.Edit(t, d, "main.cf.hcl", "= []", "= host.a")
	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, r.Stdout, `(?s)\d+/\d+ - +mesos.old.agent\["a"\].*\d+/\d+ ~ +swarm.new.worker\["a"\].docker .*`+
		`\d+/\d+ \+ +swarm.new.worker\["a"\].node`)
	suite.Want(t, suite.On(t, s, "a", "docker info -f '{{.Swarm.LocalNodeState}} {{.LiveRestoreEnabled}}'; "+
		"docker volume ls -q; pidof mesos-agent; ls /etc | grep mesos; :"),
		"^active false\nkept\n$")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	for _, h := range []string{"m", "a"} {
		suite.Want(t, suite.On(t, s, h, "command -v dockerd; ls /var/lib/docker; echo clean"), "^clean\n$")
	}
}
