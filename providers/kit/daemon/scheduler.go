package daemon

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// Scheduler lists the apps and jobs of a daemon whose state is in a store: its own, or the one that it Caches.
type Scheduler struct {
	// Name is the address of its block.
	Name string
	// Read reads the answers to Queries, from the host of the service.
	Queries []plan.Query
	Read    func(plan.Facts) ([]census.Workload, error)
	// Cluster is set for a framework of Mesos, and is that of its Workers. Framework is its name there.
	Cluster, Framework string
	// HasVolumes: it destroys the persistent volumes that it doesn't know.
	HasVolumes bool
	// Stored is set if proxies make routes from the labels of its apps. It reads those from a copy of ZooKeeper, in
	// which the scheduler has the Path.
	Stored func(zooKeeper io.Reader, path string) ([]census.Workload, error)
	Path   string
	// Declared is set with Stored. It returns the routes that the labels of an app's block ask for.
	Declared func(name string) census.Workload
	// Owner tells from the id of a task on a worker its workload, with the task as Read would list it.
	Owner func(task string) census.Workload
}

// Worker is a daemon that runs tasks, and tells of them when its cluster has lost all state.
type Worker struct {
	// Cluster is the address of its block, and Registry the name of the store that knows it.
	Cluster, Registry string
	// Tasks reads the answers to AskTasks, which every plan has. agent is its id, "" if it doesn't answer.
	AskTasks []plan.Query
	Tasks    func(plan.Facts) (agent string, tasks []Task)
	// Volumes reads those to AskVolumes. It lists the volumes that frameworks have made for their tasks.
	AskVolumes []plan.Query
	Volumes    func(plan.Facts) ([]Volume, error)
	// Restart is its role in a restart with the settings that it has.
	Restart Role
}

// Task is a task on a worker. Old workers only count their tasks, and leave all fields empty.
type Task struct{ ID, Framework, FrameworkID string }

// Volume is a persistent volume on a worker.
type Volume struct {
	ID string
	// FrameworkID is "" if it is unknown.
	FrameworkID string
	// Path is "" if it is unknown. Shelter is a directory on the same disk that the worker never cleans, or "".
	Path, Shelter string
	// SetAside is where the data is if Path is a link.
	SetAside string
}

// Peers says where a daemon has the addresses of the members of stores. A restore onto other hosts corrects these, and
// no other settings. The keys are paths of files that may exist. Each function returns the corrected content.
type Peers map[string]func(content string) string

// Runs reports whether a task on a worker is one of this scheduler's, by the name of its framework.
func (s *Scheduler) Runs(w *Worker, t Task) bool {
	return s.Cluster == w.Cluster && s.Framework == t.Framework
}

// StateIn returns the name of the store that has the state of the service's Scheduler.
func (s Service) StateIn() string {
	if s.Store != nil {
		return s.Store.Name
	}
	return s.Caches
}

// emptyStart finds the tasks that a cluster forgets if all members of a store start without data.
type emptyStart struct {
	store *Store
	// ranBefore says that this isn't the member's first start, so workers that can't be read may have tasks.
	ranBefore bool
}

func (e emptyStart) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	key := fmt.Sprint("empty start of ", e.store.Name, e.ranBefore)
	return q.Once(key, func() []plan.Effect { return e.find(q) })
}

func (e emptyStart) find(q *plan.Inquiry) []plan.Effect {
	members := map[string]Service{}
	var schedulers []*Scheduler
	for _, r := range q.Declared {
		s, _ := r.Spec.(Service)
		if s.Store != nil && s.Store.Name == e.store.Name {
			members[r.Lane] = s
		}
		if s.Scheduler != nil && s.StateIn() == e.store.Name {
			schedulers = append(schedulers, s.Scheduler)
		}
	}
	hosts := HostsWith(q, func(w *Worker, t Task) bool {
		return w.Registry == e.store.Name ||
			slices.ContainsFunc(schedulers, func(s *Scheduler) bool { return s.Runs(w, t) })
	})
	unread := e.unreadWorkers(q, schedulers)
	if len(hosts)+len(unread) == 0 || !allEmpty(q, members) {
		return nil
	}
	for lane, queries := range unread {
		q.AskBeyond(lane, queries...)
	}
	if len(hosts) == 0 && !e.ranBefore {
		return nil
	}
	why := e.store.Name + " would start without " + cmp.Or(e.store.Essential, "data")
	effect := Forgotten("the running tasks", why, hosts)
	if len(hosts) == 0 {
		effect.Detail = fmt.Sprintf("%s, and this plan can't see the tasks on %s", why,
			diag.Listed(slices.Sorted(maps.Keys(unread)), 5))
	}
	return []plan.Effect{effect}
}

// allEmpty reports whether all members of a store are known to have no data.
func allEmpty(q *plan.Inquiry, members map[string]Service) bool {
	for lane, s := range members {
		if q.Known[lane] != nil && s.Store.Read(q.Known[lane]).Rank > 0 {
			return false
		}
	}
	empty := true
	for lane, s := range members {
		if q.Known[lane] != nil {
			q.AskBeyond(lane, s.Queries()...) // of a member that is left out, the plan only asks whether it serves
			empty = s.Store.Empty(q, lane) && empty
		}
	}
	for lane, s := range members {
		if empty && q.Known[lane] == nil {
			q.AskBeyond(lane, slices.Concat(s.Queries(), s.Store.Queries)...)
			return false
		}
	}
	return empty
}

// unreadWorkers returns the queries for the tasks of the store's workers that lack an answer, by host.
func (e emptyStart) unreadWorkers(q *plan.Inquiry, schedulers []*Scheduler) map[string][]plan.Query {
	unread := map[string][]plan.Query{}
	for _, r := range q.Declared {
		s, _ := r.Spec.(Service)
		if s.Worker == nil {
			continue
		}
		uses := func(scheduler *Scheduler) bool { return scheduler.Cluster == s.Worker.Cluster }
		answered := func(query plan.Query) bool { return q.Known[r.Lane][query.Key()] != nil }
		concerned := s.Worker.Registry == e.store.Name || slices.ContainsFunc(schedulers, uses)
		if concerned && !slices.ContainsFunc(s.Worker.AskTasks, answered) {
			unread[r.Lane] = s.Worker.AskTasks
		}
	}
	return unread
}

// HostsWith returns the hosts whose workers run a task that matches, according to the facts that a plan has read.
func HostsWith(q *plan.Inquiry, matches func(*Worker, Task) bool) (hosts []string) {
	for _, r := range q.Declared {
		s, _ := r.Spec.(Service)
		if s.Worker == nil {
			continue
		}
		tasks := q.Once("tasks of "+r.Key(), func() []Task {
			_, tasks := s.Worker.Tasks(q.Known[r.Lane])
			return tasks
		})
		if slices.ContainsFunc(tasks, func(t Task) bool { return matches(s.Worker, t) }) {
			hosts = append(hosts, r.Lane)
		}
	}
	return hosts
}

var tasksForgotten = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A cluster or a scheduler has lost its state while its tasks still run, so it would start them a " +
		"second time."}

// Forgotten is the effect of going on without the state that knows some tasks.
func Forgotten(object, why string, hosts []string) plan.Effect {
	return tasksForgotten.On(object, fmt.Sprintf("%s, but tasks still run on %s", why, diag.Listed(hosts, 5)),
		"A cluster that has lost its state starts apps a second time, with empty volumes. "+
			"If you have a backup, run clusterform restore.")
}
