package hostkey

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/steps/ssh/pattern"
)

// Checker is the check of one host.
type Checker struct {
	DB *DB
	// Host is the name connected to, Alias (HostKeyAlias) stands for name
	// and port when set.
	Host, Alias string
	Port        int
	// AcceptNew records a host of which no key is known. A host whose key
	// changed is refused all the same.
	AcceptNew bool
	AppendTo  string // known_hosts file for that
	Hash      bool
	// Algorithms is HostKeyAlgorithms of ssh_config, "" for the default.
	Algorithms string
}

// UnknownError: nothing is known of the host.
type UnknownError struct {
	Name   string
	Key    ssh.PublicKey
	Unread []string // files that are there and could not be read, and why
	// Authority is an entry that covers the host, although it sent no
	// certificate of it.
	Authority *Line
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("the host key of %s is unknown; it offers %s %s", e.Name, e.Key.Type(), Fingerprint(e.Key))
}

// ChangedError: other keys are known than the one the host has.
type ChangedError struct {
	Name  string
	Key   ssh.PublicKey
	Known []Line
	// OtherType: the known keys are all of other types.
	OtherType bool
}

func (e *ChangedError) Error() string {
	return fmt.Sprintf("the host key of %s is %s %s, not the one at %s", e.Name, e.Key.Type(), Fingerprint(e.Key), e.Known[0])
}

// RevokedError: the key, or the authority that signed it, is revoked.
type RevokedError struct {
	Name string
	Key  ssh.PublicKey
	Line Line
}

func (e *RevokedError) Error() string {
	return fmt.Sprintf("the host key %s of %s is revoked at %s", Fingerprint(e.Key), e.Name, e.Line)
}

// CertError: a certificate of a known authority that does not hold.
type CertError struct {
	Name      string
	Authority Line
	Err       error
}

func (e *CertError) Error() string {
	return fmt.Sprintf("the host certificate of %s, signed by the CA at %s, is not valid: %v", e.Name, e.Authority, e.Err)
}
func (e *CertError) Unwrap() error { return e.Err }

// Fingerprint is the form ssh-keygen -l prints.
func Fingerprint(k ssh.PublicKey) string {
	if c, ok := k.(*ssh.Certificate); ok {
		k = c.Key
	}
	return ssh.FingerprintSHA256(k)
}

// Name is what the host is called in known_hosts files.
func (c *Checker) Name() string {
	if c.bare() != "" {
		return "[" + c.bare() + "]:" + strconv.Itoa(c.Port)
	}
	return c.principal()
}

// principal is the name a certificate must be for: without a port.
func (c *Checker) principal() string { return strings.ToLower(cmp.Or(c.Alias, c.Host)) }

// bare is the name without the port, under which a key is taken as well when
// nothing is known with it ("" when that does not apply).
func (c *Checker) bare() string {
	if c.Alias == "" && c.Port != 22 && c.Port != 0 {
		return strings.ToLower(c.Host)
	}
	return ""
}

// defaultAlgorithms: Ed25519 first, since it costs the host a fiftieth of what
// a signature with a long RSA key does.
var defaultAlgorithms = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
}

var certAlgorithms = []string{
	ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01, ssh.CertAlgoECDSA521v01, ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01,
}

// Offer lists the algorithms to offer to the host, those first of which
// something is known: without that, a host with several keys presents one of
// another type and seems to have changed (golang/go#29286).
func (c *Checker) Offer() []string {
	all := choose(c.Algorithms, slices.Concat(defaultAlgorithms, certAlgorithms))
	keys, authorities := c.DB.find(c.Name())
	if bare := c.bare(); bare != "" && len(keys)+len(authorities) == 0 {
		keys, authorities = c.DB.find(bare)
	}
	rank := func(algo string) int {
		plain, isCert := strings.CutSuffix(algo, "-cert-v01@openssh.com")
		switch {
		case isCert && len(authorities) > 0:
			return 0
		case isCert:
			return 3
		}
		for _, k := range keys {
			if t := k.Key.Type(); t == plain || t == ssh.KeyAlgoRSA && strings.HasPrefix(plain, "rsa-sha2-") {
				return 1
			}
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b string) int { return rank(a) - rank(b) })
	return all
}

// choose applies HostKeyAlgorithms: a list, or one that starts with + (append),
// - (remove) or ^ (put first). Names that x/crypto/ssh cannot do are dropped.
func choose(setting string, all []string) []string {
	if setting == "" {
		return all
	}
	mode := byte(0)
	if strings.IndexByte("+-^", setting[0]) >= 0 {
		mode, setting = setting[0], setting[1:]
	}
	var named []string
	for p := range strings.SplitSeq(setting, ",") {
		for _, a := range slices.Concat(all, []string{ssh.KeyAlgoRSA, ssh.CertAlgoRSAv01}) {
			if pattern.Match(a, p) && !slices.Contains(named, a) {
				named = append(named, a)
			}
		}
	}
	in := func(a string) bool { return slices.Contains(named, a) }
	rest := slices.DeleteFunc(slices.Clone(all), in)
	var out []string
	switch mode {
	case '+':
		out = append(slices.Clone(all), slices.DeleteFunc(named, func(a string) bool { return slices.Contains(all, a) })...)
	case '-':
		out = rest
	case '^':
		out = append(named, rest...)
	default:
		out = named
	}
	if len(out) == 0 {
		return all
	}
	return out
}

