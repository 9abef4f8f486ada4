package master

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
	"uuid"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// heartbeats are sent this often (Mesos docs/scheduler-http-api.md).
const heartbeats = 15 * time.Second

// call is scheduler::Call.
type call struct {
	Type      string   `json:"type"`
	Framework *info.ID `json:"framework_id"`
	Subscribe *struct {
		Framework task.Framework `json:"framework_info"`
	} `json:"subscribe"`
	Accept  *answer `json:"accept"`
	Decline *answer `json:"decline"`
	Kill    *struct {
		Task   info.ID          `json:"task_id"`
		Agent  *info.ID         `json:"agent_id"`
		Policy *task.KillPolicy `json:"kill_policy"`
	} `json:"kill"`
	Acknowledge *struct {
		Agent info.ID `json:"agent_id"`
		Task  info.ID `json:"task_id"`
		UUID  []byte  `json:"uuid"`
	} `json:"acknowledge"`
	Reconcile *struct {
		Tasks []struct {
			Task  info.ID  `json:"task_id"`
			Agent *info.ID `json:"agent_id"`
		} `json:"tasks"`
	} `json:"reconcile"`
}

// defaultRefusal is how long refused resources aren't offered again, unless a filter says so.
const defaultRefusal = 5 * time.Second

// answer is to offers.
type answer struct {
	Offers     []info.ID `json:"offer_ids"`
	Operations []struct {
		Type   string `json:"type"`
		Launch struct {
			Tasks []task.Info `json:"task_infos"`
		} `json:"launch"`
	} `json:"operations"`
	Filters *struct {
		Refuse *float64 `json:"refuse_seconds"`
	} `json:"filters"`
}

// refuse returns for how long refused resources aren't offered again.
func (a *answer) refuse() time.Duration {
	if a.Filters == nil || a.Filters.Refuse == nil {
		return defaultRefusal
	}
	return time.Duration(*a.Filters.Refuse * float64(time.Second))
}

// stream is the connection to one scheduler.
type stream struct {
	id string
	endpoint.Outbox
}

// send queues a record: its length in a line of its own, and then the event.
func (s *stream) send(event any) {
	text := endpoint.Encode(event)
	s.Send(fmt.Appendf(nil, "%d\n%s", len(text), text))
}

// fail ends the stream with an error.
func (s *stream) fail(text string) {
	s.send(event("ERROR", info.Object{{Name: "message", Value: text}}))
	s.Close()
}

// event is scheduler::Event; a nil value leaves the second member out.
func event(kind string, value any) info.Object {
	o := info.Object{{Name: "type", Value: kind}}
	if value != nil {
		o = append(o, info.Field{Name: strings.ToLower(kind), Value: value})
	}
	return o
}

// invalid says what is wrong with a call (Mesos src/master/validation.cpp).
func (c *call) invalid(principal string) string {
	if c.Type == "" {
		return "Expecting 'type' to be present"
	}
	if c.Type == "SUBSCRIBE" {
		if c.Subscribe == nil {
			return "Expecting 'subscribe' to be present"
		}
		f := c.Subscribe.Framework
		if id(f.ID) != id(c.Framework) {
			return "'framework_id' differs from 'subscribe.framework_info.id'"
		}
		if principal != "" && f.Principal != "" && principal != f.Principal {
			return "Authenticated principal '" + principal + "' does not match principal '" + f.Principal + "' set in `FrameworkInfo`"
		}
		return ""
	}
	if c.Framework == nil {
		return "Expecting 'framework_id' to be present"
	}
	for kind, there := range map[string]bool{
		"ACCEPT": c.Accept != nil, "DECLINE": c.Decline != nil, "KILL": c.Kill != nil,
		"ACKNOWLEDGE": c.Acknowledge != nil, "RECONCILE": c.Reconcile != nil,
	} {
		if kind == c.Type && !there {
			return "Expecting '" + strings.ToLower(kind) + "' to be present"
		}
	}
	if c.Acknowledge != nil && len(c.Acknowledge.UUID) != 16 {
		return "Invalid UUID"
	}
	return ""
}

