package apps

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/sandbox"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// observed asks for the tasks of all apps. It differs from each, so that a plan never finds its answer.
func (p Platform) observed() steps.Ask {
	return p.ask(list + "?embed=apps.tasks&embed=apps.counts&embed=apps.deployments&embed=apps.lastTaskFailure")
}

// Observe implements app.App. The answer to all has the tasks of pods.
func (a App) Observe(o app.Observer) (seen app.Observation, _ error) {
	queries := []plan.Query{a.observed(), a.queue(), a.ask(infoPath)}
	if len(a.agents.API.Servers) > 0 {
		queries = append(queries, a.frameworks())
	}
	f, err := o.Ask(queries...)
	if err != nil {
		return seen, err
	}
	now, why, _ := a.read(f)
	answer, _ := a.observed().In(f)
	if why = cmp.Or(why, problem(answer.Err()), now.missing()); why != "" {
		return seen, errors.New(why)
	}
	if a.removed(f) {
		return app.Observation{Stale: true, Obstacle: app.Reason{Text: "Mesos has removed its Marathon",
			Advice: "Repair " + a.Platform.Name + ": clusterform status", Lacks: []string{a.Platform.Name}}}, nil
	}
	seen.Endpoints, seen.Rights = now.endpoints(), a.keptRights(now)
	registered := a.agentIDs(f)
	for _, t := range now.Tasks {
		switch {
		case t.State == "TASK_UNREACHABLE", t.State == "TASK_RUNNING" && registered.lacks(t):
			t.State, seen.Obstacle = "TASK_UNREACHABLE", lostWith(o.Host(t.Host))
			seen.Tasks = append(seen.Tasks, now.listed(t))
		case t.State == "TASK_RUNNING":
			seen.AddRunning(now.listed(t), now.ready(t))
		case t.mayRun():
			seen.Tasks = append(seen.Tasks, now.listed(t))
		}
	}
	ill := now.unhealthy() != "" || len(now.Deployments) > 0
	if !ill && len(seen.Hosts) > 1 {
		seen.Crowded, seen.Movable = a.crowded(f, now)
	}
	if ill || now.mayHaveFailed(o) {
		seen.Failures, seen.Incomplete = a.failures(o, now)
	}
	if !ill {
		return seen, nil
	}
	seen.Progress = now.progress(o)
	if t, is := providers.First(now.running(), func(t task) bool { return !now.ready(t) }); is {
		seen.Unready = app.Instance{ID: t.ID, Host: t.Host, Node: t.SlaveID}
	}
	queued := a.queued(f)
	if queued.Count == 0 && len(now.Deployments) == 0 && len(now.Tasks) < int(number(now.def["instances"], 0)) {
		seen.Obstacle = unqueued(o)
	}
	if queued.Count > 0 && !now.launched() { // Marathon keeps tasks in its queue until they run
		seen.Backoff = time.Duration(queued.Delay.TimeLeftSeconds) * time.Second
		if seen.Backoff > 0 {
			return seen, nil
		}
		if why := a.obstacle(o, f, now); why.Text != "" {
			seen.Obstacle = why
		} else if seen.Progress.Text == "" {
			seen.Progress = app.Reason{Text: "waiting: Marathon has had no offer for it", Lacks: a.agentService(),
				Advice: "If that lasts, test whether the agents are offered: clusterform verify"}
		}
	}
	return seen, nil
}

// frameworks is mesos.Handle.AskFrameworks, without the cost of describing the masters for each app.
func (a App) frameworks() steps.Ask { return operator.Masters{API: a.agents.API}.Get("GET_FRAMEWORKS") }

// removed reports whether the masters have ended all tasks of Marathon, which still lists them.
func (a App) removed(f plan.Facts) bool {
	if a.Mesos == nil {
		return false
	}
	ids := steps.Derive(f, "removed frameworks", func() (ids []string) {
		for _, gone := range a.Mesos.Removed(f) {
			ids = append(ids, gone.ID.Value)
		}
		return ids
	}, a.frameworks())
	flags := a.info(f)
	return flags != nil && slices.Contains(ids, flags.framework)
}

