package kubernetes

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// Only the server's dry run tells what an apply changes, but it costs a request for each object. An object needs
// none if it has the digest of its declaration, and the declared fields are still ours: the server takes a field
// away from its manager when somebody else changes or removes it.

const (
	// OwnerLabel has the name of the configuration. Nothing without it is ever deleted.
	OwnerLabel = "clusterform.owner"
	// Bookkeeping begins the names of the annotations that plans don't show.
	Bookkeeping      = "clusterform."
	digestAnnotation = Bookkeeping + "digest"
)

// Owned lists the objects of a configuration.
func Owned(kind kube.Kind, namespace, owner string) kube.List {
	return kube.List{Kind: kind, Namespace: namespace, Labels: OwnerLabel + "=" + owner}
}

// Stamp adds the owner and the digest to a declared object.
func Stamp(o kube.Object, owner string) {
	o.Make("metadata.labels")[OwnerLabel] = owner
	digest := plan.Hash([]byte(o.JSON()))[:16]
	o.Make("metadata.annotations")[digestAnnotation] = digest
}

// Applied reports whether the last apply of an object was that of a stamped declaration.
func Applied(want, live kube.Object) bool {
	return live != nil && live.Annotation(digestAnnotation) == want.Annotation(digestAnnotation)
}

// Settled reports whether applying a stamped object is certain to change nothing.
func Settled(want, live kube.Object) bool {
	if !Applied(want, live) || live.Deleting() {
		return false
	}
	fields, metadata := maps.Clone(want), maps.Clone(want.Part("metadata"))
	delete(metadata, "namespace") // the kind may have none
	fields["metadata"] = metadata
	return !overwritten(fields, live.OurFields(), live)
}

// Autoscalers lists those of a namespace.
func Autoscalers(namespace string) kube.List {
	return kube.List{Kind: autoscalers, Namespace: namespace, Optional: true}
}

var autoscalers = kube.Kind{APIVersion: "autoscaling/v2", Name: "HorizontalPodAutoscaler"}

// Autoscaler returns what has set the replicas of an object last, if an autoscaler targets it; otherwise "". Without
// the answer to Autoscalers, one may.
func Autoscaler(f plan.Facts, live kube.Object) string {
	if scaledBy(live) == "" {
		return ""
	}
	found, asked := Autoscalers(namespaceOf(live)).In(f)
	for _, o := range found.ByName {
		if target := scaleTarget(o)[0]; target.kind == kindOf(live) && target.name == live.Name() {
			return o.Title()
		}
	}
	if !asked || found.Unread {
		return scaledBy(live)
	}
	return ""
}

// scaledBy returns the program that has scaled an object last, "" for none and for kubectl.
func scaledBy(live kube.Object) string {
	for _, m := range live.Items("metadata.managedFields") {
		name := m.Text("manager")
		if m["subresource"] == "scale" && m.Get("fieldsV1.f:spec.f:replicas") != nil &&
			!strings.HasPrefix(name, "kubectl") {
			return name
		}
	}
	return ""
}

// overwritten reports whether a declared value differs in a field that isn't ours. In our own fields, a difference
// is the server's spelling, such as 500m for 0.5.
func overwritten(want any, ours kube.Object, live any) bool {
	if ours == nil {
		return !contains(live, want)
	}
	list, _ := want.([]any)
	for name, v := range kube.AsObject(want) {
		if overwritten(v, kube.AsObject(ours["f:"+name]), kube.AsObject(live)[name]) {
			return true
		}
	}
	if len(ours) == 0 { // a value, or a list that is owned as a whole
		return false
	}
	items, _ := live.([]any)
	return slices.ContainsFunc(list, func(item any) bool {
		if slices.ContainsFunc(items, func(have any) bool { return contains(have, item) }) {
			return false
		}
		for field, fields := range ours {
			var key map[string]any
			_ = json.Unmarshal([]byte(strings.TrimPrefix(field, "k:")), &key) // other fields have no key
			if key == nil || !hasKey(kube.AsObject(item), key) {
				continue
			}
			if at := slices.IndexFunc(items, func(have any) bool { return contains(have, key) }); at >= 0 {
				return overwritten(item, kube.AsObject(fields), items[at])
			}
		}
		return true
	})
}

// hasKey ignores the fields of a key that the item leaves to a default.
func hasKey(item kube.Object, key map[string]any) bool {
	for name, v := range key {
		if item[name] != nil && !reflect.DeepEqual(item[name], v) {
			return false
		}
	}
	return true
}

// contains reports whether a value has all that is declared of it. The server omits empty values.
func contains(live, want any) bool {
	if list, ok := want.([]any); ok {
		have, _ := live.([]any)
		return slices.EqualFunc(have, list, contains)
	}
	for name, v := range kube.AsObject(want) {
		if !contains(kube.AsObject(live)[name], v) {
			return false
		}
	}
	return kube.AsObject(want) != nil || live == want || live == nil && reflect.ValueOf(want).IsZero()
}

