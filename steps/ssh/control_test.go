package ssh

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

// share has the client of OpenSSH log in and share its connection; the target is to use it.
func share(t *testing.T, s *sshd) (*exec.Cmd, Target) {
	t.Helper()
	short, err := os.MkdirTemp("", "cf") // a socket's path has 107 characters at most
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(short) })
	conf := writeFile(t, filepath.Join(short, "conf"), fmt.Sprintf("Host 127.0.0.1\n ControlPath %s/%%C-%%r\n", short))
	master := exec.Command("ssh", "-F", conf, "-M", "-N", "-i", s.client, "-o", "IdentityAgent=none", "-o", "UserKnownHostsFile="+s.known(), "-p", fmt.Sprint(s.port), "root@127.0.0.1")
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = master.Process.Kill()
		_ = master.Wait()
	})
	eventually(t, "ssh shares its connection", func() bool {
		sockets, _ := filepath.Glob(short + "/*-root")
		return len(sockets) == 1
	})
	target := s.target()
	target.ConfigFile = conf
	return master, target
}

// A connection that ssh shares is used instead of another login, for as long as it lasts.
func TestControlPath(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	master, target := share(t, s)
	logins := func() int { return strings.Count(s.logged(), "Accepted publickey") }
	h := open(t, lanes(t, target, Options{}))
	if got := output(t, h, "echo there"); got != "there" || logins() != 1 {
		t.Errorf("%q after %d logins", got, logins())
	}
	if _, _, err := h.(*lane).conn.SendRequest("keepalive@openssh.com", true, nil); err != nil {
		t.Errorf("no sign of life: %v", err)
	}
	uploads(t, target)
	if logins() != 1 {
		t.Errorf("%d logins for uploads", logins())
	}
	// A host behind this one is reached without another login, too.
	far := startSSHD(t, "").target()
	far.ConfigFile, far.ProxyJump = target.ConfigFile, fmt.Sprintf("root@127.0.0.1:%d", s.port)
	mustReach(t, far)
	if logins() != 1 {
		t.Errorf("%d logins for the host behind", logins())
	}
	far.Port = closedPort(t)
	wantText(t, reach(t, far), "The jump host", "a shared connection doesn't report")
	// ssh may have inherited that it ignores an interrupt.
	if err := master.Process.Kill(); err != nil {
		t.Error(err)
	}
	_ = master.Wait()
	if got := output(t, h, "echo again"); got != "again" || logins() != 2 {
		t.Errorf("%q after %d logins", got, logins())
	}
}

// A shared connection may have no session left: the host is reached all the same.
func TestSharedConnectionIsFull(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "MaxSessions 1")
	_, target := share(t, s)
	first, second := open(t, lanes(t, target, Options{})), open(t, lanes(t, target, Options{}))
	for i, h := range []plan.Lane{first, second} {
		if got := output(t, h, "echo there"); got != "there" || strings.Count(s.logged(), "Accepted publickey") != i+1 {
			t.Errorf("%q:\n%s", got, s.logged())
		}
	}
	uploads(t, target)
}

// A connection that one run keeps is used by the next, and ends when nobody uses it.
func TestKeptConnection(t *testing.T) {
	short, err := os.MkdirTemp("", "cf")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(short) })
	t.Setenv("XDG_RUNTIME_DIR", short)
	s := startSSHD(t, "")
	target := s.target()
	target.ConfigFile = writeFile(t, short+"/conf", "ControlPath "+short+"/nobody-shares-it\n")
	logins := func() int { return strings.Count(s.logged(), "Accepted publickey") }
	sockets := func() []string {
		list, _ := filepath.Glob(short + "/clusterform/ssh/????????????????")
		return list
	}
	end := func() {
		for _, path := range sockets() {
			if out, err := exec.Command("ssh", "-F", os.DevNull, "-S", path, "-O", "exit", "any").CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		}
	}
	t.Cleanup(end)
	run := func(keep time.Duration) {
		t.Helper()
		l := lanes(t, target, Options{Keep: keep})
		if got := output(t, open(t, l), "echo there"); got != "there" {
			t.Errorf("it said %q", got)
		}
		l.Close()
	}
	run(0)
	if logins() != 1 || len(sockets()) != 0 {
		t.Errorf("%d logins and %d connections, though none was to be kept", logins(), len(sockets()))
	}
	run(time.Hour)
	eventually(t, "ssh shares a connection", func() bool { return len(sockets()) == 1 && logins() == 3 })
	run(time.Hour)
	if logins() != 3 {
		t.Errorf("%d logins, although a connection was kept", logins())
	}
	run(0)
	if logins() != 4 {
		t.Error("a run that keeps no connections used one that was kept")
	}
	end()
	run(time.Second)
	eventually(t, "the connection ends by itself", func() bool { return logins() == 6 && len(sockets()) == 0 })
}
