//go:build acceptance

package operations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const patchHCL = `
clusterform { name = "patch" }

package "pinned" {
  on      = [host.d, host.r]
  version = "1"
}

package "loose" { on = [host.d, host.r] }

file "unit" {
  on      = [host.d, host.r]
  path    = "/etc/systemd/system/idle.service"
  content = "[Service]\nExecStart=/bin/sleep 9999\n[Install]\nWantedBy=multi-user.target\n"
}

service "idle" {
  on         = [host.d, host.r]
  restart_on = [file.unit]
  health {
    command = "test ! -e /srv/sick"
    timeout = "3s"
  }
}
`

// These scripts publish a version of both packages in the host's only repository. From version 3
// on, loose asks for a reboot.
const (
	publishDebs = `set -e; v=%d; mkdir -p /srv/repo; cd /srv/repo
rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv/repo ./' >/etc/apt/sources.list
for p in pinned loose; do
  mkdir -p /tmp/$p/DEBIAN
  printf 'Package: %%s\nVersion: %%s-1\nArchitecture: all\nMaintainer: a <a@example.com>\nDescription: a\n' $p $v \
    >/tmp/$p/DEBIAN/control
  printf '#!/bin/sh\n[ %%s -lt 3 ] || touch /run/reboot-required\n' $v >/tmp/$p/DEBIAN/postinst
  chmod 755 /tmp/$p/DEBIAN/postinst; dpkg-deb -b /tmp/$p $p$v.deb
  { cat /tmp/$p/DEBIAN/control; echo "Filename: ./$p$v.deb"; echo "Size: $(stat -c %%s $p$v.deb)"
    echo "SHA256: $(sha256sum <$p$v.deb | cut -c1-64)"; echo; } >>Packages
done`
	publishRPMs = `set -e; v=%d; mkdir -p /etc/yum.repos.d
printf '[own]\nbaseurl=file:///srv/repo\ngpgcheck=0\n' >/etc/yum.repos.d/own.repo
for p in pinned loose; do
  printf 'Name: %%s\nVersion: %%s\nRelease: 1\nSummary: a\nLicense: a\nBuildArch: noarch\n%%%%description\n%%%%files\n' \
    $p $v >/tmp/$p.spec
  rpmbuild --quiet -bb --define '_rpmdir /srv/repo' /tmp/$p.spec
done
createrepo_c -q /srv/repo`
)

