// Package task holds what schedulers, masters and agents tell each other about
// frameworks and tasks, in the JSON of the v1 protocol.
// Masters and agents keep the same record.
//
// It belongs to the stand-in core, a test double of Apache Mesos. It does no I/O
// and knows neither masters nor agents. Start reading at Task and Info.
package task

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// States of a task.
const (
	Staging        = "TASK_STAGING"
	Starting       = "TASK_STARTING"
	Running        = "TASK_RUNNING"
	Killing        = "TASK_KILLING"
	Finished       = "TASK_FINISHED"
	Failed         = "TASK_FAILED"
	Killed         = "TASK_KILLED"
	Error          = "TASK_ERROR"
	Lost           = "TASK_LOST"
	Dropped        = "TASK_DROPPED"
	Unreachable    = "TASK_UNREACHABLE"
	Gone           = "TASK_GONE"
	GoneByOperator = "TASK_GONE_BY_OPERATOR"
	Unknown        = "TASK_UNKNOWN"
)

// Sources of an update.
const (
	FromMaster   = "SOURCE_MASTER"
	FromAgent    = "SOURCE_AGENT"
	FromExecutor = "SOURCE_EXECUTOR"
)

// Terminal reports whether a task in this state has ended.
func Terminal(state string) bool {
	return slices.Contains([]string{Finished, Failed, Killed, Error, Lost, Dropped, Gone, GoneByOperator}, state)
}

// Metric is the name under which tasks in a state are counted.
func Metric(state string) string {
	return "tasks_" + strings.ToLower(strings.TrimPrefix(state, "TASK_"))
}

// Framework is FrameworkInfo. What the doubles do not read is kept as it came.
type Framework struct {
	User            string          `json:"user"`
	Name            string          `json:"name"`
	ID              *info.ID        `json:"id,omitempty"`
	FailoverTimeout info.Number     `json:"failover_timeout"`
	Checkpoint      bool            `json:"checkpoint"`
	Role            string          `json:"role,omitempty"`
	Hostname        string          `json:"hostname,omitempty"`
	Principal       string          `json:"principal,omitempty"`
	WebUIURL        string          `json:"webui_url,omitempty"`
	Capabilities    []Capability    `json:"capabilities,omitempty"`
	Labels          json.RawMessage `json:"labels,omitempty"`
	Roles           []string        `json:"roles,omitempty"`
}

// Capability wraps a name.
type Capability struct {
	Type string `json:"type"`
}

// Can reports whether the framework says that it has a capability.
func (f Framework) Can(name string) bool { return slices.Contains(f.Capabilities, Capability{name}) }

// InRoles are the roles of the framework: those of its list when it can have
// several, else the one, which is * by default.
func (f Framework) InRoles() []string {
	if f.Can("MULTI_ROLE") {
		return f.Roles
	}
	if f.Role == "" {
		return []string{"*"}
	}
	return []string{f.Role}
}

// Info is TaskInfo.
type Info struct {
	Name       string       `json:"name"`
	ID         info.ID      `json:"task_id"`
	Agent      info.ID      `json:"agent_id"`
	Resources  []Resource   `json:"resources"`
	Command    *Command     `json:"command,omitempty"`
	Container  *Container   `json:"container,omitempty"`
	KillPolicy *KillPolicy  `json:"kill_policy,omitempty"`
	Check      *HealthCheck `json:"health_check,omitempty"`
	// Volumes stands in for the operation CREATE. Each is ROLE/ID, by its path in the sandbox.
	Volumes map[string]string `json:"standin_volumes,omitempty"`
}

// User is whom a task runs as: its own user, or that of its framework.
func (i Info) User(f Framework) string {
	if i.Command == nil {
		return f.User
	}
	return cmp.Or(i.Command.User, f.User)
}

// HealthCheck is one that the executor runs. Times are in seconds.
type HealthCheck struct {
	Type     string   `json:"type"`
	Delay    float64  `json:"delay_seconds"`
	Interval float64  `json:"interval_seconds"`
	Timeout  float64  `json:"timeout_seconds"`
	Grace    float64  `json:"grace_period_seconds"`
	Command  *Command `json:"command,omitempty"`
	HTTP     *Target  `json:"http,omitempty"`
	TCP      *Target  `json:"tcp,omitempty"`
}

// Target is what a health check connects to.
type Target struct {
	Scheme string `json:"scheme,omitempty"`
	Port   int    `json:"port"`
	Path   string `json:"path,omitempty"`
}

// HealthUpdated is the reason of a status that only reports the result of a health check.
const HealthUpdated = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"

