package plan

import (
	"bytes"
	"maps"
	"sort"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan/rollout"
)

// book keeps the ledger of one lane during a walk.
type book struct {
	ledger  *Ledger
	written []byte // what is on the lane, nil for nothing
	next    int    // next order number
	old     map[string]Entry
	// members are the Members of the ledger once everything has ended well; nil keeps them.
	members map[string]MemberRef
	// into is the directory for this run's copies of files; see Batch.Into.
	into string
	// begun are the groups whose members on the lane this run has begun to change.
	begun map[string]bool
	// back: the run is a rollback.
	back bool
	// gone: nothing of this configuration stays on the lane.
	gone bool
	// intended is what this run will make here and hasn't begun; nil until the ledger has
	// recorded it.
	intended map[string]bool
	// failed: the ledger could not be written on its own. note doesn't try that again, or it
	// would ask an unreachable lane forever.
	failed bool
}

// touched are the lanes that a walk writes to: those with something to do, those
// where something is adopted, those whose list of members is out of date, those
// that a run left unsettled, and those where another run was at work.
func (p *Plan) touched() []string {
	set := map[string]bool{}
	for _, it := range p.Items {
		if it.Change.IsChange() || it.Change.Action == Wait || p.keepsBooks(it) || p.takesBack(it.Lane) {
			set[it.Lane] = true
		}
		if it.Change.IsChange() {
			for _, lane := range p.owed[it.Key()] {
				set[lane] = true
			}
		}
	}
	// Whoever holds a lock may be about to change what was read.
	for lane := range p.held {
		set[lane] = true
	}
	if p.whole() && !p.Options.Rollback {
		for lane, l := range p.ledgers {
			_, declared := p.desired.Members[lane]
			switch {
			case l.Unsettled, len(p.stillOwed(l.PendingTriggers)) < len(l.PendingTriggers):
				set[lane] = true
			case p.Options.Destroy || !declared:
				// Nothing is owned there any more, or soon won't be: the ledger goes too.
				if len(l.Owned)+len(l.Members) > 0 {
					set[lane] = true
				}
			case len(l.Owned) > 0 && !p.listsMembers(lane, l):
				set[lane] = true
			}
		}
	}
	out := make([]string, 0, len(set))
	for n := range set {
		if _, lost := p.Unreachable[n]; !lost {
			out = append(out, n)
		}
	}
	sort.Strings(out)
	return out
}

// whole reports whether the plan is of the whole configuration.
func (p *Plan) whole() bool {
	return !p.Options.part() && len(p.Unreachable) == 0
}

// NothingToDo reports whether a walk would write nothing at all, not even a
// ledger.
func (p *Plan) NothingToDo() bool { return len(p.touched()) == 0 }

// on returns the items of a lane in the plan's order. Only the goroutine that walks may call
// it.
func (p *Plan) on(lane string) []*Item {
	if p.byLane == nil {
		p.byLane = map[string][]*Item{}
		for _, it := range p.Items {
			p.byLane[it.Lane] = append(p.byLane[it.Lane], it)
		}
	}
	return p.byLane[lane]
}

func (p *Plan) book(lane string, by Holder) *book {
	old := p.ledgers[lane]
	b := &book{ledger: &Ledger{Schema: LedgerSchema, Name: p.Name, Run: by.Run, By: by.Who + "@" + by.Host, At: by.Since.UTC().Truncate(time.Second), Owned: map[string]Entry{}, Members: map[string]MemberRef{}}}
	// The run's ID is random, and the lane's name makes this one unique within the run.
	b.ledger.ID = hash([]byte(by.Run + "@" + lane))[:16]
	if old != nil {
		b.old = old.Owned
		maps.Copy(b.ledger.Owned, old.Owned)
		maps.Copy(b.ledger.Members, old.Members)
		b.ledger.Index, b.ledger.Unsettled, b.ledger.PendingTriggers = old.Index, old.Unsettled, p.stillOwed(old.PendingTriggers)
		if old.Last != nil {
			last := *old.Last
			last.Changed, last.Working = maps.Clone(last.Changed), maps.Clone(last.Working)
			b.ledger.Last = &last
		}
		if len(old.Owned) > 0 || len(old.Members) > 0 {
			b.ledger.ID = old.ID
			if !old.edited {
				b.written = old.Bytes()
			}
		}
	}
	b.into, b.begun = hash(append([]byte(by.Run), b.written...))[:12], map[string]bool{}
	if p.Options.Rollback {
		b.back = true
		return b
	}
	if !p.Options.Destroy {
		b.list(p, lane)
	}
	_, declared := p.desired.Members[lane]
	b.gone = p.Options.Destroy || !declared
	for _, e := range b.ledger.Owned {
		b.next = max(b.next, e.Order+1)
	}
	for _, it := range p.on(lane) {
		if p.keepsBooks(it) {
			b.put(it, false)
			if it.New {
				e := b.ledger.Owned[string(it.Addr)]
				e.Adopted = true
				if from, moved := p.before(it); moved {
					e.Adopted, e.Existed = from.Adopted, from.Existed
				}
				b.ledger.Owned[string(it.Addr)] = e
			}
		}
	}
	return b
}

// before returns the entry of a shared object in another lane's ledger.
func (p *Plan) before(it *Item) (Entry, bool) {
	c := it.Spec.Claim()
	if !c.Shared {
		return Entry{}, false
	}
	for lane, l := range p.ledgers {
		if lane == it.Lane {
			continue
		}
		for _, e := range l.Owned {
			if e.Shared && e.about(c) {
				return e, true
			}
		}
	}
	return Entry{}, false
}

