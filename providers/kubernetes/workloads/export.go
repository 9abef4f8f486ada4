package workloads

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// export writes the objects that an apply sends, without clusterform's label and annotations, and without the Secret.
func export(p app.Platform, in *providers.Instance, spec any) (app.Exported, diag.List) {
	namespace := ""
	if own, ok := p.(Platform); ok {
		namespace = own.cluster.Namespace
	}
	var w *writer
	switch s := spec.(type) {
	case *app.Spec:
		var b *Block
		if w, b = writeApp(in, s, namespace, false); !b.Ingress.V {
			w.routes(b) // no proxy follows an exported app
		}
		if s.Instances.Set {
			w.out.Objects[0].Set("spec.replicas", s.Instances.V)
		}
	case *app.JobSpec:
		w = writeJob(in, s, namespace)
	}
	var text strings.Builder
	for i, o := range w.out.Objects {
		if text.WriteString("---\n"); i == 0 && w.out.Secret != nil {
			fmt.Fprintf(&text, "# Create the Secret %s with these keys: %s\n", w.secretName(),
				strings.Join(slices.Sorted(maps.Keys(w.out.Secret)), ", "))
		}
		if w.namespace == "" {
			delete(o.Part("metadata"), "namespace")
		}
		text.WriteString(app.YAML(o))
	}
	return app.Exported{Name: w.namespace + "/" + w.name, Text: text.String()}, w.ds
}
