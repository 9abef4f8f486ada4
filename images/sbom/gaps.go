package sbom

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// Gaps warns of the software of an image whose advisories scanners may not find by its bill.
func Gaps(image string, s minimal.Software) (ds diag.List) {
	warn := func(summary, format string, list []string) {
		if len(list) > 0 {
			detail := fmt.Sprintf(format, image, len(list), strings.Join(list[:min(len(list), 10)], "\n    "))
			ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: summary, Detail: detail})
		}
	}
	warn("SBOM is incomplete", "Programs and libraries of %s belong to no known package (%d), "+
		"so scanners won't see them:\n    %s\n\n"+
		"If they come from packages, copy them with a take step, which brings the records along.", s.Unknown)
	var unread []string
	for _, ecosystem := range slices.Sorted(maps.Keys(s.Unread)) {
		unread = append(unread, ecosystem+": "+s.Unread[ecosystem])
	}
	warn("SBOM lacks ecosystems", "%s has kinds of packages that clusterform doesn't list (%d), "+
		"so scanners won't see them:\n    %s\n\n"+
		"Scan the image itself too, or name a scanner image in sbom.", unread)
	var guessed []string
	for _, p := range s.Packages {
		if p.Guessed {
			guessed = append(guessed, strings.Replace(p.Name, "/", ":", 1)+":"+p.Version)
		}
	}
	warn("SBOM has guessed Maven groups", "Jars of %s don't state their group (%d). "+
		"Scanners miss their advisories if these guesses are wrong:\n    %s\n\n"+
		"Scan the image itself too, or the dependencies that Maven or Gradle reports.", guessed)
	return ds
}
