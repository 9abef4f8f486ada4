//go:build acceptance

package operations

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceOperators runs history, ssh and exec, and takes hosts from an inventory.
func TestAcceptanceOperators(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accops", suite.SmallBase, "h1", "h2", "h3")
	for _, c := range []struct {
		name string
		run  func(*testing.T, *lab.State)
	}{{"history", historyOfRuns}, {"ssh and exec", commandsOnHosts}, {"inventory", inventoryShrinks},
		{"logs and hooks", logsAndHooks}, {"removed hosts", removedHosts}} {
		t.Run(c.name, func(t *testing.T) { c.run(t, s) })
	}
}

func historyOfRuns(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "history", `file "motd" {
  on      = [host.h1, host.h2]
  path    = "/etc/history"
  content = "one"
}
`)
	git := func(args ...string) string {
		return tool(t, d, "git", append([]string{"-c", "user.name=ops", "-c", "user.email=ops@example.com"}, args...)...)
	}
	git("init")
	git("add", ".")
	git("commit", "-m", "one")
	commit := "commit " + git("rev-parse", "HEAD")[:12]
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Edit(t, d, "main.cf.hcl", "one", "two")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-rollback")

	suite.Write(t, d, "slow.cf.hcl", suite.SlowHCL(4))
	for _, signal := range []os.Signal{os.Interrupt, os.Kill} {
		r := suite.StartSlow(t, s, d, "apply", "-auto-approve", "-target=command.second")
		if err := r.Cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		r.Wait()
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	shown := suite.Must(t, d, 0, "history").Stdout
	t.Log("\n" + shown)
	suite.Want(t, shown, "apply succeeded.*apply unfinished.*command.first  on h1: unfinished.*apply interrupted"+
		".*rollback succeeded.*apply succeeded[^\n]*"+commit+" with uncommitted changes"+
		".*apply succeeded[^\n]*"+commit+"  on 2 hosts[^\n]*\n  \\+   file.motd  on h1, h2\n  with clusterform [^\n]*\n$")
	suite.Destroy(t, d)
}

func commandsOnHosts(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "exec", "")
	suite.Want(t, suite.Must(t, d, 3, "ssh", "h2", "--", "id -un;", "hostname; exit 3").Stdout, "^ops\nh2\n$")
	shell := d.Command(t.Context(), "ssh", "h1")
	shell.Stdin = strings.NewReader("echo $((6 * 7))\n")
	if out, err := shell.Output(); err != nil || !strings.HasSuffix(string(out), "42\n") {
		t.Errorf("the shell printed %q: %v", out, err)
	}

	suite.Want(t, suite.Must(t, d, 0, "exec", "-limit=h1", "--", "printf", "%s|", "a b", "$HOME", "it's").Stdout, `^  h1  a b\|\$HOME\|it's\|\n$`)
	r := suite.Must(t, d, 1, "exec", "-auto-approve", "--", "sh", "-c", `cat; id -un; echo oh >&2; [ $(hostname) != h2 ] || exit 4`)
	suite.Want(t, r.Stdout, "h1  root", "h2  root", "h3  root")
	suite.Want(t, r.Stderr, "h3  oh", `1 of 3 hosts: h2 \(exit status 4\)`)
	suite.Want(t, suite.Must(t, d, 1, "exec", "-limit=h1", "-json", "--", "no-such-program").Stdout,
		`"stream":"stderr"`, `\{"exit_status":127,"host":"h1","type":"exec_result"\}`)

	// A command doesn't outlive the run, however that ends.
	for _, signal := range []os.Signal{os.Interrupt, os.Kill} {
		r := suite.Start(t, d, "exec", "-limit=h1", "--", "sh", "-c", "sleep 4321; :")
		suite.Until(t, s, "h1", "grep -ax 'sleep.4321.' /proc/[0-9]*/cmdline -l")
		if err := r.Cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		r.Wait()
		suite.Until(t, s, "h1", "! grep -asx 'sleep.4321.' /proc/[0-9]*/cmdline | grep -aq . && echo ended")
	}

	suite.Want(t, suite.Must(t, d, 1, "exec", "-limit=h1", "-timeout=1s", "--", "sleep", "4321").Stderr, "Out of time.*didn't finish on h1")

	// With a password for sudo, with one session per connection, and with errors in other blocks.
	suite.Write(t, d, "hosts.cf.hcl", harness.HostsHCL(s, lab.UserOpsPassword, true))
	suite.Want(t, suite.Must(t, d, 5, "exec", "-limit=h3", "--", "id").Stderr, "sudo_password")
	suite.Edit(t, d, "hosts.cf.hcl", "sudo ", fmt.Sprintf("sudo_password = trimspace(file(%q))\n  sudo ", s.PasswordFile))
	suite.On(t, s, "h3", "echo MaxSessions 1 >/etc/ssh/sshd_config.d/one.conf; systemctl restart ssh")
	suite.Want(t, suite.Must(t, d, 0, "exec", "-limit=h3", "--", "sh", "-c", "cat; id -un").Stdout, "^  h3  root\n$")
	suite.Write(t, d, "main.cf.hcl", `file "broken" {}`)
	suite.Want(t, suite.Must(t, d, 0, "ssh", "h3", "--", "id -un").Stdout, "^opspw\n$")
}

