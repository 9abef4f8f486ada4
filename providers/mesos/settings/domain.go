package settings

import (
	"encoding/json"

	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// Domain is the fault domain of a daemon. Hosts that fail together are in one zone.
type Domain struct{ Region, Zone string }

type named struct {
	Name string `json:"name"`
}

// domainJSON is a DomainInfo with a fault domain (include/mesos/mesos.proto).
type domainJSON struct {
	Fault *faultDomain `json:"fault_domain"`
}

type faultDomain struct {
	Region named `json:"region"`
	Zone   named `json:"zone"`
}

// String is the flag domain.
func (d Domain) String() string {
	return operator.Compact(domainJSON{&faultDomain{named{d.Region}, named{d.Zone}}})
}

// ReadDomain reads the flag; problem ends a sentence.
func ReadDomain(text string) (d Domain, problem string) {
	const want = `must be {"fault_domain": {"region": {"name": "eu"}, "zone": {"name": "eu-1"}}}; `
	var v domainJSON
	switch err := json.Unmarshal([]byte(text), &v); {
	case err != nil:
		return d, want + "the value has another form"
	case v.Fault == nil:
		return d, want + "fault_domain is missing"
	case v.Fault.Region.Name == "":
		return d, want + "the region is missing"
	case v.Fault.Zone.Name == "":
		return d, want + "the zone is missing"
	}
	return Domain{v.Fault.Region.Name, v.Fault.Zone.Name}, ""
}

func domainProblem(text string) string {
	_, problem := ReadDomain(text)
	return problem
}
