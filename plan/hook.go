package plan

// Hooks returns the user's commands that run before and after the turn of a group's member. after may be nil. Both
// get the changes that disturb the member as Input.Changed. The spec of after is a Finisher.
type Hooks func(lane string) (before, after *Resource)

// Finisher is a hook that also runs if the turn of its member ends early.
type Finisher interface {
	// Finish returns the operation for an outcome of ledger.Record.
	Finish(outcome string) Operation
}
