package backup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// scheduler is a daemon.Scheduler with the services of all its instances.
type scheduler struct {
	*daemon.Scheduler
	store    string
	services []*plan.Resource
}

func schedulersOf(d *plan.Desired) (list []scheduler) {
	for _, res := range d.Resources {
		s, ok := res.Spec.(daemon.Service)
		if !ok || s.Scheduler == nil || s.StateIn() == "" {
			continue
		}
		at := slices.IndexFunc(list, func(other scheduler) bool { return other.Name == s.Scheduler.Name })
		if at < 0 {
			at = len(list)
			list = append(list, scheduler{Scheduler: s.Scheduler, store: s.StateIn()})
		}
		list[at].services = append(list[at].services, res)
	}
	return list
}

// schedulers returns those whose state the restore replaces.
func (r Restore) schedulers(d *plan.Desired) []scheduler {
	return slices.DeleteFunc(schedulersOf(d), func(s scheduler) bool { return r.Copies[s.store] == nil })
}

func queriesOf(schedulers []scheduler) map[string][]plan.Query {
	asked := map[string][]plan.Query{}
	for _, s := range schedulers {
		for _, res := range s.services {
			asked[res.Lane] = append(asked[res.Lane], s.Queries...)
		}
	}
	return asked
}

// list returns the answer of the first instance that has one.
func (s scheduler) list(facts map[string]plan.Facts) (list []census.Workload, err error) {
	err = errors.New("its hosts can't be read")
	for _, res := range s.services {
		if f := facts[res.Lane]; f != nil && err != nil {
			list, err = s.Read(f)
		}
	}
	return list, err
}

// CensusQueries returns what Census needs, by host.
func CensusQueries(d *plan.Desired, store string) map[string][]plan.Query {
	return queriesOf(schedulersIn(d, store))
}

func schedulersIn(d *plan.Desired, store string) []scheduler {
	return slices.DeleteFunc(schedulersOf(d), func(s scheduler) bool { return s.store != store })
}

// Census returns the workloads that a backup records with a store.
func Census(d *plan.Desired, store string, facts map[string]plan.Facts) (map[string][]census.Workload, diag.List) {
	var ds diag.List
	all := map[string][]census.Workload{}
	for _, s := range schedulersIn(d, store) {
		if list, err := s.list(facts); err == nil {
			all[s.Name] = list
		} else {
			ds = append(ds, diag.Warnf(diag.Range{}, "Apps and jobs aren't listed", "%s doesn't answer: %v. The backup "+
				"has its data, but a restore can't name everything that it changes.", s.Name, err)...)
		}
	}
	return all, ds
}

// WorkloadQueries asks the restored schedulers and their workers what runs.
func (r Restore) WorkloadQueries(d *plan.Desired) map[string][]plan.Query {
	asked := queriesOf(r.schedulers(d))
	for _, w := range r.workers(d) {
		asked[w.host] = append(asked[w.host], w.AskTasks...)
	}
	return asked
}

type workloads map[string]census.Workload

func byName(list []census.Workload) workloads {
	out := workloads{}
	for _, w := range list {
		out[w.Name] = w
	}
	return out
}

// view is what runs at one time, according to a scheduler and according to its workers.
type view struct {
	workloads workloads
	err       error // why the scheduler doesn't tell
	onWorkers workloads
	declared  func(name string) census.Workload // see daemon.Scheduler
	// agents has the ids of the workers that answer.
	agents map[string]bool
	// oldRegistry: the restore also brings back the list of workers that the backup has.
	oldRegistry bool
	// forgotten has the workloads with a task that doesn't occur in the copy, and foreign those with a task whose
	// framework doesn't.
	forgotten, foreign map[string]bool
}

