package view

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/clusterform/clusterform/images/outdated"
)

// PrintOutdated lists the packages that have newer versions, and says which ones weren't compared.
func (s *Stream) PrintOutdated(r *outdated.Report, asJSON bool) {
	if asJSON {
		s.object(r)
		return
	}
	var b strings.Builder
	if len(r.Outdated) > 0 {
		rows := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		fmt.Fprintln(rows, "package\tinstalled\tavailable\tfrom")
		for _, p := range r.Outdated {
			fmt.Fprintf(rows, "%s\t%s\t%s\t%s\n", oneLine(p.Name), oneLine(p.Installed), oneLine(p.Available),
				oneLine(strings.Join(p.Suites, ", ")))
		}
		rows.Flush()
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "%s: %d of %s outdated.\n", oneLine(r.Image), len(r.Outdated), plural(r.Compared, "package"))
	for _, ref := range r.MovedBases {
		fmt.Fprintf(&b, "Its base %s is another image now. Build again to get it.\n", oneLine(ref))
	}
	if len(r.Unknown) > 0 {
		fmt.Fprintf(&b, "Not in any archive: %s.\n", oneLine(strings.Join(r.Unknown, ", ")))
	}
	if r.Others > 0 {
		fmt.Fprintf(&b, "Not compared: %s from other sources than apt.\n", plural(r.Others, "package"))
	}
	if len(r.Outdated) > 0 {
		b.WriteString("To update them, run apt-get upgrade in a step of their stage, and build with -no-cache.\n")
	}
	s.Print(b.String())
}
