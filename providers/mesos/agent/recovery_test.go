package agent

import (
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// Mesos compares an agent that starts again with what it first registered with, whatever
// it has run with since (slaveInfo has cpus:2 and mem:3072).
func TestAgentIsComparedWithItsRegistration(t *testing.T) {
	const needsNew = "Mesos compares with the values at the agent's first registration"
	for _, c := range []struct {
		name, policy string
		runs, want   string // resources
		action       plan.Action
		why          string
	}{
		{"it grows", "additive", "cpus:2;mem:3072", "cpus:3;mem:3072", plan.Update, ""},
		{"it grew, and the policy that allowed it is gone", "equal", "cpus:3;mem:3072", "cpus:3;mem:3072", plan.Replace, needsNew},
		{"it grew, and still may have", "additive", "cpus:3;mem:3072", "cpus:3;mem:3072", plan.Update, ""},
		{"back to what it registered with", "equal", "cpus:3;mem:3072", "cpus:2;mem:3072", plan.Update, ""},
		{"back to less than that", "additive", "cpus:3;mem:3072", "cpus:1;mem:3072", plan.Replace, "resource cpus changes from 2 to 1"},
		{"it measures", "equal", "", "", plan.Update, ""},
		{"it measured, and is pinned to that", "equal", "", "cpus:2;mem:3072", plan.Update, ""},
		{"it had what it registered with, and measures more", "equal", "cpus:2;mem:3072", "", plan.Replace, "resource cpus changes from 2 to 8, resource mem changes from 3072 to 7168"},
		{"another number", "equal", "cpus:3;mem:3072", "cpus:4;mem:3072", plan.Replace, "resource cpus changes from 2 to 4"},
	} {
		a := State{WorkDir: "/w", Policy: c.policy, Incompatible: "drain", Window: &Window{Marker: MarkerOf("x"), Host: "a1", Drain: "needed"}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		f := plan.Facts{
			a.Latest().Key():     steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			a.metadata().Key():   steps.FileFact{Kind: steps.Regular, Content: slaveInfo()},
			a.Metrics.Key():      steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":3}`)},
			steps.System{}.Key(): steps.SystemFact{CPUs: 8, MemTotal: 8 << 30},
		}
		flags := func(resources string) map[string]string {
			return map[string]string{"hostname": "a1", "domain": settings.Domain{Region: "eu", Zone: "a"}.String(), "attributes": "rack:r1;level:3", "resources": resources}
		}
		for _, change := range []plan.Change{{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}, plan.NoChange()} {
			restarts, want := change.IsChange(), c.action
			if !restarts {
				want = plan.None // an agent that goes on isn't compared
			}
			a.Recovery(process.Daemon{Want: flags(c.want), Role: a,
				Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.11.0"))}}, &change, flags(c.runs),
				plan.Input{Facts: f})
			if why := strings.Join(change.Why, ", "); change.Action != want || restarts && !strings.Contains(why, c.why) || change.Refusal != nil {
				t.Errorf("%s, it restarts: %v: %s because %q %s", c.name, restarts, change.Action, why, change.Problem())
			}
		}
	}
}

// The executor of a pod may be older than the key for tokens, so it must end before the agent demands one.
func TestExecutorsWithoutTokens(t *testing.T) {
	const plain, inPod = `{"task_id":{"value":"a"}}`, `{"task_id":{"value":"b"},"executor_id":{"value":"pod"}}`
	for tasks, want := range map[string]plan.Level{plain: plan.Restart, plain + "," + inPod: plan.Drains} {
		a := State{WorkDir: "/w", Window: &Window{Marker: MarkerOf("x"), Host: "a1", Drain: "needed"},
			Masters: &MastersView{}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		answer := func(body string) steps.HTTPFact { return steps.HTTPFact{Status: 200, Body: []byte(body)} }
		f := plan.Facts{
			a.Latest().Key():         steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			a.Metrics.Key():          answer(`{"slave/registered":1,"slave/tasks_running":2}`),
			tasksOf(a.Metrics).Key(): answer(`{"get_tasks":{"launched_tasks":[` + tasks + `]}}`),
		}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		d := process.Daemon{Want: map[string]string{"authenticate_http_executors": "true"}, Role: a,
			Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.11.0"))}}
		if a.Recovery(d, &change, map[string]string{}, plan.Input{Facts: f}); change.Risk.Level != want {
			t.Errorf("with %s: %v, because %q", tasks, change.Risk, change.Why)
		}
	}
}

// The value of a flag that may be secret isn't recorded. That is no reason to drain an agent on its way back.
func TestWayBackKeepsHiddenFlags(t *testing.T) {
	const environment = "executor_environment_variables"
	running := map[string]string{environment: `{"LIBPROCESS_SSL_ENABLED":"true"}`}
	for hidden, want := range map[bool]plan.Level{true: plan.Restart, false: plan.Drains} {
		a := State{WorkDir: "/w", Window: &Window{Marker: MarkerOf("x"), Host: "a1", Drain: "needed"},
			Masters: &MastersView{}, Metrics: steps.HTTP{URL: "http://x" + operator.MetricsPath}}
		f := plan.Facts{
			a.Latest().Key(): steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/S1"},
			a.Metrics.Key():  steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":2}`)},
		}
		change := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		d := process.Daemon{Hidden: map[string]bool{environment: hidden}, Role: a,
			Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.11.0"))}}
		if a.Recovery(d, &change, running, plan.Input{Facts: f}); change.Risk.Level != want {
			t.Errorf("hidden %v: %v, because %q", hidden, change.Risk, change.Why)
		}
	}
}
