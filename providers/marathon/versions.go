package marathon

import (
	"fmt"

	version "github.com/hashicorp/go-version"
)

// minor compares two versions by their first two numbers; jump says that there are others
// between them.
func minor(from, to *version.Version) (order int, jump bool) {
	a, b := from.Segments(), to.Segments()
	if a[0] != b[0] {
		// The minor version after 0.15 is 1.1.
		return b[0] - a[0], a[0] != 0 || a[1] < lastOfZero || b[1] > firstOfOne
	}
	return b[1] - a[1], b[1]-a[1] > 1
}

const lastOfZero, firstOfOne = 15, 1

// migrates says that the declared version rewrites what an installed one has stored.
func (m *marathon) migrates(have *version.Version) bool {
	order, _ := minor(have, m.Version)
	return order > 0
}

// older refuses versions that can't read what is stored.
func (m *marathon) older(host string, have *version.Version) string {
	switch order, jump := minor(have, m.Version); {
	case order < 0:
		return fmt.Sprintf("Marathon %s on %s has rewritten what is kept below %s in ZooKeeper, and %s can't read it. Declare %d.%d or later, or set another zk_path and restore the copy from before the upgrade there (docs/rollouts.md).", have, host, m.Path(), m.Version, have.Segments()[0], have.Segments()[1])
	case jump:
		return fmt.Sprintf("Marathon reads what the minor version before it has stored, and no older data: %s runs %s. Upgrade one minor version at a time: declare the one after %d.%d first.", host, have, have.Segments()[0], have.Segments()[1])
	}
	return ""
}
