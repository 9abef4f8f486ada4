//go:build acceptance

package apps

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/steps/lab"
)

const secondMarathonHCL = `
marathon "second" {
  open = true
  hosts   = host.m2
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  zk_path = "/second"
  ` + mesostest.QuickJavaHCL + `
}
`

// pageHCL is a program that serves the name of its version. Those named broken never listen.
const pageHCL = `
  command = "echo %[1]s $${#TOKEN} >page; grep -q broken page && sleep 1000; exec perl /usr/local/bin/serve $%[2]s page"
  env     = { TOKEN = sensitive("open-sesame-app") }
  cpus    = 0.05
  memory  = "32MiB"

  port "http" {}
  health {
    http     = "/"
    interval = "2s"
    timeout  = "1s"
  }
`

// site is an app or a pod that serves one page, in a configuration with two Marathons.
type site struct {
	t   *testing.T
	lab *lab.State
	dir harness.Dir
	pod bool
}

// declare writes the block for a version, with further settings.
func (s site) declare(version string, settings ...string) {
	program, timeout := fmt.Sprintf(pageHCL, version, "PORT_HTTP"), "2m"
	if s.pod {
		program = "container \"server\" {" + fmt.Sprintf(pageHCL, version, "ENDPOINT_HTTP") + "}\n"
	}
	if strings.Contains(version, "broken") {
		timeout = "8s"
	}
	text := strings.Join(settings, "\n")
	if !strings.Contains(text, "platform") {
		text += "\nplatform = marathon.main"
	}
	suite.Write(s.t, s.dir, "site.cf.hcl", fmt.Sprintf("app \"site\" {\n%s\ntimeout = %q\n%s}\n", text, timeout, program))
}

func (s site) run(code int, args string, patterns ...string) {
	s.t.Helper()
	r := suite.Must(s.t, s.dir, code, strings.Fields(args)...)
	if strings.Contains(r.Stdout+r.Stderr, "open-sesame") {
		s.t.Errorf("a secret shows in\n%s", r)
	}
	suite.Want(s.t, r.Stdout+r.Stderr, patterns...)
}

// marathon asks the first Marathon.
func (s site) marathon(path string) string {
	s.t.Helper()
	return suite.On(s.t, s.lab, "m1", "curl -sf 'localhost:8080"+path+"'")
}

// servers returns the process ids of the tasks that listen.
func (s site) servers() []string {
	return strings.Fields(suite.On(s.t, s.lab, "m1", "pgrep -f '^perl /usr/local/bin/serve' || :"))
}

// serves expects that this many tasks run, and that all of them answer with a version. It counts ports, because a
// task forks for each request.
func (s site) serves(version string, tasks int) {
	s.t.Helper()
	got := suite.On(s.t, s.lab, "m1", `pgrep -fx 'sleep 1000'
		pgrep -af '^perl /usr/local/bin/serve' | cut -d ' ' -f 4 | sort -u |
		while read -r port; do curl -sf "localhost:$port"; done`)
	if got != strings.Repeat(version+" 15\n", tasks) {
		s.t.Fatalf("want %d times %q, got %q", tasks, version, got)
	}
}

// interrupt applies a version, and sends a signal as soon as Marathon has it.
func (s site) interrupt(version string, signal os.Signal) harness.Result {
	s.t.Helper()
	s.declare(version, "instances = 2")
	suite.Edit(s.t, s.dir, "site.cf.hcl", `"8s"`, `"10m"`)
	r := suite.Start(s.t, s.dir, "apply", "-auto-approve")
	suite.Eventually(s.t, "the deployment", func() bool {
		return strings.Contains(s.marathon("/v2/groups?embed=group.apps&embed=group.pods"), version)
	})
	if err := r.Cmd.Process.Signal(signal); err != nil {
		s.t.Fatal(err)
	}
	return r.Wait()
}

