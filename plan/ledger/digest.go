package ledger

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// Digest returns a keyed hash of a spec's desired state, secrets included; "" if it has none.
// It tells a changed declaration from drift on the lane. The key is the ledger's ID, so that
// nobody can look up a secret by its digest or find hosts with the same one.
func (l *Ledger) Digest(s plan.Spec) string {
	mac := hmac.New(sha256.New, []byte(l.ID))
	if d, ok := s.(plan.Digester); ok {
		own := d.Digest()
		if own == "" {
			return ""
		}
		mac.Write([]byte(own))
	} else {
		b, err := json.Marshal(s)
		if err != nil {
			return ""
		}
		mac.Write(b)
		// JSON has none of the secrets.
		secret.Each(s, func(t secret.Text) { fmt.Fprintf(mac, "\n%q", t.Reveal()) })
	}
	return half(mac)
}

// Keyed returns the keyed hash of the digest of a secret; "" for none.
func (l *Ledger) Keyed(digest string) string {
	if digest == "" {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(l.ID))
	mac.Write([]byte(digest))
	return half(mac)
}

// half is enough of a digest: every plan reads the ledgers.
func half(mac hash.Hash) string { return hex.EncodeToString(mac.Sum(nil))[:32] }
