package dial

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/secret"
)

// A key is something that may be offered to a host.
type key struct {
	ssh.AlgorithmSigner
	from string // "~/.ssh/id_ed25519", "the agent (comment)"
	// closed: there is neither a passphrase nor anybody to ask for it.
	closed bool
}

// keyring holds what the connections of a run have in common: the keys of files
// (deriving a key from a passphrase takes a tenth of a second) and agents.
type keyring struct {
	prompt func(ctx context.Context, question string, echo bool) (string, error)
	// patience is how long an agent may take to list its keys.
	patience time.Duration

	mu     sync.Mutex
	files  map[string]*keyFile
	agents map[string]*agentKeys
}

type agentKeys struct {
	conn io.Closer
	keys []key
	err  error
}

// keyFile is a private key file. Its public half is known before the
// passphrase is. Only signer changes once the file is read, under mu.
type keyFile struct {
	path   string
	pub    ssh.PublicKey // nil in an old format that hides it
	public bool          // there is only the public half in the file
	locked bool          // by a passphrase
	raw    []byte
	// token: the file only points to a key that a security token keeps.
	token bool
	err   error

	mu     sync.Mutex
	signer ssh.Signer // nil while locked
}

func (k *keyring) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, a := range k.agents {
		if a.conn != nil {
			a.conn.Close()
		}
	}
	k.agents = nil
}

// agent lists the keys of the agent at a socket.
func (k *keyring) agent(socket string) ([]key, error) {
	if socket == "" {
		return nil, errNoAgent
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if a := k.agents[socket]; a != nil {
		return a.keys, a.err
	}
	a := &agentKeys{}
	if k.agents == nil {
		k.agents = map[string]*agentKeys{}
	}
	k.agents[socket] = a
	a.err = a.list(socket, k.patience)
	return a.keys, a.err
}

func (a *agentKeys) list(socket string, patience time.Duration) error {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return err
	}
	a.conn = conn
	// A forwarded agent whose workstation is gone takes questions and never answers.
	_ = conn.SetDeadline(time.Now().Add(patience))
	defer conn.SetDeadline(time.Time{})
	signers, err := agent.NewClient(conn).Signers()
	for _, s := range signers {
		as, ok := s.(ssh.AlgorithmSigner)
		if listed, known := s.PublicKey().(*agent.Key); ok && known {
			a.keys = append(a.keys, key{AlgorithmSigner: as, from: "the agent's " + listed.Comment})
		}
	}
	return err
}

var errNoAgent = errors.New("no agent: SSH_AUTH_SOCK is not set")

func (k *keyring) file(path string) *keyFile {
	k.mu.Lock()
	defer k.mu.Unlock()
	if f := k.files[path]; f != nil {
		return f
	}
	f := &keyFile{path: path}
	if k.files == nil {
		k.files = map[string]*keyFile{}
	}
	k.files[path] = f
	if f.raw, f.err = limits.ReadSmall(path); f.err != nil {
		return f
	}
	if pub, _, _, _, err := ssh.ParseAuthorizedKey(f.raw); err == nil {
		// The public half only: the key itself is the agent's, or beside it.
		f.pub, f.public = pub, true
		return f
	}
	beside := func() (pub ssh.PublicKey) {
		if b, err := limits.ReadSmall(path + ".pub"); err == nil {
			pub, _, _, _, _ = ssh.ParseAuthorizedKey(b)
		}
		return pub
	}
	signer, err := ssh.ParsePrivateKey(f.raw)
	var locked *ssh.PassphraseMissingError
	switch {
	case err == nil:
		f.signer, f.pub, f.raw = signer, signer.PublicKey(), nil
	case errors.As(err, &locked):
		f.locked = true
		if f.pub = locked.PublicKey; f.pub == nil {
			f.pub = beside()
		}
	default:
		if f.pub = beside(); !onToken(f.pub) {
			f.err = fmt.Errorf("it isn't a valid private key: %w", err)
		}
	}
	f.token = onToken(f.pub)
	return f
}

// onToken recognises keys such as sk-ssh-ed25519@openssh.com.
func onToken(pub ssh.PublicKey) bool { return pub != nil && strings.HasPrefix(pub.Type(), "sk-") }

// lazy signs with a key file, asking for the passphrase when the host accepted
// the key and not before.
type lazy struct {
	ctx  context.Context
	ring *keyring
	file *keyFile
	pass secret.Text
	pub  ssh.PublicKey
}

func (l *lazy) PublicKey() ssh.PublicKey { return l.pub }

func (l *lazy) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return l.SignWithAlgorithm(rand, data, "")
}

func (l *lazy) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	s, err := l.unlock()
	if err != nil {
		return nil, err
	}
	if as, ok := s.(ssh.AlgorithmSigner); ok && algorithm != "" {
		return as.SignWithAlgorithm(rand, data, algorithm)
	}
	return s.Sign(rand, data)
}

func (l *lazy) unlock() (ssh.Signer, error) {
	f := l.file
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.signer != nil {
		return f.signer, nil
	}
	if l.pass.IsSet() {
		s, err := ssh.ParsePrivateKeyWithPassphrase(f.raw, []byte(l.pass.Reveal()))
		if err != nil {
			return nil, &LockedKeyError{f.path, "the passphrase is wrong"}
		}
		f.signer = s
		return s, nil
	}
	if l.ring.prompt == nil {
		return nil, &LockedKeyError{f.path, "it needs a passphrase, none is configured, and there is no terminal to ask for one"}
	}
	for range 3 {
		p, err := l.ring.prompt(l.ctx, "Passphrase for "+f.path+": ", false)
		if err != nil {
			return nil, err
		}
		if s, err := ssh.ParsePrivateKeyWithPassphrase(f.raw, []byte(p)); err == nil {
			f.signer = s
			return s, nil
		}
	}
	return nil, &LockedKeyError{f.path, "none of the entered passphrases is right"}
}

