package marathon

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

func itoa(i int) string { return strconv.Itoa(i) }

// instance is one place of an app, in which one task after the other runs.
type instance struct {
	ID         string            `json:"id"`
	App        string            `json:"app"`
	Version    string            `json:"version"` // of the app that its tasks are made from
	Spec       *App              `json:"spec"`    // that app, which may be gone
	Attempt    int               `json:"attempt"` // counts tasks
	State      string            `json:"state"`   // of the newest task; "" before the first one
	Gone       bool              `json:"gone"`    // it is being ended and has no next task
	Ran        bool              `json:"ran"`     // a task of it has been running
	Ready      bool              `json:"ready"`   // its readiness check has succeeded
	Agent      string            `json:"agent"`
	Host       string            `json:"host"`
	IP         string            `json:"ip"`
	Attributes map[string]string `json:"attributes"`
	Ports      []int             `json:"ports"`
	StagedAt   string            `json:"stagedAt"`
	StartedAt  string            `json:"startedAt"`
	health     *health
	chosen     bool // by the request that is scaling its app down
	// stale is the last result of a check by Mesos of the previous task, which had staleVersion.
	stale        *result
	staleVersion string
}

func (i *instance) task() string { return i.ID + "._app." + itoa(i.Attempt) }

// active reports whether a task of it may run.
func (i *instance) active() bool { return i.State != "" && !task.Terminal(i.State) }

// of lists the instances of an app, staying those that are not being ended.
func (m *Marathon) of(app string) (out []*instance) {
	for _, i := range m.instances {
		if i.App == app {
			out = append(out, i)
		}
	}
	return out
}

func (m *Marathon) staying(app string) []*instance {
	return slices.DeleteFunc(m.of(app), func(i *instance) bool { return i.Gone })
}

// schedule adds an instance, which waits for an offer.
func (m *Marathon) schedule(a *App) {
	id := uuid.NewV7()
	i := &instance{ID: strings.ReplaceAll(a.ID[1:], "/", "_") + ".instance-" + id.String(), App: a.ID, Version: a.Version, Spec: a}
	if at := slices.IndexFunc(m.stopped, func(old *instance) bool { return old.App == a.ID }); at >= 0 {
		i.ID, i.Attempt = m.stopped[at].ID, m.stopped[at].Attempt
		i.stale, i.staleVersion = m.stopped[at].stale, m.stopped[at].staleVersion
		m.stopped = slices.Delete(m.stopped, at, at+1)
	}
	m.instances = append(m.instances, i)
	m.changed(i, "Scheduled")
}

// changed writes an instance down and tells the event stream.
func (m *Marathon) changed(i *instance, condition string) {
	m.store("state/instance/"+i.ID, i)
	null := func(s string) any {
		if s == "" {
			return nil
		}
		return s
	}
	m.emit("instance_changed_event", info.Object{{Name: "instanceId", Value: i.ID}, {Name: "condition", Value: condition}, {Name: "runSpecId", Value: i.App},
		{Name: "agentId", Value: null(i.Agent)}, {Name: "host", Value: null(i.Host)}, {Name: "runSpecVersion", Value: i.Version}})
}

// end kills the task of an instance, which doesn't get another one.
func (m *Marathon) end(i *instance) {
	if !i.active() {
		m.remove(i)
		return
	}
	if !i.Gone {
		i.Gone = true
		m.store("state/instance/"+i.ID, i)
		m.kill(i)
	}
}

func (m *Marathon) remove(i *instance) {
	i.unwatch()
	if a := m.state.app(i.App); a != nil && a.resident() {
		m.stopped = append(m.stopped, i)
	}
	m.instances = slices.DeleteFunc(m.instances, func(o *instance) bool { return o == i })
	m.store("state/instance/"+i.ID, nil)
}

// conditions are the states of tasks as instances have them.
func condition(state string) string {
	words := strings.Split(strings.ToLower(strings.TrimPrefix(state, "TASK_")), "_")
	for i, w := range words {
		words[i] = strings.ToUpper(w[:1]) + w[1:]
	}
	return strings.Join(words, "")
}

