package apps

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// complete describes the apps and pods of a Marathon to backups and restores.
func (s serving) complete(scheduler *daemon.Scheduler) {
	scheduler.Queries = s.Queries()
	scheduler.Read = s.census
	scheduler.Owner = ownerOfTask
	scheduler.HasVolumes = true
	scheduler.Stored = storedCensus
	scheduler.Declared = func(id string) census.Workload {
		shown := shownToProxies(s.seen.app(s.Platform, id).def)
		l := labelledPorts{Labels: shown.Labels, PortDefinitions: make([]struct{}, len(shown.Ports))}
		return census.Workload{Name: id, Traefik: accessByTraefik(l.Labels), Ports: l.access()}
	}
}

func (s serving) census(f plan.Facts) ([]census.Workload, error) {
	apps, _, why := s.Apps(f)
	if why != "" {
		return nil, errors.New(why)
	}
	type answer struct {
		Apps []struct {
			labelledPorts
			Version string
			Tasks   []struct {
				LocalVolumes []struct{ PersistenceID string }
			}
		}
	}
	details, err := s.apps().DecodeCopy[answer](f)
	if err != nil {
		return nil, err
	}
	list := make([]census.Workload, len(apps))
	for i, a := range apps {
		list[i] = census.Workload{Name: a.Name, Kind: census.App, Wanted: a.Wanted}
		for _, t := range a.Tasks {
			serves := t.Health == workload.Serving
			list[i].Tasks = append(list[i].Tasks, census.Task{ID: t.ID, Agent: t.Agent, Serves: serves})
		}
	}
	for i, a := range details.Apps { // pods follow the apps
		list[i].Version = a.Version
		list[i].Traefik = accessByTraefik(a.Labels)
		list[i].Ports = a.access()
		for _, t := range a.Tasks {
			for _, v := range t.LocalVolumes {
				list[i].Volumes = append(list[i].Volumes, v.PersistenceID)
			}
		}
	}
	return list, s.completePods(f, list[len(details.Apps):])
}

// completePods adds versions, volumes and incarnations to the pods, which are in the order of Marathon's answer.
func (s serving) completePods(f plan.Facts, pods []census.Workload) error {
	if len(pods) == 0 {
		return nil
	}
	type answer []struct {
		Spec      struct{ Version string }
		Instances []struct {
			ID           string
			Containers   []struct{ ContainerID string }
			LocalVolumes []struct{ PersistenceID string }
		}
	}
	details, err := s.pods().Decode[answer](f)
	if err != nil {
		return err
	}
	for i, d := range details {
		pod := &pods[i]
		pod.Version = d.Spec.Version
		for _, instance := range d.Instances {
			for _, v := range instance.LocalVolumes {
				pod.Volumes = append(pod.Volumes, v.PersistenceID)
			}
			at := slices.IndexFunc(pod.Tasks, func(t census.Task) bool { return t.ID == instance.ID })
			if at >= 0 && len(instance.Containers) > 0 {
				pod.Tasks[at].Incarnation = ownerOfTask(instance.Containers[0].ContainerID).Tasks[0].Incarnation
			}
		}
	}
	return nil
}

// labelledPorts has the parts of a definition that decide its routes.
type labelledPorts struct {
	Labels          map[string]string
	PortDefinitions []struct{}
	Container       struct{ PortMappings []struct{} }
}

func (l labelledPorts) access() (ports []census.Port) {
	for index := range max(len(l.PortDefinitions), len(l.Container.PortMappings)) {
		ports = append(ports, accessTo(l.Labels, index))
	}
	return ports
}

// accessTo reads the labels for marathon-lb of the port with this index. Backups store the names of the limits.
func accessTo(all map[string]string, index int) census.Port {
	labels := maps.Clone(all)
	maps.DeleteFunc(labels, func(name, _ string) bool { return !strings.HasPrefix(name, table.LabelPrefix) })
	l := table.Settings{}.ReadLabels(labels, index, 0)
	port := census.Port{Routed: l.AsksForRoute() && l.DisabledBy == "", Limits: map[string][]string{}}
	limit := func(applies bool, name string, admitted ...string) {
		if applies {
			port.Limits[name] = admitted
		}
	}
	limit(port.Routed, "groups", l.Groups...)
	limit(port.Routed, "hosts", l.Hosts...)
	limit(len(l.Allow) > 0, "networks", l.Allow...)
	limit(len(l.Paths) > 0, "paths", l.Paths...)
	limit(l.Bind != "", "bind address", l.Bind)
	limit(l.Login != nil, "login", fingerprint(strings.Join(l.Login, ":")))
	limit(l.HTTPSOnly, "redirect to HTTPS")
	limit(l.HSTS, "HSTS")
	limit(l.TLS, "TLS")
	for _, name := range l.Unknown {
		limit(true, name, fingerprint(labels[name]))
	}
	return port
}

