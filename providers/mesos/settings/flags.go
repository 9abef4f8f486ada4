// Package settings has the flags and environment variables that daemons are started with, and the
// checks that need only these and the version: each flag against the table of its version, flags whose text has a
// format of its own (formats.go), and flags against one another, as the daemon does at startup
// (together.json). It must not import providers/mesos.
//
// Start reading at Read, then Daemon.Check.
package settings

import (
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Flag is one flag as it reaches a daemon.
type Flag struct {
	Value  string
	Secret bool // the value is not shown
}

// Mode is of the file that carries the flag.
func (f Flag) Mode() fs.FileMode {
	if f.Secret {
		return 0o600
	}
	return 0o644
}

// Withheld reports whether a plan must not show these values of a flag. The path of a file with a
// secret isn't one.
func Withheld(secret bool, values ...string) bool {
	return secret && slices.ContainsFunc(values, func(v string) bool { return v != "" && !strings.HasPrefix(v, "file://") })
}

// Flags are the flags of a daemon by name.
type Flags map[string]Flag

// Set sets a flag that isn't secret.
func (f Flags) Set(name, value string) { f[name] = Flag{Value: value} }

// Has reports whether a flag is set.
func (f Flags) Has(name string) bool {
	_, ok := f[name]
	return ok
}

// elsewhere maps flags to the attribute or block that sets them. They can't also be set in flags,
// since checks and rollouts read the attribute. A new attribute gets no row: configurations may have its flag in
// flags already, and package cluster rejects a flag that is set in both ways.
var elsewhere = map[release.Component]map[string]string{
	release.Master: {
		"zk": "zookeeper or zk of the mesos block", "quorum": "quorum", "work_dir": "work_dir", "port": "port", "cluster": "cluster of the mesos block",
		"ip": "addresses of the mesos block", "hostname": "hostnames of the mesos block", "log_dir": "log_dir of the mesos block",
		"logging_level": "logging_level", "credentials": "credential blocks", "acls": "acl blocks",
	},
	release.Agent: {
		"master": "zookeeper or zk of the mesos block", "work_dir": "work_dir", "port": "port",
		"ip": "addresses of the mesos block", "hostname": "hostnames of the mesos block", "log_dir": "log_dir of the mesos block",
		"logging_level": "logging_level", "containerizers": "containerizers", "isolation": "isolators", "launcher": "launcher",
		"image_providers": "image_providers", "attributes": "attributes", "resources": "resources", "credential": "credential",
	},
}

// SetBy says what sets a flag that the flags attribute doesn't accept; "" for other flags.
func SetBy(c release.Component, name string) string { return elsewhere[c][name] }

// Read checks the flags attribute of a daemon of version v, and returns the valid flags.
func Read(c release.Component, given providers.Attr[map[string]string], v *version.Version) (Flags, diag.List) {
	var ds diag.List
	out := Flags{}
	table := release.Flags()
	canonical := map[string]string{}
	for _, k := range slices.Sorted(maps.Keys(given.V)) {
		at := given.Item(k)
		if use, ok := elsewhere[c][strings.ToLower(k)]; ok {
			ds = append(ds, diag.Errorf(at, "Flag is set elsewhere",
				"The flag %q of mesos-%s is set by %s. Set it there: the daemon fails to start when a flag is set twice.", k, c, use)...)
			continue
		}
		row, found := table.Lookup(c, k, v)
		if !found.Accepted() {
			ds = append(ds, diag.Errorf(at, flagSummary[found.Status], "%s", found.Text(unknownCost(found)))...)
			continue
		}
		if found.Status != release.Known {
			ds = append(ds, diag.Advisef(at, flagSummary[found.Status], "%s", found.Text(""))...)
		}
		name := row.Name
		if found.UseInstead != "" {
			name = found.UseInstead
		}
		if other, twice := canonical[name]; twice {
			ds = append(ds, diag.Errorf(at, "One flag under two names",
				"%q and %q are names of the same flag, and the daemon fails to start when a flag is set twice. Keep %q.", other, k, name)...)
			continue
		}
		canonical[name] = k
		if err := row.Check(given.V[k]); err != nil {
			ds = append(ds, diag.Errorf(at, "Invalid flag value", "%s The daemon would fail to start.", err)...)
			continue
		}
		if p := formatProblem(k, given.V[k]); p != "" {
			ds = append(ds, diag.Errorf(at, "Invalid flag value", "%s The daemon would fail to start.", p)...)
		}
		out[row.Name] = Flag{Value: given.V[k], Secret: row.Secret && row.Type != release.Path}
	}
	return out, ds
}

var flagSummary = map[release.Status]string{
	release.Unknown: "Unknown flag", release.NotYet: "Flag of a later version", release.Removed: "Flag was removed",
	release.Renamed: "Flag was renamed", release.Deprecated: "Flag is deprecated",
}

func unknownCost(f release.Finding) string {
	if f.OtherComponent != "" {
		return ""
	}
	return "A daemon fails to start with an unknown flag."
}

// Check checks a flag that comes from an attribute of its own.
func Check(c release.Component, name, value string, at diag.Range, v *version.Version) diag.List {
	row, found := release.Flags().Lookup(c, name, v)
	if !found.Accepted() {
		return diag.Errorf(at, flagSummary[found.Status], "%s", found.Text(""))
	}
	if err := row.Check(value); err != nil {
		return diag.Errorf(at, "Invalid flag value", "%s The daemon would fail to start.", err)
	}
	if p := formatProblem(name, value); p != "" {
		return diag.Errorf(at, "Invalid flag value", "%s The daemon would fail to start.", p)
	}
	return nil
}

// Truth returns how a daemon reads a switch: "true", "false", or "" for an invalid value.
func Truth(s string) string {
	on, err := release.ParseBool(s)
	if err != nil {
		return ""
	}
	return strconv.FormatBool(on)
}

// IsOn reports whether the value of a switch turns it on. "" stands for a switch that isn't set.
func IsOn(value string) bool { return value != "" && Truth(value) == "true" }

// On reports whether a switch is set, and on.
func (f Flags) On(name string) bool { return f.Has(name) && Truth(f[name].Value) == "true" }
