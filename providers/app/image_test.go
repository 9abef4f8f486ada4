package app

import (
	"testing"

	"github.com/clusterform/clusterform/providers"
)

// unexposed is an image without expose, whose settings don't use PORT.
type unexposed struct {
	Built
	ownProgram, namesPort bool
}

func (unexposed) Variable(string) (string, bool) { return "", false }
func (u unexposed) Exposed() ([]int, bool)       { return nil, u.ownProgram }
func (u unexposed) Names(int) bool               { return u.namesPort }

func TestAProgramMayReadPortWithoutExpose(t *testing.T) {
	own := unexposed{ownProgram: true}
	for _, c := range []struct {
		name  string
		image unexposed
		port  string
		warns bool
	}{
		{"fixed port of the host", own, "9090", true},
		{"any port of the host", own, AnyPort, true},
		{"port of the container", own, "8080", false},
		{"program of the base", unexposed{}, "9090", false},
		{"program has a fixed port", unexposed{ownProgram: true, namesPort: true}, "9090", false},
	} {
		f := fitting{Task: &Task{}, image: c.image, start: Start{Port: c.port, PortImplied: true}}
		f.imagePort([]Port{{Container: providers.Attr[int]{V: 8080, Set: true}}})
		if (len(f.ds) > 0) != c.warns {
			t.Errorf("%s: want a warning: %t, got %v", c.name, c.warns, f.ds)
		}
	}
}