// unshown are the fields that the server keeps, or that repeat others.
var unshown = []string{"apiVersion", "kind", "status", "metadata.name", "metadata.namespace", "metadata.uid",
	"metadata.managedFields", "metadata.resourceVersion", "metadata.generation", "metadata.creationTimestamp",
	"metadata.annotations.kubectl.kubernetes.io/last-applied-configuration"}

// flatten lists values by their paths. Items of lists go by their names, if they have any.
func flatten(into map[string]string, path string, v any) map[string]string {
	if v == nil || slices.Contains(unshown, path) || strings.HasPrefix(path, "metadata.annotations."+Bookkeeping) {
		return into
	}
	list, _ := v.([]any)
	text, isText := v.(string)
	switch o := kube.AsObject(v); {
	case o != nil:
		for name, field := range o {
			flatten(into, strings.TrimPrefix(path+"."+name, "."), field)
		}
	case len(list) > 0 && kube.AsObject(list[0]) != nil:
		seen := map[string]bool{"": true}
		for i, item := range list {
			fields, key := maps.Clone(kube.AsObject(item)), kube.AsObject(item).Text("name")
			if seen[key] {
				key = fmt.Sprint(i)
			} else if seen[key] = true; len(fields) > 1 {
				delete(fields, "name")
			}
			flatten(into, path+"["+key+"]", fields)
		}
	case isText:
		into[path] = text
	default:
		into[path] = codec.JSON(v)
	}
	return into
}

// Deltas compares an object with the result of its dry run or, if merged is nil, with its declaration. It leaves
// out the defaults that the server adds. The values of a Secret and the key of a Route never show.
func Deltas(want, live, merged kube.Object) (out []plan.Delta) {
	flat := func(o kube.Object) map[string]string { return flatten(map[string]string{}, "", o) }
	declared, before := flat(want), flat(live)
	after := maps.Clone(before)
	if maps.Copy(after, declared); merged != nil && live != nil {
		after = flat(merged)
	}
	maps.Copy(declared, before)
	for _, path := range slices.Sorted(maps.Keys(declared)) {
		d := plan.Delta{Field: path, Before: before[path], After: after[path]}
		if d.Before == d.After || live == nil && path == "metadata.labels."+OwnerLabel {
			continue
		}
		d.Text = strings.Contains(d.Before+d.After, "\n")
		if want["kind"] == "Secret" && strings.HasPrefix(path, "data.") || path == "spec.tls.key" {
			d = plan.Delta{Field: path, Secrecy: plan.Secret}
		}
		out = append(out, d)
	}
	return out
}

// reordered returns the lists whose named items only change places. Deltas misses them, because it goes by names.
func reordered(path string, before, after kube.Object) (out []plan.Delta) {
	name := func(item kube.Object) string { return item.Text("name") }
	for _, field := range slices.Sorted(maps.Keys(before)) {
		at, old, next := path+"."+field, before.Items(field), after.Items(field)
		from, to := providers.Map(old, name), providers.Map(next, name)
		switch {
		case slices.Equal(from, to):
			for i := range old {
				out = append(out, reordered(at+"["+from[i]+"]", old[i], next[i])...)
			}
		case slices.Equal(slices.Sorted(slices.Values(from)), slices.Sorted(slices.Values(to))):
			out = append(out,
				plan.Delta{Field: at + " (order)", Before: strings.Join(from, ", "), After: strings.Join(to, ", ")})
		}
	}
	return out
}

// mostFields is how many fields a plan lists of a new object, or of a schema.
const mostFields = 4

var (
	// essential are the fields that a plan shows of a large new object.
	essential = lazy.Compile(`\.(image|privileged|hostNetwork|hostPath\.path|host|requests\.storage)$|` +
		`^spec\.(replicas|type|schedule|externalIPs|scope)$|^(roleRef|subjects\[.*\])\.name$`)
	inSchema = lazy.Compile(`^spec\.versions\[[^\]]*\]\.schema`)
)

// summarised replaces the many fields of a new object or of a schema by their number.
func summarised(deltas []plan.Delta, isNew bool) (out []plan.Delta) {
	groups := map[string][]plan.Delta{}
	for _, d := range deltas {
		switch schema := inSchema.FindString(d.Field); {
		case isNew && (schema != "" || !essential.MatchString(d.Field)):
			groups["other fields"] = append(groups["other fields"], d)
		case schema != "":
			groups[schema] = append(groups[schema], d)
		default:
			out = append(out, d)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		group := groups[name]
		if len(group) > mostFields {
			group = []plan.Delta{{Field: name, After: fmt.Sprintf("%d values as declared", len(group))}}
		}
		out = append(out, group...)
	}
	return out
}

// Reapplied is the difference of an object whose declaration has changed, although none of its values does.
var Reapplied = plan.Delta{Field: "managed fields", Before: "as applied before", After: "as declared"}
