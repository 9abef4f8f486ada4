//go:build acceptance

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// installHCL installs the core of one cluster in five ways, a group of hosts
// each. The host with rpm is a Debian whose apt is hidden.
const installHCL = `
package_source "apt" {
  apt {
    uri   = "%[1]s/apt"
    suite = "./"
    key   = file("key.asc")
    pin   = 1001
  }
}

package_source "deb" {
  deb {
    url    = "%[1]s/%[2]s"
    sha256 = "%[3]s"
  }
}

package_source "archive" {
  archive {
    file  = "%[4]s"
    strip = 1
  }
}

package_source "built" {
  source {
    url            = "%[1]s/mesos-1.11.0.tar.gz"
    sha256         = "%[5]s"
    builders       = [host.h3]
    configure      = ["--enable-ssl", "--enable-libevent"]
    jobs           = 2
    check          = true
    prefix         = "/opt/mesos-built"
    build_packages = ["gcc", "libc6-dev", "make"]
    run_packages   = ["libc6"]
  }
}

package_source "yum" {
  family = "apache"
  yum {
    baseurl  = "file:///srv/repo"
    gpgcheck = false
  }
}

zookeeper "main" {
  open = true
  hosts = host.h1
  heap  = "128MB"
}

mesos "inst" {
  open = true
  version   = "1.11.0"
  source    = package_source.apt
  zookeeper = zookeeper.main

  masters {
    hosts = host.h1
  }
  agents "deb" {
    source   = package_source.deb
    hosts    = host.h2
    launcher = "posix"
  }
  agents "archive" {
    source   = package_source.archive
    hosts    = host.h3
    launcher = "posix"
  }
  agents "built" {
    source   = package_source.built
    hosts    = host.h4
    launcher = "posix"
  }
  agents "yum" {
    source   = package_source.yum
    hosts    = host.h5
    launcher = "posix"
  }
  rollout {
    max_unavailable = "100%%"
  }
}
`

