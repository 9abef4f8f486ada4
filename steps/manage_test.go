package steps

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// aptHost is a host with an apt that writes down how it is called; an install
// leaves a .dpkg-dist and asks policy-rc.d, as packages do.
func aptHost(t *testing.T, version, extra string) *fakeHost {
	t.Helper()
	h := newFakeHost(t, map[string]string{
		"apt-get": `case "$*" in --version) echo "apt ` + version + ` (amd64)"; exit ;; esac
case " $* " in *" -s "*) [ ! -e "$ROOT/simulate" ] || . "$ROOT/simulate"; exit ;; esac
for a; do case $a in -*) ;; *=*) case $a in *::*|DPkg*|Acquire*) ;; *) l="$l $a" ;; esac ;; *) l="$l $a" ;; esac; case $a in --*) l="$l $a" ;; esac; done
echo "apt-get$l [$DEBIAN_FRONTEND]" >>"$LOG"
` + extra + `
case "$*" in *install*)
	echo new >"$ROOT/etc/app.conf.dpkg-dist"; touch -d 2001-01-01 "$ROOT/etc/app.conf.dpkg-dist"
	p=$ROOT/usr/sbin/policy-rc.d
	if [ -x "$p" ] && ! "$p" app start; then echo "start denied" >>"$LOG"; else echo "started" >>"$LOG"; fi ;;
esac`,
		"apt-cache":  `case "$*" in "madison rev") echo " rev | 1:2.10-1 | http://x main"; echo " rev | 1:2.1-2 | http://x main"; echo " rev | 2.1-1 | http://x main" ;; *unknown*) exit 100 ;; *rev=3 | *rev=2.1) ;; *) echo Package: some ;; esac`,
		"apt-mark":   `if [ "$1" = showmanual ]; then printf 'asked\nours\nin\n'; exit; fi; echo "apt-mark $*" >>"$LOG"`,
		"dpkg":       `case "$*" in --audit) cat "$ROOT/audit" 2>/dev/null; exit 0 ;; esac; echo "dpkg $*" >>"$LOG"; rm -f "$ROOT/audit"`,
		"dpkg-query": `for n; do :; done; case $n in in) printf 'install ok installed' ;; left) printf 'deinstall ok config-files' ;; *) exit 1 ;; esac`,
		"fuser":      "exit 1",
	})
	h.env = append(h.env, "ROOT="+h.root)
	h.write(t, "etc/app.conf", "changed by hand", 0o644)
	h.write(t, "etc/other.conf.dpkg-dist", "older", 0o644)
	h.write(t, "usr/sbin/x", "", 0o644)
	return h
}

func TestInstallWithApt(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		time.Sleep(10 * time.Millisecond) // change times have the kernel's ticks
		h := aptHost(t, "2.6.1", `case "$*" in *broken*) exit 100 ;; esac`)
		time.Sleep(10 * time.Millisecond)
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a", Version: "1:2-3"}, {Name: "b"}, {Name: "c", File: "/tmp/it's c.deb"}}, Refresh: true, Downgrade: true}))
		want := "apt-get --allow-downgrades install a=1:2-3 b /tmp/it's c.deb --allow-downgrades [noninteractive]\nstarted\n"
		if log := normal(h.log(t)); log != normal(want) {
			t.Errorf("got  %s\nwant %s", log, want)
		}
		if got := names(t, filepath.Join(h.root, "etc")); got != "app.conf other.conf.dpkg-dist" {
			t.Errorf("etc: %s", got)
		}
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "unknown"}}, Refresh: true}, Install{Packages: []PackageSpec{{Name: "unknown"}}}))
		if log := h.log(t); strings.Count(log, " update ") != 1 || strings.Count(log, "install") != 2 {
			t.Errorf("%s", log)
		}
		must(t, h.do(t, sh, RefreshPackages{}, Hold{Name: "a", Hold: true}, Hold{Name: "a"}))
		if log := h.log(t); !strings.Contains(log, "update") || !strings.Contains(log, "apt-mark hold a\napt-mark unhold a\n") {
			t.Errorf("%s", log)
		}
		if o := h.do(t, sh, Hold{Name: "a"}, Install{Packages: []PackageSpec{{Name: "a", File: "/broken"}}, Hold: []string{"a"}}); o.Failed != 1 || !strings.HasSuffix(h.log(t), "apt-mark hold a\n") {
			t.Errorf("an installation that fails leaves the package free: %+v", o)
		}
		must(t, h.do(t, sh, Uninstall{Names: []string{"in", "left", "gone"}}, Uninstall{Names: []string{"gone"}, Purge: true}, Uninstall{Names: []string{"left"}, Purge: true, Auto: true}))
		if log := normal(h.log(t)); log != normal("apt-get remove in [noninteractive]\napt-get --auto-remove purge left --auto-remove [noninteractive]\n") {
			t.Errorf("%s", log)
		}
	})
}

