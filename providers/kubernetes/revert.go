package kubernetes

import (
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// If an object of a manifest fails, the run takes back its updates of that manifest: old pods that restart need
// their old settings too. The earlier values are those that the plan has read, so no later run can do that.

// LeastPatience is how long a rollback may take at least. A short timeout may be the very reason for the failure.
const LeastPatience = 2 * time.Minute

// Note implements plan.Reverter. The ledger has no values of objects, so apply -rollback leaves them as they are.
func (object) Note(plan.Input) map[string]string { return nil }

// Return implements plan.Reverter.
func (o object) Return(past plan.Snapshot) plan.Spec {
	back := fallback{failed: o}
	if past.Failure == nil {
		return back
	}
	for _, one := range *o.block {
		d, previewed := one.read(past.Failure.Input.Facts)
		if previewed {
			back.updates = append(back.updates, update{one, d.Live})
		}
	}
	back.obstacles = o.obstacles(past.Failure)
	return back
}

// update is an object with its state before the run.
type update struct {
	object
	before kube.Object // nil if it didn't exist
}

// fallback is a manifest in which the change of an object has just failed.
type fallback struct {
	failed    object
	updates   []update
	obstacles []string // outside the manifest
}

func (b fallback) Claim() plan.Claim { return b.failed.Claim() }

func (b fallback) Queries() []plan.Query {
	return providers.Map(b.updates, func(u update) plan.Query { return kube.One(u.ref) })
}

// Diff restores all objects before it waits for any, because pods may need the others.
func (b fallback) Diff(in plan.Input) plan.Change {
	var restores, waits []plan.Operation
	returning, notes := b.returning(in.Facts)
	for _, u := range returning {
		_, live := u.in(in.Facts)
		u.timeout = max(u.timeout, LeastPatience)
		restores = append(restores, u.call("restore", u.restore))
		if CostsClaims(live, u.before) {
			notes = append(notes, "The "+u.ref.String()+" keeps its new replicas, because it has whenScaled: Delete.")
		}
		if lacked, _ := progress(u.before); lacked == "" && isWorkload(u.ref.Kind) {
			waits = append(waits, u.recovery())
		}
	}
	if restores == nil {
		return plan.Change{Action: plan.None, Notes: notes}
	}
	return plan.Change{Action: plan.Update, Ops: slices.Concat(restores, waits), Notes: notes}
}

// CostsClaims reports whether Kubernetes deletes claims if a StatefulSet goes back to an earlier state. No plan has
// named them, and they may be older than the run.
func CostsClaims(live, earlier kube.Object) bool {
	return deletesClaims(earlier, "whenScaled") && endsPods(live, earlier)
}

func (u update) restore(f plan.Facts, t steps.Turn) steps.Move {
	found, live := u.in(f)
	switch {
	case t.Sent > 1 || live.UID() != u.before.UID():
		return steps.Move{Done: true}
	case t.Sent == 1:
		return steps.Move{Send: found.Patch(live.Name(), earlierManagers(u.before, live))}
	}
	want := u.before.Extract(live)
	if Applied(live, u.before) || want.JSON() != u.before.Extract(nil).JSON() {
		// The values of others become ours for now. With a digest, a plan would take them for the declared ones.
		delete(want.Part("metadata.annotations"), digestAnnotation)
	}
	keepIgnored(want, live, u.ignored)
	if CostsClaims(live, u.before) {
		want.Set("spec.replicas", live.Get("spec.replicas"))
		want.Set("spec.ordinals", live.Get("spec.ordinals"))
		delete(want.Part("metadata.annotations"), digestAnnotation) // it matches neither declaration
	}
	if Autoscaler(f, live) != "" {
		delete(want.Part("spec"), "replicas")
	}
	if kindOf(live) == serviceKind {
		reclaimAddresses(want, u.before, live)
	}
	return Apply(found, want, live)
}

// earlierManagers returns the patch that gives restored fields back to their managers, so that overwriting them needs
// consent again. Managers that have written since keep their present fields.
func earlierManagers(before, live kube.Object) kube.Object {
	const path = "metadata.managedFields"
	entries := before.Items(path)
	for _, now := range live.Items(path) {
		i := slices.IndexFunc(entries, func(old kube.Object) bool {
			return old["manager"] == now["manager"] && old["operation"] == now["operation"] &&
				old["subresource"] == now["subresource"]
		})
		switch {
		case now["manager"] == kube.Manager:
		case i < 0:
			entries = append(entries, now)
		case entries[i]["time"] != now["time"]:
			entries[i] = now
		}
	}
	return kube.Object{"metadata": kube.Object{"managedFields": entries}}
}

// reclaimAddresses asks for the addresses that a Service has just lost. Otherwise the server would pick new ones.
func reclaimAddresses(want, before, live kube.Object) {
	for _, path := range []string{"spec.clusterIP", "spec.healthCheckNodePort"} {
		if live.Get(path) == nil && before.Get(path) != nil {
			want.Set(path, before.Get(path))
		}
	}
	for _, old := range before.Items("spec.ports") {
		kept := func(p kube.Object) bool { return p["name"] == old["name"] && p["nodePort"] == old["nodePort"] }
		lost := old["nodePort"] != nil && !slices.ContainsFunc(live.Items("spec.ports"), kept)
		for _, p := range want.Items("spec.ports") {
			if lost && p["name"] == old["name"] {
				p["nodePort"] = old["nodePort"]
			}
		}
	}
}

// recovery waits for the pods of a restored workload. A StatefulSet doesn't replace a pod that has never been ready,
// so that one is deleted (Kubernetes docs, StatefulSets, "Forced rollback").
func (u update) recovery() steps.Call {
	call := u.applying(false, nil)
	if kindOf(u.before) != statefulKind || heldBack(u.before) != "" {
		return call
	}
	pods := kube.List{Kind: kube.Kind{APIVersion: "v1", Name: "Pod"}, Namespace: u.ref.Namespace,
		Labels: revisionLabel, Optional: true}
	wait := call.Next
	call.Watch = append(call.Watch, pods)
	call.Next = func(f plan.Facts, t steps.Turn) steps.Move {
		m := wait(f, t)
		_, set := u.in(f)
		found, _ := pods.In(f)
		pod, stuck := providers.First(found.All(), func(pod kube.Object) bool { return holdsUp(pod, set) })
		if stuck && m.State != "" {
			m.Try = found.Delete(pod)
		}
		return m
	}
	return call
}

const revisionLabel = "controller-revision-hash"

// holdsUp reports whether a pod of a StatefulSet has an abandoned version, and isn't ready.
func holdsUp(pod, set kube.Object) bool {
	owned := slices.ContainsFunc(ownersOf(pod), func(owner kube.Object) bool { return owner["uid"] == set.UID() })
	abandoned := !RolloutOf(set).Unseen && pod.Label(revisionLabel) != set.Text("status.updateRevision")
	return owned && abandoned && !pod.Deleting() && pod.Condition("Ready")["status"] != "True"
}
