package ledger

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// UnknownDigest replaces the digests that another release made: they cover Go structs, which are no stored format.
const UnknownDigest = "unknown"

// Digest returns a keyed hash of a spec's Declaration; "" if it has none.
// It tells a changed declaration from drift on the lane. The key is the ledger's ID, so that
// nobody can look up a secret by its digest or find hosts with the same one.
func (l *Ledger) Digest(s plan.Spec) string { return l.Keyed(Declaration(s)) }

// positionless leaves out source positions, which move with each comment.
var positionless = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.WithMarshalers(
	json.MarshalToFunc(func(e *jsontext.Encoder, _ diag.Range) error { return e.WriteToken(jsontext.Null) })))

// Declaration returns a spec's desired state as a text, secrets included; "" if it has none.
func Declaration(s plan.Spec) string {
	if d, ok := s.(plan.Digester); ok {
		return d.Digest()
	}
	var text strings.Builder
	if err := json.MarshalWrite(&text, s, positionless); err != nil {
		return ""
	}
	secret.Each(s, func(t secret.Text) { fmt.Fprintf(&text, "\n%q", t.Reveal()) }) // JSON has none of them
	return text.String()
}

// Keyed returns the keyed hash of a text that may tell of a secret; "" for none.
func (l *Ledger) Keyed(text string) string {
	if text == "" {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(l.ID))
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil))[:32] // half is enough, and every plan reads the ledgers
}
