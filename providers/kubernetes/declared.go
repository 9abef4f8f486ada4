package kubernetes

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// identity is what two references to the same object have in common, apart from a namespace.
type identity struct{ group, kind, name string }

func identityOf(ref kube.Ref) identity { return identity{ref.Kind.Group(), ref.Kind.Name, ref.Name} }

type declaration struct {
	ref    kube.Ref
	claim  string
	by     plan.Addr
	object kube.Object // without the data of a Secret
}

// Declare records that the resource with a claim manages an object. It is an error if another one does.
func (c *Cluster) Declare(in *providers.Instance, o kube.Object, claim string) diag.List {
	if c.declared == nil {
		c.declared = map[identity][]declaration{}
	}
	ref := o.Ref()
	id := identityOf(ref)
	for _, d := range c.declared[id] {
		if d.ref.Namespace == ref.Namespace && d.by != in.Addr {
			return diag.Errorf(in.Range, "Object is declared twice", "%s also declares the %s in the namespace %s. "+
				"Remove or rename one of them.", d.by, ref, ref.Namespace)
		}
	}
	kept := ref.New()
	kept["metadata"] = o["metadata"]
	kept["spec"] = o["spec"]
	c.declared[id] = append(c.declared[id], declaration{ref, claim, in.Addr, kept.Clone()})
	return nil
}

// Declares reports whether a block declares an object.
func (c *Cluster) Declares(ref kube.Ref) bool {
	return slices.ContainsFunc(c.declared[identityOf(ref)], func(d declaration) bool {
		return d.ref.Namespace == ref.Namespace
	})
}

// sorted returns the clusters by the addresses of their blocks.
func (cs *Clusters) sorted() (all []*Cluster) {
	for _, c := range cs.byLane.Range {
		all = append(all, c.(*Cluster))
	}
	slices.SortFunc(all, func(a, b *Cluster) int { return strings.Compare(a.Lane, b.Lane) })
	return all
}

// declaredOf returns the declared objects of a kind, as group/kind.
func (c *Cluster) declaredOf(kind string) (objects []kube.Object) {
	if c == nil {
		return nil
	}
	for id, all := range c.declared {
		if id.group+"/"+id.kind == kind {
			objects = append(objects, providers.Map(all, func(d declaration) kube.Object { return d.object })...)
		}
	}
	slices.SortFunc(objects, func(a, b kube.Object) int { return strings.Compare(a.Title(), b.Title()) })
	return objects
}

// HostPorts returns those of the declared workloads.
func (c *Cluster) HostPorts() (ports []string) {
	for _, kind := range []string{"apps/Deployment", "apps/StatefulSet", "apps/DaemonSet"} {
		for _, o := range c.declaredOf(kind) {
			ports = append(ports, podOf(o).HostPorts()...)
		}
	}
	return ports
}

func withRef(objects []kube.Object, ref kube.Ref) kube.Object {
	for _, o := range objects {
		if o.Ref() == ref {
			return o
		}
	}
	return nil
}

// Counterparts returns the queries that Inherited needs for an object that may be deleted. There are none unless the
// configuration has several kubernetes blocks, and still declares an object of this kind and name.
func (cs *Clusters) Counterparts(ref kube.Ref) (qs []kube.Counterpart) {
	all := cs.sorted()
	for _, c := range all {
		for _, d := range c.declared[identityOf(ref)] {
			if len(all) > 1 {
				qs = append(qs, kube.Counterpart{Lane: c.Lane, Ref: d.ref})
			}
		}
	}
	return qs
}

// Inherited reports whether an object of a claim is now declared with another claim, so that it must stay. That
// happens when the block of the cluster is renamed, when the object moves between an app and a manifest, or to another
// block of the same cluster. unread says why that is unknown.
func (cs *Clusters) Inherited(f plan.Facts, found kube.Objects, ref kube.Ref, claim string) (is bool, unread string) {
	same := func(other kube.Ref) bool { return other.Namespace == ref.Namespace || !found.Namespaced }
	if c := cs.of(found.Lane); c != nil {
		for _, d := range c.declared[identityOf(ref)] {
			if d.claim != claim && same(d.ref) {
				return true, ""
			}
		}
	}
	for _, q := range cs.Counterparts(ref) {
		switch there, _ := q.In(f); {
		case q.Lane == found.Lane || !same(q.Ref):
		case there.Unread != "":
			unread = q.Lane + " may declare the same object, but " + there.Unread
		case there.UID != "" && there.UID == found.ByName[ref.Name].UID():
			return true, ""
		}
	}
	return false, unread
}

// successor returns the block that the plan gives a new, empty volume with the name of one that an object has; "" for
// none. The user has then renamed or moved something, and hasn't asked to do without its data.
func (cs *Clusters) successor(q *plan.Inquiry, old kube.Object) string {
	volumes := volumesOf(old)
	if q.Destroy || len(volumes) == 0 {
		return ""
	}
	var blocks []string
	for _, c := range cs.sorted() {
		for _, d := range slices.Concat(slices.Collect(maps.Values(c.declared))...) {
			if !slices.ContainsFunc(volumesOf(d.object), func(v string) bool { return slices.Contains(volumes, v) }) {
				continue
			}
			found, _ := Owned(d.ref.Kind, d.ref.Namespace, c.Owner).In(q.Known[c.Lane])
			if found.ByName[d.ref.Name] == nil {
				blocks = append(blocks, string(d.by))
			}
		}
	}
	return strings.Join(providers.SortedSet(blocks), ", ")
}

// within returns what is declared in a namespace or with a definition that itself is no longer declared, "" for
// nothing. A destroy removes declared objects, and their contents before them.
func (c *Cluster) within(o object, live kube.Object) string {
	if c == nil || c.declared[identityOf(o.ref)] != nil {
		return ""
	}
	isNamespace, users := o.ref.Kind.Name == "Namespace", map[string]bool{}
	if isNamespace && c.Namespace == o.ref.Name {
		return "the ledger of " + c.Lane
	}
	for id, all := range c.declared {
		defined := id.group == live.Text("spec.group") && id.kind == live.Text("spec.names.kind")
		for _, d := range all {
			if defined || isNamespace && d.ref.Namespace == o.ref.Name {
				users[string(d.by)] = true
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(users)), ", ")
}

// redefines reports whether the declared definition of a kind isn't the one that the server has.
func (c *Cluster) redefines(kind kube.Kind, f plan.Facts) bool {
	return slices.ContainsFunc(c.declaredOf(definitionKind), func(want kube.Object) bool {
		if want.Text("spec.group")+"/"+want.Text("spec.names.kind") != kind.InGroup() {
			return false
		}
		found, _ := Owned(want.Ref().Kind, namespaceOf(want), c.Owner).In(f)
		return !Applied(want, found.ByName[want.Name()])
	})
}