// TestAcceptanceAppsWayBack changes an app and a pod that are in service, in ways that fail or are
// interrupted. The last healthy version serves after each of them.
func TestAcceptanceAppsWayBack(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	l := suite.NewLab(t, "accappsback", suite.JavaBase, "m1", "m2")
	suite.On(t, l, "m1", serveFile)
	s := site{t: t, lab: l, dir: suite.NewDir(t, map[string]string{
		"hosts.cf.hcl":    harness.HostsHCL(l, lab.UserOps, true),
		"main.cf.hcl":     fmt.Sprintf(oneHostHCL, mesostest.PackageOf(t, mesostest.Version)),
		"marathon.cf.hcl": oneMarathonHCL + secondMarathonHCL + mesostest.ArchiveHCL(t, "marathon", "1.10.26"),
	})}
	const apply = "apply -auto-approve"
	for _, s.pod = range []bool{true, false} {
		s.declare("one", "instances = 2")
		s.run(0, apply)

		// Neither interrupted version becomes the one to go back to. The run that finds the
		// second one unfinished ends when the healthy one serves again.
		if r := s.interrupt("broken-first", os.Interrupt); r.Code != 130 {
			t.Errorf("after ^C: %s", r)
		}
		s.interrupt("broken-second", os.Kill)
		s.declare("broken-second", "instances = 2")
		s.run(1, apply, "its last deployment isn't finished", "The change was rolled back")
		s.serves("one", 2)

		s.declare("two", "instances = 2")
		s.run(0, apply)
		s.run(0, "app rollback site -auto-approve", "echo two.* -> echo one")
		s.serves("one", 2)
		s.run(0, apply)
		s.run(0, "apply -rollback -auto-approve", "echo two.* -> echo one")
		s.serves("one", 2)
		if ledger := suite.On(t, l, "m1", "cat /var/lib/clusterform/*/ledger.json"); strings.Contains(ledger, "open-sesame") {
			t.Errorf("a secret is in the ledger:\n%s", ledger)
		}
		suite.Write(t, s.dir, "site.cf.hcl", "")
		s.run(0, apply)
		suite.Eventually(t, "the end of the tasks", func() bool { return len(s.servers()) == 0 })
		if !sample.Long() {
			return // the cases of apps run in memory, which has no pods
		}
	}

	// An app that becomes healthy succeeds, although another one holds up their deployment.
	suite.Write(t, s.dir, "later.cf.hcl", mesostest.LaterAppHCL)
	s.declare("broken-third", "instances = 1")
	s.run(1, apply, "1 added, 0 changed, 0 destroyed, 1 failed")
	suite.Write(t, s.dir, "later.cf.hcl", "")
	suite.Write(t, s.dir, "site.cf.hcl", "")
	s.run(0, apply)

	// Scaling keeps the tasks and their limits.
	const limits = "marathon {\nresourceLimits = { cpus = 1 }\n}"
	s.declare("one", "instances = 1", limits)
	s.run(0, apply)
	first := s.servers()[0]
	s.declare("one", "instances = 2", limits)
	s.run(0, apply, "no task is replaced")
	suite.Want(t, strings.Join(s.servers(), " "), `\b`+first+`\b`)
	suite.Want(t, s.marathon("/v2/apps/site"), `"resourceLimits"`)

	// An app that moves, or gets another name, stays until its successor is healthy.
	s.declare("broken", "platform = marathon.second")
	s.run(1, apply, "it keeps running until /site on marathon.second is healthy", "1 change that depends on this one was not started")
	s.declare("broken", `name = "renamed"`)
	s.run(1, apply, "2 changes that depend on this one were not started")
	suite.Want(t, strings.Join(s.servers(), " "), `\b`+first+`\b`)
	s.declare("moved", "platform = marathon.second")
	s.run(0, apply)
	suite.Eventually(t, "the end of the old tasks", func() bool { return len(s.servers()) == 1 })
	if left := s.marathon("/v2/apps"); strings.Contains(left, `"id"`) {
		t.Errorf("the first Marathon still has %s", left)
	}
	s.run(0, "apply -rollback -auto-approve", "The rollback is incomplete", "were not undone")
	s.serves("moved", 1)

	// An app that another configuration has taken over stays when its block is removed.
	suite.On(t, l, "m2", `curl -sf -X PUT -H 'Content-Type: application/json' localhost:8080/v2/apps/site \
		-d '{"labels": {"clusterform": "other"}}'`)
	suite.Write(t, s.dir, "site.cf.hcl", "")
	s.run(0, apply, `it now belongs to the configuration "other"`)
	suite.On(t, l, "m2", "curl -sf localhost:8080/v2/apps/site")
	s.run(0, "plan -detailed-exitcode")
}
