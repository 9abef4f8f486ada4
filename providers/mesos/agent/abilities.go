package agent

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// Abilities are what an agent could do for tasks before its change. Its test demands no more than that.
type Abilities struct {
	Users        []string // the local ones
	SwitchesUser bool
	Executes     bool // files in a sandbox
	OpenPath     bool // all users may enter the directories above a sandbox
	Curl         bool
	Forwards     bool // packets, as a bridge needs
	// Logins are the registries for which it had credentials from a registry block.
	Logins []string
	// Containers are those of its running tasks.
	Containers []message.Container
	// DockerFails: the last of its Docker tasks that ended has failed, and wasn't a test.
	DockerFails bool
}

// Conditions for the shell of a host.
const (
	HasCurl  = `command -v curl >/dev/null`
	Forwards = `grep -qsx 1 /proc/sys/net/ipv4/ip_forward`
)

// AskAbilities asks the host of an agent with this work_dir.
func AskAbilities(workDir string) steps.Output {
	return steps.Output{Script: `sed 's/^/user /; s/:.*//' /etc/passwd
sed -n 's/^[^ ]* \([^ ]*\) [^ ]* [^ ]*noexec.*/noexec \1/p' /proc/mounts
echo "work_dir $(readlink -f ` + steps.Quote(workDir) + `)"
dir=$(readlink -f ` + steps.Quote(workDir) + `)/slaves/latest/frameworks
while [ -n "$dir" ]; do find "$dir/." -maxdepth 0 ! -perm -001 2>/dev/null | sed 's/^/closed /'; dir=${dir%/*}; done
sed -n 's,^    "\(https://\)*\([^/"]*\).*": {$,login \2,p' ` + process.DockerConfigPath + ` 2>/dev/null
if ` + HasCurl + `; then echo has curl; fi
if ` + Forwards + `; then echo has forwarding; fi`}
}

// Abilities reads them from the facts of a plan. The declared flags stand for those of an agent that is down.
func (c Connection) Abilities(f plan.Facts, workDir string, declared map[string]string) Abilities {
	answer, _ := AskAbilities(workDir).In(f)
	said := map[string][]string{}
	for line := range strings.Lines(string(answer.Stdout)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		said[key] = append(said[key], value)
	}
	proc, _ := process.Listener{Service: c.Service.Name}.Process().In(f)
	flags, runs := settings.Running(proc)
	if !runs {
		flags = declared
	}
	dir := cmp.Or(State{WorkDir: workDir}.leaves(flags), strings.Join(said["work_dir"], ""), workDir) + "/slaves/"
	a := Abilities{Users: said["user"], Logins: said["login"],
		SwitchesUser: settings.IsOn(cmp.Or(flags["switch_user"], "true")),
		Curl:         slices.Contains(said["has"], "curl"), Forwards: slices.Contains(said["has"], "forwarding"),
		OpenPath: len(said) > 0 && said["closed"] == nil,
		Executes: len(said) > 0 &&
			!slices.ContainsFunc(said["noexec"], func(mount string) bool { return strings.HasPrefix(dir, mount+"/") })}
	for _, t := range unended(f, c.Metrics) {
		if t.State == "TASK_RUNNING" {
			a.Containers = append(a.Containers, t.Container)
		}
	}
	// On an agent that a run has left out of service, tasks have failed because of that run.
	a.DockerFails = c.dockerFails(f) && (c.Masters == nil || !c.Masters.ours(f))
	return a
}

func (c Connection) dockerFails(f plan.Facts) (fails bool) {
	answer, err := tasksOf(c.Metrics).Decode[message.Tasks](f)
	if err != nil || answer.Get == nil {
		return false
	}
	latest := 0.0
	for _, t := range slices.Concat(answer.Get.Completed, answer.Get.Terminated) {
		if n := len(t.Statuses); n > 0 && t.Container.InDocker() && t.Statuses[n-1].Timestamp > latest {
			latest = t.Statuses[n-1].Timestamp
			fails = t.State == "TASK_FAILED" && !strings.HasPrefix(t.ID.Value, scheduler.TaskPrefix)
		}
	}
	return fails
}
