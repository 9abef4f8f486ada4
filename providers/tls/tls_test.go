package tls

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

func TestScenarios(t *testing.T) {
	conformance.Run(t, []providers.Provider{Provider(), {Back: linux.Back}}, "testdata/*.txtar")
}

// issue carries a certificate out on a host in memory.
func issue(t *testing.T, h *conformance.Host, s Certificate) *x509.Certificate {
	t.Helper()
	if h.Now.Before(time.Now()) {
		h.Now = time.Now()
	}
	if err := h.Do(Issue{s, time.Now()}); err != nil {
		t.Fatal(err)
	}
	c, err := parseCertificate([]byte(h.Files[s.Path].Content))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func sampleCertificate(name, kind string) Certificate {
	return Certificate{Path: "/etc/" + name + ".pem", KeyPath: "/etc/" + name + ".key", CommonName: name, KeyType: kind, Validity: 90 * day, RenewBefore: 30 * day}
}

func diff(h *conformance.Host, s Certificate) plan.Change {
	return s.Diff(plan.Input{Facts: h.Answer(s.Queries())})
}

func authority(t *testing.T, h *conformance.Host, name string) *Authority {
	t.Helper()
	s := sampleCertificate(name, "ecdsa-p256")
	s.IsCA = true
	issue(t, h, s)
	return &Authority{Certificate: h.Files[s.Path].Content, Key: secret.New(h.Files[s.KeyPath].Content)}
}

func TestSignedByAuthority(t *testing.T) {
	h := conformance.NewHost()
	h.Now = time.Now()
	ca, other := authority(t, h, "ca"), authority(t, h, "ca")
	for _, kind := range KeyTypes {
		s := sampleCertificate("leaf", kind)
		s.CA, s.Chain, s.DNS = ca, "/etc/leaf.chain", []string{"leaf.example.com"}
		s.Validity = 400 * day // longer than the authority's
		leaf := issue(t, h, s)
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM([]byte(ca.Certificate)) {
			t.Fatal("the authority's certificate is not usable")
		}
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "leaf.example.com"}); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		if got := keyTypeOf(leaf.PublicKey); got != kind {
			t.Errorf("%s: the key is %s", kind, got)
		}
		if want := h.Files[s.Path].Content + ca.Certificate; h.Files[s.Chain].Content != want {
			t.Errorf("%s: the chain is %q", kind, h.Files[s.Chain].Content)
		}
		if c := diff(h, s); c.Action != plan.None {
			t.Errorf("%s: after it was made: %+v", kind, c)
		}
		n := h.Files[s.Chain]
		n.Content = "other"
		h.Files[s.Chain] = n
		if c := diff(h, s); c.Action != plan.Update || len(c.Ops) != 1 || c.Deltas[0].Field != "chain_path" {
			t.Errorf("%s: with another chain: %+v", kind, c)
		}
		// An authority of the same name with another key is another one.
		s.CA = other
		if c := diff(h, s); c.Action != plan.Update || c.Deltas[0].Field != "ca" {
			t.Errorf("%s: with another authority: %+v", kind, c)
		}
		s.CA = nil
		if c := diff(h, s); c.Action != plan.Update || c.Deltas[0].Field != "ca" {
			t.Errorf("%s: without authority: %+v", kind, c)
		}
	}
}

