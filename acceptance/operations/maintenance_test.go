//go:build acceptance

package acceptance

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// boots returns the boot id of each host.
func boots(t *testing.T, s *lab.State) map[string]string {
	out := map[string]string{}
	for _, h := range s.Hosts {
		out[h.Name] = on(t, s, h.Name, "cat /proc/sys/kernel/random/boot_id")
	}
	return out
}

// wantRebooted checks which hosts have another boot id than before, and returns the present ids.
func wantRebooted(t *testing.T, s *lab.State, before map[string]string, hosts string) map[string]string {
	t.Helper()
	now, changed := boots(t, s), []string{}
	for _, h := range s.Hosts {
		if now[h.Name] != before[h.Name] {
			changed = append(changed, h.Name)
		}
	}
	if got := strings.Join(changed, " "); got != hosts {
		t.Fatalf("these hosts have rebooted: %q, want %q", got, hosts)
	}
	return now
}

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
	inTurn(t)
	s := newLab(t, "accpatch", javaBase, "d", "r")
	on(t, s, "r", strings.Replace(hideApt, "mv /root/mesos.rpm /srv/repo/ && ", "", 1))
	publish := func(version int) {
		on(t, s, "d", fmt.Sprintf(publishDebs, version))
		on(t, s, "r", fmt.Sprintf(publishRPMs, version))
	}
	publish(1)
	on(t, s, "d", "apt-get -q update")
	on(t, s, "r", "dnf -q makecache")
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": patchHCL})
	must(t, d, 0, "apply", "-auto-approve")
	want(t, must(t, d, 0, "patch").Stdout, "Nothing to do")

	t.Log("an upgrade that needs no reboot restarts the services")
	publish(2)
	const pid = "systemctl show -p MainPID idle"
	booted, process := boots(t, s), on(t, s, "d", pid)
	r := must(t, d, 0, "patch", "-dry-run")
	t.Log(r.Stdout)
	if want(t, r.Stdout, `loose\s+1-1 (->|→) 2-1`); strings.Contains(r.Stdout, "pinned") {
		t.Errorf("the plan upgrades a pinned package:\n%s", r.Stdout)
	}
	must(t, d, 0, "patch", "-auto-approve")
	want(t, on(t, s, "d", "dpkg-query -W loose pinned; apt-mark showhold"), `^loose\s2-1\npinned\s1-1\n$`)
	want(t, on(t, s, "r", "rpm -q loose pinned"), `^loose-2-1\S*\npinned-1-1`)
	if wantRebooted(t, s, booted, ""); on(t, s, "d", pid) == process {
		t.Error("the service still runs with the old libraries")
	}
	must(t, d, 0, "plan", "-detailed-exitcode")

	t.Log("an upgrade asks for a reboot")
	publish(3)
	t.Log(must(t, d, 0, "patch", "-auto-approve", "-limit=d").Stdout)
	booted = wantRebooted(t, s, booted, "d")
	on(t, s, "r", "mkdir -p /boot && touch /boot/vmlinuz-9")
	want(t, must(t, d, 0, "reboot", "-if-needed", "-dry-run").Stdout, "vmlinuz-9 was installed", "on 1 host")
	on(t, s, "d", "echo 'deb file:/nowhere ./' >>/etc/apt/sources.list")
	want(t, must(t, d, 1, "patch", "-auto-approve").Stderr, "could not be updated", "-refresh=false")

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
	on(t, s, "r", "touch /srv/no")
	want(t, must(t, d, 1, count...).Stdout, `d \| ran`)
	on(t, s, "r", "rm /srv/no")
	want(t, must(t, d, 0, count...).Stdout, "it is skipped")
	want(t, on(t, s, "d", "cat /srv/runs; ls /var/lib/clusterform/patch"), `^ran\n[^rm]`)

	t.Log("a host that is unhealthy afterwards ends the run")
	want(t, must(t, d, 1, "exec", "-rolling", "-auto-approve", "--", "touch", "/srv/sick").Stderr, "idle to be healthy")
	on(t, s, "r", "test ! -e /srv/sick")
	on(t, s, "d", "rm /srv/sick")
	want(t, must(t, d, 0, "history").Stdout, "exec failed.*exec succeeded.*patch succeeded")
	wantRebooted(t, s, booted, "")
}

