package ledger

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// The ledger travels with every plan, so its history is small.
const (
	// HistoryBytes bounds the records of earlier runs in a ledger.
	HistoryBytes = 16 << 10
	// ListedChanges is how many changes a record names.
	ListedChanges = 12
)

// The outcomes of runs and of changes.
const (
	Succeeded   = "succeeded"
	Failed      = "failed"
	Interrupted = "interrupted"
	Unfinished  = "unfinished" // it is still running, was killed, or lost its connection
)

// Record is what a run did on one lane. It contains no secrets.
type Record struct {
	Run       string    `json:"run"`
	By        string    `json:"by"` // user@workstation
	Begun     time.Time `json:"begun"`
	Ended     time.Time `json:"ended,omitzero"`
	Operation string    `json:"operation"` // apply, rollback, destroy, restore, or plan.Options.Maintenance
	// Command is that of an apply for one app, such as "app scale".
	Command string `json:"command,omitempty"`
	// Program is the version and commit of the clusterform that ran.
	Program string `json:"clusterform,omitempty"`
	// Commit is HEAD of the configuration's repository. Modified: tracked files differed from it.
	Commit   string `json:"commit,omitempty"`
	Modified bool   `json:"modified,omitempty"`
	// Tree and Committed are as in plan.Revision. They are for checkouts that don't have the commit.
	Tree      string `json:"tree,omitempty"`
	Committed int64  `json:"committed,omitempty"`
	// Partial: the run left out hosts, resources or later passes.
	Partial bool `json:"partial,omitempty"`
	// Later says that later passes were among these.
	Later bool `json:"later_passes,omitempty"`
	// Outcome is that of the whole run.
	Outcome string `json:"outcome"`
	// Changes are the first of the changes that it began, those that didn't succeed first. More
	// counts the others, and Adopted the objects that it took over unchanged.
	Changes []Change `json:"changes,omitempty"`
	More    int      `json:"more,omitempty"`
	Adopted int      `json:"adopted,omitempty"`
	// Restored: the lane failed, and went back to its last working configuration.
	Restored bool `json:"restored,omitempty"`
	// Reverted: the change of an app failed, and was rolled back.
	Reverted bool `json:"reverted,omitempty"`
	// Removed are hosts that the run set out to remove; they lose their own records.
	Removed []string `json:"removed,omitempty"`
}

// Apply is the Operation of a run that applies the configuration.
const Apply = "apply"

// Revision returns the commit from which the run was made. It is no younger than the run.
func (r *Record) Revision() plan.Revision {
	return plan.Revision{Commit: r.Commit, Tree: r.Tree, Time: cmp.Or(r.Committed, r.Begun.Unix())}
}

// Run has one record of a run, for the fields that all of them share, and the records by lane.
type Run struct {
	*Record
	On map[string]*Record
}

// RolledBack reports whether the run failed, and undid its failure on each lane that had one.
func (r Run) RolledBack() bool {
	undid := false
	for _, on := range r.On {
		failed := slices.ContainsFunc(on.Changes, func(c Change) bool { return c.Outcome != "" })
		if undid = undid || on.Restored || on.Reverted; on.Outcome != Failed || failed && !on.Restored && !on.Reverted {
			return false
		}
	}
	return undid
}

// Runs returns the runs in the histories of ledgers, the newest first.
func Runs(ledgers map[string]*Ledger) []Run {
	runs := map[string]Run{}
	for _, lane := range slices.Sorted(maps.Keys(ledgers)) {
		for _, r := range ledgers[lane].History {
			if r == nil {
				continue
			}
			if _, known := runs[r.Run]; !known {
				runs[r.Run] = Run{r, map[string]*Record{}}
			}
			runs[r.Run].On[lane] = r
		}
	}
	times := inSequence(ledgers, len(runs))
	return slices.SortedFunc(maps.Values(runs), func(a, b Run) int {
		return cmp.Or(times[b.Run].Compare(times[a.Run]), cmp.Compare(a.Run, b.Run))
	})
}

// inSequence returns a time for each of n runs that is after those of the runs before it on any lane. A workstation's
// clock may have been wrong.
func inSequence(ledgers map[string]*Ledger, n int) map[string]time.Time {
	times := map[string]time.Time{}
	for moved := true; moved && n >= 0; n-- {
		moved = false
		for _, l := range ledgers {
			var earliest time.Time
			for _, r := range l.History {
				if r == nil {
					continue
				}
				at := slices.MaxFunc([]time.Time{times[r.Run], r.Begun, earliest}, time.Time.Compare)
				moved = moved || !at.Equal(times[r.Run])
				times[r.Run], earliest = at, at.Add(time.Millisecond)
			}
		}
	}
	return times
}

// Change is a change of one resource in a Record.
type Change struct {
	Addr    plan.Addr   `json:"address"`
	Action  plan.Action `json:"action"`
	Outcome string      `json:"outcome,omitempty"` // "" if it succeeded
	// Gist is plan.Change.Gist.
	Gist string `json:"gist,omitempty"`
}

// Recent returns the last records that fit into HistoryBytes.
func Recent(history []*Record) []*Record {
	size := 0
	for i, h := range slices.Backward(history) {
		text, _ := json.MarshalIndent(h, "", "") // it was read from JSON
		if size += len(text); size > HistoryBytes {
			return history[i+1:]
		}
	}
	return history
}
