package view

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/codec"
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
	take.Outcome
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
	row("size", codec.Size(x.Size)+" instead of "+codec.Size(x.OriginalSize))
	savings := func(name string, list []take.Saving) {
		for _, saving := range list {
			row(name, fmt.Sprintf("%8s  %s", codec.Size(saving.Size), oneLine(saving.Name)))
			name = ""
		}
	}
	savings("removed", x.Removed)
	for _, file := range x.Credentials {
		row("removed", "the credentials in "+oneLine(file))
	}
	if removed := len(x.RemovedPackages); removed > 0 {
		row("packages", fmt.Sprintf("%d instead of %d; without:", len(x.Packages), len(x.Packages)+removed))
		b.WriteString(wrap(oneLine(strings.Join(x.RemovedPackages, " ")), s.width(), strings.Repeat(" ", 13)))
	}
	for _, note := range x.Notes {
		row("kept", oneLine(note))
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
	if x.Proposals != nil {
		const shown = 10
		savings("unused", x.Proposals[:min(shown, len(x.Proposals))])
		least := x.Size
		for _, p := range x.Proposals {
			least -= p.Size
		}
		fmt.Fprintf(&b, "\nThe file has the unused parts as lines to uncomment. With all (%d), %s are left.\n",
			len(x.Proposals), codec.Size(least))
	}
	for _, advice := range x.Advice {
		b.WriteString("\n" + wrap(advice, s.width(), ""))
	}
	s.Print(b.String())
}
