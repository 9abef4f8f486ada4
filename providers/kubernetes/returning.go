package kubernetes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// Deletions and replacements don't go back. This file finds the updates that must stay with them, such as the new
// selector of a Service whose Deployment was replaced.

// returning returns the updates that go back, and notes on how the run leaves each object that it has changed.
func (b fallback) returning(f plan.Facts) (back []update, notes []string) {
	var gone, created, kept []update
	for _, u := range slices.Concat(b.updates, b.targets) {
		switch _, live := u.in(f); {
		case u.ref.Kind.InGroup() == jobKind, u.before == nil && live == nil:
		case u.before == nil:
			created = append(created, u)
		case live.UID() != u.before.UID() || live.Deleting():
			gone = append(gone, u)
		case u.block == nil || !Applied(u.declared(), live): // this run hasn't changed it
		case irreplaceable[kindOf(live)]: // an earlier schema or size may cost data
			kept = append(kept, u)
		default:
			back = append(back, u)
		}
	}
	if back == nil {
		return nil, nil
	}
	for queue := slices.Clone(gone); len(queue) > 0; queue = queue[1:] {
		back = slices.DeleteFunc(back, func(u update) bool {
			tied := u.tiedTo(queue[0], f)
			if tied {
				notes = append(notes, fmt.Sprintf("The %s keeps its update, because the %s doesn't go back.",
					u.ref, queue[0].ref))
				queue = append(queue, u)
			}
			return tied
		})
	}
	return back, slices.Concat(listed("The updates of its manifest go back", back),
		listed("New objects stay", created), listed("Updates that affect data stay", kept),
		listed("Replaced and deleted objects don't go back", gone), notes)
}

func listed(text string, updates []update) []string {
	if len(updates) == 0 {
		return nil
	}
	names := providers.Map(updates, func(u update) string { return u.ref.String() })
	return []string{text + ": " + strings.Join(names, ", ") + "."}
}

// tiedTo reports whether going back would break a link to or from an object that doesn't go back.
func (u update) tiedTo(other update, f plan.Facts) bool {
	_, live := u.in(f)
	_, theirs := other.in(f)
	if theirs.Deleting() {
		theirs = nil
	}
	loses := func(from, target, instead kube.Object) bool {
		return slices.ContainsFunc(linksOf(from), func(l link) bool { return l.leadsTo(target) && !l.leadsTo(instead) })
	}
	return loses(u.before, other.before, theirs) || loses(theirs, live, u.before)
}

// targetsOf returns the other objects of a configuration that a plan has read, and that earlier states refer to.
func targetsOf(updates []update, f plan.Facts, owner string) (targets []update) {
	var links []link
	seen := map[string]bool{}
	for _, u := range updates {
		links = append(links, linksOf(u.before)...)
		seen[u.before.UID()] = true
	}
	for _, fact := range f {
		list, _ := fact.(kube.Objects)
		for _, o := range list.All() {
			candidate := !seen[o.UID()] && o.Label(OwnerLabel) == owner && !derivedOrDone(o)
			if candidate && slices.ContainsFunc(links, func(l link) bool { return l.leadsTo(o) }) {
				targets = append(targets, update{object{ref: o.Ref()}, o})
				seen[o.UID()] = true
			}
		}
	}
	slices.SortFunc(targets, func(a, b update) int { return strings.Compare(a.ref.String(), b.ref.String()) })
	return targets
}

// linksOf returns all references of an object. Those of a network policy include the pods that it protects.
func linksOf(o kube.Object) (links []link) {
	for _, r := range references {
		if r.starts(o.Ref().Kind) {
			links = append(links, r.links(o)...)
		}
	}
	if kindOf(o) == policyKind {
		links = append(links, link{kind: podKind, namespace: namespaceOf(o), selector: o.Part("spec.podSelector")})
	}
	return links
}
