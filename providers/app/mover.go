package app

import "github.com/clusterform/clusterform/plan"

// Hosts implements app.Mover.
type Hosts struct{}

// Arrival implements app.Mover.
func (Hosts) Arrival(r Resource, origins []Origin) []plan.EffectFinder {
	finders := []plan.EffectFinder{bypassedVolumes{r, origins}, otherFiles{r, origins}}
	if r.Written.OnMesos() { // on another Marathon, it keeps its network and may keep its agents
		return finders
	}
	return append(finders, undeclaredPorts{r, origins}, hostCalls{r, origins})
}

// JobArrival implements app.Mover.
func (Hosts) JobArrival(r JobResource) []plan.EffectFinder {
	return []plan.EffectFinder{jobCalls{r}, otherJobFiles{r}}
}

// Departure implements app.Mover.
func (Hosts) Departure(old, next Resource) []plan.EffectFinder {
	if next.Copies() { // a copy ends the old task in its own step
		return nil
	}
	return []plan.EffectFinder{unnamedVolumes{old, next}}
}
