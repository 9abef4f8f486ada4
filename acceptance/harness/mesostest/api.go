//go:build acceptance

package mesostest

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
	"github.com/clusterform/clusterform/steps/lab"
)

// GetJSON gets JSON from a daemon, as somebody outside does.
func GetJSON(url string, into any) error {
	r, b, err := Get(url)
	if rest, plain := strings.CutPrefix(url, "http:"); err != nil && plain {
		// A TLS-only daemon closes plain connections.
		r, b, err = Get("https:" + rest)
	}
	if err != nil {
		return err
	}
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, r.Status)
	}
	return json.Unmarshal(b, into)
}

// OperatorSecrets are secrets of the principal "ops" that suites gave to daemons.
var OperatorSecrets = []string{"sesame-ops", "sesame-ops-new"}

// Get asks a daemon, first without a login and then with each of OperatorSecrets.
func Get(url string) (r *http.Response, body []byte, err error) {
	c := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for _, secret := range append([]string{""}, OperatorSecrets...) {
		q, err := http.NewRequest(http.MethodGet, url, nil)
		if err != nil {
			return nil, nil, err
		}
		if secret != "" {
			q.SetBasicAuth("ops", secret)
		}
		if r, err = c.Do(q); err != nil {
			return nil, nil, err
		}
		body, err = io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode != http.StatusUnauthorized {
			return r, body, err
		}
	}
	return r, body, nil
}

// Metrics returns the metrics of the master at an address.
func Metrics(address string) (map[string]float64, error) {
	out := map[string]float64{}
	err := GetJSON("http://"+address+":5050/metrics/snapshot", &out)
	return out, err
}

// Leader asks all masters and wants exactly one that leads, with the registrar
// recovered on all of them.
func Leader(t *testing.T, s *lab.State, masters ...string) string {
	t.Helper()
	var leads []string
	for _, h := range masters {
		m, err := Metrics(suite.Address(t, s, h))
		if err != nil {
			t.Fatalf("master %s: %v", h, err)
		}
		if m["master/elected"] == 1 {
			leads = append(leads, h)
		}
		if m["registrar/log/recovered"] != 1 {
			t.Errorf("the registrar's log is not recovered on %s: %v", h, m["registrar/log/recovered"])
		}
	}
	if len(leads) != 1 {
		t.Fatalf("one master shall lead, and these do: %v", leads)
	}
	return leads[0]
}

// Agent is an agent as the leading master lists it.
type Agent struct {
	ID         string         `json:"id"`
	Hostname   string         `json:"hostname"`
	Active     bool           `json:"active"`
	Attributes map[string]any `json:"attributes"`
}

// ActiveAgents lists the active agents by address.
func ActiveAgents(t *testing.T, s *lab.State, leader string) map[string]Agent {
	t.Helper()
	var view struct{ Slaves []Agent }
	if err := GetJSON("http://"+suite.Address(t, s, leader)+":5050/slaves", &view); err != nil {
		t.Fatal(err)
	}
	out := map[string]Agent{}
	for _, a := range view.Slaves {
		if a.Active {
			out[a.Hostname] = a
		}
	}
	return out
}

// WantAgents fails unless exactly these hosts have an active agent.
func WantAgents(t *testing.T, s *lab.State, leader string, hosts ...string) map[string]Agent {
	t.Helper()
	got := ActiveAgents(t, s, leader)
	// After a failover, agents take some seconds to register with the new leader.
	for limit := time.Now().Add(45 * time.Second); len(got) < len(hosts) && time.Now().Before(limit); time.Sleep(500 * time.Millisecond) {
		got = ActiveAgents(t, s, leader)
	}
	for _, h := range hosts {
		if _, ok := got[suite.Address(t, s, h)]; !ok {
			t.Errorf("the agent of %s is not registered: %v", h, got)
		}
	}
	if len(got) != len(hosts) {
		t.Errorf("%d agents are registered, want those of %v: %v", len(got), hosts, got)
	}
	return got
}

// PIDs lists the process ids of the daemons on these hosts.
func PIDs(t *testing.T, s *lab.State, hosts ...string) string {
	t.Helper()
	var b strings.Builder
	for _, h := range hosts {
		fmt.Fprintf(&b, "%s: %s\n", h, strings.ReplaceAll(suite.On(t, s, h, "systemctl show -p MainPID --value zookeeper mesos-master mesos-slave 2>/dev/null || :"), "\n", " "))
	}
	return b.String()
}

// CallOperatorAPI calls the operator API as an operator does, without clusterform.
func CallOperatorAPI(t *testing.T, s *lab.State, method, path, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+suite.Address(t, s, "m1")+":5050"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("ops", RuntimeSecret)
	switch {
	case strings.HasPrefix(body, "slaveId="):
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	case body != "":
		req.Header.Set("Content-Type", "application/json")
	}
	c := http.Client{Timeout: 5 * time.Second}
	res, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, _ := io.ReadAll(res.Body)
	if res.StatusCode/100 != 2 {
		t.Fatalf("%s %s: %s: %s", method, path, res.Status, b)
	}
	return string(b)
}

// MarathonLeader asks the instance on a host who leads.
func MarathonLeader(address string) (string, error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+address+":8080/v2/leader", nil)
	if err != nil {
		return "", err
	}
	req.SetBasicAuth("ops", "open-sesame-http")
	resp, err := (&http.Client{Timeout: 2 * time.Second}).Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var said struct {
		Leader string `json:"leader"`
	}
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s", resp.Status)
	}
	err = json.NewDecoder(resp.Body).Decode(&said)
	return said.Leader, err
}

// KeepRunning runs tasks on a cluster. The result fails the test unless they are still the first ones.
func KeepRunning(t *testing.T, s *lab.State, master string, tasks int) (undisturbed func(after string)) {
	t.Helper()
	w := workload.Start(workload.Config{Masters: []string{"http://" + suite.Address(t, s, master) + ":5050"}, Tasks: tasks})
	t.Cleanup(func() { _ = w.Stop() }) // the cluster may be gone
	processes := func() (all string) {
		for _, h := range s.Hosts {
			all += suite.On(t, s, h.Name, "grep -las '8639[9]' /proc/[0-9]*/cmdline || :")
		}
		return all
	}
	suite.Eventually(t, "the tasks to run", func() bool { return w.Running() == tasks })
	first := processes()
	if strings.Count(first, "\n") < tasks {
		t.Fatalf("%d tasks run, with these processes: %q", tasks, first)
	}
	return func(after string) {
		t.Helper()
		if now := processes(); now != first {
			t.Fatalf("after %s, the processes of tasks are\n%sand were\n%s", after, now, first)
		}
	}
}
