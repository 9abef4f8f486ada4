package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// An app that lacks tasks when a step begins may be recovering, for example from a run that was
// killed, or may never recover. The step waits for it for a limited time, and then protects the
// tasks that it has.
const (
	// startPatience is for an app with starting tasks: Marathon's default grace period.
	startPatience = 5 * time.Minute
	// patience is for others: enough for a framework to place a task, or to check its tasks again.
	patience = 30 * time.Second
)

// Setting is the attribute that sets budgets.
const Setting = "max_unavailable_tasks in the rollout block"

const hint = "Find out why these tasks don't start, or raise drain_timeout. " +
	"To let an app lose more tasks, set " + Setting + "."

// Step is the change of one agent.
type Step struct {
	c       *Cluster
	before  *census
	host    string
	agent   string
	timeout time.Duration // for one task to move
	// onlyDocker: apps outside Docker keep their tasks.
	onlyDocker bool
}

// Step begins the change of the agent with this id, from what was read last.
func (c *Cluster) Step(lanes map[string]plan.Facts, host, agent string, timeout time.Duration) Step {
	return Step{c: c, before: c.planned(lanes), host: host, agent: agent, timeout: timeout}
}

// baseline is the census with which the step began, with the peaks that it has seen since.
func (s Step) baseline() *census {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	before := *s.before
	before.peaks = map[appKey]int{}
	for k, n := range s.c.peaks {
		if k.agent == "" || k.agent == s.agent {
			before.peaks[k.appKey] = n
		}
	}
	return &before
}

func (s Step) read(f plan.Facts) *census { return s.c.read(f, s.baseline()) }

// watch reads a census before the drain, and records the peaks and the moves.
func (s Step) watch(f plan.Facts) *census {
	now := s.read(f)
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.c.peaks == nil {
		s.c.peaks = map[peakKey]int{}
	}
	s.c.moves.record(now, s.agent)
	for _, a := range now.apps {
		k := peakKey{appKey: a.key()}
		if a.Prefix == "" {
			k.agent = s.agent
		}
		if len(a.on(s.agent)) > 0 {
			s.c.peaks[k] = max(s.c.peaks[k], a.Serving)
		}
	}
	return now
}

// verdict is what may happen on the agent now.
type verdict struct {
	waits []string   // why it can't be drained; empty if it can
	end   *steps.Ask // ends a task, to make room in the budget of its app
	stop  string     // why it can't be drained as the plan showed
}

// judge decides whether the apps can do without the agent, while the step waits for them to recover
// or when it drains. If an app has more tasks there than it can spare, a drain moves them one by
// one, provided that other agents have room. Otherwise they end together, but only if the plan has shown that. Those
// of a framework without a Platform always do, wherever they have gathered.
func (s Step) judge(now *census, drains bool) (v verdict) {
	alive := slices.DeleteFunc(slices.Clone(now.alive), func(t mesosTask) bool { return t.Agent.Value != s.agent })
	if why := now.blind(s.before, alive); why != "" {
		return verdict{waits: []string{why}}
	}
	before := s.baseline()
	for _, a := range now.apps {
		if !drains && s.before.keepsFailing(a.key()) {
			continue
		}
		here := s.ending(a)
		if drains { // a task that has never served is no loss
			was, _ := s.before.app(a.key())
			here = slices.DeleteFunc(here, func(t Task) bool {
				return t.Health == Starting && !slices.Contains(was.Tasks, Task{t.ID, t.Agent, Serving})
			})
		}
		if drains && len(here) > 0 && a.succeeds(s.others(now)) {
			if !a.hasSuccessor() && v.end == nil {
				v.end = a.Succeed
			}
			failed := now.lastFailure(a, s.before)
			v.waits = append(v.waits, a.state()+", and its task on "+s.host+" awaits a successor"+failed)
			continue
		}
		shown, planned := s.shown(a)
		if len(here) <= max(0, a.Spare()) && (!planned || shown > 0 || len(here) == 0) {
			continue
		}
		whole := a.Serving >= a.Wanted || drains && a.Serving >= now.served(a, before)
		movable := drains && len(here) > 1 && a.End != nil && a.Room(s.others(now)) > a.Serving-len(here)
		if whole && !movable {
			if drains && a.End != nil && len(here) > shown {
				v.stop = fmt.Sprintf(beyondPlan, a.Name, a.Serving-len(here), a.Wanted, s.host)
			}
			continue
		}
		// A task runs for a while after the request. The first one stays first until it has ended.
		if movable && (whole || a.Spare() > 0) && v.end == nil {
			q := a.End(here[0].ID)
			v.end = &q
		}
		v.waits = append(v.waits, fmt.Sprintf("%s, %d on %s", a.state(), len(here), s.host))
	}
	return v
}

