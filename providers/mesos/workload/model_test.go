package workload

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// model is a cluster in memory that advances by seconds. Its framework "m" describes its apps; the
// app "other" is a framework that doesn't.
type model struct {
	*Cluster
	now    int
	agents []*Agent
	apps   []*modelApp
	ended  []map[string]any
	serial int
	// broken is the agent on which new tasks fail.
	broken string
	// silent makes the platform fail to answer.
	silent bool
}

type modelApp struct {
	name           string
	wanted, budget int
	perAgent       int // tasks that fit on one agent
	start          int // seconds until a task serves
	tasks          []*modelTask
	least          int // tasks that served at the worst moment
	// overlaps lets a restart start the successor first; old is the task that it replaces.
	overlaps  bool
	old       *modelTask
	started   int // tasks since the beginning
	container map[string]any
}

type modelTask struct {
	id, agent    string
	serves, ends int // times; 0 for a task that nobody has killed
}

// grace is how long a task runs after it was killed, while everybody still lists it as healthy.
const grace = 2

type budgets map[string]int

func (b budgets) TaskBudget(name string, _ int) (int, bool) { return max(0, b[name]), b[name] < 0 }

func newModel(agents int) *model {
	m := &model{Cluster: &Cluster{Lanes: []string{"m1"}, Budgets: budgets{}, Masters: operator.Masters{}}}
	m.Frameworks = []Framework{{Addr: "marathon.main", Name: "m", Platform: m}}
	for i := range agents {
		name := fmt.Sprint("a", i+1)
		m.agents = append(m.agents, &Agent{ID: name, Hostname: name})
	}
	return m
}

// run adds an app with serving tasks on these agents.
func (m *model) run(a modelApp, agents ...string) *modelApp {
	for _, g := range agents {
		m.place(&a, g, m.now)
	}
	a.least = len(agents)
	m.apps = append(m.apps, &a)
	return &a
}

func (m *model) place(a *modelApp, agent string, serves int) {
	m.serial++
	a.tasks = append(a.tasks, &modelTask{id: fmt.Sprintf("%s.%04d", a.name, m.serial), agent: agent, serves: serves})
}

func (m *model) serving(a *modelApp) (n int) {
	for _, t := range a.tasks {
		if t.serves <= m.now && t.ends == 0 {
			n++
		}
	}
	return n
}

// tick ends killed tasks, and puts missing ones on the first agent with room.
func (m *model) tick() {
	m.now++
	for _, a := range m.apps {
		a.least = min(a.least, m.serving(a))
		for _, g := range m.agents {
			for len(a.tasks) < a.goal() && !g.Deactivated && len(a.on(g.ID)) < a.perAgent {
				m.place(a, g.ID, m.now+a.start)
				if a.started++; g.ID == m.broken {
					m.ended = append(m.ended, m.listed(a, a.tasks[len(a.tasks)-1], "TASK_FAILED"))
					a.tasks = a.tasks[:len(a.tasks)-1]
					break
				}
			}
		}
		if a.old != nil && m.serving(a) > a.wanted {
			a.old.ends, a.old = m.now+grace, nil
		}
		a.tasks = slices.DeleteFunc(a.tasks, func(t *modelTask) bool {
			if t.ends > 0 && t.ends <= m.now {
				m.ended = append(m.ended, m.listed(a, t, "TASK_KILLED"))
				return true
			}
			return false
		})
	}
}

func (a *modelApp) goal() int {
	if a.old != nil {
		return a.wanted + 1
	}
	return a.wanted
}

func (a *modelApp) on(agent string) []*modelTask {
	return slices.DeleteFunc(slices.Clone(a.tasks), func(t *modelTask) bool { return t.agent != agent })
}

func (a *modelApp) framework() string {
	if a.name == "other" {
		return "other"
	}
	return "m"
}

func value(id string) map[string]any { return map[string]any{"value": id} }

func (m *model) listed(a *modelApp, t *modelTask, state string) map[string]any {
	statuses := []any{map[string]any{}}
	if t.serves <= m.now {
		statuses = append(statuses, map[string]any{"healthy": true})
	}
	if state == "TASK_FAILED" {
		statuses = append(statuses, map[string]any{"message": "Executor terminated"})
	}
	return map[string]any{"task_id": value(t.id), "framework_id": value(a.framework()), "agent_id": value(t.agent),
		"state": state, "health_check": map[string]any{}, "statuses": statuses, "container": a.container}
}

