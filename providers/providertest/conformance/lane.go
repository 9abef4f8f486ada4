package conformance

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// Hosts are lanes in memory, by name.
type Hosts map[string]*Host

var _ plan.Lanes = Hosts{}

func (hs Hosts) Open(_ context.Context, name string) (plan.Lane, error) {
	h := hs[name]
	if h == nil {
		return nil, &plan.UnreachableError{Lane: name, Reason: "there is no such host"}
	}
	return lane{h, hs}, nil
}

// Join implements plan.Lanes: all hosts of a scenario are known from the start.
func (hs Hosts) Join(string, plan.MemberRef) {}

type lane struct {
	h   *Host
	all Hosts
}

func (l lane) Read(_ context.Context, qs []plan.Query) (plan.Reading, error) {
	return plan.Reading{Facts: l.h.Answer(qs), Ledger: l.h.Ledger}, nil
}

func (l lane) Run(_ context.Context, b plan.Batch, _ func(plan.Progress)) ([]plan.Outcome, error) {
	if l.h.killAt == 0 {
		return nil, errKilled
	}
	if b.Ledger != nil {
		l.h.Ledger, l.h.untold = b.Ledger, map[string]string{}
		if len(b.Ledger) == 0 {
			l.h.forget()
		}
		l.h.dropCopies(b.Copies)
	}
	l.h.into = b.Into
	out := make([]plan.Outcome, len(b.Steps))
	for i, s := range b.Steps {
		out[i].Failed = -1
		for _, a := range s.After {
			out[i].Skipped = out[i].Skipped || out[a].Skipped || out[a].Failed >= 0
		}
		if out[i].Skipped {
			continue
		}
		for j, op := range s.Ops {
			var err error
			switch o := op.(type) {
			case steps.Relay:
				op = l.relayed(o)
			case steps.Borrower:
				op, err = l.lent(o)
			}
			if err == nil {
				l.h.mu.Lock()
				err = l.h.Do(op)
				l.h.mu.Unlock()
			}
			if errors.Is(err, errKilled) {
				return nil, err
			}
			if err != nil {
				out[i].Failed, out[i].Err = j, err
				break
			}
		}
	}
	return out, nil
}

// relayed turns a Relay into the operation that writes the file of another host.
func (l lane) relayed(r steps.Relay) plan.Operation {
	for _, name := range r.Lanes {
		n, ok := l.all[name].lends(r.From)
		if _, whole := l.all[name].lends(r.DigestPath()); ok && whole {
			return steps.WriteFile{Path: r.Path, Mode: r.Mode, Content: []byte(n.Content)}
		}
	}
	return r
}

// lends returns a file for another host, and whether it is a regular file.
func (h *Host) lends(p string) (Node, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.Files[p]
	return n, n.Kind == steps.Regular
}

// lent returns the operation with the files that it borrows from other hosts.
func (l lane) lent(o steps.Borrower) (plan.Operation, error) {
	var files []secret.Text
	for _, b := range o.Borrows() {
		n, ok := l.all[b.Lane].lends(b.Path)
		if !ok {
			return nil, fmt.Errorf("there is no file %s on %s", b.Path, b.Lane)
		}
		files = append(files, secret.New(n.Content))
	}
	return o.With(files)
}

// forget removes what clusterform keeps on the host about a configuration.
func (h *Host) forget() {
	h.Ledger = nil
	h.remove(steps.Remove{Path: stateDir, Recursive: true})
	h.remove(steps.Remove{Path: path.Dir(stateDir), OnlyEmpty: true})
}

// stateDir is that of a configuration with the name test.
const stateDir = "/var/lib/clusterform/test"

func (l lane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	return steps.States(ops, facts)
}

func (l lane) Lock(context.Context, plan.Holder, []plan.Query) error { return nil }

func (l lane) Unlock(context.Context) error { return nil }

func (l lane) Close() error { return nil }
