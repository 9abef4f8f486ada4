package marathon

import (
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// appView is an app with its numbers.
type appView struct {
	*App
	Staged      int          `json:"tasksStaged"`
	Running     int          `json:"tasksRunning"`
	Healthy     int          `json:"tasksHealthy"`
	Unhealthy   int          `json:"tasksUnhealthy"`
	Deployments []deployedID `json:"deployments"`
	Readiness   []any        `json:"readinessCheckResults,omitzero"`
	Tasks       []taskView   `json:"tasks,omitzero"`
	Failure     *failure     `json:"lastTaskFailure,omitempty"`
}

// show makes the view; kind is the first word of what may be embedded.
func (m *Marathon) show(a *App, r *request, kind string) appView {
	v := appView{App: a, Deployments: []deployedID{}}
	for _, i := range m.of(a.ID) {
		switch i.State {
		case "TASK_STAGING", "TASK_STARTING":
			v.Staged++
		case "TASK_RUNNING":
			v.Running++
		}
		switch i.judged(i.shown()) {
		case 1:
			v.Healthy++
		case -1:
			v.Unhealthy++
		}
	}
	for _, d := range m.deployments {
		if slices.Contains(d.affected(), a.ID) {
			v.Deployments = append(v.Deployments, deployedID{d.ID})
		}
	}
	if r.embeds(kind + ".readiness") {
		v.Readiness = m.readiness(a, len(v.Deployments) > 0)
	}
	if kind == "app" || r.embeds("apps.lastTaskFailure") || r.embeds("apps.failures") {
		v.Failure = m.failures[a.ID]
	}
	if kind == "app" || r.embeds("apps.tasks") {
		v.Tasks = m.tasks(a.ID)
	}
	return v
}

func (m *Marathon) listApps(r *request) (*reply, error) {
	list := []appView{}
	for _, a := range m.state.apps {
		if a.Pod == nil {
			list = append(list, m.show(a, r, "apps"))
		}
	}
	return ok(info.Object{{Name: "apps", Value: list}})
}

func (m *Marathon) showApp(r *request) (*reply, error) {
	a := m.state.app(r.id)
	if a == nil || a.Pod != nil {
		return nil, missing(r, true)
	}
	return ok(info.Object{{Name: "app", Value: m.show(a, r, "app")}})
}

// missing is the answer about an app that is not there; some calls have empty details.
func missing(r *request, details bool) error {
	no := say(404, "App '%s' does not exist", r.id)
	if details {
		no.Details = []any{}
	}
	return no
}

// deploy commits the state that a call asks for, and tells the event stream. id is the only app
// that the call is about, if there is one.
func (m *Marathon) deploy(r *request, next *state, id string, restarted ...string) (*reply, error) {
	version := m.now()
	deployment, err := m.commit(next, version, r.force(), restarted...)
	if err != nil {
		return nil, err
	}
	m.emit("group_change_success", info.Object{{Name: "groupId", Value: "/"}, {Name: "version", Value: version}})
	if a := m.state.app(id); a != nil {
		client, _, _ := strings.Cut(r.RemoteAddr, ":")
		m.emit("api_post_event", info.Object{{Name: "clientIp", Value: client}, {Name: "uri", Value: r.URL.Path},
			{Name: "appDefinition", Value: a}})
	}
	body := object{"deploymentId": deployment, "version": version}
	return &reply{status: http.StatusOK, deployment: deployment, body: body}, nil
}

func (m *Marathon) createApp(r *request) (*reply, error) {
	body, err := described(r.body)
	if err != nil {
		return nil, err
	}
	id := absolute(text(body, "id"))
	a, err := m.read(body, id, nil, false)
	if err != nil {
		return nil, err
	}
	if m.state.app(id) != nil {
		return nil, say(409, "An app with id [%s] already exists.", id)
	}
	next := m.state.clone()
	next.put(a, m.enforces())
	out, err := m.deploy(r, next, id)
	if err != nil {
		return nil, err
	}
	a.Version = m.state.app(id).Version
	v := m.show(a, r, "")
	v.Staged, v.Running, v.Deployments = 0, 0, []deployedID{{out.deployment}}
	out.status, out.body = http.StatusCreated, v
	return out, nil
}

// revise puts one app of a request into next.
func (m *Marathon) revise(next *state, body object, id string, partial bool) error {
	old := m.state.app(id)
	a, err := m.read(body, id, old, partial)
	if err != nil {
		return err
	}
	if old != nil {
		// Ports that were left to Marathon already have a number.
		m.numbered(a, old, next)
		if same(a, old, false) {
			return nil
		}
	}
	next.put(a, m.enforces())
	return nil
}

func (m *Marathon) changeApp(r *request) (*reply, error) {
	body, isObject := r.body.(object)
	if !isObject {
		return nil, invalid("Invalid JSON", []problem{{"/", []string{"error.expected.jsobject"}}})
	}
	next, isNew := m.state.clone(), m.state.app(r.id) == nil
	if err := m.revise(next, body, r.id, r.partial()); err != nil {
		return nil, err
	}
	out, err := m.deploy(r, next, r.id)
	if err == nil && isNew {
		out.status = http.StatusCreated
	}
	return out, err
}

func (m *Marathon) changeApps(r *request) (*reply, error) {
	list, isList := r.body.([]any)
	if !isList {
		return nil, invalid("Invalid JSON", []problem{{"/", []string{"error.expected.jsarray"}}})
	}
	next := m.state.clone()
	for _, one := range list {
		body, err := described(one)
		if err != nil {
			return nil, err
		}
		id := absolute(text(body, "id"))
		if r.partial() && m.state.app(id) == nil && body["portDefinitions"] == nil && body["ports"] == nil && body["networks"] == nil && body["container"] == nil {
			body["portDefinitions"] = []any{} // the real Marathon has this flaw, too
		}
		if err := m.revise(next, body, id, r.partial()); err != nil {
			return nil, err
		}
	}
	return m.deploy(r, next, "")
}

func (m *Marathon) deleteApp(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, false)
	}
	next := m.state.clone()
	next.drop(r.id)
	return m.deploy(r, next, "")
}

func (m *Marathon) restartApp(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, false)
	}
	return m.deploy(r, m.state.clone(), "", r.id)
}

func (m *Marathon) listVersions(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, true)
	}
	list := []string{}
	for _, a := range m.versions[r.id] {
		list = append(list, a.Version)
	}
	slices.Reverse(list)
	return ok(info.Object{{Name: "versions", Value: list}})
}

func (m *Marathon) showVersion(r *request) (*reply, error) {
	for _, a := range slices.Concat(m.versions[r.id], m.removed) {
		if a.ID == r.id && a.Version == r.last {
			return ok(a)
		}
	}
	return nil, &refusal{status: 404, Message: "App '" + r.id + "' does not exist in version " + r.last, Details: []any{}}
}
