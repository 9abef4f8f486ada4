//go:build acceptance

package mesos

import (
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// reserved is the agent's id and what is reserved on it, in JSON.
func reserved(t *testing.T, s *lab.State) (id, full string) {
	t.Helper()
	var view struct {
		Slaves []struct {
			ID   string
			Full json.RawMessage `json:"reserved_resources_full"`
		}
	}
	if err := json.Unmarshal([]byte(mesostest.CallOperatorAPI(t, s, "GET", "/slaves", "")), &view); err != nil || len(view.Slaves) != 1 {
		t.Fatalf("one agent is wanted: %v %+v", err, view)
	}
	return view.Slaves[0].ID, string(view.Slaves[0].Full)
}

// TestAcceptanceRuntime creates, changes and removes the state that masters keep: weight and
// quota of a role, a reservation and a volume. The masters require credentials.
func TestAcceptanceRuntime(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "rtcore", suite.JavaBase, "m1", "a1")
	bare := map[string]string{"m1": suite.Snapshot(t, s, "m1", false), "a1": suite.Snapshot(t, s, "a1", false)}
	d := quickstart(t, s, []string{"m1"}, []string{"a1"})
	suite.Edit(t, d, "main.cf.hcl", "  # Never more than", mesostest.RuntimeAuthHCL+"\n  # Never more than")
	without := suite.Edit(t, d, "main.cf.hcl", "  # Never more than", mesostest.RuntimeRoleHCL+mesostest.RuntimeReservationHCL+"\n  # Never more than")

	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	if strings.Contains(r.Stdout+r.Stderr, mesostest.RuntimeSecret) {
		t.Error("the secret is shown")
	}
	kept := func(when, weight, quota, reservations string) {
		t.Helper()
		if got := mesostest.CallOperatorAPI(t, s, "GET", "/weights", ""); got != weight {
			t.Errorf("%s the weights are %s, want %s", when, got, weight)
		}
		if got := mesostest.CallOperatorAPI(t, s, "GET", "/quota", ""); !strings.Contains(got, quota) {
			t.Errorf("%s the quota is %s, want %s", when, got, quota)
		}
		if _, got := reserved(t, s); got != reservations {
			t.Errorf("%s there is reserved\n%s\nwant\n%s", when, got, reservations)
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	}
	const mine = `"role":"db","reservation":{"principal":"ops","labels":{"labels":[{"key":"use","value":"db"}]}},"reservations":[{"type":"DYNAMIC","role":"db","principal":"ops","labels":{"labels":[{"key":"use","value":"db"}]}}]`
	const weight = `[{"role":"db","weight":2.5}]`
	const quota = `"configs":[{"role":"db","guarantees":{"cpus":{"value":0.5},"mem":{"value":256.0}},"limits":{"cpus":{"value":0.8}}}]`
	entry := func(name, typ, value string) string {
		return `{"name":"` + name + `","type":"` + typ + `",` + value + `,` + mine
	}
	cpus, disk, ports := entry("cpus", "SCALAR", `"scalar":{"value":0.5}`)+"}", entry("disk", "SCALAR", `"scalar":{"value":300.0}`)+"}", entry("ports", "RANGES", `"ranges":{"range":[{"begin":31000,"end":31009}]}`)+"}"
	volume := entry("disk", "SCALAR", `"scalar":{"value":200.0}`) + `,"disk":{"persistence":{"id":"data","principal":"ops"},"volume":{"container_path":"data","mode":"RW"}}}`
	whole := `{"db":[` + strings.Join([]string{cpus, disk, ports, volume}, ",") + `]}`
	kept("after the first apply", weight, quota, whole)
	if found := suite.On(t, s, "m1", "grep -rl "+mesostest.RuntimeSecret+" /var/lib/clusterform /var/log || :"); found != "" {
		t.Errorf("the secret is in %s", found)
	}

	t.Run("changed by hand", func(t *testing.T) {
		mesostest.CallOperatorAPI(t, s, "PUT", "/weights", `[{"role":"db","weight":7},{"role":"others","weight":3}]`)
		mesostest.CallOperatorAPI(t, s, "POST", "/api/v1", `{"type":"UPDATE_QUOTA","update_quota":{"quota_configs":[{"role":"db","limits":{"cpus":{"value":0.9}}}]}}`)
		id, _ := reserved(t, s)
		mesostest.CallOperatorAPI(t, s, "POST", "/unreserve", "slaveId="+id+"&resources="+url.QueryEscape("["+cpus+"]"))
		r := suite.Must(t, d, 2, "drift", "-json")
		wantSame(t, "drift", changed(suite.Events(t, r.Stdout), "resource_drift"), []string{
			`mesos.prod.reservation["db"].agent["a1"] on m1`, `mesos.prod.role["db"].quota on m1`, `mesos.prod.role["db"].weight on m1`,
		})
		was := mesostest.PIDs(t, s, "m1", "a1")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		if now := mesostest.PIDs(t, s, "m1", "a1"); now != was {
			t.Errorf("processes were restarted:\n%sbecame\n%s", was, now)
		}
		kept("after it was put back", `[{"role":"db","weight":2.5},{"role":"others","weight":3.0}]`, quota,
			`{"db":[`+strings.Join([]string{disk, ports, volume, cpus}, ",")+`]}`)
	})

	t.Run("a volume grows and shrinks", func(t *testing.T) {
		size := func(mb string) string {
			return entry("disk", "SCALAR", `"scalar":{"value":`+mb+`}`) + `,"disk":{"persistence":{"id":"data","principal":"ops"},"volume":{"container_path":"data","mode":"RW"}}}`
		}
		back := suite.Edit(t, d, "main.cf.hcl", `size = "200MB"`, `size = "300MB"`)
		suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, `volume\.data\.size +200 MB -> 300 MB`)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		if _, got := reserved(t, s); !strings.Contains(got, size("300.0")) {
			t.Errorf("there is reserved\n%s\nwant a volume\n%s", got, size("300.0"))
		}
		back()
		suite.Must(t, d, 0, "apply", "-auto-approve")
		if _, got := reserved(t, s); !strings.Contains(got, size("200.0")) {
			t.Errorf("there is reserved\n%s\nwant a volume\n%s", got, size("200.0"))
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("a volume is not lost by mistake", func(t *testing.T) {
		there := suite.Edit(t, d, "main.cf.hcl", "    volume \"data\" {\n      size = \"200MB\"\n      path = \"data\"\n    }\n", "")
		r := suite.Must(t, d, 7, "plan")
		suite.Want(t, r.Stderr+r.Stdout, `persistent volume "data"`, `would be destroyed\s+with its data`, `on_removal = "destroy"`)
		there()
		r = suite.Must(t, d, 7, "destroy", "-auto-approve")
		suite.Want(t, r.Stderr+r.Stdout, `persistent volume "data"`)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("taken out", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", `path = "data"`, `path = "data"`+"\n      on_removal = \"destroy\"")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		without()
		r := suite.Must(t, d, 2, "plan", "-detailed-exitcode")
		suite.Want(t, r.Stdout, "irreversible")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		// The leader still lists a role whose quota was removed.
		kept("after all was taken out", `[{"role":"db","weight":1.0},{"role":"others","weight":3.0}]`, `{"infos":[{"role":"db"}],"configs":[{"role":"db"}]}`, "{}")
	})

	t.Run("destroy", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", "  # Never more than", mesostest.RuntimeRoleHCL+strings.Replace(mesostest.RuntimeReservationHCL, `path = "data"`, `path = "data"`+"\n      on_removal = \"destroy\"", 1)+"\n  # Never more than")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Must(t, d, 0, "destroy", "-auto-approve")
		for h, b := range bare {
			suite.WantGone(t, b, suite.Snapshot(t, s, h, false), h)
		}
	})
}

// weightsFollowTheLeader changes a weight while another master leads than the one that
// clusterform asks, and once more while the leader restarts.
func weightsFollowTheLeader(t *testing.T, s *lab.State, d harness.Dir, masters []string) {
	suite.Edit(t, d, "main.cf.hcl", "  # Never more than", "  role \"db\" {\n    weight = 2.5\n  }\n\n  # Never more than")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	// leads waits until a master leads. If the leader was stopped, that takes as long as its
	// session.
	leads := func() string {
		for began := time.Now(); time.Since(began) < mesostest.MasterElection; time.Sleep(300 * time.Millisecond) {
			for _, h := range masters {
				if m, err := mesostest.Metrics(suite.Address(t, s, h)); err == nil && m["master/elected"] == 1 {
					return h
				}
			}
		}
		t.Fatal("no master leads")
		return ""
	}
	if leads() == "m1" {
		suite.On(t, s, "m1", "systemctl restart mesos-master")
	}
	kept := func(want string) {
		t.Helper()
		var got []struct {
			Role   string
			Weight float64
		}
		if err := mesostest.GetJSON("http://"+suite.Address(t, s, leads())+":5050/weights", &got); err != nil || len(got) != 1 || got[0].Role != "db" || number(got[0].Weight) != want {
			t.Errorf("the weights are %+v (%v), want %s", got, err, want)
		}
	}
	for leads() == "m1" {
		time.Sleep(300 * time.Millisecond)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Edit(t, d, "main.cf.hcl", "weight = 2.5", "weight = 3")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	kept("3")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	// The leader is gone, and the other masters still redirect to it.
	suite.Edit(t, d, "main.cf.hcl", "weight = 3", "weight = 4")
	suite.On(t, s, leads(), "systemctl restart mesos-master")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	kept("4")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
}

func number(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
