// Package simulated is a cluster in memory for tests. Each host has one daemon, and the package of
// a system brings a model of what the daemons do together. The real engine plans and applies with
// the provider's real groups, so tests can kill a run or lose a host at any operation.
//
// It is for tests alone. It must import nothing of the project but plan and its
// leaves. Start reading at System, then Trial (trial.go).
package simulated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
)

// System models the daemons of all hosts together. Methods that return a text say which promise
// was broken, "" for none.
type System interface {
	Clone() System
	// Start starts the daemon of a host with a configuration, and Stop stops it. Lost also ends
	// it, unexpectedly, because the host is lost. surprised says that another host was lost
	// when the work on this one had already begun.
	Start(host, config string) string
	Stop(host string, surprised bool) string
	Lost(host string) string
	// Without says that the service may be interrupted from now on, because runs continue
	// without an unreachable host. Data must still not be lost.
	Without()
	// Well is what the gate of a host waits for. Done says what is wrong when all
	// work was done and all are well.
	Well(host string) bool
	Done() string
	// Answer is the fact that a query of the provider's own would find; nil when
	// the system does not know the query.
	Answer(host string, q plan.Query) any
}

// Filed is a system that learns of configurations when they are written, before a daemon starts
// with them. An empty configuration means that it was removed.
type Filed interface {
	Configured(host, config string)
}

// host is the state of a host: its disk, its daemon, and whether it is lost.
type host struct {
	installed bool
	config    string
	enabled   bool // its daemon starts with it
	running   string
	ledger    []byte
	held      bool
	lost      bool
}

// Hosts are the lanes.
type Hosts struct {
	Sys System
	// Ops counts operations, Log names them.
	Ops int
	Log []string
	// Broken is the first promise that was broken, with what was done until then.
	Broken string

	mu     sync.Mutex
	by     map[string]*host
	dieAt  int // the run dies instead of this operation; 0 for never
	loseAt int // the host named lose is lost before this operation
	lose   string
	active map[string]bool // hosts with work in progress
	begun  map[string]bool // those hosts at the moment when one was lost
	// unseen says that a host was lost and the run hasn't noticed yet. One more step that it
	// decided on before may still begin.
	unseen bool
}

var _ plan.Lanes = (*Hosts)(nil)

// NewHosts are hosts without anything.
func NewHosts(sys System, names ...string) *Hosts {
	h := &Hosts{Sys: sys, by: map[string]*host{}, active: map[string]bool{}}
	for _, n := range names {
		h.by[n] = &host{}
	}
	return h
}

// Clone is a copy that shares nothing.
func (h *Hosts) Clone(names ...string) *Hosts {
	out := NewHosts(h.Sys.Clone(), names...)
	for n, x := range h.by {
		y := *x
		out.by[n] = &y
	}
	return out
}

// Names are the hosts, sorted.
func (h *Hosts) Names() []string { return slices.Sorted(maps.Keys(h.by)) }

func (h *Hosts) Open(_ context.Context, name string) (plan.Lane, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	x := h.by[name]
	if x == nil || x.lost {
		return nil, gone(name)
	}
	return &lane{h: h, x: x, name: name}, nil
}

func (h *Hosts) Join(string, plan.MemberRef) {}

func gone(name string) error {
	return &plan.UnreachableError{Lane: name, Reason: "nothing answers at its address."}
}

// back brings a lost host back, with what is on its disk.
func (h *Hosts) back(name string) {
	x := h.by[name]
	x.lost = false
	if x.enabled {
		x.running = x.config
		h.broken(h.Sys.Start(name, x.config))
	}
}

// unlock drops the locks of a run that died.
func (h *Hosts) unlock() {
	h.dieAt, h.loseAt, h.begun, h.unseen = 0, 0, nil, false
	for _, x := range h.by {
		x.held = false
	}
}

func (h *Hosts) broken(text string) {
	if text != "" && h.Broken == "" {
		h.Broken = text + "\n  after " + strings.Join(h.Log, ", ")
	}
}

// event notes who is handed work.
func (h *Hosts) event(e plan.Event) {
	if e.Type == plan.ApplyStart {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.active[e.Lane] = true
		if h.unseen {
			h.begun[e.Lane] = true
		}
	}
}

func (h *Hosts) ended(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.active, name)
}

// act is one operation on a host.
type act struct {
	verb, config string
}

func (a act) Describe() string { return strings.TrimSpace(a.verb + " " + a.config) }

var errDead = errors.New("the run is dead")

