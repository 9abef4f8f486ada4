package workloads

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// mostRequests is more than any change needs. It ends a change that something in the cluster keeps undoing.
const mostRequests = 30

type next func(plan.Facts, steps.Turn, view) steps.Move

// call returns an operation that watches the objects of the workload, and more.
func (w workload) call(what string, more []kube.List, decide next) steps.Call {
	lookup := w.lookup()
	watch := slices.Concat(queries(append(w.lists(w.own), more...)...), w.counterparts(), []plan.Query{lookup})
	return steps.Call{What: what, Watch: watch, Timeout: w.timeout, Retry: kubernetes.RouterPatience,
		Merge: kubernetes.AtOnce, Next: func(f plan.Facts, t steps.Turn) steps.Move {
			if t.Expired {
				return steps.Move{}
			} else if claims, _ := w.allClaims().In(f); t.Sent > mostRequests+len(claims.ByName) {
				return steps.Move{Fail: "the cluster keeps changing its objects back"}
			}
			v := w.view(f, w.own)
			v.named = lookup.In(f)
			if owner := v.main.Label(kubernetes.OwnerLabel); owner != "" && owner != w.owner {
				return steps.Move{Done: v.wantMain == nil,
					Fail: fmt.Sprintf("it belongs to the configuration %q", owner)}
			}
			return decide(f, t, v)
		}}
}

// Apply implements app.Workload.
func (a App) Apply(goal app.Goal, s app.State) []plan.Operation {
	if goal == app.GoBack {
		s.Consequences.Effects = nil // no plan has shown them
	}
	what, decide := "deploy "+a.shown, a.guarded(s.Consequences.Effects, change{a, goal, s}.deploy)
	scales := s.Exists && !s.Replaces && !slices.ContainsFunc(s.Deltas, func(d plan.Delta) bool {
		return d.Field != "instances"
	})
	switch {
	case goal == app.Cancel: // a rollout locks nothing
		return nil
	case goal == app.Remove:
		return a.removal(s.Interrupted)
	case goal == app.Follow:
		if what = "finish the rollout of " + a.shown; !s.Submitted {
			decide = a.patching(s, func(steps.Turn, object) object { return nil })
		}
	case goal == app.Restart:
		what, decide = "restart "+a.shown, a.patching(s, func(t steps.Turn, main object) object {
			if t.Sent > 0 {
				return nil
			}
			restarted := object{kubernetes.Bookkeeping + "restarted": fmt.Sprint(main.Int("metadata.generation"))}
			return object{"template": object{"metadata": object{"annotations": restarted}}}
		})
	case goal == app.GoBack:
		what = "roll " + a.shown + " back to its version " + a.restores
		a.timeout = max(a.timeout, kubernetes.LeastPatience)
	case scales: // it keeps the definition that it has, which may not be the declared one
		what, decide = "scale "+a.shown, a.patching(s, func(_ steps.Turn, main object) object {
			if main.Int("spec.replicas") == s.Wanted {
				return nil
			}
			return object{"replicas": s.Wanted}
		})
	}
	watch := []kube.List{a.history(), a.own(podKind), a.own(replicaSet), a.warnings()}
	if a.growthLists() != nil && goal != app.GoBack && goal != app.Restart {
		watch = append(watch, a.allClaims())
		decide = a.growing(decide)
	}
	return []plan.Operation{a.call(what, watch, decide)}
}

// patching changes fields of the main object's spec until spec returns nil, and waits for the pods.
func (a App) patching(s app.State, spec func(steps.Turn, object) object) next {
	return func(f plan.Facts, t steps.Turn, v view) steps.Move {
		if v.main == nil {
			return steps.Move{Fail: "somebody has removed it"}
		}
		patch := object{"spec": spec(t, v.main)}
		if patch.Part("spec") == nil {
			return a.rolledOut(f, v.main)
		}
		patch.Make("metadata.annotations")[healthyAnnotation] = lastHealthy(v.main, s.Interrupted)
		return steps.Move{Send: v.found[v.main.Ref().Kind].Patch(a.name, patch)}
	}
}