// TestAcceptancePatch patches a host with apt and one with dnf, and runs commands on them in turn.
func TestAcceptancePatch(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accpatch", suite.JavaBase, "d", "r")
	suite.On(t, s, "r", strings.Replace(suite.HideApt, "mv /root/mesos.rpm /srv/repo/ && ", "", 1))
	publish := func(version int) {
		suite.On(t, s, "d", fmt.Sprintf(publishDebs, version))
		suite.On(t, s, "r", fmt.Sprintf(publishRPMs, version))
	}
	publish(1)
	suite.On(t, s, "d", "apt-get -q update")
	suite.On(t, s, "r", "dnf -q makecache")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": patchHCL})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.Must(t, d, 0, "patch").Stdout, "Nothing to do")

	t.Log("an upgrade that needs no reboot restarts the services")
	publish(2)
	const pid = "systemctl show -p MainPID idle"
	booted, process := suite.BootIDs(t, s), suite.On(t, s, "d", pid)
	r := suite.Must(t, d, 0, "patch", "-dry-run")
	t.Log(r.Stdout)
	if suite.Want(t, r.Stdout, `loose\s+1-1 (->|→) 2-1`); strings.Contains(r.Stdout, "pinned") {
		t.Errorf("the plan upgrades a pinned package:\n%s", r.Stdout)
	}
	suite.Must(t, d, 0, "patch", "-auto-approve")
	suite.Want(t, suite.On(t, s, "d", "dpkg-query -W loose pinned; apt-mark showhold"), `^loose\s2-1\npinned\s1-1\n$`)
	suite.Want(t, suite.On(t, s, "r", "rpm -q loose pinned"), `^loose-2-1\S*\npinned-1-1`)
	if suite.WantRebooted(t, s, booted, ""); suite.On(t, s, "d", pid) == process {
		t.Error("the service still runs with the old libraries")
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	t.Log("an upgrade asks for a reboot")
	publish(3)
	t.Log(suite.Must(t, d, 0, "patch", "-auto-approve", "-limit=d").Stdout)
	booted = suite.WantRebooted(t, s, booted, "d")
	suite.On(t, s, "r", "mkdir -p /boot && touch /boot/vmlinuz-9")
	suite.Want(t, suite.Must(t, d, 0, "reboot", "-if-needed", "-dry-run").Stdout, "vmlinuz-9 was installed", "on 1 host")
	suite.On(t, s, "d", "echo 'deb file:/nowhere ./' >>/etc/apt/sources.list")
	suite.Want(t, suite.Must(t, d, 1, "patch", "-auto-approve").Stderr, "could not be updated", "-refresh=false")

	t.Log("a command fails on the second host, and the next run skips the first")
	count := []string{
		"exec",
		"-rolling",
		"-auto-approve",
		"--",
		"sh",
		"-c",
		"echo ran | tee -a /srv/runs; [ ! -e /srv/no ]",
	}
	suite.On(t, s, "r", "touch /srv/no")
	suite.Want(t, suite.Must(t, d, 1, count...).Stdout, `d \| ran`)
	suite.On(t, s, "r", "rm /srv/no")
	suite.Want(t, suite.Must(t, d, 0, count...).Stdout, "it is skipped")
	suite.Want(t, suite.On(t, s, "d", "cat /srv/runs; ls /var/lib/clusterform/patch"), `^ran\n[^rm]`)

	t.Log("a host that is unhealthy afterwards ends the run")
	suite.Want(t, suite.Must(t, d, 1, "exec", "-rolling", "-auto-approve", "--", "touch", "/srv/sick").Stderr, "idle to be healthy")
	suite.On(t, s, "r", "test ! -e /srv/sick")
	suite.On(t, s, "d", "rm /srv/sick")
	suite.Want(t, suite.Must(t, d, 0, "history").Stdout, "exec failed.*exec succeeded.*patch succeeded")
	suite.WantRebooted(t, s, booted, "")
}

// TestAcceptanceReboot reboots and drains three hosts that are ZooKeeper servers, masters and agents.
func TestAcceptanceReboot(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accreboot", suite.JavaBase, "m1", "m2", "m3")
	core, pkg := mesostest.StandIns(t)
	all := strings.NewReplacer("= host.m1", "= [host.m1, host.m2, host.m3]")
	d := suite.NewDir(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": all.Replace(
			fmt.Sprintf(mesostest.AppsClusterHCL, core, pkg),
		),
		"app.cf.hcl": strings.Replace(mesostest.AppHCL, "30s", "3m", 1),
	})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	tasks := func(hosts ...string) (n int) {
		for _, h := range hosts {
			n += strings.Count(suite.On(t, s, h, "pgrep -xf 'sleep 1000' || :"), "\n")
		}
		return n
	}

	t.Log("the run is killed while the second host reboots")
	booted := suite.BootIDs(t, s)
	suite.On(t, s, "m1", "systemd-run -u report sleep infinity && mount --bind /opt /srv")
	shown := suite.Must(t, d, 0, "reboot", "-dry-run").Stdout
	suite.Want(t, shown, "stops the unit report.service", "drops the mount /srv")
	if strings.Count(shown, "after a reboot") != 2 {
		t.Errorf("the plan names something that a reboot keeps:\n%s", shown)
	}
	rebooting := map[string]bool{}
	k := suite.RunAndKill(t, d, suite.KillPoint{Event: 1, Of: func(e suite.Event) bool {
		if e.Hook.Operation == "the host to boot" {
			rebooting[e.Hook.Resource.Host] = true
		}
		return len(rebooting) == 2
	}}, "reboot")
	if k.Over || len(rebooting) != 2 {
		t.Fatalf("the run wasn't killed there:\n%s", k.Text)
	}
	second := k.Last.Hook.Resource.Host
	suite.Eventually(t, "the boot of "+second, func() bool {
		id, err := harness.On(t.Context(), s, second, "test ! -e /run/nologin && cat /proc/sys/kernel/random/boot_id")
		return err == nil && id != booted[second]
	})
	halfway := suite.BootIDs(t, s)
	t.Log(suite.Must(t, d, 0, "reboot", "-auto-approve").Stdout)
	for name := range booted {
		if !rebooting[name] {
			suite.WantRebooted(t, s, halfway, name)
		}
	}
	booted = suite.WantRebooted(t, s, booted, "m1 m2 m3")
	if n := tasks("m1", "m2", "m3"); n != 2 {
		t.Errorf("%d tasks run after the reboots, want 2", n)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	t.Log("a drained host counts as down, even when it is switched off")
	busy := "m3"
	for _, h := range []string{"m1", "m2"} {
		if tasks(h) > 0 {
			busy = h
		}
	}
	t.Log(suite.Must(t, d, 0, "drain", busy, "-reason=a new disk", "-auto-approve").Stdout)
	if tasks(busy) != 0 || tasks("m1", "m2", "m3") != 2 {
		t.Errorf("%s still has tasks, or they run nowhere else", busy)
	}
	const told = `drained by \S+@\S+ at \S+:\s+a\s+new\s+disk`
	r := d.Run(t.Context(), "status")
	if suite.Want(t, r.Stdout, told, "undrain "+busy); strings.Contains(r.Stdout, "didn't bring it back") {
		t.Errorf("status takes the drain for an accident:\n%s", r.Stdout)
	}
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stderr, told)
	suite.Want(t, suite.Must(t, d, 7, "reboot", "-auto-approve").Stderr, "would break a group", "zookeeper.main")
	suite.On(t, s, busy, "systemctl stop mesos-slave")
	if err := lab.Plug(t.Context(), s, busy, false); err != nil {
		t.Fatal(err)
	}
	suite.Want(t, d.Run(t.Context(), "status").Stdout, told)
	suite.Want(t, suite.Must(t, d, 0, "plan").Stderr, told)
	if err := lab.Plug(t.Context(), s, busy, true); err != nil {
		t.Fatal(err)
	}
	t.Log(suite.Must(t, d, 0, "undrain", busy, "-auto-approve").Stdout)
	if r := suite.Must(t, d, 0, "plan", "-detailed-exitcode"); strings.Contains(r.Stderr, "drained") {
		t.Errorf("the host is still drained:\n%s", r.Stderr)
	}
	suite.WantRebooted(t, s, booted, "")
}
