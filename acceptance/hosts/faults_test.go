//go:build acceptance

package hosts

import (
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
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceFaults breaks one thing after the other, each on a configuration
// of its own, on one pair of hosts.
func TestAcceptanceFaults(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accfault", suite.SmallBase, "h1", "h2")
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
		{"past secret", pastSecret},
	} {
		t.Run(f.name, func(t *testing.T) {
			f.run(t, s)
			suite.WantNoSessions(t, s)
		})
	}
}

func unreachableHost(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "lost", `file "a" {
  for_each = { h1 = host.h1, h2 = host.h2 }
  on       = each.value
  path     = "/etc/a"
  content  = "a\n"
}
`)
	suite.Edit(t, d, "hosts.cf.hcl", "  sudo        = true\n", "  sudo        = true\n  connect_timeout = \"2s\"\n")
	plug := func(in bool) {
		if err := lab.Plug(t.Context(), s, "h2", in); err != nil {
			t.Fatal(err)
		}
	}
	plug(false)
	defer plug(true)
	r := suite.Must(t, d, 5, "plan")
	suite.Want(t, r.Stdout, `file\.a\["h1"\]`, "Not reached", "h2", suite.Address(t, s, "h2"))
	suite.Want(t, r.Stderr, "Host could not be read", `h2`, `-allow-unreachable`)
	if r.Elapsed > 20*time.Second {
		t.Errorf("an unreachable host held the plan up for %s", r.Elapsed)
	}
	suite.Must(t, d, 5, "apply", "-auto-approve")
	if out := suite.On(t, s, "h1", "ls /etc/a 2>&1 || :"); !strings.Contains(out, "No such file") {
		t.Errorf("an apply that refused changed h1: %s", out)
	}
	r = suite.Must(t, d, 0, "apply", "-auto-approve", "-allow-unreachable")
	suite.Want(t, r.Stderr+r.Stdout, "h2")
	suite.Want(t, suite.On(t, s, "h1", "cat /etc/a"), "^a\n$")
	plug(true)
	suite.Must(t, d, 2, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h2", "cat /etc/a"), "^a\n$")
	suite.Destroy(t, d)
}

func badCredentials(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "credentials", "")
	d.Env = []string{"SSH_AUTH_SOCK="}
	key := filepath.Join(d.Path, "other")
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v %s", err, out)
	}
	hosts := func(access string) {
		suite.Write(t, d, "hosts.cf.hcl", fmt.Sprintf("ssh \"default\" {\n  %s\n  known_hosts = [%q]\n  config_file = \"/dev/null\"\n}\n\nhost \"h1\" {\n  address = %q\n}\n",
			access, s.KnownHosts, suite.Address(t, s, "h1")))
	}
	hosts(fmt.Sprintf("user = \"ops\"\n  identity = %q\n  identities_only = true", key))
	r := suite.Must(t, d, 5, "plan")
	suite.Want(t, r.Stderr, "h1", "ops@", regexp.QuoteMeta(key), "rejected the login of ops", "accepted none of these keys")

	hosts("user = \"opspw\"\n  identities_only = true\n  password = \"wrong-" + suite.PlantedSecret + "\"")
	r = suite.Must(t, d, 5, "plan")
	suite.Want(t, r.Stderr, "h1", "opspw@", "(?i)password")
	if strings.Contains(r.Stdout+r.Stderr, suite.PlantedSecret) {
		t.Errorf("the password is shown: %s", r)
	}

	hosts(fmt.Sprintf("user = \"opspw\"\n  identities_only = true\n  password = trimspace(file(%[1]q))\n  sudo = true\n  sudo_password = trimspace(file(%[1]q))", s.PasswordFile))
	suite.Must(t, d, 0, "plan")
}

func badSudo(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "sudo", "file \"b\" {\n  on      = host.h1\n  path    = \"/etc/b\"\n  content = \"b\\n\"\n}\n")
	hosts := func(sudo string) {
		text := harness.HostsHCL(s, lab.UserOpsPassword, true)
		suite.Write(t, d, "hosts.cf.hcl", strings.Replace(text, "  sudo        = true\n", "  sudo        = true\n"+sudo, 1))
	}
	hosts("")
	r := suite.Must(t, d, 5, "plan")
	suite.Want(t, r.Stderr, "h1", "sudo", "(?i)password", "sudo_password")
	hosts("  sudo_password = \"wrong-" + suite.PlantedSecret + "\"\n")
	r = suite.Must(t, d, 5, "plan")
	suite.Want(t, r.Stderr, "h1", "sudo", "(?i)password")
	if strings.Contains(r.Stdout+r.Stderr, suite.PlantedSecret) {
		t.Errorf("the password is shown: %s", r)
	}
	hosts(fmt.Sprintf("  sudo_password = trimspace(file(%q))\n", s.PasswordFile))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "stat -c %U /etc/b"), "root")
	suite.Destroy(t, d)
}

