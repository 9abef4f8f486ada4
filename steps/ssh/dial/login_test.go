package dial

import (
	"context"
	"crypto/ed25519"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps/ssh/config"
)

func TestSilentHost(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errTimeout)
	a := &attempt{connected: true, h: &host{Name: "m1", set: &config.Settings{HostName: "m1", Port: 22}, timeout: time.Second}}
	if text := a.explain(t.Context(), ctx, errTimeout).Error(); !strings.Contains(text, "accepts connections, but no SSH server answered within 20s") {
		t.Error(text)
	}
}

// A short connect time-out skips hosts that are down. A busy host that has answered still gets
// the usual time to let somebody in.
func TestBusyHostLetsIn(t *testing.T) {
	t.Parallel()
	const short = 2 * time.Second
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	server := &ssh.ServerConfig{PasswordCallback: func(ssh.ConnMetadata, []byte) (*ssh.Permissions, error) {
		time.Sleep(short + time.Second)
		return nil, nil
	}}
	server.AddHostKey(signer)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		if conn, _, reqs, err := ssh.NewServerConn(c, server); err == nil {
			go ssh.DiscardRequests(reqs)
			_ = conn.Wait()
		}
	}()
	known := filepath.Join(t.TempDir(), "known_hosts")
	if err := os.WriteFile(known, []byte(knownhosts.Line([]string{l.Addr().String()}, signer.PublicKey())+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d := New(Options{})
	defer d.Close()
	c, err := d.Dial(t.Context(), Spec{Name: "busy", Address: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, User: "ops",
		Password: secret.New("word"), KnownHosts: []string{known}, ConfigFile: "none", ConnectTimeout: short})
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}
