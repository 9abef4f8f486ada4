package apps

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// testInstance is a copy of an app with one task on a changed agent.
type testInstance struct {
	app App
	of  string // id of the original
}

const (
	// offerPatience is how long it waits for room on the agent.
	offerPatience = 15 * time.Second
	// uncheckedRun is how long a task without a health check must run.
	uncheckedRun = 3 * time.Second
)

func canBeCopied(def object) bool { return !isPod(def) && !hasPersistent(def) && !hasExternal(def) }

// testInstance copies the running definition. Without labels and service ports, no proxy sends it requests.
func (a App) testInstance(running object, hostname string) testInstance {
	t := testInstance{App{Platform: a.Platform, id: a.id + "-clusterform-test", timeout: a.timeout}, a.id}
	_ = json.Unmarshal(definition.Encoded(running), &t.app.def) // it was JSON
	for _, name := range slices.Concat(readOnly, []string{"labels", "dependencies", "ports"}) {
		delete(t.app.def, name)
	}
	t.app.def["id"], t.app.def["instances"] = t.app.id, 1.0
	t.app.def["constraints"] = []any{[]any{"hostname", "CLUSTER", hostname}}
	_, ports := portsOf(t.app.def)
	for _, p := range ports {
		delete(p, "labels")
		delete(p, "servicePort")
		if p["port"] != nil && t.app.def["requirePorts"] != true {
			p["port"] = 0.0
		}
	}
	return t
}

// calls begin with a removal, because a killed run may have left the copy. excused tells by its message whether the
// failure of a task says nothing against the agent.
func (t testInstance) calls(excused func(message string) bool) []steps.Call {
	watch := []plan.Query{t.app.one()}
	remove := steps.Call{What: "remove the test instance of " + t.of, Watch: watch, Next: t.discard}
	start := steps.Call{What: "start a test instance of " + t.of + " on the first changed agent", Watch: watch,
		Timeout: t.app.timeout, Hint: "If the test doesn't suit this app, remove test_instance from its block.",
		Next: func(f plan.Facts, turn steps.Turn) steps.Move { return t.try(f, turn, excused) }}
	return []steps.Call{remove, start, remove}
}

func (t testInstance) deletion() *steps.Ask {
	return new(t.app.request(http.MethodDelete, t.app.path()+"?force=true", nil))
}

func (t testInstance) discard(f plan.Facts, _ steps.Turn) steps.Move {
	answer, _ := t.app.one().In(f)
	return steps.Move{Done: answer.Status == http.StatusNotFound, State: "Marathon still has it", Try: t.deletion()}
}

func (t testInstance) try(f plan.Facts, turn steps.Turn, excused func(string) bool) steps.Move {
	got, err := t.app.one().Decode[struct{ App shown }](f)
	answer, _ := t.app.one().In(f)
	switch {
	case turn.Expired:
		return steps.Move{Try: t.deletion()}
	case answer.Status == http.StatusNotFound && turn.Sent == 0:
		return steps.Move{Send: new(t.app.request(http.MethodPost, list, t.app.def))}
	case err != nil:
		return steps.Move{State: problem(err)}
	}
	now := got.App
	switch failed := now.Failure.State != "" && now.Failure.Version == now.Version; {
	case failed && !excused(now.Failure.Message):
		return steps.Move{Fail: "it ended with " + now.Failure.State + ": " + now.Failure.Message, Try: t.deletion()}
	case failed, now.TasksHealthy > 0:
		return steps.Move{Done: true}
	case now.TasksRunning > 0 && len(now.HealthChecks) == 0:
		return steps.Move{State: "it runs", Done: true, Settle: uncheckedRun}
	case now.TasksRunning+now.TasksStaged == 0:
		return steps.Move{State: "no offer has had room for it", Done: true, Settle: offerPatience}
	}
	return steps.Move{State: "it isn't healthy yet"}
}
