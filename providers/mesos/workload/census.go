package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// census is what runs on a cluster at one moment.
type census struct {
	apps   []App // by name; without those that are exempt
	exempt []App
	index  map[appKey]int
	names  map[string]bool // of all apps and frameworks
	agents []Agent
	// alive and ended are the tasks that the masters list.
	alive, ended []mesosTask
	// noAgents and noTasks say why the masters' lists are missing.
	noAgents, noTasks string
	// platforms has the framework ids of those that answered, silent the reason of the others; both
	// by the address of the block.
	platforms, silent map[string]string
	peaks             map[appKey]int            // see Cluster.peaks
	users             map[string]string         // of the frameworks, by id
	demands           []demand                  // see Cluster.Needs
	loads             map[string][]rollout.Load // by agent
}

type appKey struct{ framework, name string }

type mesosTask struct {
	ID        message.ID `json:"task_id"`
	Framework message.ID `json:"framework_id"`
	Agent     message.ID `json:"agent_id"`
	State     string
	User      string                 // "" for that of the framework
	Check     *struct{ Type string } `json:"health_check"`
	Container message.Container
	Resources []message.Resource
	Statuses  []message.TaskStatus
}

// health reads the task's own statuses, so it can't be the result of an earlier task.
func (t mesosTask) health() Health {
	switch t.State {
	case "TASK_STAGING", "TASK_STARTING":
		return Starting
	case "TASK_RUNNING":
	default:
		return Failing
	}
	for _, s := range slices.Backward(t.Statuses) {
		switch {
		case s.Healthy == nil:
		case *s.Healthy:
			return Serving
		default:
			return Failing
		}
	}
	if t.Check != nil {
		return Starting
	}
	return Serving
}

// facts returns those of the lane through which a plan asked, nil if it didn't ask.
func (c *Cluster) facts(lanes map[string]plan.Facts) plan.Facts {
	key := c.tasks().Key()
	for _, lane := range c.Lanes {
		if lanes[lane][key] != nil {
			return lanes[lane]
		}
	}
	return nil
}

// planned returns the census that a plan, or the beginning of a step, has read.
func (c *Cluster) planned(lanes map[string]plan.Facts) *census {
	f := c.facts(lanes)
	return steps.Derive(f, c, func() *census { return c.read(f, &census{}) }, c.polled()...)
}

// read parses the answers. before is an earlier census: only it tells how many tasks a framework
// without a Platform wants.
func (c *Cluster) read(f plan.Facts, before *census) *census {
	now := &census{index: map[appKey]int{}, names: map[string]bool{},
		users: map[string]string{}, platforms: map[string]string{}, silent: map[string]string{}}
	frameworks := now.readMasters(c, f)
	described := map[string]bool{} // by id or name of the framework
	for _, x := range c.Frameworks {
		now.names[x.Name] = true
		if _, exempt := c.Budgets.TaskBudget(x.Name, 0); exempt || x.Platform == nil {
			described[x.Name] = true
			continue
		}
		apps, id, why := x.Platform.Apps(f)
		if why != "" {
			now.silent[x.Addr] = why
			continue
		}
		now.platforms[x.Addr], described[cmp.Or(id, x.Name)] = id, true
		for _, a := range apps {
			if a.framework = id; c.Access.NoDeactivation {
				a.Succeed = nil // it could start on the same agent
			}
			now.add(c, a)
		}
	}
	tasks := map[string][]Task{}
	for _, t := range now.alive {
		tasks[t.Framework.Value] = append(tasks[t.Framework.Value], Task{t.ID.Value, t.Agent.Value, t.health()})
	}
	for _, x := range frameworks {
		id := x.ID.Value
		now.names[x.Name], now.users[id] = true, x.User
		// Nobody replaces the tasks of a framework that was already disconnected.
		was := before.peak(appKey{id, x.Name})
		if described[id] || described[x.Name] || !x.Connected && was == 0 {
			continue
		}
		n := max(len(tasks[id]), was-now.finished(id, before))
		a := rollout.App{Name: x.Name, Wanted: n, Budget: int(c.Share * float64(n))}
		now.add(c, App{App: a, Tasks: tasks[id], framework: id})
	}
	now.count()
	return now
}

// readMasters reads the lists of the masters, and returns the frameworks.
func (n *census) readMasters(c *Cluster, f plan.Facts) []message.Registered {
	var agents struct {
		Slaves    []Agent
		Recovered []Agent `json:"recovered_slaves"`
	}
	n.noAgents, _ = operator.Read(f, c.agents(), &agents)
	n.agents = slices.Concat(agents.Slaves, agents.Recovered)

	var frameworks message.Frameworks
	var tasks struct {
		Get struct {
			Tasks     []mesosTask
			Completed []mesosTask `json:"completed_tasks"`
		} `json:"get_tasks"`
	}
	noFrameworks, _ := operator.Read(f, c.frameworks(), &frameworks)
	noTasks, _ := operator.Read(f, c.tasks(), &tasks)
	if n.noTasks = cmp.Or(noTasks, noFrameworks); n.noTasks != "" || frameworks.Get == nil {
		return nil
	}
	n.ended = slices.Clip(tasks.Get.Completed)
	for _, t := range tasks.Get.Tasks {
		// A task stays in this list until its framework has acknowledged its end.
		if slices.Contains([]string{"TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"}, t.State) {
			n.alive = append(n.alive, t)
		} else {
			n.ended = append(n.ended, t)
		}
	}
	return frameworks.Get.Frameworks
}

