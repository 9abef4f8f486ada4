package services

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
)

func differs(says string) app.Equal    { return app.Equal{Fit: app.Differs, Says: says} }
func impossible(says string) app.Equal { return app.Equal{Fit: app.Impossible, Says: says} }

// carried is a row that sets one argument, which may be an entry of an object, with dots between their names.
func carried(says, path string, value func(app.Setting) any) app.Equal {
	row := app.Equal{Says: says, Arguments: func(s app.Setting) app.Arguments {
		out := object{}
		set(out, path, value(s))
		return out
	}}
	if says != "" {
		row.Fit = app.Differs
	}
	return row
}

// inContainer is the path in the swarm block of the fields of a container that have no argument.
const inContainer = "spec." + container

// listOf returns a list with one item for a setting; format has the setting's key and value.
func listOf(format string) func(app.Setting) any {
	return func(s app.Setting) any { return []string{fmt.Sprintf(format, s.Key, s.Value)} }
}

func entry(s app.Setting) any { return object{s.Key: s.Value} }

func capability(s app.Setting) any {
	name := strings.ToUpper(fmt.Sprint(s.Value))
	if name == "ALL" {
		return []string{name}
	}
	return []string{"CAP_" + strings.TrimPrefix(name, "CAP_")}
}

func takeFiles(s app.Setting, sets func(string) bool) app.Equal {
	row := differs("Each task puts the files into $MESOS_SANDBOX, without a cache. A file of the agent " +
		"must be on every node. Unless the image runs as root, set user in the swarm block; the files then count " +
		"as memory.")
	switch why := s.Value.(app.Files).Problem(schemes...); {
	case sets("fetch"):
	case why != "":
		return impossible(why)
	case s.Key == app.ImageCommand:
		return impossible("To fetch files, a task on Swarm must replace the entrypoint of its image, which also drops " +
			"its CMD. Write both as a line in command, such as \"exec ENTRYPOINT CMD\".")
	case s.Key == app.ImageEntrypoint && !sets("entrypoint"):
		return impossible(needsCommand)
	default:
		row.Argument = "fetch"
	}
	return row
}

func takeLogin(_ app.Setting, sets func(string) bool) app.Equal {
	if sets("login") {
		return app.Equal{}
	}
	return impossible("Swarm sends the login to the nodes itself. Copy the account from this file into a " +
		"login block of the swarm block.")
}

func takeHostNetwork(_ app.Setting, sets func(string) bool) app.Equal {
	if sets("networks") {
		return differs("The tasks join networks instead of that of their host, so localhost is the task itself.")
	}
	return app.Equal{Fit: app.Differs, Says: "The tasks use the network of their node. An update stops each task " +
		"before its successor starts.", Arguments: func(app.Setting) app.Arguments {
		return app.Arguments{"networks": []string{hostNetwork}, "update_order": "stop-first"}
	}}
}

func takeNetwork(s app.Setting, _ func(string) bool) app.Equal {
	if s.Value == "" {
		return impossible("The network has no name. Set name in it, and declare that network in the swarm block.")
	}
	return carried("Declare the network in the swarm block. It doesn't reach the tasks of other platforms, and the "+
		"app's ports are also published on the nodes.", "networks", listOf("%[2]s"))
}

const usual = "On Swarm, a failed task is replaced after 5 s, and one on an unreachable node at once. Unless an app " +
	"says otherwise, an update replaces one task at a time, a task has 10 s to stop, and the HEALTHCHECK of its " +
	"image applies. Only the first process gets SIGTERM. A task isn't told a port that Docker picks on the node: " +
	"PORT0 is the port in the container. MARATHON_APP_VERSION isn't set. " + app.NewerImages

const needsLabels = "Give the nodes this label, with labels in the swarm block."

