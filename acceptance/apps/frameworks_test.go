//go:build acceptance

package apps

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// oneHostHCL is a cluster on m1.
const oneHostHCL = `
clusterform {
  name = "small"
}

package_source "mesos" {
  deb { file = %q }
}

zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version         = "1.11.0"
  source          = package_source.mesos
  zookeeper       = zookeeper.main
  allow_colocated = true

  masters { hosts = host.m1 }

  agents "default" {
    hosts          = host.m1
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem", "volume/sandbox_path"]
    launcher       = "posix"
    resources      = { cpus = 2, mem = "1GB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }
  }
}
`

const twoMarathonsHCL = `
marathon "main" {
  open = true
  hosts   = [host.m1, host.m2]
  version = "1.9.109"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + mesostest.QuickJavaHCL + `

  plugins {
    jars   = ["plugin.jar"]
    config = file("plugins.json")
  }
}

app "web" {
  platform = marathon.main
  name     = "shop/web"
  command  = "sleep 1000"
  cpus     = 0.1
  memory   = "32MiB"
}
`

// withPlugin puts the files of a plugin into a directory.
func withPlugin(t *testing.T, d harness.Dir) {
	t.Helper()
	if mesostest.RealFrameworks != "" {
		fixture.CopyFile(t, filepath.Join(mesostest.RealFrameworks, "plugin.jar"), filepath.Join(d.Path, "plugin.jar"))
		fixture.CopyFile(t, filepath.Join(mesostest.RealFrameworks, "plugins.json"), filepath.Join(d.Path, "plugins.json"))
		return
	}
	var jar bytes.Buffer
	if err := zip.NewWriter(&jar).Close(); err != nil {
		t.Fatal(err)
	}
	suite.Write(t, d, "plugin.jar", jar.String())
	suite.Write(t, d, "plugins.json", `{"plugins": {"hello": {"plugin": "mesosphere.marathon.plugin.http.HttpRequestHandler", "implementation": "example.Hello"}}}`)
}

// engineHCL installs Docker for a registry without TLS.
const engineHCL = `
package "docker" {
  on   = [host.m1, host.m2]
  name = "docker.io"
}

file "engine" {
  on      = [host.m1, host.m2]
  path    = "/etc/docker/daemon.json"
  content = jsonencode({ insecure-registries = [%[1]q] })
  parents = true
}

