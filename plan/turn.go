package plan

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
)

// Turn records in a ledger that a run has taken something out of service. It lasts until a run has returned that.
type Turn struct {
	// By is the resource that finishes it. Its spec is a Finisher.
	By Addr `json:"by"`
	// Group is that of the ledger's own member, if the turn is that member's.
	Group string `json:"group,omitempty"`
	// Agents has the hosts of the agents that may get no tasks, by id.
	Agents map[string]string `json:"agents,omitempty"`
}

// Subject names what is out of service. lane is that of its ledger.
func (t Turn) Subject(lane string) string {
	if t.Group != "" {
		return lane + " of " + t.Group
	}
	return "agents among " + diag.Listed(slices.Sorted(maps.Values(t.Agents)), 5)
}

// FinishTurns is the value of Options.Maintenance that only finishes the turns of earlier runs.
const FinishTurns = "finish"

// TurnKey is that of the fact that a member's turn is open. The planner adds it to the facts of the member's lane.
func TurnKey(group string) string { return "turn:" + group }

// Hooks returns the user's commands that run before and after the turn of a group's member. after may be nil. Both
// get the changes that disturb the member as Input.Changed. The spec of after is a Finisher.
type Hooks func(lane string) (before, after *Resource)

// Finisher is a spec that can finish a turn, also one that has ended early.
type Finisher interface {
	// Finish returns the operations for an outcome of ledger.Record.
	Finish(t Turn, outcome string) []Operation
}

// Marked is a Finisher whose open turns the releases up to 0.4.0 recorded in a file.
type Marked interface{ IsMarked(Facts) bool }
