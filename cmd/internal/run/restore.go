package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/stores"
	"github.com/clusterform/clusterform/steps/backup"
)

// Restore plans and carries out the restore of a backup. o.Targets choose among its stores. The view
// has already shown all errors.
func (s *Session) Restore(ctx context.Context, f *backup.File, o plan.Options, how How) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	copies, ds := stores.Select(f, s.config.Desired, o.Targets)
	r := stores.Restore{Copies: copies, Created: f.Created, Begun: time.Now(), Run: Holder().Run}
	var desired *plan.Desired
	if !ds.HasErrors() {
		desired, o.Targets = r.Desired(s.config.Desired)
		o.EvenIfDrained = stores.Restarted(desired)
		if images := s.awaited(o, false); len(images) > 0 {
			ds = append(ds, problem("Images aren't built", "The daemons need %s. Run clusterform image build first.",
				strings.Join(images, ", "))...)
		}
	}
	if s.view.Diagnostics(ds); ds.HasErrors() {
		return ds
	}
	o.Events, how.operation = s.view.Event, "restore"
	for again := how.Approved; ; again = false { // see pass.again
		p, ds := s.planRestore(ctx, f, r, desired, o, how)
		if ds.HasErrors() {
			return ds
		}
		ds, moved := s.walk(ctx, p, how, again)
		if moved {
			s.view.Say(replanning)
			continue
		}
		if !ds.HasErrors() {
			s.view.Say("The backup is restored. Check the cluster with clusterform status. Then run clusterform " +
				"plan: it shows what the configuration declares beyond the backup.")
		}
		return ds
	}
}

// planRestore makes and shows the plan, says what is lost, and asks for consent.
func (s *Session) planRestore(ctx context.Context, f *backup.File, r stores.Restore, desired *plan.Desired,
	o plan.Options, how How) (*planner.Plan, diag.List) {
	p, ds := planner.Make(ctx, desired, s.lanes, o)
	if foreign := stores.Foreign(f, p.Read.Ledgers); foreign != nil {
		s.view.Diagnostics(foreign)
		return p, foreign
	}
	ds = Ended(ctx, slices.Concat(ds, s.lacking(ctx, p), r.Unsafe(s.config.Desired, p)))
	if s.show(p, ds, view.PlanOptions{Expand: how.Expand}); ds.HasErrors() {
		return p, ds
	}
	age := view.Age(r.Begun.Sub(f.Created))
	text := fmt.Sprintf("The backup is %s old: %s made it at %s. The daemons are down during the restore, "+
		"and tasks keep running meanwhile.", age, f.By, f.Created.Format(time.RFC3339))
	all := stores.Of(s.config.Desired)
	for _, name := range slices.Sorted(maps.Keys(r.Copies)) {
		text += "\n\n" + name + ": " + all[name][0].Loses
	}
	s.view.Diagnostics(diag.Warnf(diag.Range{}, "Changes since the backup will be lost", "%s", text))
	if !how.Approved {
		ds = how.Confirm(ctx, "Restore this backup, and lose the changes of the last "+age+"?")
		s.view.Diagnostics(ds)
	}
	return p, ds
}
