// Package release knows what each release of Mesos has: flags and environment variables, isolators,
// actions of access control, what flags ask of each other, and what changes with an upgrade. The
// knowledge is in tables, one JSON file each: a new flag, isolator or action is a row there and never
// a branch in Go. features.go lists the rest.
//
// The package knows no HCL and no hosts. It must not import other packages of providers, because
// all of providers/mesos and the tables of Marathon and Metronome build on it. Start reading at Row,
// then Table.Lookup in flags.go.
package release

import (
	"bytes"
	"embed"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"sync"

	version "github.com/hashicorp/go-version"
)

//go:embed *.json
var files embed.FS

// about is how every table begins: where its rows come from, and what their keys mean.
type about struct{ Source, Keys string }

// table reads a table of this package, once.
func table[T any](name string) func() T {
	return sync.OnceValue(func() T {
		raw, _ := files.ReadFile(name) // without a file there is nothing to read
		return read[T](raw)
	})
}

// read reads a table. A damaged one is a bug of the build, hence the panic.
func read[T any](raw []byte) (rows T) {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&rows); err != nil {
		panic("a table of versions: " + err.Error())
	}
	return rows
}

// Row is what every table says of a thing: its name, and which releases have it. Without Since all
// of them do, without RemovedIn also the newest.
type Row struct {
	Name            string  `json:"name"`
	Since           Feature `json:"since"`
	DeprecatedSince Feature `json:"deprecated_since"`
	RemovedIn       Feature `json:"removed_in"`
	Instead         string  `json:"instead"` // what took its place
}

// In reports whether a version has it.
func (r Row) In(v *version.Version) bool { return r.Since.In(v) && !r.RemovedIn.Gone(v) }

func (r Row) row() Row { return r }

// Rows are the rows of a table, in its order.
type Rows[T interface{ row() Row }] []T

// Get returns the row with a name, an empty one if there is none.
func (rs Rows[T]) Get(name string) (found T) {
	if i := slices.IndexFunc(rs, func(r T) bool { return r.row().Name == name }); i >= 0 {
		found = rs[i]
	}
	return found
}

// Names returns the names that a version has.
func (rs Rows[T]) Names(v *version.Version) (names []string) {
	for _, r := range rs {
		if r.row().In(v) {
			names = append(names, r.row().Name)
		}
	}
	return names
}

// Feature is something that Mesos does from one release on, written as that release.
type Feature string

// In reports whether a version has the feature. "" is a feature that every version has, and nil the
// newest version. A release candidate and a package's revision count as the release: 1.11.0-2.0.1 is
// a package of 1.11.0. Releases of ClusterD differ in more than their numbers: see clusterd.go.
func (f Feature) In(v *version.Version) bool {
	if f == "" || v == nil {
		return true
	}
	if since, own := f.clusterD(); own {
		return atLeast(v, since)
	}
	return slices.Compare(v.Segments(), f.segments()) >= 0 ||
		strings.HasPrefix(string(f), string(DevelopmentHead)) && atLeast(v, mergedHead)
}

// Gone reports whether a version no longer has what ended with a release; "" never ends.
func (f Feature) Gone(v *version.Version) bool { return f != "" && f.In(v) }

// UnmarshalText refuses a table with something else than a version.
func (f *Feature) UnmarshalText(text []byte) error {
	*f = Feature(text)
	_, err := version.NewVersion(string(text))
	return err
}

// segments reads the three numbers by itself: every look-up of a flag compares many versions, and
// version.NewVersion matches a long pattern each time.
func (f Feature) segments() []int {
	core, _, _ := strings.Cut(string(f), "-")
	core, _, _ = strings.Cut(core, "+")
	var out []int
	for part := range strings.SplitSeq(core, ".") {
		n, _ := strconv.Atoi(part) // UnmarshalText has checked it
		out = append(out, n)
	}
	return out
}
