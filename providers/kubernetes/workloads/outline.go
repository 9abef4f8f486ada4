package workloads

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// Outlines implements app.App. A host port is a rule of the node's firewall, so nothing is Published.
func (a App) Outlines(f plan.Facts) (present, declared app.Outline) {
	v := a.view(f, a.owned)
	return outlineOf(v.main), outlineOf(v.wantMain)
}

// outlineOf reads the labels of an app from its annotations.
func outlineOf(main object) (out app.Outline) {
	if main == nil {
		return out
	}
	out.Labels = map[string]string{}
	for name, value := range main.Part("metadata.annotations") {
		out.Labels[name], _ = value.(string)
	}
	for _, c := range templateOf(main).Items("spec.containers") {
		for _, p := range c.Items("ports") {
			out.Ports = append(out.Ports, app.TaskPort{Name: p.Text("name"), Number: p.Int("containerPort")})
		}
	}
	return out
}