func (r Restore) view(s scheduler, workers []worker, facts map[string]plan.Facts) view {
	list, err := s.list(facts)
	v := view{workloads: byName(list), err: err, onWorkers: workloads{}, agents: map[string]bool{},
		forgotten: map[string]bool{}, foreign: map[string]bool{}, declared: s.Declared}
	ids := r.Copies[s.store].Report.IDs
	for _, w := range workers {
		agent, tasks := w.Tasks(facts[w.host])
		if agent != "" && w.Cluster == s.Cluster {
			v.agents[agent], v.oldRegistry = true, r.Copies[w.Registry] != nil
		}
		for _, t := range tasks {
			if !s.Runs(w.Worker, t) {
				continue
			}
			owner := s.Owner(t.ID)
			if ids.Lacks(t.FrameworkID) {
				v.foreign[owner.Name] = true
				continue
			}
			others := v.onWorkers[owner.Name].Tasks
			owner.Tasks = append(others, without(owner.Tasks, others)...)
			v.onWorkers[owner.Name] = owner
			v.forgotten[owner.Name] = v.forgotten[owner.Name] || ids.Lacks(t.ID)
		}
	}
	return v
}

// running returns the workloads of the scheduler with the further tasks that its workers have, and whether anybody
// tells.
func (v view) running() (all workloads, known bool) {
	all = maps.Clone(v.workloads)
	for name, w := range v.onWorkers {
		if listed, ok := all[name]; ok {
			listed.Tasks = slices.Concat(listed.Tasks, without(w.Tasks, listed.Tasks))
			w = listed
		}
		all[name] = w
	}
	return all, v.err == nil || len(v.agents) > 0
}

// awaitsAgent reports whether an app of the backup has a task on an agent whose id no longer exists. Its scheduler
// replaces the task only when the masters give that agent up.
func (v view) awaitsAgent(then, now census.Workload) bool {
	lost := func(t census.Task) bool { return t.Agent != "" && !v.knowsAgent(t.Agent) }
	return v.oldRegistry && then.Kind != census.Job && slices.ContainsFunc(without(then.Tasks, now.Tasks), lost)
}

// knowsAgent also finds agents that aren't declared, if they have tasks.
func (v view) knowsAgent(id string) bool {
	known := v.agents[id]
	for _, w := range v.workloads {
		known = known || slices.ContainsFunc(w.Tasks, func(t census.Task) bool { return t.Agent == id })
	}
	return known
}

func without(tasks, others []census.Task) []census.Task {
	incarnations := map[string]string{}
	for _, t := range others {
		incarnations[t.ID] = t.Incarnation
	}
	return slices.DeleteFunc(slices.Clone(tasks), func(t census.Task) bool {
		other, found := incarnations[t.ID]
		return found && (other == t.Incarnation || other == "" || t.Incarnation == "")
	})
}

var (
	workloadEnds = plan.Rule{Kind: plan.Stops,
		When: "An app or a job is newer than the backup, or has 0 instances there.",
		Unchecked: "newer apps and jobs while a swarm or Kubernetes is down, and those without tasks while Marathon " +
			"or Metronome is down"}
	workloadComesBack = plan.Rule{Kind: plan.Starts,
		When:      "An app or a job of the backup was removed or scaled to 0 since.",
		Unchecked: "a backup that lists no apps"}
	workloadGoesBack = plan.Rule{Kind: plan.Restarts,
		When:      "An app or a job has another definition or other tasks in the backup.",
		Unchecked: "what an earlier image, variable, secret or config means to the program"}
	claimIsForgotten = plan.Rule{Kind: plan.LeavesBehind,
		When: "A claim of Kubernetes is newer than the backup."}
	frameworkIsForgotten = plan.Rule{Kind: plan.LeavesBehind,
		When: "Tasks on Mesos belong to a framework that is newer than the backup."}
)

