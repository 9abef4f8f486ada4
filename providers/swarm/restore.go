package swarm

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// reverts implements daemon.Store.Reverts.
func (m member) reverts(then backupfile.Entry) []plan.Guard {
	return []plan.Guard{restoration{m, then}}
}

// restoration finds what a swarm loses when it goes back to a backup.
type restoration struct {
	member
	then backupfile.Entry
}

// Effects implements plan.Guard. The backups of earlier releases record no nodes, objects or workloads.
func (r restoration) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	c := r.compare(q, lane)
	if r.then.Nodes != nil {
		effects = c.disconnection()
	}
	if r.then.Objects != nil {
		effects = append(effects, c.newerObjects()...)
	}
	if _, recorded := r.then.Workloads[r.Swarm.Name]; recorded {
		effects = slices.Concat(effects, c.newerTasks(), c.revertedPorts(), c.revertedNetworks())
	}
	return slices.Concat(effects, c.revertedNodes(), c.revertedMounts(), c.newerAttachments(), c.otherManagers(),
		c.lostAutolock(), c.revokedTokens())
}

// comparison is a swarm as its manager shows it now, and as a backup has it. Without a quorum, the present is empty;
// the plan notes that the swarm doesn't answer.
type comparison struct {
	restoration
	q     *plan.Inquiry
	lane  string
	facts plan.Facts

	now    workload
	nodes  nodes
	listed bool // now and nodes are complete

	backup   []census.Workload
	restored nodes // those of the present nodes that the backup has, with their settings from there
}

func (r restoration) compare(q *plan.Inquiry, lane string) comparison {
	c := comparison{restoration: r, q: q, lane: lane, backup: r.then.Workloads[r.Swarm.Name]}
	s := r.Swarm
	c.facts, _ = q.Ask(lane, append(s.askObjectLists(), s.local("/networks"), s.local("/info"), s.local("/swarm"))...)
	c.now, c.nodes, c.listed = surveyAt(q, lane, s.localAPI())
	c.restored = c.nodes.revertedTo(r.then.NodeStates)
	return c
}

// askObjectLists asks one manager, because the others may be gone.
func (s *Swarm) askObjectLists() []plan.Query {
	return providers.Map(kinds, func(kind Kind) plan.Query { return s.askObjectList(kind) })
}

func (s *Swarm) askObjectList(kind Kind) steps.Ask { return s.local(s.List(kind).Path) }

// objectIDs returns daemon.Replica.Objects, which is nil without a quorum.
func (s *Swarm) objectIDs(f plan.Facts) (ids []string) {
	for _, kind := range kinds {
		list, err := readObjects(f, s.askObjectList(kind))
		if err != nil {
			return nil
		}
		ids = append(ids, providers.Map(list, func(x stored) string { return x.ID })...)
	}
	return providers.SortedSet(ids)
}

var newerObjectEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A restore ends a network, secret or config that somebody else made after the backup."}

// newerObjects finds the networks, secrets and configs of others that a backup lacks. No apply brings these back.
func (c comparison) newerObjects() (effects []plan.Effect) {
	for _, kind := range kinds {
		list, _ := readObjects(c.facts, c.Swarm.askObjectList(kind))
		slices.SortFunc(list, func(a, b stored) int { return strings.Compare(a.Name, b.Name) })
		for _, x := range list {
			own := x.Labels[OwnerLabel] == c.Swarm.Owner || x.Labels[VersionLabel] != "" || x.Name == DrainNetwork
			if !own && !slices.Contains(c.then.Objects, x.ID) {
				effects = append(effects, newerObjectEnds.On("the "+string(kind)+" "+x.Name,
					"it is newer than the backup", "Make sure that their owners can create these again."))
			}
		}
	}
	return effects
}

const pinAfterRestore = "After the restore, give the service a constraint that only the node with its data meets."

