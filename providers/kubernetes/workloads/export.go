package workloads

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
)

// check implements app.Kind.Check.
func check(in *providers.Instance, spec any) (string, diag.List) {
	out, ds := export(nil, in, spec)
	return out.Name, ds
}

// exportRoutes adds an Ingress for the hosts and paths that everybody may use, and names the rest.
func (w *writer) exportRoutes(s *app.Spec, b *Block) {
	for i, p := range w.ports {
		w.ports[i].Routes = nil
		for _, r := range p.Routes {
			why := s.Unexported(p.Name)
			if !r.Host.Set {
				why = "it has no host name"
			}
			if why != "" {
				w.ds = append(w.ds, diag.Warnf(r.Range, "Route isn't exported", "The port %q gets no Ingress, because %s. "+
					"Configure your proxy for it.", p.Name, why)...)
				continue
			}
			w.ports[i].Routes = append(w.ports[i].Routes, app.Route{Range: r.Range, Host: r.Host, Path: r.Path})
			if r.NeedsFollower() {
				w.ds = append(w.ds, diag.Warnf(r.Range, "Route is exported in part", "The Ingress of the port %q has only "+
					"host and path. Configure your ingress controller for the other settings of the route.", p.Name)...)
			}
		}
		if w.ports[i].Routes != nil {
			w.ds = append(w.ds, s.WarnOfLabels(p.Name, "An Ingress")...)
		}
	}
	w.routes(b)
}

// export writes the objects that an apply sends, without clusterform's label and annotations, and without the Secret.
func export(p app.Platform, in *providers.Instance, spec any) (app.Exported, diag.List) {
	defaults := new(kubernetes.Cluster)
	if own, ok := p.(Platform); ok {
		defaults.Namespace, defaults.FetchImage = own.cluster.Namespace, own.cluster.FetchImage
	}
	var w *writer
	switch s := spec.(type) {
	case *app.Spec:
		var b *Block
		if w, b = writeApp(in, s, defaults); !b.Ingress.V {
			w.exportRoutes(s, b) // no proxy follows an exported app
		}
		if s.Instances.Set {
			w.out.Objects[0].Set("spec.replicas", s.Instances.V)
		}
	case *app.JobSpec:
		w = writeJob(in, s, defaults)
	}
	w.encode()
	var text strings.Builder
	for i, o := range w.out.Objects {
		if text.WriteString("---\n"); i == 0 && w.out.Secret != nil {
			fmt.Fprintf(&text, "# Create the Secret %s with these keys: %s\n", w.workload.secretName(),
				strings.Join(slices.Sorted(maps.Keys(w.out.Secret)), ", "))
		}
		if w.workload.namespace == "" {
			delete(o.Part("metadata"), "namespace")
		}
		text.WriteString(app.YAML(o))
	}
	name := w.workload.namespace + "/" + w.workload.name
	return app.Exported{Name: name, Text: text.String(), Definition: w.workload}, w.ds
}
