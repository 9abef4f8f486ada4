// Package diag holds what clusterform tells a person about something they can
// put right: a summary, a full-sentence detail and the place in the source.
//
// It is a leaf: it knows no HCL, no hosts and no terminal. hcl/config converts
// HCL's own diagnostics into these, and cmd/internal/view renders them with a
// source excerpt. Start reading at Diagnostic.
package diag

import (
	"fmt"
	"slices"
	"sort"
	"strings"
)

// Severity says whether a run may go on.
type Severity int

const (
	Error Severity = iota
	Warning
)

func (s Severity) String() string {
	if s == Warning {
		return "warning"
	}
	return "error"
}

// Kind tells why a run ended badly; the command line maps it to an exit code in
// one place. The zero Kind is an ordinary error.
type Kind int

const (
	General     Kind = iota
	LockHeld         // another run holds the lock of a host
	Unreachable      // a host could not be reached
	Stale            // the world moved since the plan was made
	Refused          // refused by a check, or as unsafe
	Interrupted      // the user asked to stop
)

// Pos is a position in a file; lines and columns count from 1, bytes from 0.
// Columns count grapheme clusters, as HCL does.
type Pos struct {
	Line   int `json:"line"`
	Column int `json:"column"`
	Byte   int `json:"byte"`
}

// Range is a piece of a source file. File is as the user would write it,
// relative to the directory of the configuration where possible.
type Range struct {
	File  string `json:"filename"`
	Start Pos    `json:"start"`
	End   Pos    `json:"end"`
}

// IsZero reports whether the range names no place at all.
func (r Range) IsZero() bool { return r == Range{} }

// Ptr returns nil for the zero range and a pointer to a copy otherwise.
func (r Range) Ptr() *Range {
	if r.IsZero() {
		return nil
	}
	return &r
}

func (r Range) String() string {
	if r.IsZero() {
		return "(no source)"
	}
	return fmt.Sprintf("%s:%d,%d", r.File, r.Start.Line, r.Start.Column)
}

// Diagnostic is one message. Summary is short and fixed: it never carries a
// name or a value. Detail is full sentences: what is wrong, why it matters,
// what to do. Neither may contain a secret.
type Diagnostic struct {
	Severity Severity
	Kind     Kind
	Summary  string
	Detail   string
	Subject  *Range // what to underline
	Context  *Range // what to show around it; nil means the subject's lines
	// Within names the block the subject stands in, for the "in mesos "prod""
	// part of the heading; may be empty.
	Within string
	// Host names the host concerned, empty when there is none.
	Host string
	// Standing marks a warning about a configuration that works as it is. Only commands that check files show it.
	Standing bool
}

func (d Diagnostic) Error() string {
	var b strings.Builder
	if d.Subject != nil {
		fmt.Fprintf(&b, "%s: ", d.Subject)
	}
	b.WriteString(d.Summary)
	if d.Detail != "" {
		b.WriteString("; ")
		b.WriteString(d.Detail)
	}
	return b.String()
}

// List is any number of diagnostics. The nil List means nothing to say.
type List []Diagnostic

// Errorf makes a one-element list: an error at a place.
func Errorf(at Range, summary, format string, args ...any) List {
	return List{{Summary: summary, Detail: fmt.Sprintf(format, args...), Subject: at.Ptr()}}
}

// Warnf makes a one-element list: a warning at a place.
func Warnf(at Range, summary, format string, args ...any) List {
	return List{{Severity: Warning, Summary: summary, Detail: fmt.Sprintf(format, args...), Subject: at.Ptr()}}
}

// Advisef is Warnf for a standing warning.
func Advisef(at Range, summary, format string, args ...any) List {
	l := Warnf(at, summary, format, args...)
	l[0].Standing = true
	return l
}

// WithoutStanding returns a copy without the standing warnings.
func (l List) WithoutStanding() List {
	return slices.DeleteFunc(slices.Clone(l), func(d Diagnostic) bool { return d.Standing })
}

// HasErrors reports whether any diagnostic is an error.
func (l List) HasErrors() bool {
	for _, d := range l {
		if d.Severity == Error {
			return true
		}
	}
	return false
}

// Sorted returns a copy in file, line, column order; messages without a place
// come last; the order of equals is kept.
func (l List) Sorted() List {
	out := append(List(nil), l...)
	sort.SliceStable(out, func(i, j int) bool {
		a, b := out[i].Subject, out[j].Subject
		switch {
		case a == nil || b == nil:
			return a != nil && b == nil
		case a.File != b.File:
			return a.File < b.File
		case a.Start.Line != b.Start.Line:
			return a.Start.Line < b.Start.Line
		}
		return a.Start.Column < b.Start.Column
	})
	return out
}

// Err returns the list as an error, or nil when it holds no error.
func (l List) Err() error {
	if !l.HasErrors() {
		return nil
	}
	return l
}

func (l List) Error() string {
	parts := make([]string, len(l))
	for i, d := range l {
		parts[i] = d.Error()
	}
	return strings.Join(parts, "\n")
}
