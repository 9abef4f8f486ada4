//go:build acceptance

package mesos

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceVerify runs tasks on the agents of a small cluster: all well, one
// deactivated, an agent that restarts under its task, and a run that is killed.
func TestAcceptanceVerify(t *testing.T) {
	suite.InTurn(t)
	agents := []string{"a1", "a2"}
	s := suite.NewLab(t, "accverify", suite.JavaBase, "m1", "a1", "a2")
	d := quickstart(t, s, []string{"m1"}, agents)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	base := fmt.Sprintf("http://%s:5050", suite.Address(t, s, "m1"))
	known := mesostest.WantAgents(t, s, "m1", agents...)
	ask := func(path, body string) string {
		var resp *http.Response
		var err error
		if body == "" {
			resp, err = http.Get(base + path)
		} else {
			resp, err = http.Post(base+path, "application/json", strings.NewReader(body))
		}
		if err != nil {
			t.Error(err)
			return ""
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return string(text)
	}
	running := func(n int) bool {
		return strings.Contains(ask("/metrics/snapshot", ""), fmt.Sprintf(`"master/tasks_running":%d.0,`, n))
	}
	nothing := func() {
		t.Helper()
		var f struct{ Frameworks []any }
		if err := json.Unmarshal([]byte(ask("/frameworks", "")), &f); err != nil || len(f.Frameworks) > 0 {
			t.Errorf("frameworks are left: %v %v", f.Frameworks, err)
		}
		suite.Want(t, suite.On(t, s, "m1", "ls /var/lib/clusterform/*/canary 2>&1 || :"), "No such file")
	}

	r := suite.Must(t, d, 0, "verify", "-command=echo hello", "-reach=127.0.0.1:1")
	for _, h := range agents {
		suite.Want(t, r.Stdout, h+`\s+ran in .*memory_limit.*:5050 open.*127\.0\.0\.1:1 closed`, `\| hello`)
	}
	nothing()

	ask("/api/v1", fmt.Sprintf(`{"type":"DEACTIVATE_AGENT","deactivate_agent":{"agent_id":{"value":%q}}}`, known[suite.Address(t, s, "a2")].ID))
	r = suite.Must(t, d, 1, "verify", "-json")
	suite.Want(t, r.Stdout, `"host":"a1".*"passed":true`)
	suite.Want(t, r.Stdout+r.Stderr, "Agent takes no tasks", "deactivated")
	ask("/api/v1", fmt.Sprintf(`{"type":"REACTIVATE_AGENT","reactivate_agent":{"agent_id":{"value":%q}}}`, known[suite.Address(t, s, "a2")].ID))
	nothing()

	// The next run removes the framework that a killed run has left.
	ctx, cancel := context.WithCancel(t.Context())
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		d.Run(ctx, "verify", "-command=sleep 100")
	}()
	suite.Eventually(t, "the tasks to run", func() bool { return running(2) })
	cancel()
	<-gone
	if !strings.Contains(suite.On(t, s, "m1", "cat /var/lib/clusterform/*/canary"), "-0") {
		t.Error("the id of the framework was not kept")
	}
	suite.Must(t, d, 0, "verify", "a1")
	nothing()

	// The agent restarts while a task of a checkpointing framework runs. systemd must not stop
	// the task's executor with the unit.
	began := time.Now()
	go func() {
		for !running(1) && time.Since(began) < 20*time.Second {
			time.Sleep(200 * time.Millisecond)
		}
		suite.On(t, s, "a1", "systemctl restart mesos-slave")
	}()
	r = suite.Must(t, d, 0, "verify", "-command=sleep 4; echo still here", "a1")
	suite.Want(t, r.Stdout, `\| still here`)
	nothing()
}