// Packages that nothing needed before a removal stay, with what they need: apt is asked what it
// would remove if somebody had asked for all of them.
func TestUninstallLeavesOrphans(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		h.write(t, "simulate", `case "$*" in
*" autoremove") printf 'Reading...\nRemv old [1]\n' ;;
*extended_states=*" --auto-remove remove in")
	f=${*#*extended_states=}; cat "${f%% *}" >"$ROOT/asked"
	printf 'Inst x\nRemv in [1] [y ]\nRemv brought:i386 [2]\nPurg more [3]\n' ;;
esac`, 0o644)
		states := "Package: old\nArchitecture: amd64\nAuto-Installed: 1\n\nPackage: brought\nArchitecture: i386\nAuto-Installed: 1\n"
		h.write(t, "var/lib/apt/extended_states", states, 0o644)
		must(t, h.do(t, sh, Uninstall{Names: []string{"in"}, Auto: true}))
		log := h.log(t)
		if last := normal(log[strings.LastIndex(strings.TrimSpace(log), "\n")+1:]); last != "apt-get remove in brought:i386 more [noninteractive]" {
			t.Errorf("%s", log)
		}
		if asked := mustRead(t, filepath.Join(h.root, "asked")); strings.Contains(asked, "old") || !strings.Contains(asked, "Package: brought\nArchitecture: i386\nAuto-Installed: 1") {
			t.Errorf("asked with %q", asked)
		}
		if got := mustRead(t, filepath.Join(h.root, "var/lib/apt/extended_states")); got != states {
			t.Errorf("%q", got)
		}
	})
}

// Apt does not wait for another one that updates the lists, as the daily one of Debian does.
func TestRefreshBesideAnother(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"sleep": "exit 0", "apt-get": `echo x >>"$LOG"
case $(grep -c x "$LOG") in 1 | 2) echo "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7" >&2; exit 100 ;; esac`})
		out := h.do(t, sh, RefreshPackages{})
		must(t, out)
		if log := h.log(t); log != "x\nx\nx\n" {
			t.Errorf("%q", log)
		}
	})
}

// Apt before 2.1.16 succeeds when it could not reach a repository.
func TestRefreshWithOldApt(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"apt-get": `[ "$LC_ALL" = C ] && echo "W: Some index files failed to download. They have been ignored, or old ones used instead." >&2; exit 0`})
		if o := h.do(t, sh, RefreshPackages{Source: "/m.sources"}); o.Err == nil {
			t.Error("the repository was not read, and nobody is told")
		}
	})
}

// normal forgets the order and repetition of words in a line.
func normal(log string) string {
	var lines []string
	for l := range strings.SplitSeq(strings.TrimSpace(log), "\n") {
		var w []string
		for x := range strings.FieldsSeq(l) {
			if !strings.HasPrefix(x, "--") {
				w = append(w, x)
			}
		}
		lines = append(lines, strings.Join(w, " "))
	}
	return strings.Join(lines, "\n")
}

