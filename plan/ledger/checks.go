package ledger

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Checks are those that a host passed before a run changed it. They stay in its ledger until it passes them again.
type Checks struct {
	// Run is the first run that left them.
	Run string `json:"run"`
	// Before has the number of findings of each check, by CheckKey: a host may have thousands.
	Before map[string]int `json:"before,omitempty"`
	// Failed has the same for the checks that were seen to fail since, by name.
	Failed map[string]int `json:"failed,omitempty"`
	// Changes are the digests of the changes that may be the cause; see Ledger.Digest.
	Changes []string `json:"changes,omitempty"`
}

// CheckKey is the key of a check in Checks.Before.
func CheckKey(name string) string { return plan.Hash([]byte(name))[:8] }

// Findings returns how many a check had before, if it is one of these.
func (c *Checks) Findings(name string) (n int, known bool) {
	if n, known = c.Failed[name]; !known {
		n, known = c.Before[CheckKey(name)]
	}
	return n, known
}

// With adds the checks of a later run. Both may be nil.
func (c *Checks) With(later *Checks) *Checks {
	if c == nil {
		return later
	} else if later == nil {
		return c
	}
	all := &Checks{Run: c.Run, Before: map[string]int{}, Failed: map[string]int{}}
	for _, x := range []*Checks{later, c} {
		maps.Copy(all.Before, x.Before)
		maps.Copy(all.Failed, x.Failed)
	}
	all.Changes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Changes, later.Changes))))
	return all
}

// HasFailed reports whether a change failed in the last run that did something on the lane. l may be nil.
func (l *Ledger) HasFailed() bool {
	if l == nil || len(l.History) == 0 || l.History[len(l.History)-1] == nil {
		return false
	}
	return slices.ContainsFunc(l.History[len(l.History)-1].Changes, func(c Change) bool { return c.Outcome != "" })
}
