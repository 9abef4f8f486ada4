//go:build acceptance

package acceptance

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceFaults breaks one thing after the other, each on a configuration
// of its own, on one pair of hosts.
func TestAcceptanceFaults(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accfault", smallBase, "h1", "h2")
	for _, f := range []struct {
		name string
		run  func(*testing.T, *lab.State)
	}{
		{"unreachable host", unreachableHost},
		{"credentials", badCredentials},
		{"sudo", badSudo},
		{"host key changed", hostKeyChanged},
		{"full disk", fullDisk},
		{"full disk under a certificate", fullDiskCertificate},
		{"no such package", noSuchPackage},
		{"packages in one go", packagesInOneGo},
		{"connection killed", connectionKilled},
		{"two runs race", twoRunsRace},
		{"interrupted once", interruptedOnce},
		{"interrupted twice", interruptedTwice},
		{"timeout", timeoutBites},
		{"no terminal", noTerminal},
		{"planted secret", plantedSecret},
	} {
		t.Run(f.name, func(t *testing.T) {
			f.run(t, s)
			wantQuiet(t, s)
		})
	}
}

// wantQuiet fails when a run left a process on a host or holds its lock.
func wantQuiet(t *testing.T, s *lab.State) {
	t.Helper()
	for _, h := range s.Hosts {
		var left string
		for limit := time.Now().Add(20 * time.Second); ; time.Sleep(500 * time.Millisecond) {
			left = leftOn(t, s, h.Name)
			if left == "" || time.Now().After(limit) {
				break
			}
		}
		if left != "" {
			t.Errorf("something is left on %s:\n%s", h.Name, left)
		}
	}
}

// leftOn lists what a running session of clusterform has on a host: shells without a terminal
// that sshd or sudo started, their child processes, and held locks. The session that asks is
// not included.
func leftOn(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	return on(t, s, host, `me=$$
for f in /proc/[0-9]*; do
  p=${f#/proc/}
  case $p in "$me"|"$PPID") continue ;; esac
  c=$(tr '\0' ' ' <$f/cmdline 2>/dev/null) || continue
  case $c in 'sh '*|'sh'|'/bin/sh '*|'sudo '*|'sleep '*|'sh -s'*) ;; *) continue ;; esac
  pp=$(awk '/^PPid:/{print $2}' $f/status 2>/dev/null)
  [ "$pp" != "$me" ] || continue
  grep -q '/system.slice/\(ssh\|cron\|app\)' $f/cgroup 2>/dev/null && ! grep -q 'ssh' $f/cgroup && continue
  echo "$p $c"
done
for l in /var/lib/clusterform/*/lock; do
  [ -e "$l" ] || continue
  flock -n "$l" true || echo "$l is held"
done`)
}

// configured writes a configuration with the lab's hosts, reached as user ops, and the given
// HCL.
func configured(t *testing.T, s *lab.State, name, text string) harness.Dir {
	t.Helper()
	return at(t, map[string]string{
		"settings.cf.hcl": fmt.Sprintf("clusterform {\n  name = %q\n}\n", name),
		"hosts.cf.hcl":    harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl":     text,
	})
}

// gone destroys everything that a configuration created.
func gone(t *testing.T, d harness.Dir) { must(t, d, 0, "destroy", "-auto-approve") }

