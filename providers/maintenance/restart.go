package maintenance

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// The restart of one daemon takes no host out of service. A step triggers the declared service, as a changed file
// would. So its own diff says what the restart costs, and its group's order and gates apply.

// restarting returns the resources of a Restart.
func (r Request) restarting(d *plan.Desired) (list []*plan.Resource) {
	isTarget := func(res *plan.Resource) bool {
		return daemon.IsNamed(res, r.Daemon) && slices.Contains(r.Hosts, res.Lane)
	}
	restarted := map[string]bool{} // by member
	for _, res := range d.Resources {
		for _, group := range res.Groups() {
			if isTarget(res) {
				restarted[plan.MemberKey(group, res.Lane)] = true
			}
		}
	}
	j, last := r.job(d), map[string][]string{} // the steps of each host
	for _, res := range d.Resources {
		switch {
		case isTarget(res):
			service, _ := daemon.ServiceOf(res)
			trigger := &plan.Resource{Addr: plan.Addr(fmt.Sprintf("maintenance.restart[%q]", res.Lane)), Lane: res.Lane,
				Within: Restart, Group: res.Group, OtherGroups: res.OtherGroups,
				Spec:  restart{res, service, &host{job: j}},
				Words: plan.Words{Command: Restart}}
			triggered := *res
			triggered.Triggers, triggered.RecordedTriggers = []string{trigger.Key()}, nil
			list, last[res.Lane] = append(list, trigger, &triggered), append(last[res.Lane], triggered.Key())
		case res.Gate && restarted[plan.MemberKey(res.Group, res.Lane)]:
			list, last[res.Lane] = append(list, res), append(last[res.Lane], res.Key())
		case res.Group != "":
			list = append(list, onlyRead(res))
		}
	}
	for _, res := range providers.Filter(d.Resources, isTarget) {
		if needs := last[res.Lane]; needs != nil {
			list = append(list, (&host{job: j, name: res.Lane}).ending(res.Group, needs)...)
			delete(last, res.Lane)
		}
	}
	return list
}

// restart is the trigger of a service.
type restart struct {
	of      *plan.Resource
	service daemon.Service
	host    *host // for its progress
}

func (r restart) Queries() []plan.Query { return append(r.of.Spec.Queries(), r.host.marker) }
func (restart) Claim() plan.Claim       { return plan.Claim{} }

// Digest implements plan.Digester.
func (r restart) Digest() string { return r.service.Name }

// Diff rejects a process whose settings aren't the declared ones. The service's diff would prepare the host for these,
// but no step writes them.
func (r restart) Diff(in plan.Input) plan.Change {
	if in.Lanes == nil { // it is being verified
		return plan.NoChange()
	}
	if p := r.host.progress(in.Facts); p.Stage == done {
		return skipped(p)
	}
	c := plan.Change{Action: plan.Update, Deltas: []plan.Delta{{Field: "daemon", After: r.service.Name}}}
	if role, ok := r.service.Role.(daemon.Comparer); ok {
		if differs := role.Compare(in.Facts).Differs; len(differs) > 0 {
			c.Refusal = plan.Unsafef("%s runs with another %s than the configuration declares. "+
				"Run clusterform apply, which restarts it with the declared settings.", r.service.Name,
				differs[0].Field)
		}
	}
	return c
}
