package plan

import (
	"slices"
	"strings"
)

// Ignores reports whether ignore_changes leaves a field to others: its differences don't count,
// and changes of other fields keep its value on the lane. Something that is newly made still
// gets everything that is declared.
func (in Input) Ignores(field string) bool { return slices.Contains(in.Ignored, field) }

// Made reports whether an apply has brought the object to its declared state. If it is missing now,
// somebody removed it since.
func (in Input) Made() bool { return in.Owned != nil && !in.Interrupted && !in.Found }

// Verified returns the change that is left after the resource was applied. What its declaration leaves open, such as
// the owner of a file that existed, may be anything.
func (r *Resource) Verified(f Facts) Change {
	claim := r.Spec.Claim()
	claim.Existed = true
	return r.Compare(Input{Facts: f, Owned: &claim})
}

// Compare returns the change that the resource's spec decides on, without ignored fields. A change
// that would overwrite an ignored field is refused, because it would lose what others wrote.
func (r *Resource) Compare(in Input) Change {
	in.Ignored = r.IgnoreChanges
	c := r.baselined(in)
	if r.Weigh != nil && len(c.Ops) > 0 && c.Refusal == nil {
		r.Weigh(&c, in)
	}
	if r.Verify != nil && len(c.Ops) > 0 {
		c.Ops = slices.Concat(c.Ops, r.Verify(in))
	}
	if len(in.Ignored) == 0 || c.Action != Update {
		return c
	}
	var rest, left []Delta
	for _, d := range c.Deltas {
		if slices.ContainsFunc(in.Ignored, func(f string) bool { return d.Field == f || strings.HasPrefix(d.Field, f+".") }) {
			left = append(left, d)
		} else {
			rest = append(rest, d)
		}
	}
	switch {
	case len(left) == 0:
	case len(rest) == 0:
		return Change{Action: None, Notes: c.Notes}
	case c.Refusal == nil:
		c.Refusal = Unsafef("ignore_changes leaves %s to others, but changing %s would overwrite it. Remove it from ignore_changes, or make the other change by hand.", fieldsOf(left), fieldsOf(rest))
	}
	return c
}

func fieldsOf(ds []Delta) string {
	names := make([]string, len(ds))
	for i, d := range ds {
		names[i] = d.Field
	}
	return strings.Join(names, ", ")
}
