package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// A block names its objects only indirectly, so each of them may collide with somebody else's. This file decides
// which objects a workload may change, and which it may delete.

var _ app.Composite = workload{}

var digits = lazy.Compile(`^\d+$`)

// isPart also checks the name, because a copy that somebody has made of an object has the same marks.
func (w workload) isPart(o object) bool {
	named := o.Name() == w.name
	if o["kind"] == secretKind.Name {
		rest, has := strings.CutPrefix(o.Name(), w.secretName()+".")
		named = has && digits.MatchString(rest)
	}
	if o.Ref().Kind == kubernetes.Routes {
		named = strings.HasPrefix(o.Name(), w.name+".")
	}
	return named && o.Annotation(partAnnotation) == w.kind && o.Label(kubernetes.OwnerLabel) != ""
}

// isExported reports whether an object has the workload's labels, as one from its export has.
func (w workload) isExported(live object) bool {
	return live.Label(kube.NameLabel) == w.name && live.Label(componentLabel) == w.kind
}

// takeover returns the effect of applying over an object.
func (w workload) takeover(live object) []plan.Effect {
	if w.isExported(live) {
		return kubernetes.Takeover(live, "")
	}
	return kubernetes.Takeover(live, "somebody else has made it")
}

// inTheWay says why somebody else's object can't be taken over, "" if it can or if it is the workload's.
func (w workload) inTheWay(d kube.DryRun) string {
	if d.Immutable == nil || d.Live == nil || d.Live.Label(kubernetes.OwnerLabel) != "" || w.isExported(d.Live) {
		return ""
	}
	return fmt.Sprintf("Somebody else has made %s, and Kubernetes can't change its %s. Use another name or namespace.",
		d.Live.Title(), strings.Join(d.Immutable, ", "))
}

// firstHistory asks for the Secret with the versions of an app, but only before its first deployment.
func (w workload) firstHistory() kube.Preview {
	return kube.Preview{ID: "history of " + w.kind + " " + w.claim, Lists: w.lists(w.owned), OnlyLive: true,
		Choose: func(f plan.Facts) []object {
			deployed := slices.ContainsFunc(w.lists(w.owned), func(q kube.List) bool {
				found, _ := q.In(f)
				return len(found.ByLabel[w.name]) > 0
			})
			if deployed || w.kind != app.Apps {
				return nil
			}
			return []object{w.historyRef().New()}
		}}
}

// foreignHistory says why an app can't store its versions in a Secret, "" if it can.
func foreignHistory(live object) string {
	if live == nil || live.Label(kubernetes.HistoryLabel) != "" {
		return ""
	}
	return "somebody else has made " + live.Title() + ", where the app stores its versions"
}

// lookup asks by name for the wanted objects that the lists of a change don't have.
func (w workload) lookup() kube.Preview {
	return kube.Preview{ID: "names of " + w.preview().ID, Lists: w.lists(w.own), OnlyLive: true,
		Choose: func(f plan.Facts) []object {
			v := w.view(f, w.own)
			return providers.Filter(v.want, func(o object) bool { return v.live(o) == nil })
		}}
}

// existing returns the object with the name of a wanted one, whoever has made it.
func (v view) existing(want object) object {
	if live := v.live(want); live != nil {
		return live
	}
	return v.named[want.Ref()].Live
}

func (v view) apply(want object) steps.Move {
	found := v.found[want.Ref().Kind]
	want = kubernetes.WithOrigin(want, v.existing(want))
	return kubernetes.Apply(found, v.clusters.WithLedger(want, found.Lane), v.existing(want))
}

// guarded ends a deployment that would take over an object without the plan having shown it.
func (w workload) guarded(shown []plan.Effect, deploy next) next {
	return func(f plan.Facts, t steps.Turn, v view) steps.Move {
		for _, want := range v.want {
			live := v.existing(want)
			if owner := live.Label(kubernetes.OwnerLabel); owner != "" && owner != w.owner {
				return steps.Move{Fail: fmt.Sprintf("%s belongs to the configuration %q", live.Title(), owner)}
			}
			if why := kubernetes.Surprise(shown, w.takeover(live)); why != "" && !v.settled(want) {
				return steps.Move{Fail: why}
			}
		}
		found, _ := w.history().In(f)
		if why := foreignHistory(found.ByName[w.history().Name]); why != "" {
			return steps.Move{Fail: why}
		}
		return deploy(f, t, v)
	}
}

