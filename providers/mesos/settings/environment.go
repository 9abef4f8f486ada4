package settings

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

var variableName = lazy.Compile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// wrapperVariables are variables from which the start wrapper makes flags, with the attribute that
// sets them. If they were set again, a flag would be given twice, or the attribute silently
// overridden.
var wrapperVariables = map[string]string{
	"LOGS": "log_dir of the mesos block", "ULIMIT": "ulimit of the mesos block", "ZK": "zookeeper or zk of the mesos block",
	"MASTER": "zookeeper or zk of the mesos block", "IP": "addresses of the mesos block", "PORT": "port",
	"CLUSTER": "cluster of the mesos block", "ISOLATION": "isolators",
}

// libprocessVariables are set as flags, which override the variables.
var libprocessVariables = map[string]string{"LIBPROCESS_IP": "addresses of the mesos block", "LIBPROCESS_PORT": "port"}

// checkEnvironment checks the variables of a role. A flag may be given as MESOS_NAME, but the flag
// itself overrides that, and Mesos ignores variables with unknown flag names (stout flags loader).
// tls are the variables that the tls block sets.
func checkEnvironment(d Daemon, given providers.Attr[map[string]string], tls []string, v *version.Version) diag.List {
	var ds diag.List
	for _, k := range slices.Sorted(maps.Keys(given.V)) {
		at, value := given.Item(k), given.V[k]
		if !variableName.MatchString(k) {
			ds = append(ds, diag.Errorf(at, "Invalid variable name", "Invalid variable name %q: use only letters, digits and underscores.", k)...)
			continue
		}
		if strings.ContainsAny(value, "\n\x00") {
			ds = append(ds, diag.Errorf(at, "Invalid variable value", "The value of %s must be one line.", k)...)
			continue
		}
		name, isFlag := strings.CutPrefix(k, "MESOS_")
		switch use := writtenAs(k, tls); {
		case use != "":
			ds = append(ds, diag.Errorf(at, "Variable is set elsewhere", "%s is set by %s. Set it there.", k, use)...)
		case isFlag:
			ds = append(ds, checkFlagVariable(d, k, strings.ToLower(name), value, at, v)...)
		case strings.HasPrefix(k, "LIBPROCESS_") || strings.HasPrefix(k, "SSL_") && k != "SSL_CERT_DIR":
			ds = append(ds, checkLibprocessVariable(k, value, at, v)...)
		}
	}
	return ds
}

func writtenAs(name string, tls []string) string {
	if use := cmp.Or(wrapperVariables[name], libprocessVariables[name]); use != "" {
		return use
	}
	for _, s := range tls {
		if strings.TrimPrefix(s, "LIBPROCESS_") == strings.TrimPrefix(name, "LIBPROCESS_") {
			return "the tls block"
		}
	}
	return ""
}

func checkFlagVariable(d Daemon, variable, name, value string, at diag.Range, v *version.Version) diag.List {
	if use, ok := elsewhere[d.Of][name]; ok {
		return diag.Errorf(at, "Variable is overruled", "%s sets the flag %q, which is set by %s and overrides the variable. Set it there.", variable, name, use)
	}
	row, found := release.Flags().Lookup(d.Of, name, v)
	if !found.Accepted() {
		return diag.Errorf(at, "Unknown variable", "%s sets the flag %q. %s", variable, name,
			found.Text("Mesos would silently ignore the variable."))
	}
	for _, other := range slices.Sorted(maps.Keys(d.Set)) {
		if canonical(d.Of, other, v) == canonical(d.Of, name, v) {
			return diag.Errorf(at, "One flag in two places", "%s sets the flag %q, which is also set in flags (%s). Keep one of them.", variable, name, other)
		}
	}
	if row.Secret && row.Type != release.Path {
		return diag.Errorf(at, "Secret in the environment", "%s may contain a secret, but every user of the host can read the environment file. Set %s in flags: that file has mode 0600.", variable, name)
	}
	if value == "" && row.Type == release.Bool {
		return nil
	}
	if err := row.Check(value); err != nil {
		return diag.Errorf(at, "Invalid variable value", "%s The daemon would fail to start with this value of %s.",
			err, variable)
	}
	if p := formatProblem(name, value); p != "" {
		return diag.Errorf(at, "Invalid variable value", "%s The daemon would fail to start with this value of %s.", p, variable)
	}
	return nil
}

func checkLibprocessVariable(name, value string, at diag.Range, v *version.Version) diag.List {
	row, found := release.Flags().Lookup(release.Env, name, v)
	if !found.Accepted() {
		return diag.Errorf(at, "Unknown variable", "%s", found.Text("It would be silently ignored."))
	}
	if err := row.Check(value); err != nil {
		return diag.Errorf(at, "Invalid variable value", "%s The daemon would fail to start.", err)
	}
	if found.Status != release.Known {
		return diag.Advisef(at, "Variable was renamed", "%s", found.Text(""))
	}
	return nil
}

// canonical is the name under which a version knows a flag.
func canonical(of release.Component, name string, v *version.Version) string {
	row, found := release.Flags().Lookup(of, name, v)
	return cmp.Or(found.UseInstead, row.Name, strings.ToLower(name))
}
