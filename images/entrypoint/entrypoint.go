// Package entrypoint gives images what replaces their start script: a static program of our own (Binary; see package
// start), which needs nothing else in the image, and a shell script round GNU envsubst (Script), which only renders
// templates. Both take the place of the image's entrypoint at ProgramPath.
//
// An image with templates holds:
//
//   - the templates themselves, at the paths that the Spec names as sources,
//     readable by the user the container runs as;
//   - the program at ProgramPath, mode 0755, and the encoded Spec at SpecPath, mode
//     0444; or the script at ProgramPath, mode 0755, with envsubst, chmod,
//     chown, id, mkdir, mktemp, mv and rm;
//   - the directories of the targets, writable by the user the container runs as;
//   - Command(...) as its entrypoint. The image's command stays as it is.
//
// The rules of substitution are in package rules, which the program is built from.
// This package must not import anything above plan.
//
// Start reading at Binary and Script.
package entrypoint

import (
	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// What callers need of package rules.
type (
	// Spec says what the entrypoint does; Encode gives the bytes at SpecPath.
	Spec = rules.Spec
	// Template is one file to render.
	Template = rules.Template
	// Variable is a name that a template may refer to, with its default if any.
	Variable = rules.Variable
)

// Decode reads what Spec.Encode wrote.
func Decode(data []byte) (Spec, error) { return rules.Decode(data) }

// Places in the image; see package rules.
const (
	Dir         = rules.Dir
	ProgramPath = rules.ProgramPath
	SpecPath    = rules.SpecPath
)

// Label has the encoded Spec of an image, for both forms. An image that is based on it adds its own templates, wherever
// the base was built.
const Label = "io.clusterform.image.templates"

// Command is the entrypoint of an image whose own entrypoint is app (which may be
// empty: then the image's command names the app). The two dashes end the options,
// so an app or command that starts with a dash is not taken for one.
func Command(app ...string) []string {
	return append([]string{ProgramPath, "--"}, app...)
}
