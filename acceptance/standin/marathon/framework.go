package marathon

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
)

// session is one subscription with a master. The real Marathon uses libprocess for it. Instead,
// the stand-in master accepts the v1 API at a separate path, which requires credentials where
// --authenticate_frameworks is set.
type session struct {
	url, id string
	secret  string // the real one reads it once for each registration
	client  *http.Client
	roles   []string
	calls   chan []byte
	stop    context.CancelFunc
}

// event is scheduler::Event.
type event struct {
	Type       string `json:"type"`
	Subscribed struct {
		Framework info.ID `json:"framework_id"`
	} `json:"subscribed"`
	Offers struct {
		Offers []offer `json:"offers"`
	} `json:"offers"`
	Update struct {
		Status task.Status `json:"status"`
	} `json:"update"`
	Error struct {
		Message string `json:"message"`
	} `json:"error"`
}

// masters sends the address of the leading master, each time that it changes.
func (m *Marathon) masters() <-chan string {
	out := make(chan string, 1)
	address := m.flags.text("master")
	if !strings.HasPrefix(address, "zk://") {
		out <- strings.TrimPrefix(strings.TrimPrefix(address, "http://"), "https://")
		return out
	}
	u, err := zkgroup.Parse(address)
	if err != nil {
		m.exit(1, "%s", err)
	}
	go func() {
		m.exit(1, "%s", zkgroup.FollowLeader(u, m.sessionTimeout(), m.logInfo, func(address string) {
			if address == "" {
				return
			}
			select {
			case <-out: // drop the old address if nobody has read it
			default:
			}
			out <- address
		}))
	}()
	return out
}

// register registers with the leading master, again and again.
func (m *Marathon) register() {
	masters := m.masters()
	master := <-masters
	scheme, client := m.tls.Client()
	for {
		ctx, stop := context.WithCancel(context.Background())
		over := make(chan error, 1)
		go func() {
			over <- m.subscribe(ctx, &session{url: scheme + "://" + master + "/" + wire.Scheduler, client: client, calls: make(chan []byte, 1<<16), stop: stop})
		}()
		select {
		case err := <-over:
			m.log("WARN", "Disconnected from the master %s: %v", master, err)
			select {
			case master = <-masters:
			case <-time.After(500 * time.Millisecond):
			}
		case master = <-masters:
			stop()
			<-over
		}
		stop()
	}
}

