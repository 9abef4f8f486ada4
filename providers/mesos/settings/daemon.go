package settings

import (
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Daemon has the flags of a role, whichever attribute they come from, and the places of those in
// the attribute flags.
type Daemon struct {
	Of    release.Component
	Set   Flags
	Given providers.Attr[map[string]string]
	Block diag.Range
	env   providers.Attr[map[string]string] // variables, some of which are flags
}

// Check checks flags and variables as a whole, and returns the daemon with the flags
// that are given as variables. tls are the variables that the tls block writes.
func (d Daemon) Check(env providers.Attr[map[string]string], tls []string, v *version.Version) (Daemon, diag.List) {
	ds := checkEnvironment(d, env, tls, v)
	d = d.with(env)
	return d, append(ds, checkTogether(d, v)...)
}

// with adds the flags that are given as variables.
func (d Daemon) with(env providers.Attr[map[string]string]) Daemon {
	d.Set, d.env = maps.Clone(d.Set), env
	for _, k := range slices.Sorted(maps.Keys(env.V)) {
		if name, ok := strings.CutPrefix(k, "MESOS_"); ok {
			d.Set.Set(strings.ToLower(name), env.V[k])
		}
	}
	return d
}

// At is where a flag was written; flags that come from attributes of their own
// are shown at the block.
func (d Daemon) At(name string) diag.Range {
	for k := range d.Given.V {
		if strings.EqualFold(k, name) {
			return d.Given.Item(k)
		}
	}
	if k := "MESOS_" + strings.ToUpper(name); d.env.V[k] != "" {
		return d.env.Item(k)
	}
	return d.Block
}

// Lookup finds a flag under its name or an older one that the version reads.
func (d Daemon) Lookup(name string, v *version.Version) (string, Flag, bool) {
	row, _ := release.Flags().Lookup(d.Of, name, v)
	for _, n := range append([]string{name}, row.OldNames...) {
		if f, ok := d.Set[n]; ok {
			return n, f, true
		}
	}
	return "", Flag{}, false
}
