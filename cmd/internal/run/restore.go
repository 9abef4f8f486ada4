package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/backup"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// Restore plans and carries out the restore of a backup. o.Targets choose among its stores. The view
// has already shown all errors.
func (s *Session) Restore(ctx context.Context, f *backupfile.File, o plan.Options, how How) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	copies, ds := backup.Select(f, s.config.Desired, o.Targets)
	r := backup.Restore{Copies: copies, Created: f.Created, Begun: time.Now(), Run: Holder().Run}
	if !ds.HasErrors() {
		_, o.Targets = r.Desired(s.config.Desired)
		if images := s.awaited(o, false); len(images) > 0 {
			ds = append(ds, Problem("Images aren't built", "The daemons need %s. Run clusterform image build first.",
				strings.Join(images, ", "))...)
		}
	}
	if s.view.Diagnostics(ds); ds.HasErrors() {
		return ds
	}
	o.Events, how.operation = s.view.Event, "restore"
	for again := how.Approved; ; again = false { // see pass.again
		s.survey(ctx, &r)
		p, ds := s.planRestore(ctx, f, r, o, how)
		if ds.HasErrors() || how.DryRun {
			return ds
		}
		ds, moved := s.walk(ctx, p, how, again)
		if moved {
			s.view.Say(replanning)
			continue
		}
		if !ds.HasErrors() {
			ds = s.awaitApps(ctx, r)
			s.view.Diagnostics(ds)
		}
		if !ds.HasErrors() {
			s.view.Say("The backup is restored. Check the cluster with clusterform status. Then run clusterform " +
				"plan: it shows what the configuration declares beyond the backup.")
		}
		return ds
	}
}

// survey reads what is installed and what runs. The plan reports the hosts and ledgers that can't be read.
// It shows its progress, because a cluster without a quorum may take minutes to answer.
func (s *Session) survey(ctx context.Context, r *backup.Restore) {
	asked := r.Queries(s.config.Desired)
	var mu sync.Mutex // one event at a time
	tell := func(what plan.EventType, host string) {
		mu.Lock()
		defer mu.Unlock()
		s.view.Event(plan.Event{Type: what, Lane: host})
	}
	read, _ := atOnce(slices.Collect(maps.Keys(asked)), func(host string) (plan.Reading, error) {
		tell(plan.ReadStart, host)
		defer tell(plan.ReadDone, host)
		return fleet.ReadOne(ctx, s.lanes, host, fleet.Distinct(asked[host]))
	})
	r.Facts = map[string]plan.Facts{}
	r.Ledgers = map[string]*ledger.Ledger{}
	for host, reading := range read {
		r.Facts[host] = reading.Facts
		r.Ledgers[host], _ = ledger.Parse(reading.Ledger)
	}
}

// awaitApps waits until the apps of the backup serve, and newer tasks have ended.
func (s *Session) awaitApps(ctx context.Context, r backup.Restore) diag.List {
	recovery := r.Recovery(s.config.Desired)
	asked := r.WorkloadQueries(s.config.Desired)
	maps.DeleteFunc(asked, func(host string, _ []plan.Query) bool { return r.Facts[host] == nil })
	var told []string
	for limit := time.Now().Add(backup.RecoveryTimeout); ; {
		facts, _ := s.read(ctx, asked)
		pending := recovery.Pending(facts, time.Now())
		if len(pending) == 0 {
			return nil
		}
		if !slices.Equal(pending, told) && ctx.Err() == nil {
			told = pending
			s.view.Say("Waiting for the apps: " + diag.Listed(pending, 5) + ".")
		}
		if time.Now().After(limit) || !fleet.Sleep(ctx, 2*time.Second, nil) {
			ds := Problem("Apps don't serve yet", "The data is restored, but:\n    %s\n\nDon't restore "+
				"again. The tasks of a lost host are replaced when their platform gives the host up, which can "+
				"take ten minutes. Find the cause with clusterform status.", strings.Join(told, "\n    "))
			for _, cause := range Ended(ctx, nil) { // its text would advise running the command again
				ds[0].Kind = cause.Kind
			}
			return ds
		}
	}
}

// planRestore makes and shows the plan, says what is lost, and asks for consent.
func (s *Session) planRestore(ctx context.Context, f *backupfile.File, r backup.Restore, o plan.Options,
	how How) (*planner.Plan, diag.List) {
	desired, _ := r.Desired(s.config.Desired)
	o.EvenIfDrained = r.Concerned(s.config.Desired)
	p, ds := s.makePlan(ctx, desired, o)
	if foreign := backup.Foreign(f, p.Read.Ledgers); foreign != nil {
		s.view.Diagnostics(foreign)
		return p, foreign
	}
	ds = Ended(ctx, slices.Concat(ds, s.lacking(ctx, p), r.Unsafe(s.config.Desired, p), r.Rejected(s.config.Desired)))
	if s.show(p, ds, view.PlanOptions{Expand: how.Expand}); ds.HasErrors() {
		return p, ds
	}
	age := view.Age(r.Begun.Sub(f.Created))
	var text strings.Builder
	text.WriteString(fmt.Sprintf("The backup is %s old: %s made it at %s. The daemons are down during the restore, "+
		"and tasks on other hosts keep running meanwhile.", age, f.By, f.Created.Format(time.RFC3339)))
	all := backup.Of(s.config.Desired)
	for _, name := range slices.Sorted(maps.Keys(r.Copies)) {
		text.WriteString("\n\n" + name + ": " + all[name][0].Loses)
	}
	s.view.Diagnostics(diag.Warnf(diag.Range{}, "Changes since the backup will be lost", "%s", text.String()))
	if !how.Approved && !how.DryRun {
		ds = how.Confirm(ctx, "Restore this backup, and lose the changes of the last "+age+"?")
		s.view.Diagnostics(ds)
	}
	return p, ds
}
