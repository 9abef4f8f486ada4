//go:build acceptance

package mesos

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceOneMasterBecomesThree replaces the registry of a single master by a new one on
// three masters, which needs the user's consent. Agents, weights and quotas must be the same.
func TestAcceptanceOneMasterBecomesThree(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accrebuild", suite.JavaBase, "m1", "m2", "m3", "a1", "a2")
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	d := quickstart(t, s, masters[:1], agents)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	before := mesostest.WantAgents(t, s, "m1", agents...)
	mesostest.CallOperatorAPI(t, s, "PUT", "/weights", `[{"role":"db","weight":2.5}]`)
	mesostest.CallOperatorAPI(t, s, "POST", "/api/v1", `{"type":"UPDATE_QUOTA","update_quota":{"quota_configs":[{"role":"db","guarantees":{"cpus":{"value":0.2}}}]}}`)
	mesostest.CallOperatorAPI(t, s, "POST", "/maintenance/schedule", `{"windows":[{"machine_ids":[{"hostname":"elsewhere","ip":"10.99.0.1"}],"unavailability":{"start":{"nanoseconds":1}}}]}`)

	members(t, d, s, masters, agents)
	r := suite.Must(t, d, 7, "plan")
	suite.Want(t, r.Stderr, "holds the registry alone", "rebuild_registry = true")
	suite.Edit(t, d, "main.cf.hcl", "  masters {\n", "  masters {\n    rebuild_registry = true\n")
	r = suite.Must(t, d, 0, "plan")
	suite.Want(t, r.Stdout, "irreversible", "a registry of all masters", "weights, quotas")
	// The master exits if ZooKeeper takes longer to grow than its session lasts.
	text, code := suite.FollowApply(t, d, func(l suite.Event, _ *os.Process) {
		if l.Type == "apply_complete" && l.Hook.Resource.Addr == `zookeeper.main.server["m1"].gate` {
			suite.On(t, s, "m1", "systemctl stop mesos-master")
		}
	})
	if code != 0 {
		t.Fatalf("apply ended with %d:\n%s", code, text)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	leads := mesostest.Leader(t, s, masters...)
	after := mesostest.WantAgents(t, s, leads, agents...)
	for h, a := range after {
		if a.ID != before[h].ID {
			t.Errorf("%s was %s and is %s", h, before[h].ID, a.ID)
		}
	}
	for path, held := range map[string]string{"/weights": `"weight":2.5`, "/quota": `"cpus":{"value":0.2}`, "/maintenance/schedule": "elsewhere"} {
		res, err := http.Get("http://" + suite.Address(t, s, leads) + ":5050" + path)
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(res.Body)
		if res.Body.Close(); !strings.Contains(string(got), held) {
			t.Errorf("%s lacks %s: %s", path, held, got)
		}
	}
}
