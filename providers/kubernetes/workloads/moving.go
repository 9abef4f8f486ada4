package workloads

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
)

func differs(says string) app.Equal { return app.Equal{Fit: app.Differs, Says: says} }

func advised(row app.Equal, a app.Advice) app.Equal {
	row.Advice = a
	return row
}

type arguments = app.Arguments

// carried is a row that sets one argument, which may be an entry of an object, with dots between their names.
func carried(says, path string, value func(app.Setting) any) app.Equal {
	row := app.Equal{Says: says, Arguments: func(s app.Setting) arguments {
		out := kube.Object{}
		out.Set(path, value(s))
		return out
	}}
	if says != "" {
		row.Fit = app.Differs
	}
	return row
}

func same(s app.Setting) any { return s.Value }

// listed returns the item of a list for a setting; format has the setting's key and value.
func listed(format string) func(app.Setting) any {
	return func(s app.Setting) any { return []string{fmt.Sprintf(format, s.Key, s.Value)} }
}

func percentage(s app.Setting) any {
	if s.Key == "one" {
		return "1"
	}
	part, _ := s.Value.(float64)
	return fmt.Sprintf("%.0f%%", math.Floor(part*100+1e-6))
}

// limited is the row for a limit of tasks for each value of a label.
func limited(label func(app.Setting) string) app.Equal {
	return app.Equal{For: func(s app.Setting, _ func(string) bool) app.Equal {
		if s.Value != 1.0 {
			return differs("Kubernetes can only limit pods to 1, so this limit is gone. spread comes closest.")
		}
		return carried("", "unique", func(s app.Setting) any { return []string{label(s)} })
	}}
}

// labelled completes a row that needs a label on the nodes.
func labelled(row app.Equal) app.Equal {
	return app.Equal{For: func(s app.Setting, sets func(string) bool) app.Equal {
		out := row
		if row.For != nil {
			out = row.For(s, sets)
		}
		if out.Fit != app.Same || sets(app.LabelArgument+app.NodeLabel(s)) {
			return out
		}
		lacking := app.Unlabelled(s)
		if !sets("control_planes") {
			lacking.Advice = app.Remind("Give the nodes the label %s, with kubectl label node.", app.NodeLabel(s))
		}
		lacking.Arguments = out.Arguments
		return lacking
	}}
}

func capability(s app.Setting) any {
	return []string{strings.TrimPrefix(strings.ToUpper(fmt.Sprint(s.Value)), "CAP_")}
}

// numbers are the users that have the same number in all distributions.
var numbers = map[any]string{"root": "0", "nobody": "65534"}

func takeUser(s app.Setting, sets func(string) bool) app.Equal {
	name := cmp.Or(numbers[s.Value], fmt.Sprint(s.Value))
	if !sets("user") && !user.MatchString(name) {
		return app.Work("Kubernetes knows users only by number.",
			app.Advise("Set user in the kubernetes block to the number that %s has in the image.", name))
	}
	return carried("", "user", func(app.Setting) any { return name })
}

func takeOwnAddress(s app.Setting, _ func(string) bool) app.Equal {
	if s.Key == app.BesideFixedPort {
		return app.Work("It uses HOST, which is the node for an app with a fixed host port. Its other ports don't "+
			"answer there.", app.Advise("Give each port of an app that advertises HOST a fixed number with host."))
	}
	return differs("HOST is the address of the pod, which only the cluster's network reaches.")
}

func takeFiles(s app.Setting, sets func(string) bool) app.Equal {
	row := differs("An init container puts the files into $MESOS_SANDBOX once for each pod, without a cache. " +
		"After a crash, the command finds them as it left them. Its default image doesn't verify certificates; see " +
		"fetch_image. A file of the agent must be on every node.")
	row.Advice = app.Remind("Check that the command can run twice on its fetched files: with cp instead of mv, and " +
		"mkdir -p.")
	if sets("fetch") {
		return row
	}
	if why := s.Value.(app.Files).Problem(schemes...); why != "" {
		return app.Work(why, app.CorrectFetch)
	}
	row.Argument = "fetch"
	return row
}

func takeLogin(s app.Setting, sets func(string) bool) app.Equal {
	if sets("image_pull_secrets") {
		return app.Equal{}
	}
	create := app.Remind("Unpack the fetched login, and run: kubectl create secret docker-registry %s "+
		"--from-file=.dockerconfigjson=.docker/config.json", s.Value)
	if s.Key == ".dockercfg" {
		create = app.Remind("Run: kubectl create secret generic %s --type=kubernetes.io/dockercfg "+
			"--from-file=.dockercfg", s.Value)
	}
	says := fmt.Sprintf("Nodes pull the image with the Secret %s instead.", s.Value)
	return advised(carried(says, "image_pull_secrets", listed("%[2]s")), create)
}