// effects names the workloads that the restore ends, brings back or restarts. The notes say what is unknown.
func (r Restore) effects(s scheduler, v view) (effects []plan.Effect, notes []string) {
	list, recorded := r.Copies[s.store].Workloads[s.Name]
	then := byName(list)
	now, known := v.running()
	if !recorded {
		notes = append(notes, "the backup doesn't list the apps and jobs of "+s.Name+
			": it is unknown which come back, and which go back to an earlier definition")
	}
	if v.err != nil {
		notes = append(notes, s.Name+" doesn't answer: the restore also ends newer apps and jobs that it can't name")
	}
	all := maps.Clone(now)
	maps.Copy(all, then)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		e := workloadGoesBack.On(name, "", "")
		switch {
		case recorded && known && unreplaced(then[name], now[name]) > 0:
			e = staysDown(then[name], now[name])
		case recorded && known:
			rule, detail := difference(then[name], now[name], v.err == nil)
			if detail != "" && v.awaitsAgent(then[name], now[name]) {
				detail += "; that takes about ten minutes (agent_reregister_timeout), because the restored masters " +
					"first wait for an agent that was replaced or lost since the backup"
			}
			e = rule.On(name, detail, "")
		case all[name].Kind == census.Claim:
		case v.forgotten[name]:
			e.Detail = "it has tasks that are newer than the backup; it ends if it is newer itself"
		case recorded:
			e.Detail = "only if it has changed since the backup, which is unknown"
		case len(v.agents) == 0:
			e.Detail = "only if it has changed since the backup, which is unknown; it ends if it is newer"
		}
		if e.Detail != "" {
			effects = append(effects, e)
		}
		if recorded && (then[name].Published != nil || now[name].Published != nil) {
			effects = append(effects, republished(then[name], now[name], v)...)
		} else {
			effects = append(effects, widened(then[name], now[name], v)...)
		}
	}
	goesBack := func(w census.Workload) bool { return w.Kind != census.Job && w.Version != now[w.Name].Version }
	if v.err == nil && slices.ContainsFunc(list, goesBack) {
		notes = append(notes, "proxies keep their present routes: an app that goes back is served without the logins "+
			"and networks that its route blocks have lost since the backup. Apply those first")
	}
	if stored, read := r.Copies[s.store].labelled[s.Name]; read {
		effects = append(effects, stored.effects(s, v)...)
	}
	for _, name := range slices.Sorted(maps.Keys(v.foreign)) {
		effects = append(effects, frameworkIsForgotten.On(name,
			"tasks of it belong to a framework that the backup doesn't know, and run until you tear that down", ""))
	}
	return effects, notes
}

// returning lists the apps that run in the backup, and have no known task now.
func (r Restore) returning(s scheduler, v view) (names []string) {
	now, _ := v.running()
	for _, then := range r.Copies[s.store].Workloads[s.Name] {
		if then.Wanted > 0 && len(now[then.Name].Tasks) == 0 {
			names = append(names, then.Name)
		}
	}
	return names
}

func suspended(w census.Workload) bool {
	return w.Kind == census.App && w.Wanted == 0 && len(w.Tasks) == 0
}

// difference compares a workload of the backup with the present one. Either may be the zero value. Without listed, only
// its tasks are known. The detail is "" if the restore leaves it alone.
func difference(then, now census.Workload, listed bool) (_ plan.Rule, detail string) {
	switch {
	case now.Kind == census.Claim && now.Version != then.Version:
		return claimIsForgotten, "the backup doesn't have this claim; the data of its volume stays without it"
	case then.Name == "":
		return workloadEnds, "the backup doesn't have it; ends " + plan.CountTasks(len(now.Tasks))
	case now.Name == "" && listed && then.NeverRestarts && then.Wanted > len(then.Tasks):
		return workloadComesBack, "it comes back with tasks that had ended, and Swarm may run these again"
	case now.Name == "" && (listed || len(then.Tasks) > 0 && then.Kind != census.Job):
		return workloadComesBack, "it comes back as the backup has it"
	case suspended(then) && len(now.Tasks) > 0:
		return workloadEnds, "it has 0 instances in the backup, so its ports close; ends " +
			plan.CountTasks(len(now.Tasks))
	case listed && suspended(now) && then.Wanted > 0:
		return workloadComesBack, "it has 0 instances now, and comes back as the backup has it"
	}
	var parts []string
	if now.Version != "" && then.Version != "" && now.Version != then.Version {
		parts = append(parts, "goes back to the definition in the backup"+changedSettings(then, now))
	}
	missing := missingTasks(then, now)
	staying := len(then.Tasks) - missing
	if ending := len(now.Tasks) - staying; ending > 0 {
		parts = append(parts, "ends "+plan.CountTasks(ending))
	}
	if missing > 0 && then.Kind != census.Job {
		parts = append(parts, "starts "+plan.CountTasks(missing))
		if staying == 0 {
			parts = append(parts, "is down until then")
		}
	}
	return workloadGoesBack, strings.Join(parts, ", ")
}

