package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh/dial"
	"github.com/clusterform/clusterform/steps/ssh/session"
)

// sudoPasswords are the passwords that a person entered in this run, by user, so that they
// aren't asked for again on every host.
type sudoPasswords struct {
	mu   sync.Mutex
	have map[string]secret.Text
}

func asksPassword(said string) bool {
	low := strings.ToLower(said)
	return strings.Contains(low, "password is required") || strings.Contains(low, "terminal is required") ||
		strings.Contains(low, "authentication is required") // sudo-rs
}

// wantsPassword reports whether sudo would have started the shell for a
// password.
func wantsPassword(err error) bool {
	var ended *session.EndedError
	return errors.As(err, &ended) && !ended.Greeted && asksPassword(ended.Said)
}

// wantsTerminal reports whether sudo has refused because of requiretty.
func wantsTerminal(err error) bool {
	said := ""
	if ended, ok := errors.AsType[*session.EndedError](err); ok && !ended.Greeted {
		said = ended.Said
	} else if sudo, ok := errors.AsType[*session.SudoError](err); ok {
		said = sudo.Said
	}
	return strings.Contains(said, "must have a tty")
}

// withTerminal replaces a session by one that gives sudo a terminal, as all later ones of this host do.
func (h *lane) withTerminal(ctx context.Context, conn *dial.Conn, old *session.Session) (*session.Session, error) {
	old.Close()
	h.all.requireTTY.Store(h.name, true)
	sess, err := session.Start(ctx, conn.Client, h.elevation(conn))
	if err != nil {
		return nil, h.broken(conn, "starting a shell", err)
	}
	return h.use(sess)
}

// trySudo finds out whether the sudo of a host requires a terminal, for a command that can't be repeated.
func (l *Lanes) trySudo(ctx context.Context, host string) error {
	if _, known := l.requireTTY.Load(host); known {
		return nil
	}
	side, done, err := l.Aside(ctx, host)
	if err != nil {
		return err
	}
	defer done()
	_, err = side.Read(ctx, nil)
	return err
}

// ask returns the password of a user. It prompts once, and again if the host that tries the
// password refuses it. Other hosts wait for that: a mistyped password on every host would lock
// the account.
func (p *sudoPasswords) ask(ctx context.Context, l *Lanes, user, host string, try func(secret.Text) error) (secret.Text, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if word, have := p.have[user]; have {
		return word, nil
	}
	for left := 2; ; left-- {
		text, err := l.o.Prompt(ctx, fmt.Sprintf("Password of %s for sudo on %s: ", user, host), false)
		if err != nil {
			return secret.Text{}, err
		}
		word := secret.New(text)
		if l.o.Secrets != nil {
			l.o.Secrets.Add(word)
		}
		err = try(word)
		if sudo, ok := errors.AsType[*session.SudoError](err); ok && sudo.WrongPassword && left > 0 {
			continue
		}
		if err != nil {
			return secret.Text{}, err
		}
		if p.have == nil {
			p.have = map[string]secret.Text{}
		}
		p.have[user] = word
		return word, nil
	}
}

// withPassword starts another session with the password of a person.
func (h *lane) withPassword(ctx context.Context, conn *dial.Conn) (*session.Session, error) {
	start := func(word secret.Text) (*session.Session, error) {
		e := h.elevation(conn)
		e.Password = word
		sess, err := session.Start(ctx, conn.Client, e)
		if err != nil {
			return nil, h.broken(conn, "starting a shell", err)
		}
		return sess, nil
	}
	var sess *session.Session
	word, err := h.all.sudo.ask(ctx, h.all, conn.User, h.name, func(word secret.Text) (err error) {
		if sess, err = start(word); err != nil {
			return err
		}
		if _, err = sess.Do(ctx, nil, steps.Message{Items: []steps.Item{{Name: "sudo", Script: ":"}}}, false, nil); err != nil {
			sess.Close()
			return h.broken(conn, "starting a shell", err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if sess == nil { // another host has tried the password
		if sess, err = start(word); err != nil {
			return nil, err
		}
	}
	h.mu.Lock()
	h.target.SudoPassword = word
	h.mu.Unlock()
	return h.use(sess)
}

// use makes a session that of the lane, unless the lane was closed.
func (h *lane) use(sess *session.Session) (*session.Session, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		sess.Close()
		return nil, errClosed
	}
	h.sess = sess
	return sess, nil
}

// fromSudo reports whether sudo may have ended a session. sshd has other words for an expired password, and so has a
// forced command.
func fromSudo(said string) bool {
	return said == "" || strings.Contains(strings.ToLower(said), "sudo") || strings.Contains(said, "not allowed to")
}

// aboutSudo explains why sudo started no shell. Its words are the only account
// of the reason; they are matched to give advice and are always shown.
func aboutSudo(host, user string, t Target, said string, wrong bool) string {
	who := cmp.Or(t.SudoUser, "root")
	advice := fmt.Sprintf("Check that sudo is installed and that %s may run sh as %s.", user, who)
	low := strings.ToLower(said)
	what := fmt.Sprintf("On %s, sudo didn't start a shell as %s for %s.", host, who, user)
	switch {
	case wrong:
		what = fmt.Sprintf("On %s, sudo rejected the password of %s.", host, user)
		advice = "Correct sudo_password. clusterform tried it once only, since repeated failures may lock the account."
	case asksPassword(said):
		what = fmt.Sprintf("On %s, sudo asks %s for a password, and none is configured.", host, user)
		advice = "Set sudo_password, or allow sudo without a password (NOPASSWD) in sudoers."
	case strings.Contains(low, "must have a tty"):
		what = fmt.Sprintf("On %s, sudo requires a terminal (requiretty in sudoers).", host)
		advice = fmt.Sprintf("Add \"Defaults:%s !requiretty\" to sudoers there.", user)
	case strings.Contains(low, "not in the sudoers"), strings.Contains(low, "not allowed to"):
		advice = fmt.Sprintf("Allow %s to run /bin/sh as %s in sudoers there.", user, who)
	case strings.Contains(low, "not found"), strings.Contains(low, "no such file"):
		what = fmt.Sprintf("On %s there is no sudo.", host)
		advice = "Install it, or log in as root without sudo."
	}
	if said != "" {
		what += " It said: " + strings.ReplaceAll(said, "\n", " / ")
		if !strings.HasSuffix(what, ".") {
			what += "."
		}
	}
	return what + " " + advice
}
