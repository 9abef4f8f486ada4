package daemon

import "github.com/clusterform/clusterform/plan"

// Evacuator is a spec, or the role of a Service, whose work must move to other hosts before its own
// host is taken out of service. A gate with Return takes it back.
type Evacuator interface {
	Evacuate(plan.Input) Evacuation
}

// Evacuation has the operations that move the work, and their cost. Its Action isn't used.
type Evacuation struct {
	plan.Change
	// Moved waits until the work serves elsewhere. It is for a host that stays away.
	Moved []plan.Operation
	// Started follows the next start of the host's services, before the gates.
	Started []plan.Operation
	// Restarted finds what is lost if the host or its services restart.
	Restarted []plan.Guard
	// Rebooted finds what only a restart of the host loses.
	Rebooted []plan.Guard
	// Returned finds what is lost when the gates take the host back into service.
	Returned []plan.Guard
	// Undrain has the operations, notes and refusal with which undrain begins, if the gates alone wouldn't return the
	// member to service.
	Undrain plan.Change
}

// Evacuate implements Evacuator.
func (s Service) Evacuate(in plan.Input) Evacuation {
	if role, ok := s.Role.(Evacuator); ok {
		return role.Evacuate(in)
	}
	return Evacuation{}
}
