package plan

import "slices"

// Consequences are what a change does beyond its deltas. The fields are those of Change.
type Consequences struct {
	Effects []Effect
	Guards  []Guard
	Ends    []End
	Notes   []string
	// Transition replaces an earlier one, unless it is nil.
	Transition any
}

// AddTo appends them to those of a change.
func (x Consequences) AddTo(c *Change) {
	all := Consequences{c.Effects, c.Guards, c.Ends, c.Notes, c.Transition}.And(x)
	c.Effects, c.Guards, c.Ends, c.Notes = all.Effects, all.Guards, all.Ends, all.Notes
	c.Transition = all.Transition
}

// And returns both, without changing either.
func (x Consequences) And(more Consequences) Consequences {
	x.Effects = slices.Concat(x.Effects, more.Effects)
	x.Guards = slices.Concat(x.Guards, more.Guards)
	x.Ends = slices.Concat(x.Ends, more.Ends)
	x.Notes = slices.Concat(x.Notes, more.Notes)
	if more.Transition != nil {
		x.Transition = more.Transition
	}
	return x
}
