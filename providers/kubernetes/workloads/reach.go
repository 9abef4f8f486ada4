package workloads

import (
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
)

// checkReach warns if the way from a proxy to the pods doesn't suit an app. nodePorts is the cluster's setting.
func (w *writer) checkReach(s *app.Spec, b *Block, nodePorts bool) diag.List {
	at := b.ServiceType.Place(w.in.Range)
	toPods := !b.Ingress.V && (b.ServiceType.V == "ClusterIP" || !b.ServiceType.Set && !nodePorts)
	proxied := slices.ContainsFunc(w.ports, func(p port) bool {
		return len(p.Routes) > 0 || p.VIPs.Set || p.Service.Set
	})
	switch {
	case toPods && nodePorts && proxied:
		return diag.Warnf(at, "Proxies may not reach the app", "With node_ports, proxies get no routes to the "+
			"addresses of pods, and this app has no node port. Its requests fail on a proxy that isn't a node, "+
			"at the latest after a reboot. Remove service_type or node_ports.")
	case !toPods && s.Sticky():
		return diag.Warnf(at, "Clients don't stay on one pod", "A route of the app is sticky, or a BALANCE label "+
			"keeps requests on one task, but a node port or an Ingress chooses the pod. If proxies can reach the "+
			"addresses of pods, remove node_ports from the cluster, and service_type and ingress from the app.")
	}
	return nil
}
