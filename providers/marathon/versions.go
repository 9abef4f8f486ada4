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
	skips := b[1]-a[1] > 1 && (a[1] != 6 || b[1] != 8) // changelog.md allows 1.6 to 1.8
	return b[1] - a[1], skips
}

const lastOfZero, firstOfOne = 15, 1

// laterFormats are the releases that change the stored data within a minor version
// (storage/migration/Migration.scala at each tag).
var laterFormats = []*version.Version{
	version.Must(version.NewVersion("1.5.2")), version.Must(version.NewVersion("1.8.207")),
	version.Must(version.NewVersion("1.9.34")), version.Must(version.NewVersion("1.9.64")),
}

// formats compares the formats of the data that two versions store. between is the last release
// that changes it within their minor version, nil if they have different ones.
func formats(from, to *version.Version) (order int, between *version.Version) {
	if order, _ = minor(from, to); order != 0 {
		return order, nil
	}
	for _, v := range laterFormats {
		if from.Core().LessThan(v) != to.Core().LessThan(v) {
			order, between = to.Core().Compare(from.Core()), v
		}
	}
	return order, between
}

// migrates says that the declared version rewrites what an installed one has stored.
func (m *marathon) migrates(have *version.Version) bool {
	order, _ := formats(have, m.Version)
	return order > 0
}

// older refuses versions that can't read what is stored.
func (m *marathon) older(host string, have *version.Version) string {
	order, between := formats(have, m.Version)
	switch _, jump := minor(have, m.Version); {
	case order < 0:
		least := fmt.Sprintf("%d.%d", have.Segments()[0], have.Segments()[1])
		if between != nil {
			least = between.String()
		}
		return fmt.Sprintf("Marathon %s on %s has rewritten what is kept below %s in ZooKeeper, and %s can't read it. "+
			"Declare %s or later, or set another zk_path and restore the copy from before the upgrade there "+
			"(docs/platforms/marathon.md).", have, host, m.Path(), m.Version, least)
	case jump:
		return fmt.Sprintf("Marathon reads what the minor version before it has stored, and no older data: %s runs %s. Upgrade one minor version at a time: declare the one after %d.%d first.", host, have, have.Segments()[0], have.Segments()[1])
	}
	return ""
}
