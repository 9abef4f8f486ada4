//go:build acceptance

package hosts

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// recentHCL has the blocks for any host that genericHCL lacks.
const recentHCL = `
variable "server" { type = string }
variable "digest" { type = string }
variable "key" { type = string }
variable "registry" { type = string }

repository "own" {
  on = host.h1
  apt {
    urls   = [var.server]
    suites = ["./"]
    key    = var.key
  }
}

package "small" {
  on         = host.h1
  repository = [repository.own]
}

download "tool" {
  on     = host.h1
  url    = "${var.server}/tool.tar.gz"
  sha256 = var.digest
  path   = "/srv/tool.tar.gz"
}

archive "tool" {
  on        = host.h1
  url       = "${var.server}/tool.tar.gz"
  sha256    = var.digest
  path      = "/opt/tool"
  strip     = 1
  exclusive = true
}

certificate "ca" {
  on       = host.h1
  is_ca    = true
  path     = "/srv/ca.pem"
  key_path = "/srv/ca.key"
}

certificate "server" {
  on        = host.h2
  signed_by = certificate.ca
  path      = "/srv/server.pem"
  key_path  = "/srv/server.key"
}

sysctl "backlog" {
  on    = host.h1
  name  = "net.core.somaxconn"
  value = "1234"
}

docker "main" {
  on     = host.h1
  daemon = { insecure-registries = [var.registry] }
}

container "web" {
  on          = host.h1
  engine      = docker.main
  image       = "${var.registry}/web:1"
  ports       = ["8080:8080"]
  environment = { WORD = "hello" }
  health { http = "http://127.0.0.1:8080/" }
}

probe "web" {
  on         = host.h2
  url        = "http://${host.h1.address}:8080/"
  depends_on = [container.web]
}

zookeeper "main" {
  open = true
  hosts = [host.h2]
  heap  = "128MB"
}
`

const apacheHCL = `
package_source "mesos" {
  deb { file = "mesos.deb" }
}

mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main
  masters { hosts = [host.h2] }
  agents "all" { hosts = [host.h1] }
}
`

// TestAcceptanceRecentHosts runs every block for any host, Docker, ZooKeeper, patch and reboot on recent hosts with
// only cgroups v2.
func TestAcceptanceRecentHosts(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewRecentLab(t, lab.Spec{Name: "accrecent", InstallTools: true, Base: suite.JavaWith("curl", "netbase"),
		Hosts: []lab.HostSpec{{Name: "h1", Containers: true}, {Name: "h2", Containers: true}}})
	on := func(host, script string) string { return suite.On(t, s, host, script) }
	suite.Want(t, on("h1", "stat /nothing 2>&1; sudo --version; ls /sys/fs/cgroup"),
		"os error 2", "sudo-rs", "cgroup.controllers")

	served := t.TempDir()
	key := fixture.AptRepository(t, served, fixture.SmallDeb(t, "small", ""))
	fixture.ShellIn(t, served, "mkdir tool && echo unpacked >tool/note && tar -czf tool.tar.gz tool")
	d := generic(t, s)
	suite.Write(t, d, "recent.cf.hcl", recentHCL)
	suite.Write(t, d, "recent.auto.cfvars.hcl", fmt.Sprintf("server = %q\ndigest = %q\nkey = %q\nregistry = %q\n",
		fixture.ServeDir(t, s, served), fixture.Digest(t, served+"/tool.tar.gz"), key, wordRegistry(t, s)))
	settled := func() {
		t.Helper()
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		suite.Want(t, on("h1", "cat /srv/app/current.conf /opt/tool/note /proc/sys/net/core/somaxconn; id app; "+
			"systemctl is-active app; dpkg-query -W small tree; curl -sS http://127.0.0.1:8080/"),
			"level = info", "unpacked", "1234", `\(app\)`, "(?m)^active", `small\s1`, `tree\s\d`, "hello")
		suite.Want(t, on("h2", "openssl x509 -noout -issuer </srv/server.pem; "+
			"echo srvr | curl -sS telnet://"+suite.Address(t, s, "h2")+":2181"), "issuer=", "Mode: standalone")
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	settled()

	t.Log("changes by hand are mended, with a password for sudo")
	on("h1", "echo mine >/srv/app/app.conf; rm -r /opt/tool; apt-get -qy remove docker-cli")
	password := strings.TrimSpace(string(fixture.ReadFile(t, s.PasswordFile)))
	suite.Write(t, d, "hosts.cf.hcl", strings.Replace(harness.HostsHCL(s, lab.UserOpsPassword, true), "{\n",
		fmt.Sprintf("{\n  sudo_password = sensitive(%q)\n", password), 1))
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "docker-cli")
	settled()

	t.Log("patch and reboot")
	on("h1", "sed -i '/^Package: small$/,/^$/s/^Version: .*/Version: 0.9-1/' /var/lib/dpkg/status")
	suite.Must(t, d, 0, "patch", "-auto-approve", "-refresh=false", "-limit=h1")
	suite.Want(t, on("h1", "dpkg-query -W small"), `1\.0-1`)
	booted := suite.BootIDs(t, s)
	suite.Must(t, d, 0, "reboot", "-auto-approve")
	suite.WantRebooted(t, s, booted, "h1 h2")
	settled()
	suite.Must(t, d, 0, "status")

	t.Log("one refusal has all that an agent of Apache's Mesos needs here")
	if err := standin.WriteEmptyDeb("1.11.0", filepath.Join(d.Path, "mesos.deb")); err != nil {
		t.Fatal(err)
	}
	suite.Write(t, d, "mesos.cf.hcl", apacheHCL)
	refusal := strings.Join(strings.Fields(suite.Must(t, d, 1, "plan").Stderr), " ")
	suite.Want(t, refusal, "ClusterD", "SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1",
		`set launcher = "posix", and add systemd_enable_support = "false" to flags\.`)
	suite.Edit(t, d, "mesos.cf.hcl", "{ hosts = [host.h1] }",
		"{\nhosts = [host.h1]\nlauncher = \"posix\"\nflags = { systemd_enable_support = \"false\" }\n}")
	suite.Must(t, d, 0, "plan")
	suite.Write(t, d, "mesos.cf.hcl", "")

	on("h1", "rm /srv/app/made") // destroy keeps files that a command created
	suite.Destroy(t, d)
	suite.Want(t, on("h1", "for p in /usr/bin/docker /usr/sbin/dockerd /opt/tool /srv/app; do "+
		"[ ! -e $p ] || echo $p; done"), "^$")
}
