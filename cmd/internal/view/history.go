package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/ledger"
)

// PastRun is a run as the records of its hosts describe it.
type PastRun struct {
	ledger.Record // its counts are the sums over all hosts; its Changes aren't used

	hosts, restored []string
	changes         []ledger.Change
	on              map[ledger.Change][]string
}

// Add takes the record of one host. A host that the run lost doesn't know its end, but others may.
func (r *PastRun) Add(host string, own *ledger.Record) {
	more, adopted, removed := r.More+own.More, r.Adopted+own.Adopted, r.Removed
	if r.hosts == nil {
		r.on = map[ledger.Change][]string{}
	}
	if r.Ended.IsZero() && (r.hosts == nil || own.Outcome != "") {
		r.Record = *own
	}
	if removed == nil {
		removed = own.Removed
	}
	r.More, r.Adopted, r.Removed, r.hosts = more, adopted, removed, append(r.hosts, host)
	if own.Restored {
		r.restored = append(r.restored, host)
	}
	for _, c := range own.Changes {
		if c.Outcome = cmp.Or(c.Outcome, ledger.Succeeded); r.on[c] == nil {
			r.changes = append(r.changes, c)
		}
		r.on[c] = append(r.on[c], host)
	}
}

func (r *PastRun) object() map[string]any {
	changes := []any{}
	for _, c := range r.changes {
		change := map[string]any{"address": c.Addr, "action": c.Action, "outcome": c.Outcome, "hosts": r.on[c]}
		if changes = append(changes, change); c.Gist != "" {
			change["gist"] = c.Gist
		}
	}
	o := map[string]any{"type": "run", "id": r.Run, "by": r.By, "started": r.Begun.UTC().Format(time.RFC3339),
		"operation": cmp.Or(r.Operation, "unknown"), "outcome": cmp.Or(r.Outcome, "unknown"), "commit": r.Commit,
		"modified": r.Modified, "hosts": r.hosts, "changes": changes, "more_changes": r.More, "adopted": r.Adopted,
		"restored_hosts": append([]string{}, r.restored...), "removed_hosts": append([]string{}, r.Removed...)}
	if r.Command != "" {
		o["command"] = r.Command
	}
	if r.Program != "" {
		o["clusterform"] = r.Program
	}
	if !r.Ended.IsZero() {
		o["finished"] = r.Ended.UTC().Format(time.RFC3339)
	}
	return o
}

func (r *PastRun) heading() string {
	parts := []string{r.Begun.UTC().Format(time.RFC3339), r.By, cmp.Or(r.Command, r.Operation) + " " + r.Outcome}
	if r.Operation == "" {
		parts[2] = "no details recorded"
	}
	if !r.Ended.IsZero() {
		parts[2] += " after " + seconds(r.Ended.Sub(r.Begun))
	}
	if commit := "commit " + r.Commit[:min(len(r.Commit), 12)]; r.Modified {
		parts = append(parts, commit+" with uncommitted changes")
	} else if r.Commit != "" {
		parts = append(parts, commit)
	}
	return strings.Join(append(parts, "on "+plural(len(r.hosts), "host"), "run "+r.Run), "  ")
}

// details lists at most so many changes, those that didn't succeed first.
func (r *PastRun) details(most int) (lines []string) {
	var succeeded []ledger.Change
	changes := slices.DeleteFunc(slices.Clone(r.changes), func(c ledger.Change) bool {
		if c.Outcome == ledger.Succeeded {
			succeeded = append(succeeded, c)
		}
		return c.Outcome == ledger.Succeeded
	})
	more := r.More
	for i, c := range append(changes, succeeded...) {
		if i >= most {
			more += len(r.on[c])
			continue
		}
		line := fmt.Sprintf("%-3s %s  on %s", c.Action.Symbol(), c.Addr, someOf(r.on[c], most))
		if c.Outcome != ledger.Succeeded {
			line += ": " + c.Outcome
		}
		if c.Gist != "" {
			line += "  " + c.Gist
		}
		lines = append(lines, line)
	}
	if more > 0 {
		lines = append(lines, "and "+plural(more, "more change"))
	}
	if r.Adopted > 0 {
		lines = append(lines, "adopted "+plural(r.Adopted, "resource"))
	}
	if r.restored != nil {
		lines = append(lines, "restored to the last working configuration: "+someOf(r.restored, most))
	}
	if r.Removed != nil {
		lines = append(lines, "hosts to remove: "+someOf(r.Removed, most))
	}
	if r.Program != "" {
		lines = append(lines, "with clusterform "+r.Program)
	}
	return lines
}

// PrintHistory shows runs. With expand, it shortens no list.
func (s *Stream) PrintHistory(runs []*PastRun, expand, asJSON bool) {
	most := 5
	if expand {
		most = 1 << 30
	}
	for _, r := range runs {
		if asJSON {
			s.object(r.object())
			continue
		}
		var text strings.Builder
		text.WriteString(s.paint(bold, oneLine(r.heading())))
		for _, line := range r.details(most) {
			text.WriteString("\n  " + oneLine(line))
		}
		s.Println(text.String())
	}
}