func hostKeyChanged(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "key", "")
	known, err := os.ReadFile(s.KnownHosts)
	if err != nil {
		t.Fatal(err)
	}
	// known_hosts has the key of h2 for h1, as if another machine answered at h1's address.
	a1, a2 := suite.Address(t, s, "h1"), suite.Address(t, s, "h2")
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
	suite.Write(t, d, "known_hosts", b.String())
	text := strings.Replace(harness.HostsHCL(s, lab.UserOps, true), fmt.Sprintf("%q", s.KnownHosts), `"known_hosts"`, 1)
	suite.Write(t, d, "hosts.cf.hcl", text)
	r := suite.Must(t, d, 5, "plan")
	suite.Want(t, r.Stderr, "h1", "(?i)changed|is not the one|differs", `known_hosts`, "SHA256:")
	if strings.Contains(r.Stderr, "Host h2") {
		t.Errorf("h2 has the key it had:\n%s", r.Stderr)
	}
	// accept-new accepts the keys of new hosts, not changed keys.
	suite.Write(t, d, "hosts.cf.hcl", strings.Replace(text, "  sudo ", "  host_key_check = \"accept-new\"\n  sudo ", 1))
	suite.Must(t, d, 5, "plan")
}

func fullDisk(t *testing.T, s *lab.State) {
	suite.On(t, s, "h1", "mkdir -p /small && mount -t tmpfs -o size=64k none /small")
	defer suite.On(t, s, "h1", "umount /small && rmdir /small")
	d := suite.NewConfiguration(t, s, "disk", "file \"big\" {\n  on     = host.h1\n  path   = \"/small/big\"\n  source = \"big\"\n}\n")
	content := func(n int) { suite.Write(t, d, "big", strings.Repeat("0123456789abcde\n", n)) }
	content(1024)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	before := suite.On(t, s, "h1", "ls -lA --time-style=full-iso /small; sha256sum /small/big")
	content(8192)
	r := suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, "h1", "/small", "(?i)full|no space left", `main\.cf\.hcl line 1`)
	if after := suite.On(t, s, "h1", "ls -lA --time-style=full-iso /small; sha256sum /small/big"); after != before {
		t.Errorf("the old file is not as it was:\n%sbecame\n%s", before, after)
	}
	content(1024)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Destroy(t, d)
}

// If the disk is too full to renew a certificate, the old one stays.
func fullDiskCertificate(t *testing.T, s *lab.State) {
	suite.On(t, s, "h1", "mkdir -p /small && mount -t tmpfs -o size=256k none /small")
	defer suite.On(t, s, "h1", "umount /small && rmdir /small")
	block := func(name string) string {
		return fmt.Sprintf("certificate \"web\" {\n  on        = host.h1\n  path      = \"/small/web.pem\"\n  key_path  = \"/small/web.key\"\n  dns_names = [%q]\n}\n", name)
	}
	d := suite.NewConfiguration(t, s, "disk", block("a.example"))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	before := suite.On(t, s, "h1", "cat /small/web.pem /small/web.key")
	suite.On(t, s, "h1", "cat /dev/zero >/small/filler 2>/dev/null || :")
	suite.Write(t, d, "main.cf.hcl", block("b.example"))
	r := suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, "h1", "(?i)full|no space left", `main\.cf\.hcl line 1`)
	if after := suite.On(t, s, "h1", "cat /small/web.pem /small/web.key"); after != before {
		t.Error("the certificate is not as it was")
	}
	suite.On(t, s, "h1", "rm /small/filler")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Destroy(t, d)
}

func noSuchPackage(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "package", "package \"x\" {\n  on   = host.h1\n  name = \"no-such-package-at-all\"\n}\n\nfile \"after\" {\n  on         = host.h1\n  path       = \"/etc/after\"\n  content    = \"\"\n  depends_on = [package.x]\n}\n")
	r := d.Run(t.Context(), "apply", "-auto-approve")
	if r.Code != 1 {
		t.Errorf("want exit status 1: %s", r)
	}
	suite.Want(t, r.Stderr, "no-such-package-at-all", `main\.cf\.hcl line 1`, "h1")
	if out := suite.On(t, s, "h1", "ls /etc/after 2>&1 || :"); !strings.Contains(out, "No such file") {
		t.Error("what depends on the package was made all the same")
	}
	suite.Destroy(t, d)
}

