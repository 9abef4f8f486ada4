package plan

import "slices"

// Consequences are what a change does beyond its deltas. The fields are those of Change.
type Consequences struct {
	Effects []Effect
	Finders []EffectFinder
	Ends    []End
	Notes   []string
	// Transition replaces an earlier one, unless it is nil.
	Transition any
}

// AddTo appends them to those of a change.
func (x Consequences) AddTo(c *Change) {
	all := Consequences{c.Effects, c.Finders, c.Ends, c.Notes, c.Transition}.And(x)
	c.Effects, c.Finders, c.Ends, c.Notes = all.Effects, all.Finders, all.Ends, all.Notes
	c.Transition = all.Transition
}

// And returns both, without changing either.
func (x Consequences) And(more Consequences) Consequences {
	x.Effects = slices.Concat(x.Effects, more.Effects)
	x.Finders = slices.Concat(x.Finders, more.Finders)
	x.Ends = slices.Concat(x.Ends, more.Ends)
	x.Notes = slices.Concat(x.Notes, more.Notes)
	if more.Transition != nil {
		x.Transition = more.Transition
	}
	return x
}
