//go:build acceptance

package acceptance

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

// TestAcceptanceOneMasterBecomesThree replaces the registry of a single master by a new one on
// three masters, which needs the user's consent. Agents, weights and quotas must be the same.
func TestAcceptanceOneMasterBecomesThree(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accrebuild", javaBase, "m1", "m2", "m3", "a1", "a2")
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	d := quickstart(t, s, masters[:1], agents)
	must(t, d, 0, "apply", "-auto-approve")
	before := wantAgents(t, s, "m1", agents...)
	operate(t, s, "PUT", "/weights", `[{"role":"db","weight":2.5}]`)
	operate(t, s, "POST", "/api/v1", `{"type":"UPDATE_QUOTA","update_quota":{"quota_configs":[{"role":"db","guarantees":{"cpus":{"value":0.2}}}]}}`)
	operate(t, s, "POST", "/maintenance/schedule", `{"windows":[{"machine_ids":[{"hostname":"elsewhere","ip":"10.99.0.1"}],"unavailability":{"start":{"nanoseconds":1}}}]}`)

	members(t, d, s, masters, agents)
	r := must(t, d, 7, "plan")
	want(t, r.Stderr, "holds the registry alone", "rebuild_registry = true")
	edit(t, d, "main.cf.hcl", "  masters {\n", "  masters {\n    rebuild_registry = true\n")
	r = must(t, d, 0, "plan")
	want(t, r.Stdout, "irreversible", "a registry of all masters", "weights, quotas")
	// The master exits if ZooKeeper takes longer to grow than its session lasts.
	text, code := applied(t, d, func(l line, _ *os.Process) {
		if l.Type == "apply_complete" && l.Hook.Resource.Addr == `zookeeper.main.server["m1"].gate` {
			on(t, s, "m1", "systemctl stop mesos-master")
		}
	})
	if code != 0 {
		t.Fatalf("apply ended with %d:\n%s", code, text)
	}
	must(t, d, 0, "plan", "-detailed-exitcode")

	leads := leader(t, s, masters...)
	after := wantAgents(t, s, leads, agents...)
	for h, a := range after {
		if a.ID != before[h].ID {
			t.Errorf("%s was %s and is %s", h, before[h].ID, a.ID)
		}
	}
	for path, held := range map[string]string{"/weights": `"weight":2.5`, "/quota": `"cpus":{"value":0.2}`, "/maintenance/schedule": "elsewhere"} {
		res, err := http.Get("http://" + address(t, s, leads) + ":5050" + path)
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(res.Body)
		if res.Body.Close(); !strings.Contains(string(got), held) {
			t.Errorf("%s lacks %s: %s", path, held, got)
		}
	}
}
