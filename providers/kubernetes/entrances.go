package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// This file finds the clients that a Service brings to pods. Opening something new needs no consent, like a new route.
// Opening what runs already does.

var services = kube.Kind{APIVersion: "v1", Name: "Service"}

// entrances names the ways in which clients outside the cluster reach a Service, or the pods of a workload.
func entrances(o kube.Object) (all []string) {
	onHost := func(c kube.Object) bool {
		return slices.ContainsFunc(c.Items("ports"), func(p kube.Object) bool { return p.Int("hostPort") > 0 })
	}
	switch pod := podOf(o); {
	case pod.Get("spec.hostNetwork") == true || slices.ContainsFunc(containers(pod), onHost):
		return []string{"the host ports"}
	case kindOf(o) != serviceKind:
		return nil
	case o.Text("spec.type") == loadBalancer:
		all = []string{"the load balancer", "the node ports"}
	case o.Text("spec.type") == "NodePort":
		all = []string{"the node ports"}
	}
	return append(all, texts(o.Get("spec.externalIPs"))...)
}

// furtherEntrances names the entrances that one object has and another lacks.
func furtherEntrances(with, without kube.Object) (names []string) {
	for _, name := range entrances(with) {
		if !slices.Contains(entrances(without), name) {
			names = append(names, name+" of "+with.Title())
		}
	}
	return names
}

var entranceCloses = plan.Rule{Kind: plan.Closes,
	When: "A Service loses its node ports, its load balancer or an external IP, or pods lose their host ports."}

func closedEntrances(old, next kube.Object) []plan.Effect {
	return providers.Map(furtherEntrances(old, next), func(name string) plan.Effect {
		return entranceCloses.On(name, "", "")
	})
}

const keepInside = "If only the cluster needs it, keep the type ClusterIP, and use no external IPs or host ports."

var entranceOpens = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "A Service or its successor gets node ports, a load balancer, an external IP, or another port or protocol " +
		"on one of them, or pods get their first host port."}

// widened returns the entrances and the outside ports that an object gets, or that its successor has beyond it.
func widened(old, next kube.Object) []plan.Effect {
	opened := furtherEntrances(next, old)
	if opened == nil && entrances(next) != nil {
		for _, p := range next.Items("spec.ports") {
			known := func(x kube.Object) bool {
				return protocolOf(x) == protocolOf(p) &&
					(x["port"] == p["port"] || x["name"] != nil && x["name"] == p["name"])
			}
			if !slices.ContainsFunc(old.Items("spec.ports"), known) {
				name := strings.TrimSuffix(port(p["port"])+"/"+protocolOf(p), "/TCP")
				opened = append(opened, name+" of "+next.Title())
			}
		}
	}
	return providers.Map(opened, func(name string) plan.Effect {
		return entranceOpens.On(name, "so far, only the cluster reaches it", keepInside)
	})
}

func protocolOf(port kube.Object) string { return cmp.Or(port.Text("protocol"), "TCP") }

// leadsTo reports whether a Service selects the pods of a workload.
func (p prospect) leadsTo(service, workload kube.Object) bool {
	links := endpoints(service)
	return links != nil && p.holds(links[0], workload)
}

var serviceIsPublished = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When:   "A new Service has node ports, a load balancer or an external IP.",
	Unless: "None if the login can list the workloads, and the Service opens no running pods in a new way."}

