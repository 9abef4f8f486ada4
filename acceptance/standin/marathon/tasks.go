package marathon

import (
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

func (m *Marathon) appTasks(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, true)
	}
	return ok(info.Object{{Name: "tasks", Value: m.tasks(r.id)}})
}

// killTask ends a task. Its instance gets a new one, unless the app is scaled down.
func (m *Marathon) killTask(r *request) (*reply, error) {
	if r.scale() {
		return m.killAndScale(r, m.owners([]any{r.last}))
	}
	for _, i := range m.of(r.id) {
		if i.active() && i.task() == r.last {
			m.kill(i)
			return ok(object{"task": m.view(i)})
		}
	}
	return nil, &refusal{status: 404, Message: "Task '" + r.last + "' does not exist", Details: []any{}}
}

// killTasks is killTask for tasks of any apps. It ignores those that it doesn't know.
func (m *Marathon) killTasks(r *request) (*reply, error) {
	body, _ := r.body.(object)
	ids, isList := body["ids"].([]any)
	if !isList {
		return nil, invalid("Invalid JSON", []problem{{"/", []string{"error.expected.jsarray"}}})
	}
	if r.scale() {
		return m.killAndScale(r, m.owners(ids))
	}
	list := []taskView{}
	for _, i := range m.owners(ids) {
		m.kill(i)
		list = append(list, m.view(i))
	}
	return ok(object{"tasks": list})
}

// owners lists the active instances of tasks. The id of an earlier task also names its instance.
func (m *Marathon) owners(tasks []any) []*instance {
	return slices.DeleteFunc(slices.Clone(m.instances), func(i *instance) bool {
		return !i.active() || !slices.ContainsFunc(tasks, func(id any) bool {
			name, _ := id.(string)
			return strings.HasPrefix(name, i.ID+".")
		})
	})
}

// killAndScale deploys apps with fewer instances, of which these go. An instance that is already
// being ended counts again, as in the real Marathon until its task is TASK_KILLING.
func (m *Marathon) killAndScale(r *request, chosen []*instance) (*reply, error) {
	next := m.state.clone()
	for _, i := range chosen {
		if a := next.app(i.App); a != nil && i.State != task.Killing {
			smaller := *a
			smaller.Instances = max(0, a.Instances-1)
			next.put(&smaller, false)
		}
		i.chosen = true
		defer func() { i.chosen = false }()
	}
	return m.deploy(r, next, "")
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
