package marathon

import (
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

func (m *Marathon) appTasks(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, true)
	}
	return ok(info.Object{{Name: "tasks", Value: m.tasks(r.id)}})
}

// killTask ends a task. Its instance gets a new one.
func (m *Marathon) killTask(r *request) (*reply, error) {
	for _, i := range m.of(r.id) {
		if i.active() && i.task() == r.last {
			m.kill(i)
			return ok(object{"task": m.view(i)})
		}
	}
	return nil, &refusal{status: 404, Message: "Task '" + r.last + "' does not exist", Details: []any{}}
}

func (m *Marathon) listDeployments(*request) (*reply, error) {
	list := []info.Object{}
	for _, d := range m.deployments {
		list = append(list, d.view())
	}
	return ok(list)
}

// deleteDeployment cancels a deployment, and leaves its apps as they are.
func (m *Marathon) deleteDeployment(r *request) (*reply, error) {
	name := r.id[1:]
	at := slices.IndexFunc(m.deployments, func(d *deployment) bool { return d.ID == name })
	if at < 0 {
		return nil, &refusal{status: 404, Message: "DeploymentPlan " + name + " does not exist", Details: []any{}}
	}
	if !r.force() {
		return nil, say(501, "This stand-in doesn't roll deployments back")
	}
	m.finish(m.deployments[at], "The upgrade has been cancelled")
	return &reply{status: http.StatusAccepted}, nil
}
