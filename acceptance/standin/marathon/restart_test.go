package marathon

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func do(t *testing.T, m *Marathon, method, path, body string) string {
	t.Helper()
	w := httptest.NewRecorder()
	m.api(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	if w.Code >= 400 {
		t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	pump(t, m)
	return w.Body.String()
}

// TestRestart starts a Marathon with what the previous one has stored. It has the same
// framework and tasks. A deployment that was waiting ends as a success, although nothing runs.
func TestRestart(t *testing.T) {
	kept := memory{}
	m := lead(t, kept)
	framework := kept["state/framework-id"]
	do(t, m, "POST", "/v2/apps", `{"id":"/keep","cmd":"sleep 1000","cpus":0.1,"resourceLimits":{"cpus":1},"unreachableStrategy":{"inactiveAfterSeconds":1,"expungeAfterSeconds":2}}`)
	do(t, m, "POST", "/v2/apps", `{"id":"/wait","cmd":"sleep 1000","cpus":1000}`)
	if d := do(t, m, "GET", "/v2/deployments", ""); !strings.Contains(d, "/wait") {
		t.Fatal(d)
	}
	before := do(t, m, "GET", "/v2/apps//keep", "")

	m = lead(t, kept)
	if framework == "" || m.frameworkID != framework {
		t.Errorf("framework %q", m.frameworkID)
	}
	if after := do(t, m, "GET", "/v2/apps//keep", ""); after != before {
		t.Errorf("%s, want %s", after, before)
	}
	if d := do(t, m, "GET", "/v2/deployments", ""); d != "[]" {
		t.Error(d)
	}
	if a := do(t, m, "GET", "/v2/apps//wait", ""); !strings.Contains(a, `"instances":1,`) || !strings.Contains(a, `"tasksRunning":0,`) {
		t.Error(a)
	}
	if q := do(t, m, "GET", "/v2/queue", ""); !strings.Contains(q, `"count":1`) || !strings.Contains(q, `"id":"/wait"`) {
		t.Error(q)
	}
	do(t, m, "PUT", "/v2/apps//wait", `{"cpus":1}`) // no deployment locks the app
	if a := do(t, m, "GET", "/v2/apps//wait", ""); !strings.Contains(a, `"tasksRunning":1,`) {
		t.Error(a)
	}
}

// TestUpgradeBounds counts how many tasks serve during a rollout.
func TestUpgradeBounds(t *testing.T) {
	for _, c := range []struct {
		strategy    string
		least, most int
	}{
		{`{"minimumHealthCapacity":1,"maximumOverCapacity":1}`, 4, 8},
		{`{"minimumHealthCapacity":1,"maximumOverCapacity":0}`, 4, 5}, // one more than the strategy allows, or nothing would move
		{`{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}`, 2, 4},
		{`{"minimumHealthCapacity":0,"maximumOverCapacity":0}`, 0, 4},
	} {
		m := lead(t, memory{})
		do(t, m, "POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1000","cpus":0.1,"instances":4,"upgradeStrategy":`+c.strategy+`}`)
		least, most := 4, 4
		watch := func() {
			running, all := 0, 0
			for _, i := range m.instances {
				if i.State == "TASK_RUNNING" {
					running++
				}
				if i.active() {
					all++
				}
			}
			least, most = min(least, running), max(most, all)
		}
		pumped = watch
		do(t, m, "PUT", "/v2/apps//a", `{"env":{"A":"1"}}`)
		pumped = func() {}
		if least != c.least || most != c.most {
			t.Errorf("%s: %d to %d tasks, want %d to %d", c.strategy, least, most, c.least, c.most)
		}
		if a := do(t, m, "GET", "/v2/apps//a", ""); !strings.Contains(a, `"tasksRunning":4,`) || !strings.Contains(a, `"deployments":[]`) {
			t.Error(a)
		}
	}
}

// TestRolloutGoesOn has the leader end in the middle of a rollout: the next one
// finishes it.
func TestRolloutGoesOn(t *testing.T) {
	kept := memory{}
	m := lead(t, kept)
	do(t, m, "POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1000","cpus":0.1,"instances":3}`)
	w := httptest.NewRecorder()
	m.api(w, httptest.NewRequest("PUT", "/v2/apps//a", strings.NewReader(`{"env":{"A":"1"}}`)))
	if w.Code != 200 { // its calls to the master are still unanswered
		t.Fatal(w)
	}
	m = lead(t, kept)
	if d := do(t, m, "GET", "/v2/deployments", ""); !strings.Contains(d, w.Header().Get("Marathon-Deployment-Id")) {
		t.Error(d)
	}
	a := do(t, m, "GET", "/v2/apps//a", "")
	if version := m.state.app("/a").Version; !strings.Contains(a, `"tasksRunning":3,`) || strings.Count(a, `"version":"`+version) != 4 || do(t, m, "GET", "/v2/deployments", "") != "[]" {
		t.Error(a)
	}
}

// pass lets the health check of every running task succeed, and of those that start then.
func pass(t *testing.T, m *Marathon) {
	t.Helper()
	for again := true; again; pump(t, m) {
		again = false
		m.mu.Lock()
		for _, i := range m.instances {
			if i.State == "TASK_RUNNING" && !i.serves(i.Spec) {
				m.checked(i, i.Spec.HealthChecks[0], i.health.results[0], nil, true)
				again = true
				break
			}
		}
		m.mu.Unlock()
	}
}

// TestLeftover rolls back a version that no agent had room for. Its waiting instance blocks the
// next deployment until the upgrade strategy lets one task end, and the waiting one ends first.
func TestLeftover(t *testing.T) {
	m := lead(t, memory{})
	do(t, m, "POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1000","cpus":0.1,"instances":2,"healthChecks":[{"protocol":"COMMAND","command":{"value":"true"},"delaySeconds":3600}],
		"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}}`)
	pass(t, m)
	do(t, m, "PUT", "/v2/apps//a", `{"cpus":100}`)
	do(t, m, "PUT", "/v2/apps//a?force=true", `{"cpus":0.1}`)
	pass(t, m)
	if a := do(t, m, "GET", "/v2/apps//a", ""); !strings.Contains(a, `"tasksRunning":1,`) || strings.Contains(a, `"deployments":[]`) {
		t.Errorf("the rollback isn't blocked: %s", a)
	}
	do(t, m, "PUT", "/v2/apps//a?force=true", `{"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":0}}`)
	if a := do(t, m, "GET", "/v2/apps//a", ""); !strings.Contains(a, `"tasksHealthy":1,`) {
		t.Errorf("the healthy task ended: %s", a)
	}
	pass(t, m)
	if a := do(t, m, "GET", "/v2/apps//a", ""); !strings.Contains(a, `"tasksHealthy":2,`) || !strings.Contains(a, `"deployments":[]`) {
		t.Error(a)
	}
}

// TestLeaderEndsSurplus has the leader end while new tasks aren't healthy yet: the next one ends as
// many old ones as the app has too many.
func TestLeaderEndsSurplus(t *testing.T) {
	kept := memory{}
	m := lead(t, kept)
	do(t, m, "POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1000","cpus":0.1,"healthChecks":[{"protocol":"COMMAND","command":{"value":"true"},"delaySeconds":3600}]}`)
	pass(t, m)
	do(t, m, "PUT", "/v2/apps//a", `{"env":{"A":"1"}}`)
	if a := do(t, m, "GET", "/v2/apps//a", ""); !strings.Contains(a, `"tasksRunning":2,`) {
		t.Fatal(a)
	}
	m = lead(t, kept)
	pump(t, m)
	if a := do(t, m, "GET", "/v2/apps//a", ""); !strings.Contains(a, `"tasksRunning":1,`) || !strings.Contains(a, `"tasksHealthy":0,`) {
		t.Error(a)
	}
}