func unreachableHost(t *testing.T, s *lab.State) {
	d := configured(t, s, "lost", `file "a" {
  for_each = { h1 = host.h1, h2 = host.h2 }
  on       = each.value
  path     = "/etc/a"
  content  = "a\n"
}
`)
	edit(t, d, "hosts.cf.hcl", "  sudo        = true\n", "  sudo        = true\n  connect_timeout = \"2s\"\n")
	plug := func(in bool) {
		if err := lab.Plug(t.Context(), s, "h2", in); err != nil {
			t.Fatal(err)
		}
	}
	plug(false)
	defer plug(true)
	r := must(t, d, 5, "plan")
	want(t, r.Stdout, `file\.a\["h1"\]`, "Not reached", "h2", address(t, s, "h2"))
	want(t, r.Stderr, "Host could not be read", `h2`, `-allow-unreachable`)
	if r.Elapsed > 20*time.Second {
		t.Errorf("an unreachable host held the plan up for %s", r.Elapsed)
	}
	must(t, d, 5, "apply", "-auto-approve")
	if out := on(t, s, "h1", "ls /etc/a 2>&1 || :"); !strings.Contains(out, "No such file") {
		t.Errorf("an apply that refused changed h1: %s", out)
	}
	r = must(t, d, 0, "apply", "-auto-approve", "-allow-unreachable")
	want(t, r.Stderr+r.Stdout, "h2")
	want(t, on(t, s, "h1", "cat /etc/a"), "^a\n$")
	plug(true)
	must(t, d, 2, "plan", "-detailed-exitcode")
	must(t, d, 0, "apply", "-auto-approve")
	want(t, on(t, s, "h2", "cat /etc/a"), "^a\n$")
	gone(t, d)
}

func badCredentials(t *testing.T, s *lab.State) {
	d := configured(t, s, "credentials", "")
	d.Env = []string{"SSH_AUTH_SOCK="}
	key := filepath.Join(d.Path, "other")
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v %s", err, out)
	}
	hosts := func(access string) {
		write(t, d, "hosts.cf.hcl", fmt.Sprintf("ssh \"default\" {\n  %s\n  known_hosts = [%q]\n  config_file = \"/dev/null\"\n}\n\nhost \"h1\" {\n  address = %q\n}\n",
			access, s.KnownHosts, address(t, s, "h1")))
	}
	hosts(fmt.Sprintf("user = \"ops\"\n  identity = %q\n  identities_only = true", key))
	r := must(t, d, 5, "plan")
	want(t, r.Stderr, "h1", "ops@", regexp.QuoteMeta(key), "rejected the login of ops", "accepted none of these keys")

	hosts("user = \"opspw\"\n  identities_only = true\n  password = \"wrong-" + planted + "\"")
	r = must(t, d, 5, "plan")
	want(t, r.Stderr, "h1", "opspw@", "(?i)password")
	if strings.Contains(r.Stdout+r.Stderr, planted) {
		t.Errorf("the password is shown: %s", r)
	}

	hosts(fmt.Sprintf("user = \"opspw\"\n  identities_only = true\n  password = trimspace(file(%[1]q))\n  sudo = true\n  sudo_password = trimspace(file(%[1]q))", s.PasswordFile))
	must(t, d, 0, "plan")
}

func badSudo(t *testing.T, s *lab.State) {
	d := configured(t, s, "sudo", "file \"b\" {\n  on      = host.h1\n  path    = \"/etc/b\"\n  content = \"b\\n\"\n}\n")
	hosts := func(sudo string) {
		text := harness.HostsHCL(s, lab.UserOpsPassword, true)
		write(t, d, "hosts.cf.hcl", strings.Replace(text, "  sudo        = true\n", "  sudo        = true\n"+sudo, 1))
	}
	hosts("")
	r := must(t, d, 5, "plan")
	want(t, r.Stderr, "h1", "sudo", "(?i)password", "sudo_password")
	hosts("  sudo_password = \"wrong-" + planted + "\"\n")
	r = must(t, d, 5, "plan")
	want(t, r.Stderr, "h1", "sudo", "(?i)password")
	if strings.Contains(r.Stdout+r.Stderr, planted) {
		t.Errorf("the password is shown: %s", r)
	}
	hosts(fmt.Sprintf("  sudo_password = trimspace(file(%q))\n", s.PasswordFile))
	must(t, d, 0, "apply", "-auto-approve")
	want(t, on(t, s, "h1", "stat -c %U /etc/b"), "root")
	gone(t, d)
}

