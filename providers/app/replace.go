package app

import (
	"errors"
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Replacement is what it takes to end some tasks of an app, one at a time, so that its platform starts new ones.
type Replacement struct {
	// Tasks are those that end, with their hosts; none if there is nothing to do.
	Tasks []LiveTask
	// Left is how many tasks serve at the worst moment, and Needed how many the app's budget demands. Needed is 0 if no
	// serving task ends.
	Left, Needed int
	Ops          []plan.Operation
	Notes        []string
	Effects      []plan.Effect
	// Agents are those that the operations may take out of service for a while; see plan.Turn.
	Agents map[string]string
}

var errReplacesAll = errors.New("its platform replaces only all tasks. Leave out -task and -spread")

// WithoutTask returns a resource whose plan replaces one task.
func (r Resource) WithoutTask(id string) (plan.Spec, error) {
	replacer, can := r.App.(Replacer)
	if !can {
		return nil, errReplacesAll
	}
	return replacement{variant{r}, func(ask Ask) (Replacement, error) { return replacer.ReplaceTask(ask, id) }}, nil
}

// Spread returns a resource whose plan moves tasks from the hosts that have more than their share.
func (r Resource) Spread() (plan.Spec, error) {
	replacer, can := r.App.(Replacer)
	if !can {
		return nil, errReplacesAll
	}
	return replacement{variant{r}, replacer.Spread}, nil
}

// Finish implements plan.Finisher.
func (r Resource) Finish(t plan.Turn, _ string) []plan.Operation {
	if replacer, can := r.App.(Replacer); can {
		return []plan.Operation{replacer.Reactivate(t.Agents)}
	}
	return nil
}

// Finish implements plan.Finisher.
func (r replacement) Finish(t plan.Turn, outcome string) []plan.Operation {
	return r.Resource.Finish(t, outcome)
}

type replacement struct {
	variant
	decide func(Ask) (Replacement, error)
}

func (r replacement) Queries() []plan.Query {
	return append(r.variant.Queries(), plan.QueriesOf(r.decide)...)
}

// Diff implements plan.Spec. As with a restart, the operations themselves wait for the new tasks.
func (r replacement) Diff(in plan.Input) plan.Change {
	s := stateOf(r.Resource.App, in)
	s.Deployment.ID = "" // it doesn't lock single tasks, and one of these may hold it up
	if c, ok := r.Resource.there(s); !ok {
		return c
	}
	if in.Lanes == nil { // the change is being verified
		return plan.NoChange()
	}
	x, err := r.decide(in.Facts.Ask)
	if err != nil {
		return plan.Change{Action: plan.None, Refusal: plan.Impossible(err.Error() + ".")}
	}
	if len(x.Tasks) == 0 {
		return plan.Change{Action: plan.None, Notes: x.Notes}
	}
	c := plan.Change{Action: plan.Update, Ops: incidental(x.Ops), Effects: x.Effects,
		Risk: plan.Risk{Level: plan.Drains, Tasks: len(x.Tasks)}}
	if x.Agents != nil {
		c.Opens, c.Closes = &plan.Turn{By: r.Resource.Written.In.Addr, Agents: x.Agents}, true
	}
	for _, t := range x.Tasks {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "task " + ShortID(t.ID), Before: "on " + t.Host,
			After: "replaced", Inherited: true}) // it is no drift
	}
	c.Notes = append([]string{fmt.Sprintf("replaces %s; at least %d of %d keep serving",
		providers.Count(len(x.Tasks), "task"), x.Left, s.Instances)}, x.Notes...)
	if x.Left < x.Needed {
		c.Risk.Level = plan.Kills
		c.Notes = append(c.Notes, fmt.Sprintf("the app needs %d serving; without -task, app restart follows its "+
			"upgrade strategy, which may start a new task first", x.Needed))
	}
	return c
}

// incidental marks the calls that replace tasks, so that a rollback still undoes the change before them.
func incidental(ops []plan.Operation) []plan.Operation {
	return providers.Map(ops, func(op plan.Operation) plan.Operation {
		if call, is := op.(steps.Call); is {
			call.Incidental = true
			return call
		}
		return op
	})
}
