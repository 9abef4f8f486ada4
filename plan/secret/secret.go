// Package secret gives secrets a type, so that they cannot be printed by
// accident, and removes their text from everything that is shown.
//
// It imports only package guess. A secret is held in a Text from the moment it is read. Reveal is the
// only way to get it out, and is called only where the secret is sent to the host it belongs
// to. Set collects the secrets of a run and redacts them.
package secret

import (
	"encoding/json"
	"fmt"
	"log/slog"
)

// Redacted stands wherever a secret would have been printed.
const Redacted = "(sensitive)"

// Text is a secret string. The zero Text is unset. It prints as Redacted in
// every verb, in JSON and in slog; it holds a pointer because fmt looks
// through unexported plain strings.
type Text struct{ p *string }

// New wraps s.
func New(s string) Text { return Text{p: &s} }

// IsSet reports whether there is a secret at all (it may be the empty string).
func (t Text) IsSet() bool { return t.p != nil }

// Reveal returns the secret itself; "" when unset.
func (t Text) Reveal() string {
	if t.p == nil {
		return ""
	}
	return *t.p
}

func (t Text) String() string { return Redacted }

// Format implements fmt.Formatter for every verb.
func (t Text) Format(f fmt.State, _ rune) { fmt.Fprint(f, Redacted) }

// MarshalJSON never shows the secret.
func (t Text) MarshalJSON() ([]byte, error) { return json.Marshal(Redacted) }

// LogValue never shows the secret.
func (t Text) LogValue() slog.Value { return slog.StringValue(Redacted) }
