package app

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
)

// Platforms don't know each other. The one that a workload leaves describes it in features
// (Kind.Describe), and the one that it moves to has a row for each feature (Kind.Takes).

// Feature is something that a workload asks of its platform.
type Feature string

// The features of the arguments that all platforms have.
const (
	NoImage       Feature = "no image"
	Containers    Feature = "several containers"
	CPUShare      Feature = "share of the CPUs"
	NoMemory      Feature = "default memory"
	Disk          Feature = "disk space"
	SecretValue   Feature = "sensitive variable"
	ChosenPort    Feature = "port that the platform chooses"
	HostPort      Feature = "fixed host port"
	RoutedPort    Feature = "route"
	PinnedRoute   Feature = "route that keeps clients on one task"
	HarmlessCheck Feature = "health check that never replaces a task"
	HostVolume    Feature = "directory of the host"
	DockerFiles   Feature = "socket or directory of Docker on the host"
	LocalData     Feature = "data in a directory of the host"
	Persistent    Feature = "persistent volume"
	Copied        Feature = "volume whose data is copied"
	Disposable    Feature = "persistent volume whose data is disposable"
	Scheduled     Feature = "schedule"
	Label         Feature = "label" // Key is its name
	// BaseImage has the working directory as its value.
	BaseImage Feature = "no image, on a platform with a base image"
)

// The features of the platforms' own blocks. Comments say what is in Setting.Key and Setting.Value.
const (
	User           Feature = "user"                        // name or number
	Terminal       Feature = "terminal"                    // true
	CPULimit       Feature = "CPU limit"                   // number
	MemoryLimit    Feature = "memory limit"                // megabytes, or "unlimited"
	GPUs           Feature = "GPUs"                        // number
	Fetch          Feature = "files fetched at the start"  // Files; Key is ImageEntrypoint, ImageCommand or ""
	RegistryLogin  Feature = "fetched login to a registry" // a name for it; the key is the file's name
	Directory      Feature = "working directory"           // path
	HostNetwork    Feature = "network of the host"
	OwnAddress     Feature = "task that uses $HOST as its own address"
	LocalCheck     Feature = "check of 127.0.0.1 in the network of the host"
	CheckOfHost    Feature = "check that asks $HOST for a port of the container, beside a fixed port"
	LowPorts       Feature = "port below 1024 for a user"        // FirstOpenPort, "0"
	Entrypoint     Feature = "entrypoint"                        // program
	Hostname       Feature = "host name of the container"        // name
	ExtraHost      Feature = "entry in /etc/hosts"               // name, address
	NameServer     Feature = "name server"                       // address
	SearchDomain   Feature = "search domain"                     // name
	ResolverOption Feature = "option of the resolver"            // text
	ContainerLabel Feature = "label of the container"            // name, value
	LogDriver      Feature = "logging driver"                    // name
	LogOption      Feature = "option of the logging driver"      // name, value
	Ulimit         Feature = "limit of the processes"            // name, the soft and the hard limit as []int64
	SharedMemory   Feature = "size of /dev/shm"                  // bytes
	Sysctl         Feature = "kernel parameter"                  // name, value
	NoCapability   Feature = "dropped capability"                // name
	ReadOnlyRoot   Feature = "read-only root file system"        // true
	Init           Feature = "init process"                      // true
	StopSignal     Feature = "signal that stops a task"          // name
	RunDeadline    Feature = "time after which a run is stopped" // duration, as text
	StoredSecret   Feature = "secret from the platform's store"
	ExternalVolume Feature = "external volume"
	Privileged     Feature = "privileged container"
	Capability     Feature = "added capability"               // name
	EngineOption   Feature = "option of the container engine" // name, value
	AlwaysPull     Feature = "image pulled at every start"
	Network        Feature = "named network"     // name
	NetworkAlias   Feature = "name on a network" // name
	StopGrace      Feature = "time to stop"      // duration, as text
	Backoff        Feature = "growing delay between restarts"
	Retries        Feature = "failed runs that are tried again" // how often; nil until a deadline
	Unreachable    Feature = "wait for unreachable hosts"
	StopOrder      Feature = "order of scaling down"
	Role           Feature = "role for resources"
	Dependencies   Feature = "order of deployments"
	Readiness      Feature = "readiness check"                     // the arguments of a health block, by name
	Address        Feature = "address for callers"                 // see Mention.Keys; a text for people
	ServicePort    Feature = "service port"                        // number
	StopFirst      Feature = "update that stops tasks first"       // part of the tasks that may be down, from 0 to 1
	StartFirst     Feature = "update that starts tasks first"      // likewise, that may be added; or the Key "one"
	PerHost        Feature = "most tasks on a host"                // number
	PerAttribute   Feature = "most tasks for a value of a label"   // label, number
	OnHost         Feature = "named host"                          // name
	NotOnHost      Feature = "excluded host"                       // name
	AttributeIs    Feature = "hosts with a label"                  // label, value
	AttributeIsNot Feature = "hosts without a label"               // label, value
	HostPattern    Feature = "hosts chosen by a pattern"           // label, regular expression
	Together       Feature = "all tasks with one value of a label" // label
	SpreadHosts    Feature = "tasks spread over hosts"
	Spread         Feature = "tasks spread over a label" // label
)