// changedSettings names the parts of a definition that differ in a backup, if that tells them.
func changedSettings(then, now census.Workload) string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(then.Settings)), maps.Keys(now.Settings))
	changed := providers.Filter(providers.SortedSet(all), func(name string) bool {
		return then.Settings[name] != now.Settings[name]
	})
	if then.Settings == nil || now.Settings == nil || len(changed) == 0 {
		return ""
	}
	return " (" + diag.Listed(changed, 12) + ")"
}

// missingTasks counts the tasks in the backup that no longer run after the restore.
func missingTasks(then, now census.Workload) int {
	lasting := slices.DeleteFunc(slices.Clone(now.Tasks), func(t census.Task) bool { return t.Interrupted })
	return len(without(then.Tasks, lasting))
}

const labelsRemedy = "If labels have restricted a route since the backup, block it until you have set them again."

var (
	routeComesBack = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
		When: "An app's labels in the backup ask marathon-lb or Traefik for a route, and the present ones don't, or " +
			"Marathon doesn't answer or no longer has the app.",
		Unless: "None if Marathon doesn't list the app, and its block has these labels. " +
			"None on Swarm if the service itself comes back, or if its swarm doesn't answer.",
		Unchecked: "labels for other proxies, and the Ingresses of Kubernetes"}
	routeLosesLimits = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "An app's labels in the backup have further host names or rules, lack a present protection, or have " +
			"another value for a login, a port or another label that may restrict access.",
		Unchecked: "a login or networks that a `route` block has lost since the backup"}
)

// widened names the routes of an app whose labels in the backup admit clients that the present ones don't. An app
// that the scheduler doesn't list has those of its block.
func widened(then, now census.Workload, v view) (effects []plan.Effect) {
	opening := "its labels in the backup ask proxies for a route"
	if v.err != nil {
		opening += ", and the present ones are unknown"
	}
	_, listed := v.workloads[then.Name]
	if !listed && v.declared != nil {
		now = v.declared(then.Name)
	}
	compare := func(object string, then, now census.Port) {
		switch lost := lostLimits(then, now); {
		case !then.Routed:
		case !now.Routed:
			effects = append(effects, routeComesBack.On(object, opening, labelsRemedy))
		case len(lost) > 0:
			detail := "its labels in the backup lack the present " + strings.Join(lost, ", ")
			effects = append(effects, routeLosesLimits.On(object, detail, labelsRemedy))
		}
	}
	for i, port := range then.Ports {
		var present census.Port
		if i < len(now.Ports) {
			present = now.Ports[i]
		}
		compare(fmt.Sprintf("the port with the index %d of %s", i, then.Name), port, present)
	}
	if listed || len(then.Traefik.Limits[census.Routers]) > 0 {
		compare("the Traefik routes of "+then.Name, then.Traefik, now.Traefik)
	}
	return effects
}

func lostLimits(then, now census.Port) (lost []string) {
	for _, name := range slices.Sorted(maps.Keys(now.Limits)) {
		admitted, limited := then.Limits[name]
		excluded := func(x string) bool { return !slices.Contains(now.Limits[name], x) }
		if !limited || slices.ContainsFunc(admitted, excluded) {
			lost = append(lost, name)
		}
	}
	return lost
}