// A certificate below an authority on another host follows it, and is looked at
// as far as that is known.
func TestSignedOnHost(t *testing.T) {
	top, h := conformance.NewHost(), conformance.NewHost()
	ca := sampleCertificate("ca", "ecdsa-p256")
	ca.IsCA = true
	s := sampleCertificate("leaf", "ecdsa-p256")
	s.Signer, s.Authorities = &Signer{Addr: "certificate.ca", Lane: "top", Certificate: ca}, "/etc/ca.pem"
	anew := func() {
		t.Helper()
		issue(t, top, ca)
		op, err := Sign{s, time.Now()}.With([]secret.Text{secret.New(top.Files[ca.KeyPath].Content),
			secret.New(top.Files[ca.Path].Content)})
		if err != nil {
			t.Fatal(err)
		}
		if err := h.Do(op); err != nil {
			t.Fatal(err)
		}
	}
	now := func(after time.Duration) plan.Change {
		top.Now, h.Now = time.Now().Add(after), time.Now().Add(after)
		return s.Diff(plan.Input{Facts: h.Answer(s.Queries()), Lanes: map[string]plan.Facts{"top": top.Answer(ca.Queries())}})
	}
	anew()
	if got, want := h.Files["/etc/ca.pem"].Content, top.Files[ca.Path].Content; got != want {
		t.Errorf("ca_path holds %q", got)
	}
	if c := now(0); c.Action != plan.None {
		t.Errorf("after it was made: %+v", c)
	}
	// Both end together: the authority goes first.
	if c := now(61 * day); c.Action != plan.Update || c.Deltas[0].After != "(made anew)" {
		t.Errorf("when both are due: %+v", c)
	}
	s.RenewBefore = 60 * day
	if c := now(31 * day); c.Action != plan.None || len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "with its CA") {
		t.Errorf("when it is due and its authority is not: %+v", c)
	}
	h.Now = time.Now()
	s.Validity = 400 * day
	s.RenewBefore = 95 * day
	if c := diff(h, s); c.Action != plan.None {
		t.Errorf("without facts of its authority: %+v", c)
	}
	n := h.Files["/etc/ca.pem"]
	n.Content = "other"
	h.Files["/etc/ca.pem"] = n
	if c := now(0); c.Action != plan.Update || len(c.Ops) != 1 || c.Deltas[0].Field != "ca_path" {
		t.Errorf("with another ca_path: %+v", c)
	}
	issue(t, top, ca)
	if c := now(0); c.Action != plan.Update || c.Deltas[0].Field != "ca" || c.Deltas[0].Before != "CN=ca with another key" {
		t.Errorf("below another authority: %+v", c)
	}
	if _, err := (Sign{s, time.Now()}).With([]secret.Text{secret.New("no key"), secret.New(top.Files[ca.Path].Content)}); err == nil || !strings.Contains(err.Error(), "certificate.ca cannot sign") {
		t.Errorf("without a key: %v", err)
	}
	for _, text := range []string{fmt.Sprintf("%+v", s), fmt.Sprintf("%+v", now(0)), fmt.Sprintf("%+v", s.Queries())} {
		if strings.Contains(text, "PRIVATE KEY") {
			t.Errorf("the key shows in %.200s", text)
		}
	}
}

func TestRenewal(t *testing.T) {
	h := conformance.NewHost()
	s := sampleCertificate("x", "ecdsa-p256")
	issue(t, h, s)
	issued := h.Now
	for _, c := range []struct {
		after time.Duration
		want  plan.Action
		why   string
	}{
		{0, plan.None, ""}, {59 * day, plan.None, ""}, {61 * day, plan.Update, "within 30 days"}, {91 * day, plan.Update, "it expired on"},
	} {
		h.Now = issued.Add(c.after)
		got := diff(h, s)
		if got.Action != c.want || !strings.Contains(strings.Join(got.Why, "\n"), c.why) {
			t.Errorf("after %s: %s %q, want %s %q", providers.Days(c.after), got.Action, got.Why, c.want, c.why)
		}
	}
}

func TestCertificateIsDatedByItsHost(t *testing.T) {
	h, s := conformance.NewHost(), sampleCertificate("x", "ecdsa-p256")
	issue(t, h, s)
	h.Now = h.Now.Add(-2 * day)
	c := diff(h, s)
	if len(c.Ops) != 1 || !strings.Contains(c.Why[0], "isn't valid before") {
		t.Fatalf("got %+v", c)
	}
	if err := h.Do(c.Ops[0]); err != nil || diff(h, s).IsChange() {
		t.Errorf("the new one needs %+v: %v", diff(h, s), err)
	}
}

// A key that somebody replaced is recognised by its public half, if the host has a program that
// prints it.
func TestKeyOfAnother(t *testing.T) {
	h := conformance.NewHost()
	for _, kind := range sample.Of(KeyTypes, 1) {
		s, other := sampleCertificate("x", kind), sampleCertificate("y", kind)
		issue(t, h, s)
		issue(t, h, other)
		h.Outputs = map[string]func(*conformance.Host) steps.OutputFact{s.publicKey().Script: func(h *conformance.Host) steps.OutputFact {
			key, err := parseKey(secret.New(h.Files[s.KeyPath].Content))
			if err != nil {
				return steps.OutputFact{Status: 1}
			}
			der, err := x509.MarshalPKIXPublicKey(key.Public())
			if err != nil {
				t.Fatal(err)
			}
			return steps.OutputFact{Stdout: pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})}
		}}
		if c := diff(h, s); c.Action != plan.None {
			t.Errorf("%s: with its own key: %+v", kind, c)
		}
		h.Files[s.KeyPath] = h.Files[other.KeyPath]
		if c := diff(h, s); c.Action != plan.Update || len(c.Deltas) != 1 || c.Deltas[0].Field != "key_path" {
			t.Errorf("%s: with the key of another: %+v", kind, c)
		}
	}
}

