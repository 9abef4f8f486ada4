package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	cryptossh "golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/debuglog"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
	"github.com/clusterform/clusterform/steps/ssh/dial"
	"github.com/clusterform/clusterform/steps/ssh/session"
)

// lane is one host. Its calls are made one at a time; Close may come at any
// moment.
type lane struct {
	all    *Lanes
	name   string
	target Target
	count  *counters

	route       *api.Route
	credentials sync.Map // paths of the credentials files that were read
	authorities sync.Map // texts, by steps.TLS.CAFiles

	machine Machine // in tests, instead of a connection; see Over

	mu     sync.Mutex
	conn   *dial.Conn
	sess   *session.Session
	closed bool

	noForward atomic.Bool // the host's sshd forwards no connections

	last      []plan.Query         // of the last Read
	seen      steps.DigestCache    // by reads under the lock
	ahead     *ahead               // what Lock has read already
	holder    *plan.Holder         // of the lock this lane holds
	overtaken *plan.OvertakenError // somebody else had it while it was lost
	early     bool                 // Lock comes ahead of the first Read
	unused    bool                 // nothing was carried out under such a lock yet
	stage     string               // directory of uploads, once it is known
	own       bool                 // a connection that ssh shares isn't enough
	second    bool                 // it only has a second shell of another lane; see Lanes.Aside
	rebooting bool                 // the host may be away, and the lock is given up meanwhile
}

var _ plan.Lane = (*lane)(nil)

var errClosed = errors.New("the lane is closed")

