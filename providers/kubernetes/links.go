package kubernetes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// The functions of this file read the links of one kind each; see references.

const (
	ingressClassKind = "networking.k8s.io/IngressClass"
	priorityKind     = "scheduling.k8s.io/PriorityClass"
)

// port names a port by its name or number, and is "" for nil.
func port(v any) string {
	if v == nil {
		return ""
	}
	return fmt.Sprint("the port ", v)
}

func key(name string) string {
	if name == "" {
		return ""
	}
	return "the key " + name
}

// beside returns a link to an object in the namespace of another.
func beside(o kube.Object, kind, name string) link {
	return link{kind: kind, namespace: namespaceOf(o), name: name}
}

func containers(pod kube.Object) []kube.Object {
	return append(pod.Items("spec.containers"), pod.Items("spec.initContainers")...)
}

func backends(ingress kube.Object) (links []link) {
	add := func(backend kube.Object, address string) {
		if backend != nil {
			l := beside(ingress, serviceKind, backend.Text("service.name"))
			l.part = cmp.Or(port(backend.Get("service.port.name")), port(backend.Get("service.port.number")))
			l.address = address
			links = append(links, l)
		}
	}
	add(ingress.Part("spec.defaultBackend"), "http://*/")
	for _, rule := range rulesOf(ingress) {
		for _, p := range rule.Items("http.paths") {
			add(p.Part("backend"), address(rule, p))
		}
	}
	return links
}

// ingressSettings includes annotations such as auth-secret, whose value is NAME or NAMESPACE/NAME.
func ingressSettings(ingress kube.Object) []link {
	links := []link{{kind: ingressClassKind, name: ingress.Text("spec.ingressClassName")}}
	links = append(links, beside(ingress, secretKind, ingress.Text("spec.tls.externalCertificate.name")))
	for _, tls := range ingress.Items("spec.tls") {
		links = append(links, beside(ingress, secretKind, tls.Text("secretName")))
	}
	for _, name := range slices.Sorted(maps.Keys(ingress.Part("metadata.annotations"))) {
		if strings.HasSuffix(name, "-secret") {
			secret := strings.TrimPrefix(ingress.Annotation(name), namespaceOf(ingress)+"/")
			links = append(links, beside(ingress, secretKind, secret))
		}
	}
	return links
}

func routeBackends(route kube.Object) (links []link) {
	for _, rule := range route.Items("spec.rules") {
		for _, ref := range rule.Items("backendRefs") {
			links = append(links, link{kind: ref.Text("group") + "/" + cmp.Or(ref.Text("kind"), "Service"),
				namespace: cmp.Or(ref.Text("namespace"), namespaceOf(route)), name: ref.Text("name"),
				part: port(ref["port"])})
		}
	}
	return links
}

func endpoints(service kube.Object) []link {
	if len(service.Part("spec.selector")) == 0 {
		return nil
	}
	l := link{kind: podKind, namespace: namespaceOf(service),
		selector: kube.Object{"matchLabels": service.Part("spec.selector")}}
	links := []link{l}
	for _, p := range service.Items("spec.ports") {
		l.part = cmp.Or(port(p["targetPort"]), port(p["port"]))
		links = append(links, l)
	}
	return links
}

// podSources are the fields of volumes and variables that name an object, and the field in them with its name.
var podSources = []struct{ path, name, kind string }{
	{"secret", "secretName", secretKind}, {"secret", "name", secretKind}, {"secretRef", "name", secretKind},
	{"valueFrom.secretKeyRef", "name", secretKind}, {"csi.nodePublishSecretRef", "name", secretKind},
	{"configMap", "name", configKind}, {"configMapRef", "name", configKind},
	{"valueFrom.configMapKeyRef", "name", configKind}, {"persistentVolumeClaim", "claimName", claimKind},
}

