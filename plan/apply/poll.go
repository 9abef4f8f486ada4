package apply

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan/fleet"
)

// These say how long something may be wrong before it counts.
const (
	// An unchanged member may just be slow.
	slowAnswerLasts = 4 * time.Second
	// Requests fail while something is unreachable.
	unreachableLasts = 8 * time.Second
	faultLasts       = 20 * time.Second
	// The members of a quorum may have to elect a leader.
	electionLasts = 30 * time.Second
	// After a restart, their clients may restart too.
	restartLasts = 2 * time.Minute
	// Findings may come and go without end.
	pollLasts = 2 * restartLasts
)

// peersNotice is how long the members of a quorum may take to miss a peer: ZooKeeper's syncLimit and the masters'
// zk_session_timeout, by default.
const peersNotice = 10 * time.Second

const pollAgain = time.Second

// poll repeats try until it is done. try passes each subject that is wrong to lasts, which reports whether it was
// first wrong that long ago: a daemon that keeps crashing looks well in between. Only a patience of 0 is over at the first try.
func poll[K comparable](ctx context.Context, try func(lasts func(K, time.Duration) bool) (done bool)) {
	since := map[K]time.Time{}
	for began := time.Now(); ; {
		asked := time.Now()
		done := try(func(subject K, patience time.Duration) bool {
			first, again := since[subject]
			since[subject] = cmp.Or(first, asked)
			return patience == 0 || again && time.Since(first) >= patience || time.Since(began) > pollLasts
		})
		if done || !fleet.Sleep(ctx, pollAgain, nil) {
			return
		}
	}
}

// occupy queues work beside the walker. It begins when some lanes are idle, and has all lanes that are idle and answer
// by then. then runs in the walker's goroutine.
func (w *walker) occupy(ctx context.Context, lanes []string, work func(taken map[string]bool), then func()) {
	w.queue = append(w.queue, func() bool {
		if w.noting > 0 || slices.ContainsFunc(lanes, func(lane string) bool { return w.s.Busy[lane] }) {
			return false
		}
		taken := map[string]bool{}
		for _, lane := range lanes {
			taken[lane], w.s.Busy[lane] = true, true
		}
		for _, lane := range slices.Concat(w.checks.lanes, w.p.Read.Lanes) {
			if !w.s.Busy[lane] && w.answers(lane) {
				taken[lane], w.s.Busy[lane] = true, true
			}
		}
		w.running++
		go func() {
			work(maps.Clone(taken))
			w.results <- batchResult{then: func() {
				for lane := range taken {
					w.s.Busy[lane] = false
				}
				w.res.Stopped = w.res.Stopped || ctx.Err() != nil
				then()
			}}
		}()
		return true
	})
}
