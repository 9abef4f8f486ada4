package apps

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// An app with containers is a pod. This package keeps the definition of a pod in the words of an
// app, wherever both have the same thing, and its containers by name. So most rules hold for both,
// and only requests and answers have the form of /v2/pods. Both forms hold the same, except for the
// order of the containers, which means nothing.

func isPod(def object) bool { return def["containers"] != nil }

// moved has the paths in a pod of the fields that it shares with an app.
var moved = map[string]string{
	"env":                   "environment",
	"instances":             "scaling.instances",
	"backoffSeconds":        "scheduling.backoff.backoff",
	"backoffFactor":         "scheduling.backoff.backoffFactor",
	"maxLaunchDelaySeconds": "scheduling.backoff.maxLaunchDelay",
	"upgradeStrategy":       "scheduling.upgrade",
	"constraints":           "scheduling.placement.constraints",
	"acceptedResourceRoles": "scheduling.placement.acceptedResourceRoles",
	"killSelection":         "scheduling.killSelection",
	"unreachableStrategy":   "scheduling.unreachableStrategy",
}

// fromPod returns the definition of a pod in the form of this package. Fields that have that form
// already override the others. Whatever is malformed stays, for the checks to name.
func fromPod(pod object) object {
	o := copied(pod)
	take(o, "scaling.kind")
	for name, path := range moved {
		if v := take(o, path); o[name] == nil {
			place(o, name, v)
		}
	}
	if roles, ok := o["acceptedResourceRoles"].([]any); ok && len(roles) == 0 {
		delete(o, "acceptedResourceRoles")
	}
	constraints, _ := o["constraints"].([]any)
	for i := range constraints {
		if c, ok := constraints[i].(object); ok {
			if operator, ok := c["operator"].(string); ok {
				c["operator"] = strings.ToUpper(operator)
			}
			constraints[i] = slices.DeleteFunc([]any{c["fieldName"], c["operator"], c["value"]}, func(v any) bool { return v == nil })
		}
	}
	list, _ := o["containers"].([]any)
	byName := object{}
	for _, c := range objects(list) {
		if name, ok := c["name"].(string); ok {
			byName[name] = c
		}
	}
	if list != nil && len(byName) == len(list) {
		o["containers"] = byName
	}
	for _, c := range containers(o) {
		delete(c, "name")
		place(c, "env", take(c, "environment"))
	}
	return o
}

// toPod returns a checked definition as /v2/pods takes it.
func toPod(def object) object {
	o, list := copied(def), []any{}
	for _, name := range containerNames(o) {
		c := member(o, "containers", name)
		place(c, "environment", take(c, "env"))
		place(c, "resources.cpus", cmp.Or(member(c, "resources")["cpus"], 1))
		place(c, "resources.mem", cmp.Or(member(c, "resources")["mem"], 128))
		c["name"] = name
		list = append(list, c)
	}
	constraints, _ := o["constraints"].([]any)
	for i := range constraints {
		c := append(constraints[i].([]any), nil)
		one := object{"fieldName": c[0], "operator": c[1]}
		place(one, "value", c[2])
		constraints[i] = one
	}
	if len(objects(o["networks"])) == 0 { // otherwise tasks don't get the variables with their ports
		o["networks"] = []any{object{"mode": "host"}}
	}
	o["containers"], o["instances"] = list, cmp.Or(o["instances"], 1)
	for name, path := range moved {
		place(o, path, take(o, name))
	}
	place(o, "scaling.kind", "fixed")
	return o
}

func containerNames(def object) []string { return slices.Sorted(maps.Keys(member(def, "containers"))) }

// containers returns those of a pod by the order of their names, and none for an app.
func containers(def object) (out []object) {
	for _, name := range containerNames(def) {
		if c := member(def, "containers", name); c != nil {
			out = append(out, c)
		}
	}
	return out
}

// endpoints returns the ports of all containers.
func endpoints(def object) (out []object) {
	for _, c := range containers(def) {
		out = append(out, objects(c["endpoints"])...)
	}
	return out
}

// envOf is the path of a container's variables.
func envOf(container string) string { return "containers." + container + ".env" }

// environments returns the variables of a definition and of its containers, by what comes before
// their names in App.hidden.
func environments(def object) map[string]object {
	out := map[string]object{"": member(def, "env")}
	for _, name := range containerNames(def) {
		out[envOf(name)+"."] = member(def, "containers", name, "env")
	}
	return out
}

// variableAt returns the name in App.hidden of the variable at a path; ok is false for other paths.
func variableAt(path string) (name string, ok bool) {
	if parts := strings.SplitN(path, ".", 4); len(parts) == 4 && parts[0] == "containers" && parts[2] == "env" {
		return path, true
	}
	return strings.CutPrefix(path, "env.")
}

// variables returns the values of all variables of a definition, by their names in App.hidden.
func variables(def object) object {
	out := object{}
	for prefix, env := range environments(def) {
		for name, v := range env {
			out[prefix+name] = v
		}
	}
	return out
}

// healthChecks returns the health checks of an app, or those of a pod's containers with the protocol,
// path and command that they would have in an app.
func healthChecks(def object) []any {
	out, _ := def["healthChecks"].([]any)
	for _, c := range containers(def) {
		switch h := member(c, "healthCheck"); {
		case h["exec"] != nil:
			command := member(h, "exec", "command")
			out = append(out, object{"protocol": "COMMAND", "command": object{"value": cmp.Or(command["shell"], command["argv"])}})
		case h["http"] != nil:
			out = append(out, object{"protocol": "HTTP", "path": member(h, "http")["path"]})
		case h != nil:
			out = append(out, object{"protocol": "TCP"})
		}
	}
	return out
}

// needs returns how much of a resource one instance takes, by a definition in normal form.
func needs(def object, resource string) float64 {
	n, _ := def[resource].(float64)
	if isPod(def) {
		n, _ = member(def, "executorResources")[resource].(float64)
	}
	for _, c := range containers(def) {
		own, _ := member(c, "resources")[resource].(float64)
		n += own
	}
	return math.Round(n*1000) / 1000 // Mesos keeps three decimals
}
