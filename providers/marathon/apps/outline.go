package apps

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// Outlines implements app.App. Marathon listens on no port for an app: its tasks do.
func (a App) Outlines(f plan.Facts) (present, declared app.Outline) {
	s, _, _ := a.read(f) // Compare reports the error
	return a.outline(s.def), a.outline(a.def)
}

func (a App) outline(def object) app.Outline {
	if def == nil {
		return app.Outline{}
	}
	def = normal(def, a.Version)
	ports := objects(member(def, "container")["portMappings"])
	if isPod(def) {
		ports = endpoints(def)
	} else if len(ports) == 0 {
		ports = objects(def["portDefinitions"])
	}
	out := app.Outline{Labels: textLabels(def)}
	for _, p := range ports {
		out.Ports = append(out.Ports, app.TaskPort{Name: text(p["name"]), Number: int(number(p["containerPort"], 0))})
	}
	return out
}
