package plan_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// A world of fake lanes: each holds named values; a thing says which value a
// name shall have, setting it is one operation.

type get struct{ name string }

func (g get) Key() string { return g.name }

type set struct {
	name, value string
	fail        bool
	heavy       bool
	joins       string // done in one go with others that have the same
}

func (s set) Describe() string { return "set " + s.name }

// Traits clear a value that is taken away; a name that ends with a slash stands for all below it, too.
func (s set) Traits() Traits {
	t := Traits{Heavy: s.heavy, Joint: s.joins}
	if s.value == "" {
		t.Clears, t.Below = strings.CutSuffix(s.name, "/")
	}
	return t
}

type thing struct {
	Name, Value string
	Risk        Level
	fail, heavy bool
	joins       string
	final       bool
	onTrigger   bool // changes whenever a trigger changes
	gate        bool
}

func (t thing) Queries() []Query { return []Query{get{t.Name}} }
func (t thing) Claim() Claim {
	if t.gate {
		return Claim{}
	}
	return Claim{Kind: "thing", ID: t.Name}
}
func (t thing) Diff(in Input) Change {
	if t.gate {
		if len(in.Changed) == 0 {
			return NoChange()
		}
		return Change{Action: Wait, Ops: []Operation{set{name: "gate:" + t.Name, value: "passed", fail: t.fail}}}
	}
	have, ok := in.Facts[t.Name].(string)
	c := Change{Action: Update, Final: t.final, Risk: Risk{Level: t.Risk}, Ops: []Operation{set{name: t.Name, value: t.Value, fail: t.fail, heavy: t.heavy, joins: t.joins}},
		Deltas: []Delta{{Field: "value", Before: have, After: t.Value}}}
	switch {
	case !ok:
		c.Action = Create
	case have != t.Value:
	case t.onTrigger && len(in.Changed) > 0:
		c.Why = []string{"trigger"}
	default:
		return NoChange()
	}
	return c
}

func (t thing) Note(Input) map[string]string { return nil }

// Return keeps how it reacts.
func (t thing) Return(p Snapshot) Spec {
	if p.Failure != nil { // no API keeps its versions
		return gone{}
	}
	if p.Objects[0].Was == "-" {
		return gone{Claim{Kind: "thing", ID: t.Name}}
	}
	t.Value, _, _ = strings.Cut(p.Objects[0].Was, " since ")
	t.fail = false
	return t
}

// gone removes a thing.
type gone struct{ claim Claim }

func (g gone) Queries() []Query { return []Query{get{g.claim.ID}} }
func (g gone) Claim() Claim     { return g.claim }
func (g gone) Diff(in Input) Change {
	if _, ok := in.Facts[g.claim.ID].(string); !ok {
		return NoChange()
	}
	if g.claim.Adopted {
		return Change{Action: Forget, Why: []string{"was there before"}}
	}
	return Change{Action: Delete, Ops: []Operation{set{name: g.claim.ID, value: ""}}}
}

type fakeLane struct {
	w    *fakeWorld
	name string
	mu   sync.Mutex
	vals map[string]string
	// ledger nil: none
	ledger  []byte
	others  []byte
	reads   int
	batches int
	held    *Holder
	// finishes is what the lane still does for a holder that is gone.
	finishes string
	// kept: there are backups of what was replaced.
	kept bool
	// started counts how often each service was set.
	started map[string]int
	// readOnly is why nothing can be changed there.
	readOnly string
}

type fakeWorld struct {
	mu    sync.Mutex
	lanes map[string]*fakeLane
	log   []string // operations in the order they were done, lane:name=value
	ops   int
	// dieAfter, when positive, makes every operation after that many fail as
	// if the whole run had been killed.
	dieAfter int
	joined   map[string]MemberRef
	down     map[string]bool
	// lose are lanes whose session is lost with the first step they are given.
	lose map[string]bool
	// then is called after each operation; nil for nothing.
	then func(l *fakeLane, done set)
}

func newWorld(names ...string) *fakeWorld {
	w := &fakeWorld{lanes: map[string]*fakeLane{}, joined: map[string]MemberRef{}, down: map[string]bool{}}
	for _, n := range names {
		w.lanes[n] = &fakeLane{w: w, name: n, vals: map[string]string{}, started: map[string]int{}}
	}
	return w
}

func (w *fakeWorld) Join(name string, ref MemberRef) { w.joined[name] = ref }