// add adds an app with the budget that the configuration sets for it.
func (n *census) add(c *Cluster, a App) {
	n.names[a.Name] = true
	set, exempt := c.Budgets.TaskBudget(a.Name, a.Wanted)
	c.mu.Lock()
	exempt = exempt || c.givenUp[a.Name]
	c.mu.Unlock()
	if a.Budget = max(1, cmp.Or(set, a.Budget)); !exempt {
		n.apps = append(n.apps, a)
	} else {
		a.Serving = len(a.with(Serving))
		n.exempt = append(n.exempt, a)
	}
}

// count orders apps and tasks, and counts the serving tasks. A task on an agent that is draining or
// gone doesn't serve, even if its framework doesn't know that yet.
func (n *census) count() {
	stays := map[string]bool{}
	for _, g := range n.agents {
		stays[g.ID] = g.Drain.State == ""
	}
	inDocker := map[string]bool{}
	for _, t := range n.alive {
		inDocker[t.ID.Value] = t.Container.InDocker()
	}
	slices.SortStableFunc(n.apps, func(a, b App) int { return strings.Compare(a.Name, b.Name) })
	for i := range n.apps {
		a := &n.apps[i]
		n.index[a.key()] = i
		slices.SortFunc(a.Tasks, func(a, b Task) int { return strings.Compare(a.ID, b.ID) })
		for j, t := range a.Tasks {
			a.inDocker = a.inDocker || inDocker[t.ID]
			if n.noAgents == "" && !stays[t.Agent] {
				a.Tasks[j].Health = Failing
			}
		}
		a.Serving = len(a.with(Serving))
	}
}

// Loads returns the tasks that each app has on an agent. They keep running while its host changes, so a batch may have
// a tenth of those of a large app, whatever its budget.
func (c *Cluster) Loads(lanes map[string]plan.Facts, agent string) []rollout.Load {
	n := c.planned(lanes)
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.loads != nil {
		return n.loads[agent]
	}
	n.loads = map[string][]rollout.Load{}
	for _, a := range n.apps {
		tasks := map[string]int{}
		for _, t := range a.Tasks {
			tasks[t.Agent]++
		}
		room := min(max(a.Budget, a.Wanted/10), len(a.Tasks)-1)
		for id, count := range tasks {
			n.loads[id] = append(n.loads[id], rollout.Load{Of: a.framework + " " + a.Name, Takes: count, Room: room})
		}
	}
	return n.loads[agent]
}

func (n *census) app(k appKey) (App, bool) {
	i, ok := n.index[k]
	if !ok {
		return App{}, false
	}
	return n.apps[i], true
}

func (n *census) agent(id string) Agent {
	g, _ := providers.First(n.agents, func(g Agent) bool { return g.ID == id })
	return g
}

// endedSince returns the tasks that match, and hadn't ended in an earlier census.
func (n *census) endedSince(before *census, match func(mesosTask) bool) []mesosTask {
	old := map[[2]message.ID]bool{}
	for _, t := range before.ended {
		if match(t) {
			old[[2]message.ID{t.Framework, t.ID}] = true
		}
	}
	return providers.Filter(n.ended, func(t mesosTask) bool {
		return match(t) && !old[[2]message.ID{t.Framework, t.ID}]
	})
}

// finished counts the tasks of a framework that have completed their work. They need no successor.
func (n *census) finished(framework string, before *census) int {
	return len(n.endedSince(before, func(t mesosTask) bool {
		return t.Framework.Value == framework && t.State == "TASK_FINISHED"
	}))
}

// served returns how many tasks of an app served in an earlier census and are still wanted.
func (n *census) served(a App, before *census) int {
	was := before.peak(a.key())
	if a.Prefix == "" {
		was -= n.finished(a.framework, before)
	}
	return min(was, a.Wanted)
}

func (n *census) peak(k appKey) int {
	a, _ := n.app(k)
	return max(a.Serving, n.peaks[k])
}

// blind says why the census lacks something that an earlier one had. A platform is needed only if
// some of these tasks are its own.
func (n *census) blind(before *census, tasks []mesosTask) string {
	switch {
	case before.index == nil || before.noAgents != "":
	case n.noAgents != "":
		return "the masters don't list their agents: " + n.noAgents
	case n.noTasks != "" && before.noTasks == "":
		return "the masters don't list their tasks: " + n.noTasks
	}
	for addr, id := range before.platforms {
		own := func(t mesosTask) bool { return t.Framework.Value == id }
		if why := n.silent[addr]; why != "" && (n.noTasks != "" || slices.ContainsFunc(tasks, own)) {
			return addr + " doesn't list its apps: " + why
		}
	}
	return ""
}

func (a App) key() appKey { return appKey{a.framework, a.Name} }

// owns reports whether a task that the masters list belongs to the app.
func (a App) owns(t mesosTask) bool {
	return t.Framework.Value == a.framework && strings.HasPrefix(t.ID.Value, a.Prefix)
}

func (a App) with(h Health) []Task {
	return slices.DeleteFunc(slices.Clone(a.Tasks), func(t Task) bool { return t.Health != h })
}

// on returns the tasks on an agent that serve or may serve: after a failover, a framework has no
// health results for a while.
func (a App) on(agent string) []Task {
	return providers.Filter(a.Tasks, func(t Task) bool { return t.Agent == agent && t.Health != Failing })
}

// state describes the tasks of the app to somebody who waits for them.
func (a App) state() string {
	var text strings.Builder
	text.WriteString(fmt.Sprintf("%s: %d of %d serve", a.Name, a.Serving, a.Wanted))
	for _, part := range []struct {
		n    int
		what string
	}{
		{len(a.with(Starting)), "starting"},
		{len(a.with(Failing)), "unhealthy or ending"},
		{a.Wanted - len(a.Tasks), "without an agent"},
	} {
		if part.n > 0 {
			text.WriteString(fmt.Sprintf(", %d %s", part.n, part.what))
		}
	}
	return text.String()
}
