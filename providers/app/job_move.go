package app

import (
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// A job changes its platform between two runs. One step stops the old schedule and starts the new one, so that no
// other step can come between them. The removal of the old job then waits for its last runs.

const (
	// The schedules change when no run is due for beforeRun, and none has been due for afterRun. That covers the
	// two requests, and a difference between the clocks of the platforms.
	beforeRun, afterRun = 20 * time.Second, 5 * time.Second
	// lastRuns is how long apply waits for runs to end.
	lastRuns = time.Hour
)

// await returns a wait for a state of a job.
func await(j Job, what string, problem func(s State, now time.Time) string) steps.WaitFor {
	return steps.WaitFor{What: what, Queries: append(j.Queries(), steps.Clock{}), Timeout: lastRuns,
		Interval: time.Second, Until: func(f plan.Facts) (bool, string) {
			s := j.Compare(plan.Input{Facts: f})
			clock, _ := steps.Clock{}.In(f)
			why := s.Unread
			if why == "" {
				why = problem(s, clock.Now)
			}
			return why == "", why
		}}
}

func active(s State, _ time.Time) string {
	if s.Running == 0 {
		return ""
	}
	return "it has " + providers.Count(s.Running, "active run")
}

// takeOver puts the end of the schedules on other platforms before the operations of a change.
func (r JobResource) takeOver(c plan.Change, in plan.Input) plan.Change {
	for _, claim := range in.Predecessors {
		from := PlatformOf(claim.ID)
		removal, isJob := claim.Removal.Spec.(JobResource)
		if !isJob || from == PlatformOf(r.ID) || !c.IsChange() || c.Refusal != nil {
			continue
		}
		old, lane := removal.Job, claim.Removal.Lane
		switch s := old.Compare(plan.Input{Facts: in.Lanes[lane]}); {
		case s.Unread != "" && !s.Abandoned:
			return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The job could run twice unless "+
				"its schedule on %s stops first, but %s doesn't answer: %s.", from, s.PlatformName(), s.Unread)}
		case !s.Exists || s.Declared || r.Foreign(s):
			continue
		case s.History.Lags:
			c.Notes = append(c.Notes, "the move can miss one run: on "+from+", its runs start up to a minute late")
		}
		quiet := await(old, "a moment between two runs of "+old.Name(), func(s State, now time.Time) string {
			if next := s.History.Next; !next.IsZero() && next.Sub(now) < beforeRun {
				return "a run is due at " + next.UTC().Format("15:04:05 MST")
			} else if r.alone {
				return active(s, now)
			}
			return ""
		})
		quiet.Settle = afterRun
		c.Ops = append([]plan.Operation{steps.Delegate{What: "stop the schedule on " + from, Lane: lane,
			Ops: []plan.Operation{quiet, old.Pause()}}}, c.Ops...)
		c.Why = append(c.Why, fmt.Sprintf("it moves from %s to %s; the schedule changes sides between two runs",
			from, PlatformOf(r.ID)))
		c.Effects = append(c.Effects, r.declaredData()...)
		if r.Written != nil {
			if refusal := r.Written.dropsBlock(from); refusal != nil {
				return plan.Change{Action: plan.None, Refusal: refusal}
			}
			c.Notes = append(c.Notes, r.Written.differences(from)...)
			c.Notes = append(c.Notes, "apply starts no run there; try one with: clusterform job run "+r.Job.Name())
			c.Guards = append(c.Guards, r.Written.mover.JobArrival(r)...)
		}
	}
	return c
}

// handOver completes the removal of a job that has moved to another platform.
func (r JobResource) handOver(c plan.Change, next JobResource) plan.Change {
	c.Why = []string{fmt.Sprintf("it has moved to %s; its active runs finish first", PlatformOf(next.ID))}
	c.Ops = append([]plan.Operation{r.Job.Pause(), await(r.Job, "the last runs of "+r.Job.Name(), active)}, c.Ops...)
	c.Risk = plan.Risk{}
	return c
}
