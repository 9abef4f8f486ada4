package kubernetes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

const objectKind = "kubernetes object"

// AtOnce is how many objects or apps of a cluster change at the same time.
var AtOnce = steps.Merge{Key: "kubernetes", Limit: 10}

// object is one object of a manifest.
type object struct {
	clusters  *Clusters
	ref       kube.Ref
	id, owner string
	text      secret.Text // the stamped object in JSON
	sensitive bool
	wait      bool
	timeout   time.Duration
	ignored   []string // paths of fields, as plans show them
	scalable  bool     // it declares its replicas
	// expiring is the digest of a Job that Kubernetes deletes when it has finished, "" for other objects.
	expiring string
	block    *[]object // all objects of its manifest, in their order
}

// ranKey is the key of object.expiring in a claim.
const ranKey = "ran"

var (
	_ plan.Digester       = object{}
	_ plan.StatusReporter = object{}
	_ plan.Retainer       = object{}
	_ plan.Reverter       = object{}
)

func (o object) Digest() string { return o.text.Reveal() }

func (o object) Claim() plan.Claim {
	data := map[string]string{"apiVersion": o.ref.Kind.APIVersion, "kind": o.ref.Kind.Name,
		"namespace": o.ref.Namespace, "name": o.ref.Name}
	if o.sensitive {
		data["sensitive"] = "true"
	}
	if o.expiring != "" {
		data[ranKey] = o.expiring
	}
	return plan.Claim{Kind: objectKind, ID: o.id, Data: data}
}

// Inherits implements plan.Heir, for an object that moves to another block of its cluster.
func (o object) Inherits(c plan.Claim, _ plan.Facts) bool {
	return c.Kind == objectKind && c.ID == o.id
}

func (o object) list() kube.List { return Owned(o.ref.Kind, o.ref.Namespace, o.owner) }

func (o object) declared() (want kube.Object) {
	_ = json.Unmarshal([]byte(o.text.Reveal()), &want) // it was written by Object.JSON
	return want
}

// wanted returns the declaration without the replicas of an autoscaler, and with the live values of ignored fields.
func (o object) wanted(f plan.Facts, live kube.Object) kube.Object {
	want := o.declared()
	if Autoscaler(f, live) != "" {
		delete(want.Part("spec"), "replicas")
	} else if !o.scalable && holdsReplicas(live) {
		want.Set("spec.replicas", live.Get("spec.replicas"))
	}
	keepIgnored(want, live, o.ignored)
	return want
}

// holdsReplicas reports whether a workload would shrink to one pod if we stopped applying its replicas.
func holdsReplicas(live kube.Object) bool {
	return podOf(live) != nil && live.Int("spec.replicas") > 1 && live.OurFields().Get("f:spec.f:replicas") != nil
}

// autoscalers returns the query that wanted needs, if any.
func (o object) autoscalers() []kube.List {
	if !o.scalable {
		return nil
	}
	return []kube.List{Autoscalers(o.ref.Namespace)}
}

func (o object) preview() kube.Preview {
	lists := append(o.autoscalers(), o.list())
	return kube.Preview{ID: o.id, Lists: lists, Choose: func(f plan.Facts) []kube.Object {
		found, _ := o.list().In(f)
		live := found.ByName[o.ref.Name]
		if want := o.wanted(f, live); !Settled(want, live) {
			return []kube.Object{want}
		}
		return nil
	}}
}

func (o object) Queries() []plan.Query {
	return append(providers.Map(o.preview().Lists, func(q kube.List) plan.Query { return q }), o.preview())
}

// read returns the answers to Queries. previewed is false if the object is settled.
func (o object) read(f plan.Facts) (d kube.DryRun, previewed bool) {
	if d, previewed = o.preview().In(f)[o.ref]; !previewed {
		found, _ := o.list().In(f)
		d.Live = found.ByName[o.ref.Name]
	}
	// The dry run of a takeover has the declared values.
	d.Merged = o.withIgnored(d.Merged, d.Live)
	d.Unpruned = o.withIgnored(d.Unpruned, d.Live)
	return d, previewed
}