// TestAcceptanceReboot reboots and drains three hosts that are ZooKeeper servers, masters and agents.
func TestAcceptanceReboot(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accreboot", javaBase, "m1", "m2", "m3")
	core, pkg := standIns(t)
	all := strings.NewReplacer("= host.m1", "= [host.m1, host.m2, host.m3]")
	d := at(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": all.Replace(
			fmt.Sprintf(appsHCL, core, pkg),
		),
		"app.cf.hcl": strings.Replace(appHCL, "30s", "3m", 1),
	})
	must(t, d, 0, "apply", "-auto-approve")
	tasks := func(hosts ...string) (n int) {
		for _, h := range hosts {
			n += strings.Count(on(t, s, h, "pgrep -xf 'sleep 1000' || :"), "\n")
		}
		return n
	}

	t.Log("the run is killed while the second host reboots")
	booted := boots(t, s)
	t.Log(must(t, d, 0, "reboot", "-dry-run").Stdout)
	rebooting := map[string]bool{}
	k := runAndKill(t, d, when{event: 1, of: func(e line) bool {
		if e.Hook.Operation == "the host to boot" {
			rebooting[e.Hook.Resource.Host] = true
		}
		return len(rebooting) == 2
	}}, "reboot")
	if k.over || len(rebooting) != 2 {
		t.Fatalf("the run wasn't killed there:\n%s", k.text)
	}
	second := k.last.Hook.Resource.Host
	eventually(t, "the boot of "+second, func() bool {
		id, err := harness.On(t.Context(), s, second, "test ! -e /run/nologin && cat /proc/sys/kernel/random/boot_id")
		return err == nil && id != booted[second]
	})
	halfway := boots(t, s)
	t.Log(must(t, d, 0, "reboot", "-auto-approve").Stdout)
	for name := range booted {
		if !rebooting[name] {
			wantRebooted(t, s, halfway, name)
		}
	}
	booted = wantRebooted(t, s, booted, "m1 m2 m3")
	if n := tasks("m1", "m2", "m3"); n != 2 {
		t.Errorf("%d tasks run after the reboots, want 2", n)
	}
	must(t, d, 0, "plan", "-detailed-exitcode")

	t.Log("a drained host counts as down, even when it is switched off")
	busy := "m3"
	for _, h := range []string{"m1", "m2"} {
		if tasks(h) > 0 {
			busy = h
		}
	}
	t.Log(must(t, d, 0, "drain", busy, "-reason=a new disk", "-auto-approve").Stdout)
	if tasks(busy) != 0 || tasks("m1", "m2", "m3") != 2 {
		t.Errorf("%s still has tasks, or they run nowhere else", busy)
	}
	const told = `drained by \S+@\S+ at \S+:\s+a\s+new\s+disk`
	r := d.Run(t.Context(), "status")
	if want(t, r.Stdout, told, "undrain "+busy); strings.Contains(r.Stdout, "didn't bring it back") {
		t.Errorf("status takes the drain for an accident:\n%s", r.Stdout)
	}
	want(t, must(t, d, 0, "apply", "-auto-approve").Stderr, told)
	want(t, must(t, d, 7, "reboot", "-auto-approve").Stderr, "would break a group", "zookeeper.main")
	on(t, s, busy, "systemctl stop mesos-slave")
	if err := lab.Plug(t.Context(), s, busy, false); err != nil {
		t.Fatal(err)
	}
	want(t, d.Run(t.Context(), "status").Stdout, told)
	want(t, must(t, d, 0, "plan").Stderr, told)
	if err := lab.Plug(t.Context(), s, busy, true); err != nil {
		t.Fatal(err)
	}
	t.Log(must(t, d, 0, "undrain", busy, "-auto-approve").Stdout)
	if r := must(t, d, 0, "plan", "-detailed-exitcode"); strings.Contains(r.Stderr, "drained") {
		t.Errorf("the host is still drained:\n%s", r.Stderr)
	}
	wantRebooted(t, s, booted, "")
}

// TestAcceptanceSwarmReboot reboots the managers of a locked swarm, whose one task must move each time.
func TestAcceptanceSwarmReboot(t *testing.T) {
	inTurn(t)
	spec := lab.Spec{Name: "accswarmboot", InstallTools: true,
		Base: lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}}}
	for i := range 3 {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprint("s", i+1), Containers: true})
	}
	l := &swarmLab{t: t, s: newLabAs(t, spec), dir: at(t, nil), password: "sesame-one"}
	for _, h := range l.s.Hosts {
		on(t, l.s, h.Name, importBusybox)
	}
	l.apply("s1 s2 s3", "")
	on(t, l.s, "s1", heartbeat)
	l.await("s1", "docker service ls | grep 1/1")
	booted := boots(t, l.s)
	t.Log(l.run(0, "reboot", "-auto-approve"))
	wantRebooted(t, l.s, booted, "s1 s2 s3")
	l.run(0, "plan", "-detailed-exitcode")

	host := strings.TrimSpace(on(t, l.s, "s1", "docker service ps -f desired-state=running --format '{{.Node}}' one"))
	const availability = "docker node inspect -f '{{.Spec.Availability}}' self; docker ps -q"
	l.run(0, "drain", host, "-reason=a test", "-auto-approve")
	l.run(0, "apply", "-auto-approve")
	want(t, on(t, l.s, host, availability), `^drain\n$`)
	l.run(0, "undrain", host, "-auto-approve")
	want(t, on(t, l.s, host, availability), `^active\n`)
	l.wantNoGap()
}
