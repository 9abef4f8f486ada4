//go:build acceptance

package acceptance

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/shards"
)

// At most atOnce suites run at the same time: they mostly wait, for services to start, for
// elections, for tasks to end. While the processors are overloaded, new suites only begin if
// fewer than fewest run. The flag -parallel overrides both.
const (
	atOnce = 4
	fewest = 2
)

// turns decides which suites run at the same time. Suites that take longest begin first, so
// that none of them is left running alone at the end. Suites that only run if time is left follow
// them. The testing package would start suites in a changing order, and would count suites that
// wait here as running.
type turns struct {
	mu      sync.Mutex
	free    int
	fixed   bool // free comes from the flag -parallel
	table   shards.Table
	ifTime  shards.Turns
	running int
	waiting []*waiter // the next one first
}

type waiter struct {
	takes time.Duration
	turn  int // the index in ifTime, or -1
	begin chan struct{}
}

var suites = &turns{free: atOnce}

// obey reads the table of suites and -parallel from the command line. It lets the testing package
// start everything, so that turns decides.
func (s *turns) obey(root string) (err error) {
	if s.table, err = shards.Load(root); err != nil {
		return err
	}
	if s.ifTime, err = shards.ParseTurns(os.Getenv(shards.TurnsVariable)); err != nil {
		return err
	}
	flag.Parse()
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.parallel" {
			n, _ := strconv.Atoi(f.Value.String()) // the flag only accepts numbers
			s.free, s.fixed = max(n, 1), true
		}
	})
	return flag.Set("test.parallel", "1000")
}

// inTurn is t.Parallel for a suite.
func inTurn(t *testing.T) {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	w := suites.enter(name)
	t.Parallel()
	t.Cleanup(suites.leave)
	began := time.Now()
	suites.next()
	for waits := true; waits; {
		select {
		case <-w.begin:
			waits = false
		case <-time.After(10 * time.Second):
			suites.next()
		}
	}
	if w.turn >= 0 && time.Now().After(suites.ifTime[w.turn].Latest) {
		t.Skip("no time is left in this run; run the suite's shard")
	}
	t.Logf("its turn came after %v", time.Since(began).Round(time.Second))
}

// enter adds a suite to the queue, which is complete when t.Parallel returns.
func (s *turns) enter(name string) *waiter {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &waiter{begin: make(chan struct{})}
	w.turn = slices.IndexFunc(s.ifTime, func(t shards.Turn) bool { return t.Name == name })
	if row := s.table.Find("acceptance", name); row != nil {
		w.takes = row.Takes
	}
	s.waiting = append(s.waiting, w)
	slices.SortStableFunc(s.waiting, func(a, b *waiter) int {
		return cmp.Or(cmp.Compare(a.turn, b.turn), cmp.Compare(b.takes, a.takes))
	})
	return w
}

func (s *turns) leave() {
	s.mu.Lock()
	s.free, s.running = s.free+1, s.running-1
	s.mu.Unlock()
	s.next()
}

// next begins as many suites as there is room for, including some that haven't started to wait
// yet.
func (s *turns) next() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.free > 0 && len(s.waiting) > 0 && (s.fixed || s.running < fewest || !busy()) {
		close(s.waiting[0].begin)
		s.free, s.running, s.waiting = s.free-1, s.running+1, s.waiting[1:]
	}
}

// busy reports whether processes waited for a processor during more than half of the last ten
// seconds. It is false if the kernel doesn't say.
func busy() bool {
	var some float64
	text, _ := os.ReadFile("/proc/pressure/cpu")
	_, _ = fmt.Sscanf(string(text), "some avg10=%f", &some)
	return some > 50
}
