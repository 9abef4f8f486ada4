package kubernetes

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// The other checks compare the cluster before and after a plan. This file is about the time in between, when the old
// pods of a manifest must serve until the new ones are ready, and again if those fail.

// carriesRequests reports whether a kind has pods, or leads to them.
func carriesRequests(kind kube.Kind) bool {
	return isWorkload(kind) && kind.Group() != "batch" || kind.InGroup() == serviceKind ||
		slices.ContainsFunc(references, func(r reference) bool { return r.routes() && r.starts(kind) })
}

// routes reports whether the reference passes the requests of clients to a Service.
func (r reference) routes() bool { return r.verb == "leads to" && slices.Contains(r.to, serviceKind) }

// Retains implements plan.Retainer. An object stays if the present pods use it, or if they may need it to serve. Any
// unfinished object of a manifest can fail, and bring those pods back.
func (o object) Retains(c plan.Claim, f plan.Facts) bool {
	if c.Kind != objectKind {
		return false
	}
	kind := kube.Kind{APIVersion: c.Data["apiVersion"], Name: c.Data["kind"]}
	namespace := c.Data["namespace"]
	d, changes := o.read(f)
	uses := func(l link) bool { return l.kind == kind.InGroup() && l.name == c.Data["name"] }
	if namespace == o.ref.Namespace && isWorkload(o.ref.Kind) && slices.ContainsFunc(podSettings(d.Live), uses) {
		return true
	}
	lacks, _ := progress(d.Live)
	switch {
	case !changes && lacks == "", goesFirst(kind):
		return false
	case kind.Group() == rbacGroup:
		return true
	case !o.spans(namespace):
		return false
	case slices.Contains(settingKinds, kind.InGroup()):
		return true // they are in nobody's way
	}
	return !o.displaces(f) && displacing(o.block, f) == ""
}

// spans reports whether the manifest of the object has objects in a namespace.
func (o object) spans(namespace string) bool {
	return slices.ContainsFunc(*o.block, func(one object) bool { return one.ref.Namespace == namespace })
}

// goesFirst reports whether objects of a kind may keep new pods out, or would run a job twice.
func goesFirst(kind kube.Kind) bool {
	return slices.Contains([]string{"batch", "admissionregistration.k8s.io"}, kind.Group()) ||
		slices.Contains([]string{"/ResourceQuota", "/LimitRange"}, kind.InGroup())
}

// displacing names an object of a manifest that makes the old ones go at once, "" for none.
func displacing(block *[]object, f plan.Facts) string {
	for _, o := range *block {
		if carriesRequests(o.ref.Kind) && o.displaces(f) {
			return o.ref.String()
		}
	}
	return ""
}

var workloadGoesFirst = plan.Rule{Kind: plan.Stops,
	When: "A workload of a manifest ends before its successor is ready, because that is in another namespace, or " +
		"because the manifest begins to use something that two may not share: a claim, a `hostPath`, a port or the " +
		"network of a node, a fixed address, required anti-affinity, or the strategy `Recreate`."}

// downtime returns the effect of a workload that doesn't wait for its successor in a manifest.
func (p prospect) downtime(old kube.Object, next planned) []plan.Effect {
	if next.block == nil || RolloutOf(old).Available == 0 || old.Ref() == next.after.Ref() {
		return nil
	}
	e := workloadGoesFirst.On(old.Title(), "it doesn't wait for "+next.after.Title(), "")
	if other := displacing(next.block, p.q.Known[next.lane]); other != "" {
		e.Detail += ", because the " + other + " may need the ports, volumes or nodes of an old object"
	} else if namespaceOf(old) == namespaceOf(next.after) {
		return nil
	}
	return []plan.Effect{e}
}

// displaces reports whether the object begins to use something that an old one may have to give up first.
func (o object) displaces(f plan.Facts) bool {
	d, changes := o.read(f)
	if !changes || !carriesRequests(o.ref.Kind) && !isWorkload(o.ref.Kind) {
		return false
	}
	held := exclusives(d.Live)
	return slices.ContainsFunc(exclusives(o.declared()), func(one string) bool { return !slices.Contains(held, one) })
}