// do carries out one operation, or the failure that is planned instead of it.
func (h *Hosts) do(name string, x *host, a act) (failed, lane error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Ops++
	if h.dieAt > 0 && h.Ops >= h.dieAt {
		return nil, errDead
	}
	if h.Ops == h.loseAt && !h.by[h.lose].lost {
		l := h.by[h.lose]
		l.lost, l.running = true, ""
		h.Log = append(h.Log, "LOST "+h.lose)
		h.begun, h.unseen = maps.Clone(h.active), true
		h.broken(h.Sys.Lost(h.lose))
	}
	if x.lost {
		return nil, gone(name)
	}
	h.Log = append(h.Log, name+" "+a.Describe())
	switch a.verb {
	case "install":
		x.installed = true
	case "remove":
		x.installed = false
	case "configure":
		x.config = a.config
		if f, ok := h.Sys.(Filed); ok {
			f.Configured(name, a.config)
		}
	case "restart":
		h.stop(name, x)
		x.enabled, x.running = true, x.config
		h.broken(h.Sys.Start(name, x.config))
	case "stop":
		h.stop(name, x)
		x.enabled, x.running = false, ""
	case "gate":
		if !h.Sys.Well(name) {
			return fmt.Errorf("%s is not well", name), nil
		}
	default:
		panic("simulated: unknown operation " + a.verb)
	}
	return nil, nil
}

func (h *Hosts) stop(name string, x *host) {
	if x.running != "" {
		h.broken(h.Sys.Stop(name, h.begun[name]))
		h.unseen = false
	}
}

// lane is a session with a host.
type lane struct {
	h    *Hosts
	x    *host
	name string
}

var _ plan.Lane = (*lane)(nil)

func (l *lane) Read(_ context.Context, qs []plan.Query) (plan.Reading, error) {
	l.h.mu.Lock()
	defer l.h.mu.Unlock()
	if l.x.lost {
		l.h.unseen = false
		return plan.Reading{}, gone(l.name)
	}
	f := plan.Facts{}
	for _, q := range qs {
		switch q {
		case query("installed"):
			f[q.Key()] = l.x.installed
		case query("config"):
			f[q.Key()] = l.x.config
		case query("running"):
			f[q.Key()] = l.x.running
		default:
			if a := l.h.Sys.Answer(l.name, q); a != nil {
				f[q.Key()] = a
			}
		}
	}
	return plan.Reading{Facts: f, Ledger: l.x.ledger}, nil
}

func (l *lane) Run(_ context.Context, b plan.Batch, _ func(plan.Progress)) ([]plan.Outcome, error) {
	if len(b.Steps) > 0 {
		defer l.h.ended(l.name)
	}
	if err := l.write(b.Ledger); err != nil {
		return nil, err
	}
	out := make([]plan.Outcome, len(b.Steps))
	for i, s := range b.Steps {
		out[i].Failed = -1
		out[i].Skipped = slices.ContainsFunc(s.After, func(a int) bool { return out[a].Err != nil || out[a].Skipped })
		for n, op := range s.Ops {
			if out[i].Skipped || out[i].Err != nil {
				break
			}
			failed, err := l.h.do(l.name, l.x, op.(act))
			if err != nil {
				return nil, err
			}
			if failed != nil {
				out[i].Failed, out[i].Err = n, failed
			}
		}
	}
	return out, nil
}

func (l *lane) write(ledger []byte) error {
	l.h.mu.Lock()
	defer l.h.mu.Unlock()
	switch {
	case l.x.lost:
		return gone(l.name)
	case l.h.dieAt > 0 && l.h.Ops >= l.h.dieAt:
		return errDead
	case ledger != nil:
		l.x.ledger = ledger
	}
	if ledger != nil && len(ledger) == 0 {
		l.x.ledger = nil
	}
	return nil
}

// States implements plan.Lane: the configuration that is written, and the one that runs.
func (l *lane) States(ops []plan.Operation, facts plan.Facts) (out []plan.ReplacedObject) {
	for _, o := range ops {
		kind := map[string]string{"configure": "config", "restart": "running"}[o.(act).verb]
		if was, _ := facts[kind].(string); was != "" {
			out = append(out, plan.ReplacedObject{Kind: kind, ID: "daemon", Was: was})
		}
	}
	return out
}

func (l *lane) Lock(_ context.Context, by plan.Holder, _ []plan.Query) error {
	l.h.mu.Lock()
	defer l.h.mu.Unlock()
	switch {
	case l.x.lost:
		return gone(l.name)
	case l.x.held:
		return &plan.LockedError{Lane: l.name, Holder: by}
	}
	l.x.held = true
	return nil
}

func (l *lane) Unlock(context.Context) error {
	l.h.mu.Lock()
	defer l.h.mu.Unlock()
	l.x.held = false
	return nil
}

func (l *lane) Close() error { return nil }