// put records what an item owns. It keeps what an older entry says about the object's origin.
func (b *book) put(it *Item, applying bool) {
	c := it.Spec.Claim()
	if c.IsZero() {
		return
	}
	e := Entry{Claim: c, Applying: applying, Group: it.Group, Left: it.Change.Left && (it.New || it.entry.Left)}
	e.Existed = it.Change.Action == Update || it.Change.Action == Replace
	began := func(old Entry) {
		if e.Order = old.Order; !old.Left || !it.Change.IsChange() {
			e.Adopted, e.Existed = old.Adopted, old.Existed
		}
	}
	if other, ok := b.ledger.Owned[string(it.Addr)]; ok && !other.about(c) {
		delete(b.ledger.Owned, string(it.Addr))
		b.ledger.Owned[formerly(string(it.Addr), other)] = other
	}
	if old, ok := b.ledger.Owned[string(it.Addr)]; ok {
		began(old)
		if applying {
			// If the run ends now, the parts it had before may still be there.
			e.Data = maps.Clone(e.Data)
			for k, v := range old.Data {
				if _, set := e.Data[k]; !set && e.Data != nil {
					e.Data[k] = v
				}
			}
		}
	} else {
		e.Order = b.next
		b.next++
	}
	if applying && c.Done {
		e.Data = b.ledger.Owned[string(it.Addr)].Data
	}
	if !applying && !e.Left {
		e.Digest = b.ledger.digest(it.Spec)
	}
	// The same thing under an older address is forgotten: its block was
	// renamed.
	for a, old := range b.ledger.Owned {
		if a != string(it.Addr) && old.about(c) {
			began(old)
			delete(b.ledger.Owned, a)
		}
	}
	b.ledger.Owned[string(it.Addr)] = e
}

// begin writes down the intent of a batch and returns the batch that writes the ledger.
func (b *book) begin(p *Plan, ba *rollout.Batch, l Lane) Batch {
	b.ledger.Unsettled = true
	if b.back {
		if b.ledger.Last != nil {
			b.ledger.Last.Working = nil
		}
		return b.changed()
	}
	b.intend(p, ba.Lane)
	for _, n := range ba.Nodes {
		it := p.item[n]
		if it.Change.IsChange() {
			b.record(p, it, l)
			b.owe(p, it)
		}
		if !it.Removal && it.Change.IsChange() {
			b.put(it, true)
			if a := string(it.Addr); b.intended[a] {
				// Order counts from when it is made, not from when it was planned.
				delete(b.intended, a)
				if e, ok := b.ledger.Owned[a]; ok {
					e.Order = b.next
					b.next++
					b.ledger.Owned[a] = e
				}
			}
		}
	}
	return b.changed()
}

// intend records everything that a run will make on the lane before the first operation there.
// Otherwise the next run would take files that a package installs, or the work of a killed run,
// for objects that were there before. It would also leave alone again what a baseline covered
// until now, such as a service that still has to restart.
func (b *book) intend(p *Plan, lane string) {
	if b.intended != nil {
		return
	}
	b.intended = map[string]bool{}
	next := b.next
	for _, it := range p.on(lane) {
		ends := it.Baseline != "" && it.Change.IsChange()
		if it.Removal || !ends && !(it.New && it.Change.Action == Create) {
			continue
		}
		if b.put(it, true); it.New {
			b.intended[string(it.Addr)] = true
		}
	}
	b.next = next // the order counts from when it is made
}

// done writes down that an item ended well.
func (b *book) done(it *Item) {
	switch {
	case b.back:
		if b.ledger.Last == nil {
			return
		}
		if past, ok := b.ledger.Last.Changed[string(it.Addr)]; ok {
			b.returned(it, past)
		}
	case it.Removal:
		delete(b.ledger.Owned, string(it.Addr))
		for a, e := range b.ledger.Owned { // declared under another address
			if c := it.entry.Claim; !c.IsZero() && e.about(c) {
				delete(b.ledger.Owned, a)
			}
		}
	case it.Change.IsChange():
		b.put(it, false)
	}
}

// changed returns a batch without steps. It has the ledger if that is not what the lane has.
func (b *book) changed() Batch {
	out := Batch{Into: b.into}
	if now := b.ledger.Bytes(); !bytes.Equal(now, b.written) {
		b.written, out.Ledger, out.Copies = now, now, b.ledger.Last.copies()
	}
	return out
}

// unwritten records that the lane may not have received the ledger.
func (b *book) unwritten() { b.written, b.failed = nil, true }

// final is like changed, but removes the ledger of a lane where nothing is left. settled:
// everything ended well on all lanes.
func (b *book) final(settled bool) Batch {
	if b.gone && len(b.ledger.Owned) == 0 {
		return Batch{Ledger: []byte{}}
	}
	b.ledger.Unsettled = b.ledger.Unsettled && !settled
	if last := b.ledger.Last; settled && last != nil {
		if last.Working = nil; b.back {
			last.Changed, last.Back = nil, true
		}
	}
	if settled && b.members != nil {
		b.ledger.Members = maps.Clone(b.members)
	}
	return b.changed()
}

type laneError struct {
	lane string
	err  error
}

// eachLane runs f for every lane at once and returns the errors, sorted by lane.
func eachLane[T any](m map[string]T, f func(string, T) error) []laneError {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var out []laneError
	for lane, v := range m {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if err := f(lane, v); err != nil {
				mu.Lock()
				out = append(out, laneError{lane, err})
				mu.Unlock()
			}
		}()
	}
	wg.Wait()
	sort.Slice(out, func(i, j int) bool { return out[i].lane < out[j].lane })
	return out
}
