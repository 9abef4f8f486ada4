package ssh

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func holder(run string) plan.Holder {
	return plan.Holder{Who: "ann's", Host: "ws", PID: 42, Run: run, Since: time.Unix(1700000000, 0).UTC()}
}

// eventually waits for something that another process does.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if ok() {
			return
		}
	}
	t.Errorf("did not come about: %s", what)
}

func TestLock(t *testing.T) {
	t.Parallel()
	for name, path := range map[string]string{"flock": "", "no flock": "SetEnv HOME=@ PATH=@bin"} {
		t.Run(name, func(t *testing.T) {
			s := startSSHD(t, path)
			if path != "" {
				// Everything but flock.
				sh(t, "mkdir "+s.dir+"/bin && for d in /usr/sbin /usr/bin /sbin /bin; do ln -sf $d/* "+s.dir+"/bin/; done && rm "+s.dir+"/bin/flock")
			}
			first := lanes(t, s.target(), Options{})
			second := lanes(t, s.target(), Options{})
			a, b := open(t, first), open(t, second)
			ctx := testContext(t)
			if err := a.Lock(ctx, holder("r1"), nil); err != nil {
				t.Fatal(err)
			}
			if got := first.Stats()["m1"].Messages; got != 1 {
				t.Errorf("%d messages for the lock", got)
			}
			var held *plan.LockedError
			err := b.Lock(ctx, holder("r2"), nil)
			if !errors.As(err, &held) || held.Holder != holder("r1") || held.Beat > 20*time.Second {
				t.Fatalf("%v %+v", err, held)
			}
			st, err := second.LockStatus(ctx, "m1")
			if err != nil || !st.Held || st.Holder.Run != "r1" || st.PID == 0 {
				t.Errorf("%+v %v", st, err)
			}
			// What a batch starts does not inherit the lock.
			if _, err := a.Read(ctx, nil); err != nil {
				t.Fatal(err)
			}
			if err := a.Unlock(ctx); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(state(t)); err == nil {
				t.Error("a lock without a ledger left its directory behind")
			}
			if err := b.Lock(ctx, holder("r2"), nil); err != nil {
				t.Fatal(err)
			}
			// The holder's end frees it, an orderly one as well as a dead
			// connection.
			b.(*lane).conn.Client.Conn.Close()
			eventually(t, "the lock of a dead session is taken over", func() bool {
				return a.Lock(ctx, holder("r3"), nil) == nil
			})
			st, err = first.LockStatus(ctx, "m1")
			if err != nil || st.Holder.Run != "r3" || !st.Held {
				t.Errorf("%+v %v", st, err)
			}
			third := lanes(t, s.target(), Options{})
			if st, err = third.BreakLock(ctx, "m1"); err != nil || !st.Held {
				t.Errorf("%+v %v", st, err)
			}
			c := open(t, third).(*lane)
			if err := c.Lock(ctx, holder("r4"), nil); err != nil {
				t.Errorf("after the break: %v", err)
			}
			sh4, _ := c.sess.Shell()
			running := func() int {
				return len(strings.Fields(sh(t, fmt.Sprintf("ps -s %d -o pid=", sh4.SID))))
			}
			if n := running(); n < 3 {
				t.Errorf("%d processes hold the lock, there should be a shell and its heartbeat", n)
			}
			if err := c.Unlock(ctx); err != nil {
				t.Error(err)
			}
			eventually(t, "the heartbeat ends with the lock", func() bool { return running() == 1 })
			if err := c.Lock(ctx, holder("r5"), nil); err != nil {
				t.Error(err)
			}
			if err := c.conn.Client.Conn.Close(); err != nil {
				t.Error(err)
			}
			eventually(t, "the heartbeat ends with the connection", func() bool {
				return sh(t, fmt.Sprintf("ps -s %d -o pid= || :", sh4.SID)) == ""
			})
		})
	}
}

