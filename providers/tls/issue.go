package tls

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Issue makes a new key and a new certificate each time, and writes them. It removes the old
// certificate first and writes the new one last, so that an interrupted run never leaves a
// certificate that doesn't fit its key.
type Issue struct {
	Certificate Certificate
	// Now is the time of its host. That of the workstation may be wrong.
	Now time.Time
}

var _ steps.Expander = Issue{}

// Traits end the batch after the certificate of an authority: others wait for its key, which is
// fetched before their own batch.
func (o Issue) Traits() plan.Traits { return plan.Traits{Heavy: o.Certificate.IsCA} }

func (o Issue) Describe() string { return "make a key and issue the certificate " + o.Certificate.Path }

// Replaces implements steps.Replacer.
func (o Issue) Replaces() []string { return o.Certificate.paths() }

// backdate tolerates clocks that are behind.
const backdate = time.Hour

func (o Issue) Expand() ([]plan.Operation, error) {
	s := o.Certificate
	key, err := newKey(s.KeyType)
	if err != nil {
		return nil, err
	}
	cert, err := s.sign(key, o.Now)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	certPEM := pemOf("CERTIFICATE", cert.Raw)
	keyPEM := secret.New(pemOf("PRIVATE KEY", der))
	owner, group := s.owner()
	var ops []plan.Operation
	if s.Parents {
		for _, d := range s.dirs() {
			ops = append(ops, steps.MakeDir{Path: d})
		}
	}
	ops = append(ops, room(s.dirs()),
		steps.Remove{Path: s.Path, Backup: true},
		steps.WriteFile{Path: s.KeyPath, Secret: keyPEM, Mode: s.keyMode(), Owner: owner, Group: group, Backup: true})
	if s.Keystore != nil {
		store, err := s.keystore(key, der, cert)
		if err != nil {
			return nil, fmt.Errorf("creating the keystore failed: %w", err)
		}
		ops = append(ops, steps.WriteFile{Path: s.Keystore.Path, Secret: store, Mode: s.keyMode(), Owner: owner, Group: group, Backup: true})
	}
	above, _ := s.above(nil)
	for _, o := range s.outputs(nil) {
		if o.made != nil {
			ops = append(ops, s.write(o.path, o.made(certPEM, above)))
		}
	}
	return append(ops, s.write(s.Path, certPEM)), nil
}

// room fails if the disk is full, before the old certificate is removed: without a certificate,
// a daemon doesn't start again.
func room(dirs []string) plan.Operation {
	var script strings.Builder
	for _, d := range dirs {
		f := shellescape.Quote(d + "/.clusterform-room")
		fmt.Fprintf(&script, "head -c 65536 /dev/zero >%s; s=$?; rm -f -- %[1]s; [ $s = 0 ] || exit 1\n", f)
	}
	return steps.Command{Label: "check for free space", Script: script.String()}
}

// KeyTypes are the kinds of keys, the first the one used when none is given.
var KeyTypes = []string{"ecdsa-p256", "ecdsa-p384", "rsa-2048", "rsa-3072", "rsa-4096", "ed25519"}

func newKey(kind string) (crypto.Signer, error) {
	switch kind {
	case "ecdsa-p256":
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case "ecdsa-p384":
		return ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	case "rsa-2048":
		return rsa.GenerateKey(rand.Reader, 2048)
	case "rsa-3072":
		return rsa.GenerateKey(rand.Reader, 3072)
	case "rsa-4096":
		return rsa.GenerateKey(rand.Reader, 4096)
	case "ed25519":
		_, key, err := ed25519.GenerateKey(rand.Reader)
		return key, err
	}
	return nil, fmt.Errorf("%q isn't a key type", kind)
}

// keyTypeOf names the type of a public key as KeyTypes does.
func keyTypeOf(pub any) string {
	switch k := pub.(type) {
	case *ecdsa.PublicKey:
		return fmt.Sprintf("ecdsa-p%d", k.Curve.Params().BitSize)
	case *rsa.PublicKey:
		return fmt.Sprintf("rsa-%d", k.N.BitLen())
	case ed25519.PublicKey:
		return "ed25519"
	}
	return fmt.Sprintf("%T", pub)
}

func (s Certificate) sign(key crypto.Signer, now time.Time) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	t := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: s.CommonName}, DNSNames: s.DNS,
		NotBefore: now.Add(-backdate), NotAfter: now.Add(s.Validity), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if s.Organization != "" {
		t.Subject.Organization = []string{s.Organization}
	}
	t.IPAddresses = providers.Map(s.IPs, net.ParseIP)
	if _, ok := key.(*rsa.PrivateKey); ok {
		t.KeyUsage |= x509.KeyUsageKeyEncipherment
	}
	if s.IsCA {
		t.IsCA, t.ExtKeyUsage = true, nil
		t.Subject.SerialNumber = generation(serial)
		t.KeyUsage |= x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	}
	parent, signer := t, key
	if s.CA != nil {
		if parent, signer, err = s.CA.load(); err != nil {
			return nil, err
		}
		if t.NotAfter.After(parent.NotAfter) {
			// Clients reject a certificate after the end of its authority anyway.
			t.NotAfter = parent.NotAfter
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, t, parent, key.Public(), signer)
	if err != nil {
		return nil, fmt.Errorf("signing the certificate failed: %w", err)
	}
	return x509.ParseCertificate(der)
}

// generation tells an authority from its successor. They are trusted side by side, and ZooKeeper keeps only one
// certificate of each subject (PemReader.loadTrustStore).
func generation(serial *big.Int) string { return fmt.Sprintf("%08x", uint32(serial.Uint64())) }

// load reads the authority; the errors name no part of the key.
func (a *Authority) load() (*x509.Certificate, crypto.Signer, error) {
	cert, err := parseCertificate([]byte(a.Certificate))
	if err != nil {
		return nil, nil, fmt.Errorf("the CA's certificate is unreadable: %w", err)
	}
	key, err := parseKey(a.Key)
	if err != nil {
		return nil, nil, err
	}
	pub, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !pub.Equal(cert.PublicKey) {
		return nil, nil, fmt.Errorf("the CA's key doesn't match its certificate")
	}
	return cert, key, nil
}

func parseKey(text secret.Text) (crypto.Signer, error) {
	rest := []byte(text.Reveal())
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return nil, fmt.Errorf("the CA's key isn't a PEM private key")
		}
		var key any
		var err error
		switch block.Type {
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "ENCRYPTED PRIVATE KEY":
			return nil, fmt.Errorf("the CA's key has a passphrase: provide it without one")
		default:
			continue
		}
		signer, ok := key.(crypto.Signer)
		if err != nil || !ok {
			return nil, fmt.Errorf("the CA's key is damaged or of an unknown kind")
		}
		return signer, nil
	}
}

// authorities are the certificates of the authority and of those above it.
func (s Certificate) authorities() ([]*x509.Certificate, error) {
	if s.CA == nil {
		return nil, nil
	}
	var out []*x509.Certificate
	for rest := []byte(s.CA.Certificate); ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return out, nil
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
}