service "docker" {
  on         = [host.m1, host.m2]
  running    = true
  restart_on = [file.engine]
  depends_on = [package.docker]
}
`

// containedHCL runs the image of a framework. That only has the release: Java and libmesos are
// mounted from the host.
const containedHCL = engineHCL + `
package_source "marathon" {
  container {
    image   = "%[1]s/marathon:1.10.26"
    options = [for dir in ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/java-17-openjdk"] : "--volume=${dir}:${dir}:ro"]
  }
}
`

// TestAcceptanceMarathonSources installs Marathon from an archive with a plugin, upgrades it, and moves
// it into containers. The task of its app outlives all of that.
func TestAcceptanceMarathonSources(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLabFrom(t, suite.LabSpec(t, "accsources", suite.JavaBase, lab.HostSpec{Name: "m1", Containers: true}, lab.HostSpec{Name: "m2", Containers: true}))
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, mesostest.PackageOf(t, "1.11.0")),
		"marathon.cf.hcl": twoMarathonsHCL, "source.cf.hcl": mesostest.ArchiveHCL(t, "marathon", "1.9.109")})
	withPlugin(t, d)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	task := suite.On(t, s, "m1", "pgrep -fx 'sleep 1000'")
	serves := func(version string) {
		t.Helper()
		for _, h := range s.Hosts {
			suite.Want(t, suite.On(t, s, h.Name, "curl -sf "+h.Address.String()+":8080/v2/info "+h.Address.String()+":8080/v2/plugins"), `"version": *"`+version+`"`, `"id": *"hello"`)
		}
		if now := suite.On(t, s, "m1", "pgrep -fx 'sleep 1000'"); now != task {
			t.Errorf("the task was %s and is %s", task, now)
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	}
	serves("1.9.109")

	// The leader doesn't restart if Mesos might give up on its tasks meanwhile.
	back := suite.Edit(t, d, "marathon.cf.hcl", `heap    = "256MB"`, `failover_timeout = "1m"`)
	suite.Want(t, suite.Must(t, d, 7, "plan").Stderr, "Mesos kills all tasks of Marathon when it is down for 1m0s")
	back()

	suite.Write(t, d, "source.cf.hcl", mesostest.ArchiveHCL(t, "marathon", "1.10.26"))
	suite.Edit(t, d, "marathon.cf.hcl", "1.9.109", "1.10.26")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "point of no return", "copies that tree to /var/lib/marathon/before-1.10.tar", "irreversible")
	serves("1.10.26")
	const copied = "grep -las shop /var/lib/marathon/before-1.10.tar || :"
	if suite.On(t, s, "m1", copied)+suite.On(t, s, "m2", copied) == "" {
		t.Error("no host has a copy with the app from before the upgrade")
	}
	if r := d.Run(t.Context(), "apply", "-rollback", "-auto-approve"); r.Code == 0 || !strings.Contains(r.Stderr, "upgraded Marathon from 1.9.109") {
		t.Errorf("the rollback must be refused: %s", r)
	}

	registry := fixture.StartRegistry(t, s)
	layer, err := tarball.LayerFromFile(mesostest.ReleaseOf(t, "marathon", "1.10.26"))
	if err != nil {
		t.Fatal(err)
	}
	fixture.PushLayer(t, registry+"/marathon:1.10.26", layer, v1.Config{Entrypoint: []string{"/marathon-1.10.26/bin/marathon"},
		Env: []string{"PATH=/usr/bin", "MESOS_NATIVE_JAVA_LIBRARY=/usr/lib/libmesos.so"}}, authn.Anonymous)
	suite.Write(t, d, "source.cf.hcl", fmt.Sprintf(containedHCL, registry))
	suite.Write(t, d, "library.cf.hcl", fmt.Sprintf("package \"mesos\" {\n  on   = host.m2\n  file = %q\n}\n", mesostest.PackageOf(t, "1.11.0")))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	serves("1.10.26")
	for _, h := range s.Hosts {
		suite.Want(t, suite.On(t, s, h.Name, "docker inspect --format '{{.State.Running}} {{.Config.User}}' clusterform-marathon; ls /opt"), `^true [1-9]\d*:\d+\n$`)
	}
	suite.Want(t, suite.AdoptCopy(t, s, "small"), `image += "`+registry+`/marathon:1\.10\.26"`, `name += "/shop/web"`)

	if mesostest.RealFrameworks != "" { // the stand-in restores nothing
		suite.Write(t, d, "source.cf.hcl", fmt.Sprintf(engineHCL, registry)+mesostest.ArchiveHCL(t, "marathon", "1.9.109"))
		suite.Edit(t, d, "marathon.cf.hcl", `"1.10.26"`, "\"1.9.109\"\n  zk_path = \"/restored\"")
		suite.Write(t, d, "library.cf.hcl", "")
		suite.Must(t, d, 0, "apply", "-auto-approve", "-target=marathon.main", "-allow=data-loss")
		restore(t, s, d)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		serves("1.9.109")
	}

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "m1", "pgrep -af 'marathon-1[.]10|sleep 100[0]' || ls -d /etc/marathon 2>/dev/null || echo nothing is left"), "^nothing is left")
}

// restore follows the manual to bring back the apps from before the upgrade.
func restore(t *testing.T, s *lab.State, d harness.Dir) {
	const file = "/var/lib/marathon/before-1.10.tar"
	const read = "cat " + file + " 2>/dev/null || :"
	suite.Write(t, d, "copy.tar", suite.On(t, s, "m1", read)+suite.On(t, s, "m2", read))
	for _, h := range s.Hosts {
		suite.Send(t, s, h.Name, filepath.Join(d.Path, "copy.tar"), file)
		suite.On(t, s, h.Name, "chown marathon "+file)
	}
	suite.On(t, s, "m1", "curl -sf -X DELETE 'localhost:8080/v2/leader?restore=file://"+file+"'")
	suite.Eventually(t, "the restored app", func() bool {
		return strings.Contains(d.Run(t.Context(), "app", "list", "-json").Stdout, `"running":1,"state":"healthy`)
	})
}

const rpmMarathonHCL = `
package_source "marathon" {
  rpm { file = %q }
}

marathon "main" {
  open = true
  hosts   = host.r1
  version = "1.10.26"
  source  = package_source.marathon
  master  = "zk://${host.m1.address}:2181/mesos"

  depends_on = [mesos.prod]
}
`

