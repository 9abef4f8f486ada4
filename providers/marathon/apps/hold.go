package apps

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// Marathon starts the successor of a task on any agent, while that task still runs. So a definition that replaces
// tasks with data on their hosts gets constraints for these hosts, and a strategy that stops a task first. Neither is
// a difference from the declaration.

// hostsLabel lists the hosts that clusterform's own constraints name, those with the oldest data first.
const hostsLabel = ownerLabel + "-hosts"

func pinnedHosts(def object) []string { return strings.Fields(text(member(def, "labels")[hostsLabel])) }

// pins are the constraints that give each of the hosts a task, and none to another.
func pins(hosts []string) (constraints []any) {
	if len(hosts) > 0 {
		pattern := strings.Join(providers.Map(hosts, regexp.QuoteMeta), "|")
		constraints = append(constraints, []any{"hostname", "LIKE", pattern})
	}
	if len(hosts) > 1 {
		constraints = append(constraints, []any{"hostname", "GROUP_BY", strconv.Itoa(len(hosts))})
	}
	return constraints
}

// pinned returns a definition whose own constraints name these hosts; with none, it has only the declared ones.
func pinned(def object, hosts []string) object {
	before := pins(pinnedHosts(def))
	if before == nil && len(hosts) == 0 {
		return def
	}
	def = copied(def)
	declared, _ := def["constraints"].([]any)
	isOwn := func(c any) bool {
		return slices.ContainsFunc(before, func(pin any) bool { return slices.Equal(pin.([]any), c.([]any)) })
	}
	def["constraints"] = append(slices.DeleteFunc(declared, isOwn), pins(hosts)...)
	if delete(member(def, "labels"), hostsLabel); len(hosts) > 0 {
		labels := object{hostsLabel: strings.Join(hosts, " ")}
		maps.Copy(labels, member(def, "labels"))
		def["labels"] = labels
	}
	return def
}

// heldData returns the directories and volumes of hosts with the data of a running app, if its block has data too.
func (a App) heldData(live object) []string {
	data := func(def object) []string {
		return providers.Filter(a.boundData(def), func(source string) bool {
			return providers.UseOf(source) != providers.TransientPath
		})
	}
	if hasPersistent(live) || hasExternal(live) || len(data(a.def)) == 0 { // Marathon keeps a task with its own volumes
		return nil
	}
	return data(live)
}

// replacedData returns the effects of giving a running app other directories in the place of those with its data.
func (a App) replacedData(live object) (effects []plan.Effect) {
	before, after := a.heldData(live), a.heldData(a.def)
	if !slices.ContainsFunc(after, func(source string) bool { return !slices.Contains(before, source) }) {
		return nil
	}
	for _, source := range before {
		if !slices.Contains(localData(a.def), source) {
			effects = append(effects, placement.DataLeft(source, "the data in "+source, "the new tasks have other "+
				"directories", "Keep the path of the volume, or copy the data first."))
		}
	}
	return effects
}

var scalingShares = plan.Rule{Kind: plan.Shares, Needs: plan.AllowDataLoss,
	When: "Such an app has a host for each task, and gets more instances without getting more hosts."}

// scaledOnPins returns the effect of another number of instances on the same pinned hosts.
func (a App) scaledOnPins(now shown, wanted int) []plan.Effect {
	hosts, sources := pinnedHosts(now.def), a.heldData(now.def)
	data := "the data in " + strings.Join(sources, ", ")
	switch {
	case len(hosts) == 0 || wanted == now.Instances || wanted == 0:
		return nil
	case wanted < len(hosts):
		return []plan.Effect{placement.DataLeft(sources[0], data, "Marathon chooses which of "+a.hostNames(hosts)+
			" keep a task", "Set instances in the block: apply keeps the first hosts. "+sharedRemedy)}
	case now.Instances > len(hosts) || wanted == len(hosts):
		return nil
	}
	return []plan.Effect{scalingShares.On(data,
		"a new task starts beside another on "+a.hostNames(hosts), "Set instances in the block: apply gives each "+
			"new task a host of its own, if one suits it. "+sharedRemedy)}
}