// newerTasks finds the data of the tasks that a restore replaces: those that started after the backup, and those on the
// manager. Their successors go by the constraints and the nodes of the backup.
func (c comparison) newerTasks() (effects []plan.Effect) {
	if !c.listed {
		return nil
	}
	w, all := c.now, c.nodes
	constraints, spared := map[string][]string{}, map[string]bool{}
	for _, x := range c.backup {
		constraints[x.Name] = x.Constraints
		for _, t := range x.Tasks {
			spared[t.ID] = true
		}
	}
	for _, x := range w.services {
		if _, restored := constraints[x.Spec.Name]; !restored {
			effects = append(effects, c.Swarm.orphanedData(c.q, w, x, all)...)
		}
	}
	present, possible := c.Swarm.declaredChanges(nil).around(all), slices.Concat(all, c.restored)
	for _, on := range all.where(node.ready) {
		stops := on.address() == c.Address
		ends := func(t task) bool { return t.NodeID == on.ID && (stops || !spared[t.ID]) }
		replaced := workload{tasks: w.tasks}
		for _, x := range w.services {
			if stops && w.parting(x, on.ID, present, brief) != placement.Stays { // interruption names it
				continue
			}
			then, restored := constraints[x.Spec.Name]
			if then != nil {
				x.Spec.TaskTemplate.Placement.Constraints = then
			}
			if restored && slices.ContainsFunc(w.tasks[x.ID], ends) {
				replaced.services = append(replaced.services, x)
			}
		}
		for _, e := range c.Swarm.partings(replaced, possible, on.ID, brief) {
			e.Remedy = pinAfterRestore
			effects = append(effects, e)
		}
		effects = append(effects, c.Swarm.vacatedPorts(replaced, possible, on.ID, brief)...)
		if host, declared := c.Swarm.hostOf(on); declared && !stops {
			unnamed := c.unnamedOf(w)
			unnamed.host, unnamed.spared = host, spared
			effects = append(effects, unnamed.Effects(c.q, host)...)
		}
	}
	return effects
}

// revertedTo returns the nodes that a backup has, with their settings from there.
func (ns nodes) revertedTo(states map[string]census.Node) (restored nodes) {
	for _, n := range ns {
		if then, recorded := states[n.ID]; recorded {
			n.Spec.Availability, n.Spec.Labels = then.Availability, then.Labels
			restored = append(restored, n)
		}
	}
	return restored
}

// orphanedData returns the local data of a service that a restore removes.
func (s *Swarm) orphanedData(q *plan.Inquiry, w workload, x service, all nodes) (effects []plan.Effect) {
	idle := w.idle(x, all)
	for _, n := range all {
		host, declared := s.hostOf(n)
		for _, m := range x.Spec.data() {
			if w.placed(x, n.ID) || idle && declared && x.Spec.admits(n) && s.hasFiles(q, host, x.Spec.Name, m) {
				e := x.Spec.leftBehind(m, n, "the restore ends the service", "Create it again on that node.")
				effects = append(effects, e)
			}
		}
	}
	return effects
}

var restoreStrands = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When: "After a restore has reverted the labels or the availability of a service's node, no active node meets its " +
		"constraints."}

// revertedNodes finds the nodes that get another availability or other labels from a backup, and the services that
// can't run afterwards. The data of tasks that move is left to newerTasks.
func (c comparison) revertedNodes() (effects []plan.Effect) {
	var changed nodes
	for _, n := range c.nodes {
		then, recorded := c.then.NodeStates[n.ID]
		if !recorded {
			continue
		}
		if then.Role == roleManager && n.Spec.Role != roleManager {
			effects = append(effects, n.promotedAgain())
		}
		if lost := n.revertedTo(then); lost != nil {
			effects, changed = append(effects, lost...), append(changed, n)
		}
	}
	if len(c.restored) > 0 { // otherwise the host has made a new swarm, which has removed nobody
		effects = append(effects, c.readmitted()...)
	}
	for _, x := range c.now.services {
		on, affected := changed.find(func(n node) bool { return c.now.placed(x, n.ID) })
		if affected && c.strands(x) {
			effects = append(effects, restoreStrands.On("the service "+x.Spec.Name,
				"it runs on "+on.name()+", and no active node meets its constraints after the restore",
				"After the restore, run clusterform apply to give the nodes their declared settings."))
		}
	}
	return effects
}

var managerReturns = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When:   "A restore makes a node that was demoted after the backup a manager again.",
	Unless: "None if the node is down."}

// promotedAgain is the effect on a demoted node. One that is down needs no consent, because lost managers are demoted
// too.
func (n node) promotedAgain() plan.Effect {
	e := managerReturns.On("the secrets and the API of the swarm to "+n.name(),
		"it is a manager in the backup, and becomes one again",
		"After the restore, run clusterform apply to demote it.")
	if n.ready() {
		return e
	}
	e.Detail += " if it returns"
	return e.Waived()
}

var nodeReadmitted = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "A restore admits a node again that was removed after the backup."}

// readmitted names the nodes of the backup that the swarm has removed since. One that hasn't left still has a valid
// certificate, and the swarm can't tell that from one that has.
func (c comparison) readmitted() (effects []plan.Effect) {
	states := c.then.NodeStates
	for _, id := range slices.Sorted(maps.Keys(states)) {
		if _, listed := c.nodes.find(func(n node) bool { return n.ID == id }); listed {
			continue
		}
		effects = append(effects, nodeReadmitted.On("the swarm to the removed node "+cmp.Or(states[id].Name, id),
			"unless its engine has left the swarm, it gets tasks and their secrets again",
			"Make sure that it has left or stays off, or block it in the firewall of the manager."))
	}
	return effects
}

