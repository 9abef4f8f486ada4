// Package sigstoretest stands in for sigstore in tests: an issuer of identity tokens, a
// certificate authority (Fulcio) that checks them, and a transparency log (Rekor), all on the
// loopback address and with keys of their own. Start reading at New.
package sigstoretest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"
)

// Services are the stand-ins, all at one address.
type Services struct {
	URL string
	// Root is their trusted_root.json.
	Root string
	// JobToken is what a job shows to get an identity token, as in GitHub Actions.
	JobToken string
	// Subject is whom those tokens name.
	Subject string

	issuer, authority, log *ecdsa.PrivateKey
	certificate            *x509.Certificate

	mu      sync.Mutex
	entries int
	busy    int
}

// New starts them until the test ends.
func New(t testing.TB) *Services {
	t.Helper()
	s := &Services{JobToken: "job-token", Subject: "https://ci.example.com/team/web/build.yml@refs/heads/main"}
	for _, k := range []**ecdsa.PrivateKey{&s.issuer, &s.authority, &s.log} {
		*k = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	own := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test authority", Organization: []string{"test"}}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning}}
	s.certificate = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, own, own, s.authority.Public(), s.authority))))

	mux := http.NewServeMux()
	mux.HandleFunc("GET /token", s.giveToken)
	mux.HandleFunc("POST /api/v2/signingCert", s.issue)
	mux.HandleFunc("POST /api/v1/log/entries", s.record)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.URL, s.Root = server.URL, s.root(server.URL)
	return s
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type object = map[string]any

// root is in the form of protobuf-specs, sigstore_trustroot.proto.
func (s *Services) root(at string) string {
	key := must(x509.MarshalPKIXPublicKey(s.log.Public()))
	valid := object{"start": s.certificate.NotBefore.Format(time.RFC3339)}
	id := sha256.Sum256(key)
	log := object{"baseUrl": at, "hashAlgorithm": "SHA2_256", "logId": object{"keyId": id[:]},
		"publicKey": object{"rawBytes": key, "keyDetails": "PKIX_ECDSA_P256_SHA_256", "validFor": valid}}
	return string(must(json.Marshal(object{"mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1", "tlogs": []any{log}, "ctlogs": []any{log},
		"certificateAuthorities": []any{object{"uri": at, "subject": object{"organization": "test", "commonName": "test authority"}, "validFor": valid,
			"certChain": object{"certificates": []any{object{"rawBytes": s.certificate.Raw}}}}}})))
}

// Environ are the variables of a job in GitHub Actions that may have identity tokens.
func (s *Services) Environ() []string {
	return []string{"ACTIONS_ID_TOKEN_REQUEST_URL=" + s.URL + "/token?version=1", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=" + s.JobToken}
}

// Busy has the log answer the next n requests with 503.
func (s *Services) Busy(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = n
}

// Entries is how many signatures the log has recorded.
func (s *Services) Entries() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries
}

// Token is an identity token for a subject.
func (s *Services) Token(subject, audience string) string {
	part := func(v object) string { return base64.RawURLEncoding.EncodeToString(must(json.Marshal(v))) }
	text := part(object{"alg": "ES256", "typ": "JWT"}) + "." + part(object{"iss": s.URL, "sub": subject, "aud": audience, "exp": time.Now().Add(time.Hour).Unix()})
	sum := sha256.Sum256([]byte(text))
	return text + "." + base64.RawURLEncoding.EncodeToString(must(ecdsa.SignASN1(rand.Reader, s.issuer, sum[:])))
}

func (s *Services) giveToken(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer "+s.JobToken || r.URL.Query().Get("version") == "" {
		refuse(w, http.StatusForbidden, "the job may not have identity tokens")
		return
	}
	answer(w, http.StatusOK, object{"value": s.Token(s.Subject, r.URL.Query().Get("audience"))})
}

// subject is whom a token names, if this issuer gave it for sigstore.
func (s *Services) subject(token string) (string, error) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return "", errors.New("this is no identity token")
	}
	sum := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	if raw, err := base64.RawURLEncoding.DecodeString(parts[2]); err != nil || !ecdsa.VerifyASN1(&s.issuer.PublicKey, sum[:], raw) {
		return "", errors.New("the token has no valid signature")
	}
	var c struct {
		Subject  string `json:"sub"`
		Audience string `json:"aud"`
	}
	if err := json.Unmarshal(must(base64.RawURLEncoding.DecodeString(parts[1])), &c); err != nil {
		return "", err
	}
	if c.Audience != "sigstore" {
		return "", fmt.Errorf("the token is for %q", c.Audience)
	}
	return c.Subject, nil
}

