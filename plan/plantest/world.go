package plantest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// FakeLane is a host in memory.
type FakeLane struct {
	World  *FakeWorld
	Name   string
	Mutex  sync.Mutex
	Values map[string]string
	// Ledger nil: none
	Ledger  []byte
	Others  []byte
	Reads   int
	Batches int
	Held    *plan.Holder
	// Finishes is what the lane still does for a holder that is gone.
	Finishes string
	// Kept: there are backups of what was replaced.
	Kept bool
	// Started counts how often each service was set.
	Started map[string]int
	// ReadOnly is why nothing can be changed there.
	ReadOnly string
}

// FakeWorld has the lanes of a test, and records what is done to them.
type FakeWorld struct {
	mu    sync.Mutex
	Lanes map[string]*FakeLane
	Log   []string // operations in the order they were done, lane:name=value
	Ops   int
	// DieAfter, when positive, makes every operation after that many fail as
	// if the whole run had been killed.
	DieAfter int
	Joined   map[string]plan.MemberRef
	Down     map[string]bool
	// Lose are lanes whose session is lost with the first step they are given.
	Lose map[string]bool
	// Then is called after each operation; nil for nothing.
	Then func(l *FakeLane, done Set)
}

// NewWorld returns a world with empty lanes of these names.
func NewWorld(names ...string) *FakeWorld {
	w := &FakeWorld{Lanes: map[string]*FakeLane{}, Joined: map[string]plan.MemberRef{}, Down: map[string]bool{}}
	for _, n := range names {
		w.Lanes[n] = &FakeLane{World: w, Name: n, Values: map[string]string{}, Started: map[string]int{}}
	}
	return w
}

func (w *FakeWorld) Join(name string, ref plan.MemberRef) { w.Joined[name] = ref }

func (w *FakeWorld) Open(_ context.Context, name string) (plan.Lane, error) {
	l, ok := w.Lanes[name]
	if !ok || w.Down[name] {
		return nil, &plan.UnreachableError{Lane: name, Reason: "nothing answers at its address."}
	}
	return l, nil
}

func (l *FakeLane) Read(_ context.Context, qs []plan.Query) (plan.Reading, error) {
	l.Mutex.Lock()
	defer l.Mutex.Unlock()
	l.Reads++
	f := plan.Facts{}
	for _, q := range qs {
		if v, ok := l.Values[q.Key()]; ok {
			f[q.Key()], f["since "+q.Key()] = v, l.Started[q.Key()]
		} else {
			f[q.Key()] = nil
		}
	}
	if l.Ledger == nil {
		return plan.Reading{Facts: f, Others: l.Others, ReadOnly: l.ReadOnly}, nil
	}
	return plan.Reading{Facts: f, Ledger: l.Ledger, Others: l.Others}, nil
}

// States tells of the values that are set.
func (l *FakeLane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	var out []plan.ReplacedObject
	for _, o := range ops {
		if s := o.(Set); !strings.HasPrefix(s.Name, "gate:") {
			v, ok := facts[s.Name].(string)
			if !ok {
				v = "-"
			} else if strings.HasPrefix(s.Name, "svc") {
				v += fmt.Sprint(" since ", facts["since "+s.Name])
			}
			out = append(out, plan.ReplacedObject{Kind: "thing", ID: s.Name, Was: v, Kept: true})
		}
	}
	return out
}

var errKilled = errors.New("killed")

func (l *FakeLane) Run(_ context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	l.Mutex.Lock()
	defer l.Mutex.Unlock()
	l.Batches++
	if l.World.Lose[l.Name] && len(b.Steps) > 0 {
		return nil, errors.New("the connection was lost")
	}
	if !l.World.spend(fmt.Sprintf("%s:ledger", l.Name), false) {
		return nil, errKilled
	}
	if b.Ledger != nil {
		l.Ledger = b.Ledger
		if len(b.Ledger) == 0 {
			l.Ledger = nil
		}
	}
	l.Kept = l.Kept && (b.Ledger == nil || len(b.Copies) > 0) || len(b.Steps) > 0
	out := make([]plan.Outcome, len(b.Steps))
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
			op := o.(Set)
			on(plan.Progress{Step: i, Op: n, Line: op.Name})
			if op.fail {
				out[i].Failed, out[i].Err = n, errors.New("it would not")
				break
			}
			if !l.World.spend(fmt.Sprintf("%s:%s=%s", l.Name, op.Name, op.Value), true) {
				return nil, errKilled
			}
			if op.Value == "" {
				delete(l.Values, op.Name)
			} else {
				l.Values[op.Name] = op.Value
				l.Started[op.Name]++
			}
			if l.World.Then != nil {
				l.World.Then(l, op)
			}
		}
	}
	return out, nil
}

// spend counts an operation and says whether the run is still alive.
func (w *FakeWorld) spend(what string, log bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.Ops++
	if w.DieAfter > 0 && w.Ops > w.DieAfter {
		return false
	}
	if log {
		w.Log = append(w.Log, what)
	}
	return true
}

func (l *FakeLane) Lock(_ context.Context, h plan.Holder, _ []plan.Query) error {
	l.Mutex.Lock()
	defer l.Mutex.Unlock()
	if l.Held != nil {
		return &plan.LockedError{Lane: l.Name, Holder: *l.Held, Beat: time.Second,
			Gone: l.Finishes != "", Doing: l.Finishes}
	}
	l.Held = &h
	return nil
}

func (l *FakeLane) Unlock(context.Context) error {
	l.Mutex.Lock()
	defer l.Mutex.Unlock()
	l.Held = nil
	return nil
}

func (l *FakeLane) Close() error { return nil }
