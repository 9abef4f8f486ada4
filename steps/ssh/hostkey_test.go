package ssh

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"golang.org/x/crypto/ssh/knownhosts"
)

func reach(t *testing.T, target Target) error {
	t.Helper()
	l := lanes(t, target, Options{})
	h, err := l.Open(testContext(t), "m1")
	if err == nil {
		_, err = h.Read(testContext(t), nil)
	}
	l.Close()
	return err
}

func mustReach(t *testing.T, target Target) {
	t.Helper()
	if err := reach(t, target); err != nil {
		t.Fatal(err)
	}
}

func TestHostKeys(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "", "rsa", "ecdsa", "ed25519")
	dir := t.TempDir()
	file := func(text string) []string { return []string{writeFile(t, filepath.Join(dir, "kh"), text)} }
	name := fmt.Sprintf("[127.0.0.1]:%d", s.port)
	other := filepath.Join(dir, "other")
	newKey(t, other)
	otherKey := strings.TrimSpace(read(t, other+".pub"))
	target := s.target()

	for _, kind := range []string{"rsa", "ecdsa", "ed25519"} {
		t.Run("only the "+kind+" key is known", func(t *testing.T) {
			target.KnownHosts = file(name + " " + s.hostKey[kind] + "\n")
			mustReach(t, target)
		})
	}
	t.Run("hashed", func(t *testing.T) {
		target.KnownHosts = file("# comment\n\n" + knownhosts.HashHostname(name) + " " + s.hostKey["ecdsa"] + "\n")
		mustReach(t, target)
	})
	t.Run("a line nobody understands", func(t *testing.T) {
		target.KnownHosts = file("127.0.0.1 1024 35 1234567\n" + name + " ssh-future AAAA\n" + name + " " + s.hostKey["rsa"] + "\n")
		mustReach(t, target)
	})
	t.Run("second file", func(t *testing.T) {
		target.KnownHosts = []string{filepath.Join(dir, "absent"), file(name + " " + s.hostKey["rsa"] + "\n")[0]}
		mustReach(t, target)
	})
	t.Run("known without its port", func(t *testing.T) {
		target.KnownHosts = file("127.0.0.1 " + s.hostKey["ed25519"] + "\n")
		mustReach(t, target)
	})
	t.Run("pattern", func(t *testing.T) {
		target.KnownHosts = file("*.1]:*,!other " + s.hostKey["ed25519"] + "\n")
		mustReach(t, target)
	})
	t.Run("unknown", func(t *testing.T) {
		target.KnownHosts = file("elsewhere " + s.hostKey["ed25519"] + "\n")
		err := reach(t, target)
		wantText(t, err, "Unknown host key for m1 (root@127.0.0.1", "SHA256:",
			"\n"+name+" isn't in "+target.KnownHosts[0]+".\nCheck the fingerprint", "accept-new")
		var lost *plan.UnreachableError
		if !errors.As(err, &lost) || lost.Lane != "m1" {
			t.Errorf("%T", err)
		}
	})
	t.Run("changed", func(t *testing.T) {
		target.KnownHosts = file("\n" + name + " " + otherKey + "\n")
		wantText(t, reach(t, target), "has changed", target.KnownHosts[0]+":2", "ssh-keygen -R")
		target.HostKeyCheck = "accept-new"
		defer func() { target.HostKeyCheck = "" }()
		wantText(t, reach(t, target), "has changed")
		if strings.Count(read(t, target.KnownHosts[0]), "\n") != 2 {
			t.Error("a changed key was recorded")
		}
	})
	t.Run("revoked", func(t *testing.T) {
		target.KnownHosts = file(name + " " + s.hostKey["ed25519"] + "\n@revoked * " + s.hostKey["ed25519"] + "\n")
		wantText(t, reach(t, target), "is revoked at "+target.KnownHosts[0]+":2")
	})
	t.Run("accept-new", func(t *testing.T) {
		kh := filepath.Join(dir, "fresh", "kh")
		target.KnownHosts, target.HostKeyCheck = []string{kh}, "accept-new"
		defer func() { target.HostKeyCheck = "" }()
		mustReach(t, target)
		if got := read(t, kh); got != name+" "+s.hostKey["ed25519"][:strings.LastIndex(s.hostKey["ed25519"]+" ", " ")]+"\n" && !strings.HasPrefix(got, name+" ssh-ed25519 ") {
			t.Errorf("%q", got)
		}
		// A file whose last line does not end is not spoiled.
		if err := os.WriteFile(kh, []byte("elsewhere "+otherKey), 0o600); err != nil {
			t.Fatal(err)
		}
		mustReach(t, target)
		target.HostKeyCheck = "yes"
		mustReach(t, target)
		if got := strings.Count(read(t, kh), "\n"); got != 2 {
			t.Errorf("%d lines", got)
		}
	})
	t.Run("StrictHostKeyChecking of the user's file", func(t *testing.T) {
		kh, global := writeFile(t, filepath.Join(dir, "kh-off"), ""), writeFile(t, filepath.Join(dir, "kh-global"), "")
		target := target
		target.KnownHosts, target.ConfigFile = nil, filepath.Join(dir, "conf")
		configure := func(strict, own string) {
			writeFile(t, target.ConfigFile, fmt.Sprintf("Host *\n StrictHostKeyChecking %s\n UserKnownHostsFile %s\n GlobalKnownHostsFile %s\n HashKnownHosts yes\n", strict, own, global))
		}
		configure("no", kh)
		wantText(t, reach(t, target), "Unknown host key", "accept-new")
		// What is recorded nowhere, or for everybody, is not accepted.
		for _, own := range []string{"/dev/null", "none"} {
			configure("accept-new", own)
			wantText(t, reach(t, target), "Unknown host key", "set known_hosts to a file")
		}
		if got := read(t, global); got != "" {
			t.Errorf("the file of all users has %q", got)
		}
		configure("accept-new", kh)
		mustReach(t, target)
		if got := read(t, kh); !strings.HasPrefix(got, "|1|") {
			t.Errorf("%q", got)
		}
		writeFile(t, kh, name+" "+otherKey+"\n")
		wantText(t, reach(t, target), "has changed")
	})
	t.Run("HostKeyAlias", func(t *testing.T) {
		conf := writeFile(t, filepath.Join(dir, "conf"), "HostKeyAlias Alias\n")
		target := target
		target.ConfigFile, target.KnownHosts = conf, file("alias "+s.hostKey["rsa"]+"\n")
		mustReach(t, target)
	})
	t.Run("HostKeyAlgorithms", func(t *testing.T) {
		conf := writeFile(t, filepath.Join(dir, "conf"), "HostKeyAlgorithms rsa-sha2-512\n")
		target := target
		target.ConfigFile, target.KnownHosts = conf, file(name+" "+s.hostKey["ed25519"]+"\n")
		wantText(t, reach(t, target), "another type than the known ones")
	})
}

