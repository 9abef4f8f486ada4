package signature

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
)

// entry is what a log answers about a signature, as cosign keeps it in an annotation.
type entry struct {
	// Promise is the log's signature of Payload: the log has, or will soon have, the entry.
	Promise []byte `json:"SignedEntryTimestamp"`
	Payload logged
}

// logged is an entry of a log. The log signs its JSON with sorted keys, so that the order of
// the fields matters.
type logged struct {
	Body  string `json:"body"` // base64 of a record
	Time  int64  `json:"integratedTime"`
	LogID string `json:"logID"`
	Index int64  `json:"logIndex"`
}

// record is Rekor's "hashedrekord" (github.com/sigstore/rekor, pkg/types/hashedrekord).
type record struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Spec       struct {
		Data struct {
			Hash struct {
				Algorithm string `json:"algorithm"`
				Value     string `json:"value"`
			} `json:"hash"`
		} `json:"data"`
		Signature struct {
			Content   []byte `json:"content"`
			PublicKey struct {
				Content []byte `json:"content"` // PEM
			} `json:"publicKey"`
		} `json:"signature"`
	} `json:"spec"`
}

func newRecord(payload, signature, certificate []byte) record {
	r := record{APIVersion: "0.0.1", Kind: "hashedrekord"}
	sum := sha256.Sum256(payload)
	r.Spec.Data.Hash.Algorithm, r.Spec.Data.Hash.Value = "sha256", hex.EncodeToString(sum[:])
	r.Spec.Signature.Content, r.Spec.Signature.PublicKey.Content = signature, certificate
	return r
}

// check finds out whether one of the logs has recorded this signature.
func (e entry) check(root *Root, records func(body []byte) bool) error {
	key, known := root.logs[e.Payload.LogID]
	if !known {
		return fmt.Errorf("the transparency log %.12s… isn't in the trusted root", e.Payload.LogID)
	}
	text, err := json.Marshal(e.Payload)
	if err != nil {
		return err
	}
	if !signed(key, text, e.Promise) {
		return errors.New("the entry isn't signed by the transparency log")
	}
	body, err := base64.StdEncoding.DecodeString(e.Payload.Body)
	if err != nil {
		return err
	}
	if !records(body) {
		return errors.New("the entry of the transparency log is about another signature")
	}
	return nil
}

// is reports whether the body of an entry is this record.
func (r record) is(body []byte) bool {
	var have record
	return json.Unmarshal(body, &have) == nil && have.Kind == r.Kind && have.Spec.Data == r.Spec.Data &&
		bytes.Equal(have.Spec.Signature.Content, r.Spec.Signature.Content) &&
		samePEM(have.Spec.Signature.PublicKey.Content, r.Spec.Signature.PublicKey.Content)
}

func samePEM(one, other []byte) bool {
	a, _ := pem.Decode(one)
	b, _ := pem.Decode(other)
	return a != nil && b != nil && bytes.Equal(a.Bytes, b.Bytes)
}
