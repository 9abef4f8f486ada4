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
	"github.com/clusterform/clusterform/providers/mesos/workload"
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
	slices.Sort(sources)
	return slices.Compact(sources)
}

var updateLeavesData = plan.Rule{Kind: plan.LeavesBehind,
	When: "A deployment replaces tasks that can write to a directory or a Docker volume of their hosts, and may " +
		"start them on other agents. A `shared` or `disposable` volume doesn't count.",
	Unchecked: "whether it has files, and everything while the plan doesn't know all agents"}

// boundData returns the directories and volumes of hosts that the tasks of a definition may keep data in.
func (a App) boundData(def object) []string {
	portable := providers.Map(a.portable, path.Clean)
	return providers.Filter(localData(def), func(source string) bool {
		return placement.MayHoldData(source) && !slices.Contains(portable, path.Clean(source))
	})
}

// leftByUpdate returns the local data of a running definition that the new tasks may start without.
func (a App) leftByUpdate(f plan.Facts, old object) (effects []plan.Effect) {
	sources := a.boundData(old)
	if len(sources) == 0 || hasPersistent(old) || !a.mayMove(f, old) { // a persistent volume holds its task
		return nil
	}
	for _, source := range sources {
		effects = append(effects, updateLeavesData.On("the data in "+source,
			"a new task may start without it on another agent", ""))
	}
	return effects
}

// mayMove reports whether the new tasks may leave an agent that can run the old definition.
func (a App) mayMove(f plan.Facts, old object) bool {
	all, _, _ := a.registered(f)
	hostsOf := func(def object) []string {
		agents, _ := shapeOf(def, workload.AnyRole).Suitable(all)
		return providers.SortedSet(providers.Map(agents, func(g agent) string { return g.Hostname }))
	}
	def := normal(a.def, a.Version)
	holders, next := hostsOf(old), hostsOf(def)
	admits := func(host string) bool { return slices.Contains(next, host) }
	isUnique := func(c []string) bool { return slices.Equal(c, []string{"hostname", "UNIQUE"}) }
	instances := number(a.def["instances"], number(old["instances"], 1))
	w := placement.Workload{Keeps: admits, Takes: admits, New: int(instances),
		OnePerNode: slices.ContainsFunc(constraintsOf(def), isUnique)}
	hosts := providers.SortedSet(slices.Concat(holders, next))
	return slices.ContainsFunc(holders, func(host string) bool { return w.Parting(host, hosts) != placement.Stays })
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
