package endpoint

import (
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Call is one v1 operator call. Body is the whole request.
type Call func(w http.ResponseWriter, body json.RawMessage)

// V1 answers /api/v1. daemon is "master" or "agent"; calls are those of the
// built version.
func V1(daemon string, calls map[string]Call) http.HandlerFunc {
	return V1As(daemon, calls, func(_ *http.Request, _ string, c Call) Call { return c })
}

// V1As is V1 for calls that depend on the caller: as returns the call to carry out for a
// request.
func V1As(daemon string, calls map[string]Call, as func(r *http.Request, name string, c Call) Call) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, ok := Posted(w, r)
		if !ok {
			return
		}
		var head struct {
			Type string `json:"type"`
		}
		call := Call(nil)
		if json.Unmarshal(body, &head) == nil {
			call = calls[head.Type]
		}
		if call == nil {
			Text(w, http.StatusBadRequest, "Failed to validate %s::Call: Expecting 'type' to be present", daemon)
			return
		}
		as(r, head.Type, call)(w, body)
	}
}

// Posted returns the JSON that a request to an API brings, or refuses it and returns false.
func Posted(w http.ResponseWriter, r *http.Request) ([]byte, bool) {
	body, err := io.ReadAll(r.Body)
	if err == nil {
		_, err = (release.Flag{Type: release.PathOrJSON}).Read(string(body)) // has the daemons' texts
	}
	ct, accept := r.Header.Get("Content-Type"), r.Header.Get("Accept")
	switch kind, _, _ := mime.ParseMediaType(ct); {
	case !Method(w, r, http.MethodPost):
	case ct == "":
		Text(w, http.StatusBadRequest, "Expecting 'Content-Type' to be present")
	case kind != "application/json":
		Text(w, http.StatusUnsupportedMediaType,
			"Expecting 'Content-Type' of application/json or application/x-protobuf")
	case err != nil:
		Text(w, http.StatusBadRequest, "Failed to parse body into JSON: %s", err)
	case accept != "" && !strings.Contains(accept, "/*") && !strings.Contains(accept, "application/json"):
		Text(w, http.StatusNotAcceptable, "Expecting 'Accept' to allow 'application/x-protobuf' or 'application/json'")
	default:
		return body, true
	}
	return nil, false
}

// Reply answers a call: {"type":T,"<t>":value}.
func Reply(w http.ResponseWriter, name string, value any) {
	JSON(w, info.Object{{Name: "type", Value: name}, {Name: strings.ToLower(name), Value: value}})
}

// Static is a call whose answer never changes.
func Static(name string, value any) Call {
	return func(w http.ResponseWriter, _ json.RawMessage) { Reply(w, name, value) }
}

// Argument reads the object that a call of a master carries, such as drain_agent, into a Go
// value, or answers 400 and returns false.
func Argument(w http.ResponseWriter, name string, body json.RawMessage, into any) bool {
	var call map[string]json.RawMessage
	if json.Unmarshal(body, &call) != nil || call[name] == nil {
		Text(w, http.StatusBadRequest, "Failed to validate master::Call: Expecting '%s' to be present", name)
		return false
	}
	err := json.Unmarshal(call[name], into)
	if err != nil {
		Text(w, http.StatusBadRequest, "Failed to convert JSON into Call protobuf: %s", err)
	}
	return err == nil
}
