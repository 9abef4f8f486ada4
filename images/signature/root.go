package signature

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	_ "embed" // the root of the public instance
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
)

// Root says whom to trust: the authorities that issue certificates to signers, and the logs that
// record signatures.
type Root struct {
	roots, intermediates *x509.CertPool
	logs                 map[string]crypto.PublicKey // by id: SHA-256 of the key, hexadecimal
}

// The authority and the log of the public instance, from its trusted_root.json.
//
//go:embed public.json
var public string

// PublicRoot is that of sigstore's public instance.
var PublicRoot = sync.OnceValue(func() *Root {
	r, err := ParseRoot(public)
	if err != nil {
		panic("signature: " + err.Error())
	}
	return r
})

// ParseRoot reads a trusted_root.json (protobuf-specs, sigstore_trustroot.proto), as
// "cosign trusted-root create" writes it.
func ParseRoot(text string) (*Root, error) {
	type raw struct {
		Bytes []byte `json:"rawBytes"`
	}
	var doc struct {
		Logs []struct {
			Key raw `json:"publicKey"`
		} `json:"tlogs"`
		Authorities []struct {
			Chain struct {
				Certificates []raw `json:"certificates"`
			} `json:"certChain"`
		} `json:"certificateAuthorities"`
	}
	if err := json.Unmarshal([]byte(text), &doc); err != nil {
		return nil, fmt.Errorf("it isn't a trusted_root.json: %w", err)
	}
	if len(doc.Logs) == 0 || len(doc.Authorities) == 0 {
		return nil, errors.New("it isn't a trusted_root.json: tlogs and certificateAuthorities are required")
	}
	r := &Root{roots: x509.NewCertPool(), intermediates: x509.NewCertPool(), logs: map[string]crypto.PublicKey{}}
	for _, l := range doc.Logs {
		key, err := x509.ParsePKIXPublicKey(l.Key.Bytes)
		if err != nil {
			return nil, fmt.Errorf("the key of a log is unreadable: %w", err)
		}
		id := sha256.Sum256(l.Key.Bytes)
		r.logs[hex.EncodeToString(id[:])] = key
	}
	for _, a := range doc.Authorities {
		for i, c := range a.Chain.Certificates {
			cert, err := x509.ParseCertificate(c.Bytes)
			if err != nil {
				return nil, fmt.Errorf("the certificate of a CA is unreadable: %w", err)
			}
			if i == len(a.Chain.Certificates)-1 {
				r.roots.AddCert(cert)
			} else {
				r.intermediates.AddCert(cert)
			}
		}
	}
	return r, nil
}