// immutableRemedies are for kinds that need more than the usual one.
var immutableRemedies = map[string]string{
	statefulKind: "Its volumes can only grow. For other changes, keep the earlier values, or use another name. " +
		"To grow those of a manifest, raise the size in each claim, delete the StatefulSet with kubectl delete " +
		"--cascade=orphan, and apply. Its pods keep running.",
	claimKind: "A claim can only grow, and only if it is bound and its storage class allows that. Otherwise declare a " +
		"second claim, and copy the data.",
}

// Refused returns the problem of a dry run. Its notes have the warnings of the server, or say that an earlier step of
// the plan may remove the problem.
func Refused(ref kube.Ref, d kube.DryRun, in plan.Input) (problem string, notes []string) {
	switch why := strings.TrimSuffix(d.Refusal, "."); {
	case d.Live.Deleting():
		return fmt.Sprintf("The %s is being deleted. Wait until it is gone, or check its finalizers.", ref), nil
	case why == "":
		return "", providers.Map(d.Warnings, func(text string) string { return "the server warns: " + text })
	case d.Immutable != nil:
		return fmt.Sprintf("Kubernetes refuses the %s: it can't change %s. %s", ref, strings.Join(d.Immutable, ", "),
			cmp.Or(immutableRemedies[ref.Kind.InGroup()], "Keep the earlier values, or use another name.")), nil
	case d.Lacks && len(in.Earlier) > 0:
		return "", []string{fmt.Sprintf("the server can check the %s only after the earlier changes: %s", ref, why)}
	case d.Lacks && (strings.HasSuffix(why, "not found") || strings.Contains(why, "has no kind")):
		return fmt.Sprintf("Kubernetes refuses the %s: %s. If another block creates it, add that block to "+
			"depends_on.", ref, why), nil
	default:
		return fmt.Sprintf("Kubernetes refuses the %s: %s.", ref, why), nil
	}
}

func (o object) Diff(in plan.Input) plan.Change {
	found, asked := o.list().In(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	d, previewed := o.read(in.Facts)
	want, c := o.wanted(in.Facts, d.Live), plan.Change{Action: plan.Update}
	lacks, failed := progress(d.Live)
	switch owner := d.Live.Label(OwnerLabel); {
	case owner != "" && owner != o.owner:
		return plan.Unsafef("The %s belongs to the configuration %q. Use another name, or remove it there first.",
			o.ref, owner).Change()
	case (d.Live == nil || d.Live.Deleting()) && o.ran(in):
		return plan.NoChange()
	case d.Live == nil:
		c.Action = plan.Create
	case d.Immutable != nil && !irreplaceable[kindOf(d.Live)] && !d.Live.Deleting():
		return o.replacement(d, "Kubernetes can't change its "+strings.Join(d.Immutable, ", "), in)
	case missesUpdate(d):
		return o.replacement(d, "it has ended, and would never run its new image", in)
	case failed && runsOnce(d.Live) && in.Interrupted && o.wait:
		return o.replacement(d, lacks+", so it runs again", in)
	case owner == "":
		c.Why = []string{"it exists already, and this configuration takes it over"}
	}
	d.Lacks = d.Lacks || d.Refusal != "" && o.clusters.of(found.Lane).redefines(o.ref.Kind, in.Facts)
	problem, notes := Refused(o.ref, d, in)
	if problem != "" {
		return plan.Impossible(problem).Change()
	}
	c.Notes = notes
	if previewed {
		c.Deltas = o.deltas(want, d, in)
	}
	sends := d.Live == nil || len(c.Deltas) > 0
	switch {
	case sends:
		c.Effects = slices.Concat(takeover(want, d.Live), o.clusters.Namesake(d.Live), reclaimed(d.Live, d.Merged),
			Pruned(d))
		c.Guards = Scaling(d.Live, d.Merged)
		Transitions{TransitionTo(want, d)}.addTo(&c)
		c.Guards = append(c.Guards, redirection{d.Live, d.Merged, o.block})
		if d.Live == nil && in.Owned == nil {
			c.Guards = append(c.Guards, o.clusters.Creation(want, true))
		}
	case lacks == "":
		return plan.NoChange()
	case in.Interrupted && o.wait:
		c.Why = []string{"its last rollout isn't finished: " + lacks}
	default:
		return plan.Change{Action: plan.None, Notes: []string{lacks}}
	}
	inPod := func(one plan.Delta) bool { return strings.HasPrefix(one.Field, "spec.template.") }
	if d.Live != nil && slices.ContainsFunc(c.Deltas, inPod) {
		c.Risk.Level = plan.Restart
		if note := heldBack(d.Merged); note != "" {
			c.Notes = append(c.Notes, note)
		}
	}
	c.Ops = []plan.Operation{o.applying(sends, c.Effects)}
	return c
}

func (o object) deltas(want kube.Object, d kube.DryRun, in plan.Input) []plan.Delta {
	deltas := summarised(Deltas(want, d.Live, d.Merged), d.Live == nil)
	const pod = "spec.template.spec"
	deltas = append(deltas, reordered(pod, d.Live.Part(pod), d.Merged.Part(pod))...)
	if len(deltas) == 0 && d.Live != nil && !Applied(want, d.Live) {
		deltas = []plan.Delta{Reapplied}
	}
	for i, one := range deltas {
		if o.sensitive || in.Owned != nil && in.Owned.Data["sensitive"] != "" {
			deltas[i] = plan.Delta{Field: one.Field, Secrecy: plan.Secret}
		}
	}
	return deltas
}

// ran reports whether the object is a Job that has run as it is declared, and that Kubernetes deletes afterwards.
func (o object) ran(in plan.Input) bool {
	return o.expiring != "" && in.Made() && in.Owned.Data[ranKey] == o.expiring
}

var (
	objectIsReplaced = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowInUse,
		When: "An object of a manifest is deleted and created again, because Kubernetes can't change a field such " +
			"as a selector or the image of a Job.",
		Unless: "None for a finished Job or Pod."}
	foreignObjectIsReplaced = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowTakeover,
		When: "A manifest must replace an object that somebody else has made, or manages."}
)

