package swarm

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// scheduler describes the services of the swarm to backups and restores.
func (m member) scheduler() *daemon.Scheduler {
	return &daemon.Scheduler{Name: m.Swarm.Name, Read: m.census,
		Queries: []plan.Query{m.Swarm.local("/nodes"), m.Swarm.local("/services"), m.Swarm.local("/tasks"),
			m.Swarm.local("/networks"), m.Swarm.local(hostNetworkPath)}}
}

func (m member) census(f plan.Facts) ([]census.Workload, error) {
	services, err := Read[[]service](f, m.Swarm.local("/services"))
	if err != nil {
		return nil, err
	}
	tasks, err := Read[[]task](f, m.Swarm.local("/tasks"))
	if err != nil {
		return nil, err
	}
	all, err := Read[nodes](f, m.Swarm.local("/nodes"))
	if err != nil {
		return nil, err
	}
	byService, nodeIDs := map[string][]census.Task{}, map[string][]string{}
	for _, t := range tasks {
		if !t.ended() && (t.DesiredState == "running" || t.DesiredState == "complete") { // the latter is a job's
			// Managers list the last state of a task until its node is down. A restore stops one manager, and
			// the others must stay off.
			on, _ := all.find(func(n node) bool { return n.ID == t.NodeID })
			byService[t.ServiceID] = append(byService[t.ServiceID],
				census.Task{ID: t.ID, Serves: t.serves() && on.ready(), Interrupted: on.votes()})
			nodeIDs[t.ServiceID] = append(nodeIDs[t.ServiceID], t.NodeID)
		}
	}
	// The index of a service also rises with each new leader, so its version is the digest of its spec.
	specs, _ := Read[[]struct{ Spec json.RawMessage }](f, m.Swarm.local("/services"))
	var list []census.Workload
	for i, s := range services {
		w := census.Workload{Name: s.Spec.Name, Kind: census.Job, Version: plan.Hash(specs[i].Spec),
			Tasks: byService[s.ID], Constraints: append([]string{}, s.Spec.TaskTemplate.Placement.Constraints...)}
		w.Published, w.Traefik, w.NeverRestarts = m.Swarm.published(f, s.Spec), s.Spec.traefikAccess(), s.neverRestarts()
		w.Forwards = s.Spec.forwards()
		w.Targets = s.Spec.targets()
		w.Networks = m.Swarm.networksOf(f, s.Spec)
		w.Settings = settingsOf(specs[i].Spec)
		w.Storage = s.Spec.recordMounts(nodeIDs[s.ID])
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

// settingsOf returns census.Workload.Settings, under the names of Docker's API. Each variable is a part of its own.
func settingsOf(spec json.RawMessage) map[string]string {
	digests := map[string]string{}
	digest := func(value []byte) string { return plan.Hash(value)[:16] }
	var add func(object json.RawMessage)
	add = func(object json.RawMessage) {
		var fields map[string]json.RawMessage
		_ = json.Unmarshal(object, &fields) // the spec has been decoded before
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			var variables []string
			switch value := fields[name]; {
			case name == "TaskTemplate" || name == "ContainerSpec":
				add(value)
			case name == "Env" && json.Unmarshal(value, &variables) == nil:
				for _, v := range variables {
					name, _, _ := strings.Cut(v, "=")
					digests["Env."+name] = digest([]byte(v))
				}
			default: // services and their containers both have Labels
				digests[name] = digest(append([]byte(digests[name]), value...))
			}
		}
	}
	add(spec)
	return digests
}

type listedNetwork struct {
	ID, Name string
	Internal bool
}

type networkList []listedNetwork

func (l networkList) withID(id string) listedNetwork {
	found, _ := providers.First(l, func(n listedNetwork) bool { return n.ID == id })
	return found
}

// networksOf returns census.Workload.Networks. It leaves out the predefined ones, which the swarm doesn't list.
func (s *Swarm) networksOf(f plan.Facts, spec ServiceSpec) []string {
	all, _ := Shared[networkList](f, s.local("/networks"))
	joined := spec.TaskTemplate.Networks
	if len(joined) == 0 {
		joined = spec.Networks
	}
	names := []string{}
	for _, attachment := range joined {
		if n := all.withID(attachment.Target); n.Name != "" {
			names = append(names, n.Name)
		}
	}
	return names
}

// hostNetworkPath tells the id by which services refer to the network host.
const hostNetworkPath = "/networks/host?scope=swarm"

// published returns census.Workload.Published.
func (s *Swarm) published(f plan.Facts, spec ServiceSpec) (names []string) {
	host, _ := Read[listedNetwork](f, s.local(hostNetworkPath)) // old engines have none
	all, _ := Shared[networkList](f, s.local("/networks"))
	reachable := len(spec.TaskTemplate.Networks) == 0
	for _, joined := range spec.TaskTemplate.Networks {
		reachable = reachable || !all.withID(joined.Target).Internal
		if joined.Target == host.ID {
			names = append(names, "every undeclared port")
		}
	}
	for _, p := range spec.EndpointSpec.Ports {
		names = append(names, PortName(p))
		if p.PublishMode != hostMode {
			names, reachable = append(names, "the routing mesh for "+PortName(p)), true
		}
	}
	if !reachable || names == nil {
		return []string{}
	}
	return providers.SortedSet(names)
}

// TraefikLabels returns those of a service and of its containers. Traefik ignores the case of their names.
func TraefikLabels(ofService, ofContainers map[string]string) map[string]string {
	labels := map[string]string{}
	for _, all := range []map[string]string{ofContainers, ofService} {
		for name, value := range all {
			if name = strings.ToLower(name); strings.HasPrefix(name, "traefik.") {
				labels[name] = value
			}
		}
	}
	return labels
}

// traefikAccess returns census.Workload.Traefik. It has digests, because a label may have the hash of a password.
func (s ServiceSpec) traefikAccess() census.Port {
	labels := TraefikLabels(s.Labels, s.TaskTemplate.ContainerSpec.Labels)
	read := table.Settings{}.ReadLabels(labels, 0, 0)
	if len(labels) == 0 || read.DisabledBy != "" {
		return census.Port{}
	}
	digest := func(name string) string { return plan.Hash([]byte(labels[name]))[:16] }
	names := slices.Sorted(maps.Keys(labels))
	routers := providers.Filter(names, table.AsksTraefik)
	limits := map[string][]string{census.Routers: providers.Map(routers, digest)}
	for _, name := range slices.Concat(read.Unknown, providers.Filter(names, choosesPort)) {
		limits[name] = []string{digest(name)}
	}
	return census.Port{Routed: true, Limits: limits}
}

// choosesPort reports whether a label tells Traefik which port of the container to serve.
func choosesPort(label string) bool { return strings.HasSuffix(label, ".port") }
