package plan

import "cmp"

// Guard judges a change once all changes are decided. So it may look at the others, and at facts that are too costly
// to read for every plan, such as the contents of a directory. It is a value and performs no I/O.
type Guard interface {
	// Effects may also Note something, or Refuse the change. It is called again once the facts that it has asked for
	// are read. If they can't be read, its last result counts as Assumed, and the plan notes the hosts that didn't
	// answer. If a loss is likely without them, it must return an effect that needs consent.
	Effects(q *Inquiry, lane string) []Effect
}

// Note adds a note to the change that is being judged.
func (q *Inquiry) Note(text string) { q.Notes = append(q.Notes, text) }

// Refuse rejects the change that is being judged, unless the refusal is nil. The first one counts.
func (q *Inquiry) Refuse(r *Refusal) { q.Refusal = cmp.Or(q.Refusal, r) }

// refuser is the guard of Resource.Refuse.
type refuser func(map[string]Facts) *Refusal

func (check refuser) Effects(q *Inquiry, _ string) []Effect {
	if q.Refusal == nil {
		q.Refuse(check(q.Known))
	}
	return nil
}
