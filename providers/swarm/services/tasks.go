package services

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// Endpoints implements app.App.
func (a App) Endpoints(ask app.Ask) (out []app.Endpoint, err error) {
	engines := a.containers()
	f, err := ask(append(a.queries(a.alone()), engines...)...)
	if err != nil {
		return nil, err
	}
	v, err := a.view(f, a.alone())
	if err == nil && v.ID == "" {
		err = errNotDeployed
	}
	picked := relay.TaskPorts{}
	for _, q := range engines {
		list, _ := swarm.Shared[[]relay.Container](f, q.(steps.Ask)) // the node may be down
		maps.Copy(picked, relay.PortsOf(list))
	}
	for _, t := range v.tasks {
		if len(t.Status.PortStatus.Ports) == 0 {
			t.Status.PortStatus.Ports = picked[t.ID]
		}
		for _, p := range relay.Named(as[map[string]string](get(t.Spec, "ContainerSpec.Labels")), v.Endpoint.Ports) {
			if n := t.Published(p, v.Endpoint.Ports); n != 0 && (t.Serves() || v.stops(t)) {
				address := net.JoinHostPort(v.nodes[t.NodeID].Address(), strconv.Itoa(n))
				out = append(out, app.Endpoint{Task: t.ID, Port: p.Name, Address: address, Ready: t.Serves()})
			}
		}
	}
	return out, err
}

// Observe implements app.App. Compare has Swarm's words for a task that waits.
func (a App) Observe(o app.Observer) (seen app.Observation, err error) {
	if seen.Endpoints, err = a.Endpoints(o.Ask); err != nil {
		return seen, err
	}
	v, err := a.fetch(o.Ask)
	for _, t := range v.tasks {
		task := app.LiveTask{ID: t.ID, Host: v.host(t), State: t.Status.State, Version: v.digest(),
			Started: t.CreatedAt}
		task.Memory = float64(amount(t.Spec, "Resources.Limits.MemoryBytes"))
		task.CPUs = float64(amount(t.Spec, "Resources.Limits.NanoCPUs")) / 1e9
		if v.superseded(t) {
			task.Version = "earlier"
		}
		switch state := t.Status.State; {
		case t.Runs():
			seen.AddRunning(task, t.Serves())
		case (state == "failed" || state == "rejected") && !v.outdated[t.ID]:
			seen.Failures = append(seen.Failures, app.Failure{Task: app.Instance{ID: t.ID, Host: v.host(t)},
				Started: t.CreatedAt, Ended: t.Status.Timestamp, Text: cmp.Or(t.Status.Err, state)})
		case t.DesiredState == "running":
			seen.Tasks = append(seen.Tasks, task)
		}
	}
	return seen, err
}

// containers returns the queries for the containers of all nodes, if Docker picks a port of the app. The
// managers lose such ports; see package relay.
func (a App) containers() (qs []plan.Query) {
	picked := func(p relay.Port) bool { return p.PublishMode == "host" && p.PublishedPort == 0 }
	if !slices.ContainsFunc(as[[]relay.Port](get(a.spec(), ports)), picked) {
		return nil
	}
	for _, n := range a.swarm.Nodes {
		qs = append(qs, swarm.Get(a.swarm.Engines(n.Name), relay.ContainersPath))
	}
	return qs
}

// instanceStates has the states of tasks whose container exists or existed. A task is starting until it
// passes its health check.
var instanceStates = map[string]app.InstanceState{"running": app.Running, "starting": app.Unhealthy,
	"complete": app.Stopped, "shutdown": app.Stopped, "failed": app.Failed}

// Tasks implements app.Workload.
func (a App) Tasks(ask app.Ask, ended bool) (out []app.Instance, err error) {
	v, err := a.fetch(ask)
	for _, t := range v.tasks {
		state, known := instanceStates[t.Status.State]
		one := app.Instance{ID: t.ID, Host: v.host(t), Node: t.NodeID, State: state, Outdated: v.superseded(t)}
		listed := t.DesiredState == "running"
		if one.Ended() {
			one.EndedAt = t.Status.Timestamp
			listed = ended && t.Status.ContainerStatus.ContainerID != ""
		}
		if known && listed {
			out = append(out, one)
		}
	}
	return out, err
}