func (w *fakeWorld) Open(_ context.Context, name string) (Lane, error) {
	l, ok := w.lanes[name]
	if !ok || w.down[name] {
		return nil, &UnreachableError{Lane: name, Reason: "nothing answers at its address."}
	}
	return l, nil
}

func (l *fakeLane) Read(_ context.Context, qs []Query) (Reading, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads++
	f := Facts{}
	for _, q := range qs {
		if v, ok := l.vals[q.Key()]; ok {
			f[q.Key()], f["since "+q.Key()] = v, l.started[q.Key()]
		} else {
			f[q.Key()] = nil
		}
	}
	if l.ledger == nil {
		return Reading{Facts: f, Others: l.others, ReadOnly: l.readOnly}, nil
	}
	return Reading{Facts: f, Ledger: l.ledger}, nil
}

// States tells of the values that are set.
func (l *fakeLane) States(ops []Operation, facts Facts) []ReplacedObject {
	var out []ReplacedObject
	for _, o := range ops {
		if s := o.(set); !strings.HasPrefix(s.name, "gate:") {
			v, ok := facts[s.name].(string)
			if !ok {
				v = "-"
			} else if strings.HasPrefix(s.name, "svc") {
				v += fmt.Sprint(" since ", facts["since "+s.name])
			}
			out = append(out, ReplacedObject{Kind: "thing", ID: s.name, Was: v, Kept: true})
		}
	}
	return out
}

var errKilled = errors.New("killed")

func (l *fakeLane) Run(_ context.Context, b Batch, on func(Progress)) ([]Outcome, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.batches++
	if l.w.lose[l.name] && len(b.Steps) > 0 {
		return nil, errors.New("the connection was lost")
	}
	if !l.w.spend(fmt.Sprintf("%s:ledger", l.name), false) {
		return nil, errKilled
	}
	if b.Ledger != nil {
		l.ledger = b.Ledger
		if len(b.Ledger) == 0 {
			l.ledger = nil
		}
	}
	l.kept = l.kept && (b.Ledger == nil || len(b.Copies) > 0) || len(b.Steps) > 0
	out := make([]Outcome, len(b.Steps))
	for i, s := range b.Steps {
		out[i].Failed = -1
		for _, a := range s.After {
			if out[a].Err != nil || out[a].Skipped {
				out[i].Skipped = true
			}
		}
		if out[i].Skipped {
			continue
		}
		for n, o := range s.Ops {
			op := o.(set)
			on(Progress{Step: i, Op: n, Line: op.name})
			if op.fail {
				out[i].Failed, out[i].Err = n, errors.New("it would not")
				break
			}
			if !l.w.spend(fmt.Sprintf("%s:%s=%s", l.name, op.name, op.value), true) {
				return nil, errKilled
			}
			if op.value == "" {
				delete(l.vals, op.name)
			} else {
				l.vals[op.name] = op.value
				l.started[op.name]++
			}
			if l.w.then != nil {
				l.w.then(l, op)
			}
		}
	}
	return out, nil
}

// spend counts an operation and says whether the run is still alive.
func (w *fakeWorld) spend(what string, log bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ops++
	if w.dieAfter > 0 && w.ops > w.dieAfter {
		return false
	}
	if log {
		w.log = append(w.log, what)
	}
	return true
}

func (l *fakeLane) Lock(_ context.Context, h Holder, _ []Query) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held != nil {
		return &LockedError{Lane: l.name, Holder: *l.held, Beat: time.Second, Gone: l.finishes != "", Doing: l.finishes}
	}
	l.held = &h
	return nil
}

func (l *fakeLane) Unlock(context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = nil
	return nil
}

func (l *fakeLane) Close() error { return nil }

func desired(rs ...*Resource) *Desired {
	d := &Desired{Name: "test", Digest: "d", Resources: rs, Members: map[string]MemberRef{}, HostSource: map[string]diag.Range{},
		Orphan: func(c Claim) Spec { return gone{c} },
		Back: func(p Snapshot) Spec {
			t := p.Objects[0]
			if t.Was == "-" {
				return gone{Claim{Kind: "thing", ID: t.ID}}
			}
			return thing{Name: t.ID, Value: t.Was}
		}}
	for _, r := range rs {
		d.Members[r.Lane] = MemberRef{Address: r.Lane}
		r.In = append(r.In, string(r.Addr))
	}
	return d
}

func res(lane, name, value string, needs ...string) *Resource {
	return &Resource{Addr: Addr("thing." + name), Lane: lane, Spec: thing{Name: name, Value: value}, Needs: needs}
}
