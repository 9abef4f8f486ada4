// Package minimal examines a finished image: what it contains that nothing
// needs, what its programs need and do not find, and where its bytes are. It also
// names the first difference of two images that ought to be the same.
//
// It is pure: layers and configuration go in, data comes out, in the same order
// every time. It starts nothing, pulls nothing and writes nothing; it must not
// import BuildKit, providers or HCL. What it knows about programs, caches and
// places is rows in rules.go, needs.go and runtimes.go.
//
// Start reading at Check, then layer.go (what is in one layer), tree.go (layers become one file system), unneeded.go
// and missing.go. Compare is apart from all that, in compare.go.
package minimal

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Kind says what sort of finding it is.
type Kind string

const (
	Unneeded Kind = "unneeded" // is there, and a running app does not need it
	Wasted   Kind = "wasted"   // takes room in a layer, and a later layer hides it
	Missing  Kind = "missing"  // is not there, and something asks for it
	Risk     Kind = "risk"     // is there, and helps an attacker or shows a secret
	Size     Kind = "size"     // the image is larger than allowed
)

// Severity says how much a finding matters.
type Severity string

const (
	Error   Severity = "error"   // the image does not start as it is, or breaks a limit that was set
	Warning Severity = "warning" // most probably not wanted
	Note    Severity = "note"    // worth knowing; may be right as it is
)

var severities = []Severity{Error, Warning, Note}

// Finding is one thing about an image. It stands for all files that break the same
// rule in the same layer; Path is then the directory that they are all below.
type Finding struct {
	Rule     string   `json:"rule"` // stable name, to be ignored by
	Kind     Kind     `json:"kind"`
	Severity Severity `json:"severity"`
	Path     string   `json:"path,omitempty"`
	Layer    int      `json:"layer,omitempty"`   // counted from 1, the lowest; 0 when it is not about a layer
	Base     bool     `json:"base,omitempty"`    // the layer came with the base image
	Certain  bool     `json:"certain,omitempty"` // of a credential: it is no guess, and stops a delivery
	Files    int      `json:"files,omitempty"`
	Size     int64    `json:"size,omitempty"` // bytes that would be saved, unpacked
	Why      string   `json:"why"`            // what is wrong and why it matters, in sentences
	Do       string   `json:"do"`             // what to do about it
}

func (f Finding) String() string {
	where := cmp.Or(f.Path, "the image")
	if f.Layer > 0 {
		where = fmt.Sprintf("%s in layer %d", f.Path, f.Layer)
	}
	return fmt.Sprintf("%s %s (%s): %s. %s %s", f.Severity, f.Rule, f.Kind, where, f.Why, f.Do)
}

// Layer is one layer of the image.
type Layer struct {
	Number     int    `json:"number"` // counted from 1, the lowest
	DiffID     string `json:"diff_id"`
	Digest     string `json:"digest"`
	CreatedBy  string `json:"created_by,omitempty"` // from the image's history
	Base       bool   `json:"base,omitempty"`
	Files      int    `json:"files"`      // entries, directories included
	Size       int64  `json:"size"`       // bytes of the files in it
	Compressed int64  `json:"compressed"` // bytes in the registry
	Hidden     int64  `json:"hidden"`     // bytes that later layers delete or replace
}

// PathSize is a directory of the finished file system and what it holds.
type PathSize struct {
	Path  string `json:"path"`
	Size  int64  `json:"size"` // bytes; a file with several names counts once, where its first name is
	Files int    `json:"files"`
}

// Report is everything that was found.
type Report struct {
	Findings []Finding  `json:"findings"`
	Layers   []Layer    `json:"layers"`
	Paths    []PathSize `json:"paths"` // the top of the file system, largest first
	// Size is what the limit is compared with: the bytes of all files in all
	// layers, unpacked, hidden ones too. It does not depend on the compressor.
	Size int64 `json:"size"`
	// Visible is the part of Size that a container sees.
	Visible    int64 `json:"visible"`
	Compressed int64 `json:"compressed"` // bytes to pull
	MaxSize    int64 `json:"max_size,omitempty"`
	// Files are only listed with Options.Files.
	Files []File `json:"files,omitempty"`
}

// Worst is the highest severity of the findings, empty when there are none.
func (r Report) Worst() Severity {
	for _, s := range severities {
		if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == s }) {
			return s
		}
	}
	return ""
}

// Options of a check. The zero value is a check of everything without a limit.
type Options struct {
	// BaseLayers is how many of the lowest layers came with the base image; what
	// is in them cannot be taken away by a later step. 0 takes those below the
	// first that the image's history says to be ours.
	BaseLayers int
	// MaxSize is the largest Report.Size allowed, in bytes; 0 allows any.
	MaxSize int64
	// Ignore names findings to leave out: a rule ("setuid"), or a rule and a glob
	// of paths ("setuid:/usr/bin/*").
	Ignore []string
	// Memory spares reading layers again; may be nil.
	Memory Memory
	// Secrets are texts that the image must not have.
	Secrets []string
	// Files lists every file in the report.
	Files bool
}

// Memory keeps what was found in layers, by their digest. It may forget anything.
type Memory interface {
	Recall(layer string) []byte // nil when there is nothing
	Remember(layer string, data []byte)
}

// Check examines an image. An error means that it could not be read.
func Check(ctx context.Context, img v1.Image, o Options) (Report, error) {
	t, err := read(ctx, img, o.BaseLayers, o.Memory)
	if err != nil {
		return Report{}, err
	}
	t.ignore = o.Ignore
	r := Report{Layers: t.layers, MaxSize: o.MaxSize}
	for _, l := range t.layers {
		r.Size += l.Size
		r.Compressed += l.Compressed
	}
	r.Paths, r.Visible = t.sizes()
	if o.Files {
		r.Files = t.files()
	}
	declared, err := t.declaredSecrets(ctx, img, o.Secrets)
	if err != nil {
		return Report{}, err
	}
	r.Findings = slices.Concat(t.unneeded(), t.wasted(), t.risks(), t.secretVariables(), declared, t.missing(),
		t.tooLarge(r))
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return t.ignores(f.Rule, f.Path) })
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Or(
			cmp.Compare(slices.Index(severities, a.Severity), slices.Index(severities, b.Severity)),
			cmp.Compare(b.Size, a.Size),
			cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Path, b.Path), cmp.Compare(a.Layer, b.Layer), cmp.Compare(a.Why, b.Why))
	})
	return r, nil
}
