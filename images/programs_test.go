package images

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan/programs"
)

// nameOnly is a Load that builds nothing.
func nameOnly(p *programs.Program) ([]byte, error) { return []byte(p.String()), nil }

func TestProgramsOfABuild(t *testing.T) {
	for want, r := range map[string]*Recipe{
		"[]":                           {},
		"[entrypoint (linux/amd64)]":   {Templates: []Template{{}}},
		"[image tester (linux/amd64)]": {Templates: []Template{{}}, Envsubst: &Envsubst{}, Tests: []Test{{}}},
		"[entrypoint (linux/arm)]":     {Templates: []Template{{}}, Platforms: []string{"linux/arm/v7"}},
	} {
		r.Stages = []*Stage{{}}
		build := Make{Product: &Product{Recipe: r}, Input: Input{Platform: "linux/amd64"}}
		if got := fmt.Sprint(build.Programs()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
