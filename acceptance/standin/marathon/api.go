package marathon

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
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
)

// request is a call of the API, taken apart.
type request struct {
	*http.Request
	id, last string // /v2/apps/<id>/tasks/<last>
	query    url.Values
	body     any
}

func (r *request) force() bool   { return r.query.Get("force") == "true" }
func (r *request) partial() bool { return r.query.Get("partialUpdate") != "false" }

// embeds reports whether the answer shall hold more.
func (r *request) embeds(what string) bool { return slices.Contains(r.query["embed"], what) }

// reply is a successful answer.
type reply struct {
	status     int
	location   string // of what was made
	deployment string
	body       any // nil for none
}

func ok(body any) (*reply, error) { return &reply{status: http.StatusOK, body: body}, nil }

// deployed is the answer to changes.
func deployed(id, version string) (*reply, error) {
	return &reply{status: http.StatusOK, deployment: id, body: info.Object{{Name: "deploymentId", Value: id}, {Name: "version", Value: version}}}, nil
}

type handler func(*Marathon, *request) (*reply, error)

// routes are by method and path; * is an id, which may hold slashes.
var routes = map[string]handler{
	"GET /v2/info":                 (*Marathon).info,
	"GET /v2/leader":               (*Marathon).whoLeads,
	"DELETE /v2/leader":            (*Marathon).abdicate,
	"GET /v2/plugins":              (*Marathon).plugins,
	"GET /metrics":                 (*Marathon).metrics,
	"GET /v2/apps":                 (*Marathon).listApps,
	"POST /v2/apps":                (*Marathon).createApp,
	"PUT /v2/apps":                 (*Marathon).changeApps,
	"PATCH /v2/apps":               (*Marathon).changeApps,
	"GET /v2/apps/*":               (*Marathon).showApp,
	"PUT /v2/apps/*":               (*Marathon).changeApp,
	"PATCH /v2/apps/*":             (*Marathon).changeApp,
	"DELETE /v2/apps/*":            (*Marathon).deleteApp,
	"POST /v2/apps/*/restart":      (*Marathon).restartApp,
	"GET /v2/apps/*/versions":      (*Marathon).listVersions,
	"GET /v2/apps/*/versions/*":    (*Marathon).showVersion,
	"GET /v2/apps/*/tasks":         (*Marathon).appTasks,
	"DELETE /v2/apps/*/tasks":      (*Marathon).killAppTasks,
	"DELETE /v2/apps/*/tasks/*":    (*Marathon).killAppTasks,
	"PUT /v2/pods/*":               (*Marathon).changePod,
	"DELETE /v2/pods/*":            (*Marathon).deletePod,
	"GET /v2/pods/*::status":       (*Marathon).showPod,
	"GET /v2/pods/*::versions":     (*Marathon).podVersions,
	"DELETE /v2/pods/*::instances": (*Marathon).killPodInstance,
	"GET /v2/tasks":                (*Marathon).allTasks,
	"POST /v2/tasks/delete":        (*Marathon).killTasks,
	"GET /v2/deployments":          (*Marathon).listDeployments,
	"DELETE /v2/deployments/*":     (*Marathon).deleteDeployment,
	"GET /v2/queue":                func(m *Marathon, r *request) (*reply, error) { return ok(m.queued(r.embeds("lastUnusedOffers"))) },
	"DELETE /v2/queue/*/delay":     (*Marathon).resetDelay,
	"GET /v2/groups":               (*Marathon).showGroup,
	"GET /v2/groups/*":             (*Marathon).showGroup,
	"POST /v2/groups":              (*Marathon).createGroup,
	"PUT /v2/groups":               (*Marathon).changeGroup,
	"PUT /v2/groups/*":             (*Marathon).changeGroup,
	"DELETE /v2/groups":            (*Marathon).deleteGroup,
	"DELETE /v2/groups/*":          (*Marathon).deleteGroup,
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
	for _, root := range []string{"/v2/apps", "/v2/groups", "/v2/queue", "/v2/deployments"} {
		rest, below := strings.CutPrefix(path, root+"/")
		parts := strings.FieldsFunc(rest, func(r rune) bool { return r == '/' })
		n := len(parts)
		if !below || n == 0 {
			continue
		}
		words := []string{"restart", "versions", "tasks", "delay"}
		switch {
		case n > 2 && slices.Contains(words[1:3], parts[n-2]):
			return root + "/*/" + parts[n-2] + "/*", strings.Join(parts[:n-2], "/"), parts[n-1]
		case n > 1 && slices.Contains(words, parts[n-1]):
			return root + "/*/" + parts[n-1], strings.Join(parts[:n-1], "/"), ""
		}
		return root + "/*", strings.Join(parts, "/"), ""
	}
	if path != "/" {
		path = strings.TrimSuffix(path, "/")
	}
	return path, "", ""
}