// strands reports whether the backup wants tasks of a service, and none of the restored nodes can run one.
func (c comparison) strands(x service) bool {
	then, _ := providers.First(c.backup, func(b census.Workload) bool { return b.Name == x.Spec.Name })
	x.Spec.TaskTemplate.Placement.Constraints = then.Constraints
	usable := c.restored.where(func(n node) bool {
		survives := func(t task) bool {
			return t.NodeID == n.ID && !n.votes() &&
				slices.ContainsFunc(then.Tasks, func(old census.Task) bool { return old.ID == t.ID })
		}
		keepsTask := n.Spec.Availability == paused && slices.ContainsFunc(c.now.tasks[x.ID], survives)
		return n.ready() && (n.Spec.Availability == active || keepsTask)
	})
	return (then.Wanted > 0 || then.Kind == census.PerNode) && !x.fits(usable)
}

var nodeReverts = plan.Rule{Kind: plan.Drops,
	When: "A restore gives a node the labels and the availability that it has in the backup."}

// revertedTo names the settings of the node that differ in a backup.
func (n node) revertedTo(then census.Node) (effects []plan.Effect) {
	compare := func(setting, now, then string) {
		which := "the present "
		if now == "unset" {
			which = "the absence of the "
		}
		if now != then {
			effects = append(effects, nodeReverts.On(which+setting+" of the node "+n.name(),
				"it goes back from "+now+" to "+then, ""))
		}
	}
	compare("availability", n.Spec.Availability, then.Availability)
	label := func(labels map[string]string, name string) string {
		if value, set := labels[name]; set {
			return strconv.Quote(value)
		}
		return "unset"
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(n.Spec.Labels)), maps.Keys(then.Labels))
	for _, name := range providers.SortedSet(names) {
		compare("label "+name, label(n.Spec.Labels, name), label(then.Labels, name))
	}
	return effects
}

// tokenDigests returns daemon.Replica.Tokens, which is empty without a quorum.
func (s *Swarm) tokenDigests(f plan.Facts) map[string]string {
	type answer struct {
		ID         string
		JoinTokens map[string]string
	}
	swarm, _ := Read[answer](f, s.local("/swarm"))
	digests := map[string]string{}
	for role, token := range swarm.JoinTokens {
		digests[path.Join(swarm.ID, strings.ToLower(role))] = plan.Hash([]byte(token))
	}
	return digests
}

var tokenReturns = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "A restore makes a join token valid again that was rotated after the backup."}

// revokedTokens finds the join tokens that were rotated after a backup. A restore makes them valid again.
func (c comparison) revokedTokens() (effects []plan.Effect) {
	now := c.Swarm.tokenDigests(c.facts)
	for _, key := range slices.Sorted(maps.Keys(now)) {
		if then, known := c.then.Tokens[key]; known && then != now[key] {
			role := path.Base(key)
			effects = append(effects, tokenReturns.On("the swarm to a revoked "+role+" token",
				"the join token in the backup becomes valid again",
				"Run docker swarm join-token --rotate "+role+" after the restore."))
		}
	}
	return effects
}

var managersKeepData = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "Other managers are reachable during a restore. The restored manager would join them, and take their data."}

// otherManagers finds the managers that still run. The restored one would join them, and take their data.
func (c comparison) otherManagers() []plan.Effect {
	own, _ := c.Swarm.engine(c.lane, c.facts)
	others := c.nodes.where(func(n node) bool { return n.reachable() && n.ID != own.Swarm.NodeID })
	if len(others) == 0 {
		return nil
	}
	return []plan.Effect{managersKeepData.On("the restore",
		"the swarm has the further managers "+diag.Listed(providers.Map(others, node.name), 5)+
			", which keep its present data, so the backup may not take effect",
		"First demote these managers, or switch them off permanently.")}
}

var restoreUnlocks = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A restore switches autolock off, because only a backup without autolock can be restored."}

// lostAutolock finds that a restore switches autolock off. Only a backup without autolock can be restored.
func (c comparison) lostAutolock() []plan.Effect {
	if now, _ := Read[cluster](c.facts, c.Swarm.local("/swarm")); !now.Spec.EncryptionConfig.AutoLockManagers {
		return nil
	}
	return []plan.Effect{restoreUnlocks.On("the keys of the managers",
		"only a backup without autolock can be restored, which switches autolock off",
		"Run docker swarm update --autolock after the restore, and store the new key.")}
}
