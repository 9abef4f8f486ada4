package linux

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/clusterform/clusterform/plan/diag"
)

// AptSources is a repository as apt reads it in the deb822 form (sources.list(5)).
type AptSources struct {
	Types         []string // deb when empty
	URIs, Suites  []string
	Components    []string // main when empty; none where a suite is a path
	Architectures []string // the host's when empty
	SignedBy      string   // path of the key; "" takes packages unsigned
}

// flat reports whether a suite is a path: it ends in a slash, and has no components.
func (r AptSources) flat() bool {
	return slices.ContainsFunc(r.Suites, func(s string) bool { return strings.HasSuffix(s, "/") })
}

// File is the file of the repository for apt; name must be one that apt takes.
func (r AptSources) File(name string) File {
	var t strings.Builder
	line := func(name string, words []string, usual string) {
		if len(words) == 0 && usual != "" {
			words = []string{usual}
		}
		if len(words) > 0 {
			fmt.Fprintf(&t, "%s: %s\n", name, strings.Join(words, " "))
		}
	}
	line("Types", r.Types, "deb")
	line("URIs", r.URIs, "")
	line("Suites", r.Suites, "")
	if !r.flat() {
		line("Components", r.Components, "main")
	}
	line("Architectures", r.Architectures, "")
	if r.SignedBy != "" {
		line("Signed-By", []string{r.SignedBy}, "")
	} else {
		line("Trusted", nil, "yes")
	}
	return File{Path: "/etc/apt/sources.list.d/" + name + ".sources", Content: []byte(t.String())}
}

// YumSection is a repository as yum and dnf read it (yum.conf(5)).
type YumSection struct {
	BaseURL  string
	GPGKey   string // address of the key, "" for none
	GPGCheck bool
	Options  map[string]string // further lines, which win
}

// File is the file of the repository, with one section of that name.
func (r YumSection) File(name string) File {
	lines := map[string]string{"name": name, "baseurl": r.BaseURL, "enabled": "1", "gpgcheck": "0"}
	if r.GPGCheck {
		lines["gpgcheck"] = "1"
	}
	if r.GPGKey != "" {
		lines["gpgkey"] = r.GPGKey
	}
	maps.Copy(lines, r.Options)
	var t strings.Builder
	fmt.Fprintf(&t, "[%s]\n", name)
	for _, k := range slices.Sorted(maps.Keys(lines)) {
		fmt.Fprintf(&t, "%s=%s\n", k, lines[k])
	}
	return File{Path: "/etc/yum.repos.d/" + name + ".repo", Content: []byte(t.String())}
}

// Check refuses values that would add lines to the file.
func (r AptSources) Check(at diag.Range) diag.List {
	return checkOneLine(at, slices.Concat(r.Types, r.URIs, r.Suites, r.Components, r.Architectures))
}

// Check refuses values that would add lines to the file.
func (r YumSection) Check(at diag.Range) diag.List {
	return checkOneLine(at, append(slices.Sorted(maps.Values(r.Options)), r.BaseURL, r.GPGKey))
}

func checkOneLine(at diag.Range, values []string) diag.List {
	for _, value := range values {
		if strings.ContainsFunc(value, unicode.IsControl) {
			return diag.Errorf(at, "Line break in a repository", "%q has a line break or another control character. "+
				"Remove it. If the value comes from a file, use trimspace().", value)
		}
	}
	return nil
}
