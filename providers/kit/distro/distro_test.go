package distro

import (
	"slices"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/steps"
)

func TestOf(t *testing.T) {
	for _, c := range []struct{ id, version, want string }{
		{"ubuntu", "14.04", "Ubuntu 14.04"},
		{"ubuntu", "16.04", "Ubuntu 16.04"},
		{"ubuntu", "18.04", "Ubuntu 18.04"},
		{"ubuntu", "20.04", "Ubuntu 20.04"},
		{"ubuntu", "22.04", "Ubuntu 22.04"},
		{"ubuntu", "24.04", "Ubuntu 24.04"},
		{"ubuntu", "12.04", ""},
		{"debian", "7", "Debian 7"},
		{"debian", "8", "Debian 8"},
		{"debian", "9", "Debian 9"},
		{"debian", "10", "Debian 10"},
		{"debian", "11", "Debian 11"},
		{"debian", "12", "Debian 12"},
		{"debian", "13", "Debian 13"},
		{"debian", "", ""},
		{"centos", "6.10", "CentOS/RHEL 6"},
		{"centos", "7", "CentOS/RHEL 7"},
		{"rhel", "7.9", "CentOS/RHEL 7"},
		{"rocky", "8.9", "EL 8"},
		{"almalinux", "9.4", "EL 9"},
		{"fedora", "40", ""},
	} {
		r, ok := Of(steps.SystemFact{ID: c.id, VersionID: c.version})
		if r.Name != c.want || ok != (c.want != "") {
			t.Errorf("%s %s is %q, want %q", c.id, c.version, r.Name, c.want)
		}
	}
}

// TestRows checks that every row is complete, and that no host fits two.
func TestRows(t *testing.T) {
	in := func(s string, all ...string) bool {
		return slices.Contains(all, s)
	}
	for i, r := range Rows() {
		if r.Name == "" || r.Source == "" || len(r.IDs) == 0 || !in(r.Enables, "yes", "no", "") {
			t.Errorf("row %d is not complete: %+v", i, r)
		}
		if _, err := version.NewConstraint(r.Versions); err != nil {
			t.Errorf("%s: %v", r.Name, err)
		}
		if !r.BuildOnly && (!in(r.Init, "systemd", "upstart", "sysv") || !in(r.Packages, "apt", "yum", "dnf")) {
			t.Errorf("%s has init %q and package manager %q", r.Name, r.Init, r.Packages)
		}
		if (len(r.Build) == 0) != (len(r.Run) == 0) && !r.BuildOnly {
			t.Errorf("%s can be built but not run, or run but not built", r.Name)
		}
		if len(r.Build) == 0 && r.Note == "" {
			t.Errorf("%s cannot be built, and nothing says why", r.Name)
		}
		seen := map[string]bool{}
		for _, p := range r.Build {
			if seen[p] {
				t.Errorf("%s names %s twice", r.Name, p)
			}
			seen[p] = true
		}
	}
	for _, v := range []string{"6", "7", "8", "9", "10", "11", "12", "13", "14.04", "15.04", "16.04", "18.04", "20.04", "22.04", "24.04", "26.04"} {
		for _, id := range []string{"debian", "ubuntu", "centos"} {
			n := 0
			for _, r := range Rows() {
				c, _ := version.NewConstraint(r.Versions)
				if in(id, r.IDs...) && c.Check(version.Must(version.NewVersion(v))) {
					n++
				}
			}
			if n > 1 {
				t.Errorf("%s %s fits %d rows", id, v, n)
			}
		}
	}
}

func TestNamed(t *testing.T) {
	for _, r := range Rows() {
		if got, ok := Named(r.Label()); !ok || got.Name != r.Name {
			t.Errorf("%s is found as %q", r.Label(), got.Name)
		}
	}
	for name, want := range map[string]string{
		"rocky-9.3": "EL 9", "CentOS-7": "CentOS/RHEL 7", "macos-12": "OS X 10.11, macOS 10.12", "MacOS": "OS X 10.11, macOS 10.12",
		"ubuntu": "", "debian-": "", "plan9": "", "ubuntu-12.04": "", "": "",
	} {
		if got, ok := Named(name); got.Name != want || ok != (want != "") {
			t.Errorf("%q is found as %q, want %q", name, got.Name, want)
		}
	}
}
