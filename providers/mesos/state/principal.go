package state

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/message"
)

// The principal is part of a reservation's identity, and its default changes with the cluster's
// authentication. A reservation without a declared principal keeps the one that it was made with.

// recalling returns the reservation with the principal of its ledger entry as a former one.
func (s reservation) recalling(owned *plan.Claim) reservation {
	if owned != nil && len(s.former) > 0 {
		s.former = append([]string{owned.Data["principal"]}, s.former...)
	}
	return s
}

// madeBy returns the principal that the reservation has among a role's reserved resources.
func (s reservation) madeBy(reserved []message.Resource) string {
	for _, principal := range append([]string{s.Principal}, s.former...) {
		if slices.ContainsFunc(reserved, s.as(held{principal: principal}).owns) {
			return principal
		}
	}
	return s.Principal
}

// as returns the reservation with the principal that it has on its agent.
func (s reservation) as(at held) reservation {
	s.Principal = at.principal
	return s
}

// otherPrincipal refuses a change that a reservation with a former principal can't get. Masters
// reserve only for the principal that asks (src/master/validation.cpp). And any change records the
// default principal in the ledger, after which only a reservation without one is found again.
func (s reservation) otherPrincipal(principal string, grows bool) string {
	switch {
	case principal == s.Principal || s.Gone:
		return ""
	case principal != "":
		return fmt.Sprintf("The reservation on the agent of %s was made by the principal %q, and clusterform no longer "+
			"authenticates as it. Keep the operator and http_readwrite of the authentication block as they were, or "+
			"remove the reservation first.", s.Host, principal)
	case grows:
		return fmt.Sprintf("The reservation on the agent of %s was made without authentication, and masters that "+
			"require it can't enlarge it. Reserve the rest in a second reservation block with other labels.", s.Host)
	}
	return ""
}
