package apply

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/rollout"
)

// book keeps the ledger of one lane during a walk.
type book struct {
	ledger  *ledger.Ledger
	written []byte // what is on the lane, nil for nothing
	next    int    // next order number
	old     map[string]plan.Entry
	// members are the Members of the ledger once everything has ended well; nil keeps them.
	members map[string]plan.MemberRef
	// into is the directory for this run's copies of files; see Batch.Into.
	into string
	// begun are the groups whose members on the lane this run has begun to change.
	begun map[string]bool
	// older are the resources whose working state an earlier run recorded, by address.
	older []string
	// back: the run is a rollback.
	back bool
	// aside: the run is maintenance. It must not replace the record of the last rollout, or settle it.
	aside bool
	// undrain is the host whose drain ends if the run succeeds.
	undrain string
	// gone: nothing of this configuration stays on the lane.
	gone bool
	// lastIndex: an index host leaves. Other hosts that leave may be found through it alone, so it
	// keeps its ledger until the run has ended well.
	lastIndex bool
	// intended is what this run will make here and hasn't begun; nil until the ledger has
	// recorded it.
	intended map[string]bool
	// failed: the ledger could not be written on its own. note doesn't try that again, or it
	// would ask an unreachable lane forever.
	failed  bool
	history history
	// checks are those that this run has made pending, and earlierChecks those of other runs.
	checks, earlierChecks *ledger.Checks
}

func (p *run) book(lane string, by plan.Holder) *book {
	old := p.Read.Ledgers[lane]
	b := &book{aside: p.Options.Maintenance != ""}
	b.ledger, b.members = p.NextLedger(lane)
	b.ledger.Run, b.ledger.By, b.ledger.At = by.Run, by.Who+"@"+by.Host, by.Since.UTC().Truncate(time.Second)
	b.earlierChecks = b.ledger.Checks
	if p.Options.Maintenance == plan.Verify && old != nil { // it is no change
		b.ledger.Run, b.ledger.By, b.ledger.At = old.Run, old.By, old.At
	}
	// The run's ID is random, and the lane's name makes this one unique within the run.
	b.ledger.ID = plan.Hash([]byte(by.Run + "@" + lane))[:16]
	if old != nil {
		b.old = old.Owned
		if len(old.Owned) > 0 || len(old.Members) > 0 {
			b.ledger.ID = old.ID
			if !old.Edited {
				b.written = old.Bytes()
			}
		}
	}
	b.into, b.begun = plan.Hash(append([]byte(by.Run), b.written...))[:12], map[string]bool{}
	b.drains(p, lane)
	if p.Options.Rollback {
		b.back = true
		return b
	}
	declared := p.Desired.Declares(lane)
	b.gone, b.lastIndex = p.Options.Destroy || !declared, b.ledger.Index && !declared
	for _, e := range b.ledger.Owned {
		b.next = max(b.next, e.Order+1)
	}
	for _, it := range p.On(lane) {
		if p.Records(it) {
			b.put(it, false)
			if it.New && it.Inherited == nil {
				e := b.ledger.Owned[string(it.Addr)]
				e.Adopted = true
				if from, moved := p.before(it); moved {
					e.Adopted, e.Existed = from.Adopted, from.Existed
				}
				b.ledger.Owned[string(it.Addr)] = e
			}
		} else if digest := p.NewDigest(it); digest != "" {
			e := b.ledger.Owned[string(it.Addr)]
			e.Digest = digest
			b.ledger.Owned[string(it.Addr)] = e
		}
	}
	return b
}

// drains records the drains of declared hosts, with that of this run. A new ledger gets them from the others.
func (b *book) drains(p *run, lane string) {
	b.ledger.Drained = map[string]plan.Drain{}
	maps.Copy(b.ledger.Drained, p.Read.Drains)
	if d := p.Options.Drain; p.Options.Maintenance == plan.Undrain {
		b.undrain = d.Host
	} else if d != nil {
		b.ledger.Drained[d.Host] = *d
	}
	maps.DeleteFunc(b.ledger.Drained, func(host string, _ plan.Drain) bool {
		return !p.Desired.Declares(host) || host != lane && !b.ledger.Index
	})
}

// before returns the entry of a shared object in another lane's ledger.
func (p *run) before(it *planner.Item) (plan.Entry, bool) {
	c := it.Spec.Claim()
	if !c.Shared {
		return plan.Entry{}, false
	}
	for lane, l := range p.Read.Ledgers {
		if lane == it.Lane {
			continue
		}
		for _, e := range l.Owned {
			if e.Shared && e.IsAbout(c) {
				return e, true
			}
		}
	}
	return plan.Entry{}, false
}