// accessByTraefik reads the labels for Traefik. Each one that may restrict access admits only its present value.
func accessByTraefik(all map[string]string) census.Port {
	labels := maps.Clone(all)
	maps.DeleteFunc(labels, func(name, _ string) bool { return strings.HasPrefix(name, table.LabelPrefix) })
	l := table.Settings{}.ReadLabels(labels, 0, 0)
	if l.DisabledBy != "" {
		return census.Port{}
	}
	var routers []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if table.AsksTraefik(name) {
			routers = append(routers, fingerprint(labels[name]))
		}
	}
	port := census.Port{Routed: true, Limits: map[string][]string{census.Routers: routers}}
	for _, name := range l.Unknown {
		port.Limits[name] = []string{fingerprint(labels[name])}
	}
	return port
}

// fingerprint stands for the value of a label, which may have the hash of a password.
func fingerprint(value string) string { return plan.Hash([]byte(value))[:16] }

// taskIDParts has the groups: instance, app, and the container and incarnation of a pod (Task.Id in Task.scala).
var taskIDParts = lazy.Compile(
	`^((.+)[._](?:instance-|marathon-)?[0-9a-f-]{36})(?:\.\d+|\._app(?:\.\d+)?|\.([^.]+)(?:\.(\d+))?)?$`)

func ownerOfTask(id string) census.Workload {
	name := id
	task := census.Task{ID: id}
	if parts := taskIDParts.FindStringSubmatch(id); parts != nil {
		name = "/" + strings.ReplaceAll(parts[2], "_", "/")
		if parts[3] != "" {
			task = census.Task{ID: parts[1], Incarnation: parts[4]}
		}
	}
	return census.Workload{Name: name, Kind: census.App, Tasks: []census.Task{task}}
}

// strayTasks finds the tasks of a new app that a Marathon started before it lost its state, and with that its id.
type strayTasks struct{ app App }

func (s strayTasks) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	a := s.app
	prefix := taskPrefix(a.id)
	hosts := daemon.HostsWith(q, func(w *daemon.Worker, t daemon.Task) bool {
		if a.Mesos == nil || w.Cluster != a.Mesos.Name || !strings.HasPrefix(t.ID, prefix) {
			return false
		}
		f, _ := q.Ask(lane, a.ask(infoPath))
		info, _ := a.ask(infoPath).Decode[identity](f) // without an answer, any id may be a former one
		return a.Scheduler.Framework == t.Framework && info.FrameworkID != t.FrameworkID && !s.hasOwner(q, w, t)
	})
	if len(hosts) == 0 {
		return nil
	}
	return []plan.Effect{daemon.Forgotten("the running tasks of "+a.id, "Marathon no longer knows this app", hosts)}
}

// hasOwner reports whether another declared Marathon lists a task. Frameworks may share a name.
func (s strayTasks) hasOwner(q *plan.Inquiry, w *daemon.Worker, t daemon.Task) bool {
	id := ownerOfTask(t.ID).Tasks[0].ID
	for _, r := range q.Declared {
		service, _ := r.Spec.(daemon.Service)
		other := service.Scheduler
		if other == nil || other.Name == s.app.Scheduler.Name || !other.Runs(w, t) {
			continue
		}
		listed := q.Once("workloads of "+r.Key(), func() []census.Workload {
			f, _ := q.Ask(r.Lane, other.Queries...)
			listed, _ := other.Read(f) // one that doesn't answer lists nothing
			return listed
		})
		for _, app := range listed {
			if slices.ContainsFunc(app.Tasks, func(known census.Task) bool { return known.ID == id }) {
				return true
			}
		}
	}
	return false
}