// A version without a revision is that of the newest revision there is.
func TestInstallRevision(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "rev", Version: "2.1"}, {Name: "rev", Version: "2.1-1"}, {Name: "rev", Version: "3"}, {Name: "b", Version: "2.1"}}}))
		if log := normal(h.log(t)); log != normal("apt-get install rev=1:2.1-2 rev=2.1-1 rev=3 b=2.1 [noninteractive]\nstarted\n") {
			t.Errorf("%s", log)
		}
	})
}

func TestInstallWithoutStarting(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		op := Install{Packages: []PackageSpec{{Name: "a"}}, NoStart: true}
		must(t, h.do(t, sh, op))
		if log := h.log(t); !strings.Contains(log, "start denied") {
			t.Errorf("%s", log)
		}
		if got := names(t, filepath.Join(h.root, "usr/sbin")); got != "x" {
			t.Errorf("left: %s", got)
		}
		// A policy that was there is back afterwards.
		h.write(t, "usr/sbin/policy-rc.d", "#!/bin/sh\nexit 104\n", 0o755)
		must(t, h.do(t, sh, op))
		if got := mustRead(t, filepath.Join(h.root, "usr/sbin/policy-rc.d")); !strings.Contains(got, "104") || names(t, filepath.Join(h.root, "usr/sbin")) != "policy-rc.d x" {
			t.Errorf("%s", got)
		}
	})
}

// A run killed in the middle leaves a policy that says what the old one said, and
// the next thing clusterform does there puts the old one back.
func TestInstallKilledWithoutStarting(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", `case "$*" in *install*) [ ! -e "$ROOT/kill" ] || { touch "$ROOT/etc/reached"; kill -9 $(cat "$ROOT/session"); sleep 0.1; exit; } ;; esac`)
		h.write(t, "usr/sbin/policy-rc.d", "#!/bin/sh\nexit 104\n", 0o755)
		h.write(t, "kill", "", 0o644)
		m, _, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{Install{Packages: []PackageSpec{{Name: "a"}}, NoStart: true}}}}}, testPaths(h.root))
		if err != nil {
			t.Fatal(err)
		}
		m.Vars["cf_root"] = h.root
		cmd := exec.Command(sh[0], sh[1:]...)
		cmd.Env = append(os.Environ(), h.env...)
		cmd.Stdin = strings.NewReader("echo $$ >" + h.root + "/session\n" + string(m.Encode(testNonce)))
		if err := cmd.Run(); err == nil {
			t.Fatal("it was not killed")
		}
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			if _, err := os.Stat(filepath.Join(h.root, "etc/reached")); err == nil || time.Now().After(deadline) {
				break
			}
		}
		policy := filepath.Join(h.root, "usr/sbin/policy-rc.d")
		if text := mustRead(t, policy); !strings.Contains(text, "# clusterform") {
			t.Errorf("not killed at the right time: %s", text)
		}
		err = exec.Command(policy, "app", "start").Run()
		if e, ok := err.(*exec.ExitError); !ok || e.ExitCode() != 104 {
			t.Errorf("the policy that is left says %v", err)
		}
		os.Remove(filepath.Join(h.root, "kill"))
		m, _, _ = CompileBatch(plan.Batch{Ledger: []byte("{}")}, testPaths(h.root))
		m.Vars["cf_root"] = h.root
		send(t, sh, m, h.env...)
		if got := mustRead(t, policy); strings.Contains(got, "clusterform") || names(t, filepath.Join(h.root, "usr/sbin")) != "policy-rc.d x" {
			t.Errorf("%s %s", got, names(t, filepath.Join(h.root, "usr/sbin")))
		}
	})
}

