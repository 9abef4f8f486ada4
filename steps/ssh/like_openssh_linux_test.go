package ssh

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
)

// With ProxyJump, the hash in ControlPath differs between the versions of OpenSSH.
func TestSharedConnectionBehindJumpHost(t *testing.T) {
	t.Parallel()
	near, far := startSSHD(t, ""), startSSHD(t, "")
	short, err := os.MkdirTemp("", "cf")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(short) })
	conf := writeFile(t, short+"/conf", entry("near", near, "")+
		entry("far", far, "ProxyJump near\nControlPath "+short+"/cm-%C"))
	master := exec.Command("ssh", "-F", conf, "-M", "-N", "far")
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = master.Process.Kill(), master.Wait() })
	eventually(t, "ssh shares its connection", func() bool {
		sockets, _ := filepath.Glob(short + "/cm-" + strings.Repeat("?", 40) + "*")
		return len(sockets) == 1 && !strings.Contains(filepath.Base(sockets[0]), ".")
	})
	mustReach(t, Target{Name: "m1", Address: "far", ConfigFile: conf})
	if n := strings.Count(far.logged(), "Accepted publickey"); n != 1 {
		t.Errorf("%d logins", n)
	}
}

// entry is the part of an ssh_config for a server. Its own lines come first, so they win.
func entry(name string, s *sshd, own string) string {
	return fmt.Sprintf("Host %s\n%s\nHostName 127.0.0.1\nPort %d\nUser root\nIdentityFile %s\nIdentityAgent none\n"+
		"UserKnownHostsFile %s\n", name, own, s.port, s.client, s.known())
}

func TestDefaultKeyComesFirstInAnAgent(t *testing.T) {
	s, home := startSSHD(t, "MaxAuthTries 2"), t.TempDir()
	sh(t, fmt.Sprintf("mkdir %[1]s/.ssh && cp %[2]s %[1]s/.ssh/id_ed25519", home, s.client))
	var keys []string
	for i := range 3 {
		keys = append(keys, fmt.Sprint(home, "/other", i))
		newKey(t, keys[i])
	}
	t.Setenv("HOME", home)
	t.Setenv("SSH_AUTH_SOCK", startAgent(t, append(keys, s.client)...))
	target := s.target()
	target.Identities, target.IdentitiesOnly = nil, nil
	mustReach(t, target)
}

func TestServerWithOnlyLargeGroups(t *testing.T) {
	t.Parallel()
	mustReach(t, startSSHD(t, "KexAlgorithms diffie-hellman-group16-sha512").target())
}

func TestForcedCommandIsNotBlamedOnSudo(t *testing.T) {
	t.Parallel()
	target := startSSHD(t, "ForceCommand echo Please login as ubuntu >&2; exit 142").target()
	target.User, target.Sudo = testUser(t, "unused"), true
	wantText(t, reach(t, target), "no POSIX shell answered", "Please login as ubuntu")
}

// The test starts itself on a terminal, where it logs in to two hosts behind a bastion whose key has a passphrase.
func TestProxyCommandAsksAtTheTerminal(t *testing.T) {
	if conf := os.Getenv("TEST_SSH_CONFIG"); conf != "" {
		target := Target{Address: "far", ConfigFile: conf, ConnectTimeout: 10 * time.Second}
		l := New(map[string]Target{"m1": target, "m2": target}, Options{
			Prompt: func(context.Context, string, bool) (string, error) { return "", os.ErrInvalid }})
		defer l.Close()
		if errs := fleet.Each(map[string][]plan.Query{"m1": nil, "m2": nil}, func(name string, _ []plan.Query) error {
			_, err := l.Open(testContext(t), name)
			return err
		}); errs != nil {
			t.Fatal(errs)
		}
		fmt.Println("logged in")
		answer, _ := bufio.NewReader(os.Stdin).ReadString('\n')
		fmt.Print("the terminal is back: ", answer)
		return
	}
	t.Parallel()
	bastion, far := startSSHD(t, ""), startSSHD(t, "")
	locked, conf := bastion.dir+"/locked", bastion.dir+"/conf"
	newLockedKey(t, locked, "open sesame")
	writeFile(t, bastion.dir+"/authorized_keys", read(t, locked+".pub"))
	writeFile(t, conf, entry("bastion", bastion, "IdentityFile "+locked)+
		entry("far", far, "ProxyCommand ssh -F "+conf+" -W %h:%p bastion"))

	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer person.Close()
	_ = unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0) // or it can't be opened
	n, _ := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	self := exec.CommandContext(testContext(t), os.Args[0], "-test.run", t.Name())
	self.Env, self.Stdin, self.Stdout, self.Stderr = append(os.Environ(), "TEST_SSH_CONFIG="+conf), tty, tty, tty
	self.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := self.Start(); err != nil {
		t.Fatal(err)
	}
	tty.Close()
	var screen string
	for buf, seen := make([]byte, 4096), 0; ; {
		n, err := person.Read(buf)
		if screen += string(buf[:n]); err != nil {
			break
		}
		for question, answer := range map[string]string{"locked': ": "open sesame\n", "logged in": "yes\n"} {
			if strings.Contains(screen[seen:], question) {
				seen = len(screen)
				_, _ = person.WriteString(answer) // otherwise it fails below
			}
		}
	}
	if err := self.Wait(); err != nil || !strings.Contains(screen, "the terminal is back: yes") {
		t.Errorf("%v:\n%s", err, screen)
	}
}
