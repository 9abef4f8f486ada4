package services

import (
	"reflect"
	"strings"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// The types of arguments.
type (
	flag     = providers.Attr[bool]
	word     = providers.Attr[string]
	number   = providers.Attr[int]
	words    = providers.Attr[providers.StringList]
	pairs    = providers.Attr[map[string]string]
	duration = providers.Attr[providers.Duration]
	size     = providers.Attr[providers.Size]
	cores    = providers.Attr[float64]
)

// Block is the nested block swarm of an app. An argument with the tag api is one field of a service's
// spec, where C. stands for TaskTemplate.ContainerSpec. and T. for TaskTemplate.; the tag in lists its
// values. Source: ServiceSpec in Docker's api/swagger.yaml.
type Block struct {
	Range diag.Range `cf:",range"`

	Global      flag   `cf:"global" doc:"run one task on every node that meets the constraints, instead of a number of instances"`
	Constraints words  `cf:"constraints" api:"T.Placement.Constraints" doc:"placement constraints, such as \"node.labels.disk==ssd\" or \"node.role!=manager\""`
	Spread      words  `cf:"spread" doc:"node labels to spread the tasks across, such as \"node.labels.rack\""`
	MaxPerNode  number `cf:"max_per_node" api:"T.Placement.MaxReplicas" doc:"maximum number of tasks per node"`
	CPULimit    cores  `cf:"cpu_limit" api:"T.Resources.Limits.NanoCPUs" doc:"CPU limit of a task; cpus is only a reservation"`
	MemoryLimit size   `cf:"memory_limit" api:"T.Resources.Limits.MemoryBytes" doc:"memory limit of a task, 0 for no limit; default: memory"`

	Networks       words `cf:"networks" doc:"networks of the swarm that tasks join, \"bridge\" or \"host\""`
	NetworkAliases words `cf:"network_aliases" doc:"additional names of the app on each of its networks"`
	PublishMode    word  `cf:"publish_mode" in:"host ingress" doc:"host (default) publishes ports on the nodes of the tasks, ingress on all nodes; ingress needs IPVS"`
	EndpointMode   word  `cf:"endpoint_mode" api:"EndpointSpec.Mode" in:"dnsrr vip" doc:"on the app's networks, the app's name resolves to all tasks (dnsrr) or to a virtual IP (vip), which needs IPVS; default: dnsrr, and vip with ingress ports"`

	Entrypoint      words                     `cf:"entrypoint" api:"C.Command" doc:"overrides the image's entrypoint; a list in command supplies the arguments"`
	User            word                      `cf:"user" api:"C.User" doc:"user, or user:group, of the tasks"`
	Directory       word                      `cf:"workdir" was:"directory" api:"C.Dir" doc:"working directory"`
	Fetch           providers.Attr[app.Files] `cf:"fetch" reaches:"url:fetch url:uri" doc:"files that a task puts into $MESOS_SANDBOX before its command starts: objects with uri, path, extract and executable, or plain URLs, for which archives are extracted and other files are made executable"`
	Hostname        word                      `cf:"hostname" api:"C.Hostname" doc:"host name in the container; may be a template"`
	Env             pairs                     `cf:"env" doc:"environment variables whose values are Swarm templates, such as { SLOT = \"{{.Task.Slot}}\" }"`
	Variables       flag                      `cf:"variables" doc:"false omits PORT, HOST and the other environment variables that tasks get on Marathon; default: true"`
	ContainerLabels pairs                     `cf:"container_labels" api:"C.Labels" doc:"labels of the containers; the app's labels become service labels"`
	Init            flag                      `cf:"init" api:"C.Init" doc:"run Docker's init as PID 1, which forwards signals and reaps processes"`
	TTY             flag                      `cf:"tty" api:"C.TTY" doc:"allocate a TTY"`
	ReadOnly        flag                      `cf:"read_only" api:"C.ReadOnly" doc:"the root file system is read-only"`
	CapAdd          words                     `cf:"cap_add" api:"C.CapabilityAdd" doc:"capabilities to add, such as \"CAP_NET_ADMIN\""`
	CapDrop         words                     `cf:"cap_drop" api:"C.CapabilityDrop" doc:"capabilities to drop"`
	Sysctls         pairs                     `cf:"sysctls" api:"C.Sysctls" doc:"kernel parameters of the container"`
	LogDriver       word                      `cf:"log_driver" api:"T.LogDriver.Name" doc:"logging driver; default: that of the engine"`
	LogOptions      pairs                     `cf:"log_options" api:"T.LogDriver.Options" doc:"options of log_driver"`

	StopSignal   word     `cf:"stop_signal" api:"C.StopSignal" doc:"signal that stops a task; default: that of the image, or SIGTERM"`
	StopGrace    duration `cf:"stop_grace" api:"C.StopGracePeriod" doc:"grace period before a task is killed; default: 10s"`
	Restart      word     `cf:"restart" api:"T.RestartPolicy.Condition" in:"any on-failure none" doc:"restart condition for tasks that exit: any (default), on-failure or none"`
	RestartDelay duration `cf:"restart_delay" api:"T.RestartPolicy.Delay" doc:"delay before an exited task is replaced; default: 5s"`

	UpdateOrder       word     `cf:"update_order" api:"UpdateConfig.Order" in:"start-first stop-first" doc:"start-first or stop-first; default: start-first, but stop-first with overlap = false, a fixed port, max_per_node or a named volume"`
	UpdateParallelism number   `cf:"update_parallelism" api:"UpdateConfig.Parallelism" doc:"tasks that are replaced at a time, 0 for all; default: 1"`
	UpdateDelay       duration `cf:"update_delay" api:"UpdateConfig.Delay" doc:"pause after each replaced task"`
	UpdateMonitor     duration `cf:"update_monitor" api:"UpdateConfig.Monitor" doc:"period after a task starts in which a failure of the task fails the update; default: 5s"`
	UpdateFailure     word     `cf:"update_failure" api:"UpdateConfig.FailureAction" in:"pause rollback continue" doc:"what Swarm itself does when an update fails: pause (default), after which clusterform rolls back, rollback or continue"`

	Spec providers.Attr[cty.Value] `cf:"spec" reaches:"image:Image" doc:"other fields of the service, with the field names of Docker's API, such as { TaskTemplate = { ContainerSpec = { Groups = [\"audio\"] } } }; lists are appended to"`

	Secrets []File   `cf:"secret,block" doc:"mounts a Swarm secret as a file in the container; the label is the secret's name"`
	Configs []File   `cf:"config,block" doc:"mounts a Swarm config as a file in the container; the label is the config's name"`
	Volumes []Volume `cf:"volume,block" doc:"a named Docker volume, local to each node; the label is the path in the container"`
	Login   *Login   `cf:"login,block" doc:"registry credentials for image pulls; sent with each change of the app"`
}

// File is a secret or a config in a container.
type File struct {
	Name   string                         `cf:",label"`
	Range  diag.Range                     `cf:",range"`
	Target word                           `cf:"target" doc:"path of the file; default: /run/secrets/NAME for a secret, and /NAME for a config"`
	UID    word                           `cf:"uid" doc:"UID of the file; default: 0"`
	GID    word                           `cf:"gid" doc:"GID of the file; default: 0"`
	Mode   providers.Attr[providers.Mode] `cf:"mode" doc:"permissions; default: \"0444\""`
}

// Volume is a named volume.
type Volume struct {
	Path     string     `cf:",label"`
	Range    diag.Range `cf:",range"`
	Name     word       `cf:"name,required" doc:"name of the volume; Docker creates the volume, and never deletes it"`
	Data     word       `cf:"data" doc:"lets tasks move without the volume's data: shared if all nodes see the same files, or disposable"`
	ReadOnly flag       `cf:"read_only" doc:"mount the volume read-only"`
}

// Login is an account at a registry.
type Login struct {
	Username word                        `cf:"username,required" doc:"user name"`
	Password providers.Attr[secret.Text] `cf:"password,required" doc:"password or token"`
}

// Prefixes of paths in a spec.
const (
	template  = "TaskTemplate."
	container = template + "ContainerSpec."
)

// argument is a field of Block.
type argument struct {
	name, path string // the path is "" if it isn't one field of the spec
	values     []string
	index      int
}

var arguments = sync.OnceValue(func() (out []argument) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Block]()) {
		if path, in := f.Tag.Get("api"), f.Tag.Get("in"); path+in != "" {
			path = strings.NewReplacer("C.", container, "T.", template).Replace(path)
			out = append(out, argument{f.Tag.Get("cf"), path, strings.Fields(in), f.Index[0]})
		}
	}
	return out
})

// in returns the argument's value as the API takes it, and its place. The value is nil if it isn't set.
func (a argument) in(b *Block) (any, diag.Range) {
	attr := reflect.ValueOf(b).Elem().Field(a.index)
	if !attr.FieldByName("Set").Bool() {
		return nil, b.Range
	}
	v, at := attr.FieldByName("V").Interface(), attr.FieldByName("At").Interface().(diag.Range)
	switch x := v.(type) {
	case providers.Duration:
		v = x.Duration
	case float64:
		v = nano(x)
	}
	return v, at
}

// written returns a value of the API as the argument is written.
func (a argument) written(v any) cty.Value {
	return written(reflect.ValueOf(Block{}).Field(a.index).Interface(), v)
}