// Two runs of different configurations do not lift each other's ban on starting
// services.
func TestInstallBesideAnother(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", `cat "$ROOT/usr/sbin/policy-rc.d" >>"$LOG"`)
		other := exec.Command("sleep", "1.5")
		if err := other.Start(); err != nil {
			t.Fatal(err)
		}
		stat := strings.Fields(mustRead(t, fmt.Sprintf("/proc/%d/stat", other.Process.Pid)))
		h.write(t, "usr/sbin/policy-rc.d", fmt.Sprintf("#!/bin/sh\n# clusterform: x\nif [ \"$(cut -d\" \" -f22 /proc/%d/stat 2>/dev/null)\" = %s ]; then exit 101; fi\n", other.Process.Pid, stat[21]), 0o755)
		h.write(t, "state/c/policy-rc.d", "", 0o600)
		ended := make(chan time.Time, 1)
		go func() { other.Wait(); ended <- time.Now() }()
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a"}}, NoStart: true}))
		select {
		case <-ended:
		default:
			t.Error("it did not wait for the other run")
		}
		if log := h.log(t); !strings.Contains(log, "start denied") || strings.Contains(log, "clusterform: x") {
			t.Errorf("%s", log)
		}
		if got := names(t, filepath.Join(h.root, "usr/sbin")); got != "x" {
			t.Errorf("left: %s", got)
		}
	})
}

func TestInstallRepairsFirst(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		h.write(t, "audit", "half-configured: x", 0o644)
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a"}}}))
		if log := h.log(t); !strings.HasPrefix(log, "dpkg --force-confdef --force-confold --configure -a\napt-get") {
			t.Errorf("%s", log)
		}
	})
}

func TestInstallFailure(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", `case "$*" in *install*) echo "E: Unable to locate package a" >&2; exit 100 ;; esac`)
		o := h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a"}}, NoStart: true})
		if o.Failed != 0 || !strings.Contains(o.Err.Error(), "Unable to locate package a") || names(t, filepath.Join(h.root, "usr/sbin")) != "x" {
			t.Errorf("%+v %s", o, names(t, filepath.Join(h.root, "usr/sbin")))
		}
	})
}

// Apt takes a file of the version that is installed for done, also if it is another build.
func TestInstallOtherBuild(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		h.write(t, "fake-bin/dpkg-deb", "#!/bin/sh\n"+`for f; do :; done; f=${f##*/}; echo "${f%.deb} 1-1"`, 0o755)
		h.write(t, "fake-bin/dpkg-query", "#!/bin/sh\n"+`for n; do :; done; case $n in same) printf 'install ok installed 1-1' ;; older) printf 'install ok installed 0-1' ;; esac`, 0o755)
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "same", File: "/same.deb"}}, Downgrade: true}))
		if log := h.log(t); log != "dpkg --force-confdef --force-confold -i /same.deb\n" {
			t.Error(log)
		}
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "same", File: "/same.deb"}, {Name: "older", File: "/older.deb"}}, Downgrade: true}))
		if log := h.log(t); !strings.HasPrefix(log, "dpkg --force-confdef --force-confold -i /same.deb\napt-get --no-remove --allow-downgrades install /older.deb") {
			t.Error(log)
		}
	})
}

func TestInstallWithOldApt(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "1.0.1ubuntu2", "")
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a"}, {File: "/c.deb"}}, Downgrade: true}))
		log := h.log(t)
		if !strings.Contains(log, "dpkg --force-confdef --force-confold -i /c.deb\n") || !strings.Contains(log, "--force-yes") || strings.Contains(log, "allow-downgrades") {
			t.Errorf("%s", log)
		}
	})
}

// A broken repository doesn't affect the others.
func TestRefreshBesideADeadSource(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		apt := newFakeHost(t, map[string]string{"apt-get": `case "$* " in
*" -o Dir::Etc::sourcelist=/good.repo -o Dir::Etc::sourceparts=/dev/null -o APT::Get::List-Cleanup=false update "*) ;;
*) exit 100 ;;
esac`})
		dnf := newFakeHost(t, map[string]string{"dnf": `case "$* " in
*" clean expire-cache "* | *" --disablerepo=* --enablerepo=good makecache "*) ;;
*) exit 1 ;;
esac`})
		dnf.env[0] = "PATH=" + dnf.bin + ":" + tools(t, dnf)
		for _, h := range []*fakeHost{apt, dnf} {
			for file, ok := range map[string]bool{"/good.repo": true, "/dead.repo": false, "": true} {
				if got := h.do(t, sh, RefreshPackages{Source: file}); (got.Err == nil) != ok {
					t.Errorf("%q: %v", file, got.Err)
				}
			}
		}
	})
}