// update handles a new status of a task.
func (m *Marathon) update(s task.Status) {
	at := slices.IndexFunc(m.instances, func(i *instance) bool { return i.task() == s.Task.Value })
	if at < 0 {
		if !task.Terminal(s.State) && s.State != task.Unreachable && s.State != task.Unknown {
			// No instance has this task. The volumes of an unknown instance go too (OfferMatcherReconciler.scala).
			owns := func(i *instance) bool { return strings.HasPrefix(s.Task.Value, i.ID) }
			policy := task.KillPolicy{DestroyVolumes: !slices.ContainsFunc(m.instances, owns)}
			m.call("KILL", info.Object{{Name: "task_id", Value: s.Task}, {Name: "kill_policy", Value: policy}})
		}
		return
	}
	i := m.instances[at]
	if task.Terminal(i.State) || s.State == i.State && s.Reason == "REASON_RECONCILIATION" ||
		s.Reason == task.HealthUpdated {
		return
	}
	if s.State == task.Unknown {
		s.State = task.Lost
	}
	app := i.Spec
	i.State = s.State
	if s.Container != nil && len(s.Container.Networks) > 0 && len(s.Container.Networks[0].Addresses) > 0 {
		i.IP = s.Container.Networks[0].Addresses[0].IP
	}
	m.emit("status_update_event", info.Object{{Name: "slaveId", Value: i.Agent}, {Name: "taskId", Value: i.task()}, {Name: "taskStatus", Value: i.State},
		{Name: "message", Value: s.Message}, {Name: "appId", Value: i.App}, {Name: "host", Value: i.Host}, {Name: "ipAddresses", Value: i.addresses()},
		{Name: "ports", Value: i.Ports}, {Name: "version", Value: i.Version}})
	if i.State == task.Running {
		i.Ran, i.StartedAt = true, cmp.Or(i.StartedAt, stamp(time.Now()))
	}
	m.changed(i, condition(i.State))
	if m.guest != nil {
		if task.Terminal(i.State) {
			m.remove(i)
		}
		m.guest.Update(i.App, i.task(), i.State)
		return
	}
	switch {
	case i.State == task.Running:
		m.watch(i, app)
	case i.State == task.Unreachable:
		if u, ok := app.Unreachable.(Unreachable); ok {
			time.AfterFunc(time.Duration(u.Inactive)*time.Second, func() { m.giveUp(i) })
		}
	case task.Terminal(i.State):
		if at := slices.IndexFunc(app.HealthChecks, byMesos); at >= 0 && len(i.results()) > 0 {
			i.stale, i.staleVersion = i.results()[at], app.Version
		}
		i.unwatch()
		if i.Gone {
			m.remove(i)
			break
		}
		if i.State != task.Killed && i.State != task.Finished {
			m.failed(i, s.Message)
		}
		if i.State != task.Killed {
			m.delay(app)
		}
	}
	m.advance()
}

// giveUp replaces an instance whose agent stays unreachable. If its task comes back, Marathon
// kills it as an unknown one.
func (m *Marathon) giveUp(i *instance) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i.State != task.Unreachable || !slices.Contains(m.instances, i) {
		return
	}
	m.remove(i)
	if a := m.state.app(i.App); a != nil && !i.Gone {
		m.schedule(a)
	}
	m.advance()
}

// failure is "lastTaskFailure" of an app.
type failure struct {
	App       string `json:"appId"`
	Host      string `json:"host"`
	Message   string `json:"message"`
	State     string `json:"state"`
	Task      string `json:"taskId"`
	Timestamp string `json:"timestamp"`
	Version   string `json:"version"`
	Agent     string `json:"slaveId"`
}

func (m *Marathon) failed(i *instance, message string) {
	m.failures[i.App] = &failure{i.App, i.Host, message, i.State, i.task(), stamp(time.Now()), i.Version, i.Agent}
}

// backoff is how long an app waits before the next task.
type backoff struct {
	failures int
	until    time.Time
}

func (m *Marathon) delay(a *App) {
	b := m.delays[a.ID]
	if b == nil {
		b = &backoff{}
		m.delays[a.ID] = b
	}
	seconds, _ := a.BackoffSeconds.Float64() // checked
	wait := min(seconds*math.Pow(float64(a.BackoffFactor), float64(b.failures)), float64(a.MaxLaunchDelaySeconds))
	b.failures++
	b.until = time.Now().Add(time.Duration(wait * float64(time.Second)))
	time.AfterFunc(time.Until(b.until), func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.revive()
	})
}

func (i *instance) addresses() any {
	if i.IP == "" {
		return []any{}
	}
	return []any{info.Object{{Name: "ipAddress", Value: i.IP}, {Name: "protocol", Value: "IPv4"}}}
}

// taskView is a task in the answers.
type taskView struct {
	App       string    `json:"appId"`
	Health    []*result `json:"healthCheckResults"`
	Host      string    `json:"host"`
	ID        string    `json:"id"`
	Addresses any       `json:"ipAddresses"`
	Ports     []int     `json:"ports"`
	Agent     string    `json:"slaveId"`
	State     string    `json:"state"`
	StagedAt  string    `json:"stagedAt,omitempty"`
	StartedAt string    `json:"startedAt,omitempty"`
	Version   string    `json:"version,omitempty"`
	Role      string    `json:"role"`
	Volumes   []object  `json:"localVolumes,omitempty"`
}

// view is a task in a list of its app.
func (m *Marathon) view(i *instance) taskView {
	v := taskView{App: i.App, Health: i.shown(), Host: i.Host, ID: i.task(), Addresses: i.addresses(),
		Ports: []int{}, Agent: i.Agent, State: i.State, Role: i.Spec.Role, Volumes: i.localVolumes()}
	if i.active() {
		v.Ports, v.StagedAt, v.StartedAt, v.Version = append(v.Ports, i.Ports...), i.StagedAt, i.StartedAt, i.Version
	}
	return v
}

// tasks lists those of an app that were launched.
func (m *Marathon) tasks(app string) []taskView {
	out := []taskView{}
	for _, i := range m.of(app) {
		if i.State != "" {
			out = append(out, m.view(i))
		}
	}
	return out
}