// takes says what becomes of each feature on Swarm. Sources: ServiceSpec in Docker's api/swagger.yaml, and
// manager/scheduler and manager/orchestrator of SwarmKit.
var takes = map[app.Feature]app.Equal{
	app.NoImage: impossible("Swarm runs only containers. Name an image with the programs that it uses: in image, " +
		"in base_image of the swarm's block, or with -base-image."),
	app.BaseImage: {Fit: app.Differs, Says: app.NoImageEffects, Argument: "workdir"},
	app.Containers: impossible("A task on Swarm is one container. Declare an app for each container, or put " +
		"the programs into one image."),
	app.CPUShare:    {},
	app.NoMemory:    differs("Swarm has no default for memory, so it neither reserves nor limits any. Set memory."),
	app.Disk:        differs("Swarm neither reserves nor limits disk space."),
	app.SecretValue: {},
	app.ChosenPort: differs("The task has its own network, and PORT_NAME is a port in it. Others can't reach " +
		"it at $HOST:$PORT_NAME, and localhost is no longer the host. If it listens on ports of its own choice, " +
		"declare each with host."),
	app.HostPort: differs("With a fixed port, an update stops each task before its successor starts. On a " +
		"host of both platforms, only one of them can have the port."),
	app.NetworkCheck:  {},
	app.HarmlessCheck: impossible("Swarm replaces every task that fails its check. Set failures to a large number."),
	app.HostVolume:    differs("The directory must exist on every node: Swarm doesn't create it."),
	app.Persistent:    differs("It is a local volume of its node, without a limit of its size."),
	app.Copied:        differs(app.CopyEffects),
	app.Disposable:    differs(app.DisposalEffects),

	app.User:        {Fit: app.Differs, Says: "The user must exist in the image, or be a number.", Argument: "user"},
	app.Terminal:    {Argument: "tty"},
	app.CPULimit:    {Argument: "cpu_limit"},
	app.MemoryLimit: carried("", "memory_limit", app.Megabytes),
	app.GPUs: impossible("Swarm knows GPUs only as generic resources. Declare them in the engines, and " +
		"reserve them with spec."),
	app.Fetch:         {For: takeFiles},
	app.RegistryLogin: {For: takeLogin},
	app.Directory:     {Argument: "workdir"},
	app.HostNetwork:   {For: takeHostNetwork},
	app.OwnAddress: impossible("It uses HOST, which is the node on Swarm. The task can't listen on that address, and " +
		"others don't reach it at $HOST:$PORT0. Listen on 0.0.0.0, or give its ports a fixed number with host."),
	app.StoredSecret: impossible("Swarm has its own secrets, and only as files. Declare them in the swarm " +
		"block, or use sensitive values in env."),
	app.ExternalVolume: impossible("Install the volume's driver on the nodes, and mount it with spec. " +
		"Only one platform can attach it at a time, so set overlap = false."),
	app.Privileged:     impossible("Swarm has no privileged containers. List what the app needs in cap_add."),
	app.Capability:     carried("", "cap_add", capability),
	app.NoCapability:   carried("", "cap_drop", capability),
	app.ReadOnlyRoot:   {Argument: "read_only"},
	app.Init:           {Argument: "init"},
	app.Hostname:       {Argument: "hostname"},
	app.StopSignal:     {Argument: "stop_signal"},
	app.LogDriver:      {Argument: "log_driver"},
	app.LogOption:      carried("", "log_options", entry),
	app.ContainerLabel: carried("", "container_labels", entry),
	app.LowPorts:       {},
	app.Sysctl:         carried("", "sysctls", entry),
	app.Entrypoint:     carried("", "entrypoint", listOf("%[2]s")),
	app.ExtraHost:      carried("", inContainer+"Hosts", listOf("%[2]s %[1]s")),
	app.NameServer:     carried("", inContainer+"DNSConfig.Nameservers", listOf("%[2]s")),
	app.SearchDomain:   carried("", inContainer+"DNSConfig.Search", listOf("%[2]s")),
	app.ResolverOption: carried("", inContainer+"DNSConfig.Options", listOf("%[2]s")),
	app.Ulimit: carried("", inContainer+"Ulimits", func(s app.Setting) any {
		limits := s.Value.([]int64)
		return []object{{"Name": s.Key, "Soft": limits[0], "Hard": limits[1]}}
	}),
	app.SharedMemory: carried("", inContainer+"Mounts", func(s app.Setting) any {
		return []object{{"Type": "tmpfs", "Target": "/dev/shm", "TmpfsOptions": object{"SizeBytes": s.Value}}}
	}),
	app.EngineOption: impossible("This option of docker run isn't translated. Most have an argument in the swarm " +
		"block of the app, or a field in its spec."),
	app.NetworkAlias: carried("Only tasks of the swarm resolve this name. Move its callers in the same apply.",
		"network_aliases", listOf("%[2]s")),
	app.AlwaysPull:   {},
	app.Network:      {For: takeNetwork},
	app.StopGrace:    {Argument: "stop_grace"},
	app.Backoff:      differs("Swarm restarts a failed task after a constant time, restart_delay."),
	app.Unreachable:  differs("Swarm replaces a task as soon as its node is down."),
	app.StopOrder:    differs("Swarm chooses the tasks that end when an app shrinks."),
	app.Role:         differs("Swarm has no roles or reserved resources: tasks may run on every node."),
	app.Dependencies: differs("Swarm starts services in any order. Use after for the order of deployments."),
	app.Readiness: impossible("Swarm has one check, and a task gets traffic once it passes. Let the health " +
		"check fail until the app is ready."),
	app.ServicePort: differs("Swarm has no service ports. If clients use this one, give the port a route with listen."),
	app.StopFirst: carried("An update replaces one task at a time, or update_parallelism.", "update_order",
		func(app.Setting) any { return "stop-first" }),
	app.StartFirst: {},
	app.PerHost: {Fit: app.Differs, Says: "The limit also counts tasks of the old version, so an update stops " +
		"each task before its successor starts.", Argument: "max_per_node"},
	app.PerAttribute:   impossible("Swarm limits tasks only per node. spread comes closest."),
	app.OnHost:         carried("A node must have this name.", "constraints", listOf("node.hostname==%[2]s")),
	app.NotOnHost:      carried(app.ExcludesByName, "constraints", listOf("node.hostname!=%[2]s")),
	app.AttributeIs:    carried(needsLabels, "constraints", listOf("node.labels.%s==%s")),
	app.AttributeIsNot: carried(needsLabels, "constraints", listOf("node.labels.%s!=%s")),
	app.HostPattern: impossible("Swarm's constraints have no patterns. Give the matching nodes one label, " +
		"and require that in constraints."),
	app.Together:    impossible("Swarm can't keep tasks together. Choose one value of the label in constraints."),
	app.SpreadHosts: {},
	app.Spread:      carried("Spreading is only a preference. "+needsLabels, "spread", listOf("node.labels.%[1]s")),
}
