// Package fleet reads all lanes of a configuration at once: their facts and ledgers, and the hosts
// that only ledgers still name. Start reading at Read.
package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// State is what was learned of all lanes.
type State struct {
	At      time.Time // when the reading began
	desired *plan.Desired
	options plan.Options
	all     plan.Lanes
	outside *State // see AllLedgers

	Lanes    []string // all lanes concerned, sorted
	Facts    map[string]plan.Facts
	Ledgers  map[string]*ledger.Ledger
	Others   map[string][]byte // see Reading
	Errs     map[string]error  // of the lanes that are unreachable
	ReadOnly map[string]string // see Reading
	// Left are lanes that only ledgers remember.
	Left map[string]bool
	// Forgotten are those that must no longer be contacted.
	Forgotten map[string]plan.MemberRef
	// Beside are lanes that the plan doesn't change, but whose groups it must know.
	Beside map[string]bool
	// Drained hosts count as down; see plan.Drain. Paused are those of them that the plan leaves out.
	Drained, Paused map[string]bool
	// Drains has the records of all drained hosts that the ledgers know.
	Drains map[string]plan.Drain
	// Locked are the lanes that were read under their lock, held those that another run has
	// locked.
	Locked map[string]plan.Lane
	Held   map[string]bool
}

func Empty(beside map[string]bool) *State {
	return &State{Facts: map[string]plan.Facts{}, Ledgers: map[string]*ledger.Ledger{}, Others: map[string][]byte{},
		Errs: map[string]error{}, ReadOnly: map[string]string{},
		Left: map[string]bool{}, Forgotten: map[string]plan.MemberRef{}, Beside: beside, Locked: map[string]plan.Lane{},
		Held: map[string]bool{}, Drained: map[string]bool{}, Paused: map[string]bool{}}
}

// Read asks every lane everything at once: one round trip each. Lanes that
// only ledgers name are read in a second wave.
func Read(ctx context.Context, d *plan.Desired, kept []*plan.Resource, lanes plan.Lanes, o plan.Options) (*State,
	diag.List) {
	queries, beside := QueriesByLane(kept), map[string]bool{}
	if o.Partial() {
		concerned := slices.Concat(d.Resources, kept) // of maintenance: an outage matters to other hosts' groups too
		if o.Maintenance == "" {
			concerned = withGroups(d, kept)
		}
		whole := QueriesByLane(concerned)
		for name := range d.Members {
			if o.Drain != nil {
				whole[name] = slices.Clip(whole[name]) // any host may be an index host, and record the drain
			}
		}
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
		for name := range d.APIs {
			queries[name] = slices.Clip(queries[name]) // likewise
		}
	}
	r := Empty(beside)
	r.desired, r.options, r.all, r.At = d, o, lanes, time.Now()
	ds := r.wave(ctx, d, queries, lanes, o)
	if !o.Partial() {
		here := map[plan.MemberRef]bool{} // addresses of declared hosts
		for _, ref := range d.Members {
			here[ref.Endpoint()] = true
		}
		ds = append(ds, r.replaced(d, here)...)
		declared, indexed := len(r.Lanes), slices.ContainsFunc(r.Lanes, r.isIndex)
		ds = append(ds, r.wave(ctx, d, r.departed(d, r.Lanes, here, lanes, o), lanes, o)...)
		if !indexed {
			former := slices.DeleteFunc(slices.Clone(r.Lanes[declared:]), func(lane string) bool {
				return !r.isIndex(lane)
			})
			ds = append(ds, r.wave(ctx, d, r.departed(d, former, here, lanes, o), lanes, o)...)
			ds = append(ds, r.unindexed(d)...)
		}
		r.reachedTwice(d)
	}
	ds = append(ds, r.forget(d, o)...)
	ds = append(ds, r.shrunk(d, o)...)
	sort.Strings(r.Lanes)
	return r, r.drains(ctx, d, o, ds)
}

func (r *State) isIndex(lane string) bool { return r.Ledgers[lane] != nil && r.Ledgers[lane].Index }

// departed joins the hosts that the ledgers of these lanes list, and that are no longer declared.
// It returns them without queries. here are the addresses of declared hosts.
func (r *State) departed(d *plan.Desired, from []string, here map[plan.MemberRef]bool, lanes plan.Lanes,
	o plan.Options) map[string][]plan.Query {
	gone := map[string][]plan.Query{}
	for _, lane := range from {
		for m, ref := range r.Ledgers[lane].Listed() {
			switch _, declared := d.Members[m]; {
			case declared, here[ref.Endpoint()]: // the latter is a declared host under another name
			case slices.Contains(o.Forget, m):
				r.Forgotten[m] = ref
			case !r.Left[m]:
				r.Left[m], gone[m] = true, nil
				lanes.Join(m, ref)
			}
		}
	}
	return gone
}

