package kubernetes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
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
}

var (
	_ plan.Digester       = object{}
	_ plan.StatusReporter = object{}
)

func (o object) Digest() string { return o.text.Reveal() }

func (o object) Claim() plan.Claim {
	data := map[string]string{"apiVersion": o.ref.Kind.APIVersion, "kind": o.ref.Kind.Name,
		"namespace": o.ref.Namespace, "name": o.ref.Name}
	if o.sensitive {
		data["sensitive"] = "true"
	}
	return plan.Claim{Kind: objectKind, ID: o.id, Data: data}
}

// Inherits implements plan.Heir, for an object that moves to another block of its cluster.
func (o object) Inherits(c plan.Claim, _ plan.Facts) bool {
	return c.Kind == objectKind && c.ID == o.id
}

func (o object) list() kube.List { return Owned(o.ref.Kind, o.ref.Namespace, o.owner) }

// wanted returns the declaration without the replicas of an autoscaler.
func (o object) wanted(live kube.Object) (want kube.Object) {
	_ = json.Unmarshal([]byte(o.text.Reveal()), &want) // it was written by Object.JSON
	if Autoscaler(live) != "" {
		delete(want.Part("spec"), "replicas")
	}
	return want
}

func (o object) preview() kube.Preview {
	return kube.Preview{ID: o.id, Lists: []kube.List{o.list()}, Choose: func(f plan.Facts) []kube.Object {
		found, _ := o.list().In(f)
		live := found.ByName[o.ref.Name]
		if want := o.wanted(live); !Settled(want, live) {
			return []kube.Object{want}
		}
		return nil
	}}
}

func (o object) Queries() []plan.Query { return []plan.Query{o.list(), o.preview()} }

// Refused returns the problem of a dry run, or a note if an earlier step of the plan may remove its cause.
func Refused(ref kube.Ref, d kube.DryRun, in plan.Input) (problem string, notes []string) {
	switch why := strings.TrimSuffix(d.Refusal, "."); {
	case d.Live.Deleting():
		return fmt.Sprintf("The %s is being deleted. Wait until it is gone, or check its finalizers.", ref), nil
	case why == "":
		return "", nil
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
	d, previewed := o.preview().In(in.Facts)[o.ref]
	if !asked {
		return plan.Change{Action: plan.Unknown}
	} else if !previewed {
		d.Live = found.ByName[o.ref.Name]
	}
	want, c := o.wanted(d.Live), plan.Change{Action: plan.Update}
	if owner := d.Live.Label(OwnerLabel); owner != "" && owner != o.owner {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The %s belongs to the configuration "+
			"%q. Use another name, or remove it there first.", o.ref, owner)}
	} else if d.Live == nil {
		c.Action = plan.Create
	} else if owner == "" {
		c.Why = []string{"it exists already, and this configuration takes it over"}
	}
	problem, notes := Refused(o.ref, d, in)
	if problem != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Impossible(problem)}
	}
	c.Notes = notes
	if previewed {
		c.Deltas = Deltas(want, d.Live, d.Merged)
	}
	if len(c.Deltas) == 0 && d.Live != nil && !Applied(want, d.Live) {
		c.Deltas = []plan.Delta{Reapplied}
	}
	for i, one := range c.Deltas {
		if o.sensitive || in.Owned != nil && in.Owned.Data["sensitive"] != "" {
			c.Deltas[i] = plan.Delta{Field: one.Field, Secret: true}
		}
		if d.Live != nil && strings.HasPrefix(one.Field, "spec.template.") {
			c.Risk.Level = plan.Restart
		}
	}
	sends := d.Live == nil || len(c.Deltas) > 0
	switch lacks := RolloutOf(d.Live).Problem(); {
	case sends:
	case lacks == "":
		return plan.NoChange()
	case in.Interrupted && o.wait:
		c.Why = []string{"its last rollout isn't finished: " + lacks}
	default:
		return plan.Change{Action: plan.None, Notes: []string{lacks}}
	}
	if sends {
		c.Effects = slices.Concat(takeover(want, d.Live), o.clusters.Namesake(d.Live), reclaimed(d.Live, d.Merged))
		c.Finders = []plan.EffectFinder{Transition(want, d)}
	}
	c.Finders = append(c.Finders, Scaling(d.Live, d.Merged)...)
	c.Ops = []plan.Operation{o.call("apply", func(t steps.Turn, found kube.Objects, live kube.Object) steps.Move {
		switch owner, lacks := live.Label(OwnerLabel), RolloutOf(live).Problem(); {
		case found.Path == "":
			return steps.Move{Needs: "the kind " + o.ref.Kind.Name + " in " + o.ref.Kind.APIVersion}
		case owner != "" && owner != o.owner:
			return steps.Move{Fail: fmt.Sprintf("it belongs to the configuration %q", owner)}
		case t.Sent == 0 && sends:
			if why := Surprise(c.Effects, takeover(want, live)); why != "" {
				return steps.Move{Fail: why}
			}
			return steps.Move{Send: found.Apply(o.clusters.WithLedger(WithOrigin(o.wanted(live), live), found.Lane))}
		default:
			return steps.Move{Done: lacks == "" || !o.wait, State: lacks}
		}
	})}
	return c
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

