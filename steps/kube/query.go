package kube

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Manager is the field manager of all changes.
const Manager = "clusterform"

// List asks for objects of one kind. If the server refuses, the whole reading fails.
type List struct {
	Kind           Kind
	Namespace      string
	Name           string // "" for all that the selectors match
	Labels, Fields string
	// Of also selects by NameLabel. Lists that differ only in it share one request, and its answer.
	Of string
	// Optional turns a refusal into an empty answer.
	Optional bool
}

// Everywhere is the namespace of a List across all namespaces. Read its answer with All.
const Everywhere = "*"

// One asks for a single object.
func One(r Ref) List { return List{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name} }

func (q List) Key() string {
	parts := []string{"kube", q.Kind.APIVersion, q.Kind.Name, q.Namespace, q.Name, q.Labels, q.Fields, q.Of}
	return strings.Join(parts, ":")
}

// In returns the answer, which has no objects if the query wasn't asked.
func (q List) In(f plan.Facts) (Objects, bool) { o, ok := f[q.Key()].(Objects); return o, ok }

// Objects is the answer to a List. Many resources share it, so nobody changes its objects.
type Objects struct {
	// Lane is the cluster that answered.
	Lane string
	// Path is that of the collection, "" if the cluster doesn't have the kind.
	Path       string
	Namespaced bool
	ByName     map[string]Object
	// ByLabel has the objects by their NameLabel, sorted by name.
	ByLabel map[string][]Object
	// Unread says that an Optional list failed, so there may be objects.
	Unread bool
	// Silence is the reason if the server didn't answer. Unlike a refusal, that may pass.
	Silence string
}

// All returns the objects, also those that share a name.
func (c Objects) All() (all []Object) {
	for _, objects := range c.ByLabel {
		all = append(all, objects...)
	}
	slices.SortFunc(all, func(a, b Object) int { return strings.Compare(a.Title(), b.Title()) })
	return all
}

// Apply returns the request for a server-side apply. It takes over the fields of the object from other managers.
// Preparation comes first.
func (c Objects) Apply(o Object) *steps.Ask {
	return c.patch(o.Name(), "&force=true", "application/apply-patch+yaml", c.body(o))
}

func (c Objects) body(o Object) string {
	if o = maps.Clone(o); !c.Namespaced {
		o["metadata"] = maps.Clone(o.Part("metadata"))
		delete(o.Part("metadata"), "namespace")
	}
	return o.JSON()
}

// Patch returns the request that changes some fields of an object, and leaves all others as they are.
func (c Objects) Patch(name string, fields Object) *steps.Ask {
	return c.patch(name, "", "application/merge-patch+json", fields.JSON())
}

func (c Objects) patch(name, options, contentType, body string) *steps.Ask {
	return &steps.Ask{Method: http.MethodPatch, ContentType: contentType, Body: body,
		Path: c.pathOf(name) + "?fieldValidation=Strict&fieldManager=" + Manager + options}
}

// Delete returns the request that deletes exactly this object. If it has pods, it disappears after them.
func (c Objects) Delete(o Object) *steps.Ask {
	options := Object{"propagationPolicy": "Background", "preconditions": Object{"uid": o.Text("metadata.uid")}}
	if o.Get("spec.template") != nil || o.Get("spec.jobTemplate") != nil {
		options["propagationPolicy"] = "Foreground"
	}
	return &steps.Ask{Method: http.MethodDelete, Path: c.pathOf(o.Name()), ContentType: jsonType, Body: options.JSON()}
}

func (c Objects) pathOf(name string) string { return c.Path + "/" + url.PathEscape(name) }

const jsonType = "application/json"

// Preview asks what a server-side apply would make of objects. The lane answers Lists first, and sends a dry run
// only for the objects that Choose then returns. So unchanged objects cost no request.
type Preview struct {
	ID     string
	Lists  []List
	Choose func(plan.Facts) []Object // pure
	// OnlyLive omits the dry runs.
	OnlyLive bool
}

func (q Preview) Key() string { return "kube preview:" + q.ID }

func (q Preview) In(f plan.Facts) map[Ref]DryRun { m, _ := f[q.Key()].(map[Ref]DryRun); return m }

// DryRun is the answer of a Preview for one object.
type DryRun struct {
	Live, Merged Object // nil if it doesn't exist, and if the server refuses
	Refusal      string
	// Lacks says that the refusal may end when another object exists: a namespace, a definition of the kind,
	// a service account.
	Lacks bool
	// Immutable names the fields that the server refuses to change, if it would accept the object as a new one.
	Immutable []string
	// Unpruned is Merged with the fields that an earlier tool has applied, and that a takeover removes. It is nil
	// without such a tool.
	Unpruned Object
	Warnings []string // of the server
}

// Server asks how the lane reaches the API server, and is also the answer.
type Server struct{ URL, CA, Name string }

func (Server) Key() string { return "kube server" }

// In returns false if the cluster doesn't exist yet.
func (q Server) In(f plan.Facts) (Server, bool) { s, ok := f[q.Key()].(Server); return s, ok }

// Refusal returns why a request failed, "" if it didn't.
func Refusal(f steps.HTTPFact) string {
	var status struct{ Message string }
	switch _ = json.Unmarshal(f.Body, &status); { // proxies answer with other things
	case f.Error != "":
		return f.Error
	case f.Succeeded():
		return ""
	case f.Status == http.StatusUnauthorized:
		return "the server doesn't accept the credentials of the kubeconfig (401)"
	}
	return cmp.Or(status.Message, fmt.Sprintf("the server answered %d %s", f.Status, http.StatusText(f.Status)))
}

// index adds objects to the answer.
func (c *Objects) index(kind Kind, items []Object) {
	c.ByName, c.ByLabel = make(map[string]Object, len(items)), map[string][]Object{}
	slices.SortFunc(items, func(a, b Object) int { return strings.Compare(a.Name(), b.Name()) })
	for _, o := range items {
		o["apiVersion"], o["kind"] = kind.APIVersion, kind.Name // items of a list lack them
		c.ByName[o.Name()], c.ByLabel[o.Label(NameLabel)] = o, append(c.ByLabel[o.Label(NameLabel)], o)
	}
}