func hostKeyChanged(t *testing.T, s *lab.State) {
	d := configured(t, s, "key", "")
	known, err := os.ReadFile(s.KnownHosts)
	if err != nil {
		t.Fatal(err)
	}
	// known_hosts has the key of h2 for h1, as if another machine answered at h1's address.
	a1, a2 := address(t, s, "h1"), address(t, s, "h2")
	var b strings.Builder
	for l := range strings.Lines(string(known)) {
		switch names, rest, _ := strings.Cut(l, " "); {
		case strings.Contains(names, a2):
			b.WriteString(a1 + " " + rest)
			b.WriteString(l)
		case !strings.Contains(names, a1):
			b.WriteString(l)
		}
	}
	write(t, d, "known_hosts", b.String())
	text := strings.Replace(harness.HostsHCL(s, lab.UserOps, true), fmt.Sprintf("%q", s.KnownHosts), `"known_hosts"`, 1)
	write(t, d, "hosts.cf.hcl", text)
	r := must(t, d, 5, "plan")
	want(t, r.Stderr, "h1", "(?i)changed|is not the one|differs", `known_hosts`, "SHA256:")
	if strings.Contains(r.Stderr, "Host h2") {
		t.Errorf("h2 has the key it had:\n%s", r.Stderr)
	}
	// accept-new accepts the keys of new hosts, not changed keys.
	write(t, d, "hosts.cf.hcl", strings.Replace(text, "  sudo ", "  host_key_check = \"accept-new\"\n  sudo ", 1))
	must(t, d, 5, "plan")
}

func fullDisk(t *testing.T, s *lab.State) {
	on(t, s, "h1", "mkdir -p /small && mount -t tmpfs -o size=64k none /small")
	defer on(t, s, "h1", "umount /small && rmdir /small")
	d := configured(t, s, "disk", "file \"big\" {\n  on     = host.h1\n  path   = \"/small/big\"\n  source = \"big\"\n}\n")
	content := func(n int) { write(t, d, "big", strings.Repeat("0123456789abcde\n", n)) }
	content(1024)
	must(t, d, 0, "apply", "-auto-approve")
	before := on(t, s, "h1", "ls -lA --time-style=full-iso /small; sha256sum /small/big")
	content(8192)
	r := must(t, d, 1, "apply", "-auto-approve")
	want(t, r.Stderr, "h1", "/small", "(?i)full|no space left", `main\.cf\.hcl line 1`)
	if after := on(t, s, "h1", "ls -lA --time-style=full-iso /small; sha256sum /small/big"); after != before {
		t.Errorf("the old file is not as it was:\n%sbecame\n%s", before, after)
	}
	content(1024)
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")
	gone(t, d)
}

// If the disk is too full to renew a certificate, the old one stays.
func fullDiskCertificate(t *testing.T, s *lab.State) {
	on(t, s, "h1", "mkdir -p /small && mount -t tmpfs -o size=256k none /small")
	defer on(t, s, "h1", "umount /small && rmdir /small")
	block := func(name string) string {
		return fmt.Sprintf("certificate \"web\" {\n  on        = host.h1\n  path      = \"/small/web.pem\"\n  key_path  = \"/small/web.key\"\n  dns_names = [%q]\n}\n", name)
	}
	d := configured(t, s, "disk", block("a.example"))
	must(t, d, 0, "apply", "-auto-approve")
	before := on(t, s, "h1", "cat /small/web.pem /small/web.key")
	on(t, s, "h1", "cat /dev/zero >/small/filler 2>/dev/null || :")
	write(t, d, "main.cf.hcl", block("b.example"))
	r := must(t, d, 1, "apply", "-auto-approve")
	want(t, r.Stderr, "h1", "(?i)full|no space left", `main\.cf\.hcl line 1`)
	if after := on(t, s, "h1", "cat /small/web.pem /small/web.key"); after != before {
		t.Error("the certificate is not as it was")
	}
	on(t, s, "h1", "rm /small/filler")
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")
	gone(t, d)
}

