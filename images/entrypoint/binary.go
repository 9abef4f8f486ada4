package entrypoint

import (
	"embed"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/programs"
)

var (
	//go:embed program/*.go program/*.s rules/*.go
	rendererSource embed.FS
	//go:embed tester/*.go
	testerSource embed.FS

	// Renderer is the program at ProgramPath.
	Renderer = &programs.Source{Name: "entrypoint", Tree: rendererSource, Dir: "images/entrypoint", Main: "program",
		Architectures: []string{"386", "amd64", "arm", "arm64", "ppc64le", "riscv64", "s390x"}}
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

// Binary returns the Renderer for a platform. The error is a diag.Diagnostic without a source range, for the caller
// to give it one.
func Binary(platform string) (*programs.Program, error) {
	if p := For(Renderer, platform); p != nil {
		return p, nil
	}
	return nil, diag.Diagnostic{
		Summary: "No entrypoint for this platform",
		Detail: fmt.Sprintf("Template blocks aren't supported on %q, only on %s.\n\n"+
			"Remove this platform, or set envsubst, which works wherever the base image has a shell.",
			platform, strings.Join(Platforms(Renderer), ", ")),
	}
}
