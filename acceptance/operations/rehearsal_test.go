//go:build acceptance

package operations

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

// committed makes a repository whose branch main has these files.
func committed(t *testing.T, files map[string]string) harness.Dir {
	d := suite.NewDir(t, files)
	fixture.ShellIn(t, d.Path, `git init -q -b main; git add .
		git -c user.name=ci -c user.email=ci@example.com commit -qm first`)
	return d
}

const rehearsed = `
host "m1" { address = "10.0.0.11" }
host "a" {
  count   = 12
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}
package_source "mesos" {
  deb { file = %q }
}
package_source "marathon" {
  deb { file = %q }
}
package "busybox" { on = host.a }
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
    hosts = host.a
    flags = { gc_delay = "7days" }
  }
}
marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  flags   = { enable_features = "task_killing" }
}
proxy "edge" {
  on        = host.m1
  platforms = [marathon.main]
}
app "web" {
  platform  = marathon.main
  command   = "echo first >index.html; touch health; exec busybox httpd -f -p $PORT0"
  instances = 6
  cpus      = 0.1
  memory    = "32MB"
  port "http" {
    route { host = "web.example.com" }
  }
  health {
    http     = "/health"
    interval = "2s"
  }
  depends_on = [package.busybox]
}
app "single" {
  platform = marathon.main
  command  = "echo first >index.html; sleep 1; exec busybox httpd -f -p $PORT0"
  overlap  = false
  cpus     = 0.1
  memory   = "32MB"
  port "http" {}
  health {
    http     = "/"
    interval = "2s"
  }
  depends_on = [package.busybox]
}
`

// TestAcceptanceRehearsal rehearses an upgrade of agents with default settings, and of two apps. The plan announces
// the downtime of one of them. The long form also has a release that is healthy, but doesn't serve its page.
func TestAcceptanceRehearsal(t *testing.T) {
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	text := fmt.Sprintf(rehearsed, mesos.File, marathon, mesos.Version)
	d := committed(t, map[string]string{"main.cf.hcl": text})
	suite.Rewrite(t, d, "main.cf.hcl", "first", "second", "7days", "2days")
	report := filepath.Join(t.TempDir(), "report.xml")
	r := suite.Must(t, d, 0, "test", "-from=main", "-max-agents=2", "-junit-xml="+report)
	suite.Want(t, r.Stdout, "hosts  a0, a1, m1", "shrink from 12 hosts to 2", "Success: 5 passed, 0 failed",
		`app.web +http://web.example.com/ +\d\d+ +0 +- `, `app.single +its tasks +\d+ +[1-9]\d* +[\d.]+ s +downtime`)
	suite.Want(t, string(fixture.ReadFile(t, report)), `tests="5" failures="0"`, "<system-out>.*app.web")

	suite.RunIfLong(t, "unannounced downtime", func(t *testing.T) {
		suite.Write(t, d, "main.cf.hcl", strings.Replace(text, "echo first >index.html; touch", "touch", 1))
		r := suite.Must(t, d, 1, "test", "-from=main", "-max-agents=2")
		suite.Want(t, r.Stdout, "fail +the change",
			"app.web failed at http://web.example.com/ without notice: status 404")
	})
}

const forTeams = `
output "marathon" { value = marathon.main }
output "edge" { value = host.m1 }
`

const ofTeam = `
configuration "platform" { source = "../platform" }
proxy "edge" {
  on        = configuration.platform.edge
  groups    = ["external"]
  platforms = [configuration.platform.marathon]
}
app "shop" {
  platform = configuration.platform.marathon
  command  = "touch index.html health; busybox httpd -f -p $PORT1 & exec busybox httpd -f -p $PORT0"
  cpus     = 0.1
  memory   = "32MB"
  labels   = { HAPROXY_GROUP = "external", HAPROXY_1_VHOST = "old.example.com" }
  port "http" {
    route { host = "shop.example.com" }
  }
  port "old" {}
  health {
    http     = "/health"
    interval = "2s"
  }
}
`

// TestAcceptanceRehearsalOfTeam rehearses an app whose cluster belongs to another configuration. One of its host names
// is in a label for marathon-lb.
func TestAcceptanceRehearsalOfTeam(t *testing.T) {
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	platform, _, _ := strings.Cut(fmt.Sprintf(rehearsed, mesos.File, marathon, mesos.Version), `proxy "edge"`)
	d := committed(t, map[string]string{
		"platform/main.cf.hcl": platform + forTeams,
		"team/main.cf.hcl":     ofTeam,
	})
	suite.Rewrite(t, d, "team/main.cf.hcl", "touch index.html health", "touch health")
	r := suite.Must(t, d, 1, "-chdir=team", "test", "-from=main", "-max-agents=2")
	suite.Want(t, r.Stdout, "platform is installed as it is now",
		"app.shop failed at http://shop.example.com/ without notice: status 404",
		"app.shop failed at http://old.example.com/ without notice: status 404")
}

