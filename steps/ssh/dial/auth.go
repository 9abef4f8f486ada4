package dial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/steps/ssh/hostkey"
)

// attempt is one connection being made, with what is needed to explain a
// failure.
type attempt struct {
	d     *Dialer
	h     *host
	timer *time.Timer
	// connected: the host itself accepted a connection; somebody on the way may
	// accept one for a host that is down.
	connected bool
	barred    bool        // the host refuses everybody from this address
	turn      bool        // it may ask for passwords and codes
	waits     atomic.Bool // until another host has its answers
	attending sync.WaitGroup

	mu       sync.Mutex
	notes    []string // identities that could not be used
	offered  []string // keys shown to the host
	accepted string   // the key it agreed to
	methods  []string // what the host allows
	tried    []string
	hostKey  bool  // the host key was accepted
	hostErr  error // why not
	asked    bool  // a password was sent
	locked   error
	banner   string
}

// errNotNow ends an attempt that would have to wait until the person at the terminal has answered
// for other hosts. A host closes a connection that waits for its password or code for too long
// (LoginGraceTime in sshd_config(5)), so another attempt begins when its turn has come.
var errNotNow = errors.New("somebody is answering another host")

// takeTurn reports whether the attempt may use the terminal now.
func (a *attempt) takeTurn() bool {
	if !a.turn {
		select {
		case a.d.turn <- struct{}{}:
			a.turn = true
		default:
			a.waits.Store(true)
		}
	}
	return a.turn
}

// ask asks the person at the terminal. All questions of a host come one after the other.
func (a *attempt) ask(ctx context.Context, question string, echo bool) (string, error) {
	if a.attending.Wait(); !a.takeTurn() {
		return "", errNotNow
	}
	a.timer.Stop()
	defer a.timer.Reset(a.h.login())
	return a.d.prompt(ctx, question, echo)
}

// keyExchanges are the library's defaults, and the large groups to which hardened servers are limited.
var keyExchanges = append(ssh.SupportedAlgorithms().KeyExchanges, ssh.InsecureKeyExchangeDH14SHA1)

func (a *attempt) clientConfig(ctx context.Context) (*ssh.ClientConfig, error) {
	h := a.h
	db, err := a.d.knownHosts(h)
	if err != nil {
		return nil, err
	}
	check := &hostkey.Checker{DB: db, Host: h.set.HostName, Port: h.set.Port, Alias: h.set.HostKeyAlias,
		AcceptNew: h.strict == "accept-new", AppendTo: h.record, Hash: h.set.HashKnownHosts, Algorithms: h.set.HostKeyAlgorithms}
	cfg := &ssh.ClientConfig{
		User:              h.user(),
		ClientVersion:     "SSH-2.0-clusterform",
		KeyExchanges:      keyExchanges,
		HostKeyAlgorithms: check.Offer(),
		HostKeyCallback: func(name string, remote net.Addr, k ssh.PublicKey) error {
			err := check.Check(name, remote, k)
			a.mu.Lock()
			a.hostKey, a.hostErr = err == nil, err
			a.mu.Unlock()
			if err == nil {
				a.timer.Reset(a.h.login())
			}
			return err
		},
		BannerCallback: func(m string) error {
			a.mu.Lock()
			a.banner = m
			a.mu.Unlock()
			return nil
		},
		// It picks no method, it only learns what the host allows.
		AuthCallback: func(c *ssh.ClientAuthContext) (ssh.AuthMethod, error) {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.methods = c.AllowedMethods
			a.tried = c.TriedMethods
			return nil, nil
		},
	}
	methods := map[string]ssh.AuthMethod{}
	if !h.set.NoPubkey {
		methods["publickey"] = ssh.PublicKeysCallback(func() ([]ssh.Signer, error) { return a.signers(ctx), nil })
	}
	interactive := h.Password.IsSet() || a.d.prompt != nil
	if !h.set.NoKbdInteractive && interactive {
		methods["keyboard-interactive"] = ssh.KeyboardInteractive(func(name, instruction string, questions []string, echos []bool) ([]string, error) {
			return a.answer(ctx, name, instruction, questions, echos)
		})
	}
	if !h.set.NoPassword && interactive {
		methods["password"] = ssh.PasswordCallback(func() (string, error) { return a.passwordOnce(ctx, fmt.Sprintf("Password for %s: ", h)) })
	}
	order := h.set.PreferredAuth
	if order == nil {
		order = []string{"publickey", "keyboard-interactive", "password"}
	}
	for _, m := range order {
		if am, ok := methods[m]; ok {
			cfg.Auth = append(cfg.Auth, am)
		}
	}
	return cfg, nil
}

