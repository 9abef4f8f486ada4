//go:build acceptance

package acceptance

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// adopted deletes the ledgers of a lab's hosts and has clusterform adopt the hosts again, in a
// configuration of this name. Its plan must have no changes: apply only takes ownership.
func adopted(t *testing.T, s *lab.State, name string) harness.Dir {
	t.Helper()
	for _, h := range s.Hosts {
		on(t, s, h.Name, "rm -rf /var/lib/clusterform")
	}
	d := harness.Dir{Binary: binary, Path: t.TempDir()}
	r := must(t, d, 0, "adopt", "-from="+s.SSHConfig, name)
	want(t, r.Stdout, "Nothing to do", "apply takes ownership of")
	d.Path = filepath.Join(d.Path, name)
	must(t, d, 0, "fmt", "-check")
	must(t, d, 0, "plan", "-detailed-exitcode")
	return d
}

// adoptable has clusterform adopt the hosts as adopted does, and brings their ledgers back. It returns
// what clusterform declared.
func adoptable(t *testing.T, s *lab.State, name string) string {
	t.Helper()
	const ledgers = "/var/lib/clusterform"
	for _, h := range s.Hosts {
		on(t, s, h.Name, "! [ -e "+ledgers+" ] || cp -a "+ledgers+" "+ledgers+".kept")
	}
	d := adopted(t, s, name)
	for _, h := range s.Hosts {
		on(t, s, h.Name, "! [ -e "+ledgers+".kept ] || { rm -rf "+ledgers+" && mv "+ledgers+".kept "+ledgers+"; }")
	}
	return declared(t, d)
}

// declared is the main file of a configuration that adopt wrote.
func declared(t *testing.T, d harness.Dir) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(d.Path, "main.cf.hcl"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A host of the other family of packages: the repository is found by what dnf says.
func TestAcceptanceAdoptRPM(t *testing.T) {
	inTurn(t)
	rpm, err := standin.BuildRPM(t.Context(), standin.Options{Version: coreVersion, OutDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	s := newLab(t, "adoptrpm", javaBase, "h1")
	send(t, s, "h1", rpm, "/root/mesos.rpm")
	on(t, s, "h1", hideApt)
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": `
package_source "mesos" {
  family = "apache"
  yum {
    baseurl = "file:///srv/repo"
  }
}

mesos "main" {
  version         = "1.11.0"
  source          = package_source.mesos
  standalone      = true
  allow_colocated = true

  masters {
    hosts = host.h1
  }
  agents "default" {
    hosts    = host.h1
    launcher = "posix"
  }
}
`})
	must(t, d, 0, "apply", "-auto-approve")
	again := adopted(t, s, "adoptrpm")
	want(t, declared(t, again), `family = "apache"`, `yum \{\s+baseurl = "file:///srv/repo"`, `source += package_source\.mesos`)
}

// handMade installs the stand-in core as people do it who build Mesos themselves: below /usr/local,
// with the flags in the unit.
const handMade = `set -e
mkdir -p /usr/local /var/lib/mesos
tar -xzf /root/mesos.tar.gz -C /usr/local --strip-components=1
cat >/etc/systemd/system/%[1]s.service <<X
[Service]
Environment=MESOS_LOGGING_LEVEL=WARNING
ExecStart=/usr/local/sbin/%[2]s --work_dir=/var/lib/mesos --ip=%[3]s %[4]s
Restart=always
KillMode=process
[Install]
WantedBy=multi-user.target
X
systemctl daemon-reload
systemctl enable --now %[1]s`

// A cluster that somebody built and installed by hand is taken over without a restart. Later changes
// go through clusterform's own units, and so does another version that somebody installs.
func TestAcceptanceAdoptByHand(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accbyhand", smallBase, "m1", "a1", "a2")
	install := func(version string) {
		t.Helper()
		archive, err := standin.BuildArchive(t.Context(), standin.Options{Version: version, OutDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range s.Hosts {
			send(t, s, h.Name, archive, "/root/mesos.tar.gz")
		}
	}
	install("1.9.0")
	m := address(t, s, "m1")
	on(t, s, "m1", fmt.Sprintf(handMade, "mesos-master", "mesos-master", m, "--cluster=old --registry=in_memory"))
	for _, h := range []string{"a1", "a2"} {
		on(t, s, h, fmt.Sprintf(handMade, "mesos-slave", "mesos-agent", address(t, s, h), "--master="+m+":5050 --attributes=rack:r1 --launcher=posix --resources=cpus:1;mem:256"))
	}
	var ids map[string]agentView
	eventually(t, "both agents to register", func() bool {
		ids = registered(t, s, "m1")
		return len(ids) == 2
	})
	was := pids(t, s, "m1", "a1", "a2")
	d := adopted(t, s, "old")
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")
	if now := pids(t, s, "m1", "a1", "a2"); now != was {
		t.Errorf("taking ownership changed the processes:\n%sbecame\n%s", was, now)
	}

	// A change restarts the agents with everything that is declared.
	edit(t, d, "main.cf.hcl", `attributes `, `flags = { gc_delay = "6days" }
    attributes `)
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")
	eventually(t, "both agents to be back with their ids", func() bool {
		now := registered(t, s, "m1")
		return now["a1"].ID == ids["a1"].ID && now["a2"].ID == ids["a2"].ID
	})

	edit(t, d, "main.cf.hcl", `"1.9.0"`, `"1.10.0"`)
	r := must(t, d, 1, "plan")
	want(t, r.Stdout+r.Stderr, `/usr/local/sbin/mesos-master has version 1\.9\.0, but 1\.10\.0 is declared`)
	install("1.10.0")
	for _, h := range s.Hosts {
		on(t, s, h.Name, "tar -xzmf /root/mesos.tar.gz -C /usr/local --strip-components=1")
	}
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")
	want(t, on(t, s, "a1", "curl -s http://"+address(t, s, "a1")+":5051/version"), `"version":"1\.10\.0"`)
	must(t, d, 0, "destroy", "-auto-approve")
	want(t, on(t, s, "a1",
		"ls /usr/local/sbin; cat /var/backups/clusterform/old/etc/systemd/system/mesos-slave.service"),
		"mesos-agent", "ExecStart=/usr/local/sbin/mesos-agent --work_dir")
}
