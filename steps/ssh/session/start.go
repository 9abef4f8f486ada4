package session

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
	"golang.org/x/crypto/ssh"
)

// Elevation says how the shell becomes root (or somebody else).
type Elevation struct {
	Sudo     bool
	User     string // "" for root
	Password secret.Text
	Terminal bool // sudo requires one
}

// Nonce is random, for framing.
func Nonce() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // doesn't fail
	return hex.EncodeToString(b[:])
}

// Start opens a session on a connection. The shell itself is started by the
// first Do, together with its message, so that neither waits for the other.
func Start(ctx context.Context, c *ssh.Client, e Elevation) (*Session, error) {
	ch, reqs, err := open(ctx, c)
	if err != nil {
		return nil, err
	}
	s := &Session{client: c, ch: ch, elevate: e, nonce: Nonce(), changed: make(chan struct{}), open: 2}
	go s.requests(reqs)
	go s.read(0, ch)
	go s.read(1, ch.Stderr())
	return s, nil
}

// begin starts the shell and greets it, without waiting for the answer. Only
// with a sudo password does it wait, until sudo asked or let the shell through:
// a password that nobody asked for would be run as a command.
//
// sshd takes no input for a session before its command runs: text for the shell
// that follows the request waits a round trip. So what may be seen by other
// users of the host (first, which holds no secret) travels in the command
// itself where it can. sudo would write it to its log.
func (s *Session) begin(ctx context.Context, first []byte) (sent bool, err error) {
	e, ready, prompt := s.elevate, "cf-ready-"+s.nonce, "cf-password-"+s.nonce
	command := e.command(prompt, ready)
	hello := steps.Hello(s.nonce)
	if !e.Sudo && first != nil {
		if word := loginWord(append(hello, first...)); len(word) < maxCommand {
			command, sent = inArgument+word, true
		}
	}
	if e.Terminal {
		if command, err = WithTerminal(ctx, s.client, command); err != nil {
			return false, err
		}
	}
	// No reply is asked for: a refusal shows as the end of the channel.
	if _, err := s.ch.SendRequest("exec", false, ssh.Marshal(struct{ Command string }{command})); err != nil {
		return false, s.lost(err)
	}
	if sent {
		return true, nil
	}
	if e.Sudo && e.Password.IsSet() {
		if err := s.authenticate(ctx, prompt, ready); err != nil {
			s.ch.Close()
			return false, err
		}
	}
	if _, err := s.ch.Write(hello); err != nil {
		return false, s.lost(err)
	}
	return false, nil
}

// inArgument runs the word that follows it. The shell that reads further messages
// is started when the first of them comes (goOn): a plan sends none.
const (
	inArgument = `exec sh -c 'eval "$(printf %b "$1")"; read -r cf_o && exec sh' sh `
	goOn       = "go on\n"
)

// Command returns a command line that runs a script with sh, whatever the login shell is.
func Command(script string) string { return "exec " + Invocation(script) }

// Invocation is Command as a program with its arguments, so that it may follow sudo.
func Invocation(script string) string {
	return `sh -c 'eval "$(printf %b "$1")"' sh ` + loginWord([]byte(script))
}

// maxCommand keeps well below what Linux takes as one argument (128 kB) and what
// sshd takes as one packet.
const maxCommand = 60 << 10

// loginWord quotes text for printf %b as one word that every login shell reads
// alike: csh takes no new line in quotes, fish reads backslashes there, csh may
// read an exclamation mark.
func loginWord(text []byte) string {
	var b strings.Builder
	b.WriteByte('\'')
	for _, c := range text {
		switch {
		case c == '\n':
			b.WriteString(`\n`)
		case c == '\'', c == '\\', c == '!', c < ' ', c >= 0x7f:
			fmt.Fprintf(&b, "\\0%03o", c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('\'')
	return b.String()
}

// open opens a session channel; ctx bounds the wait for the answer.
func open(ctx context.Context, c *ssh.Client) (ssh.Channel, <-chan *ssh.Request, error) {
	type opened struct {
		ch   ssh.Channel
		reqs <-chan *ssh.Request
		err  error
	}
	got := make(chan opened, 1)
	go func() {
		ch, reqs, err := c.OpenChannel("session", nil)
		got <- opened{ch, reqs, err}
	}()
	select {
	case o := <-got:
		return o.ch, o.reqs, o.err
	case <-ctx.Done():
		go func() {
			if o := <-got; o.err == nil {
				o.ch.Close()
			}
		}()
		return nil, nil, context.Cause(ctx)
	}
}

// command is what sshd is asked to run. The user's login shell reads it, which
// may be csh or fish, so it uses nothing that only sh understands; env keeps
// sudo's messages in English.
func (e Elevation) command(prompt, ready string) string {
	if !e.Sudo {
		return "exec sh"
	}
	as := ""
	if e.User != "" {
		as = " -u " + steps.Quote(e.User)
	}
	shell, script := " sh", "exec sh"
	if e.Terminal {
		// The terminal hangs up when the connection ends, which must not end the shell's processes.
		script = "setsid sh; exit $?"
		shell = " sh -c '" + script + "'"
	}
	if !e.Password.IsSet() {
		return "exec env LC_ALL=C sudo -n" + as + shell
	}
	// The env of early Rust coreutils takes any word that begins with -S for itself.
	return "exec env LC_ALL=C sudo -kS -p '" + prompt + "'" + as + " sh -c 'echo " + ready + " >&2; " + script + "'"
}

// authenticate waits for sudo's question, answers it once, and waits for the
// shell.
func (s *Session) authenticate(ctx context.Context, prompt, ready string) error {
	asked := 0
	for {
		s.mu.Lock()
		changed, err := s.changed, s.err
		text := s.noise[1].String()
		s.mu.Unlock()
		if strings.Contains(text, ready) {
			return nil
		}
		if n := strings.Count(text, prompt); n > asked {
			if asked == 1 {
				return &SudoError{Said: clean(text, prompt, ready), WrongPassword: true}
			}
			asked = 1
			if _, err := io.WriteString(s.ch, s.elevate.Password.Reveal()+"\n"); err != nil {
				return s.lost(err)
			}
			continue
		}
		if err != nil {
			if asked == 0 && strings.TrimSpace(text) == "" {
				return err
			}
			return &SudoError{Said: clean(text, prompt, ready), WrongPassword: asked > 0}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// SudoError says that sudo did not start the shell.
type SudoError struct {
	Said          string
	WrongPassword bool
}

func (e *SudoError) Error() string { return "sudo didn't start a shell: " + e.Said }
