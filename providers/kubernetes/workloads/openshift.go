package workloads

import (
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
)

// This file writes what OpenShift and other hardened clusters need: Routes, pods that meet the Pod Security Standard
// restricted, and the right to a SecurityContextConstraints object (SCC).

const rbac = "rbac.authorization.k8s.io"

var (
	account     = kube.Kind{APIVersion: "v1", Name: "ServiceAccount"}
	role        = kube.Kind{APIVersion: rbac + "/v1", Name: "Role"}
	roleBinding = kube.Kind{APIVersion: rbac + "/v1", Name: "RoleBinding"}

	// rareKinds are parts that few workloads have, and that some logins can't list.
	rareKinds = []kube.Kind{kubernetes.Routes, roleBinding, role, account}
)

// openShiftRoute adds the Route for a port's route with this index. Source: route/v1 of OpenShift's API.
func (w *writer) openShiftRoute(b *Block, p port, index int) {
	r, name := p.Routes[index], w.workload.name+"."+p.inPod
	if index > 0 {
		name += "." + strconv.Itoa(index+1)
	}
	if strings.HasPrefix(r.Host.V, "*") {
		w.errorf(r.Host.At, "Wildcard in a Route", "A Route needs one host name. Write a route block for each.")
	}
	spec := object{"host": strings.ToLower(r.Host.V), "to": object{"kind": service.Name, "name": w.workload.name},
		"port": object{"targetPort": p.inPod}}
	put(spec, "path", r.Path.V)
	if b.IngressTLS.Set || r.HTTPSOnly.V {
		spec["tls"] = object{"termination": "edge", "insecureEdgeTerminationPolicy": "Redirect"}
		put(spec, "tls.externalCertificate.name", b.IngressTLS.V)
	}
	w.add(kubernetes.Routes, b.IngressAnnotations.V, spec).Set("metadata.name", name)
}

// restrict makes a pod meet the standard restricted of Kubernetes 1.31, which OpenShift's restricted-v2 also asks for.
// It names no user, because OpenShift chooses one for each namespace.
func (w *writer) restrict(pod object) {
	pod.Set("securityContext.runAsNonRoot", true)
	pod.Set("securityContext.seccompProfile.type", "RuntimeDefault")
	onHost := false
	for _, c := range append(pod.Items("containers"), pod.Items("initContainers")...) {
		c.Set("securityContext.allowPrivilegeEscalation", false)
		c.Set("securityContext.capabilities.drop", []string{"ALL"})
		onHost = onHost || slices.ContainsFunc(c.Items("ports"), func(p object) bool { return p["hostPort"] != nil })
	}
	for _, row := range []struct {
		setting string
		has     bool
	}{
		{"privileged", w.b.Privileged.V},
		{"scc", w.b.SCC.Set},
		{"the user 0", pod.Get("securityContext.runAsUser") == 0},
		{"a fixed host port", onHost},
		{"a directory of the host", slices.ContainsFunc(pod.Items("volumes"), func(v object) bool {
			return v["hostPath"] != nil
		})},
		{"capabilities other than NET_BIND_SERVICE", slices.ContainsFunc(w.b.CapAdd.V, func(name string) bool {
			return name != "NET_BIND_SERVICE"
		})},
	} {
		if row.has {
			w.errorf(w.b.Restricted.At, "Pod can't be restricted", "A restricted pod can't have %s. Remove that, or "+
				"remove restricted.", row.setting)
		}
	}
}

// grant adds a service account that may use the declared SCC and no other. No SCC is ever changed.
func (w *writer) grant() {
	scc := w.b.SCC
	switch {
	case !scc.Set:
		return
	case !kubernetes.DNSLabel.MatchString(scc.V):
		w.errorf(scc.At, "Invalid name of an SCC", "Set scc to the name of one SCC, such as \"anyuid\".")
	case w.b.ServiceAccount.Set:
		w.errorf(scc.At, "SCC for a shared account", "With scc, the %s gets its own service account, so that no other "+
			"pod gets that right. Remove service_account.", w.workload.kind)
	}
	w.add(account, nil, nil)
	w.add(role, nil, nil)["rules"] = []object{{"apiGroups": []string{"security.openshift.io"},
		"resources": []string{"securitycontextconstraints"}, "resourceNames": []string{scc.V}, "verbs": []string{"use"}}}
	binding := w.add(roleBinding, nil, nil)
	binding["roleRef"] = object{"apiGroup": rbac, "kind": role.Name, "name": w.workload.name}
	binding["subjects"] = []object{{"kind": account.Name, "name": w.workload.name}}
}