const outwards = `
host "h" { address = "10.0.0.11" }
docker "main" { on = host.h }
image "job" {
  from = "scratch"
  copy {
    source = "server"
    to     = "/"
  }
  copy {
    content = "first"
    to      = "/etc/word"
  }
  entrypoint = ["/server"]
  tags       = ["%[1]s/job:1"]
  cache "registry" { ref = "%[1]s/job:cache" }
}
container "job" {
  on     = host.h
  engine = docker.main
  image  = image.job.ref
}
command "migrate" {
  on       = host.h
  command  = <<-EOT
    for to in %[2]s %[3]s; do bash -c "</dev/tcp/$(echo $to | tr : /)" && echo $to; done >/root/reached; true
  EOT
  triggers = { release = "first" }
}
`

// TestAcceptanceRehearsalStaysInside rehearses an image, its container and a command whose registry and databases
// exist: on this machine, and on a host beyond it. They see nothing until reach names them.
func TestAcceptanceRehearsalStaysInside(t *testing.T) {
	suite.InTurn(t)
	production := suite.NewLab(t, "accproduction", lab.BaseSpec{}, "db")
	registry, err := rig.StartRegistryAt(production.Gateway.String(), filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	defer registry.Stop()
	database, err := net.Listen("tcp", production.Gateway.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer database.Close()
	var connections atomic.Int32
	go func() {
		for c, err := database.Accept(); err == nil; c, err = database.Accept() {
			connections.Add(1)
			c.Close()
		}
	}()
	near, far := database.Addr().String(), suite.Address(t, production, "db")+":22"
	d := committed(t, map[string]string{"main.cf.hcl": fmt.Sprintf(outwards, registry.Host, near, far)})
	_, d.Env = fixture.StartBuildKit(t)
	fixture.ShellIn(t, d.Path, `cp "$1" server; echo server >.gitignore`, fixture.BuildWordServer(t))
	suite.Rewrite(t, d, "main.cf.hcl", "first", "second")

	r := d.Run(t.Context(), "test", "-from=main", "-keep")
	_, rest, wasKept := strings.Cut(r.Stdout, "lab down -name=")
	if !wasKept {
		t.Fatal(r)
	}
	name := strings.Fields(rest)[0]
	defer suite.Must(t, d, 0, "lab", "down", "-name="+name)
	suite.Want(t, suite.OneLine(r.Stdout), "pushed to a registry of the test, instead of "+registry.Host,
		"without these blocks: cache", "their changes aren't tested: server", "Success: 5 passed")
	kept, err := lab.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	reached := suite.On(t, kept, "h", "cat /root/reached")
	if asked := registry.Requests(); len(asked) > 0 || connections.Load() > 0 || reached != "" {
		t.Errorf("the registry got %q, the database %d connections; reached: %q", asked, connections.Load(), reached)
	}

	suite.Must(t, d, 0, "test", "-from=main", "-again", "-reach="+near+","+far)
	for _, address := range []string{near, far} {
		suite.On(t, kept, "h", fmt.Sprintf("bash -c '</dev/tcp/%s'", strings.Replace(address, ":", "/", 1)))
	}
	suite.Eventually(t, "the database to count a connection", func() bool { return connections.Load() > 0 })
}

// TestAcceptanceTestsOfExamples runs the tests of those examples whose names need hosts.
func TestAcceptanceTestsOfExamples(t *testing.T) {
	suite.InTurn(t)
	for _, name := range harness.Sample(t, []string{"high-availability", "upgrade", "tls", "authentication"}) {
		t.Run(name, func(t *testing.T) {
			packages := "mesos_deb=" + mesostest.PackageOf(t, "1.11.0")
			if name == "upgrade" {
				packages = fmt.Sprintf(`mesos_debs={ "1.10.0" = %q, "1.11.0" = %q }`,
					mesostest.PackageOf(t, "1.10.0"), mesostest.PackageOf(t, "1.11.0"))
			}
			d := suite.NewDir(t, nil)
			if err := os.CopyFS(filepath.Join(d.Path, name), os.DirFS(suite.InProject("examples/"+name))); err != nil {
				t.Fatal(err)
			}
			suite.Must(t, d, 0, "test", "-var", packages, name)
		})
	}
}
