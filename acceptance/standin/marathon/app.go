package marathon

import (
	"encoding/json"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// App is an app definition. The members stand in the order of the real answers.
// The tags say what is read, see check.go:
//
//	def   default, as JSON
//	need  the member must be there
//	min, max, enum, pattern
type App struct {
	ID                    string           `json:"id" pattern:"^(/?((([a-z0-9]|[a-z0-9][a-z0-9-]*[a-z0-9])\\.)*([a-z0-9]|[a-z0-9][a-z0-9-]*[a-z0-9])|\\.|\\.\\.))*/?$"`
	AcceptedResourceRoles []string         `json:"acceptedResourceRoles,omitempty"`
	Args                  []string         `json:"args,omitempty"`
	BackoffFactor         info.Number      `json:"backoffFactor" def:"1.15" min:"1"`
	BackoffSeconds        json.Number      `json:"backoffSeconds" def:"1" min:"0"`
	Cmd                   string           `json:"cmd,omitempty"`
	Constraints           [][]string       `json:"constraints,omitempty"`
	Container             *Container       `json:"container,omitempty"`
	CPUs                  info.Number      `json:"cpus" def:"1" min:"0"`
	Dependencies          []string         `json:"dependencies,omitempty"`
	Disk                  info.Number      `json:"disk" def:"0" min:"0"`
	Env                   map[string]any   `json:"env,omitempty"`
	Executor              string           `json:"executor"`
	Fetch                 []Fetch          `json:"fetch,omitempty"`
	HealthChecks          []HealthCheck    `json:"healthChecks,omitempty"`
	Instances             int              `json:"instances" def:"1" min:"0"`
	Labels                Labels           `json:"labels" def:"{}"`
	MaxLaunchDelaySeconds int              `json:"maxLaunchDelaySeconds" def:"300" min:"0"`
	Mem                   info.Number      `json:"mem" def:"128" min:"0"`
	GPUs                  int              `json:"gpus" min:"0"`
	Networks              []Network        `json:"networks"`
	PortDefinitions       []Port           `json:"portDefinitions,omitzero"`
	ReadinessChecks       []Readiness      `json:"readinessChecks,omitempty"`
	Residency             *Residency       `json:"residency,omitempty"`
	ResourceLimits        map[string]any   `json:"resourceLimits,omitempty"`
	RequirePorts          bool             `json:"requirePorts"`
	Secrets               map[string]any   `json:"secrets,omitempty"`
	KillGrace             int              `json:"taskKillGracePeriodSeconds,omitempty" min:"0"`
	UpgradeStrategy       *UpgradeStrategy `json:"upgradeStrategy"`
	User                  string           `json:"user,omitempty"`
	Version               string           `json:"version,omitempty" date:"yes"`
	VersionInfo           *VersionInfo     `json:"versionInfo,omitempty"`
	KillSelection         string           `json:"killSelection" def:"\"YOUNGEST_FIRST\"" enum:"YOUNGEST_FIRST|OLDEST_FIRST"`
	Unreachable           any              `json:"unreachableStrategy"` // Unreachable or "disabled"
	TTY                   bool             `json:"tty,omitempty"`
	Role                  string           `json:"role"`
	// Pod is the definition of a pod without its version and scale, nil for an app; see pods.go.
	Pod map[string]any `json:"pod,omitempty"`
}

// Labels are texts by name.
type Labels map[string]string

// VersionInfo says when an app was scaled and changed.
type VersionInfo struct {
	LastScalingAt      string `json:"lastScalingAt"`
	LastConfigChangeAt string `json:"lastConfigChangeAt"`
}

// Container says in what a task runs.
type Container struct {
	Type         string    `json:"type" def:"\"DOCKER\"" enum:"DOCKER|MESOS"`
	Docker       *Docker   `json:"docker,omitempty"`
	Volumes      []Volume  `json:"volumes" def:"[]"`
	PortMappings []Mapping `json:"portMappings,omitzero"`
}

// Docker names an image.
type Docker struct {
	ForcePullImage bool           `json:"forcePullImage"`
	Image          string         `json:"image" need:"yes"`
	Parameters     []Parameter    `json:"parameters" def:"[]"`
	Privileged     bool           `json:"privileged"`
	PullConfig     map[string]any `json:"pullConfig,omitempty"`
}

// Parameter is one of docker run.
type Parameter struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Volume is one of three kinds, or a secret as a file.
type Volume struct {
	ContainerPath string      `json:"containerPath"`
	HostPath      string      `json:"hostPath,omitempty"`
	Persistent    *Persistent `json:"persistent,omitempty"`
	External      *External   `json:"external,omitempty"`
	Mode          string      `json:"mode,omitempty" enum:"RW|RO"`
	Secret        string      `json:"secret,omitempty"`
}

// Persistent describes a volume that survives its task.
type Persistent struct {
	Type        string     `json:"type" def:"\"root\"" enum:"root|path|mount"`
	Size        int        `json:"size" min:"0"`
	MaxSize     int        `json:"maxSize,omitempty"`
	Constraints [][]string `json:"constraints" def:"[]"`
}

// External describes a volume of a driver.
type External struct {
	Name     string `json:"name"`
	Provider string `json:"provider"`
	Options  Labels `json:"options,omitempty"`
	Shared   bool   `json:"shared"`
}

// Mapping leads to a port of a container.
type Mapping struct {
	ContainerPort int      `json:"containerPort" min:"0" max:"65535"`
	HostPort      *int     `json:"hostPort,omitempty" min:"0" max:"65535"`
	Labels        Labels   `json:"labels" def:"{}"`
	Name          string   `json:"name,omitempty"`
	NetworkNames  []string `json:"networkNames,omitempty"`
	Protocol      string   `json:"protocol" def:"\"tcp\"" enum:"tcp|udp|udp,tcp"`
	ServicePort   int      `json:"servicePort" min:"0" max:"65535"`
}

// Port is a port of a host.
type Port struct {
	Port     int    `json:"port" min:"0" max:"65535"`
	Labels   Labels `json:"labels,omitempty"`
	Name     string `json:"name,omitempty"`
	Protocol string `json:"protocol" def:"\"tcp\"" enum:"tcp|udp|udp,tcp"`
}

// Network is one that a task joins.
type Network struct {
	Name   string `json:"name,omitempty"`
	Mode   string `json:"mode" def:"\"container\"" enum:"container|container/bridge|host"`
	Labels Labels `json:"labels,omitempty"`
}

// Fetch is a file for the sandbox.
type Fetch struct {
	URI        string `json:"uri" need:"yes"`
	Extract    bool   `json:"extract" def:"true"`
	Executable bool   `json:"executable"`
	Cache      bool   `json:"cache"`
	DestPath   string `json:"destPath,omitempty"`
}

// HealthCheck is made by Marathon (HTTP, HTTPS, TCP) or by Mesos (the others).
type HealthCheck struct {
	Command     *Command `json:"command,omitempty"`
	Grace       int      `json:"gracePeriodSeconds" def:"300" min:"0"`
	Ignore1xx   *bool    `json:"ignoreHttp1xx,omitempty"`
	Interval    int      `json:"intervalSeconds" def:"60" min:"0"`
	MaxFailures int      `json:"maxConsecutiveFailures" def:"3" min:"0"`
	Path        string   `json:"path,omitempty"`
	Port        *int     `json:"port,omitempty" min:"0" max:"65535"`
	PortIndex   *int     `json:"portIndex,omitempty" min:"0"`
	Protocol    string   `json:"protocol" def:"\"HTTP\"" enum:"HTTP|HTTPS|TCP|COMMAND|MESOS_TCP|MESOS_HTTP|MESOS_HTTPS"`
	IPProtocol  string   `json:"ipProtocol" def:"\"IPv4\"" enum:"IPv4|IPv6"`
	Timeout     int      `json:"timeoutSeconds" def:"20" min:"0"`
	Delay       int      `json:"delaySeconds" def:"15" min:"0"`
}

// Command is one for a shell.
type Command struct {
	Value string `json:"value"`
}

// Readiness is a check that ends with its first success.
type Readiness struct {
	Name         string `json:"name" def:"\"readinessCheck\""`
	Protocol     string `json:"protocol" def:"\"HTTP\"" enum:"HTTP|HTTPS"`
	Path         string `json:"path" def:"\"/\""`
	PortName     string `json:"portName" def:"\"http-api\""`
	Interval     int    `json:"intervalSeconds" def:"30"`
	Timeout      int    `json:"timeoutSeconds" def:"10"`
	ReadyCodes   []int  `json:"httpStatusCodesForReady" def:"[200]"`
	KeepResponse bool   `json:"preserveLastResponse"`
}

// Residency belongs to apps with persistent volumes.
type Residency struct {
	Escalation int    `json:"relaunchEscalationTimeoutSeconds" def:"3600"`
	Lost       string `json:"taskLostBehavior" def:"\"WAIT_FOREVER\"" enum:"WAIT_FOREVER|RELAUNCH_AFTER_TIMEOUT"`
}

// UpgradeStrategy bounds a rollout, as parts of the instances.
type UpgradeStrategy struct {
	Over    info.Number `json:"maximumOverCapacity" need:"yes" min:"0" max:"1"`
	Healthy info.Number `json:"minimumHealthCapacity" need:"yes" min:"0" max:"1"`
}

// Unreachable says when a task on an unreachable agent is replaced.
type Unreachable struct {
	Inactive int `json:"inactiveAfterSeconds" min:"0"`
	Expunge  int `json:"expungeAfterSeconds" min:"0"`
}

func (a *App) resident() bool {
	if a.Container != nil {
		for _, v := range a.Container.Volumes {
			if v.Persistent != nil {
				return true
			}
		}
	}
	return false
}

// hostNetwork reports whether tasks use the ports of their host as they are.
func (a *App) hostNetwork() bool { return a.Networks[0].Mode == "host" }

// servicePorts are those under which an app is found.
func (a *App) servicePorts() []int {
	out := []int{}
	for _, p := range a.PortDefinitions {
		out = append(out, p.Port)
	}
	if !a.hostNetwork() && a.Container != nil {
		for _, p := range a.Container.PortMappings {
			out = append(out, p.ServicePort)
		}
	}
	return out
}
