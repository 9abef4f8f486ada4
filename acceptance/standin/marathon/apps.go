package marathon

import (
	"net/http"
	"regexp"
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
		v.Readiness = []any{}
	}
	if r.embeds(kind + ".lastTaskFailure") {
		v.Failure = m.failures[a.ID]
	}
	if kind == "app" || r.embeds("apps.tasks") {
		v.Tasks = m.tasks(a.ID)
	}
	return v
}

var labelSelector = regexp.MustCompile(`^\s*([^\s=!,()]+)\s*(?:(==|!=|in|notin)\s*(\([^()]*\)|[^\s=!,()]+)\s*)?$`)

// selects reports whether labels match a selector. Only the common forms are supported.
func selects(selector string, labels Labels) (bool, error) {
	f := labelSelector.FindStringSubmatch(selector)
	if f == nil {
		return false, say(422, "Can not parse label selector %s. Reason: end of input expected", selector)
	}
	value, there := labels[f[1]]
	values := strings.FieldsFunc(f[3], func(r rune) bool { return strings.ContainsRune("(), ", r) })
	switch f[2] {
	case "":
		return there, nil
	case "==", "in":
		return there && slices.Contains(values, value), nil
	}
	return there && !slices.Contains(values, value), nil
}

func (m *Marathon) listApps(r *request) (*reply, error) {
	list := []appView{}
	for _, a := range m.state.apps {
		if s := r.query.Get("label"); s != "" {
			if yes, err := selects(s, a.Labels); err != nil || !yes {
				if err != nil {
					return nil, err
				}
				continue
			}
		}
		if a.Pod == nil && strings.Contains(a.ID, r.query.Get("id")) && strings.Contains(a.Cmd, r.query.Get("cmd")) {
			list = append(list, m.show(a, r, "apps"))
		}
	}
	return ok(info.Object{{Name: "apps", Value: list}})
}

func (m *Marathon) showApp(r *request) (*reply, error) {
	if group, all := strings.CutSuffix(r.id, "/*"); all {
		list := []appView{}
		for _, a := range m.state.apps {
			if below(a.ID, group) {
				list = append(list, m.show(a, r, "app"))
			}
		}
		return ok(info.Object{{Name: "*", Value: list}})
	}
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

// posted tells the event stream about a call that changed an app.
func (m *Marathon) posted(r *request, a *App, version string) {
	client, _, _ := strings.Cut(r.RemoteAddr, ":")
	m.emit("group_change_success", info.Object{{Name: "groupId", Value: "/"}, {Name: "version", Value: version}})
	if a != nil {
		m.emit("api_post_event", info.Object{{Name: "clientIp", Value: client}, {Name: "uri", Value: r.URL.Path}, {Name: "appDefinition", Value: a}})
	}
}

func (m *Marathon) createApp(r *request) (*reply, error) {
	body, err := described(r.body)
	if err != nil {
		return nil, err
	}
	id := absolute("", text(body, "id"))
	a, err := m.read(body, id, "", nil, false)
	if err != nil {
		return nil, err
	}
	if m.state.app(id) != nil {
		return nil, say(409, "An app with id [%s] already exists.", id)
	}
	next, version := m.state.clone(), m.now()
	next.put(a, m.enforces(), version)
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	m.posted(r, m.state.app(id), version)
	a.Version = version
	v := m.show(a, r, "")
	v.Staged, v.Running, v.Deployments = 0, 0, []deployedID{{deployment}}
	return &reply{status: http.StatusCreated, location: id, deployment: deployment, body: v}, nil
}

// revise puts one app of a request into next.
func (m *Marathon) revise(next *state, body object, id, version string, partial bool) error {
	old := m.state.app(id)
	if wanted, ok := body["version"]; ok {
		if len(body) > 2 || len(body) == 2 && body["id"] == nil {
			return notValid("/", "The 'version' field may only be combined with the 'id' field.")
		}
		at := slices.IndexFunc(m.versions[id], func(a *App) bool { return a.Version == wanted })
		if at < 0 {
			return say(404, "App '%s' does not exist", id)
		}
		next.put(m.versions[id][at], m.enforces(), version)
		return nil
	}
	a, err := m.read(body, id, "", old, partial)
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
	next.put(a, m.enforces(), version)
	return nil
}

func (m *Marathon) changeApp(r *request) (*reply, error) {
	body, isObject := r.body.(object)
	if !isObject {
		return nil, invalid("Invalid JSON", []problem{{"/", []string{"error.expected.jsobject"}}})
	}
	next, version, isNew := m.state.clone(), m.now(), m.state.app(r.id) == nil
	if err := m.revise(next, body, r.id, version, r.partial()); err != nil {
		return nil, err
	}
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	m.posted(r, m.state.app(r.id), version)
	out, err := deployed(deployment, version)
	if isNew {
		out.status, out.location = http.StatusCreated, r.id
	}
	return out, err
}

func (m *Marathon) changeApps(r *request) (*reply, error) {
	list, isList := r.body.([]any)
	if !isList {
		return nil, invalid("Invalid JSON", []problem{{"/", []string{"error.expected.jsarray"}}})
	}
	next, version := m.state.clone(), m.now()
	for _, one := range list {
		body, err := described(one)
		if err != nil {
			return nil, err
		}
		id := absolute("", text(body, "id"))
		if r.partial() && m.state.app(id) == nil && body["portDefinitions"] == nil && body["ports"] == nil && body["networks"] == nil && body["container"] == nil {
			body["portDefinitions"] = []any{} // the real Marathon has this flaw, too
		}
		if err := m.revise(next, body, id, version, r.partial()); err != nil {
			return nil, err
		}
	}
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	m.posted(r, nil, version)
	return deployed(deployment, version)
}

func (m *Marathon) deleteApp(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, false)
	}
	next, version := m.state.clone(), m.now()
	next.drop(r.id)
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	m.posted(r, nil, version)
	return deployed(deployment, version)
}

func (m *Marathon) restartApp(r *request) (*reply, error) {
	if m.state.app(r.id) == nil {
		return nil, missing(r, false)
	}
	version := m.now()
	deployment, err := m.commit(m.state.clone(), version, r.force(), r.id)
	if err != nil {
		return nil, err
	}
	return deployed(deployment, version)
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
