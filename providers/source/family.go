package source

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// Family tells who made the packages of Mesos. Families differ in their names, and in the files that
// their start wrapper reads.
type Family string

const (
	Mesosphere Family = "mesosphere"
	Apache     Family = "apache"
	ClusterD   Family = "clusterd"
)

// Layout is how the packages of a family are called, and where they keep their files.
type Layout struct {
	Package, AgentService    string
	AgentVerb                string // of the start wrapper
	AgentDir, AgentDefault   string
	MasterDir, MasterDefault string
}

// The rows come from mesosphere/mesos-deb-packaging, and from support/packaging of apache/mesos and
// of m3scluster/clusterd.
var layouts = map[Family]struct{ pkg, service, verb string }{
	Mesosphere: {"mesos", "mesos-slave", "slave"},
	Apache:     {"mesos", "mesos-slave", "agent"},
	ClusterD:   {"aventer-mesos", "mesos-agent", "agent"},
}

func (f Family) Layout() Layout {
	row := layouts[f]
	return Layout{
		Package: row.pkg, AgentService: row.service, AgentVerb: row.verb,
		AgentDir: "/etc/mesos-" + row.verb, AgentDefault: "/etc/default/mesos-" + row.verb,
		MasterDir: "/etc/mesos-master", MasterDefault: "/etc/default/mesos-master",
	}
}

// MesosPackages are the names of the packages of Mesos. A host can have only one of them.
var MesosPackages = []string{layouts[Mesosphere].pkg, layouts[ClusterD].pkg}

// StartWrapper is the script of Mesos' packages that turns files into flags.
const StartWrapper = "/usr/bin/mesos-init-wrapper"

var wrapper = steps.File{Path: StartWrapper, Content: 32 << 10}

// FamilyOf tells the family of a package by its start wrapper, name and version.
func FamilyOf(wrapper, name, version string) Family {
	switch {
	case name == layouts[ClusterD].pkg, release.ClusterDRelease(version) != "":
		return ClusterD
	case strings.Contains(wrapper, Apache.Layout().AgentDir):
		return Apache
	}
	return Mesosphere
}

// AskInstalled returns the queries of InstalledMesos.
func AskInstalled() []plan.Query {
	return providers.Map(MesosPackages, func(name string) plan.Query { return steps.Package{Name: name} })
}

// InstalledMesos returns the package of Mesos that a host has; both are "" if it has none.
func InstalledMesos(f plan.Facts) (name, version string) {
	for _, name := range MesosPackages {
		if p, _ := (steps.Package{Name: name}).In(f); p.Version != "" {
			return name, p.Version
		}
	}
	return "", ""
}

// AskFamily returns the queries of FamilyOn.
func AskFamily() []plan.Query { return append(AskInstalled(), wrapper) }

// FamilyOn is the family of the packages on a host, "" if it has no start wrapper.
func FamilyOn(f plan.Facts) Family {
	text, _ := wrapper.In(f)
	if text.Kind != steps.Regular {
		return ""
	}
	name, version := InstalledMesos(f)
	return FamilyOf(string(text.Content), name, version)
}

// family settles the family of a source: that of its local package, the declared one, or the one that
// its address and version suggest.
func (s *Source) family(b *Block) diag.List {
	declared, suggested, address := Family(b.Family.V), FamilyOf("", s.name, s.Version), s.URL
	switch {
	case b.APT != nil:
		address = b.APT.URI.V
	case b.YUM != nil:
		address = b.YUM.BaseURL.V
	}
	if s.Vendor || strings.Contains(address, "aventer") {
		suggested = ClusterD
	}
	s.Family = cmp.Or(s.detected, declared, suggested)
	switch _, known := layouts[declared]; {
	case b.Family.Set && !known:
		s.Family = suggested
		return diag.Errorf(b.Family.At, "Unknown family of packages", "family must be \"clusterd\", \"mesosphere\" or "+
			"\"apache\" (the RPMs of the Apache project), not %q: they read different configuration files.", declared)
	case b.Family.Set && declared != s.Family:
		return diag.Errorf(b.Family.At, "Another family of packages", "This package belongs to the family %q, but %q "+
			"is declared. They read different directories, so agents would start without their flags. "+
			"Remove family, or set it to %[1]q.", s.Family, declared)
	case b.Package.Set && !slices.Contains(MesosPackages, s.name):
		return diag.Errorf(b.Package.At, "Not a package of Mesos", "package must be %s, not %q.",
			strings.Join(MesosPackages, " or "), s.name)
	}
	return nil
}

// FamilyFor is the family of Mesos of a declared version from s; nil stands for the repositories of
// the hosts. For programs without packages, clusterform uses Mesosphere's layout.
func (s *Source) FamilyFor(version string) Family {
	switch {
	case s != nil && s.Bare():
		return Mesosphere
	case s == nil || release.ClusterDRelease(version) != "":
		return FamilyOf("", "", version)
	}
	return s.Family
}

// Mesos is the package of Mesos of a declared version from s, which may be nil.
func (s *Source) Mesos(version string) linux.Package {
	name := s.FamilyFor(version).Layout().Package
	if s == nil {
		s = &Source{}
	}
	p := s.Package(cmp.Or(s.FilePackage, s.name, name), version)
	p.Alternatives = MesosPackages
	return p
}
