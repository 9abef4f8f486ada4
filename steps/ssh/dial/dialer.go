package dial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/steps/ssh/config"
	"github.com/clusterform/clusterform/steps/ssh/hostkey"
)

// Dialer makes the connections of one run. Safe for concurrent use.
type Dialer struct {
	prompt func(ctx context.Context, question string, echo bool) (string, error)
	// lookup finds the Spec of a jump host that is declared itself.
	lookup func(name string) (Spec, bool)
	slots  chan struct{}
	keys   *keyring

	mu    sync.Mutex
	known map[string]*hostkey.DB
	jumps map[string]*jump
	keep  keeper

	turn     chan struct{} // held by the login that asks the person at the terminal
	terminal chan struct{} // see Options
}

type jump struct {
	done chan struct{}
	conn *Conn
	err  error
}

// ended: there was a connection and it is gone.
func (j *jump) ended() bool {
	select {
	case <-j.done:
		return j.conn != nil && !j.conn.Alive()
	default:
		return false
	}
}

// Options of a Dialer. Prompt may be nil (no terminal), Lookup too; Prompt is
// called by several goroutines at a time.
type Options struct {
	Prompt func(ctx context.Context, question string, echo bool) (string, error)
	// Terminal has room for one token, which is there while Prompt or a ProxyCommand asks.
	Terminal chan struct{}
	Lookup   func(name string) (Spec, bool)
	// Keep leaves connections open for later runs, until they are unused for so long.
	Keep time.Duration
}

// New makes a Dialer; Close ends what its connections shared.
func New(o Options) *Dialer {
	const maxDials = 64 // handshakes at a time
	d := &Dialer{lookup: o.Lookup, slots: make(chan struct{}, maxDials), known: map[string]*hostkey.DB{},
		jumps: map[string]*jump{}, prompt: o.Prompt, keep: keeper{period: o.Keep}, turn: make(chan struct{}, 1)}
	d.terminal = o.Terminal
	d.keys = &keyring{prompt: d.prompt, patience: 10 * time.Second}
	return d
}

// Close ends the connections to jump hosts and agents, and sees to those that are kept.
func (d *Dialer) Close() {
	d.mu.Lock()
	jumps := d.jumps
	d.jumps = map[string]*jump{}
	d.keep.start()
	d.mu.Unlock()
	for _, j := range jumps {
		<-j.done
		if j.conn != nil {
			j.conn.Close()
		}
	}
	d.keys.close()
}

// Error says why a host could not be reached. Reason is a full sentence, or
// several.
type Error struct {
	Reason string
	Step   string // as that of plan.UnreachableError
	Err    error
	// early: it is safe to try again, because the host dropped the connection before anything
	// was decided.
	early bool
	// barred: the host said that it refuses everybody from this address for a while.
	barred bool
}

func (e *Error) Error() string { return e.Reason }
func (e *Error) Unwrap() error { return e.Err }

// maxHops bounds the way through jump hosts, each with jump hosts of its own.
const maxHops = 16

// Dial connects and authenticates. The error is an *Error unless ctx ended it.
func (d *Dialer) Dial(ctx context.Context, s Spec) (*Conn, error) { return d.dial(ctx, s, nil) }

