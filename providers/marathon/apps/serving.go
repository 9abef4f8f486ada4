package apps

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// serving describes all apps and pods of a Marathon to the rollout of its agents.
type serving struct{ Platform }

var _ workload.Platform = serving{}

func (s serving) apps() steps.Ask { return s.ask("/v2/apps?embed=apps.tasks") }
func (s serving) pods() steps.Ask { return s.ask("/v2/pods/::status") }

func (s serving) Queries() []plan.Query { return []plan.Query{s.ask(infoPath), s.apps(), s.pods()} }

// identity is what infoPath says of the framework.
type identity struct{ FrameworkID string }

func (s serving) Apps(f plan.Facts) (list []workload.App, id, why string) {
	info, noInfo := s.ask(infoPath).Decode[identity](f)
	defs, noApps := s.apps().DecodeCopy[struct{ Apps []object }](f)
	tasks, noTasks := s.apps().DecodeCopy[struct{ Apps []struct{ Tasks []task } }](f)
	pods, noPods := s.pods().DecodeCopy[[]podStatus](f)
	if a, _ := s.pods().In(f); a.Status == http.StatusNotFound { // there are no pods before 1.4
		noPods = nil
	}
	if err := cmp.Or(noInfo, noApps, noTasks, noPods); err != nil {
		return nil, "", problem(err)
	}
	for i, def := range defs.Apps {
		if strings.HasSuffix(text(def["id"]), testSuffix) { // a killed run has left it, and nobody misses it
			def["instances"], def["constraints"] = 0.0, nil
		}
		upgradeAnswer(def)
		var own []workload.Task
		var hosts []string
		checks := len(objects(def["healthChecks"]))
		for _, t := range tasks.Apps[i].Tasks {
			own, hosts = t.corrected(checks).addTo(own, checks), append(hosts, t.Host)
		}
		list = append(list, s.describe(def, own, hosts))
	}
	for _, p := range pods {
		def := fromPod(p.Spec)
		var own []workload.Task
		var hosts []string
		for _, i := range p.Instances {
			own, hosts = i.task().addTo(own, len(healthChecks(def))), append(hosts, i.Host)
		}
		list = append(list, s.describe(def, own, hosts))
	}
	return list, info.FrameworkID, ""
}

// addTo adds a corrected task to a list, unless it has ended. Old versions list only tasks that haven't, and without a
// state.
func (t task) addTo(list []workload.Task, checks int) []workload.Task {
	h := workload.Starting
	switch {
	case t.serves(checks):
		h = workload.Serving
	case t.State == "TASK_KILLING", t.State == "TASK_UNREACHABLE", slices.ContainsFunc(t.Health, result.fails):
		h = workload.Failing
	}
	if !slices.Contains(liveStates, t.State) {
		return list
	}
	return append(list, workload.Task{ID: t.ID, Agent: t.SlaveID, Health: h})
}

var liveStates = []string{"", "TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING", "TASK_UNREACHABLE"}

// describe returns an app whose budget is what its upgrade strategy lets a deployment stop.
func (s serving) describe(def object, tasks []workload.Task, hosts []string) workload.App {
	id, _ := def["id"].(string)
	n := int(number(def["instances"], 1))
	out := workload.App{
		Name: id, Wanted: n, Tasks: tasks, UsesAgentAPI: isPod(def),
		Runtime:  runtimeOf(def),
		Prefix:   taskPrefix(id),
		Portable: s.seen.app(s.Platform, id).portable,
		Room:     func(agents []agent) int { return shapeOf(def, workload.AnyRole).Room(agents, n).Tasks },
		Takes:    shapeOf(def, workload.AnyRole).Amounts,
		End:      App{Platform: s.Platform, id: id, def: def}.end,
	}
	out.Version, _ = def["version"].(string)
	if hosts := pinnedHosts(def); len(hosts) > 0 {
		out.Held = fmt.Sprintf(" It stays on %s with its data in %s. %s", diag.Listed(hosts, 5),
			strings.Join(localData(def), ", "), sharedRemedy)
	}
	out.Tested = s.seen.app(s.Platform, id).tested && canBeCopied(def)
	for _, x := range objects(def["fetch"]) {
		if uri := text(x["uri"]); strings.HasPrefix(uri, "file://") || strings.HasPrefix(uri, "/") {
			out.Files = append(out.Files, uri)
		}
	}
	if def["upgradeStrategy"] != nil {
		out.Budget = n - keeps(def, n)
	}
	// A restart starts the new task first if the upgrade strategy keeps the old one (TaskReplaceActor.scala).
	hasData := slices.ContainsFunc(volumes(def), func(v object) bool { return v["mode"] != "RO" && v["secret"] == nil })
	if keeps(def, 1) == 1 && !isPod(def) && !hasData && !hasPersistent(def) && !hasExternal(def) {
		a := App{Platform: s.Platform, id: id, def: def}
		restart := a.request(http.MethodPost, a.path()+"/restart", nil)
		out.Succeed = &restart
	}
	if hasPersistent(def) { // each task stays with its volume
		out.Room = func(agents []workload.Agent) (n int) {
			for _, host := range hosts {
				at := slices.IndexFunc(agents, func(g workload.Agent) bool { return g.Hostname == host })
				if at >= 0 && shapeOf(def, workload.AnyRole).Room(agents[at:at+1], 1).Tasks > 0 {
					n++
				}
			}
			return n
		}
	}
	return out
}

// rejectsPod refuses a pod on a cluster whose agents would reject its executor.
func (p Platform) rejectsPod(s *app.Spec) diag.List {
	if len(s.Containers) == 0 || p.Mesos == nil || !p.Mesos.RejectsPods() {
		return nil
	}
	return diag.Errorf(s.Containers[0].Range, "Pod can't start", "An app with containers runs as a pod, and the agents "+
		"of %s would reject its executor. %s", p.Mesos.Name, workload.ExecutorAdvice)
}