// ImageEntrypoint says of Fetch that the task starts the entrypoint of its image, which isn't known. With ImageCommand,
// it also has the arguments of its image.
const (
	ImageEntrypoint = "entrypoint of the image"
	ImageCommand    = "entrypoint and command of the image"
)

// These sentences hold on all platforms that apps move to.
const (
	ExcludesByName = "It only excludes a node with this name."
	NewerImages    = "Nodes pull images anew, so a tag such as latest may mean a newer one than the agents have."
)

// FirstOpenPort is the kernel parameter with the lowest port that any user may listen on.
const FirstOpenPort = "net.ipv4.ip_unprivileged_port_start"

// BesideFixedPort is the key of OwnAddress if only some ports of the task have a fixed number on its host.
const BesideFixedPort = "beside a fixed port"

// Setting is one thing that is declared of a workload.
type Setting struct {
	Name string // as the user finds it in the block
	At   diag.Range
	// Given is its value as it is written, with the types of JSON; nil if Name tells it. It may be secret.
	Given any
	// Feature is "" if Common or Says tells it all, or if no other platform has anything like it.
	Feature Feature
	Key     string
	Value   any
	// Common is the same setting in the arguments that all platforms have.
	Common providers.Body
	// Fit, Says and Advice are as in Equal. Kind.Describe sets them for what holds on all other platforms.
	Fit    Fit
	Says   string
	Advice Advice
	// Keep says what to declare so that an Address outlives a move; it is empty if nothing does that.
	Keep Advice
	// Loss says that data stays behind.
	Loss bool
	// Needed says that the workload fails without it, even if it is only a default.
	Needed bool
	// Guess says that it was found in text, so that plans and exports only warn.
	Guess bool
	// Framework and General are as in Equal.
	Framework, General bool
}

// Fit says how well something moves. A higher one is worse.
type Fit int

const (
	Same Fit = iota
	Differs
	Impossible
)

// Equal is what a platform does for a feature.
type Equal struct {
	Fit Fit
	// Says is the difference or the reason, in full sentences. It gives no instruction.
	Says   string
	Advice Advice
	// General says that the difference is one of the whole cluster, which a report names once.
	General bool
	// Framework says that the workload ends with Mesos, even if a proxy keeps its addresses.
	Framework bool
	// Argument is the one in the platform's own block that gets the setting's value, "" for none.
	Argument string
	// Arguments returns several, or one with another value. Lists and objects of several settings add up.
	Arguments func(Setting) Arguments
	// Block is the nested block of the platform's own block that gets the Arguments in the setting's value.
	Block string
	// For returns the row if it depends on the setting, or on what the platform's own block or a Configured
	// platform sets.
	For func(s Setting, sets func(argument string) bool) Equal
}

// Arguments are those of a block by name, or the entries of an object. The values are those of JSON.
type Arguments = map[string]any

// body returns what the platform's own block gets for a setting.
func (e Equal) body(s Setting) (b providers.Body) {
	switch {
	case e.Arguments != nil:
		return BodyOf(e.Arguments(s))
	case e.Argument != "":
		return BodyOf(Arguments{e.Argument: s.Value})
	case e.Block != "":
		b.Block(e.Block, BodyOf(s.Value.(Arguments)))
	}
	return b
}

// BodyOf returns a block with these arguments.
func BodyOf(arguments Arguments) (b providers.Body) {
	for name, v := range arguments {
		b.Set(name, valueOf(v), "")
	}
	return b
}

// Megabytes returns the value of MemoryLimit as a size, which is 0 for no limit.
func Megabytes(s Setting) any {
	if mb, limited := s.Value.(float64); limited {
		return fmt.Sprintf("%.0fMB", mb)
	}
	return 0
}

// NoImageEffects is what any platform says of BaseImage.
const NoImageEffects = "It runs in the base image, so the programs, users and files of the agent are no longer " +
	"there. Its memory is a hard limit."

// CopyEffects and DisposalEffects are what any platform says of Copied and Disposable.
const (
	CopyEffects     = "Only clusterform apply copies its data, with downtime. The app then stays on the volume's node."
	DisposalEffects = "It starts empty."
)

// Mention is a name that doesn't move. It is found in text, so it is never more than a warning.
type Mention struct {
	Pattern *lazy.Regexp
	// Field matches the names of settings that count with any value. May be nil.
	Field *lazy.Regexp
	// Except rules out matches of Pattern. May be nil.
	Except *lazy.Regexp
	Equal
	// Keys returns those of the settings with the feature Address that a match may mean. May be nil.
	Keys func(match []string) []string
	// Keep replaces the remedy of these settings, if that doesn't help with this form of their address.
	Keep Advice
}

// described is a spec that lists its features.
type described interface {
	describe(*description)
}

// newSpec returns an empty *Spec or *JobSpec.
func newSpec(block string) described {
	if block == Jobs {
		return new(JobSpec)
	}
	return new(Spec)
}

