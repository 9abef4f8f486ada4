// Package take selects the files that programs need in order to run: their loader, libraries,
// links, plugins and data, and the records of the packages that these came from. It reads ELF
// files and package databases, and never runs a program, so it works for any architecture.
//
// It reads stages through the interface Files, and returns actions as values. It must not import
// BuildKit, providers or HCL. Runtimes are rows in package minimal, which checks the finished
// image by the same table. Start reading at Select; subtract.go has the opposite way, for shrink blocks.
package take

import (
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/clusterform/clusterform/plan/diag"
)

// Version is part of the input of every image with a take step. Changing it rebuilds them all and
// redeploys their apps, so improvements leave it alone: an image gets them when it next changes.
const Version = "take 7"

// Request is a take step.
type Request struct {
	Programs Names      `json:",omitzero"`
	Paths    Names      `json:",omitzero"`
	Packages Names      `json:",omitzero"`
	With     Names      `json:",omitzero"`
	Exclude  Names      `json:",omitzero"`
	At       diag.Range `json:"-"`
	// Shrink takes all files of the stage but some. With then has Config.
	Shrink *Removal `json:",omitempty"`

	start Start // set by Completed
}

// Names are the value of one argument.
type Names struct {
	List []string
	At   diag.Range `json:"-"`
}

// IsZero keeps arguments that aren't set out of digests.
func (n Names) IsZero() bool { return len(n.List) == 0 }

func (r *Request) String() string {
	return strings.Join(slices.Concat(r.Programs.List, r.Paths.List, r.Packages.List, r.With.List), " ")
}

// User returns the user that the step gives to an image without one, or "".
func (r *Request) User() string {
	if slices.Contains(r.With.List, "user") {
		return defaultID
	}
	return ""
}

// Check reports the mistakes that show without the stage.
func (r *Request) Check() diag.List {
	if r.Shrink != nil {
		return r.Shrink.check()
	}
	var ds diag.List
	if r.String() == "" {
		ds = diag.Errorf(r.At, "Nothing to take", "The step names nothing. Set programs, paths, packages or with.")
	}
	for _, name := range r.Programs.List {
		if name == "" || strings.Contains(name, "/") && !path.IsAbs(name) {
			ds = append(ds, diag.Errorf(r.Programs.At, "Path is not absolute",
				"The program %q must be a name in PATH, or an absolute path.", name)...)
		}
	}
	for _, names := range []Names{r.Paths, r.Exclude} {
		for _, p := range names.List {
			ds = append(ds, checkPattern(p, names.At)...)
		}
	}
	for _, word := range r.With.List {
		if words := extraNames(); !slices.Contains(words, word) {
			ds = append(ds, diag.Errorf(r.With.At, "Unknown extra", "There is no extra %q.%s The extras are: %s.",
				word, diag.DidYouMean(word, words), strings.Join(words, ", "))...)
		}
	}
	return ds
}

func checkPattern(p string, at diag.Range) diag.List {
	switch {
	case !path.IsAbs(p) || path.Clean(p) == "/":
		return diag.Errorf(at, "Path is not absolute",
			"%q must be an absolute path below /. To match a name in any directory, write /**/NAME.", p)
	case !doublestar.ValidatePattern(p):
		return diag.Errorf(at, "Unsuitable pattern",
			"%q isn't a valid pattern. Close its brackets, or put a backslash before them.", p)
	}
	return nil
}