// exclusives names the addresses, ports, data and nodes that an object may not share with its predecessor.
func exclusives(o kube.Object) []string {
	all := []string{o.Text("spec.clusterIP"), o.Text("spec.loadBalancerIP")}
	for _, p := range o.Items("spec.ports") {
		all = append(all, port(p["nodePort"]))
	}
	pod := podOf(o)
	for _, c := range containers(pod) {
		for _, p := range c.Items("ports") {
			all = append(all, port(p["hostPort"]))
		}
	}
	for _, volume := range pod.Items("spec.volumes") {
		all = append(all, volume.Text("persistentVolumeClaim.claimName"), pod.WrittenHostPath(volume))
	}
	if pod.Get("spec.hostNetwork") == true || o.Text("spec.strategy.type") == "Recreate" ||
		pod.Get("spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution") != nil {
		all = append(all, "its place")
	}
	return providers.Filter(all, func(one string) bool { return one != "" && one != "None" })
}

// redirection is the update of a Service or a route in a manifest. It takes effect at once, also if the pods that it
// leads to have yet to start. An app changes its objects in a safe order.
type redirection struct {
	before, after kube.Object
	block         *[]object
}

var targetIsNotReady = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A changed Service or route leads only to pods that its manifest has yet to start."}

// Effects implements plan.Guard.
func (r redirection) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	p := prospect{q, lane}
	from, to := r.pods(p)
	if len(to) == 0 {
		return nil
	}
	live, _ := workloads(p.now, namespaceOf(r.before))
	ready := func(l link) bool {
		return slices.ContainsFunc(live, func(o kube.Object) bool {
			return p.holds(l, o) && (RolloutOf(o).Available > 0 || o.Condition("Ready")["status"] == "True")
		})
	}
	if !slices.ContainsFunc(from, ready) {
		return nil
	}
	for _, l := range slices.DeleteFunc(to, ready) {
		for _, next := range *r.block {
			if isWorkload(next.ref.Kind) && p.holds(l, next.declared()) {
				return []plan.Effect{targetIsNotReady.On(r.before.Title(),
					"its requests fail until a new pod of the "+next.ref.String()+" is ready",
					"Start the new pods in an earlier run, or keep a target that old and new pods match.")}
			}
		}
	}
	return nil
}

// pods returns the links to the old and new pods of the requests that get another target.
func (r redirection) pods(p prospect) (from, to []link) {
	if kindOf(r.before) == serviceKind {
		return retargeted(r.before, r.after)
	}
	for _, ref := range references {
		if !ref.routes() || !ref.starts(r.before.Ref().Kind) {
			continue
		}
		before := ref.links(r.before)
		for _, next := range ref.links(r.after) {
			former := providers.Filter(before, func(l link) bool { return l.address == next.address })
			if len(former) > 0 && !slices.ContainsFunc(former, func(l link) bool { return l.name == next.name }) {
				from = append(from, podsBehind(p.now, former[0])...)
				to = append(to, podsBehind(p.then, next)...)
			}
		}
	}
	return from, to
}

// retargeted is redirection.pods for a Service.
func retargeted(old, next kube.Object) (from, to []link) {
	before, after := endpoints(old), endpoints(next) // the pods, and then each port
	if before == nil || after == nil {
		return nil, nil
	}
	if before[0].selector.JSON() != after[0].selector.JSON() {
		to = append(to, after[0])
	}
	for i, a := range old.Items("spec.ports") {
		for j, b := range next.Items("spec.ports") {
			if a["port"] == b["port"] && a["protocol"] == b["protocol"] && before[1+i].part != after[1+j].part {
				to = append(to, after[1+j])
			}
		}
	}
	return before[:1], to
}

// podsBehind follows a link to a Service, with prospect.now or prospect.then.
func podsBehind(list func(kube.Kind, string) ([]kube.Object, bool), service link) []link {
	all, _ := list(services, service.namespace)
	found, _ := providers.First(all, func(o kube.Object) bool { return o.Name() == service.name })
	return providers.Filter(endpoints(found), func(l link) bool { return l.part == "" })
}
