package kubernetes

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

// An apply restores the declared fields, and leaves what others have added. This file finds the exceptions: the server
// replaces most lists as a whole, and nobody can take a value of a Secret back from a plan.

var (
	listIsOverwritten = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
		When: "Somebody else has added an item to a list that the server replaces as a whole, such as the rules of " +
			"an Ingress."}
	secretIsOverwritten = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When: "Somebody else has changed a declared value of a Secret."}
)

// overwrites returns the work of other managers that an update destroys.
func (t transition) overwrites() (effects []plan.Effect) {
	// While the declaration is the same, a list of the same length has only been edited.
	redeclared := t.before.OurFields() != nil && !Applied(t.declared, t.before)
	for _, m := range t.before.Items("metadata.managedFields") {
		manager := m.Text("manager")
		if manager == kube.Manager || m["subresource"] != nil {
			continue
		}
		root := field{"", m.Part("fieldsV1"), t.before.OurFields(), t.before, t.declared, t.after}
		for _, f := range root.contested() {
			path := strings.TrimPrefix(f.path, ".")
			had, _ := f.old.([]any)
			has, _ := f.after.([]any)
			name, isData := strings.CutPrefix(path, "data.")
			switch {
			case len(had) > 0 && kube.AsObject(had[0]) != nil && (len(had) > len(has) || redeclared && f.loses()):
				effects = append(effects, listIsOverwritten.On("items in "+path+" of "+t.before.Title(),
					manager+" has written that list, and the declared one lacks some of it",
					"Declare the items that must stay."))
			case kindOf(t.before) == secretKind && isData && f.old != f.after && t.before.Label(OwnerLabel) != "":
				effects = append(effects, secretIsOverwritten.On("the value in "+key(name)+" of "+t.before.Title(),
					manager+" has set it", "Declare that value, or add "+path+" to ignore_fields."))
			}
		}
	}
	return distinct(effects)
}

// contested returns the declared values below a field that only the other manager owns.
func (f field) contested() (all []field) {
	if f.old == nil || f.declared == nil {
		return nil
	}
	if len(f.theirs) == 0 && f.ours == nil {
		return []field{f}
	}
	for _, key := range slices.Sorted(maps.Keys(f.theirs)) {
		all = append(all, f.child(key, key).contested()...)
	}
	return all
}

var fieldRemains = plan.Rule{Kind: plan.Keeps, Needs: plan.AllowDrops,
	When:   "Somebody else has also set a field that you stop declaring, as `kubectl create` does.",
	Unless: "None unless that was kubectl."}

// remnants returns the values that stay although they are no longer declared: the server removes a field only with
// its last owner. Leaving one to a controller needs no consent.
func (t transition) remnants() (effects []plan.Effect) {
	for _, m := range t.after.Items("metadata.managedFields") {
		manager := m.Text("manager")
		if manager == kube.Manager || m["subresource"] != nil {
			continue
		}
		for _, path := range givenUp("", t.before.OurFields(), t.after.OurFields(), m.Part("fieldsV1")) {
			if records.MatchString(path) {
				continue
			}
			e := fieldRemains.On(path+" of "+t.before.Title(),
				"it is no longer declared, but "+manager+" has set it too", "Remove it with kubectl edit first.")
			if !strings.HasPrefix(manager, "kubectl") {
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return distinct(effects)
}

// givenUp returns the paths of the values and items that we own before an apply, and only they own after it.
func givenUp(path string, before, after, theirs kube.Object) (paths []string) {
	switch {
	case before == nil || theirs == nil:
		return nil
	case after == nil && (len(before)+len(theirs) == 0 || strings.HasSuffix(path, "]")):
		return []string{strings.TrimPrefix(path, ".")}
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if key != "." {
			below := func(fields kube.Object) kube.Object { return kube.AsObject(fields[key]) }
			paths = append(paths, givenUp(path+step(key), below(before), below(after), below(theirs))...)
		}
	}
	return paths
}
