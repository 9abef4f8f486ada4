package kube

import (
	"encoding/json"
	"strings"

	"github.com/clusterform/clusterform/steps/object"
)

// NameLabel is the label by which Objects are indexed.
const NameLabel = "app.kubernetes.io/name"

// Object is an object of the API, or a part of one, as decoded from JSON. Paths in it have dots between
// their fields.
type Object map[string]any

// Get returns the value at a path, nil if there is none.
func (o Object) Get(path string) any { return object.Get(o, path) }

// AsObject returns nil for a value that isn't an object.
func AsObject(v any) Object { return object.As[Object](v) }

func (o Object) Text(path string) string { s, _ := o.Get(path).(string); return s }

func (o Object) Int(path string) int { n, _ := o.Get(path).(float64); return int(n) }

func (o Object) Part(path string) Object { return AsObject(o.Get(path)) }

// Items returns the items of a list, with nil for those that aren't objects.
func (o Object) Items(path string) (out []Object) {
	list, _ := o.Get(path).([]any)
	for _, v := range list {
		out = append(out, AsObject(v))
	}
	return out
}

// Make returns the object at a path, and adds it if it is missing.
func (o Object) Make(path string) Object { return object.Make(o, path) }

// Set sets the value at a path.
func (o Object) Set(path string, v any) { object.Set(o, path, v) }

// Add appends to the list at a path.
func (o Object) Add(path string, v any) {
	list, _ := o.Get(path).([]any)
	o.Set(path, append(list, v))
}

func (o Object) Name() string { return o.Text("metadata.name") }

func (o Object) UID() string { return o.Text("metadata.uid") }

// Title names a live object in a sentence: the Service shop/web.
func (o Object) Title() string {
	return "the " + o.Text("kind") + " " + strings.TrimPrefix(o.Text("metadata.namespace")+"/"+o.Name(), "/")
}

func (o Object) Label(key string) string { s, _ := o.Part("metadata.labels")[key].(string); return s }

func (o Object) Annotation(key string) string {
	s, _ := o.Part("metadata.annotations")[key].(string)
	return s
}

// Condition returns the condition of a type in its status, nil if there is none.
func (o Object) Condition(typ string) Object {
	for _, c := range o.Items("status.conditions") {
		if c["type"] == typ {
			return c
		}
	}
	return nil
}

// WrittenHostPath returns the node's path of a volume of a pod or its template, if a container can write to it.
func (o Object) WrittenHostPath(volume Object) string {
	for _, c := range append(o.Items("spec.containers"), o.Items("spec.initContainers")...) {
		for _, mount := range c.Items("volumeMounts") {
			if mount["name"] == volume["name"] && mount["readOnly"] != true {
				return volume.Text("hostPath.path")
			}
		}
	}
	return ""
}

// Deleting reports whether its deletion has begun.
func (o Object) Deleting() bool { return o.Get("metadata.deletionTimestamp") != nil }

func (o Object) Ref() Ref {
	return Ref{Kind{o.Text("apiVersion"), o.Text("kind")}, o.Text("metadata.namespace"), o.Name()}
}

// JSON returns the object with its fields in order.
func (o Object) JSON() string {
	text, _ := json.Marshal(o) // it has only values of JSON
	return string(text)
}

// Clone returns a deep copy that has only the types of decoded JSON.
func (o Object) Clone() (out Object) {
	_ = json.Unmarshal([]byte(o.JSON()), &out) // it was just written
	return out
}

// Kind is a type of objects.
type Kind struct{ APIVersion, Name string }

// Group is "" for the core group.
func (k Kind) Group() string { return k.APIVersion[:max(0, strings.IndexByte(k.APIVersion, '/'))] }

// InGroup names the kind in all its versions: apps/Deployment, or /Pod in the core group.
func (k Kind) InGroup() string { return k.Group() + "/" + k.Name }

// Ref names an object. The namespace has no meaning for kinds that have none.
type Ref struct {
	Kind            Kind
	Namespace, Name string
}

func (r Ref) String() string { return r.Kind.Name + " " + r.Name }

// New returns an object without other fields.
func (r Ref) New() Object {
	return Object{"apiVersion": r.Kind.APIVersion, "kind": r.Kind.Name,
		"metadata": map[string]any{"name": r.Name, "namespace": r.Namespace}}
}