// change is a deployment with the state that it was planned from.
type change struct {
	App  App
	goal app.Goal
	app.State
}

// deploy applies the missing objects, the rights of the pods and the main object, and waits for the pods. Only then
// does it change or delete the other objects, which the old pods may still need.
func (c change) deploy(f plan.Facts, t steps.Turn, v view) steps.Move {
	live := v.live(v.wantMain)
	c.Wanted = c.replicas(live)
	scaled := live != nil && (c.ExternallyScaled || live.Int("spec.replicas") == c.Wanted)
	needed := func(o object) bool { return templateOf(o) == nil && v.existing(o) == nil || o.Ref().Kind == role }
	if m, ok := v.applying(needed); ok {
		return m
	}
	if m, ok := c.avoidingHostPorts(v); ok {
		return m
	}
	if v.settled(v.wantMain) && scaled {
		m := c.App.rolledOut(f, live)
		if m.Done {
			m = c.App.completing(v, true)
		}
		if m.Done {
			m = kubernetes.Admission(t, v.parts...)
		}
		return m
	}
	healthy := lastHealthy(live, c.Interrupted)
	if q := c.App.recording(f, v, healthy); q != nil {
		return steps.Move{Send: q}
	}
	if c.goal == app.GoBack {
		healthy = fmt.Sprintf("%sx%d", v.version, c.Wanted)
	}
	v.wantMain.Make("metadata.annotations")[healthyAnnotation] = healthy
	switch found := v.existing(v.wantMain); {
	case !c.ExternallyScaled || !c.Exists:
		v.wantMain.Set("spec.replicas", c.Wanted)
	case found.OurFields().Get("f:spec.f:replicas") != nil: // a field that we drop returns to its default
		v.wantMain.Set("spec.replicas", found.Int("spec.replicas"))
	}
	return v.apply(v.wantMain)
}

// replicas returns the number of pods to apply. A failed change keeps its new pods if their claims would go with them.
func (c change) replicas(live object) int {
	if c.goal == app.GoBack && live != nil && kubernetes.CostsClaims(live, c.App.completed(live, c.Wanted)) {
		return live.Int("spec.replicas")
	}
	return c.Wanted
}

// applying returns the move that applies the first of the chosen objects that isn't settled.
func (v view) applying(chosen func(object) bool) (_ steps.Move, ok bool) {
	for _, o := range v.want {
		if !chosen(o) || v.settled(o) {
			continue
		} else if v.live(o).Deleting() {
			return steps.Move{Needs: "the end of the deletion of the " + o.Ref().String()}, true
		}
		return v.apply(o), true
	}
	return steps.Move{}, false
}

// completing applies all objects, and then deletes those that are no longer wanted; Secrets only if no pod can
// still need them.
func (w workload) completing(v view, secrets bool) steps.Move {
	if m, ok := v.applying(func(object) bool { return true }); ok {
		return m
	}
	m := steps.Move{Done: true}
	for _, o := range w.surplus(v) {
		switch {
		case o["kind"] == secretKind.Name && !secrets:
		case !o.Deleting():
			return steps.Move{Send: v.found[o.Ref().Kind].Delete(o)}
		default:
			m = steps.Move{State: "waiting for the end of the " + o.Ref().String()}
		}
	}
	return m
}

// removal deletes the objects, and waits for the end of the pods. The history of an app keeps only the version that
// a rollback needs, and says who has left the claims.
func (w workload) removal(interrupted bool) []plan.Operation {
	w.text = secret.Text{}
	remove := func(f plan.Facts, _ steps.Turn, v view) steps.Move {
		all, healthy := w.versions(f), digestOf(lastHealthy(v.main, interrupted))
		outdated := len(all) > 1 || len(all) == 1 && !w.ownsHistory(f)
		if v.main != nil && w.kind == app.Apps && outdated {
			return steps.Move{Send: w.store(f, []stored{find(all, healthy)})}
		}
		return w.completing(v, true)
	}
	return []plan.Operation{w.call("remove "+w.shown, []kube.List{w.history()}, remove)}
}
