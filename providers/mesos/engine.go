package mesos

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// engine makes the resources of the Docker engine, and returns the key of its service.
func (r *hostResources) engine(ro role, e *cluster.Engine, a agent.State) string {
	var dirs []string
	for _, d := range []struct{ name, path string }{{"docker_data", "/var/lib/docker"}, {"docker_containerd", "/var/lib/containerd"}, {"docker_settings", "/etc/docker"}} {
		res := r.add(ro.sub, d.name, engineDir{linux.Directory{Path: d.path, RemoveAll: true}}, ro.group)
		res.Preinstall = true
		dirs = append(dirs, res.Key())
	}
	// Removal runs in the opposite order: first the engine, then its data.
	pkg := r.add(ro.sub, "docker_package", e.Package, ro.group, dirs...)
	pkg.Preinstall = true
	if e.Package.Name == cluster.DebianEngine {
		pkg.Refuse = func(facts map[string]plan.Facts) string { return noDebianEngine(facts[r.node.Host.Name]) }
	}
	svc := linux.Service{Name: e.Service, Enabled: linux.On(), Running: linux.On(), WatchPackages: []string{e.Package.Name}, UnitFiles: e.OwnUnit}
	triggers := []string{pkg.Key()}
	for _, f := range e.Files {
		triggers = append(triggers, r.add(ro.sub, f.Name, f.File, ro.group, pkg.Key()).Key())
		svc.Watch = append(svc.Watch, f.File.Path)
	}
	res := r.add(ro.sub, "docker", dockerService{Service: svc, Keeps: e.KeepsContainers, Metrics: a.Metrics, MayKill: a.MayKill}, ro.group)
	res.Triggers = triggers
	return res.Key()
}

func noDebianEngine(f plan.Facts) string {
	if sys, ok := (steps.System{}).In(f); !ok || sys.Packages == "apt" || sys.Packages == "" {
		return ""
	}
	return "The Docker engine is the package " + cluster.DebianEngine + " only on Debian and Ubuntu. Set the package of this host's repositories in the docker block: package = \"docker\" on CentOS 7, or package = \"docker-ce\" with Docker's own repository."
}

// engineDir is a directory in which the engine keeps images, volumes and its own key. Debian's
// package leaves it behind when it is removed; destroy deletes it. A directory that existed before
// clusterform stays, and so does another data-root of daemon.json.
type engineDir struct{ linux.Directory }

// Diff implements plan.Spec: the engine chooses the mode itself.
func (s engineDir) Diff(in plan.Input) plan.Change {
	if have, ok := (steps.File{Path: s.Path}).In(in.Facts); ok && have.Kind == steps.Dir {
		return plan.NoChange()
	}
	return s.Directory.Diff(in)
}

// dockerService is the service of the engine. Unlike linux.Service it knows that a restart ends the
// containers of tasks.
type dockerService struct {
	linux.Service
	Keeps   bool
	Metrics steps.HTTP
	MayKill bool // the rollout block agrees to lose tasks
}

func (s dockerService) Queries() []plan.Query { return append(s.Service.Queries(), s.Metrics) }

func (s dockerService) Diff(in plan.Input) plan.Change {
	c := s.Service.Diff(in)
	stops := slices.ContainsFunc(c.Ops, func(o plan.Operation) bool {
		do, ok := o.(steps.ServiceDo)
		return ok && (do.Verb == steps.RestartIt || do.Verb == steps.Stop)
	})
	have, _ := steps.Service{Name: s.Name}.In(in.Facts)
	if !stops || s.Keeps || !have.Running() {
		return c
	}
	if n := operator.HealthOf(in.Facts, s.Metrics).Tasks(); n > 0 {
		c.Risk, c.Agreed, c.Agree = plan.Risk{Level: plan.Kills, Tasks: n}, s.MayKill, agent.AgreeToKills
		c.Notes = append(c.Notes, fmt.Sprintf("restarting the engine ends its containers, possibly those of all %s here; \"live-restore\" = true in daemon keeps them in future restarts", providers.Count(n, "task")))
	}
	return c
}

// dockerThere refuses agents with the docker containerizer on hosts without a Docker engine: the
// agent would fail to start.
type dockerThere struct{}

func (dockerThere) Queries() []plan.Query {
	return []plan.Query{steps.File{Path: cluster.DockerSocket}, steps.Service{Name: "docker"}}
}

// Claim implements plan.Spec: nothing is owned.
func (dockerThere) Claim() plan.Claim { return plan.Claim{} }

func (s dockerThere) Diff(in plan.Input) plan.Change {
	socket, ok := steps.File{Path: cluster.DockerSocket}.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.NoChange()
	service, _ := steps.Service{Name: "docker"}.In(in.Facts)
	if socket.Kind == steps.Absent && !service.Loaded {
		c.Problem = "The agent uses the containerizer docker, but this host has no Docker engine: no service docker and no " + cluster.DockerSocket + ". The agent would fail to start. Add docker {} to the agents block to install the engine, or docker { external = true } if something else installs it."
	}
	return c
}

func (s dockerService) StartedFrom(t linux.Traces) plan.Spec {
	s.Service = s.Service.With(t)
	return s
}

// Return implements plan.Reverter: a restart ends containers during a rollback too.
func (s dockerService) Return(past plan.Snapshot) plan.Spec {
	own, ok := s.Service.Return(past).(linux.Service)
	if !ok {
		return s.Service.Return(past)
	}
	s.Service = own
	return s
}

var (
	_ plan.Reverter = dockerService{}
	_ linux.Starter = dockerService{}
)
