// Package ssh runs queries and operations over SSH, with one connection per host.
//
// It owns the connections, the shell on them, uploads, the lock, and the end of remote processes.
// Package steps says what is sent and what the answers mean, and package api talks to APIs through
// the connections. Below this package, dial reaches a host, config and hostkey read OpenSSH's files,
// and session is the shell. Nothing else in clusterform imports x/crypto/ssh.
//
// Round trips of a plan of one host: seven to log in (see dial), one for the
// session channel, one for the first message, which goes with the request for
// the shell (under sudo it follows, a round trip later, since sshd takes no
// input before). Every further read or batch is one message; an apply has five:
// the lock with reading again, the batch, reading what it did, the ledger, and
// the lock given back. Start reading at Lanes.Open, then lane.go, then run.go.
package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
	"github.com/clusterform/clusterform/steps/ssh/dial"
)

// Target is how to reach one host.
type Target = dial.Spec

// Options of a run.
type Options struct {
	Name string // of the configuration: /var/lib/clusterform/NAME
	// Left has the present login for hosts that left the configuration. Ledgers add their addresses.
	Left Target
	// OtherLogins may replace Left for a host, if its ledger entry fits one of them.
	OtherLogins []Target
	// Prompt asks the person at the terminal; nil when there is none.
	Prompt  func(ctx context.Context, question string, echo bool) (string, error)
	Secrets *secret.Set // is told passwords and passphrases; may be nil
	// Keep leaves connections open for later runs, until they are unused for so long.
	Keep time.Duration
	// ReadTimeout replaces the default limits of a read and of its commands, unless it is 0.
	ReadTimeout time.Duration
}

// Stats counts what one lane did.
type Stats struct {
	Dials, Messages, Reads, Batches int
	BytesIn, BytesOut               int64
}

// Lanes implements plan.Lanes for hosts. Safe for concurrent use.
type Lanes struct {
	o      Options
	dialer *dial.Dialer
	paths  steps.Paths
	sudo   sudoPasswords
	// requireTTY says for each host whose shell has been started whether its sudo asked for a terminal.
	requireTTY sync.Map
	relays     relays
	client     api.Client
	guards     singleflight.Group
	direct     api.Direct
	beat       time.Duration

	mu      sync.Mutex
	targets map[string]Target
	lanes   map[string]*opening
	stats   map[string]*counters
	// recorded has the second login of hosts that left; see Join.
	recorded map[string]Target
}

type counters struct {
	dials, messages, reads, batches atomic.Int64
	in, out                         atomic.Int64 // of connections that are closed
	current                         atomic.Pointer[dial.Conn]
}

// opening is a lane, or the attempt to make it.
type opening struct {
	done chan struct{}
	lane *lane
	err  error
	// off: the caller that made the attempt cancelled it. An attempt that timed out is a result
	// like any other.
	off bool
}

var _ plan.Lanes = (*Lanes)(nil)

// New makes the lanes of targets; nothing is dialled yet.
func New(targets map[string]Target, o Options) *Lanes {
	o.Name = cmp.Or(o.Name, "default")
	terminal := make(chan struct{}, 1)
	if o.Prompt != nil {
		o.Prompt = serialized(o.Prompt, terminal)
	}
	l := &Lanes{o: o, beat: beat, targets: map[string]Target{}, lanes: map[string]*opening{},
		stats: map[string]*counters{}, recorded: map[string]Target{}}
	for n, t := range targets {
		t.Name = cmp.Or(t.Name, n)
		if o.Secrets != nil {
			o.Secrets.Add(t.Password)
			o.Secrets.Add(t.Passphrase)
			o.Secrets.Add(t.SudoPassword)
		}
		l.targets[n] = t
	}
	l.client.DialSocket, l.client.DialThere, l.client.Aside = l.DialSocket, l.dialThere, l.Aside
	l.direct = l.client.Direct()
	l.paths = steps.PathsFor(o.Name, "")
	l.dialer = dial.New(dial.Options{Prompt: o.Prompt, Terminal: terminal, Lookup: l.jumpSpec, Keep: o.Keep})
	return l
}

