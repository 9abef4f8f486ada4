package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/diag"
)

// reading is what was learned of all lanes.
type reading struct {
	lanes    []string // all lanes concerned, sorted
	facts    map[string]Facts
	ledgers  map[string]*Ledger
	others   map[string][]byte // see Reading
	errs     map[string]error  // of the lanes that are unreachable
	readOnly map[string]string // see Reading
	// left are lanes that only ledgers remember.
	left map[string]bool
	// forgotten are those that must no longer be contacted.
	forgotten map[string]MemberRef
	// beside are lanes that the plan doesn't change, but whose groups it must know.
	beside map[string]bool
	// locked are the lanes that were read under their lock, held those that another run has
	// locked.
	locked map[string]Lane
	held   map[string]bool
}

func newReading(beside map[string]bool) *reading {
	return &reading{facts: map[string]Facts{}, ledgers: map[string]*Ledger{}, others: map[string][]byte{}, errs: map[string]error{}, readOnly: map[string]string{},
		left: map[string]bool{}, forgotten: map[string]MemberRef{}, beside: beside, locked: map[string]Lane{}, held: map[string]bool{}}
}

// readLanes asks every lane everything at once: one round trip each. Lanes that
// only ledgers name are read in a second wave.
func readLanes(ctx context.Context, d *Desired, kept []*Resource, lanes Lanes, o Options) (*reading, diag.List) {
	queries, beside := queriesByLane(kept), map[string]bool{}
	if o.part() {
		whole := queriesByLane(withGroups(d, kept))
		for name := range whole {
			_, asked := queries[name]
			beside[name] = !asked
		}
		queries = whole
	} else {
		for name := range d.Members {
			if _, ok := queries[name]; !ok {
				queries[name] = nil // for its ledger
			}
		}
	}
	r := newReading(beside)
	ds := r.wave(ctx, d, queries, lanes, o)
	if !o.part() {
		here := map[MemberRef]bool{} // addresses of declared hosts
		for _, ref := range d.Members {
			here[ref.endpoint()] = true
		}
		ds = append(ds, r.replaced(d, here)...)
		declared, indexed := len(r.lanes), slices.ContainsFunc(r.lanes, r.isIndex)
		ds = append(ds, r.wave(ctx, d, r.departed(d, r.lanes, here, lanes, o), lanes, o)...)
		if !indexed {
			former := slices.DeleteFunc(slices.Clone(r.lanes[declared:]), func(lane string) bool { return !r.isIndex(lane) })
			ds = append(ds, r.wave(ctx, d, r.departed(d, former, here, lanes, o), lanes, o)...)
			ds = append(ds, r.unindexed(d)...)
		}
		r.reachedTwice(d)
	}
	ds = append(ds, r.forget(d, o)...)
	sort.Strings(r.lanes)
	return r, ds
}

func (r *reading) isIndex(lane string) bool { return r.ledgers[lane] != nil && r.ledgers[lane].Index }

// departed joins the hosts that the ledgers of these lanes list, and that are no longer declared.
// It returns them without queries. here are the addresses of declared hosts.
func (r *reading) departed(d *Desired, from []string, here map[MemberRef]bool, lanes Lanes, o Options) map[string][]Query {
	gone := map[string][]Query{}
	for _, lane := range from {
		for m, ref := range ledgerMembers(r.ledgers[lane]) {
			switch _, declared := d.Members[m]; {
			case declared, here[ref.endpoint()]: // the latter is a declared host under another name
			case slices.Contains(o.Forget, m):
				r.forgotten[m] = ref
			case !r.left[m]:
				r.left[m], gone[m] = true, nil
				lanes.Join(m, ref)
			}
		}
	}
	return gone
}

// unindexed warns when the index hosts are unreachable.
func (r *reading) unindexed(d *Desired) diag.List {
	most := 0
	for _, l := range r.ledgers {
		if most = max(most, len(l.Members)); l.Index {
			return nil
		}
	}
	if len(r.errs) < indexHosts || most == 0 || most >= len(d.Members) {
		return nil
	}
	return diag.List{{Severity: diag.Warning, Summary: "Removed hosts can't be found",
		Detail: "None of the hosts whose ledgers list all members is reachable. " +
			"If you removed a host from the configuration, it stays as it is until one of them answers."}}
}

func ledgerMembers(l *Ledger) map[string]MemberRef {
	if l == nil {
		return nil
	}
	return l.Members
}

func queriesByLane(rs []*Resource) map[string][]Query {
	out := map[string][]Query{}
	seen := map[string]map[string]bool{}
	for _, r := range rs {
		have := seen[r.Lane]
		if have == nil {
			have = map[string]bool{}
			seen[r.Lane] = have
			out[r.Lane] = nil
		}
		for _, q := range slices.Concat(r.Spec.Queries(), r.Asks) {
			if k := q.Key(); !have[k] {
				have[k] = true
				out[r.Lane] = append(out[r.Lane], q)
			}
		}
	}
	return out
}