func noSuchPackage(t *testing.T, s *lab.State) {
	d := configured(t, s, "package", "package \"x\" {\n  on   = host.h1\n  name = \"no-such-package-at-all\"\n}\n\nfile \"after\" {\n  on         = host.h1\n  path       = \"/etc/after\"\n  content    = \"\"\n  depends_on = [package.x]\n}\n")
	r := d.Run(t.Context(), "apply", "-auto-approve")
	if r.Code != 1 {
		t.Errorf("want exit status 1: %s", r)
	}
	want(t, r.Stderr, "no-such-package-at-all", `main\.cf\.hcl line 1`, "h1")
	if out := on(t, s, "h1", "ls /etc/after 2>&1 || :"); !strings.Contains(out, "No such file") {
		t.Error("what depends on the package was made all the same")
	}
	gone(t, d)
}

// slow is a configuration with two commands: the first takes this many seconds, and the second
// depends on it.
func slow(seconds int) string {
	return fmt.Sprintf(`command "first" {
  on      = host.h1
  command = "echo begun >>/tmp/first.begun; sleep %d; echo a word; echo done >>/tmp/first"
  creates = "/tmp/first"
}

command "second" {
  on         = host.h1
  command    = "echo done >>/tmp/second"
  creates    = "/tmp/second"
  depends_on = [command.first]
}
`, seconds)
}

// begin starts an apply and waits until its first command runs.
func begin(t *testing.T, s *lab.State, d harness.Dir, args ...string) *running {
	t.Helper()
	on(t, s, "h1", "rm -f /tmp/first /tmp/first.begun /tmp/second")
	r := start(t, d, args...)
	for limit := time.Now().Add(20 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		if on(t, s, "h1", "cat /tmp/first.begun 2>/dev/null || :") != "" {
			return r
		}
		if time.Now().After(limit) {
			t.Fatalf("the command did not begin: %s", r.wait())
		}
	}
}

type running struct {
	cmd      *exec.Cmd
	out, err bytes.Buffer
	began    time.Time
}

func start(t *testing.T, d harness.Dir, args ...string) *running {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	t.Cleanup(cancel)
	r := &running{cmd: d.Command(ctx, args...), began: time.Now()}
	r.cmd.Stdout, r.cmd.Stderr = &r.out, &r.err
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *running) wait() harness.Result {
	r.cmd.Wait()
	return harness.Result{Args: r.cmd.Args[1:], Code: r.cmd.ProcessState.ExitCode(), Stdout: r.out.String(), Stderr: r.err.String(), Elapsed: time.Since(r.began)}
}

func connectionKilled(t *testing.T, s *lab.State) {
	d := configured(t, s, "killed", slow(15))
	r := begin(t, s, d, "apply", "-auto-approve")
	on(t, s, "h1", dropConnections)
	res := r.wait()
	if res.Code != 1 && res.Code != 5 || res.Elapsed > 60*time.Second {
		t.Errorf("want an error soon: %s", res)
	}
	want(t, res.Stderr, "h1", "(?i)connection|session", `run`)
	wantQuiet(t, s)
	// The running command finished, although nobody received its output.
	want(t, on(t, s, "h1", "cat /tmp/first; rm -f /tmp/first"), "^done\n$")
	write(t, d, "main.cf.hcl", slow(1))
	must(t, d, 0, "apply", "-auto-approve")
	want(t, on(t, s, "h1", "cat /tmp/first /tmp/second"), "^done\ndone\n$")
	must(t, d, 0, "plan", "-detailed-exitcode")
	gone(t, d)
}