func (t task) since() time.Time { return timeOf(cmp.Or(t.StartedAt, t.StagedAt)) }

func lostWith(host string) app.Reason {
	return app.Reason{Text: "the agent " + host + " is unreachable", Lacks: []string{app.HostService(host)},
		Advice: "If the agents are down, bring them back. If they have new ids, wait: by default, the masters give " +
			"the old ones up after ten minutes"}
}

// unqueued explains missing tasks that Marathon doesn't replace. It forgets some of those that it loses with an agent.
func unqueued(o app.Observer) app.Reason {
	return app.Reason{Text: "Marathon hasn't queued the missing tasks yet, as after the loss of an agent",
		Lacks:  providers.Map(slices.Sorted(maps.Keys(o.Lost)), app.HostService),
		Advice: "Wait for its next count of all apps: by default, it makes one every 5 minutes (scale_apps_interval)"}
}

// mayHaveFailed spares the masters the list of all tasks. From Marathon 1.8 on, the id of a task ends with the number
// of starts of its instance.
func (s shown) mayHaveFailed(o app.Observer) bool {
	return o.IsRecent(timeOf(s.Failure.Timestamp)) || slices.ContainsFunc(s.Tasks, func(t task) bool {
		return o.IsRecent(t.since()) && !strings.HasSuffix(t.ID, "._app.1")
	})
}

// failures returns those that the masters remember, and the last one of Marathon. A new leader of the masters knows
// none, and no master lists a task that it has rejected.
func (a App) failures(o app.Observer, now shown) (out []app.Failure, incomplete bool) {
	ended, err := a.ended(o.Ask, now)
	last, listed := now.Failure, false
	for _, t := range ended {
		listed = listed || t.ID == last.TaskID
		if t.State == app.Failed && !t.Outdated {
			why := now.explain(t.Failure)
			if t.Container != "" {
				why.Text = "container " + t.Container + ": " + why.Text
			}
			out = append(out, app.Failure{Task: t.Instance, Started: t.Started, Ended: t.Changed, Reason: why})
		}
	}
	at := timeOf(last.Timestamp)
	ownFault := slices.Contains([]string{"TASK_FAILED", "TASK_ERROR", "TASK_KILLED"}, last.State)
	if listed || !ownFault || !o.IsRecent(at) || now.isOld(last.Version) {
		return out, err != nil
	}
	task := app.Instance{ID: last.TaskID, Host: last.Host, Node: last.SlaveID}
	return append(out, app.Failure{Task: task, Started: at, Ended: at, Reason: now.explain(last.Message)}), true
}

// explain adds the app's settings to the reason of a failure.
func (s shown) explain(message string) app.Reason {
	why := sandbox.Explain(cmp.Or(message, "no reason given"), taskPrefix(text(s.def["id"])))
	switch {
	case why.Attribute == "memory":
		why.Text += fmt.Sprintf(" at %gMB", needs(s.def, "mem"))
	case why.Attribute == "health" && len(s.HealthChecks) > 0:
		why.Text += ", " + s.check()
	}
	return why
}

// progress says what a launched task waits for, or else the deployment.
func (s shown) progress(o app.Observer) app.Reason {
	for _, t := range s.Tasks {
		task, age := "the task on "+o.Host(t.Host), app.Age(o.Now.Sub(t.since()))
		switch {
		case t.State == "TASK_STAGING", t.State == "TASK_STARTING":
			why := s.starting(fmt.Sprintf("%s has been starting for %s", task, age))
			why.Lacks = []string{app.HostService(o.Host(t.Host))}
			return why
		case t.State == "TASK_KILLING":
			return app.Reason{Text: task + " is being stopped", Lacks: []string{app.HostService(o.Host(t.Host))},
				Advice: "Make the app exit on SIGTERM, or lower", Attribute: "taskKillGracePeriodSeconds"}
		case t.State == "TASK_RUNNING" && !s.ready(t):
			failed, _ := providers.First(t.Health, func(r result) bool { return !r.Alive })
			return app.Reason{Text: fmt.Sprintf("%s started %s ago, and awaits a passed health check", task, age),
				Quote: failed.LastFailureCause, Logged: sandbox.FailedCheck,
				Advice: "If that lasts, repair the app, or change", Attribute: "health"}
		}
	}
	if len(s.Deployments) == 0 {
		return app.Reason{}
	}
	if checks := objects(s.def["readinessChecks"]); len(checks) > 0 && s.launched() {
		return app.Reason{Text: "it waits for its readiness check, GET " + text(checks[0]["path"]),
			Advice: "If that lasts, repair the app, or change", Attribute: "readinessChecks"}
	}
	if others, _ := s.def["dependencies"].([]any); len(others) > 0 && !s.launched() {
		return app.Reason{Text: fmt.Sprint("it waits for its dependencies ", others),
			Advice: "Repair these apps, or change", Attribute: "dependencies"}
	}
	return app.Reason{}
}

