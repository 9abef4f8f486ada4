//go:build acceptance

package lab_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps/lab"
)

// The test binary also serves as the relay's program, and as the run that gets killed.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "relay" {
		fmt.Fprintln(os.Stderr, lab.Relay(context.Background(), os.Args[2]))
		os.Exit(1)
	}
	if len(os.Args) == 3 && os.Args[1] == "up" {
		if _, err := lab.Up(context.Background(), spec(os.Args[2], "k1", "k2", "k3", "k4"), nil); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func spec(name string, hosts ...string) lab.Spec {
	s := lab.Spec{Name: name, RelayCommand: []string{os.Args[0], "relay"}}
	for _, h := range hosts {
		s.Hosts = append(s.Hosts, lab.HostSpec{Name: h})
	}
	return s
}

// up brings a lab up and takes it down, checked, when the test ends.
func up(t *testing.T, s lab.Spec) *lab.State {
	t.Helper()
	t.Cleanup(func() { down(t, s.Name) })
	state, err := lab.Up(t.Context(), s, func(e lab.Event) { t.Logf("%6.2fs %s %s %s", e.Elapsed.Seconds(), e.Stage, e.Host, e.Detail) })
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func down(t *testing.T, name string) {
	t.Helper()
	ctx := context.Background() // the test's own is cancelled before clean-up
	if err := lab.Down(ctx, name, lab.DownOptions{}, nil); err != nil {
		t.Errorf("lab down: %v", err)
	}
	left, err := lab.Leftovers(ctx, name, "")
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %q, %v", left, err)
	}
}

func on(t *testing.T, s *lab.State, stdin, target string, command ...string) (string, error) {
	t.Helper()
	argv, err := s.SSH(target, command...)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdin = strings.NewReader(stdin)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err = cmd.Run()
	return strings.TrimSpace(out.String()), err
}

// must runs a command on a host that has to succeed.
func must(t *testing.T, s *lab.State, target string, command ...string) string {
	t.Helper()
	out, err := on(t, s, "", target, command...)
	if err != nil {
		t.Fatalf("%s on %s: %v\n%s", command, target, err, out)
	}
	return out
}

// eventually tries until a host does what it should, for as long as a boot takes.
func eventually(t *testing.T, what string, try func() bool) {
	t.Helper()
	for limit := time.Now().Add(30 * time.Second); time.Now().Before(limit); time.Sleep(200 * time.Millisecond) {
		if try() {
			return
		}
	}
	t.Fatalf("not within 30 s: %s", what)
}

// settings are the kernel settings a lab changes and has to put back.
func settings(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, f := range []string{"net/ipv4/ip_forward", "fs/inotify/max_user_instances", "fs/inotify/max_user_watches"} {
		data, err := os.ReadFile("/proc/sys/" + f)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "%s %s", f, data)
	}
	return all.String()
}