// way is the hosts on the way that are being reached, the farthest first.
func (d *Dialer) dial(ctx context.Context, s Spec, way []string) (*Conn, error) {
	h, err := resolve(ctx, s)
	if err != nil {
		return nil, &Error{Reason: sentence("The SSH settings of " + s.Name + " cannot be used: " + err.Error()),
			Err: err}
	}
	if len(way) > maxHops || slices.Contains(way, h.addr()) {
		return nil, &Error{Step: "jump host", Reason: fmt.Sprintf(
			"The jump hosts of %s form a loop: %s. Set \"ProxyJump none\" for the jump host.",
			h, strings.Join(append(way, h.addr()), " -> "))}
	}
	if c := d.borrow(ctx, h); c != nil {
		return c, nil
	}
	through, err := d.through(ctx, h, append(way, h.addr()))
	if err != nil {
		return nil, err
	}
	turn := false
	defer func() {
		if turn {
			<-d.turn
		}
	}()
	for try := 0; ; try++ {
		c, err := d.once(ctx, h, through, turn)
		if err == nil {
			return c, nil
		}
		if err == errNotNow {
			select {
			case d.turn <- struct{}{}:
				turn = true
				continue
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		var de *Error
		if !errors.As(err, &de) || !de.early || ctx.Err() != nil {
			return nil, err
		}
		wait, again := pause(try, de.barred)
		if !again {
			return nil, err
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, err
		}
	}
}

const maxTries = 6

// penalty is a little longer than the shortest of sshd's PerSourcePenalties (sshd_config(5),
// min:15s).
const penalty = 18 * time.Second

// pause is how long to wait after an attempt that the host dropped, and whether to try again.
func pause(try int, barred bool) (wait time.Duration, again bool) {
	switch {
	case try < maxTries-1:
		// MaxStartups drops connections at random. Clients that try again at the same time are
		// dropped again, hence the jitter.
		return time.Duration(float64(200*time.Millisecond<<try) * (0.5 + rand.Float64())), true
	case try == maxTries-1 && barred:
		return penalty, true
	}
	return 0, false
}

// through gives the connection to the last jump host, nil for the direct way.
// Hosts behind one jump host share the connection to it.
func (d *Dialer) through(ctx context.Context, h *host, way []string) (*Conn, error) {
	if len(h.jumps) == 0 {
		return nil, nil
	}
	last := h.jumps[len(h.jumps)-1]
	spec := h.via(last, h.jumps[:len(h.jumps)-1])
	if d.lookup != nil {
		if declared, ok := d.lookup(last.Host); ok {
			declared.User, declared.Port = cmp.Or(last.User, declared.User), cmp.Or(last.Port, declared.Port)
			declared.ProxyJump = cmp.Or(spec.ProxyJump, declared.ProxyJump)
			spec = declared
		}
	}
	if len(spec.Identities) == 0 {
		if set, err := config.Resolve(ctx, spec.query()); err == nil && len(set.IdentityFiles) == 0 {
			spec.Identities, spec.IdentitiesOnly, spec.Passphrase, spec.Certificate = h.Identities, h.IdentitiesOnly, h.Passphrase, h.Certificate
		}
	}
	key := fmt.Sprintf("%s|%s|%d|%s|%s|%v", spec.User, spec.Address, spec.Port, spec.ProxyJump, spec.ConfigFile, spec.Identities)
	conn, err := d.shared(ctx, key, spec, way)
	if de, ok := errors.AsType[*Error](err); ok {
		return nil, &Error{Reason: fmt.Sprintf("%s is unreachable, because its jump host %s is. %s",
			h, last, de.Reason), Err: err}
	}
	return conn, err
}

// shared returns the existing connection to a jump host, or makes one.
func (d *Dialer) shared(ctx context.Context, key string, spec Spec, way []string) (*Conn, error) {
	for {
		d.mu.Lock()
		j := d.jumps[key]
		first := j == nil || j.ended()
		if first {
			j = &jump{done: make(chan struct{})}
			d.jumps[key] = j
		}
		d.mu.Unlock()
		if first {
			j.conn, j.err = d.dial(ctx, spec, way)
			if j.err != nil {
				// Another host may succeed, or have more time.
				d.mu.Lock()
				delete(d.jumps, key)
				d.mu.Unlock()
			}
			close(j.done)
			return j.conn, j.err
		}
		select {
		case <-j.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		var de *Error
		if j.err == nil || errors.As(j.err, &de) {
			return j.conn, j.err
		}
		// The caller that made the attempt cancelled it.
	}
}

// once makes one attempt. turn: it may ask the person at the terminal.
func (d *Dialer) once(ctx context.Context, h *host, through *Conn, turn bool) (*Conn, error) {
	select {
	case d.slots <- struct{}{}:
		defer func() { <-d.slots }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	a := &attempt{d: d, h: h, turn: turn}
	dctx, cancel := context.WithCancelCause(ctx)
	defer func() {
		cancel(nil)
		if a.attending.Wait(); a.turn && !turn {
			<-d.turn
		}
	}()
	a.timer = time.AfterFunc(h.timeout, func() { cancel(errTimeout) })
	defer a.timer.Stop()

	began := time.Now()
	raw, err := a.connect(dctx, through)
	distance := time.Since(began)
	if err != nil {
		return nil, a.explain(ctx, dctx, err)
	}
	conn := newConn(h, raw)
	if len(h.jumps) == 0 && h.command == "" {
		conn.distance = distance
		a.connected = true
		a.timer.Reset(h.login())
	}
	stop := context.AfterFunc(dctx, func() { raw.Close() })
	cfg, err := a.clientConfig(dctx)
	if err != nil {
		raw.Close()
		return nil, &Error{Reason: sentence(err.Error()), Err: err}
	}
	c, chans, reqs, err := ssh.NewClientConn(conn.wire, h.addr(), cfg)
	if !stop() && err == nil {
		// The time was up at the very moment the handshake ended.
		c.Close()
		err = context.Cause(dctx)
	}
	if err != nil {
		raw.Close()
		if a.waits.Load() && ctx.Err() == nil {
			return nil, errNotNow
		}
		a.barred = conn.wire.barred.Load()
		return nil, a.explain(ctx, dctx, err)
	}
	conn.serve(c, chans, reqs, h)
	if a.alone() {
		d.mu.Lock()
		d.keep.later(h)
		d.mu.Unlock()
	}
	return conn, nil
}

var errTimeout = errors.New("time is up")

func (a *attempt) connect(ctx context.Context, through *Conn) (net.Conn, error) {
	h := a.h
	switch {
	case through != nil:
		c, err := through.Client.DialContext(ctx, "tcp", h.addr())
		if err != nil {
			return nil, &hopError{through.Host, err}
		}
		return c, nil
	case h.command != "":
		c, err := command(h.command)
		if err != nil {
			return nil, err
		}
		if a.d.prompt != nil {
			a.attending.Go(func() { a.attend(ctx, c) })
		}
		return c, nil
	}
	nd := net.Dialer{KeepAlive: 30 * time.Second}
	if h.set.BindAddress != "" {
		ip := net.ParseIP(h.set.BindAddress)
		if ip == nil {
			return nil, fmt.Errorf("BindAddress %q isn't an IP address", h.set.BindAddress)
		}
		nd.LocalAddr = &net.TCPAddr{IP: ip}
	}
	c, err := nd.DialContext(ctx, h.set.AddressFamily, h.addr())
	if err != nil {
		return nil, err
	}
	return withQuickAck(c), nil
}

type hopError struct {
	hop string
	err error
}

func (e *hopError) Error() string { return "through " + e.hop + ": " + e.err.Error() }
func (e *hopError) Unwrap() error { return e.err }

func dropped(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
