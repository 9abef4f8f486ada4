package master

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/mesos/state"
	"github.com/clusterform/clusterform/steps"
)

// kept is what a registry holds besides agents.
type kept struct {
	state.Roles
	Windows []agent.Scheduled `json:"windows,omitempty"`
}

// SoleRegistry saves that on the master's host until the new registry has it.
type SoleRegistry struct {
	operator.Masters
	Marker steps.File
	Master State
	Unit   string
	V1     bool
}

func (s SoleRegistry) windows() steps.Ask { return s.Ask(agent.SchedulePath) }

func (s SoleRegistry) Queries() []plan.Query {
	qs := append([]plan.Query{s.Marker}, state.AskRoles(s.Masters)...)
	return append(qs, s.windows(), steps.Process{Service: s.Unit}, s.Master.Log())
}

// Claim implements plan.Spec: nothing is owned.
func (s SoleRegistry) Claim() plan.Claim { return plan.Claim{} }

func (s SoleRegistry) Alone(f plan.Facts) bool {
	proc, _ := steps.Process{Service: s.Unit}.In(f)
	running, ok := settings.Running(proc)
	return ok && s.Master.Alone(running, f)
}

// Asked is what the old registry holds now.
func (s SoleRegistry) Asked(f plan.Facts) (kept, error) {
	roles, err := state.ReadRoles(f, s.Masters)
	if err != nil {
		return kept{}, err
	}
	var plans struct{ Windows []agent.Scheduled }
	if why, _ := operator.Read(f, s.windows(), &plans); why != "" && !operator.Unknown(f, s.windows()) {
		return kept{}, fmt.Errorf("%s: %s", agent.SchedulePath, why)
	}
	return kept{Roles: roles, Windows: plans.Windows}, nil
}

func (s SoleRegistry) Diff(in plan.Input) plan.Change {
	mark, ok := s.Marker.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	if mark.Kind == steps.Regular && !s.Alone(in.Facts) {
		var k kept
		if err := json.Unmarshal(mark.Content, &k); err != nil {
			return plan.Change{Action: plan.None, Refusal: plan.Impossiblef("%s is unreadable: %v. It contains the weights, quotas and maintenance schedule saved before the registry was rebuilt. Save what you need from it, then remove it.", s.Marker.Path, err)}
		}
		return plan.Change{Action: plan.Update, Ops: s.restore(k), Why: []string{"an earlier run rebuilt the registry of a single master, but didn't restore its contents"}}
	}
	if len(in.Changed) == 0 || !s.Alone(in.Facts) {
		return plan.NoChange()
	}
	k, err := s.Asked(in.Facts)
	if err != nil {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The registry of this master must be rebuilt, but its contents can't be read: %v.", err)}
	}
	return plan.Change{Action: plan.Wait, Ops: s.restore(k), Why: []string{"the registry starts empty"}}
}

// restore writes into the new registry what the old one held.
func (s SoleRegistry) restore(k kept) []plan.Operation {
	ops := k.Roles.Write(s.Masters, s.V1)
	if len(k.Windows) > 0 {
		ops = append(ops, agent.Window{Keeper: s.Masters}.Reschedule("write the maintenance schedule again", nil, func(plan.Facts) bool { return true },
			func(_ plan.Facts, now agent.Schedule) (agent.Schedule, bool) {
				differs := false
				for _, w := range k.Windows {
					if !slices.ContainsFunc(w.Machines, now.Has) {
						now.Windows, differs = append(now.Windows, w), true
					}
				}
				return now, differs
			}))
	}
	return append(ops, steps.Remove{Path: s.Marker.Path})
}

// giveUp removes the old registry. It first saves the contents on the host, so that the next run
// can continue if this one is killed.
func (s SoleRegistry) giveUp(k kept, unit string) []plan.Operation {
	return []plan.Operation{
		steps.WriteFile{Path: s.Marker.Path, Content: []byte(operator.Compact(k) + "\n"), Mode: 0o600, Owner: "root", Group: "root"},
		steps.ServiceDo{Name: unit, Verb: steps.Stop},
		steps.Remove{Path: s.Master.Log().Path, Recursive: true},
	}
}
