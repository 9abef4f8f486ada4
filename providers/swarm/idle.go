package swarm

import (
	"path"
	"regexp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/steps"
)

// A service that is new, stopped or waiting has no tasks that tell where its data is, so the plan asks the nodes.

var (
	anyTemplate  = lazy.Compile(`{{.*?}}`)
	nameTemplate = regexp.MustCompile(`{{\s*\.Service\.Name\s*}}`)
	slotTemplate = regexp.MustCompile(`{{\s*\.Task\.Slot\s*}}`)
	taskIdentity = lazy.Compile(`\.Task\.(ID|Name)\b`)
)

// mayUse reports whether a new task of a service may get an existing volume through the mount.
func (m mount) mayUse(service, volume string) bool {
	pattern := anyTemplate.ReplaceAllString(nameTemplate.ReplaceAllLiteralString(m.Source, service), "*")
	matches, _ := path.Match(pattern, volume) // Docker rejects names that aren't valid patterns
	return matches && !taskIdentity.MatchString(m.Source)
}

// idle returns the existing volumes that the first tasks of a service may miss. after are the nodes after the plan.
func (d Deployment) idle(q *plan.Inquiry, after nodes) (effects []plan.Effect) {
	u := d.update
	if u.From.Name == "" {
		u.From = *u.To
	}
	if u.Tasks == 0 || len(u.holders(d.nodes)) > 0 { // LeftBehind checks these nodes
		return nil
	}
	for _, m := range u.From.data() {
		holders := d.nodes.where(func(n node) bool { return u.From.admits(n) && d.holds(q, n, m) })
		if chosen := holders.where(u.To.admits); len(chosen) > 0 { // constraints may choose one of several copies
			holders = chosen
		}
		for _, n := range holders {
			if why, remedy := u.parts(m, n, after); why != "" {
				effects = append(effects, u.From.leftBehind(m, n, why, remedy))
			}
		}
	}
	return effects
}

// holds reports whether a node is declared, answers, and has a volume of the mount.
func (d Deployment) holds(q *plan.Inquiry, n node, m mount) bool {
	host, declared := d.swarm.hostOf(n)
	return declared && m.isVolume() && d.swarm.hasFiles(q, host, d.update.To.Name, m)
}

// idle reports whether no node has a task of a service.
func (w workload) idle(x service, all nodes) bool {
	return !slices.ContainsFunc(all, func(n node) bool { return w.placed(x, n.ID) })
}

// idleData finds the data on a leaving node whose services have no tasks.
func (v vacancy) idleData(q *plan.Inquiry, lane string, w workload, all nodes) (effects []plan.Effect) {
	me, _ := all.find(func(n node) bool { return n.ID == v.id })
	for _, x := range w.services {
		if !w.idle(x, all) || !x.Spec.admits(me) {
			continue
		}
		for _, m := range x.Spec.data() {
			if v.operator.Swarm.hasFiles(q, lane, x.Spec.Name, m) {
				why, remedy := x.Spec.explain(placement.NodeLeaves, me)
				effects = append(effects, x.Spec.leftBehind(m, me, why, remedy))
			}
		}
	}
	return effects
}

// waitingData finds the tasks that wait for the node with their data, and start on this one as soon as it admits them.
func (v nodeChange) waitingData(q *plan.Inquiry, w workload, all nodes) (effects []plan.Effect) {
	for _, x := range providers.Filter(w.services, func(x service) bool { return v.attracts(w, x) }) {
		returns := v.before.ID != "" && x.Spec.admits(v.before)
		for _, m := range x.Spec.data() {
			if returns && v.operator.Swarm.hasFiles(q, v.operator.Node.Name, x.Spec.Name, m) {
				continue
			}
			for _, n := range all {
				if n.ID != v.before.ID && x.Spec.admits(n) && !w.placed(x, n.ID) {
					effects = append(effects, v.awaited(q, n, x, m)...)
				}
			}
		}
	}
	return append(effects, v.unpinned(w, all)...)
}

var taskUnpinned = plan.Rule{Kind: plan.LeavesBehind,
	When: "A second node begins to meet the constraints of a single task with local data. The task may move after a " +
		"later crash."}

// unpinned names the data of running tasks that only their own node could take so far. They don't move now, so that
// needs no consent.
func (v nodeChange) unpinned(w workload, all nodes) (effects []plan.Effect) {
	for _, x := range providers.Filter(w.services, func(x service) bool { return x.Spec.Alone() }) {
		admitted := all.where(x.Spec.admits)
		if len(admitted) != 1 || admitted[0].ID == v.before.ID || !w.placed(x, admitted[0].ID) {
			continue
		}
		if x.Spec.admits(v.after) {
			e := taskUnpinned.On("the data of the service "+x.Spec.Name+" on "+admitted[0].name(),
				"possibly after a later crash, because "+v.operator.Node.Name+" also meets its constraints now", "")
			e.FollowsTask = true
			effects = append(effects, e)
		}
	}
	return effects
}

// attracts reports whether the change lets the node take a waiting task of a service.
func (v nodeChange) attracts(w workload, x service) bool {
	takes := func(n node) bool { return n.Spec.Availability == active && x.Spec.admits(n) }
	waits := slices.ContainsFunc(w.tasks[x.ID], func(t task) bool { return t.NodeID == "" })
	return waits && takes(v.after) && !takes(v.before)
}

// awaited returns the effect on the files of a mount, if another host has them or can't be asked.
func (v nodeChange) awaited(q *plan.Inquiry, n node, x service, m mount) []plan.Effect {
	why := "a task that waits for a node may start without it on " + v.operator.Node.Name
	e := x.Spec.leftBehind(m, n, why, x.Spec.pinTo(n))
	host, declared := v.operator.Swarm.hostOf(n)
	switch {
	case host == v.operator.Node.Name: // its old node, which has the same disk
		return nil
	case !declared || !n.ready():
		return []plan.Effect{e}
	}
	return ifFound(q, e, func() bool { return v.operator.Swarm.hasFiles(q, host, x.Spec.Name, m) })
}

// ifFound returns an effect if a search on hosts finds data. Without their answer, it assumes so.
func ifFound(q *plan.Inquiry, e plan.Effect, search func() bool) []plan.Effect {
	var found bool
	switch silent := q.Unanswered(func() { found = search() }); {
	case len(silent) > 0:
		return []plan.Effect{e.Assumed(hostIsSilent)}
	case found:
		return []plan.Effect{e}
	}
	return nil
}

// hasFiles reports whether a host has the volume of a service's mount, or entries in its directory.
func (s *Swarm) hasFiles(q *plan.Inquiry, host, service string, m mount) bool {
	if !m.isVolume() {
		return len(listing(q, host, m.Source).Entries) > 0
	}
	type volume struct{ Name string }
	ask := s.local("/volumes")
	f, _ := q.AskBeyond(host, ask)
	have, err := Read[struct{ Volumes []volume }](f, ask)
	if err != nil { // a stopped engine keeps its volumes
		q.Reject(host, ask)
	}
	return slices.ContainsFunc(have.Volumes, func(v volume) bool { return m.mayUse(service, v.Name) })
}

// listing is empty for a host that doesn't answer.
func listing(q *plan.Inquiry, host, dir string) steps.ListingFact {
	ask := steps.Listing{Path: dir}
	f, _ := q.AskBeyond(host, ask)
	answer, _ := ask.In(f)
	return answer
}
