package workloads

import (
	"github.com/zclconf/go-cty/cty"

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
	fields   = providers.Attr[cty.Value]
)

// Pod has the arguments of the nested block kubernetes that apps and jobs share.
type Pod struct {
	Namespace      word `cf:"namespace" doc:"namespace of the generated objects; default: that of the cluster's block"`
	ServiceAccount word `cf:"service_account" doc:"service account of the pods; if unset, the pods get no API token"`

	Constraints words `cf:"constraints" doc:"constraints on node labels, such as \"disk=ssd\" or \"kubernetes.io/hostname!=n1\""`

	CPULimit    providers.Attr[float64] `cf:"cpu_limit" doc:"CPU limit of a container; cpus is only a reservation"`
	MemoryLimit size                    `cf:"memory_limit" doc:"memory limit of a container, 0 for no limit; default: memory"`

	PullSecrets words    `cf:"image_pull_secrets" doc:"Secrets with the registry credentials for image pulls"`
	PullPolicy  word     `cf:"image_pull_policy" doc:"Always, IfNotPresent or Never; default: Always for the tag latest, otherwise IfNotPresent"`
	Entrypoint  words    `cf:"entrypoint" doc:"overrides the image's entrypoint; a list in command supplies the arguments"`
	User        word     `cf:"user" doc:"numeric UID, or UID:GID"`
	Directory   word     `cf:"workdir" was:"directory" doc:"working directory"`
	HostNetwork flag     `cf:"host_network" doc:"pods use the network of their node, where each port must be fixed"`
	Privileged  flag     `cf:"privileged" doc:"containers have all capabilities and the devices of the node"`
	CapAdd      words    `cf:"cap_add" doc:"capabilities to add, such as \"NET_ADMIN\""`
	Restricted  flag     `cf:"restricted" doc:"pods meet the Pod Security Standard restricted, without a fixed user: no root, no capabilities, no new privileges"`
	SCC         word     `cf:"scc" doc:"on OpenShift, the SecurityContextConstraints that the pods need, such as anyuid for root; the pods get a dedicated service account that may use them"`
	TTY         flag     `cf:"tty" doc:"allocate a TTY"`
	StopGrace   duration `cf:"stop_grace" doc:"time between SIGTERM and SIGKILL; default: 10s"`

	Variables  flag                      `cf:"variables" doc:"false omits PORT, HOST and the other environment variables that tasks get on Marathon; default: true"`
	EnvSecrets words                     `cf:"env_secrets" doc:"existing Secrets whose keys all become environment variables"`
	Fetch      providers.Attr[app.Files] `cf:"fetch" reaches:"url:fetch url:uri" doc:"files that an init container puts into $MESOS_SANDBOX: objects with uri, path, extract and executable, or plain URLs, for which archives are extracted and other files are made executable"`
	FetchImage word                      `cf:"fetch_image" reaches:"image" doc:"image of the init container for fetch, with sh, wget, unzip, and a tar that detects compression; default: that of the cluster, or busybox:1.37"`

	PodLabels      pairs  `cf:"pod_labels" doc:"labels of the pods"`
	PodAnnotations pairs  `cf:"pod_annotations" doc:"annotations of the pods"`
	PodSpec        fields `cf:"pod_spec" reaches:"image:image" doc:"other fields of the pod's spec, with the API's field names, such as { tolerations = [{ operator = \"Exists\" }] }; lists are appended to"`
	ContainerSpec  fields `cf:"container_spec" reaches:"image:image" doc:"other fields of each container, such as { volumeMounts = [{ name = \"config\", mountPath = \"/etc/web\" }] }"`
}

// Block is the nested block kubernetes of an app.
type Block struct {
	Pod
	Unique words `cf:"unique" doc:"node labels whose value must differ for each pod (anti-affinity), such as \"kubernetes.io/hostname\""`
	Spread words `cf:"spread" doc:"node labels to spread the pods evenly across, such as \"topology.kubernetes.io/zone\""`

	MaxSurge       word     `cf:"max_surge" doc:"pods that an update may add, as a number or a percentage; default: 25%, but 0 with a fixed host port"`
	MaxUnavailable word     `cf:"max_unavailable" doc:"pods that may be unavailable during an update; default: 0, but 1 if max_surge is 0"`
	Drain          duration `cf:"drain" doc:"time that a pod with ports keeps running after it has left its Service; default: 5s"`
	StorageClass   word     `cf:"storage_class" doc:"storage class of volumes with size; default: that of the cluster"`

	Readiness *app.Health `cf:"readiness,block" doc:"readiness probe that decides whether a pod gets requests, instead of health; grace has no effect"`

	ServiceType        word  `cf:"service_type" doc:"ClusterIP (default), NodePort or LoadBalancer; with the last two, proxies use the node ports"`
	ServiceAnnotations pairs `cf:"service_annotations" doc:"annotations of the Service"`
	Ingress            flag  `cf:"ingress" doc:"create an Ingress for the app's routes; proxies leave these routes to the cluster's ingress controller"`
	IngressKind        word  `cf:"ingress_kind" doc:"Ingress (default), or Route for one OpenShift Route per port; also applies to app export"`
	IngressClass       word  `cf:"ingress_class" doc:"class of the Ingress; default: that of the cluster"`
	IngressTLS         word  `cf:"ingress_tls" doc:"Secret with the certificate for the host names of the routes"`
	IngressAnnotations pairs `cf:"ingress_annotations" doc:"annotations of the Ingress"`
}

// JobBlock is the nested block kubernetes of a job.
type JobBlock struct {
	Pod
	Retries  number   `cf:"retries" doc:"how many times a failed pod is replaced before the run fails; default: 0"`
	Deadline duration `cf:"deadline" doc:"time after which a run is stopped, and fails"`
}
