package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// asks is a call of an agent's own operator API (Mesos 1.1), asked where its metrics
// are. Older agents don't know it and answer with an error.
func asks(metrics steps.HTTP, call string) steps.HTTP {
	q := metrics
	q.Method, q.URL, q.Body = "POST", strings.TrimSuffix(metrics.URL, operator.MetricsPath)+"/api/v1", `{"type":"`+call+`"}`
	q.Headers = map[string]string{"Content-Type": operator.JSON, "Accept": operator.JSON}
	return q
}

// tasksOf and FrameworksOf ask an agent for its tasks and for the frameworks that have
// executors on it. Counters can't tell which tasks survived a restart: at every recovery
// they count all executors that the metadata still holds, also those that ended days ago
// (Framework::recoverExecutor in src/slave/slave.cpp).
func tasksOf(metrics steps.HTTP) steps.HTTP { return asks(metrics, "GET_TASKS") }

func FrameworksOf(metrics steps.HTTP) steps.HTTP { return asks(metrics, "GET_FRAMEWORKS") }

// taskID names a task; its framework chooses the second part.
type taskID struct{ framework, task string }

// taskView is what an agent says of a task.
type taskView struct {
	ended bool
	// unheard: its framework has yet to acknowledge the end.
	unheard bool
	// abandoned is the agent's message when the executor was gone and couldn't report
	// the end of the task itself.
	abandoned string
	// failed is the message of a task that failed, and at the time of its end on the agent's clock.
	failed string
	at     time.Time
}

// abandonment are the reasons that an agent gives for the end of a task whose executor
// ended without a word or didn't come back to the restarted agent (src/slave/slave.cpp,
// sendExecutorTerminatedStatusUpdate and reregisterExecutorTimeout).
var abandonment = []string{"REASON_EXECUTOR_TERMINATED", "REASON_EXECUTOR_REREGISTRATION_TIMEOUT"}

// readFrameworks reads the answer to FrameworksOf.
func readFrameworks(f plan.Facts, q steps.HTTP) (list []message.Registered, known bool) {
	answer, err := q.Decode[message.Frameworks](f)
	if err != nil || answer.Get == nil {
		return nil, false
	}
	return answer.Get.Frameworks, true
}

// readTasks reads the answers to tasksOf and FrameworksOf. known is false when the agent
// didn't tell.
func readTasks(f plan.Facts, metrics steps.HTTP) (tasks map[taskID]taskView, known bool) {
	answer, err := tasksOf(metrics).Decode[message.Tasks](f)
	if err != nil || answer.Get == nil {
		return nil, false
	}
	// Tasks that ended with their framework stay in the list of launched ones.
	frameworks, told := readFrameworks(f, FrameworksOf(metrics))
	active := map[string]bool{}
	for _, x := range frameworks {
		active[x.ID.Value] = true
	}
	out := map[taskID]taskView{}
	for i, t := range slices.Concat(answer.Get.Completed, answer.Get.Terminated) {
		v := taskView{ended: true, unheard: i >= len(answer.Get.Completed)}
		if n := len(t.Statuses); n > 0 {
			last := t.Statuses[n-1]
			v.at = time.UnixMilli(int64(last.Timestamp * 1000))
			switch why := cmp.Or(last.Message, last.Reason, t.State); {
			case slices.Contains(abandonment, last.Reason):
				v.abandoned = why
			case t.State == "TASK_FAILED":
				v.failed = why
			}
		}
		out[taskID{t.Framework.Value, t.ID.Value}] = v
	}
	for _, t := range slices.Concat(answer.Get.Pending, answer.Get.Queued, answer.Get.Launched) {
		out[taskID{t.Framework.Value, t.ID.Value}] = taskView{ended: told && !active[t.Framework.Value]}
	}
	return out, true
}

// unended returns the tasks that an agent lists as waiting or running.
func unended(f plan.Facts, metrics steps.HTTP) []message.Task {
	answer, err := tasksOf(metrics).Decode[message.Tasks](f)
	if err != nil || answer.Get == nil {
		return nil
	}
	return slices.Concat(answer.Get.Pending, answer.Get.Queued, answer.Get.Launched)
}

// OnlyPlainTasks reports whether the agent has listed its tasks, and all run in Mesos' executors for single tasks.
func OnlyPlainTasks(f plan.Facts, metrics steps.HTTP) bool {
	all := unended(f, metrics)
	return len(all) > 0 && !slices.ContainsFunc(all, func(t message.Task) bool { return t.Executor.Value != "" })
}