// After a lost connection, a run continues if nobody has had the lock since. It changes nothing
// more if somebody has, or if the lock was broken.
func TestLockLostMeanwhile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		since func(*testing.T, *Lanes)
		on    bool
	}{
		{"nobody", func(*testing.T, *Lanes) {}, true},
		{"another run", func(t *testing.T, l *Lanes) {
			h := open(t, l)
			eventually(t, "the lock is free", func() bool { return h.Lock(testContext(t), holder("r2"), nil) == nil })
			if err := h.Unlock(testContext(t)); err != nil {
				t.Error(err)
			}
		}, false},
		{"broken", func(t *testing.T, l *Lanes) {
			if st, err := l.BreakLock(testContext(t), "m1"); err != nil || !st.Held {
				t.Errorf("%+v %v", st, err)
			}
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := startSSHD(t, "")
			h := open(t, lanes(t, s.target(), Options{})).(*lane)
			write := func(text string) error {
				_, err := h.Run(testContext(t), plan.Batch{Ledger: []byte(text)}, ignore)
				return err
			}
			if err := h.Lock(testContext(t), holder("r1"), nil); err != nil {
				t.Fatal(err)
			}
			if err := write("{}"); err != nil {
				t.Fatal(err)
			}
			if c.name != "broken" {
				h.conn.Client.Conn.Close()
			}
			c.since(t, lanes(t, s.target(), Options{}))
			eventually(t, "the run sees that its session ended", func() bool { return h.sess.Err() != nil })
			if c.on {
				eventually(t, "the lock is taken again", func() bool { return write("{ }") == nil })
				return
			}
			for range 2 {
				if err := write("{ }"); !errors.As(err, new(*plan.OvertakenError)) {
					t.Errorf("it went on: %v", err)
				}
			}
			if got := read(t, h.all.paths.Ledger); got != "{}" {
				t.Errorf("the ledger was overwritten with %q", got)
			}
			if err := h.Unlock(testContext(t)); err != nil {
				t.Error(err)
			}
			// A new plan starts from what is there now.
			if err := h.Lock(testContext(t), holder("r1"), nil); err != nil {
				t.Error(err)
			}
			if err := write("{ }"); err != nil {
				t.Error(err)
			}
		})
	}
}

// A client that goes silent while its connection seems to live loses the lock. When it is back
// and somebody has had the lock since, it changes nothing more. Long work doesn't count as
// silence.
func TestLockOfSilentClient(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	l := lanes(t, s.target(), Options{})
	l.beat = 200 * time.Millisecond
	h := open(t, l).(*lane)
	write := func(text, script string) error {
		_, err := h.Run(testContext(t), plan.Batch{Ledger: []byte(text), Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{steps.Command{Label: "work", Script: script}}}}}, ignore)
		return err
	}
	if err := h.Lock(testContext(t), holder("r1"), nil); err != nil {
		t.Fatal(err)
	}
	for _, script := range []string{"sleep 4", ":"} {
		if err := write("{}", script); err != nil {
			t.Fatal(err)
		}
	}
	// The host notes each look at which it found the client alive in the time of the
	// lock. As many looks without a sign of life end the session.
	last, looks := time.Time{}, 0
	eventually(t, "the host finds the client alive", func() bool {
		if st, err := os.Stat(h.all.paths.Dir + "/lock"); err == nil && !st.ModTime().Equal(last) {
			last, looks = st.ModTime(), looks+1
		}
		return looks > 8
	})
	if err := h.sess.Err(); err != nil || h.count.dials.Load() != 1 {
		t.Fatalf("a client that is there lost its lock: %v", err)
	}
	shell, _ := h.sess.Shell()
	server := sh(t, fmt.Sprintf("ps -o ppid= -p %d", shell.PID))
	sh(t, "kill -STOP "+server)
	other := open(t, lanes(t, s.target(), Options{}))
	eventually(t, "the lock of a silent client is free", func() bool {
		return other.Lock(testContext(t), holder("r2"), nil) == nil
	})
	sh(t, "kill -CONT "+server)
	if err := other.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	eventually(t, "the run goes no further", func() bool {
		return errors.As(write("{ }", ":"), new(*plan.OvertakenError))
	})
	if got := read(t, h.all.paths.Ledger); got != "{}" {
		t.Errorf("the ledger was overwritten with %q", got)
	}
}

// A client whose connection broke waits for the host to notice that, too.
func TestLockOfOldSession(t *testing.T) {
	t.Parallel()
	l := lanes(t, startSSHD(t, "").target(), Options{})
	l.beat = 200 * time.Millisecond
	h := open(t, l).(*lane)
	if err := h.Lock(testContext(t), holder("r1"), nil); err != nil {
		t.Fatal(err)
	}
	// The host looks as often as before; the client waits as long as a busy host needs.
	l.beat = 2 * time.Second
	shell, _ := h.sess.Shell()
	server := sh(t, fmt.Sprintf("ps -o ppid= -p %d", shell.PID))
	sh(t, "kill -STOP "+server)
	defer sh(t, "kill -CONT "+server)
	h.conn.Client.Conn.Close()
	eventually(t, "the run sees that its session ended", func() bool { return h.sess.Err() != nil })
	if _, err := h.Run(testContext(t), plan.Batch{Ledger: []byte("{}")}, ignore); err != nil {
		t.Errorf("it does not go on: %v", err)
	}
}

// What was read last is read again in the message that takes the lock.
func TestLockReadsAhead(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	l := lanes(t, s.target(), Options{})
	h := open(t, l)
	name := filepath.Join(t.TempDir(), "f")
	q := steps.File{Path: name, Content: 100}
	size := func() int64 {
		t.Helper()
		r, err := h.Read(testContext(t), []plan.Query{q})
		if err != nil {
			t.Fatal(err)
		}
		f, _ := q.In(r.Facts)
		return f.Size
	}
	writeFile(t, name, "1")
	if size() != 1 {
		t.Error("not read")
	}
	writeFile(t, name, "22")
	if err := h.Lock(testContext(t), holder("r"), nil); err != nil {
		t.Fatal(err)
	}
	if size() != 2 || l.Stats()["m1"].Messages != 2 {
		t.Errorf("%+v", l.Stats()["m1"])
	}
	writeFile(t, name, "333")
	if size() != 3 || l.Stats()["m1"].Messages != 3 {
		t.Errorf("%+v", l.Stats()["m1"])
	}
}

