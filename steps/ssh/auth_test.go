package ssh

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	cryptossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/clusterform/clusterform/plan/secret"
)

// startAgent serves keys at a socket, as ssh-agent does.
func startAgent(t *testing.T, keyFiles ...string) string {
	t.Helper()
	ring := agent.NewKeyring()
	for _, f := range keyFiles {
		key, err := cryptossh.ParseRawPrivateKey([]byte(read(t, f)))
		if err != nil {
			t.Fatal(err)
		}
		if err := ring.Add(agent.AddedKey{PrivateKey: key, Comment: filepath.Base(f)}); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "cf")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket := filepath.Join(dir, "agent")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _ = agent.ServeAgent(ring, c); c.Close() }()
		}
	}()
	return socket
}

func TestKeys(t *testing.T) {
	s := startSSHD(t, "MaxAuthTries 3")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("SSH_AUTH_SOCK", "")
	dir := t.TempDir()
	var wrong []string
	for i := range 6 {
		f := filepath.Join(dir, fmt.Sprintf("wrong%d", i))
		newKey(t, f)
		wrong = append(wrong, f)
	}
	locked := filepath.Join(dir, "locked")
	newLockedKey(t, locked, "open sesame")
	writeFile(t, s.dir+"/authorized_keys", read(t, s.client+".pub")+read(t, locked+".pub"))
	right := s.target()

	t.Run("key file", func(t *testing.T) { mustReach(t, right) })
	t.Run("wrong key", func(t *testing.T) {
		target := right
		target.Identities = wrong[:1]
		wantText(t, reach(t, target), "rejected the login of root", wrong[0], "SHA256:", "It allows: publickey", "authorized_keys")
	})
	t.Run("absent key", func(t *testing.T) {
		target := right
		target.Identities = []string{dir + "/none"}
		wantText(t, reach(t, target), dir+"/none does not exist", "No key was available")
	})
	t.Run("key on a security token", func(t *testing.T) {
		pub := cryptossh.Marshal(struct {
			Type, Key, Application string
		}{cryptossh.KeyAlgoSKED25519, strings.Repeat("k", 32), "ssh:"})
		private := cryptossh.Marshal(struct {
			Cipher, KDF, Options string
			Keys                 uint32
			Public, Private      []byte
		}{"none", "none", "", 1, pub, cryptossh.Marshal(struct {
			A, B uint32
			Type string
		}{1, 1, cryptossh.KeyAlgoSKED25519})})
		token := writeFile(t, filepath.Join(dir, "token"), "-----BEGIN OPENSSH PRIVATE KEY-----\n"+
			base64.StdEncoding.EncodeToString(append([]byte("openssh-key-v1\x00"), private...))+"\n-----END OPENSSH PRIVATE KEY-----\n")
		writeFile(t, token+".pub", cryptossh.KeyAlgoSKED25519+" "+base64.StdEncoding.EncodeToString(pub)+" me\n")
		target := right
		target.Identities = []string{token}
		wantText(t, reach(t, target), "security token", "ssh-add "+token)
	})
	t.Run("passphrase", func(t *testing.T) {
		target := right
		target.Identities, target.Passphrase = []string{locked}, secret.New("open sesame")
		mustReach(t, target)
		target.Passphrase = secret.New("wrong words")
		err := reach(t, target)
		wantText(t, err, locked, "the passphrase is wrong")
		if strings.Contains(err.Error(), "wrong words") {
			t.Error("the passphrase is in the error")
		}
		target.Passphrase = secret.Text{}
		wantText(t, reach(t, target), "no terminal")
	})
	t.Run("a key that nobody can open, and another", func(t *testing.T) {
		target := right
		target.Identities = []string{locked, s.client}
		mustReach(t, target)
	})
	t.Run("one passphrase for many hosts", func(t *testing.T) {
		all := map[string]Target{}
		for i := range 6 {
			target := right
			target.Name, target.Identities, target.Passphrase = fmt.Sprint("m", i), []string{locked}, secret.New("open sesame")
			all[target.Name] = target
		}
		l := New(all, Options{})
		defer l.Close()
		var wg sync.WaitGroup
		for name := range all {
			wg.Go(func() {
				if _, err := l.Open(testContext(t), name); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	})
	t.Run("passphrase asked for", func(t *testing.T) {
		target := right
		target.Identities = []string{locked}
		asked := 0
		l := lanes(t, target, Options{Prompt: func(_ context.Context, q string, echo bool) (string, error) {
			if asked++; echo || !strings.Contains(q, locked) {
				t.Errorf("asked %q, echo %v", q, echo)
			}
			return "open sesame", nil
		}})
		open(t, l)
		if asked != 1 {
			t.Errorf("asked %d times", asked)
		}
	})
	t.Run("agent", func(t *testing.T) {
		t.Setenv("SSH_AUTH_SOCK", startAgent(t, wrong[0], s.client))
		target := right
		target.Identities, target.IdentitiesOnly = nil, nil
		mustReach(t, target)
	})
	t.Run("agent with too many keys", func(t *testing.T) {
		t.Setenv("SSH_AUTH_SOCK", startAgent(t, append(append([]string{}, wrong...), s.client)...))
		target := right
		target.Identities, target.IdentitiesOnly = nil, nil
		wantText(t, reach(t, target), "MaxAuthTries", "identities_only")
		// A public key selects one of them.
		target.Identities, target.IdentitiesOnly = []string{s.client + ".pub"}, new(true)
		mustReach(t, target)
		// A chosen file is offered ahead of the agent's.
		target.Identities, target.IdentitiesOnly = []string{s.client}, new(false)
		mustReach(t, target)
	})
	t.Run("public key without its agent", func(t *testing.T) {
		alone := writeFile(t, filepath.Join(dir, "alone.pub"), read(t, s.client+".pub"))
		target := right
		target.Identities = []string{alone}
		wantText(t, reach(t, target), alone, "SSH_AUTH_SOCK is not set")
	})
	t.Run("IdentityAgent and IdentityFile of ssh_config", func(t *testing.T) {
		conf := writeFile(t, filepath.Join(dir, "conf"), fmt.Sprintf("Match exec \"test %%h = 127.0.0.1\"\n IdentityAgent %s\n IdentityFile %s.pub\n IdentitiesOnly yes\n", startAgent(t, append(append([]string{}, wrong...), s.client)...), s.client))
		target := right
		target.ConfigFile, target.Identities, target.IdentitiesOnly = conf, nil, nil
		mustReach(t, target)
	})
}

func TestUserCertificate(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "TrustedUserCAKeys @ca.pub")
	ca := filepath.Join(s.dir, "ca")
	newKey(t, ca)
	writeFile(t, s.dir+"/authorized_keys", "")
	user := filepath.Join(s.dir, "user")
	newKey(t, user)
	sh(t, fmt.Sprintf("ssh-keygen -q -s %s -I user -n root %s.pub", ca, user))
	target := s.target()
	target.Identities = []string{user}
	mustReach(t, target) // user-cert.pub beside the key
	sh(t, fmt.Sprintf("mv %s-cert.pub %s/elsewhere.pub", user, s.dir))
	wantText(t, reach(t, target), "accepted none of these keys")
	target.Certificate = s.dir + "/elsewhere.pub"
	mustReach(t, target)
	newKey(t, user)
	wantText(t, reach(t, target), "no key matches the certificate")
}

// users keeps two tests from changing the user database at a time.
var users struct {
	sync.Mutex
	n int
}

// testUser makes a user of the system who may log in, and removes them again.
func testUser(t *testing.T, password string) string {
	t.Helper()
	needSSHD(t)
	users.Lock()
	defer users.Unlock()
	users.n++
	name := fmt.Sprintf("cft%d%c", os.Getpid()%100000, 'a'+users.n)
	sh(t, "useradd -m -s /bin/bash "+name+" && echo '"+name+":"+password+"' | chpasswd")
	t.Cleanup(func() {
		users.Lock()
		defer users.Unlock()
		sh(t, "userdel -rf "+name+" 2>/dev/null; rm -rf /var/tmp/clusterform-"+name+"*; :")
	})
	return name
}

func TestPasswords(t *testing.T) {
	t.Parallel()
	user := testUser(t, "Zaq1-pass word")
	for _, method := range []string{"PasswordAuthentication", "KbdInteractiveAuthentication"} {
		t.Run(method, func(t *testing.T) {
			s := startSSHD(t, "UsePAM yes\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n")
			conf := strings.Replace(read(t, s.dir+"/config"), method+" no", method+" yes", 1)
			writeFile(t, s.dir+"/config", conf)
			target := s.target()
			target.User, target.Identities = user, nil
			target.Password = secret.New("Zaq1-pass word")
			mustReach(t, target)
			target.Password = secret.New("not it at all")
			err := reach(t, target)
			wantText(t, err, "also rejected the password")
			if strings.Contains(err.Error(), "not it at all") || strings.Count(s.logged(), "Failed password")+strings.Count(s.logged(), "authentication failure") > 2 {
				t.Errorf("%v\n%s", err, s.logged())
			}
			target.Password = secret.Text{}
			wantText(t, reach(t, target), "none is configured, and there is no terminal")
			l := lanes(t, target, Options{Prompt: func(_ context.Context, q string, echo bool) (string, error) { return "Zaq1-pass word", nil }})
			open(t, l)
		})
	}
}

// A host hangs up if its question waits for too long, so only one of them has asked its question.
func TestManyHostsAskOneAfterTheOther(t *testing.T) {
	t.Parallel()
	user := testUser(t, "Zaq1-pass word")
	s := startSSHD(t, "UsePAM yes\nKbdInteractiveAuthentication yes\n")
	all := map[string]Target{}
	for i := range 4 {
		target := s.target()
		target.Name, target.User, target.Identities = fmt.Sprint("m", i), user, nil
		all[target.Name] = target
	}
	questions, answers := make(chan string), make(chan string)
	l := New(all, Options{Prompt: func(_ context.Context, q string, echo bool) (string, error) {
		questions <- q
		return <-answers, nil
	}})
	defer l.Close()
	for name := range all {
		go func() {
			_, err := l.Open(testContext(t), name)
			questions <- fmt.Sprint(name, " is open: ", err)
		}()
	}
	asked := map[string]bool{}
	for open := 0; open < len(all); {
		q := <-questions
		name, _, _ := strings.Cut(q, " ")
		if strings.HasSuffix(q, " is open: <nil>") {
			open++
			continue
		}
		if asked[name] || !strings.Contains(q, "Password") {
			t.Fatalf("%s, after %v", q, asked)
		}
		asked[name] = true
		eventually(t, "the others hang up", func() bool {
			return strings.Count(s.logged(), "Connection closed by authenticating user") == len(all)-1
		})
		answers <- "Zaq1-pass word"
	}
}

func TestSudo(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/bin/sudo"); err != nil {
		t.Skip("sudo is not installed")
	}
	user := testUser(t, "Zaq1-pass word")
	rules := "/etc/sudoers.d/" + user
	t.Cleanup(func() { os.Remove(rules) })
	sudoers := func(text string) {
		t.Helper()
		if text == "" {
			os.Remove(rules)
			return
		}
		if err := os.WriteFile(rules, []byte(strings.ReplaceAll(text, "USER", user)+"\n"), 0o440); err != nil {
			t.Fatal(err)
		}
	}
	s := startSSHD(t, "")
	target := s.target()
	target.User, target.Sudo = user, true
	whoami := func(t *testing.T, target Target) string {
		t.Helper()
		l := lanes(t, target, Options{})
		defer l.Close()
		return output(t, open(t, l), "id -un")
	}

	wantText(t, reach(t, target), "sudo asks "+user+" for a password", "sudo_password")
	sudoers("USER ALL=(ALL) NOPASSWD: ALL")
	if got := whoami(t, target); got != "root" {
		t.Errorf("%q", got)
	}
	other := target
	other.SudoUser = "nobody"
	if got := whoami(t, other); got != "nobody" {
		t.Errorf("%q", got)
	}
	sudoers("USER ALL=(ALL) ALL")
	asked := 0
	l := lanes(t, target, Options{Prompt: func(_ context.Context, q string, echo bool) (string, error) {
		asked++
		wantText(t, errors.New(q), "sudo on m1", user)
		return "Zaq1-pass word", nil
	}})
	if got := output(t, open(t, l), "id -un"); got != "root" || asked != 1 {
		t.Errorf("%q, asked %d times", got, asked)
	}
	// One that is mistyped is tried on one host, and asked for again.
	many := map[string]Target{}
	for i := range 4 {
		one := target
		one.Name = fmt.Sprint("m", i)
		many[one.Name] = one
	}
	words := []string{"Zaq1-pass word", "mistyped"}
	ls := New(many, Options{Name: "sudotest", Prompt: func(context.Context, string, bool) (string, error) {
		word := words[len(words)-1]
		words = words[:len(words)-1]
		return word, nil
	}})
	defer ls.Close()
	var wg sync.WaitGroup
	for name := range many {
		wg.Go(func() {
			h, err := ls.Open(testContext(t), name)
			if err == nil {
				_, err = h.Read(testContext(t), nil)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	sudoers("USER ALL=(ALL) NOPASSWD: ALL")
	// A password that nobody asks for goes nowhere.
	target.SudoPassword = secret.New("Zaq1-pass word")
	if got := whoami(t, target); got != "root" {
		t.Errorf("%q", got)
	}
	sudoers("Defaults:USER lecture=always\nUSER ALL=(ALL) ALL")
	if got := whoami(t, target); got != "root" {
		t.Errorf("%q", got)
	}
	target.SudoPassword = secret.New("not it at all")
	err := reach(t, target)
	wantText(t, err, "sudo rejected the password of "+user)
	if strings.Contains(err.Error(), "not it at all") {
		t.Error(err)
	}
	sudoers("Defaults:USER requiretty\nUSER ALL=(ALL) NOPASSWD: ALL")
	target.SudoPassword = secret.Text{}
	if got := whoami(t, target); got != "root" {
		t.Errorf("%q", got)
	}
	sudoers("Defaults:USER requiretty\nUSER ALL=(ALL) ALL")
	target.SudoPassword = secret.New("Zaq1-pass word")
	l = lanes(t, target, Options{})
	if got := output(t, open(t, l), "id -un; (: </dev/tty) 2>/dev/null || echo detached"); got != "root\ndetached" {
		t.Errorf("%q", got)
	}
	var out, errs strings.Builder
	const raw = "a\r\n\x03\x04\x00b"
	status, err := lanes(t, target, Options{}).Execute(testContext(t), "m1", "sh -c 'cat; id -un >&2; exit 7'",
		Terminal{In: strings.NewReader(raw), Out: &out, Err: &errs})
	if status != 7 || err != nil || out.String() != raw || errs.String() != "root\n" {
		t.Errorf("%d %v %q %q", status, err, out.String(), errs.String())
	}
	t.Run("cancel with a terminal", func(t *testing.T) { cancelled(t, target) })
	t.Run("upload with a terminal", func(t *testing.T) { uploads(t, target) })
	locking := open(t, lanes(t, target, Options{}))
	if err := locking.Lock(testContext(t), holder("t"), nil); err != nil {
		t.Error(err)
	}
	if err := locking.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	target.SudoPassword = secret.Text{}
	sudoers("USER ALL=(nobody) NOPASSWD: /bin/true")
	wantText(t, reach(t, target), "sudo")
	sudoers("")
	target.SudoPassword = secret.New("Zaq1-pass word")
	wantText(t, reach(t, target), "sudoers")

	// Cancelling reaches what runs as root.
	sudoers("USER ALL=(ALL) ALL")
	t.Run("cancel", func(t *testing.T) { cancelled(t, target) })
	t.Run("lock", func(t *testing.T) {
		plain := target
		plain.Sudo = false
		h := open(t, lanes(t, plain, Options{}))
		if err := h.Lock(testContext(t), holder("r"), nil); err == nil {
			t.Error("a user without rights took the lock")
		} else {
			wantText(t, err, "sudo = true")
		}
		h = open(t, lanes(t, target, Options{}))
		if err := h.Lock(testContext(t), holder("r"), nil); err != nil {
			t.Error(err)
		}
	})
	t.Run("upload", func(t *testing.T) { uploads(t, target) })
}

// Whatever the login shell and its files print is not taken for an answer.
func TestNoisyProfile(t *testing.T) {
	t.Parallel()
	user := testUser(t, "x-Unused-1")
	home := "/home/" + user
	writeFile(t, home+"/.bashrc", "echo hello from bashrc; echo oops >&2; printf 'no newline'\n")
	sh(t, "chown "+user+" "+home+"/.bashrc")
	s := startSSHD(t, "PrintMotd yes")
	target := s.target()
	target.User = user
	if got := output(t, open(t, lanes(t, target, Options{})), "id -un"); got != user {
		t.Errorf("%q", got)
	}
	var text strings.Builder
	files, err := open(t, lanes(t, target, Options{})).(*lane).transfer(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	profile := home + "/.bashrc"
	if err := files.get(testContext(t), profile, 0, &text); err != nil || text.String() != read(t, profile) {
		t.Errorf("%q, %v", &text, err)
	}
	sh(t, "usermod -s /usr/sbin/nologin "+user)
	wantText(t, reach(t, target), "no POSIX shell answered", "login shell")
}
