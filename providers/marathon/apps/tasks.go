package apps

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/sandbox"
	"github.com/clusterform/clusterform/steps"
)

// running returns the running tasks of an app, or those of the containers of a pod.
func (s shown) running() (out []task) {
	for _, t := range s.Tasks {
		if s.pod != nil {
			out = append(out, t.containers...)
		} else {
			t.portNames = portNames(s.def)
			out = append(out, t)
		}
	}
	return slices.DeleteFunc(out, func(t task) bool { return t.State != "TASK_RUNNING" })
}

// ready reports whether a running task passes the health checks that it has.
func (s shown) ready(t task) bool { return len(s.HealthChecks) == 0 || t.healthy() }

// portNames returns the names of the ports that the tasks of an app have on their agents.
func portNames(def object) []string {
	ports := objects(def["portDefinitions"])
	if !hostNetwork(def) {
		ports = slices.DeleteFunc(objects(member(def, "container")["portMappings"]),
			func(p object) bool { return p["hostPort"] == nil })
	}
	return providers.Map(ports, func(p object) string { return text(p["name"]) })
}

// Endpoints implements app.App.
func (a App) Endpoints(ask app.Ask) (out []app.Endpoint, err error) {
	now, err := a.deployed(ask)
	for _, t := range now.running() {
		for i, port := range t.Ports {
			e := app.Endpoint{Task: t.ID, Address: net.JoinHostPort(t.Host, strconv.Itoa(port)), Ready: now.ready(t)}
			if i < len(t.portNames) {
				e.Port = t.portNames[i]
			}
			out = append(out, e)
		}
	}
	return out, err
}

// taskID matches what follows the name of an app in the ids of its tasks. The group is the name of
// a pod's container (Task.scala).
var taskID = lazy.Compile(`^(?:instance-|marathon-)?[0-9a-f-]{36}(?:\._app|\.([\d-]*[a-z][^.]*))?(?:\.\d+)?$`)

// taskPrefix begins the Mesos id of each task of an app.
func taskPrefix(id string) string {
	return strings.ReplaceAll(strings.TrimPrefix(id, "/"), "/", "_") + "."
}

// Tasks implements app.Workload. Marathon knows the tasks that run, and the masters those that ended.
func (a App) Tasks(ask app.Ask, ended bool) (out []app.Instance, err error) {
	now, err := a.fetch(ask)
	for _, t := range now.running() {
		one := app.Instance{ID: t.ID, Host: t.Host, Node: t.SlaveID, Container: t.container,
			Outdated: now.isOld(t.Version)}
		if !now.ready(t) {
			one.State = app.Unhealthy
		}
		out = append(out, one)
	}
	if err != nil || !ended {
		return out, err
	}
	cluster, framework, err := a.cluster(ask)
	if err != nil {
		return nil, err
	}
	all, err := cluster.Tasks(ask)
	// Versions are times. Of a pod, only the time of its last change of any kind is known.
	since, _ := time.Parse(time.RFC3339, now.Version)
	if changed, err := time.Parse(time.RFC3339, now.VersionInfo.LastConfigChangeAt); err == nil {
		since = changed
	}
	for _, t := range all {
		rest, ours := strings.CutPrefix(t.ID, taskPrefix(a.id))
		if m := taskID.FindStringSubmatch(rest); ours && m != nil && t.Ended() && t.Framework == framework {
			t.Container, t.Outdated = m[1], t.Started.Before(since)
			out = append(out, t.Instance)
		}
	}
	return out, err
}

// cluster returns the Mesos cluster of the app, and the id that Marathon has there.
func (a App) cluster(ask app.Ask) (c sandbox.Cluster, framework string, err error) {
	f, err := ask(a.ask(infoPath))
	flags := a.info(f)
	switch c.Masters = a.agents.API; {
	case err != nil:
		return c, "", err
	case flags == nil:
		return c, "", errors.New("its cluster isn't known: Marathon doesn't show its flags")
	case len(c.Masters.Servers) == 0: // the cluster isn't declared here
		c.Masters.Servers = []steps.Server{{URL: strings.TrimSuffix(flags.Master, "/")}}
	}
	return c, flags.framework, nil
}

// Logs implements app.Workload.
func (a App) Logs(ask app.Ask, tasks []app.Instance, stream string, last int) (func() ([]app.LogChunk, error), error) {
	cluster, _, err := a.cluster(ask)
	if err != nil {
		return nil, err
	}
	return cluster.Logs(ask, tasks, stream, last)
}

// Exec implements app.App.
func (a App) Exec(c app.Console, task app.Instance, command []string) (int, error) {
	cluster, _, err := a.cluster(c.Ask)
	if err != nil {
		return 0, err
	}
	return cluster.Exec(c, task, command)
}
