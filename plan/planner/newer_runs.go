package planner

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A block that is missing from the files asks for a removal only if the files have had it. A checkout that is behind
// another one has never had the blocks that the other one applied.

var removesNewerWork = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "Data, an app, a job or a manifest is removed that a run may have made from " +
		"[a commit that this checkout lacks](../operate/environments.md#several-operators).",
	Unchecked: "runs from uncommitted files or without Git; commits from before the history of a shallow clone"}

// guardNewerRuns names the last run whose commit the checkout lacks, and asks for consent to delete the data and the
// apps of all such runs. It needs the effects of the changes.
func (p *draft) guardNewerRuns(ctx context.Context) diag.List {
	if p.Options.Lacks == nil || p.Empty() {
		return nil
	}
	runs := p.newerRuns(ctx)
	if len(runs) == 0 {
		return nil
	}
	for _, it := range p.Items {
		if !it.deletesDataOrApp() || p.destroysDeclared(it) {
			continue
		}
		if at := slices.IndexFunc(runs, it.mayBeMadeBy); at >= 0 {
			it.Change.Effects = append(slices.Clip(it.Change.Effects), removesNewerWork.On(
				string(declaringAddr(it.Resource)), "this checkout lacks "+appliedCommit(runs[at]),
				"Update the checkout, for example with git pull."))
		}
	}
	return diag.Warnf(diag.Range{}, "Checkout lacks an applied commit", "This checkout lacks %s (run %s), so this "+
		"plan may undo its changes. Unless you want that, update the checkout, and plan again.",
		appliedCommit(runs[0]), runs[0].Run)
}

// newerRuns returns the applies whose commits the checkout lacks, the newest first. It looks no further back than the
// last complete apply of a commit that it has: that run has declared or removed all earlier work.
func (p *draft) newerRuns(ctx context.Context) (newer []ledger.Run) {
	lacks := map[string]bool{}
	for _, r := range ledger.Runs(p.Read.AllLedgers(ctx)) {
		if r.Operation != ledger.Apply || r.Commit == "" {
			continue
		}
		if _, asked := lacks[r.Commit]; !asked {
			lacks[r.Commit] = p.Options.Lacks(r.Revision())
		}
		if lacks[r.Commit] {
			newer = append(newer, r)
		} else if r.Outcome == ledger.Succeeded && !r.Partial {
			break
		}
	}
	return newer
}

func appliedCommit(r ledger.Run) string {
	return fmt.Sprintf("the commit %.12s, which %s applied at %s", r.Commit, r.By, r.Begun.UTC().Format(time.RFC3339))
}

// deletesDataOrApp reports whether a removal loses more than files and packages that an apply can make again.
func (it *Item) deletesDataOrApp() bool {
	if !it.Removal || it.Change.Action != plan.Delete || it.Replacement != nil {
		return false
	}
	deletes := slices.ContainsFunc(it.Change.Effects, func(e plan.Effect) bool {
		return e.Kind == plan.Deletes && !e.OnlyTransient
	})
	isApp := it.Spec.Claim().Declared.Coexists || it.NotAHost
	return isApp || deletes && (it.Entry.Shared || it.Change.Risk.Level == plan.Irreversible)
}

func (p *draft) destroysDeclared(it *Item) bool {
	return p.Options.Destroy && slices.ContainsFunc(p.Desired.Resources, func(r *plan.Resource) bool {
		return r.Addr == it.Addr && r.Lane == it.Lane
	})
}

// mayBeMadeBy reports whether a run may have put the item's object into the ledger. A record names only its first
// changes, and none of the objects that it adopted.
func (it *Item) mayBeMadeBy(run ledger.Run) bool {
	r := run.On[it.Lane]
	if r == nil {
		return false
	}
	for _, c := range r.Changes {
		if c.Addr == declaringAddr(it.Resource) {
			return c.Action != plan.Update || it.Entry.Existed
		}
	}
	return r.More+r.Adopted > 0
}

// olderRelease warns if the last apply was made by an older release than one before it.
func (p *draft) olderRelease() diag.List {
	var last ledger.Run
	var release *version.Version
	for _, r := range ledger.Runs(p.Read.Ledgers) {
		name, _, _ := strings.Cut(r.Program, " ")
		v, err := version.NewVersion(name)
		switch {
		case err != nil || r.Operation != ledger.Apply:
		case release == nil:
			last, release = r, v.Core()
		case v.Core().GreaterThan(release):
			return diag.Warnf(diag.Range{}, "An older release has applied", "%s applied with clusterform %s (run %s), "+
				"after others had used %s. Older releases lack some guards, and drop the records that they don't know. "+
				"Have everybody use the same release: set required_version in the clusterform block.",
				last.By, release, last.Run, v.Core())
		}
	}
	return nil
}
