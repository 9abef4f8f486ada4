package steps

import "github.com/clusterform/clusterform/plan"

// Delegate works on another lane in the middle of a step: a control plane drains a worker, for example,
// because the worker has no right to. The other lane may be busy with its own batch. Its ledger records nothing,
// so Ops must not make anything that a later plan would have to remove.
type Delegate struct {
	What string
	Lane string
	Ops  []plan.Operation
	// Optional lets the step go on without Ops if the lane can't be reached.
	Optional bool
	// Ask is answered there after Ops. Then turns the answers into an operation for the step's own host. They
	// may be secrets, which no plan contains. Both are optional.
	Ask  []plan.Query
	Then func(plan.Facts) (plan.Operation, error)
}

func (o Delegate) Describe() string { return o.What }

// Traits implies that the operation takes long: most of them wait.
func (Delegate) Traits() plan.Traits { return plan.Traits{Heavy: true} }
