package entrypoint

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/programs"
)

var (
	//go:embed program/*.go start/*.go rules/*.go
	rendererSource embed.FS
	//go:embed full/*.go gotemplate/*.go start/*.go rules/*.go
	fullSource embed.FS
	//go:embed tester/*.go
	testerSource embed.FS

	// Renderer is the program at ProgramPath.
	Renderer = &programs.Source{Name: "entrypoint", Tree: rendererSource, Dir: "images/entrypoint", Main: "program",
		Architectures: []string{"386", "amd64", "arm", "arm64", "ppc64le", "riscv64", "s390x"}}
	// Full takes its place in the images that need its larger parts.
	Full = &programs.Source{Name: "full entrypoint", Tree: fullSource, Dir: "images/entrypoint", Main: "full",
		Architectures: []string{"amd64", "arm64"}}
	// Tester runs a test inside an image. It never becomes part of one.
	Tester = &programs.Source{Name: "image tester", Tree: testerSource, Dir: "images/entrypoint", Main: "tester",
		Architectures: []string{"amd64", "arm64"}}
)

// Platforms lists those of a program, as in linux/arm64.
func Platforms(s *programs.Source) (all []string) {
	for _, arch := range s.Architectures {
		all = append(all, "linux/"+arch)
	}
	return all
}

// For returns a program for a platform such as linux/amd64 or linux/arm/v7, or nil if there is none. The variant
// does not matter: programs are built for the oldest.
func For(s *programs.Source, platform string) *programs.Program {
	parts := strings.Split(platform, "/")
	if len(parts) < 2 || len(parts) > 3 || parts[0] != "linux" {
		return nil
	}
	return s.For(parts[1])
}

// SourceOf returns the smallest program that does what a Spec says.
func SourceOf(s Spec) *programs.Source {
	if len(s.Waits) > 0 || slices.ContainsFunc(s.Templates, func(t Template) bool { return t.Syntax == rules.Go }) {
		return Full
	}
	return Renderer
}

// Binary returns the program of a Spec for a platform. The error is a diag.Diagnostic without a source range, for the
// caller to give it one.
func Binary(s Spec, platform string) (*programs.Program, error) {
	source := SourceOf(s)
	if p := For(source, platform); p != nil {
		return p, nil
	}
	detail := "The entrypoint isn't available for %q, only for %s.\n\nRemove this platform. For templates, you can " +
		"also add an envsubst block, which works wherever the base image has a shell."
	if source == Full {
		detail = "wait blocks and Go templates aren't available for %q, only for %s.\n\nRemove them, or this platform."
	}
	return nil, diag.Diagnostic{Summary: "No entrypoint for this platform",
		Detail: fmt.Sprintf(detail, platform, strings.Join(Platforms(source), ", "))}
}
