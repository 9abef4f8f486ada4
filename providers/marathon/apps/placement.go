package apps

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// Marathon accepts an app that it can never place, and waits for offers without limit. A plan
// refuses such an app, but only on complete knowledge: an agent that is drained or disconnected
// counts, and nothing is refused while a declared one is missing. An interrupted rollout leaves
// both behind, and the next run must be able to finish it.

const addAgents = " If this configuration changes an agent so that it can, apply that first."

const noAgents = "the masters list no agents"

// agentList is the answer of the masters.
type agentList struct{ Slaves []agent }

// registered returns all agents of the cluster, or why they aren't known. declared says that all of
// them are in the configuration.
func (a App) registered(f plan.Facts) (all []agent, declared bool, unknown string) {
	if len(a.agents.API.Servers) == 0 {
		return nil, false, a.Platform.Name + " doesn't refer to a mesos block"
	}
	var view agentList
	why, _ := operator.Read(f, a.agents, &view)
	if answer, _ := a.agents.In(f); answer.Denied() {
		return nil, false, why
	}
	if why != "" || len(view.Slaves) == 0 {
		return nil, false, noAgents
	}
	processes := map[string]bool{} // an agent that comes back as a new one is listed twice for a while
	for _, g := range view.Slaves {
		processes[g.Hostname+g.PID] = true
	}
	if missing := len(a.declared.Hosts) - len(processes); missing > 0 {
		return nil, false, "the masters don't list " + providers.Count(missing, "declared agent")
	}
	return view.Slaves, len(processes) == len(a.declared.Hosts), ""
}

// unplaceable says why no agent could ever run the app, or not all of its instances, or not one
// more beside the old tasks that are kept; "" where one could. unknown says why that isn't known.
func (a App) unplaceable(in plan.Input, now shown, kept int) (why, unknown string) {
	def := normal(a.def, a.Version)
	n := int(number(def["instances"], 1))
	if n == 0 {
		return "", ""
	}
	left, declared, unknown := a.registered(in.Facts)
	if unknown != "" {
		return "", unknown
	}
	if why := a.overQuota(in.Facts, left, def, now, kept); why != "" {
		return why, ""
	}
	role := cmp.Or(text(def["role"]), a.role())
	// Tasks that run prove that the agents can do more than their declaration says.
	runs := now.TasksRunning > 0 && a.imageSupport(now.def) != ""
	if lacks := a.imageSupport(def); lacks != "" && declared && !runs {
		return fmt.Sprintf("No agent could ever run %s: it has an image, and no agents block has %s. Add that first.",
			a.id, lacks), ""
	}
	switch r := shapeOf(def, role).Room(left, n); {
	case r.Unsuitable != "":
		return fmt.Sprintf("No agent could ever run %s: %s.%s", a.id, r.Unsuitable, addAgents), ""
	case r.Tasks < n:
		return fmt.Sprintf("The cluster could never run all %d instances of %s: %s there is room for %d. "+
			"Lower instances, or give the agents more room and apply that first.", n, a.id, r.Limit, r.Tasks), ""
	case len(hostPorts(def)) == 0:
		return "", ""
	}
	left, _ = shapeOf(def, role).Suitable(left)
	return a.portsTaken(in, now, left, n, kept), ""
}

// shapeOf returns what each task of a definition needs of its agent.
func shapeOf(def object, role string) workload.Shape {
	s := workload.Shape{Role: role, Amounts: map[string]float64{}, Constraints: constraintsOf(def),
		Ports: hostPorts(def), Runtime: runtimeOf(def)}
	for _, resource := range resources {
		s.Amounts[resource] = takes(def, resource)
	}
	return s
}

// takes returns how much of a resource an instance takes, with its persistent volumes.
func takes(def object, resource string) float64 {
	n := needs(def, resource)
	for _, v := range volumes(def) {
		if resource == "disk" {
			n += number(member(v, "persistent")["size"], 0)
		}
	}
	return n
}

// constraintsOf returns those of a checked definition.
func constraintsOf(def object) (out [][]string) {
	_ = json.Unmarshal(encoded(def["constraints"]), &out) // lists of texts
	return out
}

// portsTaken says that running tasks hold a fixed host port on too many of the suitable agents:
// those of other apps, or old ones of this app that are kept until a new one is healthy. Nothing
// else makes old tasks take room: constraints count only new ones (ResourceMatcher.scala).
func (a App) portsTaken(in plan.Input, now shown, agents []agent, instances, kept int) string {
	all := a.overview(in.Facts, a.all())
	for _, port := range hostPorts(normal(a.def, a.Version)) {
		holds := func(g agent) bool { return workload.InRanges(port, g.Used.Ports) }
		own, held := 0, len(providers.Filter(agents, holds))
		if slices.Contains(hostPorts(now.def), port) {
			own = now.TasksRunning + now.TasksStaged
		}
		// During a deployment, tasks may hold ports that their definition no longer has.
		if held -= own; held > 0 && !in.Interrupted && len(all.deployments) == 0 {
			held = max(0, held-a.released(in, all, port))
		} else {
			held = 0
		}
		switch room := len(agents) - held; {
		case instances > room:
			remedy := "Use another port, or free it first."
			if len(in.Predecessors) > 0 {
				remedy = "The app that it replaces runs until this one is healthy. " +
					"Use another port, or scale that app down first."
			}
			return fmt.Sprintf("The cluster has no room for %s of %s: each needs the port %d of its agent, "+
				"and other tasks hold it on %d of %d suitable agents. %s",
				providers.Count(instances, "task"), a.id, port, held, len(agents), remedy)
		case own > 0 && kept >= room:
			return fmt.Sprintf("No new task of %s could start: each task needs the port %d of its agent, so there is "+
				"room for %d, and upgradeStrategy keeps %d old ones until a new one is healthy. Set upgradeStrategy = "+
				"{ minimumHealthCapacity = 0.5, maximumOverCapacity = 0 } in the block marathon, or lower instances.",
				a.id, port, room, kept)
		}
	}
	return ""
}

// released returns how many tasks of other apps give up a port in the same run, because this
// configuration changes or removes them. An app that this one replaces ends too late for that.
func (a App) released(in plan.Input, all overview, port int) (n int) {
	for _, def := range all.definitions() {
		id, _ := def["id"].(string)
		other := App{Platform: a.Platform, id: id}
		replaced := slices.ContainsFunc(in.Predecessors, func(old plan.Orphan) bool { return other.is(old.Claim) })
		if id == a.id || replaced || !slices.Contains(hostPorts(def), port) {
			continue
		}
		has := number(def["instances"], 1)
		switch want := a.seen.app(a.Platform, id).def; {
		case want == nil && member(def, "labels")[ownerLabel] != member(a.def, "labels")[ownerLabel]:
		case slices.Contains(hostPorts(want), port):
			n += int(max(0, has-number(want["instances"], has)))
		default:
			n += int(has)
		}
	}
	return n
}