// TestAcceptanceMarathonRPM installs Marathon on a host with dnf, for masters that it only knows by
// their address.
func TestAcceptanceMarathonRPM(t *testing.T) {
	suite.InTurn(t)
	rpm, err := mesostest.StandIn(standin.BuildMarathonRPM, standin.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s := suite.NewLab(t, "accmarathonrpm", suite.JavaBase, "m1", "r1")
	suite.Send(t, s, "r1", rpm, "/root/mesos.rpm")
	suite.On(t, s, "r1", suite.HideApt+" && touch /usr/lib/libmesos.so")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, mesostest.PackageOf(t, "1.11.0")),
		"marathon.cf.hcl": fmt.Sprintf(rpmMarathonHCL, rpm), "app.cf.hcl": mesostest.AppHCL})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "r1", "rpm -q marathon"), `^marathon-1\.10\.26-1\.el7`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "r1", "rpm -q marathon || :"), "not installed")
}

const securedHCL = `
certificate "jobs" {
  on       = [host.m1, host.m2]
  path     = "/etc/ssl/jobs.pem"
  key_path = "/etc/ssl/jobs.key"
  key_type = "rsa-2048"

  ca {
    certificate = file("ca.pem")
    key         = sensitive(file("ca.key"))
  }
  keystore {
    path     = "/etc/ssl/jobs.p12"
    password = "open-sesame-store"
  }
}

metronome "main" {
  open = true
  hosts   = [host.m1, host.m2]
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod
  heap    = "256MB"
  ` + mesostest.QuickJavaHCL + `

  start_timeout = "2m"
  # tls
}

marathon "main" {
  open = true
  hosts   = [host.m1, host.m2]
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + mesostest.QuickJavaHCL + `

  start_timeout = "2m"
  # tls
}

job "report" {
  platform = metronome.main
  command  = "true"
  cpus     = 0.1
  memory   = "32MiB"
}
`

// TestAcceptanceFrameworksTLS changes two Marathons and two Metronomes from HTTP to HTTPS alone, and
// back. Meanwhile, the instances can't reach their leader.
func TestAcceptanceFrameworksTLS(t *testing.T) {
	if !mesostest.HasMetronome(t) {
		t.Skip("a real Mesos needs a real Metronome")
	}
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accjobstls", suite.JavaBase, "m1", "m2")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, mesostest.PackageOf(t, "1.11.0")),
		"frameworks.cf.hcl": securedHCL, "sources.cf.hcl": mesostest.ArchiveHCL(t, "metronome", "0.6.48") + mesostest.ArchiveHCL(t, "marathon", "1.10.26")})
	ca := filepath.Join(d.Path, "ca.pem")
	if out, err := exec.CommandContext(t.Context(), "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=lab", "-days", "999",
		"-keyout", filepath.Join(d.Path, "ca.key"), "-out", ca).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	for _, h := range s.Hosts {
		suite.Send(t, s, h.Name, ca, "/root/ca.pem")
		suite.On(t, s, h.Name, "keytool -importcert -noprompt -file /root/ca.pem -storetype JKS -keystore /etc/ssl/trusted.jks -storepass changeit")
	}
	for _, c := range []struct{ tls, jobs, apps, closed string }{
		{"tls {\n certificate = certificate.jobs\n only = true\n trust_store = \"/etc/ssl/trusted.jks\"\n}", "https://$h:9443", "https://$h:8443", "$h:9000 $h:8080"},
		{"", "$h:9000", "$h:8080", "$h:9443 $h:8443"},
	} {
		suite.Write(t, d, "frameworks.cf.hcl", strings.ReplaceAll(securedHCL, "# tls", c.tls))
		r := suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=access")
		suite.Want(t, r.Stdout, "until the leader has also changed between HTTP and HTTPS")
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		for _, h := range s.Hosts {
			said := suite.On(t, s, h.Name, fmt.Sprintf("h=%s; curl -sS --cacert /root/ca.pem %s/v1/jobs %s/v2/leader; curl -s %s || echo $?", h.Address, c.jobs, c.apps, c.closed))
			suite.Want(t, said, `"id": *"report".*"leader".*\}\s*7\n$`)
		}
		suite.Want(t, suite.Must(t, d, 0, "job", "run", "report", "-wait=1m").Stdout, "SUCCESS")
	}
}
