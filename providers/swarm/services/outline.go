package services

import (
	"cmp"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

// Outlines implements app.App.
func (a App) Outlines(f plan.Facts) (present, declared app.Outline) {
	v, _ := a.view(f, a.everything()) // Compare reports the error
	want, _ := a.resolved(f, v)
	return a.outline(f, v.Spec), a.outline(f, want)
}

func (a App) outline(f plan.Facts, spec object) app.Outline {
	out := app.Outline{Labels: as[map[string]string](get(spec, "Labels"))}
	containerLabels := as[map[string]string](get(spec, container+"Labels"))
	for _, p := range relay.Named(containerLabels, as[[]relay.Port](get(spec, ports))) {
		out.Ports = append(out.Ports, app.TaskPort{Name: p.Name, Number: p.TargetPort})
	}
	if a.isolated(f, spec) {
		return out
	}
	for _, p := range fixedPorts(spec, "host", "ingress") {
		if cmp.Or(p.Protocol, "tcp") == "tcp" {
			out.Published = append(out.Published, p.PublishedPort)
		}
	}
	return out
}