func TestInstallWithYum(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"yum": `echo "yum $*" >>"$LOG"; echo new >"$ROOT/etc/app.conf.rpmnew"`,
			"rpm": `case "$*" in *missing*) exit 1 ;; *newer*) grep -q downgrade "$LOG" ;; esac`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		h.env = append(h.env, "ROOT="+h.root)
		h.write(t, "etc/app.conf", "", 0o644)
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a", Version: "1:2-3.el7"}, {Name: "newer", Version: "1-1"}}, Downgrade: true}))
		if log := h.log(t); log != "yum -y install a-1:2-3.el7 newer-1-1\nyum -y downgrade newer-1-1\n" {
			t.Errorf("%s", log)
		}
		if o := h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a"}, {Name: "missing"}}}); o.Failed != 0 || !strings.Contains(o.Err.Error(), "missing is not installed") {
			t.Errorf("%+v", o)
		}
		must(t, h.do(t, sh, Uninstall{Names: []string{"a", "missing"}, Auto: true}))
		if log := h.log(t); !strings.HasSuffix(log, "yum -y --setopt=clean_requirements_on_remove=1 remove a\n") {
			t.Errorf("%s", log)
		}
	})
}

// systemdHost is a systemctl whose units are files: their content is the answer
// to show, or a second one after a first.
func systemdHost(t *testing.T) *fakeHost {
	t.Helper()
	h := newFakeHost(t, map[string]string{
		"systemctl": `for u; do :; done
case $1 in
show) cat "$ROOT/units/$u"; [ ! -e "$ROOT/units/$u.next" ] || mv "$ROOT/units/$u.next" "$ROOT/units/$u" ;;
*) echo "systemctl $*" >>"$LOG"; if [ "$1" != reset-failed ] && [ -e "$ROOT/units/$u.fails" ]; then rm "$ROOT/units/$u.fails"; echo "Job for $u failed." >&2; exit 1; fi ;;
esac`,
		"journalctl": `case $1 in --sync) ;; *) echo "Failed to load unknown flag 'quorom'" ;; esac`,
	})
	h.env = append(h.env, "ROOT="+h.root)
	h.write(t, "run/systemd/system/x", "", 0o644)
	return h
}

const running = "Type=simple\nActiveState=active\nSubState=running\nResult=success\nMainPID=12\nNRestarts=0\nExecMainStatus=0\nLoadState=loaded\n"

func TestServiceDoWithSystemd(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := systemdHost(t)
		unit := func(name, text string) { h.write(t, "units/"+name+".service", text, 0o644) }
		unit("good", running)
		must(t, h.do(t, sh, ServiceDo{Name: "good", Verb: Start, Settle: 100 * time.Millisecond}, ServiceDo{Name: "good", Verb: Enable}, ServiceDo{Name: "good", Verb: Mask}, ServiceDo{Verb: DaemonLoad}))
		if log := h.log(t); log != "systemctl reset-failed -- good.service\nsystemctl start -- good.service\nsystemctl --quiet enable -- good.service\nsystemctl --quiet mask -- good.service\nsystemctl daemon-reload\n" {
			t.Errorf("%s", log)
		}
		unit("once", "Type=oneshot\nActiveState=inactive\nResult=success\nMainPID=0\n")
		must(t, h.do(t, sh, ServiceDo{Name: "once", Verb: RestartIt}))

		// It ran, and ended while it was watched.
		unit("dies", running)
		h.write(t, "units/dies.service.next", strings.NewReplacer("active", "failed", "success", "exit-code", "ExecMainStatus=0", "ExecMainStatus=1").Replace(running), 0o644)
		o := h.do(t, sh, ServiceDo{Name: "dies", Verb: RestartIt, Settle: 100 * time.Millisecond})
		if o.Failed != 0 || !strings.Contains(o.Err.Error(), "dies ended with status 1 right after it was started (now failed).") || !strings.Contains(o.Output, "unknown flag 'quorom'") {
			t.Errorf("%+v", o)
		}
		unit("loops", running)
		h.write(t, "units/loops.service.next", strings.Replace(running, "NRestarts=0", "NRestarts=1", 1), 0o644)
		o = h.do(t, sh, ServiceDo{Name: "loops", Verb: Start, Settle: 100 * time.Millisecond})
		if o.Failed != 0 || !strings.Contains(o.Err.Error(), "started again") {
			t.Errorf("%+v", o)
		}
		// A start that fails is not tried again.
		h.log(t)
		unit("bad", "Result=exit-code\nExecMainStatus=2\n")
		h.write(t, "units/bad.service.fails", "", 0o644)
		if o := h.do(t, sh, ServiceDo{Name: "bad", Verb: Start}); o.Failed != 0 || !strings.Contains(o.Err.Error(), "bad ended with status 2") {
			t.Errorf("%+v", o)
		}
		if log := h.log(t); log != "systemctl reset-failed -- bad.service\nsystemctl start -- bad.service\n" {
			t.Errorf("%s", log)
		}
		for _, n := range []string{"gone", "there"} {
			unit(n, map[string]string{"gone": "LoadState=not-found\n", "there": "LoadState=loaded\n"}[n])
			h.write(t, "units/"+n+".service.fails", "", 0o644)
			if o := h.do(t, sh, ServiceDo{Name: n, Verb: Disable}); (o.Failed == -1) != (n == "gone") {
				t.Errorf("%s: %+v", n, o)
			}
		}
	})
}

