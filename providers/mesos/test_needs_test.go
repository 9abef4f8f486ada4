package mesos

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// A test demands what apps need, and what the agent had before its change.
func TestTestsNeedWhatAppsNeed(t *testing.T) {
	needs := []workload.Need{{User: "nobody", Port: 31007},
		{Docker: true, Image: "web:1", Mode: "BRIDGE", ChecksHTTP: true}}
	const (
		sound   = "user nobody\nnoexec /var/lib/m\nwork_dir /var/lib/mesos\nhas curl\nhas forwarding\n"
		demands = "as the user nobody|switch_user|port=31007|./probe|need curl|look for curl|forwarding|" +
			"image web:1, in the network BRIDGE"
		declared = "/var/lib/mesos"
	)
	for _, c := range []struct{ name, host, flag, spared string }{
		{"a sound agent", sound, "--port=5051", ""},
		{"a bare host", "user root\n", "--port=5051",
			"as the user nobody|switch_user|port=31007|need curl|look for curl|forwarding"},
		{"switch_user was off", sound, "--no-switch_user", "switch_user|port=31007"},
		{"it was noexec", sound + "noexec /var\n", "--work_dir=" + declared, "./probe"},
		{"it moves to a noexec mount", sound + "noexec /var\n", "--work_dir=/srv/mesos", ""},
	} {
		connection := agent.Connection{Service: steps.Service{Name: "mesos-slave"}}
		running := process.Listener{Service: "mesos-slave"}.Process()
		all := newTests(connection.Abilities(plan.Facts{
			agent.AskAbilities(declared).Key(): steps.OutputFact{Stdout: []byte(c.host)},
			running.Key():                      steps.ProcessFact{PID: 1, Args: []string{"mesos-slave", c.flag}},
		}, declared, nil), needs)
		got := ""
		for _, x := range append(all.inMesos(), all.inDocker()...) {
			got += x.circumstances() + x.Command
		}
		for _, op := range all.onHost() {
			got += op.Describe()
		}
		for demand := range strings.SplitSeq(demands, "|") {
			if demanded := strings.Contains(got, demand); demanded == strings.Contains(c.spared, demand) {
				t.Errorf("%s: %s is demanded: %v", c.name, demand, demanded)
			}
		}
	}
}

func TestNewLoginIsTriedAtItsRegistry(t *testing.T) {
	all := tests{registries: []string{"docker.io", "registry.example.com:5000", "unused.example.com"}}
	for _, image := range []string{"other.example.com/a", "registry.example.com:5000/b:1", "team/c"} {
		all.needs = append(all.needs, workload.Need{Docker: true, Image: image, Met: true})
	}
	round := all.inDocker()
	if len(round) != 3 || round[0].Pull || round[1].Image != "team/c" || !round[2].Pull {
		t.Fatalf("got %+v", round)
	}
	for message, excused := range map[string]bool{"unauthorized: authentication required": false, "i/o timeout": true} {
		if round[2].excuses(scheduler.Result{Message: message}) != excused {
			t.Errorf("%s must be excused: %t", message, excused)
		}
	}
}

func TestRemovedLoginIsTriedToo(t *testing.T) {
	before, declared := []string{"index.docker.io", "gone.example.com"}, []string{"docker.io"}
	for rewritten, want := range map[bool]string{false: "gone.example.com", true: "gone.example.com docker.io"} {
		if got := strings.Join(changedLogins(before, declared, rewritten), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRegistryMustAnswerOnlyIfItDidBefore(t *testing.T) {
	checks := registryChecks(docker.Undeclared(docker.DefaultSocket), []workload.Need{{Image: "in.example.com/mesos"},
		{Docker: true, Image: "up.example.com/b:1"}, {Docker: true, Image: "up.example.com/a"},
		{Docker: true, Image: "down.example.com/a"}, {Docker: true, Image: "unasked"}})
	before := plan.Facts{checks["up.example.com"].Key(): steps.OutputFact{},
		checks["down.example.com"].Key(): steps.OutputFact{Status: 1}}
	ops := askRegistries(checks, before, false)
	if len(ops) != 1 || ops[0].Describe() != "ask the registry up.example.com" {
		t.Errorf("got %v", ops)
	}
	if compared := askRegistries(checks, before, true); len(compared) != 3 {
		t.Errorf("got %v", compared)
	}
}

func TestTaskChecksItsUser(t *testing.T) {
	own, err := exec.Command("id", "-un").Output()
	if err != nil {
		t.Fatal(err)
	}
	for user, passes := range map[string]bool{strings.TrimSpace(string(own)): true, "daemon": false} {
		could := agent.Abilities{SwitchesUser: true, Executes: true}
		round := newTests(could, []workload.Need{{User: user, Met: true}}).inMesos()
		cmd := exec.Command("sh", "-c", round[len(round)-1].Command)
		cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=/nowhere"}
		if out, err := cmd.CombinedOutput(); (err == nil) != passes {
			t.Errorf("as %s: %v, %s", user, err, out)
		}
	}
}

func TestExcusesOfDockerTasks(t *testing.T) {
	const pull = "Failed to launch container: Failed to run 'docker pull web:1': exited with status 1"
	const noStart = "Container exited with status 125"
	for _, c := range []struct {
		message              string
		met, failed, excused bool
	}{
		{message: pull, excused: true},
		{message: pull, met: true},
		{message: pull + "; stderr='Cannot connect to the Docker daemon'"},
		{message: noStart},
		{message: noStart, failed: true, excused: true},
		{message: noStart, failed: true, met: true},
	} {
		needs := []workload.Need{{Docker: true, Image: "web:1", Met: c.met}}
		task := newTests(agent.Abilities{DockerFails: c.failed}, needs).inDocker()[0]
		if task.excuses(scheduler.Result{State: "TASK_FAILED", Message: c.message, Offered: time.Second}) != c.excused {
			t.Errorf("%+v", c)
		}
	}
}

func TestTaskOnTheBridgePublishesAPort(t *testing.T) {
	for mode, want := range map[string]int{"BRIDGE": 1, "HOST": 0} {
		round := tests{needs: []workload.Need{{Docker: true, Image: "web", Mode: mode, Met: true}}}.inDocker()
		if got := round[0].Parameters; len(got) != want {
			t.Errorf("%s: got the options %v", mode, got)
		}
	}
}
