// Package endpoint answers HTTP as libprocess and the daemons on top of it do:
// paths with and without the process prefix, the wording of refusals, basic
// authentication by realm, and the rules of /api/v1.
//
// It belongs to the stand-in core, a test double of Apache Mesos, and knows
// neither masters nor agents. Start reading at Server and V1.
package endpoint

import (
	"bytes"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Route is one endpoint.
type Route struct {
	Methods []string // none means any, as most endpoints of Mesos
	Realm   string   // "readonly", "readwrite" or "" for no authentication
	Handle  http.HandlerFunc
}

// Server routes requests of one daemon.
type Server struct {
	Process string           // "master" or "slave(1)"
	Daemon  string           // "master" or "agent", for realms
	Own     map[string]Route // answered at /path and /<process>/path; path/* is all below it
	Global  map[string]Route // answered at /path only
	Private map[string]Route // only for other doubles
	// Realms has the secrets by principal, for each realm that requires them.
	Realms map[string]map[string]string
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	route, ok := s.find(strings.TrimPrefix(r.URL.Path, "/"))
	if !ok {
		Text(w, http.StatusNotFound, "404 Not Found.")
		return
	}
	if secrets := s.Realms[route.Realm]; secrets != nil && !allowed(r, secrets) {
		w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Basic realm="mesos-%s-%s"`, s.Daemon, route.Realm))
		Text(w, http.StatusUnauthorized, "401 Unauthorized.")
		return
	}
	if !Method(w, r, route.Methods...) {
		return
	}
	route.Handle(w, r)
}

func (s *Server) find(path string) (Route, bool) {
	path = strings.TrimSuffix(path, "/")
	if r, ok := s.Private[path]; ok {
		return r, true
	}
	if r, ok := s.Global[path]; ok {
		return r, true
	}
	own := strings.TrimPrefix(path, s.Process+"/")
	if r, ok := s.Own[own]; ok {
		return r, true
	}
	for name, r := range s.Own {
		if below, ok := strings.CutSuffix(name, "*"); ok && strings.HasPrefix(own, below) {
			return r, true
		}
	}
	return Route{}, false
}

func allowed(r *http.Request, secrets map[string]string) bool {
	user, pass, ok := r.BasicAuth()
	want, known := secrets[user]
	return ok && known && subtle.ConstantTimeCompare([]byte(pass), []byte(want)) == 1
}

// Method answers 405 and returns false unless the method is one of the allowed;
// none allowed means any.
func Method(w http.ResponseWriter, r *http.Request, allowed ...string) bool {
	if len(allowed) == 0 || slices.Contains(allowed, r.Method) {
		return true
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	Text(w, http.StatusMethodNotAllowed, "405 Method Not Allowed. Expecting one of { '%s' }, but received '%s'.", strings.Join(allowed, "', '"), r.Method)
	return false
}

// Text answers with a status and a line without a newline.
func Text(w http.ResponseWriter, status int, format string, args ...any) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprintf(w, format, args...)
}

// Encode is JSON as the daemons write it: no escaped angle brackets, no newline.
func Encode(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic("endpoint: " + err.Error()) // values are our own
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// JSON answers 200 with v.
func JSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(Encode(v)) // the reader may be gone
}

// View is an endpoint of the realm readonly that answers with JSON.
func View(v func() any) Route {
	return Route{Realm: "readonly", Handle: func(w http.ResponseWriter, _ *http.Request) { JSON(w, v()) }}
}

// Empty answers 200 without a body.
func Empty(w http.ResponseWriter, _ *http.Request) {}

// Redirect answers 307 with a Location that has no scheme.
func Redirect(w http.ResponseWriter, location string) {
	w.Header().Set("Location", location)
	w.WriteHeader(http.StatusTemporaryRedirect)
}
