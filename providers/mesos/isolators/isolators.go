// Package isolators checks the isolation of agents as the agent of a version does at startup.
// The package must not import providers/mesos.
//
// Start reading at Check.
package isolators

import (
	"fmt"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// Agents are the settings of a group of agents that isolation is about.
type Agents struct {
	Isolators      providers.Attr[providers.StringList]
	Containerizers providers.Attr[providers.StringList]
	ImageProviders providers.Attr[providers.StringList]
	Launcher       providers.Attr[string]
	Flags          providers.Attr[map[string]string]
	Modules        []string // that are declared
}

// Check checks the isolation of a group of agents as the agent of that
// version does at its start (containerizer.cpp), and the companions that it
// needs to be of use.
func Check(a Agents, set settings.Flags, resources map[string]string, v *version.Version) diag.List {
	var ds diag.List
	at := a.Isolators.At
	table := release.Isolation().Isolators
	has := map[string]bool{}
	for _, name := range a.Isolators.V {
		if strings.ContainsAny(name, ", \t") || name == "" {
			ds = append(ds, diag.Errorf(at, "Unknown isolator", "%q isn't the name of one isolator: write each one as its own entry, without spaces.", name)...)
			continue
		}
		if has[name] && release.StrictIsolators.In(v) {
			ds = append(ds, diag.Errorf(at, "Isolator named twice", "%q is listed twice; the agent would fail to start.", name)...)
		}
		has[name] = true
	}
	for _, name := range a.Isolators.V {
		if name == "" || strings.ContainsAny(name, ", \t") {
			continue
		}
		row := table.Get(name)
		switch known := row.Name != ""; {
		case !known && slices.Contains(a.Modules, name):
			continue
		case !known && (set.Has("modules") || set.Has("modules_dir")):
			ds = append(ds, diag.Warnf(at, "Unknown isolator", "%q isn't a Mesos isolator. The agent looks for it among the modules, and fails to start if it isn't there.", name)...)
			continue
		case !known:
			ds = append(ds, diag.Errorf(at, "Unknown isolator", "Mesos has no isolator %q; the agent would fail to start.%s", name, diag.DidYouMean(name, table.Names(v)))...)
			continue
		case row.Platform != "":
			ds = append(ds, diag.Errorf(at, "Isolator of another system", "The isolator %q is only available on %s; these agents run on Linux.", name, strings.ToUpper(row.Platform[:1])+row.Platform[1:])...)
			continue
		case !row.Since.In(v):
			ds = append(ds, diag.Errorf(at, "Isolator of a later version", "The isolator %q was added in Mesos %s; these agents run %s.%s", name, row.Since, v, oldName(name, v))...)
			continue
		case row.DeprecatedSince.Gone(v):
			ds = append(ds, diag.Advisef(at, "Isolator was renamed", "%q is the old name of %q.", name, row.Instead)...)
		}
		ds = append(ds, checkNeeds(row, a, has, set, resources, v)...)
	}
	ds = append(ds, exclusive(at, a.Isolators.V, "filesystem/", "", v)...)
	ds = append(ds, exclusive(at, a.Isolators.V, "network/", "network/ports", v)...)
	if has["disk/du"] && has["disk/xfs"] {
		ds = append(ds, diag.Advisef(at, "Isolators overlap", "disk/du and disk/xfs both measure sandboxes, and disk/xfs is faster. Remove disk/du.")...)
	}
	for _, what := range []string{"cpu", "mem"} {
		if has["posix/"+what] && (has["cgroups/"+what] || has["cgroups/all"]) {
			ds = append(ds, diag.Advisef(at, "Isolators overlap", "posix/%s only measures what the cgroups isolator already limits and measures. Remove posix/%s.", what, what)...)
		}
	}
	if a.Isolators.Set && !anyOf(a.Isolators.V, "cpu") && !anyOf(a.Isolators.V, "mem") && !has["cgroups/all"] && !has["process"] && !has["cgroups"] {
		ds = append(ds, diag.Advisef(at, "Neither CPU nor memory is isolated",
			"isolators replaces the default posix/cpu,posix/mem, so CPU and memory are neither limited nor reported: add cgroups/cpu and cgroups/mem, or posix/cpu and posix/mem.")...)
	}
	ds = append(ds, checkTuning(a, has, set)...)
	for i, name := range a.Containerizers.V {
		if slices.Contains(a.Containerizers.V[:i], name) {
			ds = append(ds, diag.Errorf(a.Containerizers.At, "Containerizer named twice", "%q is listed twice; the agent would fail to start.", name)...)
		}
	}
	return append(ds, checkImages(a, has)...)
}

// checkTuning warns of flags that nothing reads, and of isolators that isolate
// nothing.
func checkTuning(a Agents, has map[string]bool, set settings.Flags) diag.List {
	var ds diag.List
	for _, t := range release.Isolation().Tuning {
		f, given := set[t.Flag]
		if !given || settings.Truth(f.Value) == "false" || slices.ContainsFunc(t.Isolators, func(n string) bool { return has[n] }) ||
			t.Containerizer != "" && slices.Contains(a.Containerizers.V, t.Containerizer) {
			continue
		}
		ds = append(ds, diag.Advisef(a.Flags.Item(t.Flag), "Flag has no effect", "The flag %s is only used by %s, which isn't among this group's isolators. Add it to isolators, or remove the flag.", t.Flag, strings.Join(t.Isolators, " or "))...)
	}
	if a.Isolators.Set && a.Containerizers.Set && !slices.Contains(a.Containerizers.V, "mesos") {
		ds = append(ds, diag.Advisef(a.Isolators.At, "Isolators of another containerizer", "Only the Mesos containerizer uses isolators, but containerizers = [\"%s\"] doesn't include it. Docker limits its containers itself.", strings.Join(a.Containerizers.V, "\", \""))...)
	}
	return ds
}

// Usual are the isolators of an agent without the flag. With OwnProcesses, tasks see no processes but their own.
var Usual, OwnProcesses = providers.StringList{"posix/cpu", "posix/mem"}, []string{"filesystem/linux", "namespaces/pid"}

// Companions returns isolators that are added because the configuration can't mean anything else:
// without them, images are unpacked and never run. Isolators that change how running containers see
// their host (filesystem/linux above all) aren't added, since they cost a drained agent: an error
// asks the user to add them.
func Companions(a Agents, v *version.Version) (added []string) {
	if !slices.Contains(a.Isolators.V, "filesystem/linux") {
		return nil
	}
	for _, name := range []string{"docker/runtime", "appc/runtime"} {
		row := release.Isolation().Isolators.Get(name)
		wanted := slices.ContainsFunc(a.ImageProviders.V, func(s string) bool { return strings.EqualFold(s, row.ImageProvider) })
		if wanted && !slices.Contains(a.Isolators.V, name) && row.Since.In(v) {
			added = append(added, name)
		}
	}
	return added
}

func checkNeeds(row release.Isolator, a Agents, has map[string]bool, set settings.Flags, resources map[string]string, v *version.Version) diag.List {
	var ds diag.List
	at := a.Isolators.At
	if row.Launcher != "" && a.Launcher.Set && a.Launcher.V != row.Launcher {
		ds = append(ds, diag.Errorf(a.Launcher.At, "Launcher and isolators don't match", "The isolator %q needs the launcher %q, but launcher is %q: the agent would fail to start.", row.Name, row.Launcher, a.Launcher.V)...)
	}
	if row.NeedsSince.In(v) {
		for _, one := range row.Needs {
			if !slices.ContainsFunc(one, func(n string) bool { return has[n] }) {
				ds = append(ds, diag.Errorf(at, "Isolator needs another one", "The isolator %q also needs %s. Add it to isolators.", row.Name, strings.Join(one, " or "))...)
			}
		}
	}
	for _, f := range row.Flags {
		if !set.Has(f) {
			ds = append(ds, diag.Errorf(at, "Isolator needs a flag", "The isolator %q has no effect without the flag %s. Set it in flags.", row.Name, f)...)
		}
	}
	if p := row.ImageProvider; p != "" && !slices.ContainsFunc(a.ImageProviders.V, func(s string) bool { return strings.EqualFold(s, p) }) {
		ds = append(ds, diag.Advisef(at, "Isolator without images", "The isolator %q only affects images, which need image_providers = [%q].", row.Name, p)...)
	}
	if r := row.Resource; r != "" {
		if _, ok := resources[r]; !ok {
			ds = append(ds, diag.Errorf(at, "Isolator needs a resource", "The isolator %q needs %s in resources, outside of the kernel's own range (net.ipv4.ip_local_port_range).", row.Name, r)...)
		}
	}
	return ds
}

func checkImages(a Agents, has map[string]bool) diag.List {
	if len(a.ImageProviders.V) == 0 {
		return nil
	}
	var ds diag.List
	at := a.ImageProviders.At
	if !has["filesystem/linux"] {
		ds = append(ds, diag.Errorf(at, "Images need an isolator", "Images for the Mesos containerizer need the isolator filesystem/linux; the agent fails to start without it. Add it to isolators.")...)
	}
	if slices.ContainsFunc(a.ImageProviders.V, func(s string) bool { return strings.EqualFold(s, "docker") }) && !has["docker/runtime"] {
		ds = append(ds, diag.Errorf(at, "Images need an isolator", "The image provider docker needs the isolator docker/runtime. Add it to isolators.")...)
	}
	if a.Launcher.Set && a.Launcher.V != "linux" {
		ds = append(ds, diag.Errorf(a.Launcher.At, "Launcher and images don't match", "Images for the Mesos containerizer need the launcher linux, but launcher is %q.", a.Launcher.V)...)
	}
	return ds
}

// exclusive refuses two isolators of one kind, from 1.5.0 on (before, the agent
// took them and the last one won).
func exclusive(at diag.Range, list []string, prefix, except string, v *version.Version) diag.List {
	var of []string
	for _, n := range list {
		if strings.HasPrefix(n, prefix) && n != except && !slices.Contains(of, n) {
			of = append(of, n)
		}
	}
	if len(of) < 2 || !release.ExclusiveIsolators.In(v) {
		return nil
	}
	return diag.Errorf(at, "Conflicting isolators", "An agent can have only one %s isolator; this list has %s. Keep one.", strings.TrimSuffix(prefix, "/"), strings.Join(of, " and "))
}

// oldName advises the name that a version has for an isolator that was renamed.
func oldName(name string, v *version.Version) string {
	for _, row := range release.Isolation().Isolators {
		if row.Instead == name && row.Since.In(v) {
			return fmt.Sprintf(" Its name there is %q.", row.Name)
		}
	}
	return ""
}

func anyOf(list []string, what string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return strings.HasSuffix(s, "/"+what) })
}