// holders returns the hosts of the tasks, the pinned ones first. While tasks are missing, all pinned hosts count.
func (s shown) holders() []string {
	running := providers.Map(providers.Filter(s.Tasks, task.mayRun), func(t task) string { return t.Host })
	hosts := providers.Filter(pinnedHosts(s.def), func(host string) bool {
		return len(running) < max(1, s.Instances) || slices.Contains(running, host)
	})
	for _, host := range providers.SortedSet(running) {
		if host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// suitableHosts returns the hosts that could run a task of a definition; known is false unless all agents are known.
func (a App) suitableHosts(f plan.Facts, def object) (hosts []string, known bool) {
	all, _, unknown := a.registered(f)
	agents, _ := shapeOf(def, workload.AnyRole).Suitable(all)
	return providers.SortedSet(providers.Map(agents, func(g agent) string { return g.Hostname })), unknown == ""
}

// repinned returns the delta of the pinned hosts for another number of instances, if they change.
func (a App) repinned(f plan.Facts, now shown, wanted int) []plan.Delta {
	before := pinnedHosts(now.def)
	if len(before) == 0 || len(a.heldData(now.def)) == 0 || wanted == now.Instances {
		return nil
	}
	after := a.resized(f, now, before, wanted)
	if slices.Equal(before, after) {
		return nil
	}
	return []plan.Delta{{Field: "hosts", Inherited: true, Before: a.hostNames(before), After: a.hostNames(after)}}
}

// resized adds a host for each new instance, as far as there are some. Fewer instances keep the first hosts.
func (a App) resized(f plan.Facts, now shown, hosts []string, wanted int) []string {
	if 0 < wanted && wanted < len(hosts) {
		return hosts[:wanted]
	}
	suitable, _ := a.suitableHosts(f, normal(pinned(a.def, nil), a.Version))
	free := providers.Filter(suitable, func(host string) bool { return !slices.Contains(hosts, host) })
	return slices.Concat(hosts, free[:max(0, min(wanted-max(now.Instances, len(hosts)), len(free)))])
}

var (
	staysWithData = plan.Rule{Kind: plan.Keeps,
		When: "A deployment replaces tasks that can write to a directory or a Docker volume of their hosts. The app " +
			"gets constraints for these hosts, and each task stops before its successor starts. A volume that is " +
			"`shared` or `disposable`, a socket, logs and caches don't count.",
		Unchecked: "whether it has files"}
	allTasksStop = plan.Rule{Kind: plan.Stops, Needs: plan.AllowKills,
		When: "Such an app has a host for each of several tasks, and no fixed host port. Marathon would start a " +
			"successor beside any old task, so all of them stop first.",
		Unless: "None with `overlap = false`."}
)

const sharedRemedy = `If all hosts see the same files, set data = "shared" in the volume block. If the app can do ` +
	`without them, set data = "disposable".`

// hold decides how a change that replaces tasks treats their data. It returns nil if they have none.
func (a App) hold(f plan.Facts, now shown, s app.State) (*app.Hold, []plan.Effect) {
	sources, holders := a.heldData(now.def), now.holders()
	if len(sources) == 0 || s.Wanted == 0 && len(pinnedHosts(now.def)) == 0 {
		return nil, nil
	}
	next := pinned(a.def, nil)
	if s.Restarts {
		next = pinned(now.def, nil)
	}
	next = normal(next, a.Version)
	suitable, known := a.suitableHosts(f, next)
	excluded := providers.Filter(holders, func(host string) bool { return known && !slices.Contains(suitable, host) })
	hosts, data := a.hostNames(holders), "the data in "+strings.Join(sources, ", ")
	moves := !known || len(pinnedHosts(now.def)) > 0 || mayLeave(holders, suitable, next, s.Wanted)
	switch {
	case len(holders) == 0:
		return &app.Hold{}, nil
	case len(excluded) > 0:
		return &app.Hold{}, []plan.Effect{placement.DataLeft(sources[0], data+" on "+a.hostNames(excluded),
			"the new tasks can't run there", "Keep the app's constraints and resources within what that agent has, "+
				"or copy the data first. "+sharedRemedy)}
	case a.overlaps && moves:
		return nil, []plan.Effect{placement.DataLeft(sources[0], data+" on "+hosts,
			"with overlap, a new task may start without it on another agent", "Remove overlap. "+sharedRemedy)}
	case a.overlaps:
		return nil, nil
	}
	h, effects := &app.Hold{AtOnce: mayMeet(now, next, s.Wanted)}, a.replacedData(now.def)
	if moves { // otherwise its own constraints keep it there
		h.Hosts = a.resized(f, now, holders, s.Wanted)
	}
	if s.Restarts {
		effects = nil
	}
	if left := len(h.Hosts); moves && left < len(holders) {
		effects = append(effects, placement.DataLeft(sources[0], data+" on "+a.hostNames(holders[left:]),
			"the app has fewer instances, and stays on "+a.hostNames(h.Hosts), "To choose the hosts, give it a "+
				"constraint on hostname. "+sharedRemedy))
	}
	if effects == nil {
		effects = append(effects, staysWithData.On("the app with "+data, "its tasks stay on "+hosts+
			", and stop before their successors write there", ""))
	}
	if h.AtOnce {
		e := allTasksStop.On("all tasks of "+a.id+" at once", "Marathon could start a successor beside an old task, "+
			"and both would write to "+strings.Join(sources, ", "), "To replace one task at a time, give a port a "+
			"fixed host port. To accept the downtime, set overlap = false. "+sharedRemedy)
		if neverOverlaps(member(next, "upgradeStrategy")) || s.Running == 0 {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return h, effects
}

func (a App) hostNames(hosts []string) string {
	return diag.Listed(providers.Map(hosts, a.Mesos.HostOf), 5)
}

// mayMeet reports whether a successor may start beside an old task that has had its host to itself. Constraints count
// only the tasks of one version (ResourceMatcher.scala), but a fixed host port keeps them apart.
func mayMeet(now shown, next object, wanted int) bool {
	tasks, oldPorts := providers.Filter(now.Tasks, task.mayRun), hostPorts(now.def)
	hosts := providers.SortedSet(providers.Map(tasks, func(t task) string { return t.Host }))
	keepsPort := slices.ContainsFunc(hostPorts(next), func(port int) bool { return slices.Contains(oldPorts, port) })
	return len(tasks) > 0 && wanted > 1 && len(hosts) == len(tasks) && !keepsPort
}

// stopsFirst reports whether an upgrade strategy never runs more tasks than the app has instances.
func stopsFirst(def object, instances int) bool {
	return number(member(def, "upgradeStrategy")["maximumOverCapacity"], 1) == 0 && keeps(def, instances) < instances
}

// held returns a definition that replaces so many tasks as a hold demands. h may be nil.
func held(def object, h *app.Hold, instances int) object {
	if h == nil {
		return def
	}
	def = maps.Clone(pinned(def, h.Hosts))
	if n := max(1, instances); !stopsFirst(def, n) { // Marathon rounds the healthy part up, to n - 1
		def["upgradeStrategy"] = object{"minimumHealthCapacity": float64(100*(n-1)/n) / 100, "maximumOverCapacity": 0.0}
	}
	return def
}

// withoutHold removes what held has added from the normal form of a running app, if the declared one still needs it.
func (a App) withoutHold(have, want object) object {
	if a.heldData(have) == nil || a.overlaps {
		return have
	}
	have = normal(pinned(have, nil), a.Version)
	strategy, instances := member(have, "upgradeStrategy"), int(number(want["instances"], 1))
	if number(strategy["maximumOverCapacity"], 1) == 0 && !stopsFirst(want, max(1, instances)) {
		have["upgradeStrategy"] = want["upgradeStrategy"]
	}
	return have
}

// stopAll sends the next definition without instances, and waits for the end of the tasks. That one request also
// records their hosts, so a killed run leaves only the scaling to the next.
func (a App) stopAll(s app.State, next func(shown) object) steps.Call {
	stopped := func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		ended := now.Instances == 0 && len(now.Deployments) == 0 && !slices.ContainsFunc(now.Tasks, task.mayRun)
		return why == "" && ended, cmp.Or(why, "its old tasks haven't ended")
	}
	return a.call("stop the tasks of "+a.id, steps.Ensure(stopped, func(f plan.Facts) (steps.Ask, string) {
		now, why := a.now(f)
		if why = cmp.Or(why, now.missing()); why != "" {
			return steps.Ask{}, why
		}
		if len(now.Deployments) > 0 && !s.Deployment.Supersede {
			return steps.Ask{}, "the end of deployment " + now.Deployments[0].ID + " (-force cancels it)"
		}
		def := next(now)
		def["instances"] = 0.0
		return a.put(sendable(def), false), ""
	}))
}

// replaceAtOnce ends all tasks, and then starts the new ones.
func (a App) replaceAtOnce(goal app.Goal, s app.State) []plan.Operation {
	next := func(now shown) object { return a.next(s, now) }
	switch goal {
	case app.GoBack:
		a.fallback, a.timeout = true, max(a.timeout, leastPatience)
	case app.Restart:
		next, s.Wanted = func(now shown) object { return a.renewed(s, now) }, s.Instances
	}
	scale := s
	scale.Replaces = false
	return []plan.Operation{a.stopAll(s, next), a.deploy(scale)}
}