// published returns the entrances of a new Service. They need consent if they lead to pods that run without them.
func (p prospect) published(service kube.Object) (effects []plan.Effect) {
	for _, name := range entrances(service) {
		running, readPods := workloads(p.now, namespaceOf(service))
		others, _ := p.now(services, namespaceOf(service)) // without them, more pods count
		inside, found := providers.First(running, func(o kube.Object) bool {
			opens := func(x kube.Object) bool { return p.leadsTo(x, o) && slices.Contains(entrances(x), name) }
			return p.leadsTo(service, o) && !slices.ContainsFunc(others, opens)
		})
		e := serviceIsPublished.On(name+" of "+service.Title(), "", keepInside)
		switch {
		case found:
			e.Detail = "it leads to the running pods of " + inside.Title()
		case !readPods:
			e.Detail = "it may lead to running pods, which can't be listed"
			e.Remedy = mayList("workloads", namespaceOf(service))
			e = p.unlisted(e, namespaceOf(service), workloadKinds...)
		default:
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

var podsJoinService = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "New or relabelled pods match the selector of somebody else's Service, or the login can't list the " +
		"Services."}

// joined returns the Services of others that begin to send requests to the pods of a new or changed workload.
func (p prospect) joined(t transition) (effects []plan.Effect) {
	if podOf(t.after) == nil || t.before != nil && selectable(t.before).JSON() == selectable(t.after).JSON() {
		return nil
	}
	e := podsJoinService.On("the pods of "+t.after.Title(), "", "")
	all, read := p.then(services, namespaceOf(t.after))
	if !read {
		e.Detail = "possibly, because the Services that may select them can't be listed"
		e.Remedy = mayList("Services", namespaceOf(t.after))
		return []plan.Effect{p.unlisted(e, namespaceOf(t.after), services)}
	}
	for _, service := range all {
		if service.Label(OwnerLabel) == p.q.Name || !p.leadsTo(service, t.after) || p.leadsTo(service, t.before) {
			continue
		}
		succeeds := func(old planned) bool { return old.after == nil && p.leadsTo(service, old.before) }
		if !slices.ContainsFunc(p.transitions(), succeeds) {
			e.Object = fmt.Sprintf("the pods of %s to the clients of %s", t.after.Title(), service.Title())
			e.Detail = "that Service isn't ours, and selects their labels"
			e.Remedy = "Give the pods labels that no other Service selects."
			effects = append(effects, e)
		}
	}
	return effects
}

var balancerLosesProtection = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A load balancer or its successor admits more networks, loses its class or certificate, or changes an " +
		"annotation that makes it internal or chooses its subnets or firewall."}

func exposedBalancer(service kube.Object, lost []string) []plan.Effect {
	if len(lost) == 0 {
		return nil
	}
	return []plan.Effect{balancerLosesProtection.On("the load balancer of "+service.Title(),
		"it loses "+strings.Join(lost, ", "),
		"Declare the protections. An app has service_annotations; for networks, use "+rangesAnnotation+".")}
}

var selectorMatchesMore = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When:   "The new selector of a Service matches further running pods.",
	Unless: "None for pods of the same image, or if it only switches to a workload of this configuration."}

// reselected returns the running workloads that get the requests of a Service because its selector changes. Another
// version of the same image needs no consent, and neither does a switch between workloads of the configuration.
func (p prospect) reselected(t transition) (effects []plan.Effect) {
	if t.before.Part("spec.selector").JSON() == t.after.Part("spec.selector").JSON() {
		return nil
	}
	running, _ := workloads(p.now, namespaceOf(t.after)) // without them, misled asks for consent
	var known []string
	widens := false
	for _, o := range running {
		if p.leadsTo(t.before, o) {
			known = append(known, images(o)...)
			widens = widens || p.leadsTo(t.after, o)
		}
	}
	for _, o := range running {
		if p.leadsTo(t.before, o) || !p.leadsTo(t.after, o) {
			continue
		}
		e := selectorMatchesMore.On(fmt.Sprintf("the pods of %s to the clients of %s", o.Title(), t.after.Title()),
			"its new selector matches them", "Use a narrower selector.")
		differs := slices.ContainsFunc(images(o), func(image string) bool { return !slices.Contains(known, image) })
		if !differs || !widens && o.Label(OwnerLabel) == p.q.Name {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

var (
	assignedAddressCloses = plan.Rule{Kind: plan.Closes,
		When: "A deleted Service has node ports, or the address of a load balancer."}
	balancerIsReaddressed = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "The successor of a Service gets a new load balancer, and doesn't declare the address of the old one."}
)

// readdressed returns the addresses that the cluster has assigned to a deleted Service. Those of a load balancer need
// consent if a successor gets others: clients and DNS still have the old ones.
func readdressed(gone kube.Object, heirs []planned) (effects []plan.Effect) {
	if kindOf(gone) != serviceKind {
		return nil
	}
	for _, assigned := range gone.Items("status.loadBalancer.ingress") {
		address := cmp.Or(assigned.Text("ip"), assigned.Text("hostname"))
		e := assignedAddressCloses.On(address+" of "+gone.Title(), "", "")
		for _, next := range heirs {
			if next.after.Text("spec.type") == loadBalancer && !strings.Contains(next.declared.JSON(), address+`"`) {
				e = balancerIsReaddressed.On(e.Object,
					next.after.Title()+" gets a new load balancer, with another address",
					"Keep the name, or run both until clients use the new address.")
			}
		}
		effects = append(effects, e)
	}
	for _, p := range gone.Items("spec.ports") {
		if p["nodePort"] != nil {
			object := fmt.Sprintf("the node port %d of %s", p.Int("nodePort"), gone.Title())
			effects = append(effects, assignedAddressCloses.On(object, "", ""))
		}
	}
	return effects
}