const beyondPlan = "%s would serve with %d of %d tasks, fewer than the plan showed: no other agent has room for its " +
	"tasks on %s. Make a new plan to see the cost, or set " + Setting

// shown returns how many tasks the plan lets an app lose at a time. One that it didn't show may lose one.
func (s Step) shown(a App) (n int, planned bool) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if n, planned = s.c.shown[a.key()]; !planned {
		n = 1
	}
	return n, planned
}

// others returns the other agents, including those that are restarting now.
func (s Step) others(now *census) []Agent {
	seen := map[string]bool{now.agent(s.agent).Hostname: true}
	return slices.DeleteFunc(slices.Concat(now.agents, s.before.agents), func(g Agent) bool {
		twice := seen[g.Hostname]
		seen[g.Hostname] = true
		return twice
	})
}

// recovery returns how long the step waits for apps that lacked tasks when it began, 0 if there
// are none on the agent.
func (s Step) recovery() (limit time.Duration) {
	if s.before.noAgents != "" || len(s.before.silent) > 0 {
		limit = patience
	}
	for _, a := range s.before.apps {
		here := s.ending(a)
		serves := slices.ContainsFunc(here, func(t Task) bool { return t.Health == Serving })
		switch {
		case len(here) == 0 || a.Serving >= a.Wanted || s.before.keepsFailing(a.key()):
		case serves && len(a.with(Starting)) > 0:
			limit = startPatience
		default:
			limit = max(limit, patience)
		}
	}
	return min(limit, s.timeout)
}

// Ready waits for the apps on the agent that lacked tasks when the step began.
func (s Step) Ready() plan.Operation {
	w := s.wait("the apps on "+s.host+" to recover", func(f plan.Facts) []string {
		return s.judge(s.watch(f), false).waits
	})
	w.Fails = func(_, f plan.Facts) string { return s.hopeless(s.read(f)) }
	if w.Timeout, w.Anyway = s.recovery(), true; w.Timeout == 0 {
		// The operation stays, or a saved plan would become stale when tasks come and go.
		w.Queries, w.Until = nil, func(plan.Facts) (bool, string) { return true, "" }
	}
	return w
}

// Drain starts the drain of the agent as soon as its apps can do without it. Agents take turns,
// so that those of one batch don't spend the same budget.
func (s Step) Drain() plan.Operation {
	return s.call("move the tasks of "+s.host+" within the budgets of their apps", s.nextInDrain)
}

func (s Step) call(what string, next steps.Next) steps.Call {
	rounds := 1
	for _, a := range s.before.apps {
		if a.End != nil {
			rounds = max(rounds, (len(a.on(s.agent))+a.Budget-1)/a.Budget)
		}
	}
	return steps.Call{
		What: what, Hint: hint, Watch: s.c.polled(), Next: next, Mutex: "drain through " + s.c.agents().Key(),
		Timeout: s.timeout * time.Duration(rounds), Retry: 100 * time.Millisecond,
	}
}

