package signature

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// An attestation is a signed statement about an image (in-toto), in an envelope (DSSE). Source: cosign,
// specs/ATTESTATION_SPEC.md.
const (
	// EnvelopeType is the media type of an attestation.
	EnvelopeType = "application/vnd.dsse.envelope.v1+json"
	// AttestationsType is that of the manifest which holds attestations.
	AttestationsType = "application/vnd.dev.cosign.artifact.att.v1+json"
	// PredicateAnnotation says what kind of document an attestation has.
	PredicateAnnotation = "predicateType"

	statementType = "application/vnd.in-toto+json"
)

type statement struct {
	Type      string          `json:"_type"`
	Kind      string          `json:"predicateType"`
	Subject   []subject       `json:"subject"`
	Predicate json.RawMessage `json:"predicate"`
}

type subject struct {
	Name   string            `json:"name"`
	Digest map[string]string `json:"digest"`
}

// Statement says that a JSON document of a kind is about an image of a repository.
func Statement(repository, digest, kind string, document []byte) ([]byte, error) {
	algorithm, sum, _ := strings.Cut(digest, ":")
	return json.Marshal(statement{"https://in-toto.io/Statement/v0.1", kind,
		[]subject{{repository, map[string]string{algorithm: sum}}}, document})
}

// States reports whether an envelope has a document of a kind about an image.
func States(sealed []byte, digest, kind string) bool {
	var s statement
	e, err := open(sealed)
	algorithm, sum, _ := strings.Cut(digest, ":")
	return err == nil && json.Unmarshal(e.Payload, &s) == nil && s.Kind == kind &&
		slices.ContainsFunc(s.Subject, func(s subject) bool { return s.Digest[algorithm] == sum })
}

type envelope struct {
	Type       string `json:"payloadType"`
	Payload    []byte `json:"payload"`
	Signatures []seal `json:"signatures"`
}

type seal struct {
	KeyID     string `json:"keyid"`
	Signature []byte `json:"sig"`
}

// encoded is what the signature of an envelope covers. Source: DSSE's protocol.md, "PAE".
func encoded(statement []byte) []byte {
	return fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(statementType), statementType, len(statement), statement)
}

func enclose(statement, signature []byte) ([]byte, error) {
	return json.Marshal(envelope{statementType, statement, []seal{{Signature: signature}}})
}

func open(sealed []byte) (e envelope, err error) {
	if err = json.Unmarshal(sealed, &e); err == nil && (e.Type != statementType || len(e.Signatures) != 1) {
		err = errors.New("it isn't a statement with one signature")
	}
	return e, err
}

func (k *Key) Attest(_ context.Context, _ func(string) string, statement []byte) ([]byte, map[string]string, error) {
	sum, err := sign(k.signer, encoded(statement))
	if err != nil {
		return nil, nil, err
	}
	sealed, err := enclose(statement, sum)
	return sealed, map[string]string{signatureAnnotation: ""}, err // cosign needs the annotation
}

func (k *Key) Attested(sealed []byte, _ map[string]string) bool {
	e, err := open(sealed)
	return err == nil && signed(k.signer.Public(), encoded(e.Payload), e.Signatures[0].Signature)
}

func (k *Keyless) Attest(ctx context.Context, env func(string) string, statement []byte) ([]byte, map[string]string, error) {
	sum, annotations, err := k.certified(ctx, env, encoded(statement))
	if err != nil {
		return nil, nil, err
	}
	sealed, err := enclose(statement, sum)
	if err != nil {
		return nil, nil, err
	}
	// The log checks the envelope, and only records its digest (Rekor's pkg/types/dsse).
	type object = map[string]any
	proposed := object{"envelope": string(sealed), "verifiers": [][]byte{[]byte(annotations[certificateAnnotation])}}
	annotations[signatureAnnotation] = ""
	annotations[entryAnnotation], err = k.log(ctx, object{"apiVersion": "0.0.1", "kind": "dsse", "spec": object{"proposedContent": proposed}})
	if err != nil {
		return nil, nil, err
	}
	if err := k.checkEnvelope(sealed, annotations); err != nil {
		return nil, nil, fmt.Errorf("the signature isn't valid: %w", err)
	}
	return sealed, annotations, nil
}

func (k *Keyless) Attested(sealed []byte, annotations map[string]string) bool {
	return k.checkEnvelope(sealed, annotations) == nil
}

func (k *Keyless) checkEnvelope(sealed []byte, annotations map[string]string) error {
	e, err := open(sealed)
	if err != nil {
		return err
	}
	return k.verify(encoded(e.Payload), e.Signatures[0].Signature, annotations, func(body []byte) bool {
		var have struct {
			Kind string
			Spec struct {
				EnvelopeHash struct{ Value string }
				Signatures   []struct {
					Signature string
					Verifier  []byte
				}
			}
		}
		sum := sha256.Sum256(sealed)
		if json.Unmarshal(body, &have) != nil || have.Kind != "dsse" || len(have.Spec.Signatures) != 1 {
			return false
		}
		logged := have.Spec.Signatures[0]
		return have.Spec.EnvelopeHash.Value == hex.EncodeToString(sum[:]) &&
			logged.Signature == base64.StdEncoding.EncodeToString(e.Signatures[0].Signature) &&
			samePEM(logged.Verifier, []byte(annotations[certificateAnnotation]))
	})
}
