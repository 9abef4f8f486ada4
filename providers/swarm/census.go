package swarm

import (
	"encoding/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// scheduler describes the services of the swarm to backups and restores.
func (m member) scheduler() *daemon.Scheduler {
	return &daemon.Scheduler{Name: m.Swarm.Name, Read: m.census,
		Queries: []plan.Query{m.local("/nodes"), m.local("/services"), m.local("/tasks")}}
}

func (m member) census(f plan.Facts) ([]census.Workload, error) {
	services, err := Read[[]service](f, m.local("/services"))
	if err != nil {
		return nil, err
	}
	tasks, err := Read[[]task](f, m.local("/tasks"))
	if err != nil {
		return nil, err
	}
	all, err := Read[nodes](f, m.local("/nodes"))
	if err != nil {
		return nil, err
	}
	byService := map[string][]census.Task{}
	for _, t := range tasks {
		if !t.ended() && t.DesiredState == "running" {
			// Managers list the last state of a task until its node is down. A restore stops one manager, and
			// the others must stay off.
			on, _ := all.find(func(n node) bool { return n.ID == t.NodeID })
			byService[t.ServiceID] = append(byService[t.ServiceID],
				census.Task{ID: t.ID, Serves: t.serves() && on.ready(), Interrupted: on.votes()})
		}
	}
	// The index of a service also rises with each new leader, so its version is the digest of its spec.
	specs, _ := Read[[]struct{ Spec json.RawMessage }](f, m.local("/services"))
	var list []census.Workload
	for i, s := range services {
		w := census.Workload{Name: s.Spec.Name, Kind: census.Job, Version: plan.Hash(specs[i].Spec),
			Tasks: byService[s.ID], Constraints: append([]string{}, s.Spec.TaskTemplate.Placement.Constraints...)}
		if mode := s.Spec.Mode; mode.Replicated != nil {
			w.Kind = census.App
			w.Wanted = mode.Replicated.Replicas
		} else if mode.Global != nil {
			w.Kind = census.PerNode
		}
		list = append(list, w)
	}
	return list, nil
}
