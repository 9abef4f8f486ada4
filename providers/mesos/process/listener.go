package process

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// Listener finds where a daemon listens by its command line.
type Listener struct{ Service string }

var _ steps.Daemon = Listener{}

func (l Listener) Process() steps.Process {
	return steps.Process{Service: l.Service, Or: otherName[l.Service]}
}

// Listens implements steps.Daemon. A port that only LIBPROCESS_PORT sets is unknown.
func (l Listener) Listens(f plan.Facts) (host, port string) {
	proc, _ := l.Process().In(f)
	running, comparable := settings.Running(proc)
	if !comparable {
		return "", ""
	}
	if host = running["ip"]; host == "0.0.0.0" {
		host = ""
	}
	usual := "5051"
	if settings.IsMaster(proc) {
		usual = "5050"
	}
	if slices.Contains(proc.Env, "MESOS_PORT") || slices.Contains(proc.Env, "LIBPROCESS_PORT") {
		usual = ""
	}
	return host, cmp.Or(running["port"], usual)
}

// Asked returns a question to a daemon, with the query that shows where the daemon runs. Gates need
// that too: when one fails and the daemon is rolled back to its old port, the gate waits for it
// there.
func Asked(q steps.HTTP, service string) []plan.Query {
	return []plan.Query{q, Listener{service}.Process()}
}