func id(i *info.ID) string {
	if i == nil {
		return ""
	}
	return i.Value
}

// scheduler is the API of schedulers. The flag says whether it asks for a credential.
func (m *Master) scheduler(realm, flag string) endpoint.Route {
	answer := func(w http.ResponseWriter, r *http.Request) {
		principal := ""
		if m.flags.Bool(flag) {
			principal, _, _ = r.BasicAuth()
		}
		m.schedulerCall(w, r, principal)
	}
	return endpoint.Route{Realm: realm, Handle: m.leaderOnly(m.afterRecovery(answer))}
}

func (m *Master) schedulerCall(w http.ResponseWriter, r *http.Request, principal string) {
	body, ok := endpoint.Posted(w, r)
	if !ok {
		return
	}
	var c call
	if err := json.Unmarshal(body, &c); err != nil {
		done(w, says("Failed to convert JSON into Call protobuf: %s", err))
		return
	}
	if why := c.invalid(principal); why != "" {
		done(w, says("Failed to validate scheduler::Call: %s", why))
		return
	}
	streamID := r.Header.Get("Mesos-Stream-Id")
	if c.Type == "SUBSCRIBE" {
		if streamID != "" {
			endpoint.Text(w, http.StatusBadRequest, "Subscribe calls should not include the 'Mesos-Stream-Id' header")
			return
		}
		if c.Subscribe.Framework.Principal == "" {
			c.Subscribe.Framework.Principal = principal
		}
		s := &stream{id: uuid.New().String()}
		m.subscribe(s, c.Subscribe.Framework)
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Mesos-Stream-Id", s.id)
		go func() {
			for endpoint.Sleep(r.Context(), heartbeats) {
				s.send(event("HEARTBEAT", nil))
			}
		}()
		s.Serve(w, r)
		m.unsubscribed(s)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.sched.frameworks[c.Framework.Value]
	switch {
	case f == nil:
		endpoint.Text(w, http.StatusBadRequest, "Framework cannot be found")
	case principal != "" && principal != f.info.Principal:
		endpoint.Text(w, http.StatusBadRequest, "Authenticated principal '%s' does not match principal '%s' set in `FrameworkInfo`", principal, f.info.Principal)
	case f.stream == nil:
		endpoint.Text(w, http.StatusForbidden, "Framework is not subscribed")
	case streamID == "":
		endpoint.Text(w, http.StatusBadRequest, "All non-subscribe calls should include the 'Mesos-Stream-Id' header")
	case streamID != f.stream.id:
		endpoint.Text(w, http.StatusBadRequest, "The stream ID '%s' included in this request didn't match the stream ID currently associated with framework ID %s", streamID, c.Framework.Value)
	default:
		w.WriteHeader(m.do(f, c))
	}
}

// do carries out a call of a subscribed framework; the caller holds mu.
func (m *Master) do(f *framework, c call) int {
	switch c.Type {
	case "TEARDOWN":
		m.removeFramework(f)
	case "ACCEPT":
		m.accept(f, c.Accept)
	case "DECLINE":
		m.decline(f, c.Decline)
	case "ACCEPT_INVERSE_OFFERS", "DECLINE_INVERSE_OFFERS": // only advice
	case "REVIVE":
		f.refused = nil
		m.allocateSoon()
	case "KILL":
		m.kill(f, c.Kill.Task.Value, id(c.Kill.Agent), c.Kill.Policy)
	case "ACKNOWLEDGE":
		m.acknowledge(f, c.Acknowledge.Agent.Value, c.Acknowledge.Task.Value, c.Acknowledge.UUID)
	case "RECONCILE":
		m.reconcile(f, c)
	default:
		return http.StatusNotImplemented
	}
	return http.StatusAccepted
}