func TestServiceDoWithUpstart(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"initctl": `case $1 in
version) echo "init (upstart 1.12.1)" ;;
status) echo "$2 $(cat "$ROOT/state")" ;;
start) echo "$*" >>"$LOG"; echo start/running, process 5 >"$ROOT/state" ;;
stop) echo "$*" >>"$LOG"; echo stop/waiting >"$ROOT/state" ;;
*) echo "$*" >>"$LOG" ;; esac`})
		h.env = append(h.env, "ROOT="+h.root)
		h.write(t, "state", "stop/waiting\n", 0o644)
		h.write(t, "etc/init/a.conf", "start on runlevel [2345]\n", 0o644)
		h.write(t, "etc/init/b.conf", "start on runlevel [2345]\n", 0o644)
		h.write(t, "etc/init/b.override", "# mine\nmanual\n", 0o600)
		a := func(v ServiceVerb) plan.Operation { return ServiceDo{Name: "a", Verb: v} }
		must(t, h.do(t, sh, a(Stop), a(Start), a(Start), a(RestartIt), a(Stop), ServiceDo{Verb: DaemonLoad}))
		if log := h.log(t); log != "start a\nstop a\nstart a\nstop a\nreload-configuration\n" {
			t.Errorf("%s", log)
		}
		must(t, h.do(t, sh, a(Disable), a(Disable), ServiceDo{Name: "b", Verb: Enable}))
		if got := mustRead(t, filepath.Join(h.root, "etc/init/a.override")); got != "manual\n" {
			t.Errorf("%q", got)
		}
		if got := mustRead(t, filepath.Join(h.root, "etc/init/b.override")); got != "# mine\n" {
			t.Errorf("%q", got)
		}
		// The wrapper of Mesos' packages leaves its job no output of its own.
		h.write(t, "var/log/upstart/a.log", "", 0o644)
		h.write(t, "var/log/syslog", "x h a[7]: no such flag\nx h aa[8]: of others\n", 0o644)
		h.write(t, "fake-bin/initctl", "#!/bin/sh\ncase $1 in version) echo 'init (upstart 1.12.1)' ;; *) echo 'a stop/waiting' ;; esac\n", 0o755)
		if o := h.do(t, sh, a(Start)); !strings.Contains(o.Output, "a[7]: no such flag") || strings.Contains(o.Output, "others") || !strings.Contains(o.Err.Error(), "a stop/waiting") {
			t.Errorf("%+v", o)
		}
		must(t, h.do(t, sh, a(Unmask), a(Enable)))
		if got := names(t, filepath.Join(h.root, "etc/init")); got != "a.conf b.conf b.override" {
			t.Errorf("%s", got)
		}
	})
}

