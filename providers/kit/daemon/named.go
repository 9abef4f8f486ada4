package daemon

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
)

// ServiceOf returns the service of a resource, if it declares that one runs.
func ServiceOf(r *plan.Resource) (Service, bool) {
	s, ok := r.Spec.(Service)
	if !ok {
		s.Service, ok = r.Spec.(linux.Service)
	}
	return s, ok && s.Running != nil && *s.Running
}

// spellings makes the names of a service equal. Packages of Mesos differ in that of the agent.
var spellings = strings.NewReplacer(".service", "", "mesos-slave", "mesos-agent")

// IsNamed reports whether a resource declares that the service with a name runs.
func IsNamed(r *plan.Resource, name string) bool {
	s, runs := ServiceOf(r)
	return runs && spellings.Replace(s.Name) == spellings.Replace(name)
}
