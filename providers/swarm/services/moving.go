package services

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
)

func differs(says string) app.Equal    { return app.Equal{Fit: app.Differs, Says: says} }
func impossible(says string) app.Equal { return app.Equal{Fit: app.Impossible, Says: says} }

// condition returns the constraint for a setting; format has the setting's key and value.
func condition(format string) func(app.Setting) any {
	return func(s app.Setting) any { return []string{fmt.Sprintf(format, s.Key, s.Value)} }
}

const needsLabels = "Give the nodes this label, with labels in the swarm block."

// takes says what becomes of each feature on Swarm. Sources: ServiceSpec in Docker's api/swagger.yaml, and
// manager/scheduler and manager/orchestrator of SwarmKit.
var takes = map[app.Feature]app.Equal{
	app.NoImage: impossible("Swarm runs only containers. Put the app and the packages that it uses into an " +
		"image block, and run that on the present platform first."),
	app.Containers: impossible("A task on Swarm is one container. Declare an app for each container, or put " +
		"the programs into one image."),
	app.CPUShare:    {},
	app.NoMemory:    differs("Swarm has no default for memory, so it neither reserves nor limits any. Set memory."),
	app.Disk:        differs("Swarm neither reserves nor limits disk space."),
	app.SecretValue: {},
	app.ChosenPort: differs("The task has its own network, and PORT_NAME is a port in it. Others can't reach " +
		"it at $HOST:$PORT_NAME, and localhost is no longer the host."),
	app.HostPort: differs("With a fixed port, an update stops each task before its successor starts. On a " +
		"host of both platforms, only one of them can have the port."),
	app.NetworkCheck:  {},
	app.HarmlessCheck: impossible("Swarm replaces every task that fails its check. Set failures to a large number."),
	app.HostVolume:    differs("The directory must exist on every node: Swarm doesn't create it."),
	app.Persistent:    impossible("Swarm doesn't keep a task with its data. Use a named volume and a constraint."),

	app.User:     {Fit: app.Differs, Says: "The user must exist in the image, or be a number.", Argument: "user"},
	app.Terminal: {Argument: "tty"},
	app.CPULimit: {Argument: "cpu_limit"},
	app.MemoryLimit: {Argument: "memory_limit", Value: func(s app.Setting) any {
		if mb, limited := s.Value.(float64); limited {
			return fmt.Sprintf("%.0fMB", mb)
		}
		return 0.0
	}},
	app.GPUs: impossible("Swarm knows GPUs only as generic resources. Declare them in the engines, and " +
		"reserve them with spec."),
	app.Fetch: impossible("Swarm fetches no files. Put them into the image. For the login to a registry, " +
		"use a login block."),
	app.StoredSecret: impossible("Swarm has its own secrets, and only as files. Declare them in the swarm " +
		"block, or use sensitive values in env."),
	app.ExternalVolume: impossible("Install the volume's driver on the nodes, and mount it with spec. " +
		"Only one platform can attach it at a time, so set overlap = false."),
	app.Privileged: impossible("Swarm has no privileged containers. List what the app needs in cap_add."),
	app.Capability: {Argument: "cap_add", Value: func(s app.Setting) any {
		return []string{"CAP_" + strings.TrimPrefix(strings.ToUpper(fmt.Sprint(s.Value)), "CAP_")}
	}},
	app.EngineOption: impossible("Swarm takes no options of docker run. Most have an argument in the swarm " +
		"block of the app, or a field in its spec."),
	app.AlwaysPull: {},
	app.Network: {Fit: app.Differs, Says: "Declare the network in the swarm block. It doesn't reach the tasks " +
		"of other platforms.", Argument: "networks", Value: condition("%[2]s")},
	app.StopGrace:    {Argument: "stop_grace"},
	app.Backoff:      differs("Swarm restarts a failed task after a constant time, restart_delay."),
	app.Unreachable:  differs("Swarm replaces a task as soon as its node is down."),
	app.StopOrder:    differs("Swarm chooses the tasks that end when an app shrinks."),
	app.Role:         differs("Swarm has no roles or reserved resources: tasks may run on every node."),
	app.Dependencies: differs("Swarm starts services in any order. Use after for the order of deployments."),
	app.Readiness: impossible("Swarm has one check, and a task gets traffic once it passes. Let the health " +
		"check fail until the app is ready."),
	app.OtherChecks: impossible("Swarm has one check. Write a health block, with a command if it needs HTTPS " +
		"or checks several things."),
	app.ServicePort: differs("Swarm has no service ports. If clients use this one, give the port a route with listen."),
	app.LabelledRoute: impossible("Labels for a proxy can't share traffic between platforms. Write a port " +
		"block with a route, and apply that first."),
	app.StopFirst: {Fit: app.Differs, Says: "An update replaces one task at a time, or update_parallelism.",
		Argument: "update_order", Value: func(app.Setting) any { return "stop-first" }},
	app.StartFirst: {},
	app.PerHost: {Fit: app.Differs, Says: "The limit also counts tasks of the old version, so an update stops " +
		"each task before its successor starts.", Argument: "max_per_node"},
	app.PerAttribute: impossible("Swarm limits tasks only per node. spread comes closest."),
	app.OnHost: {Fit: app.Differs, Says: "A node must have this name.", Argument: "constraints",
		Value: condition("node.hostname==%[2]s")},
	app.NotOnHost: {Argument: "constraints", Value: condition("node.hostname!=%[2]s")},
	app.AttributeIs: {Fit: app.Differs, Says: needsLabels, Argument: "constraints",
		Value: condition("node.labels.%s==%s")},
	app.AttributeIsNot: {Fit: app.Differs, Says: needsLabels, Argument: "constraints",
		Value: condition("node.labels.%s!=%s")},
	app.HostPattern: impossible("Swarm's constraints have no patterns. Give the matching nodes one label, " +
		"and require that in constraints."),
	app.Together:    impossible("Swarm can't keep tasks together. Choose one value of the label in constraints."),
	app.SpreadHosts: {},
	app.Spread: {Fit: app.Differs, Says: "Spreading is only a preference. " + needsLabels, Argument: "spread",
		Value: condition("node.labels.%[1]s")},
}
