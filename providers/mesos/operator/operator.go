// Package operator sends questions and changes to masters through their operator API (Mesos
// docs/operator-http-api.md, and the endpoints beside it). It handles transport only, and knows
// nothing of the content. It must not import other packages of providers/mesos. Start reading at
// Masters.
package operator

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Types of content that calls carry.
const (
	JSON = "application/json"
	Form = "application/x-www-form-urlencoded"
)

// Masters are the masters of one cluster. The leading one answers.
type Masters struct {
	API     steps.API
	Timeout time.Duration // for a leader to be there
}

// Ask is a question. The leader of a large cluster may take seconds to answer it.
func (m Masters) Ask(path string) steps.Ask {
	return steps.Ask{API: m.API, Path: path, Timeout: 10 * time.Second}
}

// Request is a request that changes something.
func (m Masters) Request(method, path, contentType, body string) steps.Ask {
	q := m.Ask(path)
	q.Method, q.ContentType, q.Body = method, contentType, body
	q.IfForbidden = "The masters' access rules deny it: clusterform validate prints the acl blocks that are missing"
	return q
}

// Call sends a request unless done holds for the answers to watch, and waits until it does.
func (m Masters) Call(what string, watch []plan.Query, done steps.Condition, build steps.Builder) steps.Call {
	return steps.Call{What: what, Watch: watch, Next: steps.Ensure(done, build), Timeout: m.Timeout,
		Hint: "Masters accept changes only after they have elected a leader and it has read its registry."}
}

// AgentCall is a call of the operator API about one agent, such as DRAIN_AGENT.
func (m Masters) AgentCall(name, id string) steps.Ask {
	agent := map[string]any{"agent_id": map[string]string{"value": id}}
	q := m.Request("POST", "/api/v1", JSON, Compact(map[string]any{"type": name, strings.ToLower(name): agent}))
	action := strings.Replace(strings.ToLower(name), "agent", "agents", 1)
	q.IfForbidden = fmt.Sprintf("Allow %s for the operator: add acl %q to the mesos block", name, action)
	return q
}

// Read is steps.Ask.Decode with the masters' reasons: why says what is wrong with the answer. asked is false when the
// question was never put.
func Read[T any](f plan.Facts, q steps.Ask, into *T) (why string, asked bool) {
	var err error
	*into, err = q.Decode[T](f)
	switch e, answered := errors.AsType[steps.StatusError](err); {
	case err == nil:
		return "", true
	case !answered:
		return err.Error(), !errors.Is(err, steps.ErrNotAsked)
	case e.Status == http.StatusUnauthorized && q.API.Authorization.IsSet():
		return "the masters reject the operator's secret: neither the declared one nor the one on the hosts is in force (401)", true
	case e.Status == http.StatusUnauthorized:
		return "the masters require authentication: set the credential that clusterform uses, authentication { operator = \"…\" }", true
	case e.Status == http.StatusForbidden:
		return "access control of the masters forbids reading it: " + e.Body, true
	default:
		return fmt.Sprintf("%v: %s", e, cmp.Or(e.Body, http.StatusText(e.Status))), true
	}
}

// Unknown reports that the masters' version doesn't have the requested path.
func Unknown(f plan.Facts, q steps.Ask) bool {
	a, _ := q.In(f)
	return a.Error == "" && a.Status == http.StatusNotFound
}

// Compact is JSON without blanks.
func Compact(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("operator: %v", err))
	}
	return string(b)
}

// Get is a question to the v1 API (Mesos 1.1), such as GET_TASKS. Older masters answer with an error.
func (m Masters) Get(name string) steps.Ask {
	return m.Request("POST", "/api/v1", JSON, `{"type":"`+name+`"}`)
}

// API returns the operator API of masters, without their addresses and credentials. A leader that was
// just elected and still reads its registry shows an empty schedule, no agents, weights or quotas (GET,
// status 200), and would replace its schedule by one made from that. Until it is ready its v1 calls
// return 503; masters before 1.0 have no v1 calls, and give no sign.
func API() steps.API {
	return steps.API{Redirect: "/redirect", Leads: steps.Metric{Path: MetricsPath, Name: "master/elected"},
		Ready: steps.Readiness{Path: "/api/v1", Body: `{"type":"GET_HEALTH"}`}}
}

// Indented is JSON for files that people read.
func Indented(v any) string {
	out, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic("mesos: " + err.Error())
	}
	return string(out) + "\n"
}
