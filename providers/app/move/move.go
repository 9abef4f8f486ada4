// Package move does the part of a move that depends on the hosts of both sides: it copies the data of an app, and finds
// the files, ports and calls that its new hosts lack. Package app decides the move itself, and calls Hosts.
//
// Start reading at copy.go. Each other file has the finders of one kind of loss.
package move

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// Hosts implements app.Mover.
type Hosts struct{}

// Arrival implements app.Mover.
func (Hosts) Arrival(r app.Resource, origins []app.Origin) []plan.Guard {
	finders := []plan.Guard{bypassedVolumes{r, origins}, otherFiles{r, origins}}
	if r.Written.OnMesos() { // on another Marathon, it keeps its network and may keep its agents
		return finders
	}
	return append(finders, undeclaredPorts{r, origins}, hostCalls{r, origins})
}

// JobArrival implements app.Mover.
func (Hosts) JobArrival(r app.JobResource) []plan.Guard {
	return []plan.Guard{jobCalls{r}, otherJobFiles{r}}
}

// Departure implements app.Mover.
func (Hosts) Departure(old, next app.Resource) []plan.Guard {
	if next.Copies() { // a copy ends the old task in its own step
		return nil
	}
	return []plan.Guard{unnamedVolumes{old, next}}
}
