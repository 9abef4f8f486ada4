package steps

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// reader collects queries, groups those that one process can answer, and takes
// the answers apart again.
type reader struct {
	ledger string
	seen   map[string]bool
	asked  []plan.Query
	err    error        // of a query that cannot be asked
	found  *DigestCache // is told digests; may be nil

	msg    Message
	decode []func(Result, *plan.Reading) error // per item
}

func (r *reader) ask(q plan.Query) {
	if r.seen[q.Key()] {
		return
	}
	r.seen[q.Key()] = true
	switch q.(type) {
	case File, Listing, Package, Service, Process, User, Group, Sysctl, Output, Login, System, Clock,
		Search, Casualties:
		r.asked = append(r.asked, q)
	default:
		r.err = fmt.Errorf("%T (%s) isn't a query for a host", q, q.Key())
	}
}

// asked are the queries of one type, in the order they were asked.
func asked[Q plan.Query](r *reader) []Q {
	var out []Q
	for _, q := range r.asked {
		if q, ok := q.(Q); ok {
			out = append(out, q)
		}
	}
	return out
}

// compile renders what was asked. The order of items is fixed, the cheap ones
// first, so that a message is the same for the same questions.
func (r *reader) compile() {
	r.compileLedger()
	r.compileClock()
	r.compileFiles()
	r.compileLists()
	r.compileSysctls()
	r.compileUsers()
	r.compileLogin()
	r.compileSystem()
	r.compileServices()
	r.compilePackages()
	r.compileContents()
	r.compileSearches()
	r.compileCasualties()
	r.compileOutputs()
}

// add appends an item and what its answer means.
func (r *reader) add(name, script string, decode func(Result, *plan.Reading) error) {
	r.msg.Items = append(r.msg.Items, Item{Name: name, Script: script, Step: -1, Op: -1})
	r.decode = append(r.decode, decode)
}

// addHere appends an item that needs no shell of its own (Item.Here).
func (r *reader) addHere(name, script string, decode func(Result, *plan.Reading) error) {
	r.add(name, script, decode)
	r.msg.Items[len(r.msg.Items)-1].Here = true
}

func (r *reader) read(rs []Result) (plan.Reading, error) {
	if r.err != nil {
		return plan.Reading{}, r.err
	}
	if len(rs) != len(r.decode) {
		return plan.Reading{}, fmt.Errorf("%d answers to %d questions", len(rs), len(r.decode))
	}
	out := plan.Reading{Facts: plan.Facts{}}
	for i, res := range rs {
		name := r.msg.Items[i].Name
		if res.Status == Unfinished {
			return plan.Reading{}, fmt.Errorf("reading %s: the answer is incomplete", name)
		}
		if err := r.decode[i](res, &out); err != nil {
			return plan.Reading{}, fmt.Errorf("reading %s: %w", name, err)
		}
	}
	return out, nil
}

// otherLedger precedes each ledger of another configuration. No JSON text contains it.
var otherLedger = []byte("\n#other\n")

// compileLedger reads the ledgers: status 3 says that this configuration has none.
func (r *reader) compileLedger() {
	if r.ledger == "" {
		return
	}
	r.addHere("the ledger", "cf_ledger "+word(r.ledger), func(res Result, out *plan.Reading) error {
		own, others, _ := bytes.Cut(res.Stdout, otherLedger)
		out.Others = bytes.ReplaceAll(others, otherLedger, nil)
		switch res.Status {
		case 0:
			out.Ledger, out.LedgerAt = append([]byte{}, own...), r.ledger
		case 3:
		case 4:
			return fmt.Errorf("%s. Set sudo = true for this host, or log in as root", reason(res))
		default:
			return fmt.Errorf("%s", reason(res))
		}
		if dir := strings.TrimSpace(string(res.Stderr)); dir != "" {
			out.ReadOnly = fmt.Sprintf("The login user can't write to %s. Set sudo = true for this host, or log in as root.", dir)
		}
		return nil
	})
}
