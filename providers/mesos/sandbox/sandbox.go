// Package sandbox reaches the tasks of any framework on their Mesos agents: it lists them, reads
// their output and runs commands beside them. Start reading at Cluster.
package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// Cluster is a Mesos cluster. Its agents accept the credentials of its masters.
type Cluster struct{ Masters steps.API }

// Task is a task as the masters know it.
type Task struct {
	app.Instance
	Framework string
	// Started and Changed are the times of its first and its last status.
	Started, Changed time.Time
	// Finished says that it ended with status 0. Reason is Mesos' code for its last status, if there is one.
	Finished bool
	Reason   string
}

// states has the states of tasks that run, or that have ended as asked.
var states = map[string]app.InstanceState{
	"TASK_RUNNING": app.Running, "TASK_KILLING": app.Running,
	"TASK_FINISHED": app.Stopped, "TASK_KILLED": app.Stopped,
}

// AskAgents is the first request of Tasks.
func (c Cluster) AskAgents() steps.Ask { return operator.Masters{API: c.Masters}.Ask("/slaves") }

// AskTasks is the second one.
func (c Cluster) AskTasks() steps.Ask { return operator.Masters{API: c.Masters}.Get("GET_TASKS") }

// Tasks lists the tasks that run and those that ended, in the order of their last status. The masters
// remember 1,000 ended tasks of each framework (max_completed_tasks_per_framework).
func (c Cluster) Tasks(ask app.Ask) (out []Task, err error) {
	agents, err := c.agents(ask)
	if err != nil {
		return nil, err
	}
	var view message.Tasks
	if err := read(ask, c.AskTasks(), &view); err != nil || view.Get == nil {
		return nil, err
	}
	for _, t := range slices.Concat(view.Get.Completed, view.Get.Tasks) {
		state, known := states[t.State]
		failure := cmp.Or(message.Failure(t.State, t.Statuses), rejection(t))
		if failure != "" {
			state, known = app.Failed, true
		}
		agent, listed := agents[t.Agent.Value]
		if !known || !listed || len(t.Statuses) == 0 {
			continue
		}
		at := func(i int) time.Time { return time.UnixMicro(int64(t.Statuses[i].Timestamp * 1e6)) }
		last := len(t.Statuses) - 1
		out = append(out, Task{Framework: t.Framework.Value, Started: at(0), Changed: at(last),
			ID: t.ID.Value, Host: agent.Hostname, Node: agent.ID, State: state, Failure: failure,
			Finished: t.State == "TASK_FINISHED", Reason: t.Statuses[last].Reason})
	}
	for i, t := range out {
		if t.Ended() {
			out[i].EndedAt = t.Changed
		}
	}
	slices.SortStableFunc(out, func(a, b Task) int { return a.Changed.Compare(b.Changed) })
	return out, nil
}

// agents returns the registered agents by id.
func (c Cluster) agents(ask app.Ask) (map[string]message.Agent, error) {
	var view message.Agents
	err := read(ask, c.AskAgents(), &view)
	out := map[string]message.Agent{}
	for _, a := range view.Slaves {
		out[a.ID] = a
	}
	return out, err
}

func post(api steps.API, call string) steps.Ask {
	return steps.Ask{API: api, Method: http.MethodPost, Path: "/api/v1", ContentType: operator.JSON, Body: call}
}

func read[T any](ask app.Ask, q steps.Ask, into *T) error {
	f, err := ask(q)
	if why, _ := operator.Read(f, q, into); err == nil && why != "" {
		return errors.New(why)
	}
	return err
}

// sandbox is the directory that a task writes to. The task's agent serves its files.
type sandbox struct {
	task      app.Instance
	agent     steps.API
	directory string
	container string // its id in Mesos
	log       cursor
}

// locate finds the sandboxes of tasks: the masters know the agents, and the agents know the
// directories. It leaves out tasks whose agents aren't registered.
func (c Cluster) locate(ask app.Ask, tasks []app.Instance) (boxes []*sandbox, err error) {
	agents, err := c.agents(ask)
	if err != nil {
		return nil, err
	}
	scheme, _, _ := strings.Cut(c.Masters.Servers[0].URL, "://")
	for _, t := range tasks {
		if g, listed := agents[t.Node]; listed {
			api := steps.API{Authorization: c.Masters.Authorization, TLS: c.Masters.TLS,
				Servers: []steps.Server{{URL: scheme + "://" + g.Address()}}}
			boxes = append(boxes, &sandbox{task: t, agent: api, log: cursor{at: -1}})
		}
	}
	if len(boxes) == 0 {
		return nil, errors.New("the agents of its tasks aren't registered with the masters")
	}
	return boxes, each(ask, boxes, "its tasks", func(*sandbox) string { return "/state" },
		func(b *sandbox, agent message.State) error {
			if b.directory, b.container = agent.Sandbox(b.task.ID); b.directory == "" {
				return fmt.Errorf("the agent %s no longer knows the task %s", b.task.Host, b.task.ID)
			}
			return nil
		})
}

// Agent returns the address and the work_dir of the agent of a task.
func (c Cluster) Agent(ask app.Ask, task app.Instance) (address, workDir string, err error) {
	boxes, err := c.locate(ask, []app.Instance{task})
	if err != nil {
		return "", "", err
	}
	server, err := url.Parse(boxes[0].agent.Servers[0].URL)
	if err != nil {
		return "", "", err
	}
	workDir, _, _ = strings.Cut(boxes[0].directory, "/slaves/"+task.Node+"/")
	return server.Hostname(), workDir, nil
}

// each asks the agents of all sandboxes in one round trip. what names the answer in errors.
func each[T any](ask app.Ask, boxes []*sandbox, what string, path func(*sandbox) string,
	take func(*sandbox, T) error) error {
	var all []plan.Query
	for _, b := range boxes {
		all = append(all, steps.Ask{API: b.agent, Path: path(b)})
	}
	f, err := ask(all...)
	for i := 0; err == nil && i < len(boxes); i++ {
		var answer T
		if why, _ := operator.Read(f, all[i].(steps.Ask), &answer); why != "" {
			return fmt.Errorf("the agent %s doesn't show %s: %s. To check the agent: clusterform status",
				boxes[i].task.Host, what, why)
		}
		err = take(boxes[i], answer)
	}
	return err
}
