package services

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

func differs(says string) app.Equal { return app.Equal{Fit: app.Differs, Says: says} }

func advised(row app.Equal, a app.Advice) app.Equal {
	row.Advice = a
	return row
}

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

// networkArgument begins the argument of Sets that asks for a network.
const networkArgument = "network."

// Sets implements app.Configured.
func (p Platform) Sets(argument string) bool {
	if name, asked := strings.CutPrefix(argument, networkArgument); asked {
		return slices.Contains(p.swarm.Declared(swarm.Network), name)
	}
	return slices.ContainsFunc(p.swarm.Nodes, func(n swarm.Node) bool { return app.HasLabel(n.Labels, argument) })
}

// labelled completes a row that needs a label on the nodes.
func labelled(row app.Equal) app.Equal {
	return app.Equal{For: func(s app.Setting, sets func(string) bool) app.Equal {
		if sets(app.LabelArgument + app.NodeLabel(s)) {
			return row
		}
		lacking := app.Unlabelled(s)
		lacking.Says, lacking.Arguments = strings.TrimSpace(lacking.Says+" "+row.Says), row.Arguments
		return lacking
	}}
}

var needsCommand = app.Work("To fetch files, a task on Swarm must replace the entrypoint of its image.",
	app.Advise("Write command as a line, or set entrypoint in the swarm block to that of the image."))

func takeFiles(s app.Setting, sets func(string) bool) app.Equal {
	row := differs("Each task puts the files into $MESOS_SANDBOX, without a cache. A file of the agent " +
		"must be on every node.")
	if !sets("user") {
		row.Advice = app.Advise("Unless the image runs as root, set user in the swarm block. The fetched files then " +
			"count as memory.")
	}
	switch why := s.Value.(app.Files).Problem(schemes...); {
	case sets("fetch"):
	case why != "":
		return app.Work(why, app.CorrectFetch)
	case s.Key == app.ImageCommand:
		return app.Work("To fetch files, a task on Swarm must replace the entrypoint of its image, which also drops "+
			"its CMD.", app.Advise(`Write what the image starts as a line in command, such as "exec ENTRYPOINT CMD".`))
	case s.Key == app.ImageEntrypoint && !sets("entrypoint"):
		return needsCommand
	default:
		row.Argument = "fetch"
	}
	return row
}