// podSettings leaves out optional sources, without which a pod still starts.
func podSettings(workload kube.Object) []link {
	pod := podOf(workload)
	links := append(pullSecrets(workload, pod.Part("spec")),
		beside(workload, accountKind, pod.Text("spec.serviceAccountName")),
		link{kind: priorityKind, name: pod.Text("spec.priorityClassName")})
	var users []kube.Object
	for _, volume := range pod.Items("spec.volumes") {
		users = slices.Concat(users, []kube.Object{volume}, volume.Items("projected.sources"))
	}
	for _, c := range containers(pod) {
		users = slices.Concat(users, c.Items("env"), c.Items("envFrom"))
	}
	for _, user := range users {
		for _, row := range podSources {
			source := user.Part(row.path)
			if source.Text(row.name) == "" || source["optional"] == true {
				continue
			}
			l := beside(workload, row.kind, source.Text(row.name))
			for _, item := range append([]kube.Object{source}, source.Items("items")...) {
				l.part = key(item.Text("key"))
				links = append(links, l)
			}
			if row.kind != claimKind && source["items"] == nil && source["key"] == nil {
				links = append(links, mountedKeys(pod, user.Text("name"), l)...)
			}
		}
	}
	return links
}

// mountedKeys returns the keys of a volume's source that a subPath mounts. A missing one becomes an empty directory.
func mountedKeys(pod kube.Object, volume string, source link) (links []link) {
	for _, c := range containers(pod) {
		for _, use := range c.Items("volumeMounts") {
			if use["name"] == volume && use.Text("subPath") != "" {
				source.part = key(use.Text("subPath"))
				links = append(links, source)
			}
		}
	}
	return links
}

func pullSecrets(o, holder kube.Object) []link {
	return providers.Map(holder.Items("imagePullSecrets"), func(ref kube.Object) link {
		return beside(o, secretKind, ref.Text("name"))
	})
}

func accountSecrets(account kube.Object) []link { return pullSecrets(account, account) }

func setSettings(set kube.Object) []link {
	links := []link{beside(set, serviceKind, set.Text("spec.serviceName"))}
	for _, template := range volumesOf(set) {
		for n := range set.Int("spec.replicas") {
			claim := fmt.Sprintf("%s-%s-%d", template, set.Name(), set.Int("spec.ordinals.start")+n)
			links = append(links, beside(set, claimKind, claim))
		}
	}
	return links
}

func scaleTarget(autoscaler kube.Object) []link {
	ref := autoscaler.Part("spec.scaleTargetRef")
	return []link{beside(autoscaler, kindOf(ref), ref.Text("name"))}
}

func budgetPods(budget kube.Object) []link {
	return []link{{kind: podKind, namespace: namespaceOf(budget), selector: budget.Part("spec.selector")}}
}

// peers returns the pods that a network policy admits traffic from or to.
func peers(policy kube.Object) (links []link) {
	for _, d := range directions {
		for _, g := range d.grants(policy) {
			if g.peer == nil || g.peer["ipBlock"] != nil {
				continue
			}
			l := link{kind: podKind, selector: kube.Object{}, namespaces: g.peer.Part("namespaceSelector")}
			maps.Copy(l.selector, g.peer.Part("podSelector"))
			if l.namespaces == nil {
				l.namespace = namespaceOf(policy)
			}
			links = append(links, l)
		}
	}
	return links
}

func peerNamespaces(policy kube.Object) (links []link) {
	for _, l := range peers(policy) {
		links = append(links, link{kind: namespaceKind, namespaces: l.namespaces})
	}
	return links
}

// calledService returns the link of a ServiceReference.
func calledService(ref kube.Object) link {
	return link{kind: serviceKind, namespace: ref.Text("namespace"), name: ref.Text("name"), part: port(ref["port"])}
}

func webhooks(configuration kube.Object) []link {
	return providers.Map(configuration.Items("webhooks"), func(hook kube.Object) link {
		return calledService(hook.Part("clientConfig.service"))
	})
}

func apiServer(api kube.Object) []link { return []link{calledService(api.Part("spec.service"))} }

func boundRole(binding kube.Object) []link {
	l := link{kind: rbacGroup + "/" + binding.Text("roleRef.kind"), name: binding.Text("roleRef.name")}
	if binding.Text("roleRef.kind") == "Role" {
		l.namespace = namespaceOf(binding)
	}
	return []link{l}
}

func subjects(binding kube.Object) []link {
	return providers.Map(binding.Items("subjects"), func(s kube.Object) link {
		return link{kind: "/" + s.Text("kind"), namespace: cmp.Or(s.Text("namespace"), namespaceOf(binding)),
			name: s.Text("name")}
	})
}