// withGroups adds the rest of every group that a plan of a part touches: whether a
// member may be disturbed depends on all of them.
func withGroups(d *Desired, kept []*Resource) []*Resource {
	touched := map[string]bool{}
	for _, r := range kept {
		if r.Group != "" {
			touched[r.Group] = true
		}
	}
	out := slices.Clone(kept)
	for _, r := range d.Resources {
		if touched[r.Group] {
			out = append(out, r)
		}
	}
	return out
}

func (r *reading) wave(ctx context.Context, d *Desired, queries map[string][]Query, lanes Lanes, o Options) diag.List {
	names := make([]string, 0, len(queries))
	for n := range queries {
		names = append(names, n)
	}
	sort.Strings(names)
	type answer struct {
		reading Reading
		err     error
		locked  Lane
		held    bool
	}
	answers := make([]answer, len(names))
	var wg sync.WaitGroup
	var mu sync.Mutex // one event at a time
	done := 0
	slots := make(chan struct{}, o.parallelism())
	for i, n := range names {
		wg.Add(1)
		go func() {
			defer wg.Done()
			slots <- struct{}{}
			defer func() { <-slots }()
			mu.Lock()
			o.emit(Event{Type: ReadStart, Lane: n, Total: len(names)})
			mu.Unlock()
			a := &answers[i]
			if o.Lock != nil {
				a.locked, a.held, a.err = lockFirst(ctx, lanes, n, *o.Lock, queries[n])
			}
			if a.err == nil {
				a.reading, a.err = readOne(ctx, lanes, n, queries[n])
			}
			mu.Lock()
			done++
			o.emit(Event{Type: ReadDone, Lane: n, Done: done, Total: len(names)})
			mu.Unlock()
		}()
	}
	wg.Wait()
	var ds diag.List
	for i, n := range names {
		r.lanes = append(r.lanes, n)
		a := answers[i]
		if a.locked != nil {
			r.locked[n] = a.locked
		}
		if a.held {
			r.held[n] = true
		}
		if a.err != nil {
			reason := reasonOf(a.err)
			r.errs[n] = a.err
			sev := diag.Error
			if o.AllowUnreachable || r.beside[n] {
				sev = diag.Warning
			}
			detail := fmt.Sprintf("Host %s: %s What would change there is unknown, and the host counts as down. Plan without it with -allow-unreachable, or plan only other hosts with -limit.", n, reason)
			switch {
			case r.beside[n]:
				detail = fmt.Sprintf("Host %s: %s %[1]s is left out of this plan, and counts as down.", n, reason)
			case r.left[n]:
				detail += fmt.Sprintf(" It is no longer declared: if it is gone permanently, add -forget=%s.", n)
			}
			ds = append(ds, diag.Diagnostic{Severity: sev, Kind: diag.Unreachable, Host: n, Subject: d.HostSource[n].Ptr(),
				Summary: "Host could not be read", Detail: detail})
			continue
		}
		l, err := ParseLedger(a.reading.Ledger)
		if err != nil {
			file := ""
			if a.reading.LedgerAt != "" {
				file = " It is " + a.reading.LedgerAt + "."
			}
			ds = append(ds, diag.Diagnostic{Host: n, Subject: d.HostSource[n].Ptr(), Summary: "Ledger cannot be used",
				Detail: fmt.Sprintf("On host %s, %v.%s Without it clusterform doesn't know what it owns there. Restore the file from a backup, or remove it: the next apply then adopts what matches, but doesn't remove what has left the configuration since.", n, err, file)})
			l, _ = ParseLedger(nil)
			l.unread = true
		}
		r.facts[n], r.ledgers[n] = a.reading.Facts, l
		if a.reading.ReadOnly != "" {
			r.readOnly[n] = a.reading.ReadOnly
		}
		if len(a.reading.Others) > 0 {
			r.others[n] = a.reading.Others
		}
	}
	return ds
}

// reasonOf says in a sentence why a lane is unreachable.
func reasonOf(err error) string {
	reason := err.Error()
	var u *UnreachableError
	if errors.As(err, &u) {
		reason = u.Reason
	}
	return strings.TrimSuffix(reason, ".") + "."
}

func readOne(ctx context.Context, lanes Lanes, name string, qs []Query) (Reading, error) {
	l, err := lanes.Open(ctx, name)
	if err != nil {
		return Reading{}, err
	}
	return l.Read(ctx, qs)
}

// lockFirst takes the lock of a lane before it is read, if it can. An error means that the lane
// is unreachable; reading or Walk reports any other problem.
func lockFirst(ctx context.Context, lanes Lanes, name string, by Holder, qs []Query) (locked Lane, held bool, err error) {
	l, err := lanes.Open(ctx, name)
	if err != nil {
		return nil, false, err
	}
	if f, ok := l.(Foretold); ok {
		f.Foretell(qs)
	}
	err = l.Lock(ctx, by)
	var other *LockedError
	var lost *UnreachableError
	switch {
	case err == nil:
		return l, false, nil
	case errors.As(err, &other):
		return nil, true, nil
	case errors.As(err, &lost), ctx.Err() != nil:
		return nil, false, err
	}
	return nil, false, nil
}
