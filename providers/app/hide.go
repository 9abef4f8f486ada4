package app

import "github.com/clusterform/clusterform/plan"

// Secrecy is what a platform knows about a variable that differs.
type Secrecy struct {
	// Sensitive says that the variable is declared as sensitive, or was.
	Sensitive bool
	// Foreign says that its present value may not come from the declaration, so it may be a password.
	Foreign bool
}

// HideVariable returns the delta of a variable as a plan may show it.
func HideVariable(d plan.Delta, s Secrecy) plan.Delta {
	switch {
	case s.Sensitive:
		return d.Concealed()
	case s.Foreign && d.Before != "":
		d.Before = "(not shown)"
	}
	return d
}