// A lock that came with the first reading, and under which nothing was changed,
// leaves no trace.
func TestLockWithNothingToDo(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	l := lanes(t, s.target(), Options{})
	h := open(t, l).(*lane)
	dir := h.all.paths.Dir
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, dir+"/ledger.json", "{}")
	writeFile(t, dir+"/lock", "")
	old := time.Date(2020, 1, 2, 3, 4, 5, 678901234, time.UTC)
	if err := os.Chtimes(dir+"/lock", old, old); err != nil {
		t.Fatal(err)
	}
	under := func(do func()) time.Time {
		t.Helper()
		if err := h.Lock(testContext(t), holder("r"), []plan.Query{}); err != nil {
			t.Fatal(err)
		}
		do()
		if err := h.Unlock(testContext(t)); err != nil {
			t.Fatal(err)
		}
		st, err := os.Stat(dir + "/lock")
		if err != nil || st.Size() != 0 {
			t.Fatalf("%v %v", st, err)
		}
		return st.ModTime()
	}
	at := under(func() {
		if r, err := h.Read(testContext(t), nil); err != nil || string(r.Ledger) != "{}" {
			t.Errorf("%+v %v", r, err)
		}
	})
	if !at.Equal(old) {
		t.Errorf("the lock is of %v, it was of %v", at, old)
	}
	if n := l.Stats()["m1"].Messages; n != 2 {
		t.Errorf("%d messages to lock, read and give back", n)
	}
	at = under(func() {
		if _, err := h.Run(testContext(t), plan.Batch{Ledger: []byte("{ }")}, func(plan.Progress) {}); err != nil {
			t.Error(err)
		}
	})
	if at.Equal(old) {
		t.Error("a lock under which something was changed is as old as before")
	}
}

// The commands around the lock are those of the session's own shell, whichever
// it is.
func TestLockInEveryShell(t *testing.T) {
	t.Parallel()
	for _, shell := range lockShells {
		t.Run(shell, func(t *testing.T) { t.Parallel(); lockIn(t, shell) })
	}
}

var lockShells = []string{"dash", "bash", "bash --posix", "busybox sh"}

func shellArguments(t *testing.T, shell string) []string {
	t.Helper()
	args := strings.Fields(shell)
	if _, err := exec.LookPath(args[0]); err != nil {
		t.Skipf("%s is not installed", args[0])
	}
	return args
}

func lockIn(t *testing.T, shell string) {
	args := shellArguments(t, shell)
	dir := filepath.Join(t.TempDir(), "state", "name")
	h := &lane{all: &Lanes{paths: steps.Paths{Dir: dir}}}
	before := fmt.Sprintf(lockScript, steps.Quote(dir), steps.Quote(`{"who":"it's me"}`), "0.4", lockTime)
	run := func(text string) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", shell, err, out)
		}
		return string(out)
	}
	const nonce = "0123456789abcdef0123456789abcdef"
	message := func(script string) string {
		return string(steps.Message{Items: []steps.Item{{Script: script}}}.Encode(nonce))
	}
	report := string(h.lockMessage().Encode(nonce))
	// A second shell sees the lock that the first one holds, and a third
	// takes it when the first has ended; nothing inherits it.
	inner := filepath.Join(t.TempDir(), "inner")
	writeFile(t, inner, before+report)
	out := run(before + report + message(shell+" "+inner) + message("sleep 30 >/dev/null 2>&1 &"))
	if !strings.Contains(out, "\ntaken\n") || !strings.Contains(out, "\nheld\n") || !strings.Contains(out, "it's me") {
		t.Errorf("%s: %s", shell, out)
	}
	if out = run(before + report + unlockScript + message("echo over")); !strings.Contains(out, "\ntaken\n") || !strings.Contains(out, "\nover\n") {
		t.Errorf("%s: %s", shell, out)
	}
	if _, err := os.Stat(filepath.Dir(dir)); err == nil {
		t.Errorf("%s: the directory stayed: %s", shell, sh(t, "find "+filepath.Dir(dir)))
	}
	// A silent shell is ended, but not while it works or gets input.
	cmd := exec.Command(args[0], args[1:]...)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	fmt.Fprint(in, before+report+message("sleep 2"))
	for range 60 {
		time.Sleep(100 * time.Millisecond)
		if _, err := in.Write([]byte("\n")); err != nil {
			t.Errorf("%s: the shell was ended too early", shell)
			break
		}
	}
	select {
	case <-ended:
	case <-time.After(2 * time.Minute):
		t.Errorf("%s: a silent client keeps the lock", shell)
		in.Close()
	}
}
