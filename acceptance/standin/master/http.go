package master

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
)

// routes are the endpoints of the master process. What only the leader answers
// goes through leader.
func (m *Master) routes() map[string]endpoint.Route {
	view := func(f func(*http.Request) any) endpoint.Route {
		return endpoint.Route{Realm: "readonly", Handle: m.leaderOnly(func(w http.ResponseWriter, r *http.Request) {
			endpoint.JSON(w, f(r))
		})}
	}
	routes := map[string]endpoint.Route{
		"health":        {Handle: endpoint.Empty},
		"flags":         m.guarded("/flags", endpoint.View(m.flagsView)),
		"redirect":      {Handle: m.redirect},
		"state":         view(m.stateView),
		"state-summary": view(m.summaryView),
		"slaves":        view(m.slavesView),
		"frameworks":    view(m.frameworksView),
		"weights":       m.setting(m.weights, http.MethodPut, m.updateWeights),
		"api/v1":        {Realm: "readwrite", Handle: m.leaderOnly(m.v1)},
	}
	maps.Copy(routes, m.operators())
	maps.Copy(routes, m.maintenance())
	routes["api/v1/scheduler"] = m.scheduler("scheduler", "authenticate_http_frameworks")
	if !m.build.AtLeast("1.0.0") {
		delete(routes, "weights")
		delete(routes, "api/v1")
	}
	return routes
}

// leaderOnly answers on the leading master only: others redirect (1.0.0 and later).
func (m *Master) leaderOnly(h http.HandlerFunc) http.HandlerFunc {
	if !m.build.AtLeast("1.0.0") {
		return h
	}
	return func(w http.ResponseWriter, r *http.Request) {
		m.mu.Lock()
		leader, leading := m.leader, m.leading()
		m.mu.Unlock()
		switch {
		case leading:
			h(w, r)
		case leader == nil:
			endpoint.Text(w, http.StatusServiceUnavailable, "No leader elected")
		default:
			path := "/master/" + strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/"), "master/")
			if q := r.URL.RawQuery; q != "" && m.build.AtLeast("1.1.0") {
				path += "?" + q
			}
			endpoint.Redirect(w, fmt.Sprintf("//%s:%d%s", leader.Hostname, leader.Port, path))
		}
	}
}

func (m *Master) redirect(w http.ResponseWriter, _ *http.Request) {
	m.mu.Lock()
	leader := m.leader
	m.mu.Unlock()
	if leader == nil && !m.build.AtLeast("1.0.0") {
		leader = &m.info // it redirects to itself, and answers 503 there
	}
	if leader == nil {
		endpoint.Text(w, http.StatusServiceUnavailable, "No leader elected")
		return
	}
	endpoint.Redirect(w, fmt.Sprintf("//%s:%d", leader.Hostname, leader.Port))
}

// rejection is an error with the status of its answer.
type rejection struct {
	error
	status int
}

func refuse(status int, format string, args ...any) error {
	return rejection{fmt.Errorf(format, args...), status}
}

// says rejects a bad request, in the words of the daemon.
func says(format string, args ...any) error { return refuse(http.StatusBadRequest, format, args...) }

// done answers with an error, or with 200 and no body.
func done(w http.ResponseWriter, err error) {
	if no := (rejection{status: http.StatusBadRequest}); err != nil {
		errors.As(err, &no)
		endpoint.Text(w, no.status, "%s", err)
	}
}

// setting is an endpoint that shows something, and changes it by another method.
func (m *Master) setting(show func(who) any, method string, change func(who, []byte) error) endpoint.Route {
	return endpoint.Route{Realm: "readwrite", Handle: m.leaderOnly(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			endpoint.JSON(w, show(m.caller(r)))
		case endpoint.Method(w, r, http.MethodGet, method):
			body, err := io.ReadAll(r.Body)
			if err == nil {
				err = change(m.caller(r), body)
			}
			done(w, err)
		}
	})}
}

func (m *Master) weights(who) any { return append([]Weight{}, m.registrar.read().Weights...) }

func (m *Master) updateWeights(_ who, body []byte) error {
	var update []Weight
	if json.Unmarshal(body, &update) != nil {
		return says("Failed to parse update weights request JSON '%s': Unexpected JSON type parsed", body)
	}
	const invalid = "Failed to validate update weights request JSON"
	return m.registrar.attempt(func(reg *Registry) error {
		for _, x := range update {
			if strings.ContainsAny(x.Role, " \t\b\n/\\") {
				return says(invalid+": Invalid role '%s': Role component '%[1]s' is invalid "+
					"because it contains backspace or whitespace", x.Role)
			}
			if x.Weight <= 0 {
				return says(invalid+" for role '%s': Invalid weight '%v': Weights must be positive", x.Role, x.Weight)
			}
			reg.Weights = append(slices.DeleteFunc(reg.Weights, func(w Weight) bool { return w.Role == x.Role }), x)
		}
		slices.SortFunc(reg.Weights, func(a, b Weight) int { return strings.Compare(a.Role, b.Role) })
		return nil
	})
}
