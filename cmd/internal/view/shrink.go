package view

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/minimal"
)

// Shrunk is the result of image shrink. Sizes are those of the files that a container sees.
type Shrunk struct {
	Addr            string                   `json:"address"`
	File            string                   `json:"file"`
	OriginalSize    int64                    `json:"original_size"`
	Size            int64                    `json:"size"`
	Packages        []string                 `json:"packages"`
	RemovedPackages []string                 `json:"removed_packages"`
	Probes          []buildkit.ComparedProbe `json:"probes"`
}

// PrintShrunk compares a small image with its original.
func (s *Stream) PrintShrunk(x *Shrunk, asJSON bool) {
	if asJSON {
		s.object(x)
		return
	}
	var b strings.Builder
	row := func(name, text string) { fmt.Fprintf(&b, "  %s  %s\n", pad(name, 9), text) }
	fmt.Fprintf(&b, "\n%s is in %s.\n", s.paint(bold, x.Addr), x.File)
	row("size", minimal.Bytes(x.Size)+" instead of "+minimal.Bytes(x.OriginalSize))
	if removed := len(x.RemovedPackages); removed > 0 {
		row("packages", fmt.Sprintf("%d instead of %d; without:", len(x.Packages), len(x.Packages)+removed))
		b.WriteString(wrap(oneLine(strings.Join(x.RemovedPackages, " ")), s.width(), strings.Repeat(" ", 13)))
	}
	for _, p := range x.Probes {
		switch {
		case p.Difference != "":
			row("differs", oneLine(p.Name))
		case p.Varies:
			row("same", oneLine(p.Name)+" (except for lines that also vary in the original)")
		default:
			row("same", oneLine(p.Name))
		}
	}
	s.Print(b.String())
}
