package agent

import (
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// A rollback restores the flags that a daemon had. The ledger keeps none that may be secret.
func TestDaemonGoesBack(t *testing.T) {
	d := process.Daemon{Service: linux.Service{Name: "mesos-slave", Running: linux.On()}, Role: State{Policy: "equal"},
		Want: map[string]string{"port": "5051", "work_dir": "/w", "attributes": "rack:r2", "new": "1"}}
	proc := steps.ProcessFact{PID: 7, Args: []string{"/usr/sbin/mesos-slave", "--port=5051", "--work_dir=/w", "--attributes=rack:r1",
		"--reconfiguration_policy=additive", "--executor_environment_variables={\"TOKEN\":\"sesame\"}", "--unheard_of=sesame"}}
	facts := plan.Facts{d.Process().Key(): proc,
		steps.Service{Name: "mesos-slave"}.Key(): steps.ServiceFact{Loaded: true}}
	noted := d.Note(plan.Input{Facts: facts})
	if noted[process.NotedFlag+"attributes"] != "rack:r1" || noted[process.NotedTLS] != "false" {
		t.Errorf("noted: %v", noted)
	}
	for k, v := range noted {
		if strings.Contains(v, "sesame") {
			t.Errorf("%s holds what may be a secret: %s", k, v)
		}
	}
	if !strings.Contains(noted[process.NotedSecrets], "unheard_of") {
		t.Errorf("the name of a flag is lost: %v", noted)
	}
	service := daemon.Service{Service: d.Service, Role: d}
	returned := service.Return(plan.Snapshot{Noted: noted})
	back, ok := daemon.RoleOf[process.Daemon](returned)
	if !ok || back.Role.(State).Policy != "additive" || back.Want["attributes"] != "rack:r1" || back.Want["new"] != "" {
		t.Fatalf("it goes back to %+v", back)
	}
	running, _ := settings.Running(proc)
	if ds := back.Differences(running); len(ds) != 0 {
		t.Errorf("the process that was is not as it was: %v", ds)
	}
	if d.Role.(State).Policy != "equal" {
		t.Error("the declared daemon was changed")
	}
	for name, flag := range map[string]string{"port": "6051", "work_dir": "/elsewhere"} {
		moved := map[string]string{process.NotedTLS: "false", process.NotedFlag + name: flag}
		c := service.Return(plan.Snapshot{Noted: moved}).Diff(plan.Input{Facts: facts})
		if !c.Unsafe() || !strings.Contains(c.Problem(), name+" = "+flag) {
			t.Errorf("%s: %q", name, c.Problem())
		}
	}
	proc.Env = []string{"LIBPROCESS_SSL_ENABLED"}
	facts[d.Process().Key()] = proc
	c := returned.Diff(plan.Input{Facts: facts})
	if !c.Unsafe() || !strings.Contains(c.Problem(), "switched TLS") {
		t.Errorf("TLS: %q", c.Problem())
	}
}

// Tasks that nobody can move beforehand are reported as lost.
func TestLostTasks(t *testing.T) {
	metrics := steps.HTTP{URL: "http://x" + operator.MetricsPath}
	facts := plan.Facts{}
	a := State{WorkDir: "/w", Policy: "equal", Incompatible: "drain", Metrics: metrics}
	facts[a.Latest().Key()] = steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S0"}
	facts[metrics.Key()] = steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":0,"slave/tasks_running":3}`)}
	running := map[string]string{"isolation": "posix/cpu,posix/mem", "work_dir": "/w"}
	for _, c := range []struct {
		name   string
		want   map[string]string
		agrees bool
		lost   int
	}{
		{"isolator taken away", map[string]string{"isolation": "posix/cpu", "work_dir": "/w"}, false, 3},
		{"the block agrees", map[string]string{"isolation": "posix/cpu", "work_dir": "/w"}, true, 3},
		{"borne", map[string]string{"isolation": "posix/cpu,posix/mem", "work_dir": "/w", "x": "1"}, false, 0},
		{"a new agent", map[string]string{"isolation": "posix/cpu,posix/mem", "work_dir": "/w", "attributes": "rack:r2"}, false, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := a
			a.MayKill = c.agrees
			change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}, Ops: []plan.Operation{steps.ServiceDo{Name: "mesos-slave", Verb: steps.RestartIt}}}
			a.Recovery(process.Daemon{Service: linux.Service{Name: "mesos-slave"}, Want: c.want, Role: a}, &change, running, plan.Input{Facts: facts})
			lost := 0
			if change.Risk.Level == plan.Kills {
				lost = change.Risk.Tasks
			}
			if lost != c.lost || lost > 0 && (change.Agreed != c.agrees || change.Agree == "") {
				t.Errorf("%+v agreed %v", change.Risk, change.Agreed)
			}
		})
	}
}