func connectionKilled(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "killed", suite.SlowHCL(15))
	r := suite.StartSlow(t, s, d, "apply", "-auto-approve")
	suite.On(t, s, "h1", suite.DropConnections)
	res := r.Wait()
	if res.Code != 1 && res.Code != 5 || res.Elapsed > 60*time.Second {
		t.Errorf("want an error soon: %s", res)
	}
	suite.Want(t, res.Stderr, "h1", "(?i)connection|session", `run`)
	suite.WantNoSessions(t, s)
	// The running command finished, although nobody received its output.
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/first; rm -f /tmp/first"), "^done\n$")
	suite.Write(t, d, "main.cf.hcl", suite.SlowHCL(1))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/first /tmp/second"), "^done\ndone\n$")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Destroy(t, d)
}

func twoRunsRace(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "race", suite.SlowHCL(5))
	suite.On(t, s, "h1", "rm -f /tmp/first /tmp/first.begun /tmp/second")
	a, b := suite.Start(t, d, "apply", "-auto-approve"), suite.Start(t, d, "apply", "-auto-approve")
	ra, rb := a.Wait(), b.Wait()
	won, lost, winner := ra, rb, a
	if ra.Code != 0 {
		won, lost, winner = rb, ra, b
	}
	if won.Code != 0 || lost.Code != 4 {
		t.Fatalf("want one winner, and status 4 for the other:\n%s\n%s", won, lost)
	}
	// Either host may be the one on which the losing run found the lock.
	suite.Want(t, lost.Stderr, "Lock is held", `pid `+strconv.Itoa(winner.Cmd.Process.Pid)+`\b`, "since", "-lock-timeout", `lock break h[12]`)
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/first.begun"), "^begun\n$")

	// A run that waits for the lock finds the work done.
	r := suite.StartSlow(t, s, d, "apply", "-auto-approve")
	second := d.Run(t.Context(), "apply", "-auto-approve", "-lock-timeout=60s")
	first := r.Wait()
	if first.Code != 0 || second.Code != 0 && second.Code != 6 {
		t.Errorf("waiting for the lock:\n%s\n%s", first, second)
	}
	suite.Destroy(t, d)
}

func interruptedOnce(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "stop", suite.SlowHCL(4))
	r := suite.StartSlow(t, s, d, "apply", "-auto-approve")
	r.Cmd.Process.Signal(os.Interrupt)
	res := r.Wait()
	if res.Code != 130 {
		t.Errorf("want exit status 130: %s", res)
	}
	suite.Want(t, res.Stdout+res.Stderr, "waiting for running steps to finish", "Interrupted", "1 of 2 changes were made")
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/first; ls /tmp/second 2>&1 || :"), "^done\n.*No such file")
	suite.WantNoSessions(t, s)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/first /tmp/second"), "^done\ndone\n$")
	suite.Destroy(t, d)
}

func interruptedTwice(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "abort", suite.SlowHCL(120))
	r := suite.StartSlow(t, s, d, "apply", "-auto-approve")
	suite.Want(t, suite.SessionsOn(t, s, "h1"), `sleep 120`, `abort/lock is held`)
	r.Cmd.Process.Signal(os.Interrupt)
	time.Sleep(time.Second)
	r.Cmd.Process.Signal(os.Interrupt)
	at := time.Now()
	res := r.Wait()
	if res.Code != 130 || time.Since(at) > 30*time.Second {
		t.Errorf("want exit status 130 soon: %s", res)
	}
	suite.WantNoSessions(t, s)
	suite.Write(t, d, "main.cf.hcl", suite.SlowHCL(1))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Destroy(t, d)
}

func timeoutBites(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "timeout", suite.SlowHCL(120))
	suite.On(t, s, "h1", "rm -f /tmp/first /tmp/first.begun /tmp/second")
	r := suite.Must(t, d, 1, "apply", "-auto-approve", "-timeout=4s")
	suite.Want(t, r.Stderr, "Out of time", "-timeout=4s")
	if r.Elapsed > 30*time.Second {
		t.Errorf("-timeout=4s took %s", r.Elapsed)
	}
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/first.begun"), "begun")
	suite.WantNoSessions(t, s)
	suite.Write(t, d, "main.cf.hcl", suite.SlowHCL(1))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Destroy(t, d)
}

func noTerminal(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "prompt", "file \"c\" {\n  on      = host.h1\n  path    = \"/etc/c\"\n  content = \"c\\n\"\n}\n")
	r := suite.Must(t, d, 1, "apply")
	suite.Want(t, r.Stderr, "terminal", "-auto-approve")
	if out := suite.On(t, s, "h1", "ls /etc/c 2>&1 || :"); !strings.Contains(out, "No such file") {
		t.Errorf("it was changed without consent: %s", out)
	}
}
