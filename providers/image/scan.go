package image

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/sbom"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

type scanBlock struct {
	Range   diag.Range                         `cf:",range"`
	Command providers.Attr[Command]            `cf:"command,required" doc:"shell command line, or a list of an executable and its arguments; the command gets the SBOM on standard input, and the SBOM's path in $SBOM"`
	Format  providers.Attr[string]             `cf:"format" doc:"SBOM format: cyclonedx (default) or spdx"`
	Timeout providers.Attr[providers.Duration] `cf:"timeout" doc:"timeout of the scan for each platform; default: 10m"`
}

func (x *expander) scanners() {
	for _, b := range x.b.Scans {
		s := images.Scanner{At: b.Range, Command: b.Command.V.Args, Dir: x.in.World.Dir,
			Format: b.Format.Or("cyclonedx"), Timeout: cmp.Or(b.Timeout.V.Duration, 10*time.Minute)}
		if line := strings.TrimSpace(b.Command.V.Line); line != "" {
			s.Command = []string{"/bin/sh", "-ec", line}
		}
		needsShell := slices.ContainsFunc(b.Command.V.Args, func(arg string) bool {
			return strings.Contains(arg, "$"+images.SBOMVariable)
		})
		switch {
		case len(s.Command) == 0:
			x.errorf(b.Command.At, "Empty command", "The scan has no command. Name a scanner, as in \"grype --fail-on high\".")
		case needsShell && !slices.Contains(s.Command, "-c"):
			x.errorf(b.Command.At, "Variable without a shell", "A list runs without a shell, so nothing replaces $%s. "+
				"Write the command as one string.", images.SBOMVariable)
		case !slices.Contains(sbom.Formats, s.Format):
			x.errorf(b.Format.At, "Unknown format", "The format of an SBOM is %s, not %q.",
				strings.Join(sbom.Formats, " or "), s.Format)
		}
		x.p.Scanners = append(x.p.Scanners, s)
	}
}