// replacement deletes the object and creates it again. Only a finished Job or Pod of ours needs no consent.
func (o object) replacement(d kube.DryRun, why string, in plan.Input) plan.Change {
	want := o.declared() // a new object keeps no live values
	applied := kube.DryRun{Live: d.Live.Extract(nil), Merged: want}
	const gap = "it is missing until it is created again"
	const remedy = "Keep the values that can't change, or give the new object another name."
	e := objectIsReplaced.On(d.Live.Title(), gap, remedy)
	finished := runsOnce(d.Live) && hasFinished(d.Live)
	if d.Live.Label(OwnerLabel) == "" || toolOf(d.Live) != "" || Foreign(d.Live) && !finished {
		e = foreignObjectIsReplaced.On(d.Live.Title(), "somebody else has made it; "+gap, remedy)
	} else if finished {
		e = objectIsReplaced.On(d.Live.Title(), "it has ended, and its logs go with it", "").Waived()
	}
	c := plan.Change{Action: plan.Replace, Why: []string{why}, Deltas: o.deltas(want, applied, in),
		Effects: append(o.clusters.Namesake(d.Live), e), Ends: []plan.End{End(d.Live)}}
	Transitions{o.clusters.Deletion(d.Live), TransitionTo(want, kube.DryRun{})}.addTo(&c)
	c.Effects = append(c.Effects, unchangedClaims(d.Live, want)...)
	if n := RolloutOf(d.Live).Available; n > 0 {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: n}, true
	}
	c.Ops = []plan.Operation{o.call("delete", func(f plan.Facts, _ steps.Turn) steps.Move {
		if found, live := o.in(f); live.UID() == d.Live.UID() {
			return deleting(found, live)
		}
		return steps.Move{Done: true}
	}), o.applying(true, nil)}
	return c
}

const jobLifetime = "ttlSecondsAfterFinished"

