//go:build acceptance

package apps

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const oneMarathonHCL = `
marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + mesostest.QuickJavaHCL + `
}
`

// podHCL has one container that writes a page, and another one that serves it.
const podHCL = `
app "site" {
  platform  = marathon.main
  instances = 2
  timeout   = "90s"

  volume "pages" {}

  container "writer" {
    command = "echo one $${#TOKEN} > pages/index; echo written; sleep 1000"
    env     = { TOKEN = sensitive("open-sesame-pod") }
    cpus    = 0.05
    memory  = "32MiB"
  }

  container "server" {
    command = "exec perl /usr/local/bin/serve $ENDPOINT_HTTP pages/index"
    cpus    = 0.05
    memory  = "32MiB"

    port "http" {}
    health {
      http     = "/"
      interval = "3s"
    }
  }

  marathon {
    containers = { server = { lifecycle = { killGracePeriodSeconds = 1 } } }
  }
}

output "urls" { value = app.site.urls }
`

// serveFile answers every request with the content of a file.
const serveFile = `cat >/usr/local/bin/serve <<'X'
use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
$s = IO::Socket::INET->new(LocalPort => $ARGV[0], Listen => 9, ReuseAddr => 1) or die;
while ($c = $s->accept) { while (<$c>) { last if /^\r?$/ } print $c "HTTP/1.0 200 OK\r\n\r\n", qx(cat $ARGV[1]); close $c }
X`

const pinnedHCL = `
builder "local" {
  registry %[1]q { plain_http = true }
}

app "pinned" {
  platform  = marathon.main
  image     = "%[1]s/web:1"
  pin       = true
  instances = 0
}
`

// TestAcceptancePods takes an app with two containers through its life.
func TestAcceptancePods(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accpods", suite.JavaBase, "m1")
	suite.On(t, s, "m1", serveFile)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, mesostest.PackageOf(t, "1.11.0")),
		"marathon.cf.hcl": oneMarathonHCL + mesostest.ArchiveHCL(t, "marathon", "1.10.26"), "app.cf.hcl": podHCL})
	run := func(code int, args string, patterns ...string) {
		t.Helper()
		r := suite.Must(t, d, code, strings.Fields(args)...)
		if strings.Contains(r.Stdout+r.Stderr, "open-sesame") {
			t.Errorf("a secret shows in\n%s", r)
		}
		suite.Want(t, r.Stdout+r.Stderr, patterns...)
	}
	serves := func(page string, instances int) {
		t.Helper()
		var pages []string
		for _, url := range servedAt.FindAllString(suite.Must(t, d, 0, "output", "urls").Stdout, -1) {
			pages = append(pages, suite.On(t, s, "m1", "curl -sf "+url))
		}
		if got := strings.Join(pages, ""); got != strings.Repeat(page+" 15\n", instances) {
			t.Errorf("want %d times %q, got %q", instances, page, got)
		}
	}
	tasks := func() string { return suite.On(t, s, "m1", "pgrep -fx 'sleep 1000' || :") }
	run(0, "apply -auto-approve", `containers\.writer\.env\.TOKEN`)
	run(0, "plan -detailed-exitcode")
	serves("one", 2)

	first := tasks()
	suite.Edit(t, d, "app.cf.hcl", "instances = 2", "instances = 3")
	run(0, "apply -auto-approve", "scales from 2 to 3; no task is replaced")
	if now := tasks(); !strings.HasPrefix(now, first) || now == first {
		t.Errorf("the tasks were %q and are %q", first, now)
	}
	suite.Edit(t, d, "app.cf.hcl", "echo one", "echo two")
	run(0, "apply -auto-approve", `containers\.writer\.exec\.command\.shell`, "at least 3 of 3 keep serving")
	serves("two", 3)
	run(0, "plan -detailed-exitcode")

	// A container that fails takes the whole app back to its previous version.
	back := suite.Edit(t, d, "app.cf.hcl", "sleep 1000", "exit 3")
	suite.Edit(t, d, "app.cf.hcl", "90s", "20s")
	run(1, "apply -auto-approve", "The change was rolled back")
	back()
	run(0, "apply -auto-approve")
	serves("two", 3)

	run(0, "app rollback site -auto-approve", "echo two.* -> echo one")
	serves("one", 3)
	run(0, "apply -auto-approve")
	run(0, "app scale site 1 -auto-approve", "scales from 3 to 1")
	first = tasks()
	run(0, "app restart site -auto-approve", "replaces one task")
	if tasks() == first {
		t.Errorf("the task %s wasn't replaced", first)
	}
	run(0, "app logs site", `writer +written`)
	run(1, "app exec site -- true", "choose one with -container: server, writer")
	if mesostest.RealFrameworks != "" { // the stand-in runs all containers in one task
		run(0, "app exec site -container=writer -- printenv MARATHON_CONTAINER_ID", "^writer\n$")
	}
	suite.Edit(t, d, "app.cf.hcl", "instances = 3", "instances = 1")
	suite.Want(t, suite.AdoptCopy(t, s, "small"), `container "writer" \{`, `TOKEN += var\.`)

	// Somebody else starts a deployment that can't end.
	suite.On(t, s, "m1", `curl -sf -X PUT -H 'Content-Type: application/json' localhost:8080/v2/apps/stuck -d '{"cmd": "sleep 1001", "cpus": 64}'`)
	suite.Write(t, d, "stuck.cf.hcl", "app \"stuck\" {\n  platform = marathon.main\n  command = \"sleep 1001\"\n  cpus = 0.1\n  timeout = \"3s\"\n}\n")
	run(0, "plan -allow=takeover", `deployment \S+ locks it, and apply waits for its end; -force cancels it`)
	run(1, "app restart stuck -auto-approve", "cancel it with -force")
	suite.Edit(t, d, "stuck.cf.hcl", "3s", "90s")
	run(0, "apply -auto-approve -force -allow=takeover", `this cancels deployment`)

	// A tag that moves is a change of a pinned app.
	registry := fixture.StartRegistry(t, s)
	suite.Write(t, d, "pinned.cf.hcl", fmt.Sprintf(pinnedHCL, registry))
	run(1, "plan", "can't be pinned")
	run(0, "app list")
	for _, content := range []string{"one", "two"} {
		fixture.PushLayer(t, registry+"/web:1", static.NewLayer([]byte(content), types.DockerLayer), v1.Config{}, authn.Anonymous)
		run(0, "apply -auto-approve", `web:1@sha256:[0-9a-f]{64}`)
		run(0, "plan -detailed-exitcode")
	}

	suite.Write(t, d, "app.cf.hcl", "")
	run(0, "apply -auto-approve", `app\.site`, "kills 1 task")
	suite.Eventually(t, "the end of the tasks", func() bool { return tasks() == "" })
}

var servedAt = regexp.MustCompile(`http://[\d.:]+`)