// CentOS 6 has an upstart without override files: a job is kept off, and shown as
// kept off, by its own file alone.
func TestServiceDoWithEarlyUpstart(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"initctl": `case $1 in version) echo "init (upstart 0.6.5)" ;; *) echo "$2 stop/waiting" ;; esac`})
		const text = "start on (stopped rc\n  and started x)\nexec a"
		h.write(t, "etc/init/a.conf", text, 0o644)
		h.write(t, "etc/init/a.override", "manual\n", 0o644)
		h.write(t, "etc/init/none.conf", "exec a\n", 0o644)
		enabled := func() string { f, _ := (Service{"a"}).In(h.ask(t, sh, Service{"a"})); return f.Enabled }
		if got := enabled(); got != "enabled" {
			t.Errorf("%s, and nothing reads its override", got)
		}
		must(t, h.do(t, sh, ServiceDo{Name: "a", Verb: Disable}, ServiceDo{Name: "a", Verb: Mask}))
		if got := mustRead(t, filepath.Join(h.root, "etc/init/a.conf")); got != text+"\nstart on clusterform-never\n" || enabled() != "disabled" {
			t.Errorf("%s: %q", enabled(), got)
		}
		must(t, h.do(t, sh, ServiceDo{Name: "a", Verb: Enable}))
		if got := mustRead(t, filepath.Join(h.root, "etc/init/a.conf")); got != text+"\n" || enabled() != "enabled" {
			t.Errorf("%s: %q", enabled(), got)
		}
		if o := h.do(t, sh, ServiceDo{Name: "none", Verb: Enable}); o.Failed != 0 || !strings.Contains(o.Err.Error(), "by its own file") {
			t.Errorf("%+v", o)
		}
	})
}

func TestNoServiceManager(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		if o := h.do(t, sh, ServiceDo{Name: "a", Verb: Start}); o.Failed != 0 || !strings.Contains(o.Err.Error(), "No service manager runs") {
			t.Errorf("%+v", o)
		}
		if f, ok := (Service{"a"}).In(h.ask(t, sh, Service{"a"})); !ok || f.Loaded || f.Error != "" {
			t.Errorf("%+v", f)
		}
	})
}

func TestAccounts(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		log := func(n string) string {
			return `printf '` + n + `' >>"$LOG"; for a; do printf ' <%s>' "$a" >>"$LOG"; done; echo >>"$LOG"`
		}
		h := newFakeHost(t, map[string]string{
			"getent":  `case "$*" in "passwd old"|"group old"|"group new") echo "old:x:5:5::$ROOT/home:/bin/sh" ;; *) exit 2 ;; esac`,
			"useradd": log("useradd"), "usermod": log("usermod"), "userdel": log("userdel"), "groupadd": log("groupadd"), "groupmod": log("groupmod"), "groupdel": log("groupdel"),
		})
		h.env = append(h.env, "ROOT="+h.root)
		must(t, h.do(t, sh,
			UserDo{Name: "new", System: true, Comment: "it's me"}, UserDo{Name: "other", Group: "g", UID: 7}, UserDo{Name: "old", Shell: "/bin/false", Groups: []string{"a", "b"}},
			UserDo{Name: "old"}, UserDo{Name: "old", Absent: true}, UserDo{Name: "new", Absent: true},
			GroupDo{Name: "g", GID: 9}, GroupDo{Name: "old", GID: 9}, GroupDo{Name: "old"}, GroupDo{Name: "old", Absent: true}, GroupDo{Name: "g", Absent: true}))
		want := `useradd <-c> <it's me> <-r> <-M> <-g> <new> <--> <new>
useradd <-u> <7> <-g> <g> <-M> <--> <other>
usermod <-G> <a,b> <-s> </bin/false> <--> <old>
userdel <--> <old>
groupadd <-g> <9> <--> <g>
groupmod <-g> <9> <--> <old>
groupdel <--> <old>
`
		if got := h.log(t); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	})
}