// unindexed warns when the index hosts are unreachable.
func (r *State) unindexed(d *plan.Desired) diag.List {
	most := 0
	for _, l := range r.Ledgers {
		if most = max(most, len(l.Members)); l.Index {
			return nil
		}
	}
	if len(r.Errs) < ledger.IndexHosts || most == 0 || most >= len(d.Members) {
		return nil
	}
	return diag.List{{Severity: diag.Warning, Summary: "Removed hosts can't be found",
		Detail: "None of the hosts whose ledgers list all members is reachable. " +
			"If you removed a host from the configuration, it stays as it is until one of them answers."}}
}

// withGroups adds the rest of every group that a plan of a part touches: whether a
// member may be disturbed depends on all of them.
func withGroups(d *plan.Desired, kept []*plan.Resource) []*plan.Resource {
	touched := map[string]bool{}
	for _, r := range kept {
		for _, name := range r.Groups() {
			touched[name] = true
		}
	}
	for _, g := range d.Groups {
		for _, name := range g.Reads {
			touched[name] = touched[name] || touched[g.Name]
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

func (r *State) wave(ctx context.Context, d *plan.Desired, queries map[string][]plan.Query, lanes plan.Lanes,
	o plan.Options) diag.List {
	names := make([]string, 0, len(queries))
	for n := range queries {
		names = append(names, n)
	}
	sort.Strings(names)
	type answer struct {
		reading plan.Reading
		err     error
		locked  plan.Lane
		held    bool
		ledger  *ledger.Ledger
		damage  error // of the ledger
	}
	answers := make([]answer, len(names))
	var wg sync.WaitGroup
	var mu sync.Mutex // one event at a time
	done := 0
	slots := make(chan struct{}, o.Workers())
	for i, n := range names {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			mu.Lock()
			o.Emit(plan.Event{Type: plan.ReadStart, Lane: n, Total: len(names)})
			mu.Unlock()
			a := &answers[i]
			if o.Lock != nil {
				a.locked, a.held, a.err = lockFirst(ctx, lanes, n, *o.Lock, queries[n])
			}
			if a.err == nil {
				a.reading, a.err = ReadOne(ctx, lanes, n, queries[n])
			}
			if a.err == nil {
				a.ledger, a.damage = ledger.Parse(a.reading.Ledger)
				a.reading.Ledger = nil
			}
			mu.Lock()
			done++
			o.Emit(plan.Event{Type: plan.ReadDone, Lane: n, Done: done, Total: len(names)})
			mu.Unlock()
		})
	}
	wg.Wait()
	var ds diag.List
	for i, n := range names {
		r.Lanes = append(r.Lanes, n)
		a := answers[i]
		if a.locked != nil {
			r.Locked[n] = a.locked
		}
		if a.held {
			r.Held[n] = true
		}
		if a.err != nil {
			reason := ReasonAfterName(n, a.err)
			r.Errs[n] = a.err
			sev := diag.Error
			if o.AllowUnreachable || r.Beside[n] {
				sev = diag.Warning
			}
			detail := fmt.Sprintf("Host %s: %s\n\nWhat would change there is unknown, and the host counts as down.%s",
				n, reason, waysAround(o))
			summary := "Host could not be read"
			switch {
			case d.APIs[n] != nil:
				summary = "Cluster could not be read"
				detail = fmt.Sprintf("%s: %s What would change there is unknown. "+
					"Plan without it with -allow-unreachable.", n, reason)
			case r.Beside[n]:
				detail = fmt.Sprintf("Host %s: %s %[1]s is left out of this plan, and counts as down.", n, reason)
			case r.Left[n]:
				detail += fmt.Sprintf("\n\n%s is no longer declared. If it needs its own login, declare it again "+
					"in a host block that no other block uses, and apply: that stops and removes what clusterform "+
					"made there. After that, or if it is gone permanently, remove it with -forget=%[1]s. "+
					"That flag alone leaves its daemons running.", n)
			}
			if d.APIs[n] == nil && ctx.Err() == nil && timedOut(a.err) {
				detail += " If it is only slow, plan again, or raise -read-timeout."
			}
			ds = append(ds, diag.Diagnostic{Severity: sev, Kind: diag.Unreachable, Host: n,
				Subject: d.HostSource[n].Ptr(),
				Summary: summary, Detail: detail})
			continue
		}
		l, err := a.ledger, a.damage
		if err != nil {
			file := ""
			if a.reading.LedgerAt != "" {
				file = " It is " + a.reading.LedgerAt + "."
			}
			ds = append(ds, diag.Diagnostic{Host: n, Subject: d.HostSource[n].Ptr(), Summary: "Ledger cannot be used",
				Detail: fmt.Sprintf("On host %s, %v.%s Without it clusterform doesn't know what it owns there. "+
					"Restore the file from a backup, or remove it: the next apply then adopts what matches, but "+
					"doesn't remove what has left the configuration since.", n, err, file)})
			l, _ = ledger.Parse(nil)
			l.Unusable = true
		}
		r.Facts[n], r.Ledgers[n] = a.reading.Facts, l
		if a.reading.ReadOnly != "" {
			r.ReadOnly[n] = a.reading.ReadOnly
		}
		if len(a.reading.Others) > 0 {
			r.Others[n] = a.reading.Others
		}
	}
	return ds
}

// timedOut reports whether a lane was reached, and took too long to answer.
func timedOut(err error) bool {
	_, unreachable := errors.AsType[*plan.UnreachableError](err)
	return !unreachable && errors.Is(err, context.DeadlineExceeded)
}

// waysAround names the flags that plan without an unreachable host. drain and undrain have none: they are about
// that host.
func waysAround(o plan.Options) string {
	switch {
	case o.Drain != nil || o.AllowUnreachable:
		return ""
	case o.Partial():
		return " Plan without it with -allow-unreachable."
	}
	return " Plan without it with -allow-unreachable, or plan only other hosts with -limit."
}

// ReasonOf says in a sentence why a lane is unreachable.
func ReasonOf(err error) string {
	reason := err.Error()
	if u, ok := errors.AsType[*plan.UnreachableError](err); ok {
		reason = u.Reason
	}
	return strings.TrimSuffix(reason, ".") + "."
}

// ReasonAfterName is ReasonOf for a text that has just named the lane.
func ReasonAfterName(lane string, err error) string {
	reason := ReasonOf(err)
	if rest, named := strings.CutPrefix(reason, lane+" "); named && timedOut(err) {
		return "it " + rest
	}
	return reason
}

// lockFirst takes the lock of a lane before it is read, if it can. An error means that the lane
// is unreachable; reading or Walk reports any other problem.
func lockFirst(ctx context.Context, lanes plan.Lanes, name string, by plan.Holder, qs []plan.Query) (locked plan.Lane,
	held bool, err error) {
	l, err := lanes.Open(ctx, name)
	if err != nil {
		return nil, false, err
	}
	err = l.Lock(ctx, by, append([]plan.Query{}, qs...))
	var other *plan.LockedError
	var lost *plan.UnreachableError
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

// Planned says that a lane was read as one that the plan may change.
func (r *State) Planned(lane string) bool {
	_, lost := r.Errs[lane]
	return !lost && r.Ledgers[lane] != nil && !r.Beside[lane]
}

// Answered says that anything is known of a lane.
func (r *State) Answered(lane string) bool {
	_, lost := r.Errs[lane]
	return !lost && r.Facts[lane] != nil
}

// ReadMore runs the queries of resources that weren't asked yet: one more round trip on the lanes
// that have any.
func (r *State) ReadMore(ctx context.Context, rs []*plan.Resource) diag.List {
	more := plan.Missing{}
	for lane, qs := range QueriesByLane(rs) {
		if _, lost := r.Errs[lane]; !lost {
			more.Add(lane, r.Facts[lane].Lacks(qs...)...)
		}
	}
	return r.ReadAlso(ctx, more)
}

// ReadAlso adds the answers to further queries to what was read.
func (r *State) ReadAlso(ctx context.Context, more map[string][]plan.Query) diag.List {
	extra, o := Empty(r.Beside), r.options
	o.Lock = nil // taken already, where it could be
	ds := extra.wave(ctx, r.desired, more, r.all, o)
	for lane, f := range extra.Facts {
		r.Facts[lane] = Merged(r.Facts[lane], f)
	}
	maps.Copy(r.Errs, extra.Errs)
	return ds
}

// Peek returns the answers and ledgers of lanes that aren't part of the plan, and doesn't keep them. It leaves out
// the lanes that don't answer.
func (r *State) Peek(ctx context.Context, queries map[string][]plan.Query) *State {
	extra, o := Empty(nil), r.options
	o.Lock = nil
	extra.wave(ctx, r.desired, queries, r.all, o)
	return extra
}

// AllLedgers returns the plan's ledgers with those of the hosts that a partial plan hasn't read. The first call costs a
// round trip on these hosts.
func (r *State) AllLedgers(ctx context.Context) map[string]*ledger.Ledger {
	if r.outside == nil {
		unread := map[string][]plan.Query{}
		for host := range r.desired.Members {
			if r.Ledgers[host] == nil && r.Errs[host] == nil && !r.options.Excludes(host) {
				unread[host] = nil
			}
		}
		r.outside = r.Peek(ctx, unread)
	}
	all := maps.Clone(r.outside.Ledgers)
	maps.Copy(all, r.Ledgers)
	return all
}

// With returns the facts of all lanes, with further facts and a ledger for one of them.
func (r *State) With(lane string, facts plan.Facts, l *ledger.Ledger) *State {
	out := Empty(nil)
	maps.Copy(out.Facts, r.Facts)
	out.Facts[lane], out.Ledgers[lane] = Merged(r.Facts[lane], facts), l
	return out
}