// counterparts asks other blocks for the objects that the workload may delete. A block that also declares its main
// object is that of another cluster, such as one for staging.
func (w workload) counterparts() (qs []plan.Query) {
	declared := w.definition().Objects
	skipped := map[string]bool{}
	if len(declared) > 0 {
		for _, q := range w.clusters.Counterparts(declared[0].Ref()) {
			skipped[q.Lane] = true
		}
	}
	for _, kind := range partKinds[w.kind] {
		wanted := slices.ContainsFunc(declared, func(o object) bool { return o.Ref().Kind == kind })
		for _, q := range w.clusters.Counterparts(w.ref(kind)) {
			if !wanted && kind != secretKind && !skipped[q.Lane] && q.Ref.Namespace == w.namespace {
				qs = append(qs, q)
			}
		}
	}
	return qs
}

func (w workload) inherited(v view, o object) (is bool, unread string) {
	return w.clusters.Inherited(v.facts, v.found[o.Ref().Kind], o.Ref(), w.claim)
}

// unwanted returns the objects of the workload that are neither wanted nor declared by another block.
func (w workload) unwanted(v view) []object {
	return providers.Filter(v.parts, func(o object) bool {
		if slices.ContainsFunc(v.want, func(want object) bool { return want.Ref() == o.Ref() }) {
			return false
		}
		inherited, unread := w.inherited(v, o)
		return !inherited && unread == "" && o.Label(kubernetes.OwnerLabel) == w.owner
	})
}

// stays reports whether an unwanted object must not be deleted. Package app decides that for the main one, which must
// end when the workload moves to another platform.
func stays(o object) bool { return templateOf(o) == nil && kubernetes.Foreign(o) }

// surplus returns the objects to delete.
func (w workload) surplus(v view) []object { return slices.DeleteFunc(w.unwanted(v), stays) }

// compareRemoved fills in the state of a workload whose block is gone.
func (w workload) compareRemoved(s *app.State, v view) {
	s.Exists = len(w.surplus(v)) > 0
	for _, o := range v.parts {
		inherited, unread := w.inherited(v, o)
		s.Unread = cmp.Or(s.Unread, unread)
		s.Declared = s.Declared || inherited && templateOf(o) != nil
	}
}

// Removal implements app.Composite.
func (w workload) Removal(f plan.Facts) (app.Ending, bool) {
	w.text = secret.Text{}
	v := w.view(f, w.owned)
	c, transitions := w.pruning(v)
	c.Guards, c.Transition = []plan.Guard{transitions}, transitions
	kept := kubernetes.Transitions(providers.Map(w.unwanted(v), kubernetes.Release))
	return app.Ending{Consequences: c, IfKept: []plan.Guard{kept}}, kubernetes.Foreign(v.main)
}

var (
	partIsDeleted = plan.Rule{Kind: plan.Deletes,
		When: "An app or a job is removed, or no longer needs one of its objects."}
	foreignPartStays = plan.Rule{Kind: plan.LeavesBehind,
		When: "An app or a job no longer needs an object that somebody else has made, or manages."}
	foreignWorkloadEnds = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowTakeover,
		When: "An app or a job moves away, and somebody else has made or manages the object with its pods."}
)

// pruning returns what becomes of the unwanted objects.
func (w workload) pruning(v view) (c plan.Consequences, transitions kubernetes.Transitions) {
	for _, o := range w.unwanted(v) {
		const foreign = "somebody else has made it, or manages it"
		e := partIsDeleted.On(o.Title(), "", "")
		e.OnlyTransient = true
		switch {
		case stays(o):
			c.Effects = append(c.Effects, foreignPartStays.On(o.Title(), foreign, ""))
			transitions = append(transitions, kubernetes.Release(o))
			continue
		case o["kind"] == secretKind.Name && v.wantMain != nil: // the variables show its change
			transitions = append(transitions, kubernetes.TransitionTo(nil, kube.DryRun{Live: o}))
			continue
		case kubernetes.Foreign(o):
			e = foreignWorkloadEnds.On(o.Title(), foreign, "")
		}
		c.Effects = append(c.Effects, e)
		c.Ends = append(c.Ends, kubernetes.End(o))
		transitions = append(transitions, w.clusters.Deletion(o))
	}
	return c, transitions
}