func (m *model) answers() plan.Facts {
	var tasks, frameworks []any
	var apps []App
	for _, a := range m.apps {
		x := App{Name: a.name, Wanted: a.wanted, Budget: a.budget, Prefix: a.name + ".",
			Room: func(agents []Agent) int { return min(a.wanted, len(agents)*a.perAgent) },
			End:  func(task string) steps.Ask { return steps.Ask{Path: task} }}
		if x.Runtime = Docker; a.overlaps {
			x.Succeed = &steps.Ask{Path: a.name}
		}
		for _, t := range a.tasks {
			tasks = append(tasks, m.listed(a, t, "TASK_RUNNING"))
			x.Tasks = append(x.Tasks, Task{t.id, t.agent, map[bool]Health{true: Serving}[t.serves <= m.now]})
		}
		if a.framework() == "m" {
			apps = append(apps, x)
		}
	}
	for _, name := range []string{"m", "other"} {
		info := map[string]any{"id": value(name), "name": name}
		frameworks = append(frameworks, map[string]any{"framework_info": info, "connected": true})
	}
	answer := func(field string, v any) steps.HTTPFact {
		return steps.HTTPFact{Status: 200, Body: []byte(operator.Compact(map[string]any{field: v}))}
	}
	f := plan.Facts{
		m.Cluster.agents().Key():              answer("slaves", m.agents),
		m.Masters.Get("GET_FRAMEWORKS").Key(): answer("get_frameworks", map[string]any{"frameworks": frameworks}),
		m.Masters.Get("GET_TASKS").Key(): answer("get_tasks", map[string]any{
			"tasks": tasks, "completed_tasks": m.ended}),
	}
	if !m.silent {
		f["apps"] = apps
	}
	return f
}

func (m *model) Queries() []plan.Query { return nil }

func (m *model) Try(Trial) []plan.Operation { return nil }

func (m *model) Apps(f plan.Facts) ([]App, string, string) {
	list, ok := f["apps"].([]App)
	if !ok {
		return nil, "", "connection refused"
	}
	list = slices.Clone(list)
	for i := range list {
		list[i].Tasks = slices.Clone(list[i].Tasks)
	}
	return list, "m", ""
}

func (m *model) lanes() map[string]plan.Facts { return map[string]plan.Facts{"m1": m.answers()} }

func (m *model) step(agent string) Step { return m.Step(m.lanes(), agent, agent, 10*time.Minute) }

// send takes a request to the masters, or one that ends a task.
func (m *model) send(q steps.Ask) {
	var call struct{ Type string }
	_ = json.Unmarshal([]byte(q.Body), &call) // one that ends a task has no body
	for _, a := range m.apps {
		if q.Path == a.name && a.old == nil {
			a.old = a.tasks[0]
		}
	}
	for _, g := range m.agents {
		if strings.Contains(q.Body, `"`+g.ID+`"`) {
			g.Deactivated = call.Type != "REACTIVATE_AGENT"
			g.Drain.State = map[string]string{"DRAIN_AGENT": "DRAINING"}[call.Type]
		}
		for _, a := range m.apps {
			for _, t := range a.on(g.ID) {
				if t.ends == 0 && (t.id == q.Path || g.Drain.State != "") {
					t.ends = m.now + grace
				}
			}
		}
	}
}

// do carries out operations as a lane would, and returns the last state of the first that fails.
func (m *model) do(ops ...plan.Operation) string {
	for _, op := range ops {
		c, _ := op.(steps.Call)
		if w, ok := op.(steps.WaitFor); ok {
			c = w.Call()
			c.Timeout = w.Timeout
		}
		for end := m.now + int(c.Timeout.Seconds()); c.Next != nil; m.tick() {
			late := m.now > end
			move := c.Next(m.answers(), steps.Turn{Stalled: !late})
			last := move.State
			if late && !move.Done {
				move = c.Next(m.answers(), steps.Turn{Expired: true})
			}
			if move.Done {
				break
			}
			if move.Try != nil {
				m.send(*move.Try)
			}
			if move.Fail != "" {
				return move.Fail
			}
			if late {
				return last
			}
		}
	}
	return ""
}

// restart drains an agent, whatever runs there, and returns it to service.
func (m *model) restart(agent string) {
	m.send(m.Masters.AgentCall("DRAIN_AGENT", agent))
	for range grace + 1 {
		m.tick()
	}
	m.send(m.Masters.AgentCall("REACTIVATE_AGENT", agent))
}

// plan makes the outlook for a drain of these agents, and returns the facts that it has used.
func (m *model) plan(agents ...string) map[string]plan.Facts {
	lanes := m.lanes()
	var changes []Change
	for _, g := range agents {
		changes = append(changes, Change{Host: g, ID: g, Flags: map[string]string{}, Moves: true, Drains: true})
	}
	m.peaks = nil
	m.Outlook(lanes, changes, nil, diag.Range{})
	return lanes
}

// roll changes agents batch by batch. The steps of a batch begin at the same moment.
func (m *model) roll(batches ...[]string) string {
	planned := m.plan(slices.Concat(batches...)...)
	for _, batch := range batches {
		began := m.lanes()
		for _, g := range batch {
			s := m.Step(began, g, g, 10*time.Minute)
			if last := m.do(s.Ready(), s.Drain()); last != "" {
				return last
			}
			m.restart(g)
		}
		for _, g := range batch {
			if last := m.do(m.Step(planned, g, g, 10*time.Minute).Recovered()); last != "" {
				return last
			}
		}
	}
	return ""
}
