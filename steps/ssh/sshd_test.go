package ssh

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	cryptossh "golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// sshd is a real OpenSSH server on the loopback interface, with its own
// configuration, host keys and authorized keys. The test listens itself and hands each
// connection to a process of sshd, so that no other program can take the port in between.
type sshd struct {
	t       *testing.T
	dir     string
	port    int
	log     string
	hostKey map[string]string // type -> public key line
	client  string            // private key file of the client

	mu      sync.Mutex
	serving map[*exec.Cmd]bool
}

const sshdPath = "/usr/sbin/sshd"

func needSSHD(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(sshdPath); err != nil {
		t.Skip("there is no " + sshdPath + ": install openssh-server")
	}
	if os.Getuid() != 0 {
		t.Skip("sshd is started by these tests as root only")
	}
	// Privilege separation wants its directory, which the service makes.
	_ = os.MkdirAll("/run/sshd", 0o755)
}

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func sh(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// newKey writes a private key in OpenSSH's format, and its public half.
func newKey(t *testing.T, name string) {
	t.Helper()
	pub, priv, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := cryptossh.MarshalPrivateKey(priv, "test")
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, name, string(pem.EncodeToMemory(block)))
	p, err := cryptossh.NewPublicKey(pub)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, name+".pub", string(cryptossh.MarshalAuthorizedKey(p)))
}

// newLockedKey is newKey with a passphrase, whose derivation takes one round instead of
// the usual 16: with the race detector each round takes long.
func newLockedKey(t *testing.T, name, passphrase string) {
	t.Helper()
	newKey(t, name)
	sh(t, fmt.Sprintf("ssh-keygen -q -p -a 1 -P '' -N '%s' -f %s", passphrase, name))
}

// startSSHD starts a server; config is added to its configuration, first, so
// that it wins. Names in it that start with @ are files in its directory.
func startSSHD(t *testing.T, config string, types ...string) *sshd {
	t.Helper()
	needSSHD(t)
	s := &sshd{t: t, dir: t.TempDir(), hostKey: map[string]string{}}
	if len(types) == 0 {
		types = []string{"ed25519"}
	}
	// sshd reads authorized keys as the user who logs in.
	for _, d := range []string{s.dir, filepath.Dir(s.dir)} {
		if err := os.Chmod(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	var text strings.Builder
	for _, k := range types {
		f := filepath.Join(s.dir, "host_"+k)
		if k == "ed25519" {
			newKey(t, f)
		} else {
			sh(t, fmt.Sprintf("ssh-keygen -q -t %s -N '' -f %s", k, f))
		}
		s.hostKey[k] = strings.TrimSpace(read(t, f+".pub"))
		fmt.Fprintf(&text, "HostKey %s\n", f)
	}
	s.client = filepath.Join(s.dir, "client")
	newKey(t, s.client)
	if err := os.Chmod(writeFile(t, filepath.Join(s.dir, "authorized_keys"), read(t, s.client+".pub")), 0o644); err != nil {
		t.Fatal(err)
	}
	// The shell must not run the profile of this machine's user, which may be slow and may print anything.
	fmt.Fprintf(&text, "SetEnv HOME=%s\n", s.dir)
	conf := fmt.Sprintf("%s\n%sAuthorizedKeysFile %s/authorized_keys\nStrictModes no\nPidFile none\nUsePAM no\nPermitRootLogin yes\nLogLevel VERBOSE\n",
		strings.ReplaceAll(config, "@", s.dir+"/"), text.String(), s.dir)
	writeFile(t, filepath.Join(s.dir, "config"), conf)
	s.listen()
	return s
}

// closedPort is a port of the loopback interface that refuses connections. It stays
// reserved for the test: a free port could be somebody else's a moment later.
func closedPort(t *testing.T) int {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(fd)
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	bound, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return bound.(*syscall.SockaddrInet4).Port
}

func (s *sshd) listen() {
	s.t.Helper()
	s.log = writeFile(s.t, filepath.Join(s.dir, "log"), "")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	s.port, s.serving = l.Addr().(*net.TCPAddr).Port, map[*exec.Cmd]bool{}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { s.serve(c.(*net.TCPConn)) })
		}
	})
	s.t.Cleanup(func() {
		l.Close()
		s.cut()
		all.Wait()
	})
}

