package images

import (
	"cmp"
	"runtime"
	"slices"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/programs"
)

// Load returns the bytes of one of clusterform's own programs.
type Load func(*programs.Program) ([]byte, error)

// Programs returns those that the build needs. A builder of an unknown platform counts as one like this machine.
func (o Make) Programs() (needed []*programs.Program) {
	r := o.Product.Recipe
	var sources []*programs.Source
	if slices.ContainsFunc(r.All(), func(x *Recipe) bool { return len(x.Templates) > 0 && x.Envsubst == nil }) {
		sources = append(sources, entrypoint.Renderer)
	}
	if len(r.Tests) > 0 || o.Product.NeedsStartCheck() && slices.ContainsFunc(r.All(), (*Recipe).takes) {
		sources = append(sources, entrypoint.Tester)
	}
	platforms := r.Platforms
	if len(platforms) == 0 {
		platforms = []string{cmp.Or(o.Input.Platform, "linux/"+runtime.GOARCH)}
	}
	for _, platform := range platforms {
		for _, s := range sources {
			if p := entrypoint.For(s, platform); p != nil {
				needed = append(needed, p)
			}
		}
	}
	return needed
}
