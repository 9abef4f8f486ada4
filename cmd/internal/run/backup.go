package run

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/images/commit"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers/backup"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// Backup writes the data of all stores and the ledgers of all hosts. It fails unless it gets every
// store; a ledger that can't be read is a warning. It locks the hosts of the stores.
func (s *Session) Backup(ctx context.Context, to *backupfile.Writer, lockTimeout time.Duration) (backupfile.Manifest,
	diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	by := Holder()
	m := backupfile.Manifest{Format: backupfile.Format, Configuration: s.config.Name, By: by.Who + "@" + by.Host,
		Clusterform: s.o.Version}
	m.Commit, _ = commit.Head(ctx, "git", s.config.Dir)
	on, ds := s.executor()
	if ds != nil {
		return m, ds
	}
	all := backup.Of(s.config.Desired)
	sources, locked, ds := s.lockSources(ctx, all, apply.Options{Holder: by, LockTimeout: lockTimeout})
	defer fleet.Unlock(locked)
	if ds.HasErrors() {
		return m, Ended(ctx, ds)
	}
	defer removeCopies(ctx, all, locked)
	m.Created = time.Now().UTC().Truncate(time.Second)
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		e, more := s.copyNext(ctx, sources[name], locked)
		if ds = append(ds, more...); ds.HasErrors() {
			return m, Ended(ctx, ds)
		}
		if caveat := all[name][0].Caveat; caveat != "" {
			ds = append(ds, diag.Warnf(diag.Range{}, "Backup is of limited use", "%s: %s", name, caveat)...)
		}
		m.Entries = append(m.Entries, e)
	}
	ledgers, unread := s.ledgers(ctx, &m)
	if ds = append(ds, unread...); len(m.Entries) == 0 {
		ds = append(ds, Problem("Nothing to back up", "The configuration declares no data that a backup "+
			"covers, and no host that answered has a ledger.")...)
	}
	if ds.HasErrors() || ctx.Err() != nil {
		return m, Ended(ctx, append(ds, Problems(ctx.Err(), "Backup failed")...))
	}
	content := func(e backupfile.Entry) io.ReadCloser {
		if e.Kind == backupfile.Ledger {
			return io.NopCloser(bytes.NewReader(ledgers[e.Host]))
		}
		return s.download(ctx, on, e, all[e.Name][0].Archive.Path)
	}
	for !ds.HasErrors() {
		err := to.Write(m, content)
		damaged, again := errors.AsType[backupfile.DamageError](err)
		if !again {
			return m, Ended(ctx, append(ds, Problems(err, "Backup failed")...))
		}
		e, more := s.copyNext(ctx, sources[damaged.Name], locked)
		ds = slices.Concat(ds, passedOver(damaged), more)
		m.Entries[slices.IndexFunc(m.Entries, func(e backupfile.Entry) bool { return e.Name == damaged.Name })] = e
	}
	return m, Ended(ctx, ds)
}

// candidates are all members of a store, and those that can be copied and haven't been tried.
type candidates struct{ all, left backup.Members }

func passedOver(err error) diag.List {
	return diag.Warnf(diag.Range{}, "Member was passed over",
		"%s.\nCheck its disk and its data: it may not start again.",
		diag.Capitalize(strings.TrimRight(err.Error(), ".\n")))
}

// copyNext copies a store on the next member where that succeeds.
func (s *Session) copyNext(ctx context.Context, from *candidates, locked map[string]plan.Lane) (backupfile.Entry,
	diag.List) {
	store := from.all[0].Store
	facts, _ := s.read(ctx, backup.CensusQueries(s.config.Desired, store.Name))
	workloads, ds := backup.Census(s.config.Desired, store.Name, facts)
	for len(from.left) > 0 && ctx.Err() == nil {
		m := from.left[0]
		from.left = from.left[1:]
		e, err := s.pack(ctx, m, locked[m.Host])
		if err == nil {
			e.Members = from.all.Hosts()
			e.Workloads = workloads
			return e, ds
		}
		ds = append(ds, passedOver(fmt.Errorf("the copy of %s from %s failed: %w", m.Name, m.Host, err))...)
	}
	if ctx.Err() != nil {
		return backupfile.Entry{}, Problems(ctx.Err(), "Backup failed")
	}
	return backupfile.Entry{}, append(ds, Problem("No member to copy", "No member of %s has a good copy, so no backup "+
		"was written. %s", store.Name, store.Repair)...)
}