// api answers as the leader.
func (m *Marathon) api(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	for k, v := range map[string]string{"X-Marathon-Leader": m.url(), "X-Frame-Options": "DENY", "X-XSS-Protection": "1; mode=block",
		"Cache-Control": "no-cache, no-store, must-revalidate", "Pragma": "no-cache", "Expires": "0", "Content-Type": "application/json", "Vary": "Accept-Encoding, User-Agent"} {
		h[k] = []string{v}
	}
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	pattern, id, last := route(r.URL.Path)
	switch pattern {
	case "/ping":
		h["Content-Type"], h["Vary"] = []string{"text/plain"}, []string{"Accept", "Accept-Encoding, User-Agent"}
		_, _ = io.WriteString(w, "pong") // the reader may be gone
		return
	case "/metrics/prometheus":
		h["Content-Type"] = []string{"text/plain"}
		m.mu.Lock()
		defer m.mu.Unlock()
		fmt.Fprintf(w, "# TYPE marathon_apps_active_gauge gauge\nmarathon_apps_active_gauge %d\n\n", len(m.state.apps))
		return
	case "/":
		h.Del("Content-Type")
		h.Set("Location", m.url()+"/ui/")
		w.WriteHeader(http.StatusFound)
		return
	case "/v2/events":
		if !strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
			w.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		m.stream(w, r)
		return
	}
	if strings.HasSuffix(pattern, "/tasks") && r.Header.Get("Accept") == "text/plain" {
		m.tasksText(w, id)
		return
	}
	handle := routes[method+" "+pattern]
	var out *reply
	var err error = say(500, "URI not found")
	req := &request{Request: r, id: absolute("", id), last: last, query: r.URL.Query()}
	if handle != nil {
		if err = req.read(); err == nil {
			m.mu.Lock()
			out, err = handle(m, req)
			m.mu.Unlock()
		}
	} else if slices.ContainsFunc([]string{"GET", "POST", "PUT", "DELETE"}, func(other string) bool { return routes[other+" "+pattern] != nil }) {
		err = say(405, "Method Not Allowed")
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
	if out.location != "" {
		w.Header().Set("Location", m.url()+out.location)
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
	if r.Method != http.MethodPost && r.Method != http.MethodPut && r.Method != http.MethodPatch || strings.HasSuffix(r.URL.Path, "/restart") {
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
	if len(bytes.TrimSpace(data)) == 0 {
		return &refusal{status: 400, Message: "Please specify data in JSON format", Details: "No content to map due to end-of-input\n at [Source: (byte[])\"\"; line: 1, column: 0]"}
	}
	if err := json.Unmarshal(data, &r.body); err != nil {
		why := err.Error()
		if why == "unexpected end of JSON input" {
			why = "Unexpected end-of-input within/between Object entries"
		}
		return &refusal{status: 400, Message: "Invalid JSON", Details: why}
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
	time.AfterFunc(300*time.Millisecond, func() { m.exit(0, "Leadership abdicated") }) // the answer goes out first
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

func (m *Marathon) metrics(*request) (*reply, error) {
	return ok(info.Object{{Name: "version", Value: "4.0.0"}, {Name: "counters", Value: object{}},
		{Name: "gauges", Value: object{"marathon.apps.active.gauge": object{"value": len(m.state.apps)}}},
		{Name: "histograms", Value: object{}}, {Name: "meters", Value: object{}}, {Name: "timers", Value: object{}}})
}

// shown are the flags in /v2/info that have another name there.
var shown = map[string]string{"features": "enable_features", "launch_token": "launch_tokens", "leader_proxy_connection_timeout_ms": "leader_proxy_connection_timeout",
	"leader_proxy_read_timeout_ms": "leader_proxy_read_timeout"}

// configured is a part of /v2/info.
func (m *Marathon) configured(names string) info.Object {
	var out info.Object
	for _, n := range strings.Fields(names) {
		name := n
		if f := shown[n]; f != "" {
			name = f
		}
		f := m.flags.rows[name]
		var v any = m.flags.text(name)
		switch {
		case n == "features":
			v = strings.FieldsFunc(m.flags.text(name), func(r rune) bool { return r == ',' })
		case n == "new_group_enforce_role":
			v = strings.ToUpper(m.flags.text(name)[:1]) + m.flags.text(name)[1:]
		case n == "mesos_leader_ui_url" && v == "" && m.session != nil:
			v = m.session.url[:strings.Index(m.session.url, "/standin")+1]
		case strings.HasPrefix(f.kind, "switch"):
			v = m.flags.on(name)
		case strings.HasPrefix(n, "mesos_heartbeat"): // no flag
			v = map[string]int{"mesos_heartbeat_failure_threshold": 5, "mesos_heartbeat_interval": 15000}[n]
		case v == "":
			v = nil
		case f.kind == "int":
			v = m.flags.number(name)
		}
		out = append(out, info.Field{Name: n, Value: v})
	}
	return out
}

func (m *Marathon) info(*request) (*reply, error) {
	var framework any
	if m.frameworkID != "" {
		framework = m.frameworkID
	}
	return ok(info.Object{{Name: "name", Value: "marathon"}, {Name: "version", Value: m.build.Version}, {Name: "buildref", Value: "stand-in"},
		{Name: "elected", Value: true}, {Name: "leader", Value: m.address}, {Name: "frameworkId", Value: framework},
		{Name: "marathon_config", Value: m.configured(`access_control_allow_origin checkpoint decline_offer_duration default_network_name env_vars_prefix
			executor failover_timeout features framework_name ha hostname launch_token launch_token_refresh_interval leader_proxy_connection_timeout_ms
			leader_proxy_read_timeout_ms local_port_max local_port_min master max_instances_per_offer mesos_bridge_name mesos_heartbeat_failure_threshold
			mesos_heartbeat_interval mesos_leader_ui_url mesos_role mesos_user new_group_enforce_role min_revive_offers_interval offer_matching_timeout
			on_elected_prepare_timeout reconciliation_initial_delay reconciliation_interval scale_apps_initial_delay scale_apps_interval store_cache
			task_launch_confirm_timeout task_launch_timeout task_lost_expunge_initial_delay task_lost_expunge_interval task_reservation_timeout webui_url
			maintenance_mode`)},
		{Name: "zookeeper_config", Value: m.configured(`zk zk_compression zk_compression_threshold zk_connection_timeout zk_max_node_size zk_max_versions
			zk_session_timeout zk_timeout`)},
		{Name: "http_config", Value: m.configured("http_port https_port")}})
}
