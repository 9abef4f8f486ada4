package plan

import "encoding/json"

// Delta is one field that differs. Before and After are for people. Text asks for a unified diff instead of one line.
type Delta struct {
	Field   string  `json:"field"`
	Before  string  `json:"before"`
	After   string  `json:"after"`
	Secrecy Secrecy `json:"sensitive,omitzero"`
	Text    bool    `json:"text,omitempty"`
	// Effect: this isn't a difference but a consequence of the change, such as a restart.
	Effect bool `json:"-"`
	// Inherited: After isn't in the resource's own declaration but follows another block, so the difference is no
	// drift.
	Inherited bool `json:"-"`
	// Drift: the last apply left After there, so the difference is drift even if other fields were edited.
	Drift bool `json:"-"`
	// Uncounted: it follows from the rest of its change, and releases didn't show it. The digests of baselines
	// leave it out, so that these stay valid.
	Uncounted bool `json:"-"`
	// Action is Create or Delete if the field of a secret delta comes or goes; see Concealed.
	Action Action `json:"-"`
}

// Secrecy says how far the texts of a delta may be shown. Only those of a Public one are stored.
type Secrecy uint8

const (
	Public Secrecy = iota
	// Closed: they are from a file that not every user on the host may read. Whoever makes the plan sees them.
	Closed
	// Hidden: they have a credential, so nobody sees them. They still count in the digests of baselines.
	Hidden
	// Masked is Secret, with texts that lack their secrets, and that are shown like Closed ones.
	Masked
	// Secret: it has no texts.
	Secret
)

// If returns Public unless a condition holds.
func (s Secrecy) If(holds bool) Secrecy {
	if !holds {
		return Public
	}
	return s
}

// In JSON, a delta only tells whether it is secret.

func (s Secrecy) IsZero() bool                 { return s < Masked }
func (s Secrecy) MarshalJSON() ([]byte, error) { return json.Marshal(!s.IsZero()) }

func (s *Secrecy) UnmarshalJSON(text []byte) error {
	var secret bool
	err := json.Unmarshal(text, &secret)
	*s = Secret.If(secret)
	return err
}

// Secret reports whether the delta lacks the values of its field.
func (d Delta) Secret() bool { return d.Secrecy >= Masked }

// Concealed returns the delta as a secret one, which only tells whether its field comes or goes.
func (d Delta) Concealed() Delta {
	out := Delta{Field: d.Field, Secrecy: Secret}
	switch {
	case d.Text || d.Before == d.After:
	case d.Before == "":
		out.Action = Create
	case d.After == "":
		out.Action = Delete
	}
	return out
}

// Shown returns the delta as the person who makes the plan may see it.
func (d Delta) Shown() Delta {
	switch d.Secrecy {
	case Hidden:
		return d.Concealed()
	case Masked:
		d.Secrecy = Closed
	}
	return d
}

// Redacted returns the delta as it may be stored in files or given to other programs.
func (d Delta) Redacted() Delta {
	if d.Secrecy != Public {
		d.Before, d.After, d.Secrecy = "", "", Secret
	}
	return d
}
