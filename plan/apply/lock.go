package apply

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/planner"
)

const (
	// lockPoll is how often a lock that somebody else holds is tried again.
	lockPoll = 200 * time.Millisecond
	// Two runs that begin less than together apart may each get some of the locks. yields is
	// how long the one that can't get all of them takes, at most, to notice that and to release
	// its own.
	together, yields = 30 * time.Second, 10 * time.Second
	// named is how long a run takes to write its name into a lock that it took.
	named = 2 * time.Second
)

// lock takes the locks of the lanes that a walk touches, except those taken while reading.
// whole reports whether all of them were taken then.
func lock(ctx context.Context, p *planner.Plan, touched []string, lanes plan.Lanes,
	o Options) (locked map[string]plan.Lane, whole bool, ds diag.List) {
	locked = map[string]plan.Lane{}
	for _, n := range touched {
		if l := p.Read.Locked[n]; l != nil {
			locked[n] = l
			delete(p.Read.Locked, n)
		}
	}
	p.Release()
	whole = len(locked) == len(touched)
	return locked, whole, lockAll(ctx, touched, locked, lanes, o)
}

// Lock takes the locks of lanes for work that has no plan. names must be sorted. The caller releases
// the locks with fleet.Unlock.
func Lock(ctx context.Context, names []string, lanes plan.Lanes, o Options) (map[string]plan.Lane, diag.List) {
	locked := map[string]plan.Lane{}
	return locked, lockAll(ctx, names, locked, lanes, o)
}

// lockAll takes the locks of all lanes, or releases those in got, which it has.
//
// Two runs that begin together may each get some of the locks. A run that waits for a lane
// therefore releases the locks of all lanes that come after it by name: the run that has the
// first lane gets the others, and there is no deadlock.
func lockAll(ctx context.Context, names []string, got map[string]plan.Lane, lanes plan.Lanes, o Options) diag.List {
	began, next := time.Now(), without(names, got)
	w := waiting{events: plan.Options{Events: o.Events}}
	defer w.over()
	for len(next) > 0 {
		refused := tryLocks(ctx, next, got, lanes, o.Holder)
		if len(refused) == 0 {
			next = without(names, got)
			continue
		}
		first := refused[0]
		after := map[string]plan.Lane{}
		for n, l := range got {
			if n > first.Lane {
				after[n] = l
				delete(got, n)
			}
		}
		fleet.Unlock(after)
		if time.Since(began) >= patience(refused, len(got) > 0, o) {
			fleet.Unlock(got)
			clear(got)
			var ds diag.List
			for _, e := range refused {
				ds = append(ds, lockProblem(e.Lane, e.Err))
			}
			return ds
		}
		if o.LockTimeout == 0 && finishing(refused) {
			began = time.Now() // the lock has no name for a moment when that ends, which needs its own patience
		}
		next = []string{first.Lane}
		w.tell(first)
		select {
		case <-ctx.Done():
		case <-o.Stop:
			fleet.Unlock(got)
			clear(got)
			return diag.List{{Kind: diag.Interrupted, Summary: "Interrupted", Detail: "The run was stopped while waiting for a lock. Nothing was changed."}}
		case <-time.After(lockPoll):
		}
	}
	return nil
}

// tryLocks tries the locks of all lanes once, at the same time, and returns those that it
// didn't get, sorted by name.
func tryLocks(ctx context.Context, names []string, got map[string]plan.Lane, lanes plan.Lanes,
	by plan.Holder) []fleet.Error {
	want := map[string]bool{}
	for _, n := range names {
		want[n] = true
	}
	var mu sync.Mutex
	return fleet.Each(want, func(name string, _ bool) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		l, err := lanes.Open(ctx, name)
		if err == nil {
			err = l.Lock(ctx, by, nil)
		}
		if err == nil {
			mu.Lock()
			got[name] = l
			mu.Unlock()
		}
		return err
	})
}

func without(names []string, got map[string]plan.Lane) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return got[n] != nil })
}

