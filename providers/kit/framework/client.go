package framework

import (
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

// client is a framework as its ZooKeeper ensemble sees it. Every instance, leader or standby, exits
// as soon as its connection is suspended (status 101, or 103 if it first notices that it no longer
// leads), and its service starts it again.
type client struct{ *Framework }

var _ rolling.Client = client{}

// exitTime is how long an instance may still answer after it has lost its connection.
const exitTime = 2 * time.Second

// remote asks an instance who leads, from another host.
func (c client) remote(i Instance) steps.HTTP {
	q := c.leader(i)
	q.Daemon = nil
	return q
}

func (c client) Queries() (qs []plan.Query) {
	qs = providers.Map(c.Instances, func(i Instance) plan.Query { return c.remote(i) })
	if c.Mesos != nil {
		qs = append(qs, c.Mesos.Summary())
	}
	return qs
}

// down says why an instance doesn't work, "" if it does. The plan may be about to change the password.
func (c client) down(i Instance, facts plan.Facts) string {
	if a, _ := c.remote(i).In(facts); a.Denied() {
		return ""
	}
	_, why := c.answer(i, facts, c.remote(i))
	return why
}

func (c client) working(facts plan.Facts) []Instance {
	return slices.DeleteFunc(slices.Clone(c.Instances), func(i Instance) bool { return c.down(i, facts) != "" })
}

func (c client) registered(facts plan.Facts) (bool, string) { return c.connected(facts, "") }

func (c client) Restarts(before plan.Facts) string {
	if len(c.working(before)) == 0 {
		return ""
	}
	return c.Addr
}

func (c client) Back(before plan.Facts, in plan.Input) []plan.Operation {
	worked := c.working(before)
	if len(worked) == 0 || c.betweenKeys(in.Lanes) {
		return nil
	}
	wasRegistered, _ := c.registered(before)
	return []plan.Operation{steps.WaitFor{
		What: c.Addr + " to answer and to be registered again", Queries: c.Queries(), Timeout: c.start, Settle: exitTime,
		Until: func(facts plan.Facts) (bool, string) {
			for _, i := range worked {
				if why := c.down(i, facts); why != "" {
					return false, "on " + i.Host.Name + ": " + why
				}
			}
			ok, last := c.registered(facts)
			return ok || !wasRegistered, last
		},
		Hint: fmt.Sprintf("%s exits when it loses its connection to ZooKeeper, and its service starts it again. "+
			"Read its log: clusterform logs %s.", c.Title, c.Name),
	}}
}