// starting names what an agent downloads before it runs a task.
func (s shown) starting(state string) app.Reason {
	const advice = "If that lasts, check the server, or correct"
	if files := objects(s.def["fetch"]); len(files) > 0 {
		return app.Reason{Text: state + ", and has files to fetch", Advice: advice, Attribute: "fetch"}
	}
	if images := definition.Images(s.def); len(images) > 0 {
		return app.Reason{Text: state + ", and needs the image " + images[0], Advice: advice, Attribute: "image"}
	}
	return app.Reason{Text: state}
}

// bystanders finds the undeclared apps for status. Its App has no name, and is the model for them.
type bystanders struct{ App App }

func (p Platform) reporters(in *providers.Instance) []*plan.Resource {
	if len(p.Hosts) == 0 || p.Version == nil || !minimum.ReadApps.Met(p.Version) {
		return nil
	}
	b := bystanders{App{Platform: p}}
	if p.Mesos != nil {
		b.App.agents = p.Mesos.Agents()
	}
	return []*plan.Resource{{Addr: in.Addr, Lane: p.Hosts[0], Via: p.Hosts[1:], Spec: b}}
}

// A status run looks for these methods at run time.
var _ interface {
	StatusQueries() []plan.Query
	Undeclared(plan.Facts) []app.App
	Room(plan.Facts, func(string) string) []plan.Report
} = bystanders{}

func (b bystanders) Queries() []plan.Query     { return b.App.Queries() }
func (bystanders) Claim() plan.Claim           { return plan.Claim{} }
func (bystanders) Diff(plan.Input) plan.Change { return plan.NoChange() }

func (b bystanders) StatusQueries() []plan.Query {
	return slices.Concat(app.Resource{App: b.App}.StatusQueries(), []plan.Query{b.App.deployments()},
		serving{b.App.Platform}.Queries())
}

func (b bystanders) Room(f plan.Facts, name func(string) string) []plan.Report {
	agents, _, unknown := b.App.registered(f)
	apps, _, why := serving{b.App.Platform}.Apps(f)
	if unknown != "" || why != "" || len(agents) < 2 || len(apps) == 0 {
		return nil
	}
	largest, lack := workload.WithoutLargest(agents, apps)
	host := name(largest.Hostname)
	state := fmt.Sprintf("the apps of %s would fit without the largest agent, %s", b.App.Platform.Name, host)
	if lack != nil {
		state = fmt.Sprintf("without the largest agent, %s, %s would lack room for %s", host, b.App.Platform.Name,
			diag.Listed(lack, 3))
	}
	return []plan.Report{{Kind: "room", Name: b.App.Platform.Name, Facts: []plan.ReportField{
		app.TextField("state", state), {Name: "largest_agent", Value: host},
		{Name: "lacking", Value: append([]string{}, lack...)}}}}
}

func (b bystanders) Undeclared(f plan.Facts) (out []app.App) {
	all := b.App.overview(f, b.App.all())
	for _, id := range slices.Concat(slices.Sorted(maps.Keys(all.apps)), slices.Sorted(maps.Keys(all.pods))) {
		if b.App.seen.app(b.App.Platform, id).def != nil {
			continue
		}
		a := b.App
		a.id, a.def = id, object{"id": id}
		if all.pods[id] != nil {
			a.def["containers"] = object{}
		}
		out = append(out, a)
	}
	return out
}
