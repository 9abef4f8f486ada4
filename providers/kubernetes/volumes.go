package kubernetes

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

const (
	retentionPolicy = "spec.persistentVolumeClaimRetentionPolicy."
	reclaimPolicy   = "spec.persistentVolumeReclaimPolicy"
)

// volumesOf returns the name of a claim, or those of a StatefulSet's templates.
func volumesOf(o kube.Object) []string {
	if kindOf(o) == claimKind {
		return []string{o.Name()}
	}
	return providers.Map(o.Items("spec.volumeClaimTemplates"), kube.Object.Name)
}

func deletesClaims(set kube.Object, when string) bool {
	return set.Text(retentionPolicy+when) == "Delete"
}

// ordinal returns the number of a claim that a StatefulSet has made. Their names are TEMPLATE-SET-NUMBER.
func ordinal(set, claim kube.Object) (n int, is bool) {
	if kindOf(set) != statefulKind || kindOf(claim) != claimKind {
		return 0, false
	}
	for _, template := range volumesOf(set) {
		rest, has := strings.CutPrefix(claim.Name(), template+"-"+set.Name()+"-")
		if n, err := strconv.Atoi(rest); has && err == nil {
			return n, true
		}
	}
	return 0, false
}

// whole lists the objects of a kind with all their fields.
func (s surroundings) whole(apiVersion, kind, namespace string) map[string]kube.Object {
	list := kube.List{Kind: kube.Kind{APIVersion: apiVersion, Name: kind}, Namespace: namespace, Optional: true}
	f, _ := s.q.Ask(s.lane, list)
	found, _ := list.In(f)
	return found.ByName
}

// ofEndedSet reports whether a claim is one of a StatefulSet that the plan deletes.
func (s surroundings) ofEndedSet(claim kube.Object) bool {
	for _, set := range s.whole("apps/v1", "StatefulSet", claim.Ref().Namespace) {
		if _, is := ordinal(set, claim); is && s.ended(set.UID()) {
			return true
		}
	}
	return false
}

var (
	volumeIsRetained = plan.Rule{Kind: plan.LeavesBehind,
		When: "A PersistentVolume with the reclaim policy `Retain` is deleted, or its claim."}
	volumeIsReclaimed = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When:   "A PersistentVolume is deleted, or its claim, and its reclaim policy isn't `Retain`.",
		Unless: "None if you remove the volume itself, or a claim that needs no consent and whose policy stays."}
)

// released says what becomes of the volume of a deleted claim. intended says that the user asked to do without it.
func (s surroundings) released(claim kube.Object, intended bool) []plan.Effect {
	name := s.whole("v1", "PersistentVolumeClaim", claim.Ref().Namespace)[claim.Name()].Text("spec.volumeName")
	if name == "" {
		return nil
	}
	policy := cmp.Or(s.whole("v1", "PersistentVolume", "")[name].Text(reclaimPolicy), "unknown")
	if next := s.plannedPolicy(name); policy == "Retain" && next != "" && next != policy {
		policy = next + " after this plan"
		intended = false
	}
	object := "the PersistentVolume " + name
	detail := "the data of the claim " + claim.Name() + "; its reclaim policy is " + policy
	if policy == "Retain" {
		return []plan.Effect{volumeIsRetained.On(object, detail, "")}
	}
	e := volumeIsReclaimed.On(object, detail, "")
	if intended {
		e = e.Waived()
	}
	return []plan.Effect{e}
}

// plannedPolicy returns the reclaim policy that the plan applies to a volume, "" for none. All lanes count,
// because two blocks may name one cluster.
func (s surroundings) plannedPolicy(volume string) string {
	for _, p := range s.q.Planned {
		if o, is := p.Spec.(object); is && o.ref.Kind.Name == "PersistentVolume" && o.ref.Name == volume {
			return o.declared().Text(reclaimPolicy)
		}
	}
	return ""
}

var (
	claimIsDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When: "A claim is no longer declared.",
		Unless: "None unless the plan creates [a successor](kubernetes.md#successors) or a volume of the " +
			"same name, which starts empty."}
	claimStays = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "A StatefulSet or an app with a volume is removed, or some of its replicas.",
		Unless: "None unless the plan creates [a successor](kubernetes.md#successors) or a volume of the " +
			"same name, which starts empty."}
)

// data returns the effects of deleting a StatefulSet, a claim or a volume.
func (d deletion) data(s surroundings) (out []plan.Effect) {
	lose := func(rule plan.Rule, claim kube.Object) plan.Effect {
		next := d.clusters.successor(s.q, d.live)
		for _, heir := range (prospect{s.q, s.lane}).successors(d.live) {
			if volumesOf(heir.after) != nil {
				next = cmp.Or(next, heir.after.Title())
			}
		}
		if next == "" {
			return rule.On(claim.Title(), "", "").Waived()
		}
		return rule.On(claim.Title(), next+" starts with an empty volume instead",
			"Keep the earlier name, namespace and cluster, or declare both and copy the data first.")
	}
	switch kindOf(d.live) {
	case claimKind:
		e := lose(claimIsDeleted, d.live)
		return append([]plan.Effect{e}, s.released(d.live, e.Needs == "")...)
	case volumeKind:
		return s.volume(d.live)
	}
	for _, o := range s.Objects {
		_, is := ordinal(d.live, o)
		owned := slices.ContainsFunc(ownersOf(o), func(owner kube.Object) bool { return owner["uid"] == d.live.UID() })
		switch {
		case !is || s.ended(o.UID()):
		case owned || deletesClaims(d.live, "whenDeleted"):
			out = append(out, s.unretained(o, "whenDeleted")...)
		case !(prospect{s.q, s.lane}).remounted(d.live, o):
			out = append(out, lose(claimStays, o))
		}
	}
	return out
}

