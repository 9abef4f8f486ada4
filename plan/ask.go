package plan

import "errors"

// A pure function has one way to get a fact that nobody has read yet: it asks for it, with Input.Ask or Inquiry.Ask.
// That records the query as missing. fleet.Inquire reads what is missing, drops the result, and calls it again.
// A lane may stay silent, so the result without the answer must be the safe one.

// Missing has queries without an answer, by lane.
type Missing map[string][]Query

// Add records queries, also if they have an answer that is of no use any more. A nil Missing drops them.
func (m Missing) Add(lane string, qs ...Query) {
	if m != nil && len(qs) > 0 {
		m[lane] = append(m[lane], qs...)
	}
}

// Lacks returns the queries that have no answer.
func (f Facts) Lacks(qs ...Query) (missing []Query) {
	for _, q := range qs {
		if _, known := f[q.Key()]; !known {
			missing = append(missing, q)
		}
	}
	return missing
}

// Ask answers queries on one lane. Code that takes one serves pure functions as well as commands.
type Ask = func(...Query) (Facts, error)

// Ask fails if one of the queries has no answer.
func (f Facts) Ask(qs ...Query) (Facts, error) {
	if f.Lacks(qs...) != nil {
		return f, errors.New("the platform wasn't asked")
	}
	return f, nil
}

// QueriesOf returns the queries of a function that asks once.
func QueriesOf[T any](asks func(Ask) (T, error)) []Query {
	in := Input{Missing: Missing{}}
	_, _ = asks(in.Asker("")) // it fails, because there are no answers
	return in.Missing[""]
}

// Ask returns the facts of a lane, and whether they answer the queries. It records the others as missing.
func (in Input) Ask(lane string, qs ...Query) (Facts, bool) {
	f := in.Facts
	if lane != in.Lane || f == nil {
		f = in.Lanes[lane]
	}
	missing := f.Lacks(qs...)
	in.Missing.Add(lane, missing...)
	return f, missing == nil
}

// Asker returns Ask for one lane.
func (in Input) Asker(lane string) Ask {
	return func(qs ...Query) (Facts, error) {
		f, _ := in.Ask(lane, qs...)
		return f.Ask(qs...)
	}
}

// On returns the input of a function about another lane.
func (in Input) On(lane string) Input {
	f, _ := in.Ask(lane)
	return Input{Lane: lane, Facts: f, Lanes: in.Lanes, Missing: in.Missing}
}
