package take

import (
	"fmt"
	"strings"
)

// Access is a path that an app used while it was tested. Its links and ".." aren't resolved.
type Access struct {
	Use  Use
	Path string
	// Found says that it existed at the first use.
	Found bool
	// Searched says that it was one of several directories in which the app tried a name.
	Searched bool
}

// Use is what an app does with a path.
type Use string

const (
	Opens    Use = "open"
	Executes Use = "exec"
	Examines Use = "stat"
	Enters   Use = "dir" // it changes to the directory, or creates a file there
)

// Trace is what the tester recorded.
type Trace struct {
	Accesses []Access
	// Gap says why they are missing or incomplete.
	Gap string
}

// ParseTrace reads the tester's file.
func ParseTrace(text string) (Trace, error) {
	gap, lines, _ := strings.Cut(text, "\n")
	t := Trace{Gap: gap}
	for line := range strings.Lines(lines) {
		var a Access
		if _, err := fmt.Sscanf(line, "%s %t %t %q", &a.Use, &a.Found, &a.Searched, &a.Path); err != nil {
			return Trace{}, fmt.Errorf("the tester's trace is unreadable: %w", err)
		}
		t.Accesses = append(t.Accesses, a)
	}
	return t, nil
}
