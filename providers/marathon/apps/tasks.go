package apps

import (
	"cmp"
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
func (s shown) ready(t task) bool { return t.serves(len(s.HealthChecks)) }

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
func (a App) Endpoints(ask app.Ask) ([]app.Endpoint, error) {
	now, err := a.deployed(ask)
	return now.endpoints(), err
}

func (s shown) endpoints() (out []app.Endpoint) {
	for _, t := range s.running() {
		for i, port := range t.Ports {
			e := app.Endpoint{Task: t.ID, Address: net.JoinHostPort(t.Host, strconv.Itoa(port)), Ready: s.ready(t)}
			if i < len(t.portNames) {
				e.Port = t.portNames[i]
			}
			out = append(out, e)
		}
	}
	return out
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
	past, err := a.ended(ask, now)
	// A new leader of Mesos forgets the tasks that have ended. Their agents don't, and Marathon keeps the last failure.
	last := now.Failure
	if last.TaskID != "" && !slices.ContainsFunc(past, func(t sandbox.Task) bool { return t.ID == last.TaskID }) {
		out = append(out, app.Instance{ID: last.TaskID, Host: last.Host, Node: last.SlaveID, State: app.Failed,
			Failure: last.Message, Outdated: now.isOld(last.Version), EndedAt: timeOf(last.Timestamp)})
	}
	for _, t := range past {
		out = append(out, t.Instance)
	}
	return out, err
}

// taskIndex has the ended tasks of a cluster by the start of their ids, up to the first dot.
type taskIndex struct {
	tasks map[string][]sandbox.Task
	err   error
}

func stem(id string) string {
	first, _, _ := strings.Cut(id, ".")
	return first
}

// ended returns the tasks of the app that the masters remember, in the order of their ends.
func (a App) ended(ask app.Ask, now shown) (out []sandbox.Task, _ error) {
	cluster, framework, err := a.cluster(ask)
	if err != nil {
		return nil, err
	}
	f, err := ask(cluster.AskTasks(), cluster.AskAgents())
	if err != nil {
		return nil, err
	}
	index := func() taskIndex {
		all, err := cluster.Tasks(f.Ask)
		byStem := map[string][]sandbox.Task{}
		for _, t := range all {
			if t.Ended() {
				byStem[stem(t.ID)] = append(byStem[stem(t.ID)], t)
			}
		}
		return taskIndex{byStem, err}
	}
	all := steps.Derive(f, nil, index, cluster.AskTasks(), cluster.AskAgents())
	for _, t := range all.tasks[stem(taskPrefix(a.id))] {
		rest, ours := strings.CutPrefix(t.ID, taskPrefix(a.id))
		if m := taskID.FindStringSubmatch(rest); ours && m != nil && t.Framework == framework {
			t.Container, t.Outdated = m[1], t.Started.Before(now.changed())
			if t.Failure = cmp.Or(t.Failure, now.failureOf(t)); t.Failure != "" {
				t.State = app.Failed
			}
			out = append(out, t)
		}
	}
	return out, all.err
}

// changed returns when the app got its definition. Of a pod, only the last change of any kind is known.
func (s shown) changed() time.Time {
	return cmp.Or(timeOf(s.VersionInfo.LastConfigChangeAt), timeOf(s.Version))
}

// timeOf returns the zero time for a missing one.
func timeOf(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}

// failureOf explains an end that Mesos takes for a normal one; "" if it is.
func (s shown) failureOf(t sandbox.Task) string {
	// Marathon kills for its own health checks without telling Mesos why, and remembers only the last time.
	last := s.Failure
	checked := last.State == "TASK_KILLED" && t.Started.Before(timeOf(last.Timestamp)) && !t.Outdated && t.Reason == ""
	scaled := timeOf(s.Version)
	scaledDown := t.Started.Before(scaled) && t.Changed.Before(scaled.Add(time.Minute))
	switch {
	case t.Finished && s.pod == nil:
		return "its command exits with status 0, but must keep running"
	case checked && !scaledDown, t.ID == last.TaskID:
		return last.Message
	}
	return ""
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
