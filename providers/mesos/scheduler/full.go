package scheduler

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/mesos/message"
)

// Full says that an agent wasn't offered because tasks and reservations take one of its resources: it
// works, but has no room for another task.
type Full struct {
	Agent, What string
	Has, Used   float64
	Needs       float64
}

func (e *Full) Error() string {
	return fmt.Sprintf("tasks and reservations take %g of %g %s on %s, so there is no room for this one",
		e.Used, e.Has, e.What, e.Agent)
}

// Lacks returns the resource that an agent hasn't left for the task of a framework with these roles, nil
// for none. An agent that is too small while it is idle isn't full, but useless.
func (t Task) Lacks(a message.Agent, name string, roles []string) *Full {
	for _, need := range t.needs() {
		has, taken := a.Resources.Of(need.Name), a.Taken(need.Name, roles)
		if taken > 0 && has-taken < need.Scalar.Value {
			return &Full{name, need.Name, has, taken, need.Scalar.Value}
		}
	}
	return nil
}

// look asks the leading master why agents haven't been offered. If it doesn't tell, no result changes.
func (r *runner) look(ctx context.Context) {
	server := r.stream.server
	r.pending.Go(func() {
		var answer message.Agents
		if r.client.get(ctx, server+"/slaves", &answer) == nil {
			r.tell(ctx, called{agents: &answer})
		}
	})
}

// looked takes the answer to look.
func (r *runner) looked(listed []message.Agent) {
	for _, j := range r.order {
		if j.phase != unoffered || r.queued(j) {
			continue
		}
		at := slices.IndexFunc(listed, func(a message.Agent) bool {
			return a.ID == j.agent.ID || j.agent.ID == "" && a.Active && a.Address() == j.agent.Address
		})
		j.held, j.result.Withheld = false, false
		if at < 0 || !listed[at].Active {
			j.last = "the leading master doesn't have it connected and in service"
			continue
		}
		if full := j.spec.Lacks(listed[at], j.agent.called(), r.spec.Roles); full != nil {
			j.result.Err = full
			j.enter(over)
			continue
		}
		if j.held = listed[at].Offered.CPUs > 0; j.held {
			j.last = "another framework holds its offer"
		}
		if j.result.Withheld = !j.held; j.result.Withheld && !strings.HasPrefix(j.last, tooLittle) {
			j.last = "it is connected and has room, but the leading master offers it to nobody"
		}
	}
}
