//go:build acceptance

package standin_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// TestMetronome has a job run, fail and stop, and the leader killed while it runs.
func TestMetronome(t *testing.T) {
	t.Parallel()
	m := newMarathons(t)
	ports, nodes := []int{freePort(t), freePort(t)}, []*process{nil, nil}
	base := func(n int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[n]) }
	for n := range nodes {
		nodes[n] = startVersion(t, "0.6.48", "metronome", []string{"METRONOME_ZK_URL=" + m.zk + "/metronome", "METRONOME_MESOS_MASTER_URL=" + m.zk + "/mesos", "METRONOME_ZK_SESSION_TIMEOUT=4000",
			"METRONOME_LEADER_ELECTION_HOSTNAME=127.0.0.1", "METRONOME_PLAY_SERVER_HTTP_PORT=" + strconv.Itoa(ports[n])})
		waitFor(t, "Metronome to answer", func() bool {
			a, err := try(http.MethodGet, base(n)+"/info", nil, "")
			return err == nil && a.status == 200
		})
	}
	call := func(n int, method, path, body string, status int) answer {
		t.Helper()
		a := request(t, method, base(n)+path, http.Header{"Content-Type": {"application/json"}}, body)
		if a.status != status {
			t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
		}
		return a
	}
	leader := fmt.Sprintf("127.0.0.1:%d", ports[0])
	if own, other := call(0, "GET", "/info", "", 200).header.Get("X-Leader"), call(1, "GET", "/info", "", 200).header.Get("X-Leader"); own != "" || other != leader {
		t.Errorf("the leader names %q as leader, and the other one %q", own, other)
	}
	const job = `{"id": "a.b", "run": {"cmd": "%s", "cpus": 0.1, "mem": 32, "disk": 0, "placement": {"constraints": [{"attribute": "hostname", "operator": "EQ", "value": "127.0.0.1"}]}}, "schedules": [{"id": "default", "cron": "0  2 * * 7"}]%s}`
	call(1, "POST", "/v0/scheduled-jobs", fmt.Sprintf(job, "true", `, "x": 1`), 422)
	call(1, "POST", "/v0/scheduled-jobs", fmt.Sprintf(job, "true", ""), 201)
	call(1, "POST", "/v0/scheduled-jobs", fmt.Sprintf(job, "true", ""), 409)
	shown := call(1, "GET", "/v1/jobs/a.b?embed=schedules", "", 200).body
	for _, want := range []string{`"operator":"IS"`, `"cron":"0 2 * * 0"`, `"timezone":"UTC"`, `"policy":"NEVER"`, `"nextRunAt":`} {
		if !strings.Contains(shown, want) {
			t.Errorf("%s is missing in %s", want, shown)
		}
	}
	past := func(n int, want string) {
		t.Helper()
		waitFor(t, want, func() bool {
			a, err := try("GET", base(n)+"/v1/jobs/a.b?embed=historySummary", nil, "")
			return err == nil && strings.Contains(a.body, want)
		})
	}
	call(1, "POST", "/v1/jobs/a.b/runs", "", 201)
	past(1, `"successCount":1`)
	call(1, "PUT", "/v0/scheduled-jobs/a.b", fmt.Sprintf(job, "exit 3", ""), 200)
	call(1, "POST", "/v1/jobs/a.b/runs", "", 201)
	past(1, `"failureCount":1`)
	call(1, "PUT", "/v0/scheduled-jobs/a.b", fmt.Sprintf(job, "sleep 1000", ""), 200)
	call(1, "POST", "/v1/jobs/a.b/runs", "", 201)
	waitFor(t, "it to run", func() bool {
		return strings.Contains(call(1, "GET", "/v1/jobs/a.b/runs", "", 200).body, "TASK_RUNNING")
	})
	call(1, "DELETE", "/v1/jobs/a.b", "", 409)

	nodes[0].signal(syscall.SIGKILL)
	<-nodes[0].done
	if a := request(t, "GET", base(1)+"/v1/jobs", nil, ""); a.status != 500 || strings.Contains(a.body, "message") {
		t.Errorf("%d %s", a.status, a.body)
	}
	waitFor(t, "the other one to lead", func() bool {
		a, err := try("GET", base(1)+"/v1/jobs/a.b/runs", nil, "")
		return err == nil && strings.Contains(a.body, "ACTIVE")
	})
	call(1, "DELETE", "/v1/jobs/a.b?stopCurrentJobRuns=true", "", 200)
	waitFor(t, "its task to end", func() bool {
		return strings.Contains(tasksOf(t, m.master).body, `"tasks":[]`)
	})
}
