package steps

import (
	"cmp"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Call makes a change through an API. The lane answers Watch, shows the answers to Next, and does
// what Next returns, until the call is done or its time is over.
//
// Each request is built from the latest answers. So it can contain an id that didn't exist when the
// plan was made, and a request whose answer was lost is only repeated if it had no effect.
type Call struct {
	What  string // "set the weight of role prod to 2"
	Hint  string // shown after a timeout
	Watch []plan.Query
	Next  Next
	// Timeout starts again with each request that the API accepts. 0 means 1 min.
	Timeout time.Duration
	// Retry is the interval of turns with Stalled; 0 for none.
	Retry time.Duration
	// Mutex names what the call reads and writes as a whole, such as a schedule. Calls with the
	// same name run one after the other.
	Mutex string
	Merge Merge
	// Incidental: it only replaces tasks, which no rollback brings back.
	Incidental bool
	Checks     string // see plan.Traits
}

func (o Call) Describe() string    { return o.What }
func (o Call) Traits() plan.Traits { return plan.Traits{Incidental: o.Incidental, Checks: o.Checks} }

// Merge lets calls of one batch run at the same time. Their requests become one if they differ only
// in the items of a JSON list. The zero value merges nothing.
type Merge struct {
	Key   string // the same for all calls that may run together
	Limit int    // calls at a time
	// Watch replaces the Watch of each call: one query about all instead of one about each.
	Watch []plan.Query
}

// Next decides what a call does next. It is pure.
type Next func(plan.Facts, Turn) Move

// Turn says how far a call is.
type Turn struct {
	Sent int // how many of its requests the API has accepted
	// Stalled is set once per Retry while the call isn't done. Earlier has the answers of the
	// previous such turn, if there was one since the last accepted request.
	Stalled bool
	Earlier plan.Facts
	// Expired is set in one last turn after the timeout, whose answers may be missing. Done lets the
	// step succeed anyway, and Try can release what the failed call still blocks.
	Expired bool
}

// Move is the decision of one turn. The zero value waits.
type Move struct {
	Done   bool
	Settle time.Duration // how long Done must hold without a break
	State  string        // what the answers show: "2 of 3 healthy"
	Needs  string        // instead of State: what is missing before a request can be sent
	// Send is a request that the API must accept. A refusal fails the step, unless the next turn is
	// Done. If no leader takes the request or its answer is lost, the next turn decides again.
	Send *Ask
	// Try is a request whose answer doesn't matter, unless it has IfForbidden and is denied.
	Try *Ask
	// Fail ends the call at once: the answers show that waiting won't help, for this reason.
	Fail string
}

// Condition judges answers, and says what they show.
type Condition = func(plan.Facts) (ok bool, state string)

// Builder builds a request from answers, or says what is missing for it.
type Builder = func(plan.Facts) (q Ask, needs string)

// Always is the Builder of a request that depends on no answer.
func (q Ask) Always(plan.Facts) (Ask, string) { return q, "" }

// Ensure is the Next of most calls: it sends a request unless done holds already, and then waits for
// done. With Retry, it repeats the request.
func Ensure(done Condition, build Builder) Next {
	return func(f plan.Facts, t Turn) Move {
		if t.Expired {
			return Move{}
		}
		ok, state := done(f)
		if ok || t.Sent > 0 && !t.Stalled {
			return Move{Done: ok, State: state}
		}
		switch q, needs := build(f); {
		case needs != "":
			return Move{Needs: needs}
		case t.Sent > 0:
			return Move{State: state, Try: &q}
		default:
			return Move{State: state, Send: &q}
		}
	}
}

// Last describes what a call waits for.
func (m Move) Last() string { return cmp.Or(m.Needs, m.State) }

// Call returns the wait as a call that sends nothing.
func (o WaitFor) Call() Call {
	var first plan.Facts
	next := func(f plan.Facts, t Turn) Move {
		if t.Expired {
			return Move{Done: o.Anyway}
		}
		if first == nil {
			first = f
		}
		ok, state := o.Until(f)
		m := Move{Done: ok, State: state, Settle: o.Settle}
		if !ok && o.Fails != nil {
			m.Fail = o.Fails(first, f)
		}
		return m
	}
	return Call{What: o.What, Hint: o.Hint, Watch: o.Queries, Next: next, Timeout: cmp.Or(o.Timeout, 5*time.Minute)}
}
