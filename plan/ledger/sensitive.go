package ledger

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// A run knows only the secrets of the present configuration. The ledger remembers which fields of an object had
// others, so that plans can hide what they find there.

// Fields are names of fields that were sensitive when they were written.
type Fields []string

// everyField stands for all fields of an object.
const everyField = "*"

// Has reports whether a delta's field is among them. A name also covers the field at the end of a longer path: a
// variable in env, or the file of a flag in its directory.
func (fs Fields) Has(field string) bool {
	return slices.ContainsFunc(fs, func(name string) bool {
		path, ends := strings.CutSuffix(field, name)
		return name == everyField || ends && (path == "" || strings.ContainsAny(path[len(path)-1:], "./"))
	})
}

// Sensitive returns the sensitive fields of an entry, which may be nil. They include its path, because a rollback
// names the content of a file by that.
func Sensitive(e *plan.Entry) Fields {
	if e == nil {
		return nil
	}
	fields := slices.Concat(e.Sensitive, claimed(e.Claim))
	if len(fields) > 0 && strings.HasPrefix(e.ID, "/") {
		fields = append(fields, e.ID)
	}
	return fields
}

// claimed returns the sensitive fields that a claim shows. Nothing else is known of an object that was adopted
// unchanged, or whose entry was written by a release without Entry.Sensitive.
func claimed(c plan.Claim) Fields {
	switch names := c.Data["sensitive"]; {
	case names == "true": // an object of a manifest
		return Fields{everyField}
	case names != "": // the variables of an app or a job
		return strings.Fields(names)
	case c.Kind == "file" && c.Data["sha256"] == "":
		return Fields{"content", "source"}
	}
	return nil
}

// SensitiveAfter returns Entry.Sensitive for an object after a change. Until the change is complete, a field may
// still have its old value.
func SensitiveAfter(old plan.Entry, c plan.Change, complete bool) Fields {
	fields, known := slices.Clone(old.Sensitive), claimed(old.Claim)
	for _, d := range c.Deltas {
		// A delta is also secret if only its old value is. For the fields that claims show, the new claim decides.
		if inClaim := known.Has(d.Field); d.Secret() && !inClaim || inClaim && !complete {
			fields = append(fields, d.Field)
		} else if complete {
			fields = slices.DeleteFunc(fields, func(name string) bool { return name == d.Field })
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

// SensitiveBefore returns the fields that were sensitive at an address before the rollout, or before a part of it.
func (r *Rollout) SensitiveBefore(addr string) (fields Fields) {
	if r == nil {
		return nil
	}
	for _, past := range []plan.Snapshot{r.Changed[addr], r.Working[addr]} {
		fields = slices.Concat(fields, past.Sensitive, Sensitive(past.Entry))
	}
	return fields
}
