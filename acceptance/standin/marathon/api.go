package marathon

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// request is a call of the API, taken apart.
type request struct {
	*http.Request
	id, last string // /v2/apps/<id>/tasks/<last>
	query    url.Values
	body     any
}

func (r *request) force() bool   { return r.query.Get("force") == "true" }
func (r *request) scale() bool   { return r.query.Get("scale") == "true" }
func (r *request) partial() bool { return r.query.Get("partialUpdate") != "false" }

// embeds reports whether the answer shall hold more.
func (r *request) embeds(what string) bool { return slices.Contains(r.query["embed"], what) }

// reply is a successful answer.
type reply struct {
	status     int
	deployment string
	body       any // nil for none
}

func ok(body any) (*reply, error) { return &reply{status: http.StatusOK, body: body}, nil }

type handler func(*Marathon, *request) (*reply, error)

// routes are by method and path; * is an id, which may hold slashes.
var routes = map[string]handler{
	"GET /v2/info":                 (*Marathon).info,
	"GET /v2/leader":               (*Marathon).whoLeads,
	"DELETE /v2/leader":            (*Marathon).abdicate,
	"GET /v2/plugins":              (*Marathon).plugins,
	"GET /v2/apps":                 (*Marathon).listApps,
	"POST /v2/apps":                (*Marathon).createApp,
	"PUT /v2/apps":                 (*Marathon).changeApps,
	"GET /v2/apps/*":               (*Marathon).showApp,
	"PUT /v2/apps/*":               (*Marathon).changeApp,
	"DELETE /v2/apps/*":            (*Marathon).deleteApp,
	"POST /v2/apps/*/restart":      (*Marathon).restartApp,
	"GET /v2/apps/*/versions":      (*Marathon).listVersions,
	"GET /v2/apps/*/versions/*":    (*Marathon).showVersion,
	"GET /v2/apps/*/tasks":         (*Marathon).appTasks,
	"DELETE /v2/apps/*/tasks/*":    (*Marathon).killTask,
	"POST /v2/tasks/delete":        (*Marathon).killTasks,
	"PUT /v2/pods/*":               (*Marathon).changePod,
	"DELETE /v2/pods/*":            (*Marathon).deletePod,
	"GET /v2/pods/*::status":       (*Marathon).showPod,
	"GET /v2/pods/*::versions":     (*Marathon).podVersions,
	"DELETE /v2/pods/*::instances": (*Marathon).killPodInstance,
	"GET /v2/deployments":          (*Marathon).listDeployments,
	"DELETE /v2/deployments/*":     (*Marathon).deleteDeployment,
	"GET /v2/queue":                (*Marathon).showQueue,
	"GET /v2/groups":               (*Marathon).showGroups,
}

// route finds the pattern of a path, and the parts of the path that match its stars.
func route(path string) (pattern, id, last string) {
	if rest, below := strings.CutPrefix(path, "/v2/pods/"); below {
		id, rest, more := strings.Cut(rest, "::")
		if word, last, _ := strings.Cut(rest, "/"); more {
			return "/v2/pods/*::" + word, id, last
		}
		return "/v2/pods/*", id, ""
	}
	for _, root := range []string{"/v2/apps", "/v2/deployments"} {
		rest, below := strings.CutPrefix(path, root+"/")
		parts := strings.FieldsFunc(rest, func(r rune) bool { return r == '/' })
		n := len(parts)
		if !below || n == 0 {
			continue
		}
		words := []string{"restart", "versions", "tasks"}
		switch {
		case n > 2 && slices.Contains(words[1:3], parts[n-2]):
			return root + "/*/" + parts[n-2] + "/*", strings.Join(parts[:n-2], "/"), parts[n-1]
		case n > 1 && slices.Contains(words, parts[n-1]):
			return root + "/*/" + parts[n-1], strings.Join(parts[:n-1], "/"), ""
		}
		return root + "/*", strings.Join(parts, "/"), ""
	}
	return strings.TrimSuffix(path, "/"), "", ""
}