// issue gives out a certificate as Fulcio does.
func (s *Services) issue(w http.ResponseWriter, r *http.Request) {
	subject, err := s.subject(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	var asked struct {
		Request []byte `json:"certificateSigningRequest"`
	}
	_ = json.NewDecoder(r.Body).Decode(&asked)
	block, _ := pem.Decode(asked.Request)
	if block == nil {
		refuse(w, http.StatusBadRequest, "there is no certificate request")
		return
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil || request.CheckSignature() != nil {
		refuse(w, http.StatusBadRequest, "the certificate request isn't signed with its key")
		return
	}
	leaf := &x509.Certificate{SerialNumber: must(rand.Int(rand.Reader, big.NewInt(1<<62))), NotBefore: time.Now().Add(-time.Second), NotAfter: time.Now().Add(10 * time.Minute), KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning},
		ExtraExtensions: []pkix.Extension{ // the issuer, in the old form, which cosign reads, and in the new one
			{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 57264, 1, 1}, Value: []byte(s.URL)},
			{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 57264, 1, 8}, Value: must(asn1.Marshal(s.URL))}}}
	if strings.Contains(subject, "://") {
		leaf.URIs = []*url.URL{must(url.Parse(subject))}
	} else {
		leaf.EmailAddresses = []string{subject}
	}
	der := must(x509.CreateCertificate(rand.Reader, leaf, s.certificate, request.PublicKey, s.authority))
	var chain []string
	for _, c := range [][]byte{der, s.certificate.Raw} {
		chain = append(chain, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c})))
	}
	answer(w, http.StatusOK, object{"signedCertificateEmbeddedSct": object{"chain": object{"certificates": chain}}})
}

// record adds an entry as Rekor does.
func (s *Services) record(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy > 0 {
		s.busy--
		refuse(w, http.StatusServiceUnavailable, "try again later")
		return
	}
	var asked struct {
		Kind string          `json:"kind"`
		Spec json.RawMessage `json:"spec"`
	}
	if err := json.NewDecoder(r.Body).Decode(&asked); err != nil || asked.Kind != "hashedrekord" && asked.Kind != "dsse" {
		refuse(w, http.StatusBadRequest, "unknown kind of entry")
		return
	}
	if asked.Kind == "dsse" {
		asked.Spec = envelopeRecord(asked.Spec)
	}
	body := must(json.Marshal(object{"apiVersion": "0.0.1", "kind": asked.Kind, "spec": asked.Spec}))
	id := sha256.Sum256(must(x509.MarshalPKIXPublicKey(s.log.Public())))
	e := object{"body": body, "integratedTime": time.Now().Unix(), "logID": hex.EncodeToString(id[:]), "logIndex": s.entries}
	sum := sha256.Sum256(must(json.Marshal(e)))
	e["verification"] = object{"signedEntryTimestamp": must(s.log.Sign(rand.Reader, sum[:], crypto.SHA256))}
	s.entries++
	answer(w, http.StatusCreated, object{fmt.Sprintf("%064x", s.entries): e})
}

// envelopeRecord is what Rekor keeps of a proposed envelope (pkg/types/dsse/v0.0.1).
func envelopeRecord(spec []byte) []byte {
	var asked struct {
		ProposedContent struct {
			Envelope  string
			Verifiers [][]byte
		}
	}
	var e struct {
		Payload    []byte
		Signatures []struct{ Sig string }
	}
	must(0, json.Unmarshal(spec, &asked))
	sealed := []byte(asked.ProposedContent.Envelope)
	must(0, json.Unmarshal(sealed, &e))
	hash := func(b []byte) object {
		return object{"algorithm": "sha256", "value": fmt.Sprintf("%x", sha256.Sum256(b))}
	}
	return must(json.Marshal(object{"envelopeHash": hash(sealed), "payloadHash": hash(e.Payload),
		"signatures": []object{{"signature": e.Signatures[0].Sig, "verifier": asked.ProposedContent.Verifiers[0]}}}))
}

func answer(w http.ResponseWriter, status int, v object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v)
}

func refuse(w http.ResponseWriter, status int, why string) {
	answer(w, status, object{"code": status, "message": why})
}
