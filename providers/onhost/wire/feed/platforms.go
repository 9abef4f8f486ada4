package feed

// The values of Access.Kind.
const (
	Marathon   = "marathon"
	Swarm      = "swarm"
	Kubernetes = "kubernetes"
)

// UsualFramework is the name with which Marathon registers by default.
const UsualFramework = "marathon"

// KubernetesLogin is the content of the file Access.Login.
type KubernetesLogin struct {
	Access
	// Namespace is the one whose apps are named without it.
	Namespace string `json:"namespace"`
}

// ToPodsAnnotation marks a Service whose routes lead to its pods. Its node ports are only for SRV records.
const ToPodsAnnotation = "clusterform.routes-to-pods"

// KubernetesReads has the resources that the follower lists and watches, by API group.
var KubernetesReads = map[string][]string{"": {"nodes", "services"}, "discovery.k8s.io": {"endpointslices"},
	"policy": {"poddisruptionbudgets"}}
