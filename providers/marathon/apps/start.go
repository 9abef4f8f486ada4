package apps

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// The variables that Marathon and Mesos set, except for PORT. Source: Marathon's TaskBuilder.scala and
// TaskGroupBuilder.scala.
const (
	setInApps = `^(MARATHON_|MESOS_|LIBPROCESS_)|^%s(HOST$|PORT(S$|\d|_))`
	setInPods = `^(MARATHON_|MESOS_|LIBPROCESS_)|^(%s)?(HOST$|ENDPOINT_|EP_)`
)

// Starts implements app.Starter.
func (a App) Starts(container string) app.Start {
	if isPod(a.def) {
		return a.podStart(member(a.def, "containers", container))
	}
	port := firstHostPort(normal(a.def, a.Version))
	s := a.appStart(port)
	s.PicksPorts = port != ""
	args, _ := a.def["args"].([]any)
	s.Args = providers.Map(args, text)
	s.ChecksInShell = slices.ContainsFunc(objects(a.def["healthChecks"]), func(check object) bool {
		return check["protocol"] == "COMMAND"
	})
	for _, mapping := range objects(member(a.def, "container")["portMappings"]) {
		s.Ports = append(s.Ports, int(number(mapping["containerPort"], 0)))
	}
	return s
}

// appStart takes the value that Marathon gives PORT.
func (a App) appStart(port string) app.Start {
	variables := fmt.Sprintf(setInApps, regexp.QuoteMeta(a.VariablePrefix))
	docker := member(a.def, "container", "docker")
	s := definition.Start(a.def, docker, regexp.MustCompile(variables))
	if port == "" || s.Sets("PORT") {
		return s
	}
	s = definition.Start(a.def, docker, regexp.MustCompile(variables+"|^"+regexp.QuoteMeta(a.VariablePrefix)+"PORT$"))
	if a.VariablePrefix == "" {
		s.Port, s.PortImplied = port, true
	}
	return s
}

// firstHostPort is what Marathon sets PORT to, even in a container with its own network; "" for nothing.
// Source: EnvironmentHelper.scala.
func firstHostPort(def object) string {
	_, ports := portsOf(def)
	for _, p := range ports {
		switch number, mapped := p["hostPort"].(float64); {
		case number != 0:
			return fmt.Sprint(number)
		case mapped || hostNetwork(def):
			return app.AnyPort
		}
	}
	return ""
}

func (a App) podStart(c object) app.Start {
	env := object{}
	maps.Copy(env, member(a.def, "env"))
	maps.Copy(env, member(c, "env"))
	exec := member(c, "exec")
	command := member(exec, "command")
	as := object{"env": env, "cmd": command["shell"]}
	if exec["overrideEntrypoint"] == true && command["argv"] != nil {
		as["cmd"] = fmt.Sprint(command["argv"])
	}
	s := definition.Start(as, nil, regexp.MustCompile(fmt.Sprintf(setInPods, regexp.QuoteMeta(a.VariablePrefix))))
	s.InShell = command["shell"] != nil
	return s
}