func inventoryShrinks(t *testing.T, s *lab.State) {
	login, _, _ := strings.Cut(harness.HostsHCL(s, lab.UserOps, true), "\nhost ")
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": login + `
variable "hosts" {
  from { ansible = "hosts.ini" }
}
host "all" {
  for_each = var.hosts
  address  = each.value.address
}
file "mark" {
  on      = host.all
  path    = "/etc/mark"
  content = "x"
}`})
	list := func(n int) {
		text := ""
		for _, h := range s.Hosts[:n] {
			text += h.Name + " ansible_host=" + h.Address.String() + "\n"
		}
		suite.Write(t, d, "hosts.ini", text)
	}
	list(3)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	list(1)
	suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stderr, "2 of the 3 hosts of var.hosts")
	suite.On(t, s, "h2", "test -f /etc/mark")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=shrink")
	suite.On(t, s, "h2", "test ! -f /etc/mark")
	suite.Want(t, suite.Must(t, d, 0, "history").Stdout, "hosts to remove: h2, h3")
	suite.Destroy(t, d)
}

// removedHosts removes a host after a colleague's apply, and then one that has its own login.
func removedHosts(t *testing.T, s *lab.State) {
	const mark = `clusterform { name = "two" }
host "h1" { address = %q }
file "mark" {
  on      = [%s]
  path    = "/etc/two"
  content = "1"
}
`
	d := suite.NewDir(t, nil)
	apply := func(code int, user, on, h2 string, flags ...string) string {
		login, _, _ := strings.Cut(harness.HostsHCL(s, user, true), "\nhost ")
		suite.Write(t, d, "main.cf.hcl", login+h2+fmt.Sprintf(mark, suite.Address(t, s, "h1"), on))
		return suite.Must(t, d, code, append([]string{"apply", "-auto-approve"}, flags...)...).Stderr
	}
	h2 := func(login string) string {
		return fmt.Sprintf("host \"h2\" {\naddress = %q\n%s}\n", suite.Address(t, s, "h2"), login)
	}

	apply(0, lab.UserOps, "host.h1, host.h2", h2(""))
	const deny = "/etc/ssh/sshd_config.d/deny.conf" // from now on, the key isn't that of the colleague
	suite.On(t, s, "h2", "echo DenyUsers "+lab.UserOps+" >"+deny+"; systemctl restart ssh")
	defer suite.On(t, s, "h2", "rm "+deny+"; systemctl restart ssh")
	apply(0, "root", "host.h1", "")
	suite.On(t, s, "h2", "test ! -f /etc/two")

	own := h2(fmt.Sprintf("user = %q\nsudo_password = trimspace(file(%q))\n", lab.UserOpsPassword, s.PasswordFile))
	apply(0, lab.UserOps, "host.h1, host.h2", own)
	suite.Want(t, suite.OneLine(apply(5, lab.UserOps, "host.h1", "")), "declare it again in a host block")
	apply(0, lab.UserOps, "host.h1", own)
	suite.On(t, s, "h2", "test ! -f /etc/two")
	apply(0, lab.UserOps, "host.h1", "", "-forget=h2")
	suite.Destroy(t, d)
}
