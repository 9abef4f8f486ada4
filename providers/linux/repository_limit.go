package linux

import (
	"fmt"
	"net/url"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// A vendor's repository may have other packages under the names of the distribution's, which an upgrade would replace.
// So only those that blocks take from it keep the usual priority. The others are installed if nobody else has them, and
// upgraded if they came from there (apt_preferences(5), dnf.conf(5)).

// pinText is also read by cf_dependency_pins in steps/lib/apt.sh.
const pinText = `Package: %s
Pin: origin "%s"
Pin-Priority: 500

Package: *
Pin: origin "%[2]s"
Pin-Priority: 100
`

const noPinText = "# Other repositories have the same server.\n"

// PinPath returns the file of apt's preferences for the repository with this name.
func PinPath(name string) string { return "/etc/apt/preferences.d/" + name + ".pref" }

// limited returns the repository with the files that limit it to Taken. If apt can't tell it from others, its pin is
// empty.
func (s Repository) limited(distinct bool) Repository {
	if s.Taken == nil {
		return s
	}
	taken := strings.Join(providers.SortedSet(*s.Taken), " ")
	name := strings.TrimSuffix(path.Base(s.Sources.Path), path.Ext(s.Sources.Path))
	switch {
	case !s.apt():
		section := string(s.Sources.Content)
		rest := strings.Replace(section, "["+name+"]", "["+name+"-dependencies]", 1)
		s.Sources.Content = []byte(section + "includepkgs=" + taken + "\n\n" + rest + "priority=150\n")
	case distinct:
		s.Pin = &File{Path: PinPath(name), Content: fmt.Appendf(nil, pinText, taken, s.server()), Parents: true}
	default:
		s.Pin = &File{Path: PinPath(name), Content: []byte(noPinText), Parents: true}
	}
	s.Taken = nil
	return s
}

// server is what a pin calls the origin of a repository for apt.
func (s Repository) server() string {
	return serverOf(s.entry().uri)
}

func (s Repository) entry() aptEntry {
	e, _ := providers.First(aptEntries(s.Sources.Path, string(s.Sources.Content)), func(aptEntry) bool { return true })
	return e
}

func serverOf(uri string) string {
	u, err := url.Parse(uri)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// sameServer returns another repository of the host that its pin would lower too, "" for none. Those of other
// package_source blocks have pins of their own.
func (s Repository) sameServer(f plan.Facts) string {
	if s.Taken == nil || !s.apt() {
		return ""
	}
	ours := s.entry()
	others, _ := s.onHost(f)
	for _, e := range others {
		declared := strings.HasPrefix(path.Base(e.file), "clusterform-")
		if !declared && e.repository != ours.repository && strings.EqualFold(serverOf(e.uri), s.server()) {
			return e.file
		}
	}
	return ""
}
