package proxy

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// confined refuses a new proxy where SELinux confines HAProxy. The policy allows it neither the ports of tasks nor the
// proxy's directories.
type confined struct{}

// askPermissive prints the module that semanage adds for a permissive domain.
var askPermissive = steps.Output{Script: "semodule -l | grep permissive_haproxy_t"}

func (confined) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	sys, _ := steps.System{}.In(q.Known[lane])
	if !sys.Enforcing || q.Destroy {
		return nil
	}
	f, _ := q.Ask(lane, askPermissive)
	if module, _ := askPermissive.In(f); len(module.Stdout) == 0 {
		q.Refuse(plan.Impossible("SELinux is enforcing on this host, and would keep HAProxy from its routes and from " +
			"the ports of tasks. Use another host, or exempt HAProxy there: semanage permissive -a haproxy_t"))
	}
	return nil
}
