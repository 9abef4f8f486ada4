package kubeadm

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

var explainSettings = plan.Attributes(map[string]string{"version": "version", "cluster": "kubeadm.cluster",
	"kubelet": "kubeadm.kubelet", "certificates": "certificates"})

func explainLabels(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	return []plan.Edit{{Delta: d}}, true
}

// sandboxImage matches the line of containerd's file that follows the version.
var sandboxImage = lazy.Compile(`(?m)^"sandbox_image" = "(.*)"$`)

func explainContainerd(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	before, after := sandboxImage.FindStringSubmatch(d.Before), sandboxImage.FindStringSubmatch(d.After)
	if before != nil && after != nil && strings.Replace(d.Before, before[0], after[0], 1) == d.After {
		return plan.Edited("containerd.cri.sandbox_image", before[1], after[1]), true
	}
	d.Field = "containerd"
	return []plan.Edit{{Delta: d}}, true
}

func explainRegistry(name string) plan.Explainer {
	return daemon.ExplainContent(func(in plan.Input, _ plan.Delta) ([]plan.Edit, bool) {
		return plan.Edited("containerd.insecure_registries", "", name), in.Owned == nil
	})
}
