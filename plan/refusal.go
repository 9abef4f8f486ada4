package plan

import "fmt"

// Refusal is the reason why a change rejects its plan.
type Refusal struct {
	// Problem has one or two full sentences. They are shown as a diagnostic at the resource's source.
	Problem string
	// Unsafe: the change is possible but dangerous: it would lose data, a quorum or a member.
	Unsafe bool
}

// Impossible refuses a resource that can't be made as declared: there is no such package, or its
// path is a directory. It returns nil for an empty problem.
func Impossible(problem string) *Refusal {
	if problem == "" {
		return nil
	}
	return &Refusal{Problem: problem}
}

// Impossiblef is Impossible with a format.
func Impossiblef(format string, args ...any) *Refusal {
	return Impossible(fmt.Sprintf(format, args...))
}

// Unsafe refuses a change that is possible but dangerous. It returns nil for an empty problem.
func Unsafe(problem string) *Refusal {
	if problem == "" {
		return nil
	}
	return &Refusal{Problem: problem, Unsafe: true}
}

// Unsafef is Unsafe with a format.
func Unsafef(format string, args ...any) *Refusal {
	return Unsafe(fmt.Sprintf(format, args...))
}

// Change returns the change that is refused for this reason.
func (r *Refusal) Change() Change { return Change{Action: None, Refusal: r} }

// Problem says why the change is refused, "" if it isn't.
func (c Change) Problem() string {
	if c.Refusal == nil {
		return ""
	}
	return c.Refusal.Problem
}

// Unsafe reports whether the change is refused because it is dangerous.
func (c Change) Unsafe() bool { return c.Refusal != nil && c.Refusal.Unsafe }
