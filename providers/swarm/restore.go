package swarm

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// newerTasks finds the data of the tasks that started on workers after a backup. The restored manager ends them.
type newerTasks struct {
	m      member
	backup []census.Workload
}

// Effects implements plan.EffectFinder.
func (n newerTasks) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	m := n.m
	api := m.Engines(m.Node.Name)
	f, _ := q.Facts(lane, append(askWorkload(api), m.local("/nodes"))...)
	all, err := Read[nodes](f, m.local("/nodes"))
	w, other := readWorkload(f, api)
	if err != nil || other != nil { // the plan notes that the swarm doesn't answer
		return nil
	}
	constraints, spared := map[string][]string{}, map[string]bool{}
	for _, x := range n.backup {
		constraints[x.Name] = x.Constraints
		for _, t := range x.Tasks {
			spared[t.ID] = true
		}
	}
	for _, worker := range all.where(func(x node) bool { return x.ready() && x.address() != m.Address }) {
		ends := func(t task) bool { return t.NodeID == worker.ID && !spared[t.ID] }
		replaced := workload{tasks: w.tasks}
		for _, x := range w.services {
			then, restored := constraints[x.Spec.Name]
			if then != nil {
				x.Spec.TaskTemplate.Placement.Constraints = then
			}
			if restored && slices.ContainsFunc(w.tasks[x.ID], ends) {
				replaced.services = append(replaced.services, x)
			}
		}
		for _, e := range m.partings(replaced, all, worker.ID, brief) {
			e.Remedy = "After the restore, give the service a constraint that only the node with its data meets."
			effects = append(effects, e)
		}
		if host, declared := m.hostOf(worker); declared {
			q.FactsBeyond(host) // -target may leave it out
			unnamed := m.unnamedOf(w)
			unnamed.host, unnamed.spared = host, spared
			effects = append(effects, unnamed.Effects(q, host)...)
		}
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

// revokedTokens finds the join tokens that were rotated after a backup. A restore makes them valid again.
type revokedTokens struct {
	swarm  *Swarm
	backup map[string]string
}

// Effects implements plan.EffectFinder.
func (r revokedTokens) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Facts(lane, r.swarm.local("/swarm"))
	now := r.swarm.tokenDigests(f)
	for _, key := range slices.Sorted(maps.Keys(now)) {
		if then, known := r.backup[key]; known && then != now[key] {
			role := path.Base(key)
			effects = append(effects, plan.Effect{Kind: plan.Opens, Object: "the swarm to a revoked " + role + " token",
				Detail: "the join token in the backup becomes valid again", Needs: plan.AllowAccess,
				Remedy: "Run docker swarm join-token --rotate " + role + " after the restore."})
		}
	}
	return effects
}
