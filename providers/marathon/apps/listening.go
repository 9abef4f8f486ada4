package apps

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/providers/app"
)

// Without a health check, Marathon ends an old task as soon as its successor has started, and proxies send requests to
// that at once. So a routed port gets a TCP check with the next change of its app. The check is no difference from the
// declaration, and it never ends a task.

// neverFails marks that check. Marathon takes 0 for no limit, but Mesos then ends a task at its first failure.
const neverFails = 999_999_999.0

func listeningCheck(fields object) object {
	check := object{"intervalSeconds": 5.0, "timeoutSeconds": 4.0, "delaySeconds": 1.0,
		"maxConsecutiveFailures": neverFails}
	maps.Copy(check, fields)
	return check
}

// listeningChecks returns the checks that a valid definition lacks, by their fields.
func (w *writer) listeningChecks() object {
	isRouted := func(p app.Port) bool { return len(p.Routes) > 0 && p.Protocol.Or("tcp") == "tcp" }
	checks := object{}
	if len(healthChecks(w.Def)) > 0 || w.Def["readinessChecks"] != nil {
		return checks
	}
	if at := slices.IndexFunc(w.s.Ports, isRouted); at >= 0 && !isPod(w.Def) {
		checks["healthChecks"] = []any{listeningCheck(object{"protocol": "MESOS_TCP", "portIndex": float64(at)})}
	}
	for _, c := range w.s.Containers {
		if at := slices.IndexFunc(c.Ports, isRouted); at >= 0 {
			endpoint := object{"endpoint": c.Ports[at].Name}
			checks["containers."+c.Name+".healthCheck"] = listeningCheck(object{"tcp": endpoint})
		}
	}
	return checks
}

// withoutListening removes these checks from a definition.
func withoutListening(def object) object {
	isOurs := func(check object) bool { return check["maxConsecutiveFailures"] == neverFails }
	if checks := objects(def["healthChecks"]); len(checks) == 1 && isOurs(checks[0]) {
		delete(def, "healthChecks")
	}
	for _, c := range containers(def) {
		if isOurs(member(c, "healthCheck")) {
			delete(c, "healthCheck")
		}
	}
	return def
}