func (o object) call(verb string, next func(steps.Turn, kube.Objects, kube.Object) steps.Move) steps.Call {
	return steps.Call{What: verb + " the " + o.ref.String(), Watch: []plan.Query{kube.One(o.ref)}, Timeout: o.timeout,
		Hint:  fmt.Sprintf("See: kubectl describe -n %s %s %s", o.ref.Namespace, o.ref.Kind.Name, o.ref.Name),
		Merge: AtOnce, Next: func(f plan.Facts, t steps.Turn) steps.Move {
			if found, _ := kube.One(o.ref).In(f); !t.Expired {
				return next(t, found, found.ByName[o.ref.Name])
			}
			return steps.Move{}
		}}
}

func (o object) StatusQueries() []plan.Query { return []plan.Query{o.list()} }

func (o object) Status(in plan.Input) []plan.Report {
	found, _ := o.list().In(in.Facts)
	out, live := plan.Report{Kind: "object", Name: o.ref.String() + " in " + o.ref.Namespace}, found.ByName[o.ref.Name]
	if !found.Namespaced {
		out.Name = o.ref.String()
	}
	if live == nil {
		out.Findings = []plan.Finding{{Problem: "not deployed", Remedy: "clusterform apply"}}
	} else if lacks := RolloutOf(live).Problem(); lacks != "" {
		out.Findings = []plan.Finding{{Problem: lacks}}
	}
	return []plan.Report{out}
}

// removal deletes an object that is no longer declared.
type removal struct {
	object  object
	existed bool
}

// irreplaceable are the kinds whose contents no later apply brings back.
var irreplaceable = map[string]bool{namespaceKind: true, definitionKind: true, claimKind: true, volumeKind: true}

func (r removal) Claim() plan.Claim { return r.object.Claim() }

func (r removal) Queries() []plan.Query {
	qs := []plan.Query{r.object.list()}
	for _, q := range r.object.clusters.Counterparts(r.object.ref) {
		qs = append(qs, q)
	}
	return qs
}

func (r removal) Diff(in plan.Input) plan.Change {
	o := r.object
	found, asked := o.list().In(in.Facts)
	leave := func(why string, finders ...plan.EffectFinder) plan.Change {
		return plan.Change{Action: plan.Forget, Why: []string{why}, Finders: finders}
	}
	live := found.ByName[o.ref.Name]
	inherited, unread := o.clusters.Inherited(in.Facts, found, o.ref, o.id)
	switch {
	case !asked:
		return plan.Change{Action: plan.Unknown}
	case inherited:
		return leave("another block declares it now")
	case live == nil:
		return leave("it is gone, or no longer has the label of this configuration")
	case toolOf(live) != "":
		return leave(toolOf(live)+" manages it, so it stays", Release(live))
	case r.existed || Foreign(live):
		return leave("it existed before clusterform, and stays", Release(live))
	case unread != "":
		return plan.Change{Action: plan.Unknown, Notes: []string{"it stays for now: " + unread}}
	}
	if user := o.clusters.of(found.Lane).within(o, live); user != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("Deleting the %s would also delete "+
			"%s, which is still declared. Remove that too, or keep the %[1]s.", o.ref, user)}
	}
	c := plan.Change{Action: plan.Delete, Ends: []plan.End{End(live)}, Effects: hostData(live),
		Finders: []plan.EffectFinder{o.clusters.Deletion(live)}}
	planned := live.UID()
	if irreplaceable[kindOf(live)] {
		c.Risk.Level = plan.Irreversible
	} else if n := RolloutOf(live).Available; n > 0 {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: n}, true
	}
	c.Ops = []plan.Operation{o.call("delete", func(_ steps.Turn, found kube.Objects, live kube.Object) steps.Move {
		switch {
		case live.Label(OwnerLabel) != o.owner || live.UID() != planned:
			return steps.Move{Done: true}
		case live.Deleting() && kindOf(live) == namespaceKind:
			return steps.Move{State: "Kubernetes is deleting its contents"}
		case live.Deleting():
			return steps.Move{State: fmt.Sprint("it has the finalizers ", live.Get("metadata.finalizers"))}
		}
		return steps.Move{Send: found.Delete(live)}
	})}
	return c
}
