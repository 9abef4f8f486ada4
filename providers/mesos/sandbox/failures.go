package sandbox

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/message"
)

// failures explain the messages of failed tasks. They are from the containerizers, isolators and executors of Mesos
// 1.11, and from Marathon's TaskFailure.scala. The first row that matches counts.
var failures = []struct {
	message *lazy.Regexp
	app.Reason
}{
	{lazy.Compile(`^Memory limit exceeded`), app.Reason{Text: "out of memory", Advice: "Raise", Attribute: "memory"}},
	{lazy.Compile(`^Disk usage .* exceeds`), app.Reason{Text: "out of disk space", Advice: "Raise", Attribute: "disk"}},
	{lazy.Compile(`^` + message.Unhealthy + `|since health check failed`), app.Reason{Text: "killed by its health check",
		Advice: "Repair the app, or change", Attribute: "health", Logged: FailedCheck}},
	{lazy.Compile(`Failed to fetch`), app.Reason{Text: "can't fetch its files",
		Advice: "Make the file available, or correct", Attribute: "fetch", Logged: `Failed to fetch '`}},
	{lazy.Compile(`docker .*pull |Failed to perform 'curl'|[Mm]anifest|Failed to (pull|get) image`),
		app.Reason{Text: "can't pull its image", Advice: "Make the image available, or correct", Attribute: "image"}},
	{lazy.Compile(`No such user|Failed to get (uid|user)|to launch as user`),
		app.Reason{Text: "can't run as its user", Advice: "Add the user to the agents, or correct", Attribute: "user"}},
	{lazy.Compile(`Executor did not register`), app.Reason{Text: "it takes too long to start",
		Advice: "Speed up its downloads, or raise executor_registration_timeout in flags of the agents"}},
	// With cgroups v2, ClusterD often notices the end of a task or its executor before the lack of memory.
	{lazy.Compile(`^(Container|Command) exited with status 137`),
		app.Reason{Text: "killed by SIGKILL, usually for lack of memory", Advice: ifOutOfMemory, Attribute: "memory"}},
	{lazy.Compile(`^Executor terminated$`), app.Reason{Text: "its executor has ended, often for lack of memory",
		Logged: ownLine, Advice: ifOutOfMemory, Attribute: "memory"}},
	{lazy.Compile(`^Container exited with status 125`), app.Reason{Text: "docker run has failed",
		Logged: `^docker: (?P<quote>.+)`, Advice: "Remove the cause on that host, or correct", Attribute: "container"}},
	{lazy.Compile(`^Abnormal executor termination|^Failed to launch container`), app.Reason{
		Text: "its container doesn't start", Logged: `for executor 'TASK.* failed to start: (?P<quote>.+)`,
		Daemons:   []string{"mesos-slave", "mesos-agent"},
		Advice:    "Give the agents what it needs, such as a containerizer or a network, or correct",
		Attribute: "container"}},
}

const ifOutOfMemory = "If dmesg on the host confirms that, raise"

// notItsFault matches the reasons for which a task is lost with its agent or its master, as in a drain.
var notItsFault = lazy.Compile(`^REASON_(AGENT_|SLAVE_|MASTER_|RECONCILIATION|INVALID_OFFERS|FRAMEWORK_REMOVED)`)

// rejection says why Mesos has refused or lost a task for the task's own fault; "" if it hasn't.
func rejection(t message.Task) string {
	if len(t.Statuses) == 0 || !slices.Contains([]string{"TASK_ERROR", "TASK_DROPPED", "TASK_LOST"}, t.State) {
		return ""
	}
	last := t.Statuses[len(t.Statuses)-1]
	if notItsFault.MatchString(last.Reason) {
		return ""
	}
	return cmp.Or(last.Message, last.Reason, t.State)
}

// FailedCheck matches what an executor logs about a health check that fails.
const FailedCheck = `health check for task .* failed: (?P<quote>.+)`

// Explain returns the reason behind the message of a failed task. An unknown message is its own reason. prefix
// begins the ids of the tasks of its app.
func Explain(text, prefix string) app.Reason {
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n") // statistics follow
	for _, row := range failures {
		if row.message.MatchString(first) {
			if first != message.Unhealthy {
				row.Quote = first
			}
			row.Logged = strings.Replace(row.Logged, "TASK", regexp.QuoteMeta(prefix), 1)
			return row.Reason
		}
	}
	return app.Reason{Text: first, Logged: ownLine}
}

// ownLine matches the lines of stderr that don't begin like the executor's own notices, such as "I0102 15:04:05".
// One of those has a second line.
const ownLine = `^(?P<skip>NOTE: Set LIBPROCESS_)|^([^IW]|.\D)`