func takeRoute(_ app.Setting, sets func(string) bool) app.Equal {
	if sets("node_ports") {
		return app.Equal{}
	}
	return app.Equal{Fit: app.Differs, General: true, Says: "A proxy block sends the requests of routes to the pods.",
		Advice: app.Advise("If its hosts can't reach the addresses of pods, set node_ports = true in the block of " +
			"the cluster.")}
}

func takePinnedRoute(_ app.Setting, sets func(string) bool) app.Equal {
	if sets("node_ports") {
		return differs("A node port chooses the pod, so neither sticky nor a BALANCE label keeps requests on one.")
	}
	return app.Equal{}
}

func takeHostname(s app.Setting, _ func(string) bool) app.Equal {
	if !kubernetes.DNSLabel.MatchString(fmt.Sprint(s.Value)) {
		return app.Work("The host name of a pod has only lower case letters, digits and dashes, so it has no domain.",
			app.Advise("Shorten the parameter hostname to a plain name, and let callers use the app's Service."))
	}
	return carried("", "pod_spec.hostname", same)
}

func sharedMemory(s app.Setting) arguments {
	source := object{"medium": "Memory", "sizeLimit": quantity(providers.Size(s.Value.(int64)))}
	return arguments{
		"pod_spec":       object{"volumes": []object{{"name": "shm", "emptyDir": source}}},
		"container_spec": object{"volumeMounts": []object{{"name": "shm", "mountPath": "/dev/shm"}}},
	}
}

func sysctl(s app.Setting) any { return []object{{"name": s.Key, "value": s.Value}} }

// gpus asks for the only make that Mesos supports.
func gpus(s app.Setting) any { return object{"nvidia.com/gpu": fmt.Sprint(s.Value)} }

func resolverOption(s app.Setting) any {
	name, value, _ := strings.Cut(fmt.Sprint(s.Value), ":")
	option := object{"name": name}
	put(option, "value", value)
	return []object{option}
}

const (
	usual = "On Kubernetes, a failed container restarts in place after 10 s, doubling up to 5 minutes. " +
		"Unlike on Mesos, it keeps its sandbox, so its command must be able to run there twice. A pod on an " +
		"unreachable node is replaced after 5 minutes. Unless an app says otherwise, an update adds a quarter of its " +
		"pods at a time, and a pod has 10 s to stop. Only the first process gets SIGTERM. A port that Marathon has " +
		"picked on the host is gone: PORT0 is the port in the pod, and localhost is the pod. MARATHON_APP_VERSION, " +
		"MESOS_CONTAINER_NAME and the variables for GPUs and for resources of 0 aren't set. Checks connect to the " +
		"address of the pod. An unhealthy pod gets requests until its check has failed as often as failures says. " +
		app.NewerImages
	usualOfJobs = "On Kubernetes, a run has a network of its own unless a finding says otherwise, and lacks most " +
		"variables that Mesos and its frameworks set. The history of runs starts again. " + app.NewerImages
)

const (
	hostLabel = "kubernetes.io/hostname"
	keepsLogs = "Kubernetes has no logging drivers. It keeps the logs on the node, where a collector can read them."
)

