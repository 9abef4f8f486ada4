package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps"
)

// An app that serves again proves nothing about a changed agent: the other agents may run all its tasks. But tasks
// that fail on the changed agent are evidence against it.

// watched is a changed agent.
type watched struct {
	host    string
	planned *census
	// old are its tasks that had ended or served before it got new ones.
	old map[string]bool
}

// Watch begins to hold failing tasks against the agent of the step. It may have a new id, which id reads from the
// answer to latest.
func (s Step) Watch(latest plan.Query, id func(plan.Facts) string) plan.Operation {
	queries := []plan.Query{latest, s.c.tasks(), s.c.frameworks()}
	return steps.WaitFor{What: "the list of tasks on " + s.host, Queries: queries,
		Until: func(f plan.Facts) (bool, string) {
			var now census
			now.readMasters(s.c, f)
			agent, w := id(f), watched{host: s.host, planned: s.before, old: map[string]bool{}}
			for _, t := range slices.Concat(now.ended, now.alive) {
				if t.Agent.Value == agent && t.health() != Starting {
					w.old[t.ID.Value] = true
				}
			}
			s.c.mu.Lock()
			defer s.c.mu.Unlock()
			if s.c.watched == nil {
				s.c.watched = map[string]watched{}
			}
			if now.noTasks == "" { // otherwise old failures would count
				s.c.watched[agent] = w
			}
			return true, ""
		}}
}

// Failures says which task has failed on the agent with this id since this run changed it; "" for none.
func (c *Cluster) Failures(lanes map[string]plan.Facts, agent string) string {
	all := c.allWatched()
	if _, changed := all[agent]; !changed {
		return ""
	}
	return c.planned(lanes).failures(all)[agent]
}

func (c *Cluster) allWatched() map[string]watched {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.watched)
}

// failures describes a failed task for each changed agent that has one. An app is no evidence if it lacked tasks
// before, has changed since, or also fails on unchanged agents. A later task that serves there clears the agent.
func (n *census) failures(changed map[string]watched) map[string]string {
	out := map[string]string{}
	for _, t := range n.ended {
		agent := t.Agent.Value
		w, isChanged := changed[agent]
		if !isChanged || w.old[t.ID.Value] || t.failure() == "" {
			continue
		}
		at := slices.IndexFunc(n.apps, func(a App) bool { return a.Prefix != "" && a.owns(t) })
		if at < 0 {
			continue
		}
		a := n.apps[at]
		was, existed := w.planned.app(a.key())
		healthy := existed && was.Serving >= was.Wanted && was.Version == a.Version
		cleared := slices.ContainsFunc(a.on(agent), func(t Task) bool { return t.Health == Serving && !w.old[t.ID] })
		if healthy && !cleared && !n.failsElsewhere(a, w.planned, changed) {
			out[agent] = fmt.Sprintf("a task of %s has failed on %s since its change: %s", a.Name, w.host, t.failure())
		}
	}
	return out
}

// failed lists the tasks that have failed on the agents that this run has changed.
func (s Step) failed(now *census) []string {
	return slices.Sorted(maps.Values(now.failures(s.c.allWatched())))
}

// hopeless says why a wait before the change of the agent must end: tasks fail on an agent of an earlier batch. The way
// back of a changed agent goes on.
func (s Step) hopeless(now *census) string {
	if _, changed := s.c.allWatched()[s.agent]; changed {
		return ""
	}
	return some(s.failed(now))
}

// keepsFailing reports whether an app lacks tasks, and the last two that ended have failed. Waiting won't mend it, and
// the run may be its repair.
func (n *census) keepsFailing(k appKey) bool {
	a, _ := n.app(k)
	if a.Prefix == "" || a.Serving >= a.Wanted {
		return false
	}
	ended := providers.Filter(n.ended, a.owns)
	last := len(ended) - 1
	return last > 0 && ended[last].failure() != "" && ended[last-1].failure() != ""
}

func (n *census) failsElsewhere(a App, since *census, changed map[string]watched) bool {
	return len(n.endedSince(since, func(t mesosTask) bool {
		w, isChanged := changed[t.Agent.Value]
		return a.owns(t) && t.failure() != "" && (!isChanged || w.old[t.ID.Value])
	})) > 0
}

// lastFailure says why a task of an app has failed since a census, and where; "" if none has.
func (n *census) lastFailure(a App, since *census) string {
	failed := n.endedSince(since, func(t mesosTask) bool { return a.owns(t) && t.failure() != "" })
	if len(failed) == 0 {
		return ""
	}
	t := failed[len(failed)-1]
	return fmt.Sprintf(" (one failed on %s: %s)", cmp.Or(n.agent(t.Agent.Value).Hostname, t.Agent.Value), t.failure())
}

func (t mesosTask) failure() string { return message.Failure(t.State, t.Statuses) }