func twoRunsRace(t *testing.T, s *lab.State) {
	d := configured(t, s, "race", slow(5))
	on(t, s, "h1", "rm -f /tmp/first /tmp/first.begun /tmp/second")
	a, b := start(t, d, "apply", "-auto-approve"), start(t, d, "apply", "-auto-approve")
	ra, rb := a.wait(), b.wait()
	won, lost, winner := ra, rb, a
	if ra.Code != 0 {
		won, lost, winner = rb, ra, b
	}
	if won.Code != 0 || lost.Code != 4 {
		t.Fatalf("want one winner, and status 4 for the other:\n%s\n%s", won, lost)
	}
	// Either host may be the one on which the losing run found the lock.
	want(t, lost.Stderr, "Lock is held", `pid `+strconv.Itoa(winner.cmd.Process.Pid)+`\b`, "since", "-lock-timeout", `lock break h[12]`)
	want(t, on(t, s, "h1", "cat /tmp/first.begun"), "^begun\n$")

	// A run that waits for the lock finds the work done.
	r := begin(t, s, d, "apply", "-auto-approve")
	second := d.Run(t.Context(), "apply", "-auto-approve", "-lock-timeout=60s")
	first := r.wait()
	if first.Code != 0 || second.Code != 0 && second.Code != 6 {
		t.Errorf("waiting for the lock:\n%s\n%s", first, second)
	}
	gone(t, d)
}

func interruptedOnce(t *testing.T, s *lab.State) {
	d := configured(t, s, "stop", slow(4))
	r := begin(t, s, d, "apply", "-auto-approve")
	r.cmd.Process.Signal(os.Interrupt)
	res := r.wait()
	if res.Code != 130 {
		t.Errorf("want exit status 130: %s", res)
	}
	want(t, res.Stdout+res.Stderr, "waiting for running steps to finish", "Interrupted", "1 of 2 changes were made")
	want(t, on(t, s, "h1", "cat /tmp/first; ls /tmp/second 2>&1 || :"), "^done\n.*No such file")
	wantQuiet(t, s)
	must(t, d, 0, "apply", "-auto-approve")
	want(t, on(t, s, "h1", "cat /tmp/first /tmp/second"), "^done\ndone\n$")
	gone(t, d)
}

func interruptedTwice(t *testing.T, s *lab.State) {
	d := configured(t, s, "abort", slow(120))
	r := begin(t, s, d, "apply", "-auto-approve")
	want(t, leftOn(t, s, "h1"), `sleep 120`, `abort/lock is held`)
	r.cmd.Process.Signal(os.Interrupt)
	time.Sleep(time.Second)
	r.cmd.Process.Signal(os.Interrupt)
	at := time.Now()
	res := r.wait()
	if res.Code != 130 || time.Since(at) > 30*time.Second {
		t.Errorf("want exit status 130 soon: %s", res)
	}
	wantQuiet(t, s)
	write(t, d, "main.cf.hcl", slow(1))
	must(t, d, 0, "apply", "-auto-approve")
	gone(t, d)
}

func timeoutBites(t *testing.T, s *lab.State) {
	d := configured(t, s, "timeout", slow(120))
	on(t, s, "h1", "rm -f /tmp/first /tmp/first.begun /tmp/second")
	r := must(t, d, 1, "apply", "-auto-approve", "-timeout=4s")
	want(t, r.Stderr, "Out of time", "-timeout=4s")
	if r.Elapsed > 30*time.Second {
		t.Errorf("-timeout=4s took %s", r.Elapsed)
	}
	want(t, on(t, s, "h1", "cat /tmp/first.begun"), "begun")
	wantQuiet(t, s)
	write(t, d, "main.cf.hcl", slow(1))
	must(t, d, 0, "apply", "-auto-approve")
	gone(t, d)
}

func noTerminal(t *testing.T, s *lab.State) {
	d := configured(t, s, "prompt", "file \"c\" {\n  on      = host.h1\n  path    = \"/etc/c\"\n  content = \"c\\n\"\n}\n")
	r := must(t, d, 1, "apply")
	want(t, r.Stderr, "terminal", "-auto-approve")
	if out := on(t, s, "h1", "ls /etc/c 2>&1 || :"); !strings.Contains(out, "No such file") {
		t.Errorf("it was changed without consent: %s", out)
	}
}

// dropConnections kills the processes that serve the connections of the user ops, but not sshd itself.
const dropConnections = `for f in /proc/[0-9]*; do
  c=$(tr '\0' ' ' <$f/cmdline 2>/dev/null) || continue
  case $c in 'sshd: ops'*) kill -9 ${f#/proc/} ;; esac
done`