// lockSources locks the members that answer, and finds those of each store to copy. It asks them
// again under the locks, because the run that it has waited for may have changed the leaders.
func (s *Session) lockSources(ctx context.Context, all map[string]backup.Members, o apply.Options) (
	sources map[string]*candidates, locked map[string]plan.Lane, ds diag.List) {
	asked := map[string][]plan.Query{}
	for _, members := range all {
		for _, m := range members {
			asked[m.Host] = append(asked[m.Host], m.Queries...)
		}
	}
	facts, errs := s.read(ctx, asked)
	o.Events = s.view.Event
	if locked, ds = apply.Lock(ctx, slices.Sorted(maps.Keys(facts)), s.lanes, o); ds.HasErrors() {
		return nil, nil, ds
	}
	maps.DeleteFunc(asked, func(host string, _ []plan.Query) bool { return locked[host] == nil })
	facts, _ = s.read(ctx, asked)
	sources = map[string]*candidates{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		left, err := all[name].Sources(facts)
		sources[name] = &candidates{all[name], left}
		if err != nil {
			ds = append(ds, Problem("No member to copy", "%s\n\nNo backup was written. Run clusterform status "+
				"to find the cause.", diag.Capitalize(err.Error()))...)
		}
	}
	if ds != nil {
		ds = append(ds, HostProblems(errs)...)
	}
	return sources, locked, ds
}

// pack makes the copy of a store on its host.
func (s *Session) pack(ctx context.Context, m backup.Member, l plan.Lane) (backupfile.Entry, error) {
	e := backupfile.Entry{Kind: backupfile.Data, Name: m.Name, Host: m.Host, Address: m.Address, Version: m.Version,
		Last: m.Last, Nodes: m.Nodes, NodeStates: m.NodeStates, Tokens: m.Tokens, Objects: m.Objects}
	op := m.Pack()
	s.tell(plan.ApplyStart, e, "")
	s.tell(plan.ApplyLine, e, op.Describe())
	if said, err := carryOut(ctx, l, ignore, append(slices.Clone(m.Flush), op)...); err != nil {
		return e, fmt.Errorf("%w\n%s", err, said)
	}
	got, err := l.Read(ctx, append([]plan.Query{m.Archive}, m.Queries...))
	if err != nil {
		return e, err
	}
	if now := m.Read(got.Facts); now.Rank == 0 {
		return e, fmt.Errorf("the member lost its role meanwhile (%s). Run the same command again", now.Why)
	}
	file, _ := m.Archive.In(got.Facts)
	e.Size, e.Digest = file.Size, file.Digest
	return e, nil
}

// removeCopies also removes those that a killed run left on other members. It has its own deadline,
// so that an interrupted run cleans up too.
func removeCopies(ctx context.Context, all map[string]backup.Members, locked map[string]plan.Lane) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	ops := map[string][]plan.Operation{}
	for _, m := range slices.Concat(slices.Collect(maps.Values(all))...) {
		ops[m.Host] = append(ops[m.Host], steps.Remove{Path: m.Archive.Path})
	}
	fleet.Each(locked, func(host string, l plan.Lane) error {
		_, err := carryOut(ctx, l, ignore, ops[host]...)
		return err
	})
}

// ledgers reads the ledgers of all hosts, and lists them in the manifest.
func (s *Session) ledgers(ctx context.Context, m *backupfile.Manifest) (texts map[string][]byte, ds diag.List) {
	asked := map[string][]plan.Query{}
	for _, host := range s.config.Members() {
		asked[host] = nil
	}
	read, errs := s.readings(ctx, asked)
	texts = map[string][]byte{}
	for _, host := range slices.Sorted(maps.Keys(read)) {
		text := read[host].Ledger
		if l, err := ledger.Parse(text); err != nil {
			errs[host] = err
		} else if text != nil {
			texts[host] = text
			m.Entries = append(m.Entries, backupfile.Entry{Kind: backupfile.Ledger, Name: host, Host: host, ID: l.ID,
				Size: int64(len(text)), Digest: plan.Hash(text)})
		}
	}
	ofOthers := func(r plan.Reading) bool { return len(r.Others) > 0 }
	if len(texts) == 0 && slices.ContainsFunc(slices.Collect(maps.Values(read)), ofOthers) {
		ds = diag.Warnf(diag.Range{}, "Backup has no ledgers", "The hosts have only those of other configurations than "+
			"%q. If it has got another name, such as that of its directory, set name in the clusterform block.",
			s.config.Desired.Name)
	}
	m.Unread = slices.Sorted(maps.Keys(errs))
	for _, d := range HostProblems(errs) {
		d.Severity, d.Detail = diag.Warning, d.Detail+" The backup lacks the ledger of "+d.Host+"."
		ds = append(ds, d)
	}
	return texts, ds
}

// tell shows the progress of an entry.
func (s *Session) tell(what plan.EventType, e backupfile.Entry, doing string) {
	s.view.Event(plan.Event{Type: what, At: time.Now(), Lane: e.Host, Addr: plan.Addr(e.Name), Action: plan.Create,
		Op: doing})
}