// put records what an item owns. It keeps what an older entry says about the object's origin.
func (b *book) put(it *planner.Item, applying bool) {
	c := it.Spec.Claim()
	if c.IsZero() {
		return
	}
	e := plan.Entry{Claim: c, Applying: applying, Group: it.Group, Left: it.Change.Left && (it.New || it.Entry.Left)}
	e.Covered, e.Found = it.Covered, it.Change.Found
	e.Sensitive = ledger.SensitiveAfter(it.Entry, it.Change, !applying)
	e.Existed = it.Change.Action == plan.Update || it.Change.Action == plan.Replace
	began := func(old plan.Entry) {
		e.Found = slices.Compact(slices.Sorted(slices.Values(slices.Concat(old.Found, e.Found))))
		if e.Order = old.Order; !old.Left || !it.Change.IsChange() {
			e.Adopted, e.Existed = old.Adopted, old.Existed
		}
	}
	if other, ok := b.ledger.Owned[string(it.Addr)]; ok && !other.IsAbout(c) {
		delete(b.ledger.Owned, string(it.Addr))
		b.ledger.Owned[ledger.Formerly(string(it.Addr), other)] = other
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
		if it.Inherited != nil && it.Change.Action != plan.Create {
			began(*it.Inherited)
		}
		e.Order = b.next
		b.next++
	}
	if applying && c.Declared.Done {
		e.Data = b.ledger.Owned[string(it.Addr)].Data
	}
	if !applying && !e.Left {
		e.Digest, e.Content = b.ledger.Digest(it.Spec), b.ledger.Keyed(it.Change.Content.After)
	}
	// The same thing under an older address is forgotten: its block was
	// renamed.
	for a, old := range b.ledger.Owned {
		if a != string(it.Addr) && old.IsAbout(c) {
			began(old)
			delete(b.ledger.Owned, a)
		}
	}
	// In another cluster, the object is a new one: this run either makes it or finds it.
	if plan.OtherCluster(it.Entry.Cluster(), it.Change.Cluster) {
		e.Existed = it.Change.Action != plan.Create && it.Change.Action != plan.Replace
		e.Adopted = e.Adopted && e.Existed
	}
	e.Claim = e.InCluster(cmp.Or(it.Change.Cluster, it.Entry.Cluster()))
	e.Claim = e.OfObject(cmp.Or(it.Change.Object, it.Entry.Object()))
	b.ledger.Owned[string(it.Addr)] = e
}

// begin writes down the intent of a batch and returns the batch that writes the ledger.
func (b *book) begin(p *run, ba *rollout.Batch, l plan.Lane) plan.Batch {
	for _, n := range ba.Nodes {
		b.history.begin(p.Node(n))
		if t := p.Node(n).Change.Opens; t != nil {
			b.ledger.Turns = append(withoutTurn(b.ledger.Turns, t.By), *t)
		}
	}
	if b.aside {
		return b.changed()
	}
	b.ledger.Unsettled = true
	if b.back {
		if b.ledger.Last != nil {
			b.ledger.Last.Working = nil
		}
		return b.changed()
	}
	b.intend(p, ba.Lane)
	for _, n := range ba.Nodes {
		it := p.Node(n)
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
func (b *book) intend(p *run, lane string) {
	if b.intended != nil {
		return
	}
	b.intended = map[string]bool{}
	next := b.next
	for _, it := range p.On(lane) {
		ends := it.Baseline != "" && it.Change.IsChange()
		if it.Removal || !ends && !(it.New && it.Change.Action == plan.Create) {
			continue
		}
		if b.put(it, true); it.New {
			b.intended[string(it.Addr)] = true
		}
	}
	b.next = next // the order counts from when it is made
}

// done writes down that an item ended well.
func (b *book) done(it *planner.Item) {
	if it.Change.Closes {
		b.ledger.Turns = withoutTurn(b.ledger.Turns, it.Addr)
	}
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
			if c := it.Entry.Claim; !c.IsZero() && e.IsAbout(c) {
				delete(b.ledger.Owned, a)
			}
		}
	case it.Change.IsChange():
		b.put(it, false)
	}
}

// reverted takes back the intent of an object that is as it was before its change failed. The platform may have stored
// the failed version, so what was sensitive in it stays so.
func (b *book) reverted(it *planner.Item) {
	addr := string(it.Addr)
	intent := b.ledger.Owned[addr]
	if before, ok := b.old[addr]; ok && before.IsAbout(intent.Claim) {
		before.Sensitive = intent.Sensitive
		b.ledger.Owned[addr] = before
	}
}

func withoutTurn(all []plan.Turn, by plan.Addr) []plan.Turn {
	return slices.DeleteFunc(slices.Clone(all), func(t plan.Turn) bool { return t.By == by })
}

// changed returns a batch without steps. It has the ledger if that is not what the lane has.
func (b *book) changed() plan.Batch {
	out := plan.Batch{Into: b.into}
	b.ledger.History, b.ledger.Checks = b.history.records(), b.earlierChecks.With(b.checks)
	if now := b.ledger.Bytes(); !bytes.Equal(now, b.written) {
		b.written, out.Ledger, out.Copies = now, now, b.ledger.Last.Copies()
	}
	return out
}

// unwritten records that the lane may not have received the ledger.
func (b *book) unwritten() { b.written, b.failed = nil, true }

// final is like changed, but removes the ledger of a lane where nothing is left. settled:
// everything ended well on all lanes.
func (b *book) final(settled bool) plan.Batch {
	if b.aside {
		if settled {
			delete(b.ledger.Drained, b.undrain)
		}
		return b.changed()
	}
	if b.gone && len(b.ledger.Owned) == 0 && (settled || !b.lastIndex) {
		return plan.Batch{Ledger: []byte{}}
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