// Command is CommandInfo. Shell is true where it is not said.
type Command struct {
	Shell       *bool    `json:"shell,omitempty"`
	Value       string   `json:"value,omitempty"`
	Arguments   []string `json:"arguments,omitempty"`
	User        string   `json:"user,omitempty"`
	URIs        []URI    `json:"uris,omitempty"`
	Environment *struct {
		Variables []struct {
			Name  string `json:"name"`
			Value string `json:"value"`
		} `json:"variables"`
	} `json:"environment,omitempty"`
}

// URI is a file that a task needs in its sandbox.
type URI struct {
	Value      string `json:"value"`
	Executable bool   `json:"executable,omitempty"`
	Extract    bool   `json:"extract,omitempty"`
	OutputFile string `json:"output_file,omitempty"`
}

// Container is ContainerInfo as far as the doubles look at it.
type Container struct {
	Type   string          `json:"type"`
	Docker json.RawMessage `json:"docker,omitempty"`
	Mesos  *struct {
		Image *struct {
			Type   string          `json:"type"`
			Docker json.RawMessage `json:"docker,omitempty"`
		} `json:"image,omitempty"`
	} `json:"mesos,omitempty"`
	Volumes      json.RawMessage `json:"volumes,omitempty"`
	NetworkInfos json.RawMessage `json:"network_infos,omitempty"`
}

// Span is DurationInfo.
type Span struct {
	Nanoseconds int64 `json:"nanoseconds"`
}

// KillPolicy says how long a task may take to end.
type KillPolicy struct {
	// DestroyVolumes stands in for the operation DESTROY that follows the end of the task.
	DestroyVolumes bool `json:"standin_destroy_volumes,omitempty"`

	GracePeriod *Span `json:"grace_period,omitempty"`
}

// Grace is the time that a policy gives; 3 s where there is none (Mesos
// src/launcher/executor.cpp).
func (p *KillPolicy) Grace() time.Duration {
	if p == nil || p.GracePeriod == nil {
		return 3 * time.Second
	}
	return time.Duration(p.GracePeriod.Nanoseconds)
}

// Status is TaskStatus.
type Status struct {
	Task      info.ID          `json:"task_id"`
	State     string           `json:"state"`
	Message   string           `json:"message,omitempty"`
	Source    string           `json:"source,omitempty"`
	Reason    string           `json:"reason,omitempty"`
	Agent     *info.ID         `json:"agent_id,omitempty"`
	Executor  *info.ID         `json:"executor_id,omitempty"`
	Timestamp info.Number      `json:"timestamp"`
	UUID      []byte           `json:"uuid,omitempty"` // without one there is nothing to acknowledge
	Container *ContainerStatus `json:"container_status,omitempty"`
	Healthy   *bool            `json:"healthy,omitempty"`
}

// ContainerStatus says where a task runs.
type ContainerStatus struct {
	Container info.ID         `json:"container_id"`
	Networks  []NetworkStatus `json:"network_infos,omitempty"`
	PID       int             `json:"executor_pid,omitempty"`
}

// NetworkStatus lists addresses.
type NetworkStatus struct {
	Addresses []NetworkAddress `json:"ip_addresses"`
}

// NetworkAddress is one of them.
type NetworkAddress struct {
	Protocol string `json:"protocol"`
	IP       string `json:"ip_address"`
}

// Now is the time of a status.
func Now() info.Number { return info.Number(float64(time.Now().UnixMicro()) / 1e6) }

// Task is the record of a task, in the order of GET_TASKS.
type Task struct {
	Name      string       `json:"name"`
	ID        info.ID      `json:"task_id"`
	Framework info.ID      `json:"framework_id"`
	Agent     info.ID      `json:"agent_id"`
	State     string       `json:"state"`
	Resources []Resource   `json:"resources,omitempty"`
	Statuses  []Status     `json:"statuses,omitempty"`
	Container *Container   `json:"container,omitempty"`
	Check     *HealthCheck `json:"health_check,omitempty"`
	User      string       `json:"user,omitempty"`
	// The newest status that the scheduler was sent.
	StatusState string `json:"status_update_state,omitempty"`
	StatusUUID  []byte `json:"status_update_uuid,omitempty"`
}

// New is the record of a task that was just asked for.
func New(framework string, i Info) *Task {
	return &Task{User: i.User(Framework{}), Name: i.Name, ID: i.ID, Framework: info.ID{Value: framework}, Agent: i.Agent, State: Staging, Resources: i.Resources,
		Container: i.Container, Check: i.Check}
}

// Add writes a status into the record, in place of the last one if that has the same state. A task
// that has ended keeps its state.
func (t *Task) Add(s Status) {
	if n := len(t.Statuses); n > 0 && t.Statuses[n-1].State == s.State {
		t.Statuses = slices.Clone(t.Statuses[:n-1]) // copies of the task share the list
	}
	t.Statuses = append(t.Statuses, s)
	if !Terminal(t.State) {
		t.State = s.State
	}
}
