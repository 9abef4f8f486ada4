package signature

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/secret"
)

// The public instance of sigstore.
const (
	PublicFulcio = "https://fulcio.sigstore.dev"
	PublicRekor  = "https://rekor.sigstore.dev"
)

// Keyless signs without a key to keep: an authority issues a certificate for a key that is
// used once, to whoever an identity token names, and a log records the signature while the
// certificate is valid. A signature counts if the certificate names Identity and Issuer.
//
// Unlike cosign, it doesn't check that a certificate is in a certificate transparency log.
type Keyless struct {
	// Identity is an email address or a URI, such as that of a workflow; * stands for any text.
	Identity string
	Issuer   string // of identity tokens
	// Token or TokenFile hold the identity token; without them, it is that of the CI job.
	Token     secret.Text
	TokenFile string

	Fulcio string // URL of the certificate authority
	Rekor  string // URL of the transparency log, API v1
	Root   *Root
}

// String names the signer in messages: an image is signed …
func (k *Keyless) String() string { return "by " + k.Identity }

func (k *Keyless) Sign(ctx context.Context, env func(string) string, payload []byte) (map[string]string, error) {
	sum, annotations, err := k.certified(ctx, env, payload)
	if err != nil {
		return nil, err
	}
	annotations[signatureAnnotation] = base64.StdEncoding.EncodeToString(sum)
	annotations[entryAnnotation], err = k.log(ctx, newRecord(payload, sum, []byte(annotations[certificateAnnotation])))
	if err != nil {
		return nil, err
	}
	if err := k.check(payload, annotations); err != nil {
		return nil, fmt.Errorf("the signature isn't valid: %w", err)
	}
	return annotations, nil
}

// certified signs with a new key. The annotations have its certificate.
func (k *Keyless) certified(ctx context.Context, env func(string) string, payload []byte) ([]byte, map[string]string, error) {
	token, err := k.identityToken(ctx, env)
	if err != nil {
		return nil, nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	certificate, chain, err := k.certify(ctx, token, key)
	if err != nil {
		return nil, nil, err
	}
	sum, err := sign(key, payload)
	return sum, map[string]string{certificateAnnotation: certificate, chainAnnotation: chain}, err
}

// certify has the authority issue a certificate for a key.
func (k *Keyless) certify(ctx context.Context, token string, key *ecdsa.PrivateKey) (certificate, chain string, err error) {
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return "", "", err
	}
	body := map[string][]byte{"certificateSigningRequest": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request})}
	answer, err := ask(ctx, http.MethodPost, k.Fulcio+"/api/v2/signingCert", token, body)
	if _, ok := errors.AsType[*refusedError](err); ok {
		return "", "", fmt.Errorf("the certificate authority %s refused the identity token: %w. Its audience must be %q", k.Fulcio, err, audience)
	}
	if err != nil {
		return "", "", fmt.Errorf("the certificate authority %s is unavailable: %w", k.Fulcio, err)
	}
	type issued struct {
		Chain struct {
			Certificates []string `json:"certificates"`
		} `json:"chain"`
	}
	var got struct {
		Embedded issued `json:"signedCertificateEmbeddedSct"`
		Detached issued `json:"signedCertificateDetachedSct"`
	}
	_ = json.Unmarshal(answer, &got)
	list := append(got.Embedded.Chain.Certificates, got.Detached.Chain.Certificates...)
	if len(list) == 0 {
		return "", "", fmt.Errorf("the certificate authority %s returned no certificate", k.Fulcio)
	}
	leaf, err := parse(list[0])
	if err == nil {
		err = k.names(leaf) // before the log publishes the signature permanently
	}
	return list[0], strings.Join(list[1:], ""), err
}

// log has the log record a signature.
func (k *Keyless) log(ctx context.Context, r any) (string, error) {
	answer, err := ask(ctx, http.MethodPost, k.Rekor+"/api/v1/log/entries", "", r)
	if _, ok := errors.AsType[*refusedError](err); ok {
		return "", fmt.Errorf("the transparency log %s refused the signature: %w", k.Rekor, err)
	}
	if err != nil {
		return "", fmt.Errorf("the transparency log %s is unavailable: %w", k.Rekor, err)
	}
	var got map[string]struct { // by id
		logged
		Verification struct {
			Promise []byte `json:"signedEntryTimestamp"`
		} `json:"verification"`
	}
	_ = json.Unmarshal(answer, &got)
	for _, e := range got {
		text, err := json.Marshal(entry{e.Verification.Promise, e.logged})
		return string(text), err
	}
	return "", fmt.Errorf("the transparency log %s returned no entry", k.Rekor)
}

func (k *Keyless) Signed(payload []byte, annotations map[string]string) bool {
	return k.check(payload, annotations) == nil
}

func (k *Keyless) check(payload []byte, annotations map[string]string) error {
	sum, err := base64.StdEncoding.DecodeString(annotations[signatureAnnotation])
	if err != nil {
		return err
	}
	return k.verify(payload, sum, annotations, newRecord(payload, sum, []byte(annotations[certificateAnnotation])).is)
}

// verify checks a signature with its certificate and its entry. records says whether the body of an entry
// is about this signature.
func (k *Keyless) verify(payload, sum []byte, annotations map[string]string, records func(body []byte) bool) error {
	leaf, err := parse(annotations[certificateAnnotation])
	if err != nil {
		return err
	}
	if !signed(leaf.PublicKey, payload, sum) {
		return errors.New("its key doesn't match the certificate")
	}
	var e entry
	if err := json.Unmarshal([]byte(annotations[entryAnnotation]), &e); err != nil {
		return errors.New("it has no entry of a transparency log")
	}
	if err := e.check(k.Root, records); err != nil {
		return err
	}
	// The certificate has expired soon after: it must have been valid when the log got the signature.
	_, err = leaf.Verify(x509.VerifyOptions{Roots: k.Root.roots, Intermediates: k.Root.intermediates, CurrentTime: time.Unix(e.Payload.Time, 0),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning}})
	if err != nil {
		return fmt.Errorf("the trusted root doesn't accept the certificate: %w", err)
	}
	return k.names(leaf)
}

// names checks that a certificate is for the identity and of the issuer.
func (k *Keyless) names(leaf *x509.Certificate) error {
	subjects := slices.Clone(leaf.EmailAddresses)
	for _, u := range leaf.URIs {
		subjects = append(subjects, u.String())
	}
	if issuer := issuerOf(leaf); issuer != k.Issuer {
		return fmt.Errorf("the identity token is from the issuer %q, not from %q", issuer, k.Issuer)
	}
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(k.Identity), `\*`, ".*") + "$")
	if !slices.ContainsFunc(subjects, pattern.MatchString) {
		return fmt.Errorf("the identity token is for %s, which doesn't match the identity %q", strings.Join(subjects, ", "), k.Identity)
	}
	return nil
}

// issuerOf reads Fulcio's extensions (github.com/sigstore/fulcio, docs/oid-info.md).
func issuerOf(leaf *x509.Certificate) string {
	old := ""
	for _, e := range leaf.Extensions {
		switch e.Id.String() {
		case "1.3.6.1.4.1.57264.1.8":
			text := ""
			if _, err := asn1.Unmarshal(e.Value, &text); err == nil {
				return text
			}
		case "1.3.6.1.4.1.57264.1.1":
			old = string(e.Value)
		}
	}
	return old
}

func parse(certificate string) (*x509.Certificate, error) {
	block, _ := pem.Decode([]byte(certificate))
	if block == nil {
		return nil, errors.New("there is no certificate")
	}
	return x509.ParseCertificate(block.Bytes)
}