// remounted reports whether the replacement of a StatefulSet uses one of its claims again.
func (p prospect) remounted(set, claim kube.Object) bool {
	return slices.ContainsFunc(p.successors(set), func(next planned) bool {
		n, is := ordinal(next.after, claim)
		return is && next.after.Ref() == set.Ref() && p.reaches(next.lane) && hasPod(next.after, n)
	})
}

var claimIsNotRetained = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A StatefulSet is removed with `whenDeleted: Delete`, or loses replicas with `whenScaled: Delete`."}

// unretained returns the effects of a StatefulSet's policy on a claim.
func (s surroundings) unretained(claim kube.Object, when string) []plan.Effect {
	e := claimIsNotRetained.On(claim.Title(), "its StatefulSet has "+when+": Delete",
		"To keep the claims, first apply "+when+": Retain.")
	return append([]plan.Effect{e}, s.released(claim, false)...)
}

var claimLosesVolume = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowInUse,
	When: "A PersistentVolume is deleted, and its claim stays."}

// volume returns the effects of deleting a PersistentVolume.
func (s surroundings) volume(live kube.Object) []plan.Effect {
	object, detail := "the data of "+live.Title(), "its reclaim policy is "+live.Text(reclaimPolicy)
	e := volumeIsReclaimed.On(object, detail, "").Waived()
	if live.Text(reclaimPolicy) == "Retain" {
		e = volumeIsRetained.On(object, detail, "")
	}
	claim := live.Part("spec.claimRef")
	if live.Text("status.phase") != "Bound" || s.ended(claim.Text("uid")) {
		return []plan.Effect{e}
	}
	bound := "the volume of the PersistentVolumeClaim " + claim.Text("namespace") + "/" + claim.Text("name")
	return []plan.Effect{e, claimLosesVolume.On(bound, "", "Delete the claim first.")}
}

var retentionEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A released PersistentVolume loses the reclaim policy `Retain`."}

// reclaimed returns the effect of a new reclaim policy on a volume whose claim is gone.
func reclaimed(live, merged kube.Object) []plan.Effect {
	retained := kindOf(live) == volumeKind && live.Text("status.phase") == "Released" &&
		live.Text(reclaimPolicy) == "Retain"
	if !retained || merged == nil || merged.Text(reclaimPolicy) == "Retain" {
		return nil
	}
	return []plan.Effect{retentionEnds.On("the data of "+live.Title(),
		"its claim is gone, so the new reclaim policy applies at once", "")}
}

// Scaling returns the finders of what another number of pods does to data: a second pod may share it, and a
// StatefulSet leaves or deletes the claims of the pods that end.
func Scaling(before, after kube.Object) []plan.Guard {
	if podOf(before) != nil && before.Int("spec.replicas") == 1 && after.Int("spec.replicas") > 1 {
		return []plan.Guard{crowding{before, after}}
	}
	if !endsPods(before, after) {
		return nil
	}
	return []plan.Guard{scaling{before, after}}
}

// endsPods reports whether a StatefulSet has pods that its next version lacks.
func endsPods(before, after kube.Object) bool {
	if kindOf(before) != statefulKind || after == nil || before.Int("spec.replicas") == 0 {
		return false
	}
	first := before.Int("spec.ordinals.start")
	return !hasPod(after, first) || !hasPod(after, first+before.Int("spec.replicas")-1)
}

func hasPod(set kube.Object, n int) bool {
	first := set.Int("spec.ordinals.start")
	if set.Get("spec.replicas") == nil { // a declaration lacks the default
		return n == first
	}
	return first <= n && n < first+set.Int("spec.replicas")
}

type scaling struct{ before, after kube.Object }

// Effects implements plan.Guard.
func (c scaling) Effects(q *plan.Inquiry, lane string) (out []plan.Effect) {
	s := surroundingsOf(q, lane, c.before.Ref().Namespace)
	deletes := deletesClaims(c.after, "whenScaled")
	if why := cmp.Or(s.Unread["/"], s.Unread[claimKind]); why != "" && deletes {
		return []plan.Effect{claimIsNotRetained.On("unknown claims of "+c.before.Title(), why, "").Assumed(s.Silence)}
	}
	for _, o := range s.Objects {
		switch n, is := ordinal(c.before, o); {
		case !is || !hasPod(c.before, n) || hasPod(c.after, n):
		case deletes:
			out = append(out, s.unretained(o, "whenScaled")...)
		default:
			out = append(out, claimStays.On(o.Title(), "", "").Waived())
		}
	}
	return out
}

var claimsKeepTheirSize = plan.Rule{Kind: plan.Keeps,
	When: "A StatefulSet is replaced by one whose claim templates have another size or class."}

// unchangedClaims returns the effects of replacing a StatefulSet by one with other claim templates.
func unchangedClaims(live, want kube.Object) (effects []plan.Effect) {
	for _, old := range live.Items("spec.volumeClaimTemplates") {
		for _, next := range want.Items("spec.volumeClaimTemplates") {
			if old.Name() != next.Name() || contains(old["spec"], next["spec"]) || deletesClaims(live, "whenDeleted") {
				continue
			}
			effects = append(effects, claimsKeepTheirSize.On(
				"the size and class of the claims "+old.Name()+"-"+live.Name()+"-*",
				"only new claims get the new template; grow the others with kubectl edit pvc", ""))
		}
	}
	return effects
}