func TestHostsAreRealHosts(t *testing.T) {
	s := up(t, spec("cf-test-real", "m1", "a1", "a2"))
	for _, h := range s.Hosts {
		if got := must(t, s, h.Name, "hostname; systemctl is-system-running --wait"); got != h.Name+"\nrunning" {
			t.Errorf("%s says %q", h.Name, got)
		}
	}

	t.Run("users and sudo", func(t *testing.T) {
		if got := must(t, s, lab.UserOps+"@m1", "sudo -n id -un"); got != "root" {
			t.Errorf("%s became %q", lab.UserOps, got)
		}
		if out, err := on(t, s, "", lab.UserOpsPassword+"@m1", "sudo -n id -un"); err == nil {
			t.Errorf("%s became %q without a password", lab.UserOpsPassword, out)
		}
		password, err := os.ReadFile(s.PasswordFile)
		if err != nil {
			t.Fatal(err)
		}
		if out, err := on(t, s, string(password), lab.UserOpsPassword+"@m1", "sudo -S -p '' id -un"); err != nil || out != "root" {
			t.Errorf("with the password: %q, %v", out, err)
		}
	})
	t.Run("packages without an update first", func(t *testing.T) {
		if got := must(t, s, "a1", "apt-get install -q -y hello >/dev/null 2>&1; hello"); got != "Hello, world!" {
			t.Error(got)
		}
		if out, err := on(t, s, "", "a2", "command -v hello"); err == nil {
			t.Errorf("the package is on another host too: %s", out)
		}
	})
	t.Run("hosts know each other", func(t *testing.T) {
		a2, _ := s.Host("a2")
		if got := must(t, s, "m1", "getent hosts a2; bash -c 'read -r line </dev/tcp/a2/22; echo ${line%%-*}'"); got != a2.Address.String()+"      a2\nSSH" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("IPv6 doesn't lead to this machine", func(t *testing.T) {
		addresses, err := exec.Command("ip", "-6", "-o", "address", "show", "dev", s.Bridge).CombinedOutput()
		if err != nil || len(addresses) > 0 {
			t.Errorf("the bridge has %s: %v", addresses, err)
		}
	})
	t.Run("reboot", func(t *testing.T) {
		// While a container shuts down, it shows the boot id of the machine.
		const started = "cut -d ' ' -f 22 /proc/1/stat"
		before := must(t, s, "m1", "touch /root/kept;", started)
		on(t, s, "", "m1", "systemctl reboot")
		eventually(t, "m1 has booted again", func() bool {
			out, err := on(t, s, "", "m1", started)
			return err == nil && out != before
		})
		must(t, s, "m1", "test -e /root/kept")
	})
	t.Run("again with one host more", func(t *testing.T) {
		before := must(t, s, "a1", bootID)
		more, err := lab.Up(t.Context(), spec(s.Name, "m1", "a1", "a2", "a3"), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := must(t, more, "a3", "hostname"); got != "a3" {
			t.Error(got)
		}
		if after := must(t, more, "a1", bootID); after != before {
			t.Error("a host that ran was booted again")
		}
		if got := must(t, more, "m1", "getent hosts a3"); !strings.HasSuffix(got, "a3") {
			t.Errorf("an older host does not know the new one: %q", got)
		}
		s = more
	})
	t.Run("power cut", func(t *testing.T) {
		if err := lab.Cut(t.Context(), s, "a2"); err != nil {
			t.Fatal(err)
		}
		all, err := lab.Status(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range all {
			if on := h.Name != "a2"; h.Running != on || (h.SSH == nil) != on {
				t.Errorf("%s: running %v, SSH %v", h.Name, h.Running, h.SSH)
			}
		}
		if _, err := lab.Up(t.Context(), spec(s.Name, "a2"), nil); err != nil {
			t.Fatal(err)
		}
		must(t, s, "a2", "true")
	})
	t.Run("pulled cable", func(t *testing.T) {
		if err := lab.Plug(t.Context(), s, "a2", false); err != nil {
			t.Fatal(err)
		}
		all, err := lab.Status(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range all {
			if !h.Running || (h.SSH == nil) != (h.Name != "a2") {
				t.Errorf("%s: running %v, SSH %v", h.Name, h.Running, h.SSH)
			}
		}
		if err := lab.Plug(t.Context(), s, "a2", true); err != nil {
			t.Fatal(err)
		}
		must(t, s, "a2", "true")
	})
	t.Run("changed host key is refused", func(t *testing.T) {
		must(t, s, "a1", "rm /etc/ssh/ssh_host_*; ssh-keygen -q -A; systemctl restart ssh")
		if out, err := on(t, s, "", "a1", "true"); err == nil || !strings.Contains(out, "IDENTIFICATION HAS CHANGED") {
			t.Errorf("got %v, %s", err, out)
		}
	})
}

func TestTwoLabsSideBySide(t *testing.T) {
	before := settings(t)
	t.Run("both", func(t *testing.T) {
		type result struct {
			s   *lab.State
			err error
		}
		results := make(chan result, 2)
		for _, name := range []string{"cf-test-one", "cf-test-two"} {
			t.Cleanup(func() { down(t, name) })
			go func() {
				s, err := lab.Up(t.Context(), spec(name, "h1"), nil)
				results <- result{s, err}
			}()
		}
		one, two := <-results, <-results
		if err := errors.Join(one.err, two.err); err != nil {
			t.Fatal(err)
		}
		if one.s.Network.Overlaps(two.s.Network) {
			t.Errorf("both have %s", one.s.Network)
		}
		err := lab.Down(t.Context(), one.s.Name, lab.DownOptions{Purge: true}, nil)
		var ds diag.List
		if !errors.As(err, &ds) || ds[0].Summary != "Base cache in use" {
			t.Errorf("the base another lab stands on: %v", err)
		}
		must(t, two.s, "h1", "true")
	})
	if names, err := lab.List(); err != nil || len(names) > 0 {
		t.Logf("settings are not compared while other labs run: %v, %v", names, err)
	} else if after := settings(t); after != before {
		t.Errorf("kernel settings were\n%sand are\n%s", before, after)
	}
}

func TestDelay(t *testing.T) {
	s := spec("cf-test-delay", "d1")
	s.Delay = 50 * time.Millisecond
	state := up(t, s)
	started := time.Now()
	must(t, state, "d1", "true")
	// A handshake of TCP alone is one round trip, SSH has several more.
	if took := time.Since(started); took < 300*time.Millisecond {
		t.Errorf("a command took %s although a round trip takes 100ms", took)
	}
}

func TestMemoryLimit(t *testing.T) {
	s := spec("cf-test-memory", "m1")
	s.Hosts[0].Memory = 128 << 20
	state := up(t, s)
	if out, err := on(t, state, "", "m1", "head -c 300M /dev/zero | tail -c 1 | wc -c; dd if=/dev/zero of=/dev/null bs=400M count=1"); err == nil {
		t.Errorf("400 MB fit into 128: %s", out)
	}
	eventually(t, "the host lives on", func() bool { _, err := on(t, state, "", "m1", "true"); return err == nil })
}

func TestEachHostHasItsOwnWeight(t *testing.T) {
	up(t, spec("cf-test-weight", "w1", "w2", "w3"))
	weight := func(group string) int {
		for file, unit := range map[string]int{"cpu/%s/cpu.shares": 1024, "%s/cpu.weight": 100} {
			if text, err := os.ReadFile("/sys/fs/cgroup/" + fmt.Sprintf(file, group)); err == nil {
				n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
				return n / unit
			}
		}
		return 0
	}
	if own, all := weight("clusterform-lab/cf-test-weight"), weight("clusterform-lab"); own != 3 || all < 3 {
		t.Errorf("the lab weighs %d processes, and all labs %d", own, all)
	}
}

// If a run is killed at any moment, the next Up completes what it left, or Down removes it.
func TestKilledAtAnyMoment(t *testing.T) {
	const name = "cf-test-killed"
	up(t, spec(name, "k1")) // with a cached base, runs are killed while they create hosts
	down(t, name)
	for i, after := range []time.Duration{3, 10, 25, 40, 60, 80, 110, 150, 250, 400} {
		after *= time.Millisecond
		cmd := exec.Command(os.Args[0], "up", name)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(after)
		cmd.Process.Kill()
		cmd.Wait()
		if i%2 == 0 {
			s, err := lab.Up(t.Context(), spec(name, "k1", "k2", "k3", "k4"), nil)
			if err != nil {
				t.Errorf("up after a kill at %s: %v", after, err)
			} else {
				wholeHosts(t, s)
			}
		}
		down(t, name)
	}
}

// Up recreates what a restart of the machine removes. Files stay.
func TestMachineRestart(t *testing.T) {
	s := up(t, spec("cf-test-restart", "m1"))
	must(t, s, "m1", "echo kept >/root/file")
	if err := lab.Cut(t.Context(), s, "m1"); err != nil {
		t.Fatal(err)
	}
	for _, cmd := range [][]string{
		{"umount", filepath.Join(s.Dir, "hosts/m1/root")}, {"umount", filepath.Join(s.Dir, "hosts/m1/net")}, {"ip", "link", "delete", s.Bridge},
	} {
		if out, err := exec.Command(cmd[0], cmd[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v %s", cmd, err, out)
		}
	}
	again := up(t, spec("cf-test-restart", "m1"))
	if got := must(t, again, "m1", "cat /root/file"); got != "kept" {
		t.Error(got)
	}
}

// A host that doesn't boot gives a diagnostic with the end of its console, and the others still
// come up.
func TestHostThatDoesNotBoot(t *testing.T) {
	const name = "cf-test-broken"
	s := up(t, spec(name, "m1", "m2"))
	if err := lab.Cut(t.Context(), s, "m1"); err != nil {
		t.Fatal(err)
	}
	for _, init := range []string{"sbin/init", "lib/systemd/systemd"} {
		if err := os.Remove(filepath.Join(s.Dir, "hosts/m1/root", init)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := lab.Up(t.Context(), spec(name, "m1", "m2", "m3"), nil)
	var ds diag.List
	if !errors.As(err, &ds) || len(ds) != 1 || ds[0].Summary != "Host ended while it booted" || ds[0].Host != "m1" || !strings.Contains(ds[0].Detail, "console.log") {
		t.Fatalf("got %v", err)
	}
	t.Log(ds)
	must(t, s, "m2", "true")
	more, err := lab.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	must(t, more, "m3", "true")
}

// The user who called sudo may use the hosts without it.
func TestUserOfSudoMayUseTheHosts(t *testing.T) {
	t.Setenv("SUDO_UID", "65534")
	t.Setenv("SUDO_GID", "65534")
	s := up(t, spec("cf-test-sudo", "m1"))
	argv, err := s.SSH("m1", "id", "-un")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "root" {
		t.Errorf("%v: %s", err, out)
	}
}

func TestDownOfNothing(t *testing.T) {
	down(t, "cf-test-nothing")
}
