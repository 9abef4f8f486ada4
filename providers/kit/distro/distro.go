// Package distro describes the distributions of Linux: one row for each, with its init system
// and package manager, whether Mesosphere's and Apache's packages of Mesos enable their
// services there, and what a build of Mesos from source needs. The rows are data
// (distros.json), each with its source.
//
// Hosts are always asked for what they have; a row contains what can't be asked: the names of
// packages. The package must import nothing but steps. Start reading at Of.
package distro

import (
	_ "embed"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/steps"
)

// Row is one distribution, or several releases of it that are alike.
type Row struct {
	Name     string   `json:"name"`
	IDs      []string `json:"ids"`      // ID of /etc/os-release
	Versions string   `json:"versions"` // constraints on VERSION_ID
	Init     string   `json:"init"`     // systemd, upstart, sysv
	Packages string   `json:"packages"` // apt, yum, dnf
	// Codename is that of the release, and Archive has the lines of sources.list for it; only
	// for apt.
	Codename string   `json:"codename"`
	Archive  []string `json:"archive"`
	// Enables says whether the packages of Mesos start the daemons at boot: yes,
	// no, or "" where there are none for it.
	Enables string `json:"enables"`
	// Build are the packages that a build of Mesos needs, with those for --enable-ssl,
	// --enable-libevent and --with-network-isolator; empty if Mesos can't be built there. Run
	// are the packages that the built programs need.
	Build []string `json:"build"`
	Run   []string `json:"run"`
	// Configure are arguments that the build needs there.
	Configure []string `json:"configure"`
	// BuildOnly says that Mesos can be built there by hand, but clusterform doesn't support
	// such hosts.
	BuildOnly bool   `json:"build_only"`
	Source    string `json:"source"` // where the row comes from
	Note      string `json:"note"`
}

//go:embed distros.json
var data []byte

// Rows are all distributions, in the order of the table. The caller must not
// change them.
var Rows = sync.OnceValue(func() []Row {
	var rows []Row
	if err := json.Unmarshal(data, &rows); err != nil {
		panic("distro: " + err.Error())
	}
	return rows
})

// Of finds the row of a host.
func Of(s steps.SystemFact) (Row, bool) {
	v, err := version.NewVersion(s.VersionID)
	if err != nil {
		return Row{}, false
	}
	for _, r := range Rows() {
		if !slices.Contains(r.IDs, s.ID) {
			continue
		}
		if c, err := version.NewConstraint(r.Versions); err == nil && c.Check(v) {
			return r, true
		}
	}
	return Row{}, false
}

// Label is the short name of a row, such as debian-12 or macos.
func (r Row) Label() string {
	if r.BuildOnly {
		return r.IDs[0]
	}
	return r.IDs[0] + "-" + r.Name[strings.LastIndex(r.Name, " ")+1:]
}

// Named finds the row of a distribution by its ID and VERSION_ID, as in
// rocky-9.2; the version may be left out where there is one row only.
func Named(name string) (Row, bool) {
	id, release, _ := strings.Cut(strings.ToLower(name), "-")
	if release != "" {
		return Of(steps.SystemFact{ID: id, VersionID: release})
	}
	var found []Row
	for _, r := range Rows() {
		if slices.Contains(r.IDs, id) {
			found = append(found, r)
		}
	}
	if len(found) != 1 {
		return Row{}, false
	}
	return found[0], true
}

// Sources is the text of sources.list for an architecture. Ubuntu has most of them elsewhere.
func (r Row) Sources(arch string) string {
	text := strings.Join(r.Archive, "\n")
	if arch != "amd64" && arch != "i386" {
		text = strings.ReplaceAll(text, "http://archive.ubuntu.com/ubuntu", "http://ports.ubuntu.com/ubuntu-ports")
	}
	return text
}

// IsLinux reports whether the host runs Linux: other systems have no /proc that tells their
// kernel.
func IsLinux(s steps.SystemFact) bool { return s.Kernel != "" }

// Known lists the names of the rows for which has is true, for messages.
func Known(has func(Row) bool) string {
	var names []string
	for _, r := range Rows() {
		if has(r) {
			names = append(names, r.Name)
		}
	}
	return strings.Join(names, ", ")
}
