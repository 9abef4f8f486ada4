package kubeadm

import (
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
)

func TestPlansNameEveryAttribute(t *testing.T) {
	s := schemawalk.System{T: t, Providers: testProviders(new(*Cluster), "kubernetes"), Hosts: addresses,
		Dir: t.TempDir()}
	w := running(t, `endpoint = "api:6443"; control_planes = [k1]; workers = [w1, w2]; version = "1.33.4"`)
	for _, h := range w.Hosts {
		h.Offers["containerd.io"] = h.Offers["containerd"]
		for _, name := range []string{"containerd", "kubelet"} {
			h.Brings[name] = conformance.Brought{Services: map[string]conformance.Service{name: {Active: "inactive"}}}
		}
	}
	s.Lanes = installer{w}
	s.Walk()
}
