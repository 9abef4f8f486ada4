//go:build acceptance

package suite

import (
	"os"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/steps/lab"
)

// Recent hosts run Debian 13, with the Rust coreutils and sudo-rs that Ubuntu 26.04 has by default.

// allRecent gives every suite such hosts.
var allRecent = os.Getenv("CLUSTERFORM_ACCEPTANCE_RECENT") != ""

// useRust puts the programs in Rust first in PATH. As in Ubuntu, cp, mv and rm stay GNU's.
const useRust = `cd /usr/local/bin && ln -s /usr/lib/cargo/bin/coreutils/* /usr/lib/cargo/bin/sudo . && rm cp mv rm`

// NewRecentLab is NewLabFrom with recent hosts.
func NewRecentLab(t *testing.T, spec lab.Spec) *lab.State {
	t.Helper()
	spec.Base.Suite = "trixie"
	spec.Base.Packages = append(slices.Clone(spec.Base.Packages), "rust-coreutils", "sudo-rs")
	if slices.Contains(spec.Base.Packages, "docker.io") {
		spec.Base.Packages = append(spec.Base.Packages, "docker-cli")
	}
	s := newLab(t, spec)
	for _, h := range s.Hosts {
		On(t, s, h.Name, useRust)
	}
	return s
}