// waiting reports which lock the run waits for.
type waiting struct {
	events plan.Options
	lane   string
	text   string
}

func (w *waiting) tell(e fleet.Error) {
	var held *plan.LockedError
	if !errors.As(e.Err, &held) {
		return
	}
	text := "another run (" + held.Holder.Who + "@" + held.Holder.Host + ", pid " + strconv.Itoa(held.Holder.PID) + ")"
	if held.Gone {
		text = "the host to finish what a killed run started"
		if held.Doing != "" {
			text += " (" + held.Doing + ")"
		}
	}
	if e.Lane == w.lane && text == w.text {
		return
	}
	w.over()
	w.lane, w.text = e.Lane, text
	w.events.Emit(plan.Event{Type: plan.Waiting, Lane: e.Lane, Op: text})
}

// over reports that the wait has ended.
func (w *waiting) over() {
	if w.lane != "" {
		w.events.Emit(plan.Event{Type: plan.Waiting, Lane: w.lane})
	}
	w.lane = ""
}

// finishing reports whether all refused locks belong to runs that are gone. The hosts finish
// the work of these runs by themselves, so the walk waits even without -lock-timeout.
func finishing(refused []fleet.Error) bool {
	return !slices.ContainsFunc(refused, func(e fleet.Error) bool {
		var held *plan.LockedError
		return !errors.As(e.Err, &held) || !held.Gone
	})
}

// patience is how long to retry locks that were refused. ahead: this run holds locks of lanes
// that come before them.
func patience(refused []fleet.Error, ahead bool, o Options) time.Duration {
	if o.LockTimeout == 0 && finishing(refused) {
		return math.MaxInt64
	}
	most := o.LockTimeout
	for _, e := range refused {
		var held *plan.LockedError
		switch {
		case !errors.As(e.Err, &held):
			return 0 // waiting does not help
		case held.Holder.Run == "":
			most = max(most, named)
		case ahead && held.Holder.Since.Sub(o.Holder.Since).Abs() < together:
			most = max(most, yields)
		}
	}
	return most
}

func lockProblem(lane string, err error) diag.Diagnostic {
	var held *plan.LockedError
	var lost *plan.UnreachableError
	switch {
	case errors.As(err, &held) && held.Gone:
		return diag.Diagnostic{Kind: diag.LockHeld, Host: lane, Summary: "Host is still at work",
			Detail: fmt.Sprintf("%s. Nothing was changed. Set a longer -lock-timeout, or omit it to wait until the "+
				"host is done.", diag.Capitalize(held.Error()))}
	case errors.As(err, &held) && held.Expires:
		return diag.Diagnostic{Kind: diag.LockHeld, Summary: "Lock is held", Detail: fmt.Sprintf(
			"%s. Nothing was changed. Wait for that run with -lock-timeout.", diag.Capitalize(held.Error()))}
	case errors.As(err, &lost) && lost.API:
		return diag.Diagnostic{Kind: diag.Unreachable, Summary: "Cluster could not be locked",
			Detail: fmt.Sprintf("%s: %s Nothing was changed.", lane, lost.Reason)}
	case errors.As(err, &held):
		return diag.Diagnostic{Kind: diag.LockHeld, Host: lane, Summary: "Lock is held",
			Detail: fmt.Sprintf("%s. Nothing was changed. Wait for that run with -lock-timeout. "+
				"If you are certain that it is dead, release the lock with: clusterform lock break %s",
				diag.Capitalize(held.Error()), lane)}
	case errors.As(err, &lost):
		return diag.Diagnostic{Kind: diag.Unreachable, Host: lane, Summary: "Host could not be locked", Detail: fmt.Sprintf("Host %s: %s Nothing was changed.", lane, lost.Reason)}
	}
	return diag.Diagnostic{Host: lane, Summary: "Host could not be locked", Detail: fmt.Sprintf("Host %s: %v. Nothing was changed.", lane, err)}
}
