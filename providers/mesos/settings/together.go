package settings

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// checkTogether checks flags against one another, as the daemon does at its
// start.
func checkTogether(d Daemon, v *version.Version) diag.List {
	var ds diag.List
	for _, r := range release.Together().Rules {
		if r.Component != d.Of {
			continue // saves the search for similar names
		}
		name, f, set := d.Lookup(r.Flag, v)
		if !set || r.When != "" && Truth(f.Value) != r.When || !r.Since.In(v) || r.Lists != "" && !listed(r, f.Value, d) {
			continue
		}
		has := d.Set.Has
		other, otherSet := d.Set[r.Unless]
		switch {
		case r.Always != "" && free(r, f.Value): // this value is allowed
		case r.Always != "" && r.Lists != "":
			ds = append(ds, diag.Errorf(d.At(name), "Invalid flag value", "The flag %q can't list %q. %s %s", name, r.Lists, r.Why, r.Do)...)
		case r.Always != "":
			ds = append(ds, diag.Errorf(d.At(name), "Flag cannot be used", "The flag %q can't be used here. %s %s", name, r.Why, r.Do)...)
		case len(r.Needs) > 0 && !slices.ContainsFunc(r.Needs, has) && !(otherSet && other.Value != r.Default) && !free(r, f.Value):
			ds = append(ds, diag.Errorf(d.At(name), "Flag needs another one", "The flag %q also needs %s. %s %s", name, strings.Join(r.Needs, " or "), r.Why, r.Do)...)
		}
		for _, x := range r.Excludes {
			if has(x) {
				ds = append(ds, diag.Errorf(d.At(name), "Conflicting flags", "The flags %q and %q are mutually exclusive. %s %s", name, x, r.Why, r.Do)...)
			}
		}
	}
	return append(ds, checkPairs(d, v)...)
}

// free reports whether every item of a value is one that needs nothing.
func free(r release.Rule, value string) bool {
	return len(r.Free) > 0 && !slices.ContainsFunc(strings.Split(value, ","), func(v string) bool { return !slices.Contains(r.Free, strings.TrimSpace(v)) })
}

// listed reports whether a value has the item of the rule, and something uses it.
func listed(r release.Rule, value string, d Daemon) bool {
	return slices.Contains(strings.Split(value, ","), r.Lists) && slices.ContainsFunc(r.If, d.Set.On)
}

// checkPairs are the rules that compare two values.
func checkPairs(d Daemon, v *version.Version) diag.List {
	var ds diag.List
	value := func(name string) string {
		if f, ok := d.Set[name]; ok {
			return f.Value
		}
		row, _ := release.Flags().Lookup(d.Of, name, v)
		def, _ := row.DefaultAt(v)
		return def
	}
	// either returns the place of the first of two flags that is set.
	either := func(names ...string) (diag.Range, bool) {
		name, set := providers.First(names, d.Set.Has)
		return d.At(name), set
	}
	switch d.Of {
	case release.Master:
		a, b := value("role_sorter"), value("framework_sorter")
		if at, set := either("framework_sorter", "role_sorter"); set && a != b {
			ds = append(ds, diag.Errorf(at, "Sorters don't match", "role_sorter is %q and framework_sorter is %q: the master fails to start unless both are the same.", a, b)...)
		}
	case release.Agent:
		long, err1 := release.ParseDuration(value("perf_duration"))
		every, err2 := release.ParseDuration(value("perf_interval"))
		if at, set := either("perf_duration", "perf_interval"); set && err1 == nil && err2 == nil && long > every {
			ds = append(ds, diag.Errorf(at, "Samples overlap", "perf_duration is %s and perf_interval is %s: the agent fails to start unless the interval is at least as long as the duration.", value("perf_duration"), value("perf_interval"))...)
		}
		ds = append(ds, checkFeatures(d, v)...)
	}
	return ds
}

// checkFeatures checks agent_features: a version requires certain features of every agent, and more
// of them with nearly every release.
func checkFeatures(d Daemon, v *version.Version) diag.List {
	const name = "agent_features"
	f, set := d.Set[name]
	if !set {
		return nil
	}
	var given struct{ Capabilities []message.Capability }
	if json.Unmarshal([]byte(f.Value), &given) != nil {
		return nil // a file, or reported as no JSON
	}
	var missing []string
	for _, row := range release.Together().Features {
		for _, n := range row.Names {
			if row.Since.In(v) && !slices.Contains(given.Capabilities, message.Capability{Type: n}) {
				missing = append(missing, n)
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return diag.Errorf(d.At(name), "Features are missing", "%s", fmt.Sprintf("An agent of Mesos %s fails to start when agent_features lacks %s. Remove the flag: the agent then has all features of its version.", v, strings.Join(missing, ", ")))
}
