package ledger

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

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
	// Every plan reads the ledgers, and half a digest is enough.
	return hex.EncodeToString(mac.Sum(nil))[:32]
}
