package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/kube"
)

// Kubernetes can't rename an object, so a plan deletes it and creates a successor. This file finds that successor, and
// what it lacks: a server-side apply keeps the fields of others, but a new object has none.

// candidate is an object that a plan creates or deletes.
type candidate struct {
	planned
	traits []string
	values map[string]string
}

// candidates returns the created objects, and the deleted ones by UID.
func (p prospect) candidates() (created []candidate, deleted map[string]candidate) {
	ofBlock := map[string][]string{}
	for _, t := range p.transitions() {
		block := t.addr.Block()
		ofBlock[block] = slices.Concat(ofBlock[block], images(t.before), images(t.after))
	}
	describe := func(t planned, o kube.Object) candidate {
		traits := traitsOf(o)
		if traits == nil || !t.ofManifest { // the objects of an app belong together
			block := t.addr.Block()
			traits = slices.Concat(traits, providers.SortedSet(ofBlock[block]), []string{"block " + block})
		}
		return candidate{t, append(traits, "name "+o.Name()), valuesOf(o)}
	}
	deleted = map[string]candidate{}
	for _, t := range p.transitions() {
		if t.before == nil {
			created = append(created, describe(t, t.after))
		} else if t.after == nil {
			deleted[t.before.UID()] = describe(t, t.before)
		}
	}
	return created, deleted
}

// successors returns the new objects that are most like a deleted one, if they have its kind and one of its traits.
// A block with a new label has no other connection to its objects.
func (p prospect) successors(live kube.Object) (best []planned) {
	type both struct {
		created []candidate
		deleted map[string]candidate
	}
	all := p.q.Once("kubernetes candidates", func() both {
		created, deleted := p.candidates()
		return both{created, deleted}
	})
	old, most := all.deleted[live.UID()], 0
	shared := func(trait string) bool { return slices.Contains(old.traits, trait) }
	for _, next := range all.created {
		ofStranger := old.replaced && next.addr.Block() != old.addr.Block() // its block tells its successor
		if ofStranger || family(next.after) != family(live) || !slices.ContainsFunc(next.traits, shared) {
			continue
		}
		likeness := len(providers.Filter(next.traits, shared))
		for path, value := range next.values {
			if old.values[path] == value {
				likeness++
			}
		}
		if likeness > most {
			best, most = nil, likeness
		}
		if likeness == most {
			best = append(best, next.planned)
		}
	}
	return best
}

// family is the same for kinds that can replace each other.
func family(o kube.Object) string {
	if podOf(o) != nil && o.Ref().Kind.Group() != "batch" {
		return podKind
	}
	if isIngress(o) {
		return ingressKind
	}
	return kindOf(o)
}

// traitsOf returns what a workload, a Service or an Ingress keeps when it is renamed.
func traitsOf(o kube.Object) []string {
	switch kindOf(o) {
	case serviceKind:
		return append(partsOf(o), "selector "+o.Part("spec.selector").JSON())
	case ingressKind, routeKind:
		return append(addresses(o), providers.Map(backends(o), func(l link) string { return "service " + l.name })...)
	}
	return images(o)
}

func images(o kube.Object) []string {
	return providers.Map(podOf(o).Items("spec.containers"), func(c kube.Object) string {
		return "image " + app.ImageName(c.Text("image"))
	})
}

// valuesOf flattens an object without its name, which the container of an app also has.
func valuesOf(o kube.Object) map[string]string {
	values := map[string]string{}
	for path, value := range flatten(map[string]string{}, "", o) {
		values[strings.ReplaceAll(path, "["+o.Name()+"]", "[]")] = value
	}
	return values
}

// records matches the fields in which controllers and tools note what they did.
var records = lazy.Compile(`^metadata\.(finalizers|ownerReferences)|^spec\.replicas$|` +
	`metadata\.annotations\.(clusterform\.|(kubectl|deployment|pv|volume|volume\.beta|endpoints)\.kubernetes\.io/|` +
	`kubernetes\.io/change-cause|ingress\.kubernetes\.io/(backends|.*forwarding-rule|.*target-proxy|url-map)|` +
	`field\.cattle\.io/publicEndpoints|cloud\.google\.com/neg-status|metallb\..*/ip-allocated-from-pool)`)

// confinements matches the fields of pods and namespaces that limit what a program can reach.
var confinements = lazy.Compile(`securityContext|automountServiceAccountToken|pod-security\.kubernetes\.io/`)

var (
	successorLacksField = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
		When: "[The successor](kubernetes.md#successors) of an object lacks a field, an item or a value " +
			"that somebody else has set, also in `ignore_fields`."}
	successorLacksConfinement = plan.Rule{Kind: plan.Drops, Needs: plan.AllowAccess,
		When: "A successor lacks a security context, `automountServiceAccountToken` or a label for Pod Security " +
			"that somebody else has set."}
	successorLacksSecret = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDataLoss,
		When: "The successor of a Secret lacks a value that somebody else has written to a declared key."}
)

