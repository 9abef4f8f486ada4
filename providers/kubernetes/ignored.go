package kubernetes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/steps/kube"
)

// This file leaves fields to the controllers that fill them.

// dropPlaceholders removes the rules of an aggregated ClusterRole, and the empty certificates that cert-manager and
// similar programs replace. kubebuilder writes a line break as such a certificate.
func dropPlaceholders(o kube.Object) {
	var clients []kube.Object
	switch o.Ref().Kind.Group() {
	case rbacGroup:
		if o["aggregationRule"] != nil {
			delete(o, "rules")
		}
	case "admissionregistration.k8s.io":
		for _, hook := range o.Items("webhooks") {
			clients = append(clients, hook.Part("clientConfig"))
		}
	case "apiextensions.k8s.io", "apiregistration.k8s.io":
		clients = []kube.Object{o.Part("spec"), o.Part("spec.conversion.webhook.clientConfig")}
	}
	for _, client := range clients {
		if client["caBundle"] == "" || client["caBundle"] == "Cg==" {
			delete(client, "caBundle")
		}
	}
}

// keepIgnored gives the fields with some paths their live values. A new object gets all that is declared.
func keepIgnored(want, live kube.Object, paths []string) {
	if live != nil && paths != nil {
		keepBelow("", want, live, paths)
	}
}

// withIgnored is keepIgnored for a shared answer, which may be nil.
func (o object) withIgnored(answer, live kube.Object) kube.Object {
	if answer != nil && o.ignored != nil {
		answer = answer.Clone()
		keepIgnored(answer, live, o.ignored)
	}
	return answer
}

// keepBelow names fields and items as flatten does.
func keepBelow(path string, want, live any, paths []string) {
	for name, field := range kube.AsObject(want) {
		inner, have := strings.TrimPrefix(path+"."+name, "."), kube.AsObject(live)[name]
		switch {
		case !slices.Contains(paths, inner):
			keepBelow(inner, field, have, paths)
		case have == nil:
			delete(kube.AsObject(want), name)
		default:
			kube.AsObject(want)[name] = kube.Object{"": have}.Clone()[""]
		}
	}
	items, _ := want.([]any)
	present, _ := live.([]any)
	for i, item := range items {
		for j, have := range present {
			if key := itemKey(item, i); key == itemKey(have, j) {
				keepBelow(path+"["+key+"]", item, have, paths)
			}
		}
	}
}

func itemKey(item any, index int) string {
	if name := kube.AsObject(item).Text("name"); name != "" {
		return name
	}
	return fmt.Sprint(index)
}