// LockedKeyError says that a key which the host would accept cannot be used.
type LockedKeyError struct{ Path, Why string }

func (e *LockedKeyError) Error() string { return "the key " + e.Path + " cannot be used: " + e.Why }

// candidates lists the keys to offer a host, the likeliest first, since hosts
// cut clients off after a few: certificates, chosen identities, the default
// ones that the agent holds, its other keys, and the other default files. notes
// says why something chosen is not among them.
func (d *Dialer) candidates(ctx context.Context, h *host) (out []key, notes []string) {
	var held []key
	socket := cmp.Or(h.set.IdentityAgent, os.Getenv("SSH_AUTH_SOCK"))
	var agentErr error
	if h.set.NoAgent {
		agentErr = errors.New("\"IdentityAgent none\" disables the agent")
	} else {
		held, agentErr = d.keys.agent(socket)
		if agentErr != nil && !errors.Is(agentErr, errNoAgent) {
			notes = append(notes, fmt.Sprintf("the agent at %s doesn't answer (%v)", socket, agentErr))
		}
	}
	var chosen []key
	certFiles := h.certs
	for _, path := range h.identities {
		if k, why := d.identity(ctx, h, path, held, agentErr); why == "" {
			chosen = with(chosen, k)
			certFiles = append(certFiles[:len(certFiles):len(certFiles)], strings.TrimSuffix(path, ".pub")+"-cert.pub")
		} else if h.explicit || d.keys.file(path).token {
			notes = append(notes, why)
		}
	}
	var certs []key
	for i, path := range certFiles {
		k, why := certificate(path, append(chosen[:len(chosen):len(chosen)], held...))
		if why == "" {
			certs = append(certs, k)
		} else if i < len(h.certs) {
			notes = append(notes, why)
		}
	}
	out = append(out, certs...)
	for _, k := range chosen {
		if h.explicit || find(held, k.PublicKey()) >= 0 {
			out = append(out, k)
		}
	}
	if !h.only || !h.explicit && len(h.identities) == 0 {
		out = with(out, held...)
	}
	out = with(out, chosen...)
	// Locked keys come last: once a host accepts a key, no other is offered, even if that key
	// can't be unlocked.
	slices.SortStableFunc(out, func(a, b key) int {
		switch {
		case a.closed == b.closed:
			return 0
		case a.closed:
			return 1
		}
		return -1
	})
	return out, notes
}

func (d *Dialer) identity(ctx context.Context, h *host, path string, held []key, agentErr error) (key, string) {
	f := d.keys.file(path)
	if errors.Is(f.err, fs.ErrNotExist) {
		return key{}, "the key file " + path + " does not exist"
	}
	if f.err != nil {
		return key{}, fmt.Sprintf("the key file %s can't be used: %v", path, f.err)
	}
	if f.pub != nil {
		if i := find(held, f.pub); i >= 0 {
			return key{AlgorithmSigner: held[i].AlgorithmSigner, from: path + " (held by the agent)"}, ""
		}
	}
	if f.token {
		return key{}, fmt.Sprintf("the key %s is on a security token, which only an agent can use: load it with ssh-add %s", path, strings.TrimSuffix(path, ".pub"))
	}
	lazily := func(f *keyFile, pub ssh.PublicKey) key {
		return key{&lazy{ctx, d.keys, f, h.Passphrase, pub}, f.path, f.locked && !h.Passphrase.IsSet() && d.prompt == nil}
	}
	if f.public {
		if private, ok := strings.CutSuffix(path, ".pub"); ok {
			if p := d.keys.file(private); p.err == nil {
				return lazily(p, f.pub), ""
			}
		}
		why := fmt.Sprintf("the agent doesn't have the key %s (%s)", ssh.FingerprintSHA256(f.pub), path)
		if agentErr != nil {
			why = fmt.Sprintf("%s is a public key, which needs an agent, but %v", path, agentErr)
		}
		return key{}, why
	}
	pub := f.pub
	if pub == nil {
		s, err := (&lazy{ctx, d.keys, f, h.Passphrase, nil}).unlock()
		if err != nil {
			return key{}, err.Error()
		}
		pub = s.PublicKey()
	}
	return lazily(f, pub), ""
}

func certificate(path string, keys []key) (key, string) {
	b, err := limits.ReadSmall(path)
	if err != nil {
		return key{}, fmt.Sprintf("the certificate %s is unreadable (%v)", path, err)
	}
	pub, _, _, _, err := ssh.ParseAuthorizedKey(b)
	cert, ok := pub.(*ssh.Certificate)
	if err != nil || !ok {
		return key{}, path + " is not a certificate"
	}
	if i := find(keys, cert.Key); i >= 0 {
		k := keys[i]
		s, err := ssh.NewCertSigner(cert, k.AlgorithmSigner)
		if err != nil {
			return key{}, fmt.Sprintf("the certificate %s can't be used (%v)", path, err)
		}
		if as, ok := s.(ssh.AlgorithmSigner); ok {
			return key{as, path, k.closed}, ""
		}
	}
	return key{}, "no key matches the certificate " + path + ": set identity to its private key, or load that into the agent"
}

// find returns the index of the key with a public half, -1 if there is none.
func find(list []key, pub ssh.PublicKey) int {
	return slices.IndexFunc(list, func(k key) bool { return bytes.Equal(k.PublicKey().Marshal(), pub.Marshal()) })
}

// with adds the keys that a list doesn't have yet.
func with(list []key, more ...key) []key {
	for _, k := range more {
		if find(list, k.PublicKey()) < 0 {
			list = append(list, k)
		}
	}
	return list
}