// lacks returns the effects of this new object taking the place of another.
func (next planned) lacks(old kube.Object) (effects []plan.Effect) {
	var lost []string
	switch kindOf(old) {
	case ingressKind, routeKind:
		lost = lostProtections(old, next.after)
		effects = exposures(ingressLosesProtection, served(next.after), lost)
	case serviceKind:
		lost = lostByBalancer(old, next.after)
		effects = exposedBalancer(next.after, lost)
	}
	for _, m := range old.Items("metadata.managedFields") {
		manager := m.Text("manager")
		if manager == kube.Manager || manager == "kube-controller-manager" || m["subresource"] == "status" {
			continue
		}
		root := field{"", m.Part("fieldsV1"), old.OurFields(), old, next.declared, next.after}
		for _, f := range root.missing(strings.NewReplacer(`"`+old.Name()+`"`, `"`+next.after.Name()+`"`)) {
			path := strings.TrimPrefix(f.path, ".")
			if f.declared != nil && root.ours == nil {
				continue // the differences of a takeover show it
			}
			if records.MatchString(path) || slices.ContainsFunc(lost, names(path)) {
				continue
			}
			detail := manager + " has set it, and " + next.after.Title() + " lacks it"
			if f.declared != nil {
				detail = manager + " has changed it, and " + next.after.Title() + " gets only what is declared"
			}
			rule := successorLacksField
			if confinements.MatchString(path) {
				rule = successorLacksConfinement
			} else if kindOf(old) == secretKind && strings.HasPrefix(path, "data.") && f.declared != nil {
				rule = successorLacksSecret
			}
			effects = append(effects, rule.On(path+" of "+old.Title(), detail, declareSettings))
		}
	}
	return append(effects, next.fewerPods(old)...)
}

// Release returns the transition of an object that stays although it is no longer declared. It finds the protections
// and data that the successor lacks.
func Release(live kube.Object) Transition { return release{live} }

type release struct{ live kube.Object }

func (r release) asPlanned() planned {
	return planned{before: r.live, stays: true}
}

// Effects implements plan.Guard.
func (r release) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	p := prospect{q, lane}
	for _, next := range p.successors(r.live) {
		effects = slices.Concat(effects, next.lacks(r.live), widened(r.live, next.after), p.leftBehind(r.live, next),
			p.isolation(transition{before: r.live}, []planned{next}))
	}
	return providers.Filter(append(effects, p.unproxied(r.live)...), func(e plan.Effect) bool {
		return e.Kind != plan.Drops && e.Kind != plan.Closes // the object keeps its settings and its traffic
	})
}

// names returns whether the name of a lost protection stands for the field with a path.
func names(path string) func(protection string) bool {
	return func(protection string) bool {
		name, _, _ := strings.Cut(protection, " ")
		return path == "metadata.annotations."+name || strings.EqualFold(path, "spec."+name)
	}
}

var successorHasFewerPods = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "The successor of a workload starts with fewer pods than an autoscaler or `kubectl scale` has set."}

// fewerPods returns the effect of replacing a workload whose replicas the configuration doesn't decide.
func (next planned) fewerPods(old kube.Object) []plan.Effect {
	have, starts := old.Int("spec.replicas"), next.after.Int("spec.replicas")
	isDeclared := next.declared.Get("spec.replicas") != nil
	switch {
	case isDeclared:
		starts = next.declared.Int("spec.replicas")
	case next.after.Get("spec.replicas") != nil:
	case next.ofManifest && kindOf(next.after) == kindOf(old):
		starts = 1 // no dry run has filled in the default
	default:
		return nil
	}
	ignored := next.block != nil && slices.Contains((*next.block)[0].ignored, "spec.replicas")
	if podOf(old) == nil || starts >= have || isDeclared && !ignored && scaledBy(old) == "" {
		return nil
	}
	return []plan.Effect{successorHasFewerPods.On("the replicas of "+old.Title(),
		fmt.Sprintf("it has %d, and %s starts with %d", have, next.after.Title(), starts),
		fmt.Sprintf("Set instances or replicas to %d for this run.", have))}
}

// field is one place in an old object and in its successor.
type field struct {
	path string
	// theirs and ours are the fields below it that two managers own, in the format FieldsV1.
	theirs, ours         kube.Object
	old, declared, after any
}

// missing returns the places of their values that the successor doesn't have. rename turns the key of an old item into
// that of a new one.
func (f field) missing(rename *strings.Replacer) (all []field) {
	isItem := strings.HasSuffix(f.path, "]")
	switch {
	case f.old == nil:
		return nil
	case len(f.theirs) == 0 || isItem && f.after == nil && f.ours == nil:
		if f.ours == nil && f.loses() {
			return []field{f}
		}
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(f.theirs)) {
		next := key
		if kube.Child(f.after, key) == nil && strings.HasPrefix(key, "k:") {
			next = rename.Replace(key)
		}
		all = append(all, f.child(key, next).missing(rename)...)
	}
	return all
}

// loses reports whether the old value, or an item of it, is gone afterwards. A declared item may lack the defaults.
func (f field) loses() bool {
	had, isList := f.old.([]any)
	if !isList {
		return !contains(f.after, f.old)
	}
	has, _ := f.after.([]any)
	return slices.ContainsFunc(had, func(old any) bool {
		return !slices.ContainsFunc(has, func(item any) bool { return contains(item, old) || contains(old, item) })
	})
}

// child returns the place with one key in the old object, and another in the next one.
func (f field) child(key, next string) field {
	return field{f.path + step(key), kube.AsObject(f.theirs[key]), kube.AsObject(f.ours[key]),
		kube.Child(f.old, key), kube.Child(f.declared, next), kube.Child(f.after, next)}
}

// step writes a key of FieldsV1 as a part of a path.
func step(key string) string {
	form, text, _ := strings.Cut(key, ":")
	if form == "f" {
		return "." + text
	}
	return "[" + strings.NewReplacer(`{"name":`, "", `"`, "", "{", "", "}", "").Replace(text) + "]"
}