// takes says what becomes of each feature of an app on Kubernetes. Source: PodSpec, DeploymentSpec and
// CronJobSpec in the reference of its API.
var takes = map[app.Feature]app.Equal{
	app.NoImage:   app.Work("Kubernetes runs only containers.", app.NameImage),
	app.BaseImage: {Fit: app.Differs, Says: app.NoImageEffects, Advice: app.CheckBaseImage, Argument: "workdir"},
	app.Label: {For: func(s app.Setting, _ func(string) bool) app.Equal {
		if annotationOf(s.Key) == s.Key {
			return app.Equal{}
		}
		return differs("Kubernetes doesn't accept this name, so its annotation gets another one.")
	}},
	app.Containers: differs("Kubernetes restarts a failed container alone, and the others keep running."),
	app.CPUShare:   {},
	app.NoMemory: advised(differs("Kubernetes has no default for memory, so it neither reserves nor limits any."),
		app.SetMemory),
	app.Disk: differs("Kubernetes doesn't limit disk space. It reserves space only with the argument disk."),
	app.ChosenPort: advised(differs("The pod has its own address, and PORT_NAME is a port there. Only the cluster's "+
		"network reaches $HOST:$PORT_NAME, and localhost is no longer the host."), app.DeclarePorts),
	app.HostPort: differs("With a fixed port, an update stops each pod before its successor starts. With max_surge, " +
		"which upgradeStrategy may set, it can wait for another node instead. On a host of both platforms, " +
		"only one of them can have the port. HOST is the node, where only the fixed ports answer."),
	app.PinnedRoute:   {For: takePinnedRoute},
	app.RoutedPort:    {For: takeRoute},
	app.SecretValue:   {},
	app.LocalCheck:    differs("The check connects to the address of the pod, not to 127.0.0.1."),
	app.HarmlessCheck: differs("A pod that fails its check keeps running, but gets no requests through its Service."),
	app.HostVolume: differs("The directory is on the node of each pod. A node that lacks it makes an empty one, " +
		"which only root can write to. Many clusters forbid such volumes."),
	app.Persistent: {},
	app.Copied:     differs(app.CopyEffects),
	app.Disposable: differs(app.DisposalEffects),
	app.DockerFiles: app.Work("It uses Docker on its host, which works only if the nodes have it. Most run containerd "+
		"or CRI-O instead, whose pods and images Docker doesn't see.",
		app.Advise("Let it use Kubernetes' API instead of Docker, and remove the volume.")),

	app.User:          {For: takeUser},
	app.Terminal:      {Argument: "tty"},
	app.CPULimit:      {Argument: "cpu_limit"},
	app.MemoryLimit:   carried("", "memory_limit", app.Megabytes),
	app.GPUs:          carried("The nodes need NVIDIA's device plugin.", "container_spec.resources.limits", gpus),
	app.Fetch:         {For: takeFiles},
	app.RegistryLogin: {For: takeLogin},
	app.Directory:     {Argument: "workdir"},
	app.HostNetwork: {Fit: app.Differs, Argument: "host_network", Says: "The pods use the network of their node, " +
		"which many clusters forbid. An update stops each pod before its successor starts."},
	app.OwnAddress: {For: takeOwnAddress},
	app.CheckOfHost: app.Work("The check asks HOST for a port that only the pod has. With a fixed host port, HOST is "+
		"the node.", app.CheckLocally),
	app.StoredSecret: app.Work("Kubernetes has its own Secrets, which env_secrets names.", app.ReplaceSecret),
	app.ExternalVolume: app.Work("Kubernetes has its own drivers for volumes, and only one platform can attach "+
		"this one.",
		app.Advise("When the app moves, replace the external volume by a PersistentVolumeClaim in a manifest, "+
			"mounted with pod_spec and container_spec. Set overlap = false.")),
	app.Privileged:   {Argument: "privileged"},
	app.Capability:   carried("", "cap_add", capability),
	app.NoCapability: carried("", "container_spec.securityContext.capabilities.drop", capability),
	app.ReadOnlyRoot: carried("", "container_spec.securityContext.readOnlyRootFilesystem", same),
	app.Entrypoint:   carried("", "entrypoint", listed("%[2]s")),
	app.Hostname:     {For: takeHostname},
	app.ExtraHost: carried("", "pod_spec.hostAliases", func(s app.Setting) any {
		return []object{{"ip": s.Value, "hostnames": []string{s.Key}}}
	}),
	app.NameServer: {Fit: app.Differs, Says: "With its own name servers, a pod doesn't find the cluster's Services.",
		Arguments: func(s app.Setting) arguments {
			return arguments{"pod_spec": object{"dnsPolicy": "None",
				"dnsConfig": object{"nameservers": []any{s.Value}}}}
		}},
	app.SearchDomain: carried("With the cluster's name server, its own domains are searched first.",
		"pod_spec.dnsConfig.searches", listed("%[2]s")),
	app.ResolverOption: carried("", "pod_spec.dnsConfig.options", resolverOption),
	app.ContainerLabel: carried("It becomes an annotation of the pods.", "pod_annotations",
		func(s app.Setting) any { return object{s.Key: s.Value} }),
	app.Sysctl: carried("The kubelet refuses most kernel parameters, unless allowedUnsafeSysctls has them.",
		"pod_spec.securityContext.sysctls", sysctl),
	app.LowPorts:     carried("", "pod_spec.securityContext.sysctls", sysctl), // every kubelet allows this one
	app.SharedMemory: {Arguments: sharedMemory},
	app.Init: carried("The pod's own first process reaps orphans, and passes no signals on.",
		"pod_spec.shareProcessNamespace", same),
	app.LogDriver: differs(keepsLogs),
	app.LogOption: differs(keepsLogs),
	app.Ulimit:    differs("Pods get the limits of the container runtime on their node."),
	app.StopSignal: app.Work("Kubernetes sends the signal that the image names.",
		app.Advise("Set STOPSIGNAL in the image, and remove the parameter.")),
	app.EngineOption: {For: func(s app.Setting, _ func(string) bool) app.Equal {
		return app.Work("This option of docker run isn't translated.",
			app.Advise("When the app moves, replace the parameter %s by a field in pod_spec or container_spec.", s.Key))
	}},
	app.Network: advised(differs("All pods share the cluster's network, which doesn't reach the tasks of other "+
		"platforms."), app.Remind("If the old network keeps others out, declare a NetworkPolicy in a manifest.")),
	app.NetworkAlias: app.Work("Pods have no aliases.", app.Advise("Declare a Service with the name of the alias and "+
		"clusterIP: None in a manifest, and remove the parameter.")),
	app.AlwaysPull:   carried("", "image_pull_policy", func(app.Setting) any { return "Always" }),
	app.StopGrace:    {Argument: "stop_grace"},
	app.Backoff:      differs("Kubernetes restarts a failed container in place after 10 s, doubling up to 5 minutes."),
	app.Unreachable:  differs("Kubernetes replaces a pod 5 minutes after its node has become unreachable."),
	app.StopOrder:    differs("Kubernetes chooses the pods that end when an app shrinks."),
	app.Role:         differs("Kubernetes has no roles or reserved resources: pods may run on every node."),
	app.Dependencies: advised(differs("Kubernetes starts pods in any order."), app.UseAfter),
	app.Readiness: {Fit: app.Differs, Says: "The readiness check runs permanently, not only in a deployment, and " +
		"takes a pod out of its Service.", Block: "readiness"},
	app.ServicePort: advised(differs("Its service port ends. Pods can use the app's Service, and others can with "+
		"service_type."), app.KeepPort),
	app.StopFirst:    carried("", "max_unavailable", percentage),
	app.StartFirst:   carried("", "max_surge", percentage),
	app.PerHost:      limited(func(app.Setting) string { return hostLabel }),
	app.PerAttribute: labelled(limited(func(s app.Setting) string { return s.Key })),
	app.OnHost:       carried("A node must have this name.", "constraints", listed(hostLabel+"=%[2]s")),
	app.NotOnHost: advised(carried(app.ExcludesByName, "constraints", listed(hostLabel+"!=%[2]s")),
		app.CheckNodeName),
	app.AttributeIs:    labelled(carried("", "constraints", listed("%s=%s"))),
	app.AttributeIsNot: labelled(carried("", "constraints", listed("%s!=%s"))),
	app.HostPattern:    app.Work("Kubernetes has no patterns for nodes.", app.LabelNodes),
	app.Together:       app.Work("Only a podAffinity in pod_spec keeps pods together.", app.ChooseValue),
	app.SpreadHosts:    carried("", "spread", func(app.Setting) any { return []string{hostLabel} }),
	app.Spread:         labelled(carried("", "spread", listed("%[1]s"))),
}

func jobTakes() map[app.Feature]app.Equal {
	out := maps.Clone(takes)
	out[app.Scheduled] = differs("starting_deadline limits only how late a run is created; its pod can wait for a " +
		"node without a limit. concurrent = false doesn't count manual runs, or runs on another platform.")
	out[app.Retries] = app.Equal{For: func(s app.Setting, sets func(string) bool) app.Equal {
		const delays = "Kubernetes tries again after 10 s, doubling up to 6 minutes."
		if s.Value != nil {
			return carried(delays, "retries", same)
		}
		row := carried(delays, "retries", func(app.Setting) any { return 6 }) // the default of backoffLimit
		if !sets("retries") && !sets("deadline") {
			row.Says = "A failed run is tried again 6 times, however long that takes."
			row.Advice = app.Advise("To limit the attempts, set retries in the kubernetes block, or deadline, which " +
				"also stops a pod that still runs.")
		}
		return row
	}}
	out[app.RunDeadline] = app.Equal{Fit: app.Differs, Says: "The time counts for all attempts of a run together.",
		Argument: "deadline"}
	out[app.Backoff] = differs("Kubernetes replaces a failed pod after 10 s, doubling up to 6 minutes.")
	return out
}