func (s Step) nextInDrain(f plan.Facts, t steps.Turn) (m steps.Move) {
	call := func(name string) *steps.Ask {
		q := s.c.Masters.AgentCall(name, s.agent)
		return &q
	}
	now := s.watch(f)
	v, g := s.judge(now, true), now.agent(s.agent)
	if len(v.waits) > 0 && v.stop == "" {
		v.stop = s.hopeless(now)
	}
	if t.Expired || v.stop != "" && g.Drain.State == "" {
		if g.Deactivated && g.Drain.State == "" { // a task that found no other agent can return to this one
			m.Try = call("REACTIVATE_AGENT")
		}
		m.Fail = v.stop
		return m
	}
	if len(v.waits) > 0 && g.Drain.State == "" {
		m.State = some(v.waits)
	} else { // the tasks of a draining agent no longer count
		m.Done = !slices.ContainsFunc(now.apps, func(a App) bool { return len(a.on(s.agent)) > 0 })
		m.State = "the apps can spare them"
	}
	switch {
	case m.Done || !t.Stalled:
	case len(v.waits) == 0:
		m.Try = call("DRAIN_AGENT")
	case v.end != nil && !g.Deactivated: // otherwise the task could start here again
		m.Try = call("DEACTIVATE_AGENT")
	default:
		m.Try = v.end
	}
	return m
}

// Recovered waits until each app that lost a task on the agent serves as it did before. It fails as soon as a task
// has failed on a changed agent.
func (s Step) Recovered() plan.Operation {
	w := s.wait("the apps that ran on "+s.host+" to serve again", func(f plan.Facts) []string {
		before := s.baseline()
		if !slices.ContainsFunc(before.apps, func(a App) bool { return a.Serving > 0 }) && len(before.peaks) == 0 {
			return nil // nothing served
		}
		now := s.read(f)
		return append(s.failed(now), s.lacking(now, before, func(a App) int { return now.served(a, before) })...)
	})
	w.Fails = func(_, f plan.Facts) string { return some(s.failed(s.read(f))) }
	w.Timeout, w.Hint = s.timeout, hint
	return w
}

// Unplaced returns a condition that holds while an app has tasks without an agent, and its queries.
func (s Step) Unplaced() ([]plan.Query, func(plan.Facts) bool) {
	return s.c.polled(), func(f plan.Facts) bool {
		return slices.ContainsFunc(s.read(f).apps, func(a App) bool { return len(a.Tasks) < a.Wanted })
	}
}

// Resumed waits for the apps whose tasks an earlier run moved from the agent. Nobody knows whether
// they were complete before that run, so the step continues without them after a while.
func (s Step) Resumed() plan.Operation {
	w := s.wait("the apps that an earlier run moved from "+s.host+" to recover", func(f plan.Facts) []string {
		return s.lacking(s.read(f), &census{}, func(a App) int {
			if s.before.keepsFailing(a.key()) {
				return 0
			}
			return a.Wanted
		})
	})
	w.Timeout, w.Anyway = min(s.timeout, startPatience), true
	return w
}

// lacking describes the apps that lost a task on the agent since a census, and have fewer serving
// tasks than they need.
func (s Step) lacking(now, since *census, need func(App) int) (waits []string) {
	lost := now.endedSince(since, func(t mesosTask) bool { return t.Agent.Value == s.agent })
	if why := now.blind(s.before, lost); why != "" {
		return []string{why}
	}
	for _, a := range now.apps {
		was, _ := since.app(a.key())
		affected := now.noTasks != "" || len(was.on(s.agent)) > 0 || slices.ContainsFunc(lost, a.owns)
		if affected && a.Serving < need(a) {
			waits = append(waits, a.state()+now.lastFailure(a, s.before))
		}
	}
	return waits
}

func (s Step) wait(what string, waits func(plan.Facts) []string) steps.WaitFor {
	return steps.WaitFor{What: what, Queries: s.c.polled(), Until: func(f plan.Facts) (bool, string) {
		list := waits(f)
		return len(list) == 0, some(list)
	}}
}

// some joins the first few of a list.
func some(list []string) string {
	const most = 3
	text := strings.Join(list[:min(len(list), most)], "; ")
	if more := len(list) - most; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}