// applying returns the operation that applies the object if sends is set, and waits until it is ready. A Job gets its
// lifetime only when it is complete: otherwise Kubernetes may delete it before anybody has seen its result.
func (o object) applying(sends bool, shown []plan.Effect) steps.Call {
	holds := sends && o.wait && o.expiring != ""
	ownPods, hasPods := podsOf(o.declared())
	call := o.call("apply", func(f plan.Facts, t steps.Turn) steps.Move {
		found, live := o.in(f)
		want := o.clusters.WithLedger(WithOrigin(o.wanted(f, live), live), found.Lane)
		lacks, failed := progress(live)
		switch owner := live.Label(OwnerLabel); {
		case found.Path == "":
			return steps.Move{Needs: "the kind " + o.ref.Kind.Name + " in " + o.ref.Kind.APIVersion}
		case owner != "" && owner != o.owner:
			return steps.Move{Fail: fmt.Sprintf("it belongs to the configuration %q", owner)}
		case t.Sent == 0 && sends:
			if why := Surprise(shown, takeover(want, live)); why != "" {
				return steps.Move{Fail: why}
			}
			if holds {
				delete(want.Part("spec"), jobLifetime)
			}
			return Apply(found, want, live)
		case !o.wait || holds && t.Sent > 1:
			return steps.Move{Done: true}
		case live == nil:
			return steps.Move{Fail: "somebody has deleted it"}
		case kindOf(live) == routeKind && t.Stalled && o.inheritsHost(f, live):
			return steps.Move{Done: true}
		case kindOf(live) == routeKind:
			return Admission(t, live)
		case failed:
			return steps.Move{Fail: lacks + ". " + o.hint()}
		case holds && lacks == "":
			return steps.Move{Send: found.Apply(want)}
		case lacks != "" && hasPods:
			all, _ := ownPods.In(f)
			lacks += firstObstacle(all.All())
		}
		return steps.Move{Done: lacks == "", State: lacks}
	})
	if hasPods && o.wait {
		call.Watch = append(call.Watch, ownPods)
	}
	if o.ref.Kind.InGroup() == routeKind {
		call.Watch = append(call.Watch, o.list())
	}
	return call
}

// Apply returns the next move of a server-side apply.
func Apply(found kube.Objects, want, live kube.Object) steps.Move {
	if m := found.Preparation(want, live); m.Try != nil || m.Fail != "" {
		return m
	}
	return steps.Move{Send: found.Apply(kube.Rederived(want, live))}
}

// takeover returns the effect of applying over an object. A manifest names the object, and the plan shows each value
// that it replaces, except in a Secret.
func takeover(want, live kube.Object) []plan.Effect {
	for key, value := range want.Part("data") {
		if old := live.Part("data")[key]; kindOf(want) == secretKind && old != nil && old != value {
			return Takeover(live, "its present values are lost")
		}
	}
	return Takeover(live, "")
}

// in returns the object in the answers to a call.
func (o object) in(f plan.Facts) (kube.Objects, kube.Object) {
	found, _ := kube.One(o.ref).In(f)
	return found, found.ByName[o.ref.Name]
}

func (o object) hint() string {
	return fmt.Sprintf("See: kubectl describe -n %s %s %s", o.ref.Namespace, o.ref.Kind.Name, o.ref.Name)
}

func (o object) call(verb string, next steps.Next) steps.Call {
	watch := providers.Map(append(o.autoscalers(), kube.One(o.ref)), func(q kube.List) plan.Query { return q })
	return steps.Call{What: verb + " the " + o.ref.String(), Watch: watch, Timeout: o.timeout, Hint: o.hint(),
		Merge: AtOnce, Retry: RouterPatience, Next: func(f plan.Facts, t steps.Turn) steps.Move {
			if t.Expired {
				return steps.Move{}
			}
			return next(f, t)
		}}
}

func (o object) StatusQueries() []plan.Query { return []plan.Query{o.list()} }

func (o object) Status(in plan.Input) []plan.Report {
	found, _ := o.list().In(in.Facts)
	out, live := plan.Report{Kind: "object", Name: o.ref.String() + " in " + o.ref.Namespace}, found.ByName[o.ref.Name]
	if !found.Namespaced {
		out.Name = o.ref.String()
	}
	if live == nil && !o.ran(in) {
		out.Findings = []plan.Finding{{Problem: "not deployed", Remedy: "clusterform apply"}}
	} else if lacks, _ := progress(live); lacks != "" {
		out.Findings = []plan.Finding{{Problem: lacks}}
	}
	return []plan.Report{out}
}
