package apps

import (
	"maps"

	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// In a cluster that the secret closes, commands get fewer rights. That alone replaces no running task.

const tokenField = "env." + mesos.TokenVariable

// restrict adds the defaults of the cluster.
func (a *App) restrict() {
	if user := a.Tenant.TaskUser(); user != "" && runsAsRoot(a.def) {
		a.def["user"], a.unprivileged = user, true
	}
	executor, _ := a.def["executor"].(string)
	_, declared := member(a.def, "env")[mesos.TokenVariable]
	a.tokenless = a.Tenant.WithholdsTokens() && !declared && !isPod(a.def) && runtimeOf(a.def) != workload.Docker &&
		(executor == "" || executor == "//cmd")
}

// runsAsRoot reports whether a definition leaves the user of commands on the host to Marathon.
func runsAsRoot(def object) bool { return def != nil && def["user"] == nil && !hasImage(def) }

// withUserOf returns the app without the cluster's default user, if it has run without: it may need its rights.
func (a App) withUserOf(now shown) App {
	if a.unprivileged && runsAsRoot(now.def) {
		a.def = maps.Clone(a.def)
		delete(a.def, "user")
	}
	return a
}

// keptRights says what the tasks of a running app can do that those of a new one can't; "" for nothing.
func (a App) keptRights(now shown) string {
	switch {
	case a.unprivileged && runsAsRoot(now.def):
		return "runs as root until it names a user"
	case a.tokenless && now.def != nil && member(now.def, "env")[mesos.TokenVariable] == nil:
		return "can become root until its next change"
	}
	return ""
}

// withoutAdded removes what an app gets with its next change, and is no reason for one.
func withoutAdded(def object) object {
	if env := member(def, "env"); env[mesos.TokenVariable] == "" {
		if delete(env, mesos.TokenVariable); len(env) == 0 {
			delete(def, "env")
		}
	}
	return withoutListening(def)
}