func (m *Marathon) subscribe(ctx context.Context, s *session) error {
	s.secret = m.secret()
	m.mu.Lock()
	s.roles = m.roles()
	f := task.Framework{User: m.flags.text("mesos_user"), Name: m.flags.text("framework_name"), FailoverTimeout: info.Number(m.flags.number("failover_timeout")),
		Checkpoint: m.flags.on("checkpoint"), Roles: s.roles, Hostname: m.flags.text("hostname"), Principal: m.flags.text("mesos_authentication_principal"),
		WebUIURL: m.flags.text("webui_url"), Capabilities: []task.Capability{{Type: "MULTI_ROLE"}, {Type: "PARTITION_AWARE"}, {Type: "RESERVATION_REFINEMENT"}}}
	m.announcing(&f)
	body := info.Object{{Name: "type", Value: "SUBSCRIBE"}}
	if m.frameworkID != "" {
		f.ID = &info.ID{Value: m.frameworkID}
		body = append(body, info.Field{Name: "framework_id", Value: f.ID})
	}
	m.mu.Unlock()
	if f.WebUIURL == "" {
		f.WebUIURL = "http://" + m.address
	}
	resp, err := m.post(ctx, s, endpoint.Encode(append(body, info.Field{Name: "subscribe", Value: info.Object{{Name: "framework_info", Value: f}, {Name: "force", Value: true}}})))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusUnauthorized {
		m.log("WARN", "Error: %s", m.refusal())
		m.exit(106, "shutting down with exit code 106")
	}
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body) // only shown
		return fmt.Errorf("%s: %s", resp.Status, text)
	}
	s.id = resp.Header.Get("Mesos-Stream-Id")
	go func() { // calls keep their order
		for {
			select {
			case c := <-s.calls:
				resp, err := m.post(ctx, s, c)
				if err == nil {
					resp.Body.Close()
				}
				if err != nil || resp.StatusCode != http.StatusAccepted {
					s.stop() // what was lost shows in the reconciliation after the next subscription
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	in := bufio.NewReader(resp.Body)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return err
		}
		size, err := strconv.Atoi(strings.TrimSpace(line))
		if err != nil {
			return err
		}
		record := make([]byte, size)
		if _, err := io.ReadFull(in, record); err != nil {
			return err
		}
		var e event
		if err := json.Unmarshal(record, &e); err != nil {
			return err
		}
		m.mu.Lock()
		m.event(s, &e)
		m.mu.Unlock()
	}
}

func (m *Marathon) post(ctx context.Context, s *session, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json"}}
	if s.id != "" {
		req.Header.Set("Mesos-Stream-Id", s.id)
	}
	if m.flags.on("mesos_authentication") {
		req.SetBasicAuth(m.flags.text("mesos_authentication_principal"), s.secret)
	}
	return s.client.Do(req)
}

func (m *Marathon) secret() string {
	path := m.flags.text("mesos_authentication_secret_file")
	if path == "" {
		return m.flags.text("mesos_authentication_secret")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		m.exit(107, "java.io.FileNotFoundException: %s", err)
	}
	return string(text)
}

// refusal is what libmesos reports when a master requires another credential.
func (m *Marathon) refusal() string {
	if m.flags.on("mesos_authentication") {
		return "Master refused authentication"
	}
	return "Framework at scheduler@" + m.address + " is not authenticated"
}

// call sends a call on the current subscription. Without one, the call is lost, and the
// reconciliation after the next subscription makes up for it.
func (m *Marathon) call(kind string, value any) {
	if m.session == nil {
		return
	}
	o := info.Object{{Name: "type", Value: kind}, {Name: "framework_id", Value: info.ID{Value: m.frameworkID}}}
	if value != nil {
		o = append(o, info.Field{Name: strings.ToLower(kind), Value: value})
	}
	m.session.calls <- endpoint.Encode(o)
}

func (m *Marathon) event(s *session, e *event) {
	switch e.Type {
	case "SUBSCRIBED":
		m.session = s
		if m.frameworkID == "" {
			m.frameworkID = e.Subscribed.Framework.Value
			m.storeText("state/framework-id", m.frameworkID)
		}
		m.log("INFO", "Registered as %s with the master", m.frameworkID)
		m.reconcile()
		m.advance()
	case "OFFERS":
		m.offers(e.Offers.Offers)
	case "UPDATE":
		st := e.Update.Status
		if len(st.UUID) > 0 && st.Agent != nil {
			m.call("ACKNOWLEDGE", info.Object{{Name: "agent_id", Value: st.Agent}, {Name: "task_id", Value: st.Task}, {Name: "uuid", Value: st.UUID}})
		}
		m.update(st)
	case "ERROR":
		m.log("WARN", "Error: %s", e.Error.Message)
		switch {
		case strings.Contains(e.Error.Message, "has been removed"):
			m.exit(110, "shutting down with exit code 110")
		case !strings.Contains(e.Error.Message, "failed over"): // that is its own next subscription; see revive
			m.exit(106, "shutting down with exit code 106")
		}
	}
}

// roles are the own one and those of the apps.
func (m *Marathon) roles() []string {
	out := []string{m.flags.text("mesos_role")}
	for _, a := range m.state.apps {
		if !slices.Contains(out, a.Role) {
			out = append(out, a.Role)
		}
	}
	for _, i := range m.instances {
		if !slices.Contains(out, i.Spec.Role) {
			out = append(out, i.Spec.Role)
		}
	}
	return out
}

// revive asks for offers when there is something to start. A new role needs another
// subscription.
func (m *Marathon) revive() {
	if m.session == nil {
		return
	}
	if have := m.session.roles; slices.ContainsFunc(m.roles(), func(r string) bool { return !slices.Contains(have, r) }) {
		m.session.stop()
		m.session = nil
		return
	}
	wanting := m.wanting(false)
	for _, i := range wanting {
		m.waitingFor(i.App)
	}
	if len(wanting) > 0 {
		m.call("REVIVE", nil)
	}
}

// reconcile asks for the state of all tasks. An empty list asks for those that only the master
// knows, which update then kills (MarathonSchedulerActor.scala, reconcileTasks).
func (m *Marathon) reconcile() {
	list := []any{}
	for _, i := range m.instances {
		if i.active() {
			list = append(list, info.Object{{Name: "task_id", Value: info.ID{Value: i.task()}}, {Name: "agent_id", Value: info.ID{Value: i.Agent}}})
			if i.Gone {
				m.kill(i)
			}
		}
	}
	if len(list) > 0 {
		m.call("RECONCILE", info.Object{{Name: "tasks", Value: list}})
	}
	m.call("RECONCILE", info.Object{{Name: "tasks", Value: []any{}}})
}

func (m *Marathon) kill(i *instance) {
	o := info.Object{{Name: "task_id", Value: info.ID{Value: i.task()}}, {Name: "agent_id", Value: info.ID{Value: i.Agent}}}
	policy := task.KillPolicy{DestroyVolumes: i.Gone && m.state.app(i.App) == nil}
	if s := i.Spec.KillGrace; s > 0 {
		policy.GracePeriod = &task.Span{Nanoseconds: int64(s) * int64(time.Second)}
	}
	m.call("KILL", append(o, info.Field{Name: "kill_policy", Value: policy}))
}
