package services

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/swarm"
)

// inFirstTask is swarm.InFirstTask for a spec.
func inFirstTask(spec object, template string) string {
	if !strings.Contains(template, "{{") {
		return template
	}
	return swarm.InFirstTask(template, text(spec, "Name"), as[map[string]string](spec["Labels"]))
}

var templateValueChanges = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When:      "The template of a variable gets another value from a label or from the service's name.",
	Unless:    "None if the change replaces the tasks, because a failure then shows during the run.",
	Unchecked: "templates in configs and secrets"}

// changedTemplates names the variables that keep their template, and get another value. That needs consent unless the
// change replaces the tasks: a failure would only come with the next one, after the run.
func (a App) changedTemplates(have, want object, replaces bool) (effects []plan.Effect) {
	kept := as[[]string](get(want, variables))
	for _, pair := range as[[]string](get(have, variables)) {
		if !slices.Contains(kept, pair) || inFirstTask(have, pair) == inFirstTask(want, pair) {
			continue
		}
		name, _, _ := strings.Cut(pair, "=")
		e := templateValueChanges.On("the present value of "+name+" in "+a.name,
			"its template uses a label or the name of the service, so the next task gets another value",
			"Replace that template with the value that tasks should get.")
		if replaces {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}
