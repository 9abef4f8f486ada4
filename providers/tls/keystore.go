package tls

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/clusterform/clusterform/plan/secret"
)

// Keystore is a Java keystore with the key and the chain.
type Keystore struct {
	Path     string
	Format   string // one of Formats
	Alias    string
	Password secret.Text
	// Verifier tells the password from others; see verifier.
	Verifier string
	// TrustsCA adds an entry for the CA, in the format jks.
	TrustsCA bool `json:",omitempty"`
}

// verifier returns a short digest of a password for the ledger, which only root can read. It is
// slow to compute, which slows down guessing, and so short that many passwords match it.
func verifier(password secret.Text, salt string) string {
	k, err := pbkdf2.Key(sha256.New, password.Reveal(), []byte("clusterform keystore "+salt), 10_000, 16)
	if err != nil {
		panic("tls: " + err.Error())
	}
	return hex.EncodeToString(k[:4])
}

const madeAs = "made as "

// made returns the name in the claim's data that describes how the keystore was made. It is a
// name and not a value because the ledger has both names while a new keystore replaces the old
// one: the next run sees that this one was interrupted.
func (k *Keystore) made() string {
	as := []string{k.Format, k.Verifier}
	if k.Format == "jks" {
		as = append(as, k.Alias)
	}
	return madeAs + strings.Join(as, " ")
}

// otherwise reports whether the keystore was, or may have been, made in another way.
func (k *Keystore) otherwise(claimed map[string]string) bool {
	for name := range claimed {
		if strings.HasPrefix(name, madeAs) && name != k.made() {
			return true
		}
	}
	return false
}

// Formats are the formats of keystores: PKCS #12 with the ciphers that Java reads since 8u301,
// PKCS #12 with the older ciphers that every Java reads, and Java's own.
var Formats = []string{"pkcs12", "pkcs12-legacy", "jks"}

func (s Certificate) keystore(key crypto.Signer, der []byte, cert *x509.Certificate) (secret.Text, error) {
	chain, err := s.authorities()
	if err != nil {
		return secret.Text{}, err
	}
	password := s.Keystore.Password.Reveal()
	switch s.Keystore.Format {
	case "pkcs12":
		b, err := pkcs12.Modern.Encode(key, cert, chain, password)
		return secret.New(string(b)), err
	case "pkcs12-legacy":
		b, err := pkcs12.LegacyDES.Encode(key, cert, chain, password)
		return secret.New(string(b)), err
	}
	entry := keystore.PrivateKeyEntry{CreationTime: cert.NotBefore, PrivateKey: der}
	for _, c := range append([]*x509.Certificate{cert}, chain...) {
		entry.CertificateChain = append(entry.CertificateChain, keystore.Certificate{Type: "X509", Content: c.Raw})
	}
	ks := keystore.New()
	if err := ks.SetPrivateKeyEntry(s.Keystore.Alias, entry, []byte(password)); err != nil {
		return secret.Text{}, err
	}
	if s.Keystore.TrustsCA {
		ca := keystore.TrustedCertificateEntry{CreationTime: cert.NotBefore, Certificate: entry.CertificateChain[1]}
		if err := ks.SetTrustedCertificateEntry("ca", ca); err != nil {
			return secret.Text{}, err
		}
	}
	var b bytes.Buffer
	if err := ks.Store(&b, []byte(password)); err != nil {
		return secret.Text{}, err
	}
	return secret.New(b.String()), nil
}

// TrustStore returns a keystore in which Java finds these CAs (PEM). It has no secret, and is read without a password.
func TrustStore(authorities string) ([]byte, error) {
	chain, err := Certificate{CA: &Authority{Certificate: authorities}}.authorities()
	if err != nil || len(chain) == 0 {
		return nil, cmp.Or(err, errors.New("it contains no PEM certificate"))
	}
	ks := keystore.New(keystore.WithOrderedAliases())
	for i, c := range chain {
		ca := keystore.TrustedCertificateEntry{CreationTime: c.NotBefore,
			Certificate: keystore.Certificate{Type: "X509", Content: c.Raw}}
		if err := ks.SetTrustedCertificateEntry("ca"+strconv.Itoa(i), ca); err != nil {
			return nil, err
		}
	}
	var b bytes.Buffer
	err = ks.Store(&b, []byte("changeit"))
	return b.Bytes(), err
}
