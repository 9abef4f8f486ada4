package attrtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"time"
)

// SignsItself makes a certificate for a name, and its key.
func SignsItself(name string) (cert, key string) {
	c := Issue(name, nil, nil)
	return c.PEM, c.Key
}

// Certificate is one that Issue has made, with its key.
type Certificate struct {
	PEM, Key string
	template *x509.Certificate
	signer   *ecdsa.PrivateKey
}

// Authority is an edit that lets a certificate sign others.
func Authority(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true }

// Issue makes a certificate for a name. Without an authority, it signs itself. edit may be nil.
func Issue(name string, by *Certificate, edit func(*x509.Certificate)) *Certificate {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name},
		NotAfter: time.Now().AddDate(10, 0, 0)}
	if edit != nil {
		edit(c)
	}
	out := &Certificate{template: c, signer: k}
	if by == nil {
		by = out
	}
	der, err := x509.CreateCertificate(rand.Reader, c, by.template, k.Public(), by.signer)
	if err != nil {
		panic(err)
	}
	text, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		panic(err)
	}
	out.PEM = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	out.Key = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: text}))
	return out
}
