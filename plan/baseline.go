package plan

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/secret"
)

// Baseline lists, by resource key, the differences between hosts and their configuration that
// existed before clusterform managed them. Plans leave them alone until the host or its
// declaration changes, so that a cluster can be taken over without restarting a daemon.
type Baseline map[string]Difference

// BaselineFormat stands under the key "format" in the file of a baseline. A file without that key has format 1.
const BaselineFormat = 1

// UnmarshalJSON reads the file of a baseline.
func (b *Baseline) UnmarshalJSON(text []byte) error {
	var head struct{ Format int }
	var lines map[string]json.RawMessage
	if err := cmp.Or(json.Unmarshal(text, &lines), json.Unmarshal(text, &head)); err != nil {
		return err
	}
	if head.Format > BaselineFormat {
		return fmt.Errorf("it has format %d, and needs a newer clusterform", head.Format)
	}
	delete(lines, "format")
	*b = Baseline{}
	for key, line := range lines {
		var d Difference
		if err := json.Unmarshal(line, &d); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		(*b)[key] = d
	}
	return nil
}

// Difference is what a resource would change.
type Difference struct {
	Fields []string `json:"fields"` // for people
	Digest string   `json:"digest"`
	// Secret says that the digest covers secrets. It is valid only with a Resource.BaselineKey.
	Secret bool `json:"secret,omitempty"`
}

// DifferenceOf describes a change so that a later plan can recognize it; ok is false for a
// change that a baseline can't cover. An unsafe change can be covered: it does no harm while
// nobody makes it. A change that only has effects, such as an owed restart, can't: it isn't a
// difference.
func (r *Resource) DifferenceOf(c Change) (Difference, bool) {
	if !c.IsChange() || c.Refusal != nil && !c.Unsafe() {
		return Difference{}, false
	}
	var d Difference
	said := []string{string(c.Action)}
	for _, x := range c.Deltas {
		switch {
		case x.Uncounted:
		case x.Secret():
			d.Fields, said, d.Secret = append(d.Fields, x.Field), append(said, x.Field), true
		case !x.Effect:
			d.Fields, said = append(d.Fields, x.Field), append(said, x.Field, x.Before, x.After)
		}
	}
	text, err := json.Marshal(said)
	if err != nil {
		panic("plan: texts cannot be marshalled: " + err.Error())
	}
	if d.Secret {
		text = append(text, r.secretsDigest()...)
	}
	d.Digest = Hash(text)[:32]
	return d, len(d.Fields) > 0
}

// secretsDigest changes with the declared secrets, which deltas don't show. Baselines are kept in
// version control, so it has a key: nobody can use it to test a guess.
func (r *Resource) secretsDigest() string {
	if !r.BaselineKey.IsSet() {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(r.BaselineKey.Reveal()))
	if d, ok := r.Spec.(Digester); ok {
		fmt.Fprintln(mac, d.Digest())
	}
	secret.Each(r.Spec, func(t secret.Text) { fmt.Fprintf(mac, "%q\n", t.Reveal()) })
	return hex.EncodeToString(mac.Sum(nil))
}

// Revised is a spec that earlier releases of clusterform compared in another way. AsReleased finds the
// differences that their baselines have.
type Revised interface{ AsReleased() Spec }

// baselined returns the change of a resource, or none if the baseline covers the difference.
// Reactions to other changes are never left alone, and neither is a process that hangs, or anything that an apply has
// begun to change.
func (r *Resource) baselined(in Input) Change {
	c := r.Spec.Diff(in)
	if r.Baseline == "" || len(in.Changed) > 0 || in.Hung != "" || in.Owned != nil && !in.Owned.Adopted {
		return c
	}
	if c.Blind && in.Found { // its operations would also remove the differences that the baseline covers
		return Change{Action: None, Left: true, Blind: true,
			Notes: []string{"its platform doesn't answer, so the next plan compares it"}}
	}
	unowned := in // as when the baseline was made
	unowned.Owned = nil
	released, revised := r.Spec.(Revised)
	if r.covers(c) || in.Found && r.covers(r.Spec.Diff(unowned)) ||
		revised && c.IsChange() && r.covers(released.AsReleased().Diff(unowned)) {
		return Change{Action: None, Left: true}
	}
	return c
}

// covers reports whether the baseline has the difference of a change. The state of the cluster may decide whether the
// same difference takes an update or a replacement.
func (r *Resource) covers(c Change) bool {
	actions := []Action{c.Action}
	if c.Action == Update || c.Action == Replace {
		actions = []Action{Update, Replace}
	}
	return slices.ContainsFunc(actions, func(a Action) bool {
		c.Action = a
		d, ok := r.DifferenceOf(c)
		return ok && d.Digest == r.Baseline && (!d.Secret || r.BaselineKey.IsSet())
	})
}