// serve lets a process of sshd serve one connection, as inetd does.
func (s *sshd) serve(c *net.TCPConn) {
	f, err := c.File()
	c.Close()
	if err != nil {
		return
	}
	cmd := exec.Command(sshdPath, "-i", "-E", s.log, "-f", filepath.Join(s.dir, "config"))
	cmd.Stdin, cmd.Stdout = f, f
	s.mu.Lock()
	if err = cmd.Start(); err == nil {
		s.serving[cmd] = true
	}
	s.mu.Unlock()
	f.Close()
	if err != nil {
		s.t.Errorf("sshd did not start: %v", err)
		return
	}
	_ = cmd.Wait()
	s.mu.Lock()
	delete(s.serving, cmd)
	s.mu.Unlock()
}

// cut ends all connections; new ones are served.
func (s *sshd) cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for cmd := range s.serving {
		_ = cmd.Process.Kill()
	}
}

func (s *sshd) logged() string {
	b, _ := os.ReadFile(s.log)
	return string(b)
}

func (s *sshd) addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.port)) }

// known writes a known_hosts file with the server's keys.
func (s *sshd) known(types ...string) string {
	s.t.Helper()
	if len(types) == 0 {
		for k := range s.hostKey {
			types = append(types, k)
		}
	}
	var b strings.Builder
	for _, k := range types {
		fmt.Fprintf(&b, "[127.0.0.1]:%d %s\n", s.port, s.hostKey[k])
	}
	return writeFile(s.t, filepath.Join(s.dir, "known_hosts"), b.String())
}

func (s *sshd) target() Target {
	return Target{Name: "m1", Address: "127.0.0.1", Port: s.port, User: "root", Identities: []string{s.client}, KnownHosts: []string{s.known()},
		ConfigFile: "none", IdentitiesOnly: new(true)}
}

// state is where lanes of a test keep things on the host: the lanes of one test
// share it, as those of one configuration do.
func state(t *testing.T) string {
	t.Helper()
	name := strings.NewReplacer("/", "-", " ", "-").Replace(t.Name())
	dir := filepath.Join(os.TempDir(), fmt.Sprintf("cf-test-%d", os.Getpid()), name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, fmt.Sprintf("%s-%d", name, os.Getpid()))
}

// lanes makes lanes for one target named m1.
func lanes(t *testing.T, target Target, o Options) *Lanes {
	t.Helper()
	if o.Secrets == nil {
		o.Secrets = &secret.Set{}
	}
	l := New(map[string]Target{target.Name: target}, o)
	dir := state(t)
	l.paths = steps.Paths{Dir: dir, Ledger: dir + "/ledger.json", Backup: dir + "/backup"}
	t.Cleanup(func() {
		l.Close()
		os.RemoveAll(filepath.Dir(dir))
		os.Remove(filepath.Dir(filepath.Dir(dir)))
	})
	return l
}

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func open(t *testing.T, l *Lanes) plan.Lane {
	t.Helper()
	lane, err := l.Open(testContext(t), "m1")
	if err != nil {
		t.Fatal(err)
	}
	return lane
}

// openError opens and reads, one of which must fail.
func openError(t *testing.T, target Target, o Options) error {
	t.Helper()
	l := lanes(t, target, o)
	lane, err := l.Open(testContext(t), "m1")
	if err == nil {
		_, err = lane.Read(testContext(t), nil)
	}
	if err == nil {
		t.Fatal("the host was reached")
	}
	return err
}

func wantText(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(err.Error(), p) {
			t.Errorf("the error does not say %q:\n%v", p, err)
		}
	}
}
