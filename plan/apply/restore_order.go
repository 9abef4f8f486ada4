package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/rollout"
)

// A member that fails in its own step goes back at once: the plan has proved that its group can spare it. All other
// restores take down members that may still do a part of their job, so they keep the rules of a rollout.

// startRestore begins the way back of an item whose step has just failed. diag is the index of the diagnostic that
// reports the failure.
func (w *walker) startRestore(ctx context.Context, it *planner.Item, diag int) {
	w.queueRestore(&restore{failed: it, diag: diag, host: it.Gated, urgent: true})
	w.nextRestores(ctx)
}

func (w *walker) queueRestore(r *restore) {
	if w.p.Options.Maintenance == "" {
		w.restores = append(w.restores, r)
	}
}

func (w *walker) endRestore(r *restore) {
	w.restores = slices.DeleteFunc(w.restores, func(x *restore) bool { return x == r })
	if r.host {
		w.tellUnrestored(r)
	}
}

// nextRestores begins those whose turn has come.
func (w *walker) nextRestores(ctx context.Context) {
	for _, r := range slices.Clone(w.restores) {
		if r.begun || w.s.Busy[r.failed.Lane] || !r.urgent && !w.hasTurn(r) {
			continue
		}
		r.begun = true
		if c := w.quorumOf(r); c != nil && !r.urgent && !r.down {
			w.proveRestore(ctx, r, c)
		} else {
			w.readWayBack(ctx, r)
		}
	}
}

// hasTurn reports whether the groups on its host can spare another member, beside those that are ahead of it.
func (w *walker) hasTurn(r *restore) bool {
	restarts := func(it *planner.Item) bool { return it.Change.Risk.Level >= plan.Restart }
	if !slices.ContainsFunc(w.checks.changed[r.failed.Lane], restarts) {
		return true
	}
	place := slices.Index(w.restores, r)
	var ahead []string
	for i, x := range w.restores {
		if x.begun || i < place {
			ahead = append(ahead, x.failed.Lane)
		}
	}
	return w.s.Spares(r.failed.Lane, ahead)
}

// quorumOf returns the group of a restore if it is a quorum whose members can be asked.
func (w *walker) quorumOf(r *restore) *rollout.State {
	if c := w.s.Group(r.failed.Group); c != nil && c.Together && c.Watched {
		return c
	}
	return nil
}

// proveRestore counts the members that serve now, and leaves the member alone if the quorum depends on it.
func (w *walker) proveRestore(ctx context.Context, r *restore, c *rollout.State) {
	w.ask(ctx, lookAtAll(c, slowAnswerLasts), plan.Health.Counts, func(seen map[member]verdict) {
		serving := 0
		for _, v := range seen {
			if v.Counts() {
				serving++
			}
		}
		lane := r.failed.Lane
		if !r.urgent && seen[member{c.Name, lane}].Counts() && serving == c.Need && c.Need < c.Size {
			w.account(r.diag, fmt.Sprintf("%s wasn't restored: only %d of %d members serve, so its restart would cost "+
				"the quorum. Repair the others, then run clusterform apply -rollback.", lane, serving, c.Size))
			w.endRestore(r)
			return
		}
		w.readWayBack(ctx, r)
	})
}

func lookAtAll(c *rollout.State, patience time.Duration) look {
	l := look{}
	for _, m := range c.Members {
		if !m.Lost && !m.Leaving {
			l[member{c.Name, m.Lane}] = patience
		}
	}
	return l
}

// readWayBack reads the host of a restore, if it has a working state to return to.
func (w *walker) readWayBack(ctx context.Context, r *restore) {
	if ctx.Err() != nil || !w.findWayBack(r) {
		w.endRestore(r)
		return
	}
	r.NoGates = w.quorumOf(r) != nil && slices.ContainsFunc(w.restores, func(x *restore) bool {
		return x.down && !x.begun && x.failed.Group == r.failed.Group
	})
	read := func() (started bool) {
		if started = !w.s.Busy[r.Lane]; started {
			w.readMember(ctx, r, w.p.RestoreQueries(r.WayBack))
		}
		return started
	}
	if !read() {
		w.queue = append(w.queue, read)
	}
}

// suspectPeers restores the members that changed before a failed one, if the failure concerns them all: one at a time
// after a trial, and all at once if the group has lost its leader.
func (w *walker) suspectPeers(ctx context.Context, failed *planner.Item, diag int) {
	c := w.s.Group(failed.Group)
	if c == nil {
		return
	}
	restoreAll := func() {
		for _, lane := range slices.Backward(slices.Concat(c.Batches...)) {
			if m := (member{c.Name, lane}); w.mustServe(m) {
				w.failures[m] = diag
				w.books[lane].history.end(w.passed[m], ledger.Failed)
				w.queueRestore(&restore{failed: w.passed[m], diag: diag})
			}
		}
	}
	if c.Together && w.addChanged(look{}, c) {
		w.awaitLeader(ctx, c, failed.Lane, electionLasts, func() {
			w.account(diag, c.Name+" has no leader, so all its changed members go back.")
			restoreAll()
			for _, r := range w.restores {
				r.urgent = r.urgent || r.failed.Group == c.Name
			}
		})
	}
	if failed.Trial {
		restoreAll()
	}
}

// awaitLeader calls otherwise if members of a group keep waiting for a leader. The failed one is asked only if its lane
// is idle.
func (w *walker) awaitLeader(ctx context.Context, c *rollout.State, failed string, patience time.Duration,
	otherwise func()) {
	l, omitted := lookAtAll(c, patience), w.s.Busy[failed]
	if omitted {
		delete(l, member{c.Name, failed})
	}
	w.ask(ctx, l, func(h plan.Health) bool { return h.State != plan.Waits }, func(seen map[member]verdict) {
		waits, led := false, false
		for _, v := range seen {
			waits, led = waits || v.State == plan.Waits, led || v.Led() || v.err != nil
		}
		switch {
		case !waits || led || ctx.Err() != nil:
		case omitted && !w.s.Busy[failed]:
			w.awaitLeader(ctx, c, failed, 0, otherwise)
		default:
			otherwise()
		}
	})
}