// offer counts what is shown to the host: x/crypto asks a signer for its public
// key exactly when it is the next to be offered.
type offer struct {
	ssh.AlgorithmSigner
	ctx  context.Context
	a    *attempt
	from string
}

func (o *offer) PublicKey() ssh.PublicKey {
	o.a.mu.Lock()
	defer o.a.mu.Unlock()
	pub := o.AlgorithmSigner.PublicKey()
	label := fmt.Sprintf("%s (%s %s)", o.from, pub.Type(), hostkey.Fingerprint(pub))
	if !slices.Contains(o.a.offered, label) {
		o.a.offered = append(o.a.offered, label)
	}
	return pub
}

func (o *offer) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	o.a.mu.Lock()
	o.a.accepted = o.from
	o.a.mu.Unlock()
	o.a.timer.Stop() // a passphrase or a token takes a person's time
	defer o.a.timer.Reset(o.a.h.login())
	var sig *ssh.Signature
	var err error
	signed := make(chan struct{})
	go func() {
		sig, err = o.AlgorithmSigner.SignWithAlgorithm(rand, data, algorithm)
		close(signed)
	}()
	select {
	case <-signed:
	case <-o.ctx.Done(): // an agent waits for a person as long as it likes
		return nil, context.Cause(o.ctx)
	}
	if err != nil {
		o.a.mu.Lock()
		o.a.locked = err
		o.a.mu.Unlock()
	}
	return sig, err
}

// alone reports whether a key let us in for which nobody has to be asked.
func (a *attempt) alone() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.accepted != "" && !a.asked && !(slices.Contains(a.h.identities, a.accepted) && a.d.keys.file(a.accepted).locked)
}

func (a *attempt) signers(ctx context.Context) []ssh.Signer {
	keys, notes := a.d.candidates(ctx, a.h)
	a.mu.Lock()
	a.notes = notes
	a.mu.Unlock()
	out := make([]ssh.Signer, len(keys))
	for i, k := range keys {
		out[i] = &offer{AlgorithmSigner: k.AlgorithmSigner, ctx: ctx, a: a, from: k.from}
	}
	return out
}

var errNoPassword = errors.New("no password to give")

// passwordOnce gives the password a single time: a second try with the same one
// only brings the client nearer to being banned.
func (a *attempt) passwordOnce(ctx context.Context, question string) (string, error) {
	a.mu.Lock()
	asked := a.asked
	a.asked = true
	a.mu.Unlock()
	if asked {
		return "", errNoPassword
	}
	if a.h.Password.IsSet() {
		return a.h.Password.Reveal(), nil
	}
	if a.d.prompt == nil {
		return "", errNoPassword
	}
	return a.ask(ctx, question, false)
}

func (a *attempt) answer(ctx context.Context, name, instruction string, questions []string, echos []bool) ([]string, error) {
	out := make([]string, len(questions))
	for i, q := range questions {
		if !echos[i] && a.h.Password.IsSet() {
			p, err := a.passwordOnce(ctx, q)
			if err == nil {
				out[i] = p
				continue
			}
		}
		if a.d.prompt == nil {
			return nil, errNoPassword
		}
		a.mu.Lock()
		a.asked = true
		a.mu.Unlock()
		head := strings.TrimSpace(strings.Join([]string{name, instruction}, " "))
		if head != "" {
			head += " "
		}
		v, err := a.ask(ctx, fmt.Sprintf("%s: %s%s", a.h, head, q), echos[i])
		if err != nil {
			return nil, err
		}
		out[i] = v
	}
	return out, nil
}

// knownHosts reads the files of a host once per run and set of files.
func (d *Dialer) knownHosts(h *host) (*hostkey.DB, error) {
	id := strings.Join(h.known, "\x00") + "\x01" + h.set.RevokedHostKeys
	d.mu.Lock()
	defer d.mu.Unlock()
	if db := d.known[id]; db != nil {
		return db, nil
	}
	db := hostkey.Load(h.known...)
	if h.set.RevokedHostKeys != "" {
		if err := db.Revoke(h.set.RevokedHostKeys); err != nil {
			return nil, err
		}
	}
	d.known[id] = db
	return db, nil
}