// Logs implements app.Workload. Managers collect the lines from the nodes.
func (a App) Logs(ask app.Ask, tasks []app.Instance, stream string, last int) (func() ([]app.LogChunk, error), error) {
	seen := make([]time.Time, len(tasks)) // of the last line of each task
	first := true
	return func() (out []app.LogChunk, err error) {
		defer func() { first = false }()
		var qs []plan.Query
		for i, t := range tasks {
			from := "tail=all"
			if first {
				from = fmt.Sprint("tail=", last+1) // lines
			} else if !seen[i].IsZero() {
				from = fmt.Sprintf("since=%d.%09d", seen[i].Unix(), seen[i].Nanosecond())
			}
			qs = append(qs, a.get(fmt.Sprintf("/tasks/%s/logs?%s=1&timestamps=1&%s", t.ID, stream, from)))
		}
		f, err := ask(qs...)
		for i := 0; i < len(tasks) && err == nil; i++ {
			answer, _ := qs[i].(steps.Ask).In(f)
			if answer.Error != "" || !answer.Succeeded() {
				_, err = swarm.Read[any](f, qs[i].(steps.Ask))
				break
			}
			var written []byte
			if written, seen[i], err = linesAfter(answer.Body, seen[i]); first {
				written = written[max(0, len(written)-last):]
			}
			if len(written) > 0 {
				out = append(out, app.LogChunk{Task: tasks[i], Text: written})
			}
		}
		return out, err
	}, nil
}

// linesAfter returns the text that a log has after a time, and the time of its last line. Each message
// begins with its time. It is a frame with a header of 8 bytes, or a line if the task has a terminal.
func linesAfter(log []byte, after time.Time) (text []byte, last time.Time, err error) {
	const systemError = 3 // the first byte of a header; see Docker's pkg/stdcopy
	for last = after; len(log) > 0; {
		start, end := 0, len(log)
		if len(log) >= 8 && log[0] <= systemError {
			start, end = 8, min(end, 8+int(binary.BigEndian.Uint32(log[4:])))
		} else if at := bytes.IndexByte(log, '\n'); at >= 0 {
			end = at + 1
		}
		if log[0] == systemError {
			return text, last, fmt.Errorf("%s", bytes.TrimSpace(log[start:end]))
		}
		stamp, line, _ := bytes.Cut(log[start:end], []byte(" "))
		if at, err := time.Parse(time.RFC3339Nano, string(stamp)); err == nil && at.After(after) {
			text, last = append(text, line...), at
		}
		log = log[end:]
	}
	return text, last, nil
}

// checkedContainer is a part of what an engine says of a container.
type checkedContainer struct {
	State struct {
		Health struct{ Log []checkResult }
	}
}

type checkResult struct {
	ExitCode int
	Output   string
}

// FailedCheck implements app.CheckLogger. Only the engine of the task's node has the output.
func (a App) FailedCheck(ask app.Ask, in app.Instance) []byte {
	v, _ := a.fetch(ask)
	at := slices.IndexFunc(v.tasks, func(t task) bool { return t.ID == in.ID })
	hosts := a.hostsOf([]node{v.nodes[in.Node]})
	if at < 0 || hosts == nil {
		return nil
	}
	q := swarm.Get(a.swarm.Engines(hosts...), "/containers/"+v.tasks[at].Status.ContainerStatus.ContainerID+"/json")
	f, _ := ask(q)
	c, _ := swarm.Read[checkedContainer](f, q)
	return c.failedCheck()
}

// failedCheck ignores failures without output. A check that runs while Swarm stops the container is killed with it,
// and would hide the check that says why.
func (c checkedContainer) failedCheck() []byte {
	log := providers.Filter(c.State.Health.Log, func(r checkResult) bool { return r.ExitCode == 0 || r.Output != "" })
	if len(log) == 0 || log[len(log)-1].ExitCode == 0 {
		return nil
	}
	out := []byte(log[len(log)-1].Output)
	if bytes.HasSuffix(out, []byte("...")) { // Docker has cut the line, so a secret in it wouldn't be redacted
		return out[:bytes.LastIndexByte(out, '\n')+1]
	}
	return out
}

// Exec implements app.App. Only the engine of the task's node can run a command in it.
func (a App) Exec(c app.Console, in app.Instance, command []string) (int, error) {
	v, err := a.fetch(c.Ask)
	at := slices.IndexFunc(v.tasks, func(t task) bool { return t.ID == in.ID })
	if err != nil {
		return 0, err
	} else if at < 0 {
		return 0, fmt.Errorf("the task %s has ended", in.ID)
	}
	var line strings.Builder
	line.WriteString("docker exec -i ")
	if c.Terminal {
		line.WriteString("-t ")
	}
	line.WriteString(steps.Quote(v.tasks[at].Status.ContainerStatus.ContainerID))
	for _, word := range command {
		line.WriteString(" " + steps.Quote(word))
	}
	host := []string{in.Host, v.nodes[in.Node].Address()}
	for _, n := range a.swarm.Nodes {
		if n.Address == host[1] {
			host = []string{n.Name}
			break
		}
	}
	return c.Shell(host, line.String())
}