// connect dials and starts the shell. It does not wait for the shell.
func (h *lane) connect(ctx context.Context) error {
	conn, err := h.dial(ctx, h.own)
	if err != nil {
		return err
	}
	conn.Push()
	sess, err := session.Start(ctx, conn.Client, h.elevation(conn))
	if err != nil {
		conn.Close()
		return h.broken(conn, "starting a shell", err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		sess.Close()
		conn.Close()
		return errClosed
	}
	h.conn, h.sess = conn, sess
	h.count.current.Store(conn)
	return nil
}

// TestLogin implements plan.LoginTester.
func (h *lane) TestLogin(ctx context.Context) error {
	if h.machine != nil {
		return nil
	}
	conn, err := h.dial(ctx, h.own)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.Push()
	sess, err := session.Start(ctx, conn.Client, h.elevation(conn))
	if err != nil {
		return h.broken(conn, "starting a shell", err)
	}
	sess.Close()
	return nil
}

// dial makes a connection; own rules out one that ssh shares.
func (h *lane) dial(ctx context.Context, own bool) (*dial.Conn, error) {
	h.count.dials.Add(1)
	spec := h.target
	spec.Own = own
	end := debuglog.Begin(ctx, "connection", "host", h.name)
	conn, err := h.all.dialer.Dial(ctx, spec)
	if err != nil {
		end(err)
		return nil, h.unreachable(err)
	}
	end(nil, "address", conn.Client.RemoteAddr(), "user", conn.User)
	return conn, nil
}

func (h *lane) elevation(conn *dial.Conn) session.Elevation {
	t := h.target
	if !t.Sudo || conn.User == "root" && (t.SudoUser == "" || t.SudoUser == "root") {
		return session.Elevation{}
	}
	terminal, _ := h.all.requireTTY.Load(h.name)
	return session.Elevation{Sudo: true, User: t.SudoUser, Password: t.SudoPassword, Terminal: terminal == true}
}

// current gives a session that can be used: the one there is, or a new one when
// that has ended while nothing was under way.
func (h *lane) current(ctx context.Context) (*session.Session, error) {
	if h.machine != nil {
		return nil, nil // it needs none
	}
	h.mu.Lock()
	sess, closed := h.sess, h.closed
	h.mu.Unlock()
	if closed {
		return nil, errClosed
	}
	if h.overtaken != nil {
		return nil, h.lockLost(h.overtaken)
	}
	if sess != nil && sess.Err() == nil {
		return sess, nil
	} else if h.second {
		return nil, &LostError{h.name, "working for another host", sess.Err()}
	}
	h.drop()
	if err := h.connect(ctx); err != nil {
		return nil, err
	}
	if h.holder != nil {
		if err := h.lockAgain(ctx); err != nil {
			return nil, err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sess == nil {
		return nil, errClosed
	}
	return h.sess, nil
}

// connection returns the lane's connection, nil if it has none.
func (h *lane) connection() *dial.Conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.conn
}

// drop forgets the connection.
func (h *lane) drop() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.conn == nil || h.second {
		return
	}
	h.count.current.Store(nil)
	in, out := h.conn.Bytes()
	h.count.in.Add(in)
	h.count.out.Add(out)
	h.sess.Close()
	h.conn.Close()
	h.route.Close()
	h.conn, h.sess = nil, nil
}

// Close ends the session: the shell sees the end of its input, the lock goes
// with it.
func (h *lane) Close() error {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.drop()
	h.all.forget(h)
	return nil
}

// do sends a message. doing says what for, for errors; before is sent ahead;
// open says that there is no secret in it.
func (h *lane) do(ctx context.Context, doing string, before []byte, m steps.Message, open bool, on *steps.Watch) ([]steps.Result, error) {
	sess, err := h.current(ctx)
	if err != nil {
		return nil, err
	}
	conn := h.connection()
	h.count.messages.Add(1)
	watch, end := h.logged(ctx, doing, m, on)
	rs, err := sess.Do(ctx, before, m, open, watch)
	end(err)
	if wantsTerminal(err) && !h.elevation(conn).Terminal {
		if sess, err = h.withTerminal(ctx, conn, sess); err != nil {
			return nil, err
		}
		rs, err = sess.Do(ctx, before, m, open, on)
	}
	if err != nil && h.all.o.Prompt != nil && !h.target.SudoPassword.IsSet() && wantsPassword(err) {
		if sess, err = h.withPassword(ctx, conn); err != nil {
			return nil, err
		}
		rs, err = sess.Do(ctx, before, m, open, on)
	}
	if err == nil {
		h.all.requireTTY.LoadOrStore(h.name, false)
		return rs, nil
	}
	var ended *session.EndedError
	if conn.Borrowed && !h.second && ctx.Err() == nil && errors.As(err, &ended) && !ended.Greeted && ended.Status == "" {
		h.own = true // no session was left
		h.drop()
		return h.do(ctx, doing, before, m, open, on)
	}
	if ctx.Err() != nil {
		// Nothing of ours stays behind on the host.
		left := h.kill(sess)
		h.drop()
		return rs, &stoppedError{h.name, under(m, rs, doing), context.Cause(ctx), left}
	}
	h.drop()
	return rs, h.broken(conn, under(m, rs, doing), err)
}

// under names the item that was under way.
func under(m steps.Message, rs []steps.Result, doing string) string {
	for i, r := range rs {
		if r.Status == steps.Unfinished && !r.Skipped {
			if n := m.Items[i].Name; n != "" {
				return doing + " (" + n + ")"
			}
			break
		}
	}
	return doing
}

// stoppedError says what was ended by the end of a context.
type stoppedError struct {
	lane, doing string
	cause       error
	left        error // why its processes couldn't be ended
}

func (e *stoppedError) Error() string {
	how, processes := "was stopped", "clusterform ended the processes there"
	if errors.Is(e.cause, context.DeadlineExceeded) {
		how = "timed out"
	}
	if e.left != nil {
		processes = fmt.Sprintf("the processes there may still run, because clusterform couldn't end them (%v)", e.left)
	}
	return fmt.Sprintf("%s %s while %s; %s", e.lane, how, e.doing, processes)
}

func (e *stoppedError) Unwrap() error { return e.cause }

// LostError says that a connection went away while something was under way.
type LostError struct {
	Lane  string
	Doing string
	Err   error
}

func (e *LostError) Error() string {
	return fmt.Sprintf("the connection to %s was lost while it was %s: %v", e.Lane, e.Doing, e.Err)
}
func (e *LostError) Unwrap() error { return e.Err }

// Refine implements diag.Refiner.
func (e *LostError) Refine(d *diag.Diagnostic) { d.Kind = diag.Unreachable }

func (h *lane) unreachable(err error) error {
	if de, ok := errors.AsType[*dial.Error](err); ok {
		return &plan.UnreachableError{Lane: h.name, Reason: de.Reason, Step: de.Step, Err: err}
	}
	return err
}

// broken explains the end of a session: one that never answered makes the host
// unreachable, one that did was lost.
func (h *lane) broken(conn *dial.Conn, doing string, err error) error {
	failed := func(step, format string, args ...any) error {
		return &plan.UnreachableError{Lane: h.name, Reason: fmt.Sprintf(format, args...), Step: step, Err: err}
	}
	var sudo *session.SudoError
	var ended *session.EndedError
	var refused *cryptossh.OpenChannelError
	switch {
	case ctxError(err):
		return err
	case errors.As(err, &sudo):
		return failed("sudo", "%s", aboutSudo(conn.Host, conn.User, h.target, sudo.Said, sudo.WrongPassword))
	case errors.As(err, &refused) && h.elevation(conn).Terminal:
		return failed("sudo", "On %s, sudo requires a terminal (requiretty), which takes further sessions, and sshd "+
			"rejects them (%s). Raise its MaxSessions, or remove requiretty for "+
			"%s.", conn.Host, refused.Message, conn.User)
	case errors.As(err, &refused):
		return failed("login", "%s accepted the login of %s but rejects sessions (%s). Its sshd may have MaxSessions 0.", conn.Host, conn.User, refused.Message)
	case errors.As(err, &ended) && !ended.Greeted && h.elevation(conn).Sudo && ended.Err == nil &&
		conn.Cause() == nil &&
		fromSudo(ended.Said):
		return failed("sudo", "%s", aboutSudo(conn.Host, conn.User, h.target, ended.Said, false))
	case errors.As(err, &ended) && !ended.Greeted && conn.Cause() == nil:
		said := ""
		if ended.Said != "" {
			said = " It said: " + ended.Said
		}
		return failed("login", "%s accepted the login of %s, but no POSIX shell answered (%s).%s The user needs a login shell that runs commands, and sh in its PATH.", conn.Host, conn.User, cmp.Or(ended.Status, "the channel was closed"), said)
	}
	if cause := conn.Cause(); cause != nil {
		err = cause
	}
	return &LostError{h.name, doing, err}
}

func (h *lane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	return steps.States(ops, facts)
}
