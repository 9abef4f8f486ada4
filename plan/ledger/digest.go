package ledger

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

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
		eachSecret(reflect.ValueOf(s), func(t secret.Text) { fmt.Fprintf(mac, "\n%q", t.Reveal()) })
	}
	// Every plan reads the ledgers, and half a digest is enough.
	return hex.EncodeToString(mac.Sum(nil))[:32]
}

// eachSecret calls f for the secrets in a value's JSON fields, in a fixed order.
func eachSecret(v reflect.Value, f func(secret.Text)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			eachSecret(v.Elem(), f)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			eachSecret(v.Index(i), f)
		}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, k := range keys {
			eachSecret(v.MapIndex(k), f)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[secret.Text]() {
			f(v.Interface().(secret.Text))
			return
		}
		for i := range v.NumField() {
			if t := v.Type().Field(i); (t.IsExported() || t.Anonymous) && t.Tag.Get("json") != "-" {
				eachSecret(v.Field(i), f)
			}
		}
	}
}
