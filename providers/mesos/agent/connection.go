package agent

import (
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// Connection asks the leading master whether it counts the agent of a host. The agent itself can't tell:
// its metric slave/registered is 1 as soon as it has found a leader (Slave::detected in src/slave/slave.cpp).
type Connection struct {
	Latest  steps.File
	Metrics steps.HTTP
	Service steps.Service
	Masters *MastersView // nil if they don't accept clusterform's requests
}

// Queries are those about the agent's own host.
func (c Connection) Queries() []plan.Query { return []plan.Query{c.Latest, c.Service} }

// ID returns that of the agent, "" if it has none.
func (c Connection) ID(own plan.Facts, lanes map[string]plan.Facts) string {
	return c.Masters.idOf(c.Latest, c.Metrics, own, lanes)
}

// Listing is what the leading master says of the agent; known is false if it didn't tell.
func (c Connection) Listing(own plan.Facts, lanes map[string]plan.Facts) (_ View, known bool) {
	return c.Masters.listing(lanes, c.ID(own, lanes))
}

// registration is how long an agent that has found the leader may take to register. It tries again within
// seconds (registration_backoff_factor and authentication_timeout_max).
const registration = 30 * time.Second

// Renewed waits until the leading master has the agent connected since its restart. masters are asked from the
// agent's host. backoff is the agent's first delay.
func (c Connection) Renewed(in plan.Input, masters operator.Masters, backoff time.Duration) steps.WaitFor {
	id := idOf(c.Latest, in.Facts)
	before := c.Masters.Agent(in.Lanes, id)
	wait := steps.WaitFor{Queries: c.Queries(), Timeout: registration + backoff, Logs: c.Service.Name}
	agents := AskAgents(masters, id)
	asks := c.Masters != nil && id != ""
	if asks {
		wait.Queries = append(wait.Queries, agents)
	}
	wait.Until = func(f plan.Facts) (bool, string) {
		switch now := idOf(c.Latest, f); {
		case !c.restarted(in.Facts, f):
			return true, ""
		case now == "":
			return false, "no master has given it an id"
		case now != id || !asks: // only the leader's answer gives an agent a new id
			return true, ""
		}
		all, why := ReadAgents(f, agents)
		v := viewOf(all, id)
		switch {
		case why != "":
			return false, "the masters don't answer its host: " + why
		case v.Absent() != "":
			return false, v.Absent()
		case v.Since > 0 && v.Since == before.Since:
			return false, "it hasn't registered with the leading master since its restart"
		}
		return true, ""
	}
	return wait
}

// Pinged follows Renewed. A registration doesn't reset the leader's count of missed pings, so it may still give up an
// agent that has just returned; only the next ping resets it (SlaveObserver in src/master/master.cpp). Pinged waits
// for that one if the agent may have been away for most of the window. each is the time between two pings.
func (c Connection) Pinged(in plan.Input, masters operator.Masters, each, window time.Duration) steps.WaitFor {
	id := idOf(c.Latest, in.Facts)
	agents, boot := AskAgents(masters, id), bootOf(in.Facts)
	return steps.WaitFor{Queries: append(c.Queries(), steps.Clock{}, steps.Boot, agents), Logs: c.Service.Name,
		Timeout: window + each + registration, // an agent that was given up registers again after the window
		Until: func(f plan.Facts) (bool, string) {
			all, why := ReadAgents(f, agents)
			v := viewOf(all, id)
			if why != "" || idOf(c.Latest, f) != id || !c.restarted(in.Facts, f) {
				return true, ""
			} else if v.Absent() != "" {
				return false, v.Absent()
			}
			unit, _ := c.Service.In(f)
			clock, _ := steps.Clock{}.In(f)
			since := time.Unix(int64(v.Since), 0)
			late := boot != "" && boot != bootOf(f) || since.Sub(unit.StartedAt) > window-2*each
			back := clock.Now.Sub(since) // it is negative if the clocks differ, and then tells nothing
			return !late || back < -time.Second || back > each+time.Second, "it has only just registered"
		}}
}

func (c Connection) restarted(before, now plan.Facts) bool {
	was, _ := c.Service.In(before)
	unit, _ := c.Service.In(now)
	return unit.MainPID == 0 || unit.MainPID != was.MainPID || !unit.StartedAt.Equal(was.StartedAt)
}

func bootOf(f plan.Facts) string {
	id, _ := steps.BootOf(f)
	return id
}
