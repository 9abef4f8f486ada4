package message

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// ID wraps an identifier.
type ID struct {
	Value string `json:"value"`
}

// Framework is what a framework says of itself when it registers (FrameworkInfo).
type Framework struct {
	User            string       `json:"user"`
	Name            string       `json:"name"`
	ID              ID           `json:"id,omitzero"`
	FailoverTimeout float64      `json:"failover_timeout"`
	Checkpoint      bool         `json:"checkpoint"`
	Role            string       `json:"role,omitempty"`
	Roles           []string     `json:"roles,omitempty"`
	Principal       string       `json:"principal,omitempty"`
	Capabilities    []Capability `json:"capabilities,omitempty"`
}

// Capability wraps a name.
type Capability struct {
	Type string `json:"type"`
}

// Agents is the answer of masters to GET /slaves.
type Agents struct {
	Slaves []Agent
	// Recovered are known from the registry, and haven't registered with this leader yet.
	Recovered []struct{ ID string } `json:"recovered_slaves"`
}

// Agent is an agent that has registered with the leading master.
type Agent struct {
	ID, PID, Hostname, Version string
	// Active is false for an agent that is deactivated, or that has lost its connection.
	Active bool
	// Deactivated: somebody drains the agent. It is still registered.
	Deactivated bool
	// Registered and Reregistered are seconds since 1970, on the leader's clock.
	Registered   float64 `json:"registered_time"`
	Reregistered float64 `json:"reregistered_time"`
	Capabilities []string
	Drain        struct{ State string } `json:"drain_info"`
	Resources    Scalars                // all that it has
	Used         Scalars                `json:"used_resources"`
	Offered      Scalars                `json:"offered_resources"`
	Reserved     map[string][]Resource  `json:"reserved_resources_full"` // by role
	InUse        []Resource             `json:"used_resources_full"`
}

// OfferedPorts is the part of Agents that says where their tasks can listen.
type OfferedPorts struct {
	Slaves []struct {
		ID, Hostname string
		Resources    struct{ Ports string } // such as [31000-32000]
	}
}

// Scalars are the amounts of the resources that Mesos itself knows.
type Scalars struct{ CPUs, GPUs, Mem, Disk float64 }

// Of returns the amount of a resource by its name.
func (s Scalars) Of(name string) float64 {
	return map[string]float64{"cpus": s.CPUs, "gpus": s.GPUs, "mem": s.Mem, "disk": s.Disk}[name]
}

// Taken returns how much of a resource tasks use, or other roles than these have reserved.
func (a Agent) Taken(name string, roles []string) float64 {
	ofOthers := func(list []Resource) (sum float64) {
		for _, r := range list {
			if role := r.reservedFor(); r.Name == name && role != "" && !slices.Contains(roles, role) {
				sum += r.Amount().Scalar
			}
		}
		return sum
	}
	reserved := ofOthers(slices.Concat(slices.Collect(maps.Values(a.Reserved))...))
	return a.Used.Of(name) + max(0, reserved-ofOthers(a.InUse))
}

// Address is where the agent listens: ip:port.
func (a Agent) Address() string {
	_, at, _ := strings.Cut(a.PID, "@")
	return at
}

// VolumeDisks returns the disks of its persistent volumes outside work_dir, in no order.
func (a Agent) VolumeDisks() (disks []Source) {
	for _, resources := range a.Reserved {
		for _, r := range resources {
			if r.Volume() != "" && r.Disk.Source != nil {
				disks = append(disks, *r.Disk.Source)
			}
		}
	}
	return disks
}

// Frameworks is the answer of masters and agents to GET_FRAMEWORKS.
type Frameworks struct {
	Get *struct {
		Frameworks []Registered
		Completed  []Registered `json:"completed_frameworks"`
	} `json:"get_frameworks"`
}

// Registered is a framework that has registered.
type Registered struct {
	Framework `json:"framework_info"`
	Connected bool // otherwise the masters wait for it; agents don't tell
}

// Tasks is the answer of agents and masters to GET_TASKS.
type Tasks struct {
	Get *struct {
		Tasks      []Task // of masters only
		Pending    []Task `json:"pending_tasks"`
		Queued     []Task `json:"queued_tasks"`
		Launched   []Task `json:"launched_tasks"`
		Terminated []Task `json:"terminated_tasks"`
		Completed  []Task `json:"completed_tasks"`
	} `json:"get_tasks"`
}

// State is the answer of agents to GET /state.
type State struct {
	Frameworks []executors
	Completed  []executors `json:"completed_frameworks"`
}

type executors struct {
	Executors []executor
	Completed []executor `json:"completed_executors"`
}

type executor struct {
	ID, Directory string
	Tasks         []groupTask
	Completed     []groupTask `json:"completed_tasks"`
}

type groupTask struct {
	ID       string
	Statuses []struct {
		Container struct {
			ID ID `json:"container_id"`
		} `json:"container_status"`
	}
}

// Sandbox returns the directory and the container of a task that runs without an executor of its
// own or in a group of tasks; "" if the agent doesn't know it. The ids of such tasks are never used
// twice.
func (s State) Sandbox(task string) (directory, container string) {
	for _, f := range slices.Concat(s.Frameworks, s.Completed) {
		for _, e := range slices.Concat(f.Executors, f.Completed) {
			if e.ID == task {
				return e.Directory, path.Base(e.Directory)
			}
			for _, t := range slices.Concat(e.Tasks, e.Completed) {
				if n := len(t.Statuses); t.ID == task && n > 0 {
					return e.Directory + "/tasks/" + task, t.Statuses[n-1].Container.ID.Value
				}
			}
		}
	}
	return "", ""
}

// Task is a task on an agent.
type Task struct {
	ID        ID `json:"task_id"`
	Framework ID `json:"framework_id"`
	Agent     ID `json:"agent_id"`
	Executor  ID `json:"executor_id"` // only in pods, and with an executor of the framework
	State     string
	Statuses  []TaskStatus
	Resources []Resource
	Container Container
}

// TaskStatus is the last update of a task in one state.
type TaskStatus struct {
	Reason, Message string
	Healthy         *bool
	Timestamp       float64 // seconds since 1970
}

// Unhealthy is the Failure of a task that its health check has killed.
const Unhealthy = "it failed its health check"

// Failure returns a task's own message if it has failed, or Unhealthy; "" for any other state.
func Failure(state string, statuses []TaskStatus) string {
	var last TaskStatus
	if n := len(statuses); n > 0 {
		last = statuses[n-1]
	}
	switch {
	case state == "TASK_FAILED":
		return strings.TrimSuffix(cmp.Or(last.Message, last.Reason, state), ".")
	case state == "TASK_KILLED" && last.Healthy != nil && !*last.Healthy:
		return Unhealthy
	}
	return ""
}
