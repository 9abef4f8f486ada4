package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// shown is what an answer says of an app beside its definition.
type shown struct {
	Version        string
	Instances      int
	TasksStaged    int
	TasksRunning   int
	TasksHealthy   int
	TasksUnhealthy int
	Deployments    []struct{ ID string }
	HealthChecks   []any
	Tasks          []task // only in answers about one app
	VersionInfo    struct{ LastConfigChangeAt string }
	Failure        taskFailure `json:"lastTaskFailure"`

	def  object // as answered; nil when there is no such app
	pod  object // def in the form of /v2/pods, nil for an app
	ours bool   // all other apps that have the same deployment are of this configuration, too
	// shared: its deployment has other apps too.
	shared bool
}

type taskFailure struct{ Message, Host, State, Version, TaskID, SlaveID, Timestamp string }

type task struct {
	ID, Version, State, StartedAt string
	StagedAt                      string
	LocalVolumes                  []localVolume
	Host, SlaveID, Role           string
	Ports                         []int
	Health                        []result `json:"healthCheckResults"`

	portNames  []string
	containers []task // of the instance of a pod
	container  string // the name of one of those
}

// missing says that an app that is to change is gone, "" if it is there.
func (s shown) missing() string {
	if s.def == nil {
		return "Marathon no longer has it"
	}
	return ""
}

// owner returns the configuration that an app is labelled for, "" for none.
func (s shown) owner() string { return definition.Owner(s.def) }

// unhealthy says what is wrong with the tasks of an app, "" for nothing.
func (s shown) unhealthy() string {
	n, word := s.TasksRunning, "running"
	if len(s.HealthChecks) > 0 {
		n, word = s.TasksHealthy, "healthy"
	}
	starting := "" // agents fetch files and pull images for these tasks
	if s.TasksStaged > 0 {
		starting = fmt.Sprintf(", %d starting", s.TasksStaged)
	}
	if n := s.unchecked(); n > 0 {
		starting += fmt.Sprintf(", %d not healthy yet (%s)", n, s.check())
	}
	switch good, old := s.generations(); {
	case old > 0:
		return fmt.Sprintf("%d of %d %s%s, beside %s", good, s.Instances, word, starting, providers.Count(old, "old task"))
	case n == s.Instances && s.TasksRunning == n && s.TasksStaged == 0 && s.TasksUnhealthy == 0:
		return ""
	case n >= s.Instances:
		return fmt.Sprintf("%d %s, and others start or end", n, word)
	}
	return fmt.Sprintf("%d of %d %s%s", n, s.Instances, word, starting)
}

// generations returns the number of healthy running tasks with the current definition, and of
// old tasks that a deployment has yet to end. Marathon's own counts include both.
func (s shown) generations() (good, old int) {
	for _, t := range s.Tasks {
		switch {
		case t.State == "TASK_KILLING":
			old++
		case t.State != "TASK_RUNNING":
		case s.isOld(t.Version):
			old++
		case t.serves(len(s.HealthChecks)):
			good++
		}
	}
	return good, old
}

// unchecked returns the number of running tasks with the current definition whose health check
// hasn't succeeded.
func (s shown) unchecked() int {
	return len(providers.Filter(s.Tasks, func(t task) bool {
		return len(s.HealthChecks) > 0 && t.State == "TASK_RUNNING" && !s.isOld(t.Version) && !t.healthy()
	}))
}

// check describes the first health check.
func (s shown) check() string {
	c, _ := s.HealthChecks[0].(object)
	switch protocol := text(c["protocol"]); {
	case protocol == "COMMAND":
		return fmt.Sprint(member(c, "command")["value"])
	case strings.HasSuffix(protocol, "TCP"):
		return "TCP"
	}
	return "GET " + cmp.Or(text(c["path"]), "/")
}

// isOld reports whether a task of this version is to be replaced. A scaled app has tasks of both
// versions. After a rollback, the tasks to be replaced have a later version than the app. Versions
// are times in UTC and in one format, so they compare as text.
func (s shown) isOld(version string) bool {
	return version < s.VersionInfo.LastConfigChangeAt || version > s.Version
}

// launched reports whether agents have all tasks of the current definition.
func (s shown) launched() bool {
	states := []string{"TASK_STAGING", "TASK_STARTING", "TASK_RUNNING"}
	current := func(t task) bool { return slices.Contains(states, t.State) && !s.isOld(t.Version) }
	return len(providers.Filter(s.Tasks, current)) >= s.Instances
}

func parse(raw []byte) (shown, error) {
	s, err := steps.DecodePart[shown](raw)
	if err != nil {
		return s, err
	}
	s.correctTasks()
	s.def, err = steps.DecodePart[object](raw)
	upgradeAnswer(s.def)
	return s, err
}