// An agent that doesn't answer may have tasks: a change that would end them is refused, unless the
// block agrees. An agent that refuses connections is down and has none.
func TestAgentThatDoesNotAnswer(t *testing.T) {
	metrics := steps.HTTP{URL: "http://x" + operator.MetricsPath}
	a := State{WorkDir: "/w", Policy: "equal", Incompatible: "drain", Metrics: metrics}
	for _, c := range []struct {
		name    string
		late    bool
		want    map[string]string
		agrees  bool
		refused bool
	}{
		{"a new agent", true, map[string]string{"attributes": "rack:r2"}, false, true},
		{"containers don't survive", true, map[string]string{"work_dir": "/other"}, false, true},
		{"its tasks go on", true, map[string]string{"x": "1"}, false, false},
		{"the block agrees", true, map[string]string{"attributes": "rack:r2"}, true, false},
		{"nobody listens", false, map[string]string{"attributes": "rack:r2"}, false, false},
	} {
		a := a
		a.MayKill = c.agrees
		f := plan.Facts{a.Latest().Key(): steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S0"}, metrics.Key(): steps.HTTPFact{Error: "no answer", Late: c.late}}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Want: c.want, Role: a}, &change, map[string]string{}, plan.Input{Facts: f})
		if change.Unsafe() != c.refused {
			t.Errorf("%s: %+v", c.name, change)
		}
	}
}

// Tasks of frameworks that don't checkpoint can't reconnect to a restarted agent. The agent is
// drained even where other tasks could stay on it; where it can't be drained, these tasks are lost.
func TestForgetfulFrameworks(t *testing.T) {
	metrics := steps.HTTP{URL: "http://x" + operator.MetricsPath}
	for _, x := range []struct {
		name, frameworks string
		window           *Window
		want             plan.Level
	}{
		{"all checkpoint", `{"framework_info":{"name":"marathon","checkpoint":true}}`, &Window{Drain: "needed"}, plan.Restart},
		{"one does not", `{"framework_info":{"name":"marathon","checkpoint":true}},{"framework_info":{"name":"mesos-execute instance","checkpoint":false}}`, &Window{Drain: "needed"}, plan.Drains},
		{"and nobody can drain it", `{"framework_info":{"name":"mesos-execute instance","checkpoint":false}}`, nil, plan.Kills},
	} {
		a := State{WorkDir: "/w", Policy: "equal", Metrics: metrics, Frameworks: FrameworksOf(metrics), Window: x.window}
		f := plan.Facts{
			a.Latest().Key():   steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S0"},
			a.Metrics.Key():    steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":3}`)},
			a.Frameworks.Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"type":"GET_FRAMEWORKS","get_frameworks":{"frameworks":[` + x.frameworks + `],"completed_frameworks":[]}}`)},
		}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Want: map[string]string{}, Role: a,
			Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.11.0"))}}, &change, map[string]string{},
			plan.Input{Facts: f})
		if change.Risk.Level != x.want {
			t.Errorf("%s: %+v", x.name, change)
		}
	}
}

// The masters' list is older than an agent that has failed in a new work_dir, so only that directory has its id.
func TestRestoreFromNewWorkDir(t *testing.T) {
	declared := State{WorkDir: "/new", Incompatible: "drain"}
	was := map[string]string{"work_dir": "/old"}
	back, _ := declared.Return(plan.Snapshot{Alone: true}, was, nil)
	facts := plan.Facts{}
	for _, q := range back.Queries() {
		if q.Key() == declared.Latest().Key() {
			facts[q.Key()] = steps.FileFact{Kind: steps.Symlink, Target: "/new/meta/slaves/S2"}
		}
	}
	c := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
	running := map[string]string{"work_dir": "/new"}
	back.(State).Recovery(process.Daemon{Want: was}, &c, running, plan.Input{Facts: facts})
	if len(c.Deltas) != 1 || c.Deltas[0].Before != "S2" {
		t.Errorf("it replaces %+v", c.Deltas)
	}
}