func TestHostCertificates(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "HostCertificate @host_ed25519-cert.pub")
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca")
	sh(t, "ssh-keygen -q -t rsa -b 2048 -N '' -f "+ca) // of another type than the host's key
	caKey := strings.TrimSpace(read(t, ca+".pub"))
	sign := func(options string) {
		sh(t, fmt.Sprintf("ssh-keygen -q -s %s -I host -h %s %s/host_ed25519.pub", ca, options, s.dir))
	}
	target := s.target()
	file := func(text string) { target.KnownHosts = []string{writeFile(t, filepath.Join(dir, "kh"), text)} }
	name := fmt.Sprintf("[127.0.0.1]:%d", s.port)

	sign("-n 127.0.0.1")
	file("@cert-authority " + name + " " + caKey + "\n")
	mustReach(t, target)
	file("@cert-authority 127.0.0.* " + caKey + "\n")
	mustReach(t, target)
	// Only the key in it is known: the certificate counts for nothing, and
	// does no harm.
	file(name + " " + s.hostKey["ed25519"] + "\n")
	mustReach(t, target)
	// The authority's key alone, not as an authority, vouches for nobody.
	file(name + " " + caKey + "\n")
	wantText(t, reach(t, target), "has another type")
	file("@cert-authority * " + caKey + "\n@revoked * " + caKey + "\n")
	wantText(t, reach(t, target), "is revoked at")
	sign("-n other.example.com")
	file("@cert-authority * " + caKey + "\n")
	wantText(t, reach(t, target), "signed by the CA at", "127.0.0.1")
	sign("-n 127.0.0.1 -V 20200101:20200102")
	wantText(t, reach(t, target), "expired")
	// As with ssh, the key in it counts when it is known by itself.
	file("@cert-authority * " + caKey + "\n" + name + " " + s.hostKey["ed25519"] + "\n")
	mustReach(t, target)
	file("@cert-authority * " + caKey + "\n")
	sign("-n '127.0.*'")
	mustReach(t, target)
	sign("-n 127.0.0.1 -t ssh-rsa")
	wantText(t, reach(t, target), "is invalid", "SHA-1")
}

// Before OpenSSH 7.2, an sshd that has an RSA key alone signs with SHA-1: CentOS 6.
func TestOldHostKeySignatures(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "HostKeyAlgorithms ssh-rsa\n", "rsa")
	target := s.target()
	if err := reach(t, target); err == nil || !strings.Contains(err.Error(), "HostKeyAlgorithms +ssh-rsa") {
		t.Errorf("%v", err)
	}
	target.ConfigFile = writeFile(t, filepath.Join(t.TempDir(), "conf"), "HostKeyAlgorithms +ssh-rsa\n")
	mustReach(t, target)
}
