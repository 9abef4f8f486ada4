package plan

// Traits say how an operation or a spec is scheduled and reported, where it differs from the usual. The few
// that have any implement the method Traits.
type Traits struct {
	// Heavy: the operation takes long. A batch ends after it, so that a run can be stopped there.
	Heavy bool
	// Joint: independent heavy operations with the same text share a batch, because the lane
	// combines them. Packages are installed in one transaction.
	Joint string
	// Clears is the path whose content the operation removes or replaces. With Below, that includes
	// everything under the path.
	Clears string
	Below  bool
	// Incidental: the operation leaves nothing that a rollback would undo.
	Incidental bool
	// Early: this spec of a way back comes before everything else that is restored on its lane, such
	// as a service that must stop.
	Early bool
	// Checks is what the success of the operation shows, for the log of an apply: "a test task ran".
	Checks string
}

// TraitsOf returns the traits of an operation or a spec.
func TraitsOf(v any) Traits {
	if t, ok := v.(interface{ Traits() Traits }); ok {
		return t.Traits()
	}
	return Traits{}
}
