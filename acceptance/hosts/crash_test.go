//go:build acceptance

package hosts

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceCrash checks the state of a host after a run that ended too early, and what the
// next run does there.
func TestAcceptanceCrash(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "acccrash", suite.SmallBase, "h1", "h2")
	for _, c := range []struct {
		name string
		run  func(*testing.T, *lab.State)
	}{
		{"finished after the kill", finishedAfterKill},
		{"package", packageAfterKill},
		{"slow check", slowCheck},
		{"much output", muchOutput},
		{"moved file", movedFile},
		{"lost ledger", lostLedger},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.run(t, s)
			suite.WantNoSessions(t, s)
		})
	}
}

// await waits until a path exists on h1.
func await(t *testing.T, s *lab.State, path string) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); suite.On(t, s, "h1", "ls "+path+" 2>/dev/null || :") == ""; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("%s does not come", path)
		}
	}
}

func finishedAfterKill(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "finish", "command \"once\" {\n  on      = host.h1\n  command = \"echo begun >>/tmp/once; while ! [ -e /tmp/go ]; do sleep 0.1; done; echo done >>/tmp/once\"\n}\n")
	r := suite.Start(t, d, "apply", "-auto-approve")
	await(t, s, "/tmp/once")
	r.Cmd.Process.Kill()
	r.Wait()
	res := suite.Must(t, d, 4, "apply", "-auto-approve", "-lock-timeout=1s")
	suite.Want(t, res.Stderr, "Host is still at work", "was killed, and h1 is still finishing what it started: run command.once")
	next := d.Command(t.Context(), "apply", "-auto-approve", "-json")
	out, err := next.StdoutPipe()
	if err == nil {
		err = next.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	waited, last := false, ""
	for in := bufio.NewScanner(out); in.Scan(); last = in.Text() {
		if strings.Contains(in.Text(), "the host to finish what a killed run started (run command.once)") && !waited {
			waited = true
			suite.On(t, s, "h1", "touch /tmp/go")
		}
	}
	if err := next.Wait(); err != nil || !waited {
		t.Errorf("the next run: %v; it waited: %v; its last line:\n%s", err, waited, last)
	}
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/once"), "^begun\ndone\n$")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Destroy(t, d)
}

func packageAfterKill(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "package", "package \"slow\" {\n  on   = host.h1\n  name = \"crash-slow\"\n  file = \"slow.deb\"\n}\n")
	control := filepath.Join(t.TempDir(), "DEBIAN")
	if err := os.MkdirAll(control, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"control":  "Package: crash-slow\nVersion: 1\nArchitecture: all\nMaintainer: x <x@example.com>\nDescription: x\n",
		"postinst": "#!/bin/sh\ntouch /tmp/installing\nsleep 3\n",
	} {
		if err := os.WriteFile(filepath.Join(control, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("dpkg-deb", "-b", filepath.Dir(control), filepath.Join(d.Path, "slow.deb")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	r := suite.Start(t, d, "apply", "-auto-approve")
	await(t, s, "/tmp/installing")
	r.Cmd.Process.Kill()
	r.Wait()
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "dpkg -s crash-slow; ls -d /var/tmp/clusterform-* 2>&1 || :"), "install ok installed", "No such file")
	suite.Destroy(t, d)
}

func slowCheck(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "check", "command \"c\" {\n  on            = host.h1\n  command       = \"touch /tmp/ran\"\n  unless        = \"sleep 30\"\n  check_timeout = \"1s\"\n}\n")
	r := suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, "unless didn't finish within 1s", "check_timeout")
	suite.Want(t, suite.On(t, s, "h1", "ls /tmp/ran 2>&1 || :"), "No such file")
}

func muchOutput(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "much", "command \"much\" {\n  on      = host.h1\n  command = \"yes | head -c 300000000; du -sk /var/lib/clusterform >/tmp/kept; echo; echo the end; exit 3\"\n}\n")
	r := suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, "the end")
	if kept := strings.Fields(suite.On(t, s, "h1", "cat /tmp/kept"))[0]; len(kept) > 5 {
		t.Errorf("the host kept %s kB", kept)
	}
	suite.Write(t, d, "main.cf.hcl", "")
	suite.Destroy(t, d)
}

func movedFile(t *testing.T, s *lab.State) {
	file := func(path string) string {
		return "file \"f\" {\n  on      = host.h1\n  path    = \"" + path + "\"\n  content = \"x\\n\"\n}\n"
	}
	d := suite.NewConfiguration(t, s, "moved", file("/etc/old"))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Write(t, d, "main.cf.hcl", file("/nowhere/new"))
	suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "cat /etc/old"), "^x\n$")
	suite.Write(t, d, "main.cf.hcl", file("/etc/new"))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "cat /etc/new; ls /etc/old 2>&1 || :"), "^x\n.*No such file")
	suite.Destroy(t, d)
}

func lostLedger(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "lost", `
file "f" {
  for_each = { h1 = host.h1, h2 = host.h2 }
  on       = each.value
  path     = "/etc/lost"
  content  = "x\n"
}

command "init" {
  on      = host.h1
  command = "echo ran >>/tmp/init"
}
`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "h1", ": >/var/lib/clusterform/lost/ledger.json")
	r := suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, "the ledger is empty", "/var/lib/clusterform/lost/ledger.json")
	suite.On(t, s, "h1", "rm /var/lib/clusterform/lost/ledger.json")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "h1", "rm -r /var/lib/clusterform/lost")
	r = suite.Must(t, d, 7, "apply", "-auto-approve")
	suite.Want(t, r.Stderr, "Commands may run a second time", "command.init", "-allow=reruns")
	suite.Want(t, suite.On(t, s, "h1", "cat /tmp/init"), "^ran\n$")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=reruns")
	suite.Destroy(t, d)
}
