package apps

import (
	_ "embed"
	"maps"
	"slices"
	"sync"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

//go:embed fields.txt
var fieldsText string

//go:embed pod_fields.txt
var podFieldsText string

var fields = sync.OnceValue(func() *definition.Field { return definition.Fields(fieldsText) })

var podFields = sync.OnceValue(func() *definition.Field {
	shared := append(slices.Collect(maps.Keys(moved)), "id", "labels", "networks", "role", "secrets", "user")
	return definition.Fields(podFieldsText).With(fields(), shared...)
})

// fieldsOf returns what a definition may hold.
func fieldsOf(def object) *definition.Field {
	if isPod(def) {
		return podFields()
	}
	return fields()
}

// Block is the nested block marathon of an app: the fields of an app definition under their own
// names. Their types and defaults are in fields.txt.
type Block struct {
	Range diag.Range             `cf:",range"`
	JSON  providers.Attr[string] `cf:"json" doc:"an existing definition of an app or a pod, such as file(\"app.json\"); all other attributes override it"`

	AcceptedResourceRoles      providers.Attr[definition.List]   `cf:"acceptedResourceRoles" doc:"roles whose resources the app can use: * and the app's own role"`
	BackoffFactor              providers.Attr[float64]           `cf:"backoffFactor" doc:"factor by which the launch delay grows after each failure"`
	BackoffSeconds             providers.Attr[float64]           `cf:"backoffSeconds" doc:"launch delay after the first failure"`
	Check                      providers.Attr[definition.Object] `cf:"check" doc:"a check whose result Mesos only reports: http, tcp or exec"`
	Constraints                providers.Attr[definition.List]   `cf:"constraints" doc:"lists of an agent's field, an operator and a value, such as [[\"hostname\", \"UNIQUE\"]]"`
	Container                  providers.Attr[definition.Object] `cf:"container" reaches:"image:image" doc:"type, docker, volumes and portMappings; merged with the app's image, ports and volumes"`
	Containers                 providers.Attr[definition.Object] `cf:"containers" reaches:"url:uri image:id" doc:"fields of a pod's containers, by name, such as { web = { artifacts = [...] } }; merged with the container blocks"`
	Dependencies               providers.Attr[definition.List]   `cf:"dependencies" doc:"ids of apps that Marathon starts first when one deployment starts several"`
	Env                        providers.Attr[definition.Object] `cf:"env" doc:"variables that refer to secrets, such as { PASSWORD = { secret = \"db\" } }; merged with env of the app"`
	Executor                   providers.Attr[string]            `cf:"executor" doc:"executor of the tasks"`
	ExecutorResources          providers.Attr[definition.Object] `cf:"executorResources" doc:"cpus, mem and disk of the executor of a pod"`
	Fetch                      providers.Attr[definition.List]   `cf:"fetch" reaches:"url:fetch url:uri" doc:"files for the sandbox: uri, extract, executable, cache, destPath"`
	GPUs                       providers.Attr[int]               `cf:"gpus" doc:"GPUs of each task"`
	HealthChecks               providers.Attr[definition.List]   `cf:"healthChecks" doc:"health checks, instead of the health block"`
	KillSelection              providers.Attr[string]            `cf:"killSelection" doc:"which tasks are killed first when the app scales down: YOUNGEST_FIRST or OLDEST_FIRST"`
	LegacySharedCgroups        providers.Attr[bool]              `cf:"legacySharedCgroups" doc:"the containers of a pod share their limits"`
	LinuxInfo                  providers.Attr[definition.Object] `cf:"linuxInfo" doc:"ipcInfo of a pod"`
	MaxLaunchDelaySeconds      providers.Attr[float64]           `cf:"maxLaunchDelaySeconds" doc:"maximum launch delay"`
	Networks                   providers.Attr[definition.List]   `cf:"networks" doc:"networks that tasks join: mode (host, container/bridge, container) and name"`
	PortDefinitions            providers.Attr[definition.List]   `cf:"portDefinitions" doc:"ports with host networking, instead of port blocks"`
	ReadinessChecks            providers.Attr[definition.List]   `cf:"readinessChecks" doc:"a check that must succeed once before a new task counts in a deployment"`
	RequirePorts               providers.Attr[bool]              `cf:"requirePorts" doc:"use the ports of portDefinitions as host ports"`
	Residency                  providers.Attr[definition.Object] `cf:"residency" doc:"for apps with persistent volumes: taskLostBehavior, relaunchEscalationTimeoutSeconds"`
	ResourceLimits             providers.Attr[definition.Object] `cf:"resourceLimits" doc:"cpus and mem that tasks may use beyond their allocation; a number or \"unlimited\""`
	Role                       providers.Attr[string]            `cf:"role" doc:"Mesos role of the app: Marathon's role or the name of the top-level group"`
	Secrets                    providers.Attr[definition.Object] `cf:"secrets" doc:"secrets by name, for env and volumes; Marathon needs the secrets feature and a plugin"`
	TaskKillGracePeriodSeconds providers.Attr[int]               `cf:"taskKillGracePeriodSeconds" doc:"grace period before a task is killed"`
	TTY                        providers.Attr[bool]              `cf:"tty" doc:"allocate a TTY"`
	UnreachableStrategy        providers.Attr[definition.Value]  `cf:"unreachableStrategy" doc:"\"disabled\", or inactiveAfterSeconds and expungeAfterSeconds"`
	UpgradeStrategy            providers.Attr[definition.Object] `cf:"upgradeStrategy" doc:"minimumHealthCapacity and maximumOverCapacity, both from 0 to 1"`
	User                       providers.Attr[string]            `cf:"user" doc:"user that tasks run as"`
	Volumes                    providers.Attr[definition.List]   `cf:"volumes" doc:"volumes of a pod: name, and host, secret or persistent; merged with the volume blocks"`
}