// Check is an ssh.HostKeyCallback.
func (c *Checker) Check(_ string, _ net.Addr, key ssh.PublicKey) error {
	name := c.Name()
	var authority *Line
	if _, as := c.DB.find(name); len(as) > 0 {
		authority = &as[0]
	}
	names := []string{name}
	if b := c.bare(); b != "" {
		names = append(names, b)
	}
	var invalid error
	if cert, ok := key.(*ssh.Certificate); ok {
		for _, k := range []ssh.PublicKey{cert.Key, cert.SignatureKey} {
			if l, ok := c.DB.revocation(k, names); ok {
				return &RevokedError{name, k, l}
			}
		}
		for _, n := range names {
			_, as := c.DB.find(n)
			for _, a := range as {
				if bytes.Equal(a.Key.Marshal(), cert.SignatureKey.Marshal()) {
					if invalid = c.certificate(cert, a); invalid == nil {
						return nil
					}
				}
			}
		}
		// No authority known here signed it, or it does not hold: the key in it
		// counts as a plain one (OpenSSH's check_host_key).
		key = cert.Key
	}
	if l, ok := c.DB.revocation(key, names); ok {
		return &RevokedError{name, key, l}
	}
	known, _ := c.DB.find(name)
	if has(known, key) {
		return nil
	}
	if b := c.bare(); b != "" && len(known) == 0 {
		if ks, _ := c.DB.find(b); has(ks, key) {
			return nil
		}
	}
	if len(known) > 0 {
		sameType := slices.ContainsFunc(known, func(l Line) bool { return l.Key.Type() == key.Type() })
		return &ChangedError{Name: name, Key: key, Known: known, OtherType: !sameType}
	}
	if c.AcceptNew && c.AppendTo != "" {
		if err := c.record(key); err != nil {
			return fmt.Errorf("the new host key of %s can't be recorded: %w", name, err)
		}
		return nil
	}
	if invalid != nil {
		return invalid
	}
	return &UnknownError{Name: name, Key: key, Unread: c.DB.unread, Authority: authority}
}

func (c *Checker) certificate(cert *ssh.Certificate, authority Line) error {
	if cert.CertType != ssh.HostCert {
		return &CertError{c.Name(), authority, errors.New("it's a user certificate, not a host certificate")}
	}
	if len(cert.ValidPrincipals) == 0 {
		return &CertError{c.Name(), authority, errors.New("it names no host")}
	}
	if cert.Signature.Format == ssh.KeyAlgoRSA {
		return &CertError{c.Name(), authority, errors.New("it is signed with SHA-1, which is insecure")}
	}
	// Principals may be patterns, which x/crypto/ssh compares as text.
	name := c.principal()
	if i := slices.IndexFunc(cert.ValidPrincipals, func(p string) bool { return pattern.Match(name, p) }); i >= 0 {
		name = cert.ValidPrincipals[i]
	}
	var checker ssh.CertChecker
	if err := checker.CheckCert(name, cert); err != nil {
		return &CertError{c.Name(), authority, err}
	}
	return nil
}

func has(lines []Line, key ssh.PublicKey) bool {
	want := key.Marshal()
	return slices.ContainsFunc(lines, func(l Line) bool { return bytes.Equal(l.Key.Marshal(), want) })
}

// appending keeps two hosts of one run from writing to a file at a time; other
// processes are kept apart by the single write in append mode.
var appending sync.Mutex

func (c *Checker) record(key ssh.PublicKey) error {
	appending.Lock()
	defer appending.Unlock()
	field := c.Name()
	if c.Hash {
		field = knownhosts.HashHostname(field)
	}
	if err := os.MkdirAll(filepath.Dir(c.AppendTo), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(c.AppendTo, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	l := Line{File: c.AppendTo, Key: key, hosts: field}
	text := field + " " + string(ssh.MarshalAuthorizedKey(key))
	before, _ := limits.ReadAll(f) // only to end its last line, and for the number of the new one
	if len(before) > 0 && before[len(before)-1] != '\n' {
		text = "\n" + text
	}
	if _, err := io.WriteString(f, text); err != nil {
		return err
	}
	l.N = strings.Count(string(before)+text, "\n")
	c.DB.add(l)
	return nil
}
