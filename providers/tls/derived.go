package tls

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"strings"
	"time"
	"unicode"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// Derived returns the CA of a key. It is the same on every workstation, and never expires: a new secret replaces it.
func Derived(key *providers.Key, name string) *Authority {
	return selfSignedBy(key, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign})
}

// selfSignedBy completes and signs a certificate. It sets every field whose default could change with Go.
func selfSignedBy(key *providers.Key, t *x509.Certificate) *Authority {
	scalar := key.Bytes("key " + t.Subject.CommonName)
	scalar[0] &= 0x7f // below the order of the curve
	private := certain(ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar))
	id := key.Bytes("id " + t.Subject.CommonName)[:16]
	t.SerialNumber, t.SubjectKeyId = new(big.Int).SetBytes(id), id
	t.Subject.SerialNumber = generation(t.SerialNumber)
	t.NotBefore = time.Unix(0, 0)
	t.NotAfter = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // none (RFC 5280, 4.1.2.5)
	t.BasicConstraintsValid, t.SignatureAlgorithm = true, x509.ECDSAWithSHA256
	der := certain(x509.CreateCertificate(nil, t, t, private.Public(), private)) // nil: the signature of RFC 6979
	return &Authority{Certificate: pemOf("CERTIFICATE", der),
		Key: secret.New(pemOf("PRIVATE KEY", certain(x509.MarshalPKCS8PrivateKey(private))))}
}

func pemOf(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// certain is for calls whose arguments are our own.
func certain[T any](v T, err error) T {
	if err != nil {
		panic("tls: " + err.Error())
	}
	return v
}

type loginBlock struct {
	Server providers.Attr[string] `cf:"server,required" doc:"host and port of the server, such as 10.0.0.11:5000; each server gets other values"`
	User   providers.Attr[string] `cf:"user,required" doc:"name of the user; each user gets another password"`
}

var loginExports = map[string]string{
	"password":    "password of the user",
	"certificate": "self-signed certificate of the server (PEM), which its clients trust as a CA",
	"key":         "private key of that certificate (PEM)",
}

func expandLogin(in *providers.Instance, b *loginBlock) (providers.Expansion, diag.List) {
	key := in.World.Key("server " + b.Server.V)
	if key == nil {
		return providers.Expansion{}, diag.Errorf(in.Range, "No secret", "This block derives its values from the "+
			"configuration's secret, and there is none. %s", providers.AddSecret)
	}
	host, _, err := net.SplitHostPort(b.Server.V)
	if err != nil || host == "" || strings.ContainsFunc(host, func(r rune) bool { return r > unicode.MaxASCII }) {
		return providers.Expansion{}, diag.Errorf(b.Server.At, "Not a server",
			"server must be a host and a port, such as 10.0.0.11:5000; this is %q.", b.Server.V)
	}
	names := Certificate{}.For(host)
	own := selfSignedBy(key, &x509.Certificate{Subject: pkix.Name{CommonName: host}, DNSNames: names.DNS,
		IPAddresses: providers.Map(names.IPs, net.ParseIP), KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	in.World.Secrets.Add(own.Key)
	password := key.Password(b.User.V)
	return providers.Expansion{
		Logins: []providers.Login{{Server: b.Server.V, User: b.User.V, Password: password, CA: own.Certificate}},
		Exports: map[string]cty.Value{
			"password":    cty.StringVal(password.Reveal()).Mark(providers.SensitiveMark),
			"certificate": cty.StringVal(own.Certificate),
			"key":         cty.StringVal(own.Key.Reveal()).Mark(providers.SensitiveMark),
		}}, nil
}