type description struct {
	block    diag.Range
	moves    bool // from another kind of platform
	settings []Setting
}

func (d *description) add(has bool, f Feature, name string, at diag.Range) {
	if has {
		d.settings = append(d.settings, Setting{Name: name, At: at, Feature: f})
	}
}

// addGiven adds a setting whose name doesn't tell its value.
func (d *description) addGiven(has bool, f Feature, name string, at diag.Range, given any) {
	if has {
		d.settings = append(d.settings, Setting{Name: name, At: at, Feature: f, Given: given})
	}
}

var dockerPath = lazy.Compile(`^(/var)?/run/docker\.sock$|^/var/lib/docker(/containers)?/?$`)

// addDocker describes a volume that needs Docker on the host. It is a guess, because any node may have Docker too.
func (d *description) addDocker(inside, host string, at diag.Range) {
	if d.moves && dockerPath.MatchString(host) {
		d.settings = append(d.settings, Setting{Name: fmt.Sprintf("volume %q", inside), At: at, Feature: DockerFiles,
			Given: host, Guess: true})
	}
}

func (s *Spec) describe(d *description) {
	if len(s.Containers) > 0 {
		d.add(true, Containers, "container", s.Containers[0].Range)
	} else {
		d.add(!s.Image.Set, NoImage, "image", d.block)
		d.add(!s.Memory.Set, NoMemory, "memory", d.block)
	}
	for _, g := range s.programs() {
		g.describe(d)
	}
	d.add(d.moves && s.Sticky(), PinnedRoute, "route", d.block)
	if d.moves && !s.Overlap.Or(true) && !slices.ContainsFunc(s.Volumes, Volume.Copied) {
		stopsFirst := Equal{Fit: Differs, Says: "It has downtime during the move, because it must not run twice."}
		d.settings = append(d.settings, Setting{Name: "overlap", At: s.Overlap.Place(d.block)}.Judged(stopsFirst))
	}
	for _, v := range s.Volumes {
		name := fmt.Sprintf("volume %q", v.Path)
		d.add(v.Copied(), Copied, name, v.Range)
		d.add(v.Size.Set && v.Movable(), Disposable, name, v.Range)
		d.addGiven(v.Host.Set && !v.Copied(), HostVolume, name, v.Range, v.Host.V)
		d.addDocker(v.Path, v.Host.V, v.Range)
		d.addGiven(v.keepsData(), LocalData, name, v.Range, v.Host.V)
		size := providers.Megabytes(float64(v.Size.V) / (1 << 20))
		d.addGiven(v.Size.Set && !v.Data.Set, Persistent, name, v.Range, size)
	}
}

func (s *JobSpec) describe(d *description) {
	d.add(!s.Image.Set, NoImage, "image", d.block)
	s.Task.describe(d)
	for _, v := range s.Volumes {
		d.addDocker(v.Path, v.Host.V, v.Range)
		volume := Setting{Name: fmt.Sprintf("volume %q", v.Path), At: v.Range, Given: v.Host.V, Feature: HostVolume}
		if d.moves && !v.ReadOnly.V && placement.MayHoldData(v.Host.V) {
			volume.Fit, volume.Says, volume.Loss = Differs, "Its files don't move.", true
			if leftOnHosts(v.Host.V).Needs != "" {
				volume.Says = "Its files don't move, so the move needs -allow=data-loss."
				volume.Advice = Remind("Copy the files of the job first, unless all hosts see the same ones.")
			}
		}
		d.settings = append(d.settings, volume)
	}
	if s.Schedule != nil {
		d.add(true, Scheduled, "schedule", s.Schedule.Range)
	}
}

func (g *Program) describe(d *description) {
	g.Task.describe(d)
	for i, p := range g.Ports {
		name := fmt.Sprintf("port %q", p.Name)
		d.add(!p.Container.Set && !p.Host.Set && !g.isSeenOn(i), ChosenPort, name, p.Range)
		d.addGiven(p.Host.Set, HostPort, name, p.Host.At, p.Host.V)
		d.add(len(p.Routes) > 0, RoutedPort, "route of "+name, p.Range)
	}
	if h := g.Health; h != nil {
		d.add(h.Failures.Set && h.Failures.V == 0, HarmlessCheck, "health.failures", h.Failures.At)
	}
}

// isSeenOn reports whether its command or its check shows that the task listens on the port with an index.
func (g *Program) isSeenOn(index int) bool {
	h := g.Health
	checked := h != nil && !h.Command.Set && h.Port.Or(g.Ports[0].Name) == g.Ports[index].Name
	return checked || ReadsPort.MatchString(g.Command.V.Line)
}

func (t *Task) describe(d *description) {
	d.add(t.CPUs.V > 0, CPUShare, "cpus", t.CPUs.At)
	d.add(t.Disk.V > 0, Disk, "disk", t.Disk.At)
	d.add(t.Env.V.Sensitive, SecretValue, "env", t.Env.At)
	for _, name := range slices.Sorted(maps.Keys(t.Labels.V)) {
		d.settings = append(d.settings, Setting{Name: "labels." + name, At: t.Labels.Item(name),
			Feature: Label, Key: name})
	}
}
