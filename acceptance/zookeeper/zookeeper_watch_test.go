//go:build acceptance

package zookeeper

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// zkWatch looks at an ensemble while it is changed: every 200 ms it asks the
// servers what they do, and writes a number through a client that keeps its
// session, as masters and agents do.
type zkWatch struct {
	c        *zkCase
	hosts    []string
	stop     chan struct{}
	done     sync.WaitGroup
	mu       sync.Mutex
	samples  int
	problems []string
	timeline []string // what servers did, when that changed
	noLeader time.Duration
	noWrite  time.Duration
	noQuorum int // most samples in a row without a leader, in which at most half of the servers run
	acked    int
	led      []string // hosts that led, in order
}

// session is the session timeout that Mesos' client requests. Losing the quorum for a shorter
// time doesn't harm Mesos.
const session = 10 * time.Second

// watch looks at these hosts, besides those of the ensemble.
func (c *zkCase) watch(more ...string) *zkWatch {
	c.t.Helper()
	w := &zkWatch{c: c, hosts: append(slices.Clone(c.servers), more...), stop: make(chan struct{})}
	var addresses, clients []string
	for _, h := range w.hosts {
		addresses = append(addresses, c.address(h))
		clients = append(clients, c.address(h)+":2181")
	}
	began := time.Now()
	w.done.Go(func() { w.sample(began, addresses) })
	conn, events, err := zk.Connect(clients, session, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		c.t.Fatal(err)
	}
	w.done.Go(func() {
		for e := range events {
			if e.State == zk.StateExpired {
				w.problem(began, "the client's session expired")
			}
		}
	})
	w.done.Go(func() {
		defer conn.Close()
		w.writeOn(began, conn)
	})
	c.t.Cleanup(w.end)
	return w
}

func (w *zkWatch) problem(began time.Time, format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems = append(w.problems, fmt.Sprintf("after %s: ", time.Since(began).Round(100*time.Millisecond))+fmt.Sprintf(format, args...))
}

func (w *zkWatch) sample(began time.Time, addresses []string) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	led, twice, short, last := began, 0, 0, ""
	for {
		select {
		case <-w.stop:
			return
		case <-tick.C:
		}
		modes := make([]string, len(addresses))
		var all sync.WaitGroup
		for i, a := range addresses {
			all.Go(func() {
				up, mode := mesostest.ZooKeeperMode(a)
				switch {
				case mode != "":
					modes[i] = mode
				case up:
					modes[i] = "waits"
				default:
					modes[i] = "-"
				}
			})
		}
		all.Wait()
		now := time.Now()
		var leads, seen []string
		running := 0
		for i, m := range modes {
			if m != "-" {
				running++
			}
			seen = append(seen, w.hosts[i]+" "+m)
			if m == "leader" || m == "standalone" {
				leads = append(leads, w.hosts[i])
			}
		}
		w.mu.Lock()
		w.samples++
		if len(leads) > 0 {
			led = now
			if h := leads[0]; len(w.led) == 0 || w.led[len(w.led)-1] != h {
				w.led = append(w.led, h)
			}
		}
		w.noLeader = max(w.noLeader, now.Sub(led))
		if short++; len(leads) > 0 || 2*running > len(modes) {
			short = 0
		}
		w.noQuorum = max(w.noQuorum, short)
		if len(leads) > 1 {
			twice++
		} else {
			twice = 0
		}
		if text := strings.Join(seen, ", "); text != last {
			last = text
			w.timeline = append(w.timeline, fmt.Sprintf("%6.1fs  %s", now.Sub(began).Seconds(), text))
		}
		w.mu.Unlock()
		// The servers aren't asked at exactly the same time, so two may seem to lead for a
		// moment.
		if twice == 3 {
			w.problem(began, "%v lead beside each other", leads)
		}
	}
}

func (w *zkWatch) writeOn(began time.Time, conn *zk.Conn) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	last := time.Now()
	for n := 1; ; n++ {
		select {
		case <-w.stop:
			return
		case <-tick.C:
		}
		_, err := conn.Set("/count", []byte(strconv.Itoa(n)), -1)
		if errors.Is(err, zk.ErrNoNode) {
			_, err = conn.Create("/count", []byte(strconv.Itoa(n)), 0, zk.WorldACL(zk.PermAll))
		}
		w.mu.Lock()
		if err == nil {
			w.acked = n
			w.noWrite = max(w.noWrite, time.Since(last))
			last = time.Now()
		}
		w.mu.Unlock()
	}
}

func (w *zkWatch) end() {
	if w.stop != nil {
		close(w.stop)
		w.done.Wait()
		w.stop = nil
	}
}

// check ends the watch. A majority of the servers must have run all the time. Their elections may be slow:
// on a busy machine, two servers can disagree on the result until initLimit has passed.
func (w *zkWatch) check(what string) {
	w.c.t.Helper()
	w.checkTogether(what)
	// A server that loses its leader drops a connection or two. A restart takes more samples.
	if w.noQuorum > 5 {
		w.c.t.Errorf("%s: too few servers ran in %d samples in a row", what, w.noQuorum)
	}
}

// checkTogether is check for a change that must restart several servers at the same time. The client must keep
// its session, and no number that was acknowledged may be lost.
func (w *zkWatch) checkTogether(what string) {
	t := w.c.t
	t.Helper()
	w.end()
	t.Logf("%s: %d samples, %d writes, longest without a leader %.1f s, without a write %.1f s, led by %v\n%s", what, w.samples, w.acked, w.noLeader.Seconds(), w.noWrite.Seconds(), w.led, strings.Join(w.timeline, "\n"))
	if len(w.problems) > 0 {
		t.Errorf("%s: the ensemble was hurt:\n%s", what, strings.Join(w.problems, "\n"))
	}
	if w.samples < 5 || w.acked == 0 {
		t.Errorf("%s: %d samples and %d writes are too few", what, w.samples, w.acked)
	}
	if max(w.noLeader, w.noWrite) > time.Minute {
		t.Errorf("%s: without a leader for %s, without a write for %s", what, w.noLeader, w.noWrite)
		for _, h := range w.hosts {
			t.Logf("%s: %s", h, suite.On(t, w.c.lab, h, "journalctl -u zookeeper --since '-2min' --no-pager -o short-precise | grep -v ' Notification: \\| Processing srvr' | tail -n 80 | cut -c 1-240"))
		}
	}
	conn, _, err := zk.Connect(w.c.clients(), session, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	b, _, err := conn.Get("/count")
	if n, _ := strconv.Atoi(string(b)); err != nil || n < w.acked {
		t.Errorf("%s: %d was written last and acknowledged, and there is %q: %v", what, w.acked, b, err)
	}
}
