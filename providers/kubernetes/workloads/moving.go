package workloads

import (
	"fmt"
	"maps"
	"math"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/kube"
)

func differs(says string) app.Equal    { return app.Equal{Fit: app.Differs, Says: says} }
func impossible(says string) app.Equal { return app.Equal{Fit: app.Impossible, Says: says} }

// listed returns the item of a list for a setting; format has the setting's key and value.
func listed(format string) func(app.Setting) any {
	return func(s app.Setting) any { return []string{fmt.Sprintf(format, s.Key, s.Value)} }
}

func percentage(s app.Setting) any {
	part, _ := s.Value.(float64)
	return fmt.Sprintf("%.0f%%", math.Floor(part*100+1e-6))
}

// uniqueBy returns the label of a limit of one task for each of its values.
func uniqueBy(s app.Setting) any {
	if s.Value != 1.0 {
		return []string{}
	} else if s.Feature == app.PerHost {
		return []string{hostLabel}
	}
	return []string{s.Key}
}

const (
	hostLabel   = "kubernetes.io/hostname"
	needsLabels = "Give the nodes this label, with kubectl label node."
	onlyOne     = "Kubernetes can only limit pods to 1. It has no higher limit; spread comes closest."
)

// takes says what becomes of each feature of an app on Kubernetes. Source: PodSpec, DeploymentSpec and
// CronJobSpec in the reference of its API.
var takes = map[app.Feature]app.Equal{
	app.NoImage: impossible("Kubernetes runs only containers. Put the program and the packages that it uses into " +
		"an image block, and run that on the present platform first."),
	app.Containers: differs("Kubernetes restarts a failed container alone, and the others keep running."),
	app.CPUShare:   {},
	app.NoMemory:   differs("Kubernetes has no default for memory, so it neither reserves nor limits any. Set memory."),
	app.Disk:       differs("Kubernetes doesn't limit disk space. It reserves space only with the argument disk."),
	app.ChosenPort: differs("The pod has its own address, and PORT_NAME is a port there. Only the cluster's network " +
		"reaches $HOST:$PORT_NAME, and localhost is no longer the host."),
	app.HostPort: differs("With a fixed port, an update stops each pod before its successor starts. On a host of " +
		"both platforms, only one of them can have the port."),
	app.RoutedPort: differs("A proxy block serves the route. If its hosts can't reach the addresses of pods, set " +
		"node_ports = true in the block of the cluster."),
	app.SecretValue:   {},
	app.NetworkCheck:  differs("The check connects to the address of the pod, not to 127.0.0.1."),
	app.HarmlessCheck: differs("A pod that fails its check keeps running, but gets no requests through its Service."),
	app.HostVolume:    differs("The directory is on the node of each pod. Many clusters forbid such volumes."),
	app.Persistent:    {},

	app.User: {Fit: app.Differs, Says: "The user must be a number.", Argument: "user",
		Value: func(s app.Setting) any {
			if s.Value == "root" {
				return "0"
			}
			return s.Value
		}},
	app.Terminal: {Argument: "tty"},
	app.CPULimit: {Argument: "cpu_limit"},
	app.MemoryLimit: {Argument: "memory_limit", Value: func(s app.Setting) any {
		if mb, limited := s.Value.(float64); limited {
			return fmt.Sprintf("%.0fMB", mb)
		}
		return 0.0
	}},
	app.GPUs: impossible("Install the vendor's device plugin, and ask for its resource in container_spec."),
	app.Fetch: {Fit: app.Differs, Says: "An init container downloads the files at each start, without a cache. It " +
		"keeps their names, and unpacks every archive. For the login to a registry, use image_pull_secrets.",
		Argument: "fetch", Value: func(s app.Setting) any {
			var uris []string
			for _, file := range (kube.Object{"files": s.Value}).Items("files") {
				uris = append(uris, file.Text("uri"))
			}
			return uris
		}},
	app.StoredSecret: impossible("Kubernetes has its own Secrets. Name them in env_secrets, or use sensitive " +
		"values in env."),
	app.ExternalVolume: impossible("Declare a PersistentVolumeClaim in a manifest, and mount it with pod_spec and " +
		"container_spec. Only one platform can attach it at a time, so set overlap = false."),
	app.Privileged: {Argument: "privileged"},
	app.Capability: {Argument: "cap_add", Value: func(s app.Setting) any {
		return []string{strings.TrimPrefix(strings.ToUpper(fmt.Sprint(s.Value)), "CAP_")}
	}},
	app.EngineOption: impossible("Kubernetes takes no options of docker run. Most have a field in pod_spec or " +
		"container_spec."),
	app.AlwaysPull:   {Argument: "image_pull_policy", Value: func(app.Setting) any { return "Always" }},
	app.Network:      differs("All pods share the cluster's network. It doesn't reach the tasks of other platforms."),
	app.StopGrace:    {Argument: "stop_grace"},
	app.Backoff:      differs("Kubernetes restarts a failed container in place after 10 s, doubling up to 5 minutes."),
	app.Unreachable:  differs("Kubernetes replaces a pod 5 minutes after its node has become unreachable."),
	app.StopOrder:    differs("Kubernetes chooses the pods that end when an app shrinks."),
	app.Role:         differs("Kubernetes has no roles or reserved resources: pods may run on every node."),
	app.Dependencies: differs("Kubernetes starts pods in any order. Use after for the order of deployments."),
	app.Readiness: impossible("A readiness probe runs permanently, and takes a pod out of its Service. Let the " +
		"health check fail until the app is ready, or set readinessProbe in container_spec."),
	app.OtherChecks: impossible("A container has one health check. Write a health block, with a command if it " +
		"needs HTTPS or checks several things."),
	app.ServicePort: differs("Clients in the cluster use the app's Service. For others, set service_type."),
	app.LabelledRoute: impossible("Ingress controllers don't read these labels. Write a port block with a route, " +
		"and apply that first."),
	app.StopFirst:    {Argument: "max_unavailable", Value: percentage},
	app.StartFirst:   {Argument: "max_surge", Value: percentage},
	app.PerHost:      {Fit: app.Differs, Says: onlyOne, Argument: "unique", Value: uniqueBy},
	app.PerAttribute: {Fit: app.Differs, Says: onlyOne + " " + needsLabels, Argument: "unique", Value: uniqueBy},
	app.OnHost: {Fit: app.Differs, Says: "A node must have this name.", Argument: "constraints",
		Value: listed(hostLabel + "=%[2]s")},
	app.NotOnHost:      {Argument: "constraints", Value: listed(hostLabel + "!=%[2]s")},
	app.AttributeIs:    {Fit: app.Differs, Says: needsLabels, Argument: "constraints", Value: listed("%s=%s")},
	app.AttributeIsNot: {Fit: app.Differs, Says: needsLabels, Argument: "constraints", Value: listed("%s!=%s")},
	app.HostPattern: impossible("Kubernetes has no patterns for nodes. Give the matching nodes one label, and " +
		"require that in constraints."),
	app.Together:    impossible("Choose one value of the label in constraints, or set a podAffinity in pod_spec."),
	app.SpreadHosts: {Argument: "spread", Value: func(app.Setting) any { return []string{hostLabel} }},
	app.Spread:      {Fit: app.Differs, Says: needsLabels, Argument: "spread", Value: listed("%[1]s")},
}

func jobTakes() map[app.Feature]app.Equal {
	out := maps.Clone(takes)
	out[app.Scheduled] = differs("starting_deadline limits only how late a run is created; its pod can wait for a " +
		"node without a limit. concurrent = false doesn't count manual runs, or runs on another platform.")
	out[app.Retries] = app.Equal{Fit: app.Differs, Says: "Kubernetes counts the attempts of a run instead of their " +
		"time. Its deadline also stops a pod that still runs.", Argument: "retries",
		Value: func(app.Setting) any { return 6.0 }} // the default of backoffLimit
	out[app.Backoff] = differs("Kubernetes replaces a failed pod after 10 s, doubling up to 6 minutes.")
	return out
}