// api answers as the leader.
func (m *Marathon) api(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	pattern, id, last := route(r.URL.Path)
	switch pattern {
	case "/ping":
		w.Header().Set("Content-Type", "text/plain")
		_, _ = io.WriteString(w, "pong") // the reader may be gone
		return
	case "/v2/events":
		if !strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
			w.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		m.stream(w, r)
		return
	}
	handle := routes[r.Method+" "+pattern]
	var out *reply
	var err error = say(500, "URI not found")
	req := &request{Request: r, id: absolute(id), last: last, query: r.URL.Query()}
	if handle != nil {
		if err = req.read(); err == nil {
			m.mu.Lock()
			out, err = handle(m, req)
			m.mu.Unlock()
		}
	}
	m.send(w, out, err)
}

func (m *Marathon) send(w http.ResponseWriter, out *reply, err error) {
	if err != nil {
		no := &refusal{status: 500, Message: err.Error()}
		errors.As(err, &no)
		w.WriteHeader(no.status)
		_, _ = w.Write(endpoint.Encode(no)) // the reader may be gone
		return
	}
	if out.deployment != "" {
		w.Header().Set("Marathon-Deployment-Id", out.deployment)
	}
	if out.body == nil {
		w.Header().Del("Content-Type")
	}
	w.WriteHeader(out.status)
	if out.body != nil {
		_, _ = w.Write(endpoint.Encode(out.body)) // as above
	}
}

// read takes the body of calls that have one.
func (r *request) read() error {
	if r.Method != http.MethodPost && r.Method != http.MethodPut || strings.HasSuffix(r.URL.Path, "/restart") {
		return nil
	}
	if kind := r.Header.Get("Content-Type"); kind != "" {
		if base, _, _ := mime.ParseMediaType(kind); base != "application/json" {
			return say(415, "Unsupported Media Type")
		}
	}
	data, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, &r.body); err != nil {
		return &refusal{status: 400, Message: "Invalid JSON", Details: err.Error()}
	}
	return nil
}

// described is the body as an object that must have an id.
func described(body any) (object, error) {
	o, ok := body.(object)
	text := string(endpoint.Encode(body))
	if !ok {
		return nil, invalid("Invalid JSON", []problem{{"/id", []string{text + " is not an object"}}})
	}
	if _, ok := o["id"]; !ok {
		return nil, invalid("Invalid JSON", []problem{{"/id", []string{"'id' is undefined on object: " + text}}})
	}
	return o, nil
}

func text(o object, name string) string { s, _ := o[name].(string); return s }

func (m *Marathon) whoLeads(*request) (*reply, error) {
	return ok(info.Object{{Name: "leader", Value: m.address}})
}

func (m *Marathon) abdicate(*request) (*reply, error) {
	time.AfterFunc(300*time.Millisecond, func() { m.exit(103, "Leadership abdicated") }) // the answer goes out first
	return ok(info.Object{{Name: "message", Value: "Leadership abdicated"}, {Name: "details", Value: []any{}}})
}

// plugins lists what plugin_conf names. No plugin is run.
func (m *Marathon) plugins(*request) (*reply, error) {
	list := []any{}
	if conf := m.flags.text("plugin_conf"); conf != "" {
		text, err := os.ReadFile(conf)
		if err != nil {
			return nil, err
		}
		named := member(decoded(string(text)), "plugins")
		for _, id := range slices.Sorted(maps.Keys(named)) {
			list = append(list, object{"id": id, "plugin": member(named, id)["plugin"], "implementation": member(named, id)["implementation"]})
		}
	}
	return ok(info.Object{{Name: "plugins", Value: list}})
}

func (m *Marathon) info(*request) (*reply, error) {
	var framework, master any
	if m.frameworkID != "" {
		framework = m.frameworkID
	}
	if url := m.flags.text("mesos_leader_ui_url"); url != "" {
		master = url
	} else if m.session != nil {
		master = strings.TrimSuffix(m.session.url, wire.Scheduler)
	}
	enforce := map[bool]string{true: "Top", false: "Off"}[m.enforces()]
	return ok(object{"name": "marathon", "version": m.build.Version, "leader": m.address, "frameworkId": framework,
		"marathon_config": object{"mesos_leader_ui_url": master, "new_group_enforce_role": enforce}})
}
