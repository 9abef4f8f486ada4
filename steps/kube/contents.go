package kube

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Contents asks for the objects of all kinds that the server has, apart from events. It costs a request for each kind.
type Contents struct {
	Namespace string // "" for the whole cluster
}

// Inventory is the answer to Contents.
type Inventory struct {
	// Objects are sorted, and have only their kind and their metadata.
	Objects []Object
	// Unread says why objects are missing, by group/kind, or by group/ if its kinds are unknown.
	Unread map[string]string
	// Silence is one of these reasons if the server didn't answer a list.
	Silence string
}

func (q Contents) Key() string { return "kube contents:" + q.Namespace }

func (q Contents) In(f plan.Facts) (Inventory, bool) {
	all, ok := f[q.Key()].(Inventory)
	return all, ok
}

const onlyMetadata = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"

func basePath(apiVersion string) string {
	if strings.Contains(apiVersion, "/") {
		return "/apis/" + apiVersion
	}
	return "/api/" + apiVersion
}

// catalogue has the kinds that can be listed and deleted, each in its preferred version.
type catalogue struct {
	kinds  map[Kind]resource
	unread map[string]string // as in Inventory
}

func (r *reading) discoverAll() catalogue {
	out := catalogue{map[Kind]resource{}, map[string]string{}}
	var all Object
	if err := decoded(r.ask(r.ctx, steps.Ask{Path: "/apis"}), &all); err != nil {
		out.unread["/"] = err.Error()
	}
	versions := []string{"v1"}
	for _, group := range all.Items("groups") {
		for _, v := range group.Items("versions") { // in the order of preference
			versions = append(versions, v.Text("groupVersion"))
		}
	}
	answers := make([]steps.HTTPFact, len(versions))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, version := range versions {
		g.Go(func() error {
			answers[i] = r.ask(r.ctx, steps.Ask{Path: basePath(version)})
			return nil
		})
	}
	_ = g.Wait() // the answers have the errors
	seen := map[string]bool{"/Event": true, "events.k8s.io/Event": true}
	for i, version := range versions {
		var list struct{ Resources []resource }
		if err := decoded(answers[i], &list); err != nil {
			out.unread[Kind{APIVersion: version}.InGroup()] = err.Error()
		}
		for _, one := range list.Resources {
			kind := Kind{version, one.Kind}
			if !seen[kind.InGroup()] && slices.Contains(one.Verbs, "list") && slices.Contains(one.Verbs, "delete") {
				seen[kind.InGroup()] = true
				out.kinds[kind] = one
			}
		}
	}
	return out
}

func (r *reading) contents(q Contents) Inventory {
	all := r.catalogue()
	out := Inventory{Unread: maps.Clone(all.unread)}
	var g errgroup.Group
	g.SetLimit(atOnce)
	for kind, one := range all.kinds {
		path := basePath(kind.APIVersion)
		if q.Namespace != "" {
			if !one.Namespaced {
				continue
			}
			path += "/namespaces/" + url.PathEscape(q.Namespace)
		}
		g.Go(func() error {
			objects, err := r.metadata(kind, path+"/"+one.Name)
			r.mu.Lock()
			defer r.mu.Unlock()
			out.Objects = append(out.Objects, objects...)
			if err != nil {
				out.Unread[kind.InGroup()] = err.Error()
				out.Silence = max(out.Silence, silenceOf(err))
			}
			return nil
		})
	}
	_ = g.Wait() // Unread has the errors
	slices.SortFunc(out.Objects, func(a, b Object) int {
		return cmp.Or(cmp.Compare(a.Title(), b.Title()), cmp.Compare(a.UID(), b.UID()))
	})
	return out
}

// metadata lists a collection without the specs of its objects.
func (r *reading) metadata(kind Kind, path string) (out []Object, _ error) {
	all, err := r.pages(r.ctx, steps.Ask{Path: path, Headers: map[string]string{"Accept": onlyMetadata}}, url.Values{})
	for _, o := range all {
		delete(o.Part("metadata"), "managedFields") // most of its size
		out = append(out, Object{"apiVersion": kind.APIVersion, "kind": kind.Name, "metadata": o["metadata"]})
	}
	return out, err
}