func TestAcceptanceInstallMethods(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	dir := t.TempDir()
	deb, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	tarball, err := coreArchive()
	if err != nil {
		t.Fatal(err)
	}
	rpm, err := mesostest.StandIn(standin.BuildRPM, standin.Options{Version: mesostest.Version})
	if err != nil {
		t.Fatal(err)
	}
	key := fixture.AptRepository(t, filepath.Join(dir, "apt"), deb)
	fixture.CopyFile(t, deb, filepath.Join(dir, filepath.Base(deb)))
	fixture.SourceArchive(t, filepath.Join(dir, "mesos-1.11.0.tar.gz"))

	s := suite.NewLab(t, "inst", suite.JavaBase, "h1", "h2", "h3", "h4", "h5")
	url := fixture.ServeDir(t, s, dir)
	suite.Send(t, s, "h5", rpm, "/root/mesos.rpm")
	suite.On(t, s, "h5", suite.HideApt)
	// This file has the same repository with other options, and sorts after the file of
	// package_source.apt: with both, apt would read neither.
	suite.On(t, s, "h1", "echo 'deb [trusted=yes] "+url+"/apt ./' >/etc/apt/sources.list.d/mesosphere.list")
	bare := map[string]string{}
	for _, h := range s.Hosts {
		bare[h.Name] = suite.Snapshot(t, s, h.Name, false)
	}
	d := suite.NewDir(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "key.asc": key,
		"main.cf.hcl": fmt.Sprintf(installHCL, url, filepath.Base(deb), fixture.Digest(t, deb), tarball, fixture.Digest(t, filepath.Join(dir, "mesos-1.11.0.tar.gz"))),
	})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	m := mesostest.Leader(t, s, "h1")
	mesostest.WantAgents(t, s, m, "h2", "h3", "h4", "h5")
	suite.On(t, s, "h1", "apt-get update")
	for _, c := range []struct{ host, script, want string }{
		{"h1", "apt-cache policy mesos; cat /etc/apt/preferences.d/clusterform-apt.pref", `\*\*\* 1\.11\.0-2\.0\.1 1001.*/apt \./ Packages.*Pin-Priority: 1001`},
		{"h1", "systemctl is-enabled mesos-master mesos-slave || :; systemctl is-active mesos-slave || :", "^enabled\ndisabled\ninactive"},
		{"h2", "dpkg -s mesos; tr '\\0' '\\n' </proc/$(systemctl show -p MainPID --value mesos-slave)/cmdline", "install ok installed.*/usr/sbin/mesos-"},
		{"h3", "ls -l /proc/$(systemctl show -p MainPID --value mesos-slave)/exe", "/opt/mesos/sbin/mesos-agent"},
		{"h3", "ls /var/lib/clusterform-builds/*; ls /opt", `debian-12-amd64.tar.gz\n.*sha256\n`},
		{"h4", "ls -l /proc/$(systemctl show -p MainPID --value mesos-slave)/exe; /opt/mesos-built/bin/hello; ls /var/lib/clusterform-builds 2>&1 || :", "/opt/mesos-built/sbin/mesos-agent\nbuilt with --enable-ssl --enable-libevent.*No such file"},
		{"h5", "rpm -q mesos; ls /etc/mesos-agent; systemctl is-active mesos-slave", "mesos-1.11.0-2.0.1.*hostname.*active"},
	} {
		suite.Want(t, suite.On(t, s, c.host, c.script), c.want)
	}
	if strings.Contains(suite.On(t, s, "h3", "ls /opt"), "built") {
		t.Error("the builder has what only others shall have")
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "drift")
	suite.Want(t, suite.AdoptCopy(t, s, "inst"), `prefix = "/opt/mesos"`, `prefix = "/opt/mesos-built"`)

	t.Run("another build replaces the first", func(t *testing.T) {
		back := suite.Edit(t, d, "main.cf.hcl", `["--enable-ssl", "--enable-libevent"]`, `["--enable-ssl"]`)
		defer back()
		r := suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, r.Stdout, `package_source\.built\.build`)
		suite.Want(t, suite.On(t, s, "h4", "/opt/mesos-built/bin/hello"), "^built with --enable-ssl\n")
		if n := strings.Count(suite.On(t, s, "h3", "ls -d /var/lib/clusterform-builds/*"), "\n"); n != 1 {
			t.Errorf("%d builds are kept", n)
		}
		mesostest.WantAgents(t, s, m, "h2", "h3", "h4", "h5")
	})
	t.Run("the wrong family is refused", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", `family = "apache"`, `family = "mesosphere"`)()
		r := suite.Must(t, d, 1, "plan")
		suite.Want(t, r.Stdout+r.Stderr, "start wrapper on this host", `family = "apache"`)
	})
	t.Run("a local package tells its family", func(t *testing.T) {
		defer os.Remove(filepath.Join(d.Path, "rpm.cf.hcl"))
		text := fmt.Sprintf("package_source \"local\" {\n  rpm {\n    file = %q\n  }\n}\n", rpm)
		suite.Write(t, d, "rpm.cf.hcl", text)
		suite.Must(t, d, 0, "validate")
		suite.Write(t, d, "rpm.cf.hcl", strings.Replace(text, "rpm {", "family = \"mesosphere\"\n  rpm {", 1))
		r := suite.Must(t, d, 1, "validate")
		suite.Want(t, r.Stdout+r.Stderr, "Another family of packages", `Remove family`)
	})
	t.Run("a build that fails says why", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", `["--enable-ssl", "--enable-libevent"]`, `["--enable-teeth"]`)()
		r := suite.Must(t, d, 1, "apply", "-auto-approve")
		suite.Want(t, r.Stdout+r.Stderr, "configure built", "no teeth here", "changes that depend on this one were not started")
		suite.Want(t, suite.On(t, s, "h4", "/opt/mesos-built/bin/hello"), "^built with --enable-ssl\n")
	})

	r := suite.Must(t, d, 0, "destroy", "-auto-approve")
	for h, before := range bare {
		diff := suite.Difference(before, suite.Snapshot(t, s, h, false))
		if diff = installTraces.ReplaceAllString(diff, ""); strings.TrimSpace(diff) != "" {
			t.Errorf("destroy left traces on %s:\n%s\n%s", h, diff, r)
		}
	}
}

// installTraces matches what package managers leave behind: certificates that Java's package
// writes late, dnf's history, and directories that the rpm doesn't own.
var installTraces = regexp.MustCompile(`(?m)^. /(var/lib/ca-certificates-java/|var/lib/dnf/|usr/lib/mesos |etc/mesos-(master|slave) d ).*$`)

// coreArchive builds the archive that a build of the core from source gives, once for all
// tests.
var coreArchive = sync.OnceValues(func() (string, error) {
	return mesostest.StandIn(standin.BuildArchive, standin.Options{Version: mesostest.Version})
})
