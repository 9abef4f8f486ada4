package backup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// RecoveryTimeout is how long apps may take to serve after a restore. By default, masters wait ten minutes for a lost
// agent, and Marathon compares its tasks with theirs as often.
const RecoveryTimeout = 12 * time.Minute

// probation is how long a new task must keep serving. Without a health check it serves from its start, even if it then
// finds data that a later version has written, and exits.
const probation = 10 * time.Second

// Recovery follows the apps after a restore. A restored scheduler first reports the tasks of the backup as running,
// although they may have ended long ago, so its word isn't enough.
type Recovery struct {
	restore    Restore
	schedulers []scheduler
	workers    []worker
	// These have an element for each scheduler.
	before   []view
	stranded [][]string
	// seen is the highest number of tasks that an app has had, by scheduler and name.
	seen map[[2]string]int
	// since is when a new task was first seen to serve.
	since map[census.Task]time.Time
}

// Recovery begins to follow the apps.
func (r Restore) Recovery(d *plan.Desired) *Recovery {
	out := &Recovery{restore: r, schedulers: r.schedulers(d), workers: r.workers(d), seen: map[[2]string]int{},
		since: map[census.Task]time.Time{}}
	for _, s := range out.schedulers {
		out.before = append(out.before, r.view(s, out.workers, r.Facts))
		out.stranded = append(out.stranded, r.stranded(s, out.workers))
	}
	return out
}

// Pending says what doesn't serve yet, by the answers to WorkloadQueries that came at a time.
func (r *Recovery) Pending(facts map[string]plan.Facts, at time.Time) (pending []string) {
	for i, s := range r.schedulers {
		now := r.restore.view(s, r.workers, facts)
		if now.err != nil {
			pending = append(pending, fmt.Sprintf("%s doesn't answer: %v", s.Name, now.err))
			continue
		}
		list, recorded := r.restore.Copies[s.store].Workloads[s.Name]
		then := byName(list)
		all, _ := now.running()
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if all[name].Kind == census.Job || slices.Contains(r.stranded[i], name) {
				continue
			}
			app := now.workloads[name]
			wanted := then[name].Serving()
			if key := [2]string{s.Name, name}; !recorded {
				r.seen[key] = max(r.seen[key], len(app.Tasks), len(r.before[i].onWorkers[name].Tasks))
				wanted = r.seen[key]
			}
			wanted = expected(app, wanted, r.before[i])
			if lost := unreplaced(then[name], r.before[i].workloads[name]); lost > 0 && r.before[i].err == nil {
				wanted = min(wanted, len(then[name].Tasks)-lost) // the plan has named them
			}
			stale := ended(app, then[name], r.before[i], now)
			app.Tasks = without(app.Tasks, stale)
			steady := r.steady(app, r.before[i], at)
			switch unknown := len(without(now.onWorkers[name].Tasks, app.Tasks)); {
			case app.Serving() < wanted:
				pending = append(pending,
					fmt.Sprintf("%s serves with %d of %s", name, app.Serving(), plan.CountTasks(wanted)))
			case unknown > 0:
				pending = append(pending,
					fmt.Sprintf("%s still has %s from after the backup", name, plan.CountTasks(unknown)))
			case steady < wanted:
				pending = append(pending, fmt.Sprintf("the new tasks of %s must keep serving for %v", name, probation))
			}
		}
	}
	return pending
}

// steady counts the serving tasks that have outlasted the restore or their probation.
func (r *Recovery) steady(app census.Workload, before view, at time.Time) (n int) {
	for _, t := range app.Tasks {
		if !t.Serves {
			continue
		}
		if r.since[t].IsZero() {
			r.since[t] = at
		}
		ranBefore := len(without([]census.Task{t}, before.onWorkers[app.Name].Tasks)) == 0
		if ranBefore || before.outlasts(app.Name, t) || at.Sub(r.since[t]) >= probation {
			n++
		}
	}
	return n
}

// outlasts reports whether the scheduler lists a task of an app, and that task doesn't end with the scheduler.
func (v view) outlasts(app string, t census.Task) bool {
	return slices.ContainsFunc(v.workloads[app].Tasks, func(other census.Task) bool {
		return other.ID == t.ID && other.Process == t.Process && !other.Interrupted
	})
}

// expected limits how many tasks of an app must serve. A restore doesn't repair an app that it leaves alone, and
// doesn't bring back lost nodes.
func expected(app census.Workload, served int, before view) int {
	if was, listed := before.workloads[app.Name]; listed && was.Version == app.Version {
		served = min(served, was.Serving())
	}
	if app.Kind == census.PerNode {
		return min(served, 1)
	}
	return min(served, app.Wanted)
}

// ended returns the tasks that a scheduler lists although they no longer run.
func ended(app, then census.Workload, before, now view) (stale []census.Task) {
	for _, t := range without(app.Tasks, now.onWorkers[app.Name].Tasks) {
		same := func(other census.Task) bool { return other.ID == t.ID && other.Process == t.Process }
		gone := before.err == nil && slices.ContainsFunc(then.Tasks, same) && !before.outlasts(app.Name, t)
		if gone || now.agents[t.Agent] {
			stale = append(stale, t)
		}
	}
	return stale
}