type prompter = func(ctx context.Context, question string, echo bool) (string, error)

// serialized keeps two hosts from asking at the same terminal at a time.
func serialized(prompt prompter, turn chan struct{}) prompter {
	return func(ctx context.Context, question string, echo bool) (string, error) {
		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
		defer func() { <-turn }()
		return prompt(ctx, question, echo)
	}
}

// jumpSpec lets a jump host that is declared itself be reached as declared.
func (l *Lanes) jumpSpec(name string) (dial.Spec, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t, ok := l.targets[name]
	return t, ok
}

// Open dials the host, once per run; whoever comes later gets the same lane or
// the same error. An unreachable host is a *plan.UnreachableError.
func (l *Lanes) Open(ctx context.Context, name string) (plan.Lane, error) {
	if name == steps.DirectLane {
		return l.direct, nil
	}
	h, err := l.open(ctx, name)
	if err != nil {
		return nil, err
	}
	return h, nil
}

func (l *Lanes) open(ctx context.Context, name string) (*lane, error) {
	for {
		l.mu.Lock()
		t, known := l.targets[name]
		if !known {
			l.mu.Unlock()
			return nil, &plan.UnreachableError{Lane: name, Reason: fmt.Sprintf("No host %q is declared.", name)}
		}
		o := l.lanes[name]
		first := o == nil
		if first {
			o = &opening{done: make(chan struct{})}
			l.lanes[name] = o
			if l.stats[name] == nil {
				l.stats[name] = &counters{}
			}
		}
		count := l.stats[name]
		recorded, left := l.recorded[name]
		l.mu.Unlock()
		if !first {
			select {
			case <-o.done:
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
			if o.off && ctx.Err() == nil {
				continue
			}
			return o.lane, o.err
		}
		h := &lane{all: l, name: name, target: t, count: count}
		h.route = &api.Route{Client: &l.client, Host: name, Dial: h.forward, Probe: h.curl}
		if left {
			o.err = h.connectOr(ctx, recorded)
		} else {
			o.err = h.connect(ctx)
		}
		if o.err == nil {
			o.lane = h
		} else if ctx.Err() != nil {
			o.off = true
			l.mu.Lock()
			delete(l.lanes, name)
			l.mu.Unlock()
		}
		close(o.done)
		return o.lane, o.err
	}
}

// forget lets the next Open of a closed lane dial again.
func (l *Lanes) forget(h *lane) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.lanes[h.name]
	if o == nil {
		return
	}
	select {
	case <-o.done:
		if o.lane == h {
			delete(l.lanes, h.name)
		}
	default: // somebody opens it anew already
	}
}

func ctxError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// Stats tells what every lane that was opened did so far.
func (l *Lanes) Stats() map[string]Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[string]Stats{}
	for n, c := range l.stats {
		s := Stats{Dials: int(c.dials.Load()), Messages: int(c.messages.Load()), Reads: int(c.reads.Load()), Batches: int(c.batches.Load()),
			BytesIn: c.in.Load(), BytesOut: c.out.Load()}
		if conn := c.current.Load(); conn != nil {
			in, out := conn.Bytes()
			s.BytesIn += in
			s.BytesOut += out
		}
		out[n] = s
	}
	return out
}

// Close ends all sessions and connections.
func (l *Lanes) Close() {
	l.mu.Lock()
	lanes := l.lanes
	l.lanes = map[string]*opening{}
	l.mu.Unlock()
	var wg sync.WaitGroup
	for _, o := range lanes {
		wg.Go(func() {
			<-o.done
			if o.lane != nil {
				o.lane.Close()
			}
		})
	}
	wg.Wait()
	l.direct.Close()
	l.relays.clear()
	l.dialer.Close()
}
