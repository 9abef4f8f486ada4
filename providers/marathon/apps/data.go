package apps

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	mesosapi "github.com/clusterform/clusterform/providers/mesos/message"
)

// persistentNames returns the names of a definition's persistent volumes.
func persistentNames(def object) (names []string) {
	for _, v := range volumes(def) {
		if v["persistent"] != nil {
			names = append(names, cmp.Or(text(v["containerPath"]), text(v["name"])))
		}
	}
	return names
}

// localData returns the directories of agents, and the volumes of Docker, that the tasks can write to.
func localData(def object) (sources []string) {
	container := member(def, "container")
	for _, v := range objects(container["volumes"]) {
		// A relative path is in the sandbox.
		source := text(v["hostPath"])
		if v["mode"] != "RO" && strings.HasPrefix(source, "/") {
			sources = append(sources, source)
		}
	}
	for _, p := range objects(member(container, "docker")["parameters"]) {
		if source := mesosapi.MountedBy(text(p["key"]), text(p["value"])); source != "" {
			sources = append(sources, source)
		}
	}
	for _, v := range objects(def["volumes"]) {
		if source := text(v["host"]); source != "" && podWrites(def, text(v["name"])) {
			sources = append(sources, source)
		}
	}
	return providers.SortedSet(providers.Map(sources, path.Clean))
}

// boundData returns the directories and volumes of hosts that the tasks of a definition may keep data in.
func (a App) boundData(def object) []string {
	portable := providers.Map(a.portable, path.Clean)
	return providers.Filter(localData(def), func(source string) bool {
		return placement.MayHoldData(source) && !slices.Contains(portable, source)
	})
}

// leftByTask returns the local data that the successor of one task may start without.
func (a App) leftByTask(f plan.Facts, now shown, t task) (effects []plan.Effect) {
	suitable, known := a.suitableHosts(f, now.def)
	others := providers.Filter(now.Tasks, func(other task) bool { return !other.is(t) && other.mayRun() })
	taken := func(host string) bool {
		return slices.ContainsFunc(others, func(o task) bool { return o.Host == host })
	}
	if spreads := len(pinnedHosts(now.def)) > 1 || onePerHost(now.def); spreads {
		suitable = slices.DeleteFunc(suitable, taken)
	}
	if taken(t.Host) || known && !slices.ContainsFunc(suitable, func(host string) bool { return host != t.Host }) {
		return nil
	}
	for _, source := range a.heldData(now.def) {
		effects = append(effects, placement.DataLeft(source, "the data in "+source+" on "+a.Mesos.HostOf(t.Host),
			"the new task may start without it on another agent",
			"Restart the whole app, which keeps it with its data."))
	}
	return effects
}

func onePerHost(def object) bool {
	isUnique := func(c []string) bool { return slices.Equal(c, []string{"hostname", "UNIQUE"}) }
	return slices.ContainsFunc(constraintsOf(def), isUnique)
}

// mayLeave reports whether so many new tasks of a definition may leave one of the holders without a task.
func mayLeave(holders, suitable []string, def object, instances int) bool {
	admits := func(host string) bool { return slices.Contains(suitable, host) }
	w := placement.Workload{Keeps: admits, Takes: admits, New: instances, OnePerNode: onePerHost(def)}
	return slices.ContainsFunc(holders, func(host string) bool { return w.Parting(host, suitable) != placement.Stays })
}

// podWrites reports whether a container of a pod can write to one of its volumes.
func podWrites(def object, volume string) bool {
	for _, c := range objects(def["containers"]) {
		for _, mount := range objects(c["volumeMounts"]) {
			if mount["name"] == volume && mount["readOnly"] != true {
				return true
			}
		}
	}
	return false
}

// neverOverlaps reports whether an upgrade strategy stops all tasks before it starts one.
func neverOverlaps(strategy object) bool {
	return number(strategy["minimumHealthCapacity"], 1) == 0 && number(strategy["maximumOverCapacity"], 1) == 0
}

// runsAlone reports whether Marathon never runs two tasks of an app at once.
func runsAlone(def object, instances int) bool {
	return instances == 1 && neverOverlaps(member(def, "upgradeStrategy")) || hasExternal(def)
}

// Stores implements app.Storing.
func (a App) Stores() []string { return append(localData(a.def), persistentNames(a.def)...) }