func takeLogin(_ app.Setting, sets func(string) bool) app.Equal {
	if sets("login") {
		return app.Equal{}
	}
	return app.Work("Swarm sends the login to the nodes itself.",
		app.Advise("Copy the account from the fetched file into a login block of the swarm block."))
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

func takeNetwork(s app.Setting, sets func(string) bool) app.Equal {
	if s.Value == "" {
		return app.Work("The network has no name.", app.Advise("Set name in the network of the definition."))
	}
	row := carried("The network doesn't reach the tasks of other platforms, and the app's ports are also published "+
		"on the nodes.", "networks", listOf("%[2]s"))
	if !sets(fmt.Sprint(networkArgument, s.Value)) {
		row.Advice = app.Advise("Declare the network %s in the block of the swarm.", s.Value)
	}
	return row
}

func takeHostname(s app.Setting, sets func(string) bool) app.Equal {
	row := app.Equal{Argument: "hostname"}
	if strings.Contains(fmt.Sprint(s.Value), ".") && !sets("network_aliases") {
		row.Fit, row.Says = app.Differs, "Its host name has a domain, which a name server such as Weave's may "+
			"answer now. Callers don't find the task by it there."
		row.Advice = app.Advise("If callers use the host name, add it to network_aliases in the swarm block, on a " +
			"network that they join too.")
	}
	return row
}

const usual = "On Swarm, a failed task is replaced after 5 s, and one on an unreachable node at once. Unless an app " +
	"says otherwise, an update replaces one task at a time, a task has 10 s to stop, and the HEALTHCHECK of its " +
	"image applies. Only the first process gets SIGTERM. A task isn't told a port that Docker picks on the node: " +
	"PORT0 is the port in the container, and localhost is the task. MARATHON_APP_VERSION isn't set. " +
	app.NewerImages

// takes says what becomes of each feature on Swarm. Sources: ServiceSpec in Docker's api/swagger.yaml, and
// manager/scheduler and manager/orchestrator of SwarmKit.
var takes = map[app.Feature]app.Equal{
	app.NoImage:   app.Work("Swarm runs only containers.", app.NameImage),
	app.BaseImage: {Fit: app.Differs, Says: app.NoImageEffects, Advice: app.CheckBaseImage, Argument: "workdir"},
	app.Containers: app.Work("A task on Swarm is one container.",
		app.Advise("Declare an app for each container, or put the programs into one image.")),
	app.CPUShare: {},
	app.NoMemory: advised(differs("Swarm has no default for memory, so it neither reserves nor limits any."),
		app.SetMemory),
	app.Disk:        differs("Swarm neither reserves nor limits disk space."),
	app.SecretValue: {},
	app.ChosenPort: advised(differs("The task has its own network, and PORT_NAME is a port in it. Others can't reach "+
		"it at $HOST:$PORT_NAME, and localhost is no longer the host."), app.DeclarePorts),
	app.HostPort: differs("With a fixed port, an update stops each task before its successor starts. On a " +
		"host of both platforms, only one of them can have the port."),
	app.HarmlessCheck: app.Work("Swarm replaces every task that fails its check.",
		app.Advise("Set the failures of the health check to a large number. A health block replaces the whole check, "+
			"so repeat its other settings there.")),
	app.HostVolume: differs("The directory must exist on every node: Swarm doesn't create it."),
	app.Persistent: differs("It is a local volume of its node, without a limit of its size."),
	app.Copied:     differs(app.CopyEffects),
	app.Disposable: differs(app.DisposalEffects),

	app.User:        {Fit: app.Differs, Says: "The user must exist in the image, or be a number.", Argument: "user"},
	app.Terminal:    {Argument: "tty"},
	app.CPULimit:    {Argument: "cpu_limit"},
	app.MemoryLimit: carried("", "memory_limit", app.Megabytes),
	app.GPUs: app.Work("Swarm knows GPUs only as generic resources.",
		app.Advise("Declare the GPUs in the engines. When the app moves, replace gpus by a reservation in spec.")),
	app.Fetch:         {For: takeFiles},
	app.RegistryLogin: {For: takeLogin},
	app.Directory:     {Argument: "workdir"},
	app.HostNetwork:   {For: takeHostNetwork},
	app.LocalCheck:    {},
	app.CheckOfHost:   {}, // see reachingTask
	app.OwnAddress: app.Work("It uses HOST, which is the node on Swarm. The task can't listen on that address, and "+
		"others don't reach it at $HOST:$PORT0.",
		app.Advise("Listen on 0.0.0.0 instead of HOST, or give the ports a fixed number with host.")),
	app.StoredSecret: app.Work("Swarm has its own secrets, and only as files, which the swarm block names.",
		app.ReplaceSecret),
	app.ExternalVolume: app.Work("The nodes need the volume's driver, and only one platform can attach it at a time.",
		app.Advise("When the app moves, replace the external volume by a mount in spec. Set overlap = false.")),
	app.Privileged: app.Work("Swarm has no privileged containers.",
		app.Advise("Replace privileged by the capabilities that the app needs, in the parameter cap-add.")),
	app.Capability:     carried("", "cap_add", capability),
	app.NoCapability:   carried("", "cap_drop", capability),
	app.ReadOnlyRoot:   {Argument: "read_only"},
	app.Init:           {Argument: "init"},
	app.Hostname:       {For: takeHostname},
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
	app.EngineOption: {For: func(s app.Setting, _ func(string) bool) app.Equal {
		return app.Work("This option of docker run isn't translated.", app.Advise("When the app moves, replace the "+
			"parameter %s by an argument of the swarm block or a field in its spec.", s.Key))
	}},
	app.NetworkAlias: advised(carried("Only tasks of the swarm resolve this name.", "network_aliases", listOf("%[2]s")),
		app.Remind("Move the callers of an alias in the same apply.")),
	app.AlwaysPull:   {},
	app.Network:      {For: takeNetwork},
	app.StopGrace:    {Argument: "stop_grace"},
	app.Backoff:      differs("Swarm restarts a failed task after a constant time, restart_delay."),
	app.Unreachable:  differs("Swarm replaces a task as soon as its node is down."),
	app.StopOrder:    differs("Swarm chooses the tasks that end when an app shrinks."),
	app.Role:         differs("Swarm has no roles or reserved resources: tasks may run on every node."),
	app.Dependencies: advised(differs("Swarm starts services in any order."), app.UseAfter),
	app.Readiness: app.Work("Swarm has one check, and a task gets traffic once it passes.",
		app.Advise("Let the health check fail until the app is ready, and remove the readiness check.")),
	app.ServicePort: advised(differs("Swarm has no service ports."), app.KeepPort),
	app.StopFirst: carried("An update replaces one task at a time, or update_parallelism.", "update_order",
		func(app.Setting) any { return "stop-first" }),
	app.StartFirst: {},
	app.PerHost: {Fit: app.Differs, Says: "The limit also counts tasks of the old version, so an update stops " +
		"each task before its successor starts.", Argument: "max_per_node"},
	app.PerAttribute: app.Work("Swarm limits tasks only per node.",
		app.Advise("Replace the constraint by one that only spreads the tasks.")),
	app.OnHost: carried("A node must have this name.", "constraints", listOf("node.hostname==%[2]s")),
	app.NotOnHost: advised(carried(app.ExcludesByName, "constraints", listOf("node.hostname!=%[2]s")),
		app.CheckNodeName),
	app.AttributeIs:    labelled(carried("", "constraints", listOf("node.labels.%s==%s"))),
	app.AttributeIsNot: labelled(carried("", "constraints", listOf("node.labels.%s!=%s"))),
	app.HostPattern:    app.Work("Swarm's constraints have no patterns.", app.LabelNodes),
	app.Together:       app.Work("Swarm can't keep tasks together.", app.ChooseValue),
	app.SpreadHosts:    {},
	app.Spread:         labelled(carried("Spreading is only a preference.", "spread", listOf("node.labels.%[1]s"))),
}
