package outdated

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// Report says which packages of an image are outdated.
type Report struct {
	Image string `json:"image"`
	// Compared counts the packages that an archive has, in any version.
	Compared int       `json:"compared"`
	Outdated []Package `json:"outdated"`
	// Unknown are the names of Debian packages that no archive has.
	Unknown []string `json:"unknown"`
	// Others counts the packages of other ecosystems.
	Others int `json:"others"`
	// MovedBases are the tags that the image was built from, and that name another image now.
	MovedBases []string `json:"moved_bases,omitempty"`
}

// Package is one for which an archive has a newer version.
type Package struct {
	Name      string `json:"name"`
	Installed string `json:"installed"`
	Available string `json:"available"`
	// Suites have that version, such as bookworm-security.
	Suites []string `json:"suites"`
}

// Comparable returns the packages that apt can be asked about.
func Comparable(s minimal.Software) []minimal.Package {
	other := func(p minimal.Package) bool { return p.Type != "deb" || p.Arch == "" }
	return slices.DeleteFunc(slices.Clone(s.Packages), other)
}

// Compare reads the answers of archives.
func Compare(image string, s minimal.Software, answers []string) Report {
	packages := Comparable(s)
	r := Report{Image: image, Outdated: []Package{}, Unknown: []string{}, Others: len(s.Packages) - len(packages)}
	known := map[string][]policy{}
	for _, answer := range answers {
		for _, p := range parsePolicies(answer) {
			if len(p.suites) > 0 {
				known[p.name] = append(known[p.name], p)
			}
		}
	}
	for _, p := range packages {
		if known[p.Name] == nil {
			r.Unknown = append(r.Unknown, p.Name)
			continue
		}
		r.Compared++
		if i := slices.IndexFunc(known[p.Name], func(x policy) bool { return x.upgrades(p.Version) }); i >= 0 {
			newer := known[p.Name][i]
			r.Outdated = append(r.Outdated, Package{p.Name, p.Version, newer.candidate, newer.suites[newer.candidate]})
		}
	}
	return r
}

// policy is what apt-cache policy prints about a package.
type policy struct {
	name, candidate string
	versions        []string            // the newest first
	suites          map[string][]string // of the versions that an archive has
}

// upgrades reports whether apt would install a newer version. A pin can also choose an older one.
func (p policy) upgrades(installed string) bool {
	i := slices.Index(p.versions, p.candidate)
	return i >= 0 && i < slices.Index(p.versions, installed)
}

func parsePolicies(text string) (out []policy) {
	for line := range strings.Lines(text) {
		words := strings.Fields(strings.Replace(line, " *** ", "     ", 1))
		if len(words) == 1 && line[0] != ' ' {
			name, _, _ := strings.Cut(words[0], ":")
			out = append(out, policy{name: name, suites: map[string][]string{}})
		}
		if len(words) < 2 || len(out) == 0 {
			continue
		}
		switch p := &out[len(out)-1]; {
		case words[0] == "Candidate:":
			p.candidate = words[1]
		case len(words) > 3 && len(p.versions) > 0: // PRIORITY URL SUITE/COMPONENT … Packages
			version := p.versions[len(p.versions)-1]
			suite, _, _ := strings.Cut(words[2], "/")
			p.suites[version] = append(p.suites[version], suite)
		case len(words) == 2 && strings.Trim(words[1], "-0123456789") == "": // VERSION PRIORITY
			p.versions = append(p.versions, words[0])
		}
	}
	return out
}