// UsersOf names the tasks that an agent runs with a persistent volume.
func UsersOf(metrics steps.HTTP) func(f plan.Facts, volume string) []string {
	return func(f plan.Facts, volume string) (names []string) {
		answer, err := tasksOf(metrics).Decode[message.Tasks](f)
		if err != nil || answer.Get == nil {
			return nil
		}
		for _, t := range answer.Get.Launched {
			if slices.ContainsFunc(t.Resources, func(r message.Resource) bool { return r.Volume() == volume }) {
				names = append(names, fmt.Sprintf("%q", t.ID.Value))
			}
		}
		return providers.SortedSet(names)
	}
}

// alive are the tasks that haven't ended, in a steady order.
func alive(tasks map[taskID]taskView) []taskID {
	var out []taskID
	for id, t := range tasks {
		if !t.ended {
			out = append(out, id)
		}
	}
	slices.SortFunc(out, func(a, b taskID) int {
		return strings.Compare(a.framework+" "+a.task, b.framework+" "+b.task)
	})
	return out
}

// survived compares the tasks that ran before a restart with what the agent says of them
// afterwards. If one has failed since the agent started, the next agents would lose theirs the same
// way. If the time of that start is unknown, only tasks whose executors vanished count.
func survived(before []taskID, after map[taskID]taskView, started time.Time) (ok bool, last string) {
	var lost []string
	why, left := "", false
	for _, id := range before {
		t, listed := after[id]
		left = left || listed && !t.ended
		switch {
		case t.at.Before(started):
		case t.abandoned != "":
			lost, why = append(lost, id.task), t.abandoned
		case t.failed != "" && !started.IsZero():
			lost, why = append(lost, id.task), t.failed
		}
	}
	if len(lost) == 0 {
		return true, ""
	}
	text := fmt.Sprintf("%s ended with the agent (%s; %s)", providers.Count(len(lost), "task"), diag.Listed(lost, 3),
		strings.TrimSuffix(why, "."))
	if !left {
		text += ": does its service also end executors because KillMode=process is missing?"
	}
	return false, text
}

// AskFrameworks asks the leading master which frameworks there are (Mesos 1.0).
func AskFrameworks(m operator.Masters) steps.Ask { return m.Get("GET_FRAMEWORKS") }

// Frameworks returns those that the masters knew when the plan was made; o may be nil.
func (o *MastersView) Frameworks(lanes map[string]plan.Facts) []message.Registered {
	if o == nil {
		return nil
	}
	q := AskFrameworks(o.Masters)
	return ReadRegistered(o.Facts(lanes, q), q)
}

// ReadRegistered returns the frameworks that the masters know.
func ReadRegistered(f plan.Facts, q steps.Ask) []message.Registered {
	var answer message.Frameworks
	if why, _ := operator.Read(f, q, &answer); why != "" || answer.Get == nil {
		return nil
	}
	return answer.Get.Frameworks
}

// ConnectedNames returns the names of the connected frameworks.
func ConnectedNames(list []message.Registered) []string {
	var out []string
	for _, x := range list {
		if x.Connected {
			out = append(out, x.Name)
		}
	}
	return providers.SortedSet(out)
}

// orphanTasks are tasks on an agent whose framework is disconnected. A drain kills them at once,
// but the framework learns of it, and can start them elsewhere, only when it is back.
type orphanTasks struct {
	Running int
	// Unheard counts the tasks that have ended without an acknowledgement from their framework.
	// Until they have it, masters keep a drained agent out of service.
	Unheard    int
	frameworks []string // by name
	why        []string // for each framework with tasks that run
}

func (o *MastersView) orphanTasks(in plan.Input, metrics steps.HTTP) (out orphanTasks) {
	tasks, _ := readTasks(in.Facts, metrics)
	disconnected := map[string]string{}
	for _, x := range o.Frameworks(in.Lanes) {
		if !x.Connected {
			disconnected[x.ID.Value] = x.Name
		}
	}
	running := map[string]int{}
	for id, t := range tasks {
		name, ok := disconnected[id.framework]
		switch {
		case !ok || t.ended && !t.unheard:
			continue
		case t.ended:
			out.Unheard++
		default:
			out.Running++
			running[id.framework]++
		}
		out.frameworks = append(out.frameworks, fmt.Sprintf("%q", name))
	}
	out.frameworks = providers.SortedSet(out.frameworks)
	for _, id := range slices.Sorted(maps.Keys(running)) {
		out.why = append(out.why, fmt.Sprintf("the framework %q is disconnected: a drain kills its %s on this agent, and nobody restarts them elsewhere until the framework reconnects", disconnected[id], providers.Count(running[id], "task")))
	}
	return out
}

// cost turns a change that drains an agent into one that kills its orphan tasks.
func (o orphanTasks) cost(c *plan.Change, agreed bool) {
	if o.Running == 0 {
		return
	}
	c.Why = append(c.Why, o.why...)
	c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: o.Running}, agreed
	c.Agree = AgreeToKills + "; or wait until the framework is connected again, then plan again"
}