func TestKeystores(t *testing.T) {
	h := conformance.NewHost()
	ca := authority(t, h, "ca")
	password := secret.New("hunter2hunter2")
	for _, format := range Formats {
		s := sampleCertificate("x", "rsa-2048")
		s.CA, s.Keystore = ca, &Keystore{Path: "/etc/x.store", Format: format, Alias: "web", Password: password}
		leaf := issue(t, h, s)
		if h.Files["/etc/x.store"].Mode != 0o600 {
			t.Errorf("%s: mode %o", format, h.Files["/etc/x.store"].Mode)
		}
		content := []byte(h.Files["/etc/x.store"].Content)
		if format == "jks" {
			ks := keystore.New()
			if err := ks.Load(bytes.NewReader(content), []byte(password.Reveal())); err != nil {
				t.Fatal(err)
			}
			e, err := ks.GetPrivateKeyEntry("web", []byte(password.Reveal()))
			if err != nil || len(e.CertificateChain) != 2 || !bytes.Equal(e.CertificateChain[0].Content, leaf.Raw) {
				t.Errorf("jks: %v, %d certificates", err, len(e.CertificateChain))
			}
			continue
		}
		_, cert, chain, err := pkcs12.DecodeChain(content, password.Reveal())
		if err != nil || !cert.Equal(leaf) || len(chain) != 1 {
			t.Errorf("%s: %v, %d certificates above", format, err, len(chain))
		}
	}
}

func TestNothingSecretIsShown(t *testing.T) {
	h := conformance.NewHost()
	s := sampleCertificate("x", "ecdsa-p256")
	s.CA, s.Keystore = authority(t, h, "ca"), &Keystore{Path: "/etc/x.p12", Format: "pkcs12", Password: secret.New("hunter2hunter2")}
	key := strings.Split(s.CA.Key.Reveal(), "\n")[1]
	texts := []string{fmt.Sprintf("%+v", diff(h, s)), fmt.Sprintf("%+v", s.Claim()), fmt.Sprintf("%+v", Issue{s, time.Now()})}
	parts, err := Issue{s, time.Now()}.Expand()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range parts {
		texts = append(texts, p.Describe(), fmt.Sprintf("%+v", p))
	}
	for _, text := range texts {
		if strings.Contains(text, key) || strings.Contains(text, "hunter2") || strings.Contains(text, "PRIVATE KEY") {
			t.Errorf("a secret shows in %.200s", text)
		}
	}
}

func TestUnsuitableAuthority(t *testing.T) {
	h := conformance.NewHost()
	ca, other := authority(t, h, "ca"), authority(t, h, "other")
	for _, a := range []Authority{
		{Certificate: ca.Certificate, Key: other.Key}, {Certificate: ca.Certificate, Key: secret.New("none")},
		{Certificate: "none", Key: ca.Key},
		{Certificate: ca.Certificate, Key: secret.New("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n")},
		{Certificate: ca.Certificate, Key: secret.New("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n")},
	} {
		if _, _, err := a.load(); err == nil {
			t.Errorf("%+v is taken", a)
		}
	}
}

// Attributes that the configuration ignores stay as the certificate on the host has them, also
// when another one is made.
func TestIgnored(t *testing.T) {
	h := conformance.NewHost()
	h.Now = time.Now()
	s := sampleCertificate("web", "ecdsa-p256")
	s.DNS = []string{"theirs.example.com"}
	issue(t, h, s)
	s.DNS = []string{"ours.example.com"}
	in := plan.Input{Facts: h.Answer(s.Queries()), Ignored: []string{"dns_names"}}
	if c := s.Diff(in); c.Action != plan.None {
		t.Errorf("changes %+v", c.Deltas)
	}
	s.Organization = "Example"
	c := s.Diff(in)
	if len(c.Deltas) != 1 || len(c.Ops) != 1 {
		t.Fatalf("%+v", c)
	}
	if err := h.Do(c.Ops[0]); err != nil {
		t.Fatal(err)
	}
	if made, err := parseCertificate([]byte(h.Files[s.Path].Content)); err != nil || fmt.Sprint(made.DNSNames, made.Subject.Organization) != "[theirs.example.com] [Example]" {
		t.Errorf("%v: %+v", err, made)
	}
}
