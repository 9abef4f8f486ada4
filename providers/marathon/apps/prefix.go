package apps

import (
	"regexp"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/kit/framework"
)

var variablesRenamed = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "Marathon gets another `env_vars_prefix`, and a running app uses the former names of `HOST` or `PORT0`, or " +
		"passes a health check on a port that only these tell it.",
	Unchecked: "pods, and other uses of the variables inside a program or an image"}

// guardVariables makes the restart of an instance name the apps whose variables it renames. Their tasks keep running,
// so the loss would only show when one of them ends.
func (p Platform) guardVariables(resources []*plan.Resource) {
	for _, r := range resources {
		role, isService := daemon.RoleOf[framework.Role](r.Spec)
		if !isService {
			continue
		}
		r.Weigh = func(c *plan.Change, in plan.Input) {
			if was, ran := role.Former(in.Facts, "env_vars_prefix"); ran && was != p.VariablePrefix {
				c.Guards = append(c.Guards, newPrefix{p, was})
			}
		}
	}
}

// newPrefix finds the apps that need the former prefix.
type newPrefix struct {
	Platform
	was string
}

func (p newPrefix) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	if q.Rollback {
		return nil
	}
	f, _ := q.Ask(lane, p.ask(list))
	// The change may repair a Marathon that doesn't answer.
	running, _ := p.ask(list).DecodeCopy[struct{ Apps []object }](f)
	for _, def := range running.Apps {
		upgradeAnswer(def)
		id, next := text(def["id"]), def
		if declared := p.seen.app(p.Platform, id); declared.def != nil {
			next = declared.def
		}
		if why := p.lacks(next); why != "" && number(def["tasksRunning"], 0) > 0 {
			effects = append(effects, variablesRenamed.On("new tasks of "+id, why,
				"Keep env_vars_prefix, or make the app use the new names, such as "+p.VariablePrefix+"PORT0."))
		}
	}
	return effects
}

// lacks says what the tasks of a definition would miss; "" for nothing. One that uses a new name is prepared.
func (p newPrefix) lacks(def object) string {
	if prefixedVariable(def, p.VariablePrefix) != "" {
		return ""
	}
	if name := prefixedVariable(def, p.was); name != "" {
		return "they use " + name + ", which env_vars_prefix renames"
	}
	for _, check := range objects(def["healthChecks"]) {
		if check["protocol"] != "COMMAND" && check["port"] == nil && hostNetwork(def) && def["requirePorts"] != true {
			return "they learn their port from " + p.was + "PORT0, which env_vars_prefix renames"
		}
	}
	return ""
}

// prefixedVariable returns a variable of Marathon that a definition uses with a prefix, and doesn't set itself
// (commandInfo in TaskBuilder.scala).
func prefixedVariable(def object, prefix string) string {
	use := regexp.MustCompile(`\$\{?(` + regexp.QuoteMeta(prefix) + `(?:HOST|PORTS|PORT\d*|PORT_\w+))\b`)
	commands := definition.Encoded([]any{def["cmd"], def["args"], def["healthChecks"], def["env"]})
	for _, found := range use.FindAllSubmatch(commands, -1) {
		if name := string(found[1]); member(def, "env")[name] == nil {
			return name
		}
	}
	return ""
}
