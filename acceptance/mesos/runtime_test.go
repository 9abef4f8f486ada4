//go:build acceptance

package acceptance

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/steps/lab"
)

const (
	runtimeSecret = "sesame-open"
	runtimeAuth   = `
  credential "ops" {
    secret = sensitive("` + runtimeSecret + `")
  }

  authentication {
    http_readwrite = true
    operator       = "ops"
  }
`
	runtimeRole = `
  role "db" {
    weight = 2.5
    quota {
      guarantees = { cpus = 0.5, mem = "256MB" }
      limits     = { cpus = 0.8 }
    }
  }
`
	runtimeReservation = `
  reservation "db" {
    role      = "db"
    hosts     = host.a
    resources = { cpus = 0.5, disk = "500MB", ports = "31000-31009" }
    labels    = { use = "db" }
    volume "data" {
      size = "200MB"
      path = "data"
    }
  }
`
)

// operate calls the operator API as an operator does, without clusterform.
func operate(t *testing.T, s *lab.State, method, path, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+address(t, s, "m1")+":5050"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("ops", runtimeSecret)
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

// reserved is the agent's id and what is reserved on it, in JSON.
func reserved(t *testing.T, s *lab.State) (id, full string) {
	t.Helper()
	var view struct {
		Slaves []struct {
			ID   string
			Full json.RawMessage `json:"reserved_resources_full"`
		}
	}
	if err := json.Unmarshal([]byte(operate(t, s, "GET", "/slaves", "")), &view); err != nil || len(view.Slaves) != 1 {
		t.Fatalf("one agent is wanted: %v %+v", err, view)
	}
	return view.Slaves[0].ID, string(view.Slaves[0].Full)
}

// TestAcceptanceRuntime creates, changes and removes the state that masters keep: weight and
// quota of a role, a reservation and a volume. The masters require credentials.
func TestAcceptanceRuntime(t *testing.T) {
	inTurn(t)
	s := newLab(t, "rtcore", javaBase, "m1", "a1")
	bare := map[string]string{"m1": snapshot(t, s, "m1", false), "a1": snapshot(t, s, "a1", false)}
	d := quickstart(t, s, []string{"m1"}, []string{"a1"})
	edit(t, d, "main.cf.hcl", "  # Never more than", runtimeAuth+"\n  # Never more than")
	without := edit(t, d, "main.cf.hcl", "  # Never more than", runtimeRole+runtimeReservation+"\n  # Never more than")

	r := must(t, d, 0, "apply", "-auto-approve")
	if strings.Contains(r.Stdout+r.Stderr, runtimeSecret) {
		t.Error("the secret is shown")
	}
	kept := func(when, weight, quota, reservations string) {
		t.Helper()
		if got := operate(t, s, "GET", "/weights", ""); got != weight {
			t.Errorf("%s the weights are %s, want %s", when, got, weight)
		}
		if got := operate(t, s, "GET", "/quota", ""); !strings.Contains(got, quota) {
			t.Errorf("%s the quota is %s, want %s", when, got, quota)
		}
		if _, got := reserved(t, s); got != reservations {
			t.Errorf("%s there is reserved\n%s\nwant\n%s", when, got, reservations)
		}
		must(t, d, 0, "plan", "-detailed-exitcode")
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
	if found := on(t, s, "m1", "grep -rl "+runtimeSecret+" /var/lib/clusterform /var/log || :"); found != "" {
		t.Errorf("the secret is in %s", found)
	}

	t.Run("changed by hand", func(t *testing.T) {
		operate(t, s, "PUT", "/weights", `[{"role":"db","weight":7},{"role":"others","weight":3}]`)
		operate(t, s, "POST", "/api/v1", `{"type":"UPDATE_QUOTA","update_quota":{"quota_configs":[{"role":"db","limits":{"cpus":{"value":0.9}}}]}}`)
		id, _ := reserved(t, s)
		operate(t, s, "POST", "/unreserve", "slaveId="+id+"&resources="+url.QueryEscape("["+cpus+"]"))
		r := must(t, d, 2, "drift", "-json")
		wantSame(t, "drift", changed(lines(t, r.Stdout), "resource_drift"), []string{
			`mesos.prod.reservation["db"].agent["a1"] on m1`, `mesos.prod.role["db"].quota on m1`, `mesos.prod.role["db"].weight on m1`,
		})
		was := pids(t, s, "m1", "a1")
		must(t, d, 0, "apply", "-auto-approve")
		if now := pids(t, s, "m1", "a1"); now != was {
			t.Errorf("processes were restarted:\n%sbecame\n%s", was, now)
		}
		kept("after it was put back", `[{"role":"db","weight":2.5},{"role":"others","weight":3.0}]`, quota,
			`{"db":[`+strings.Join([]string{disk, ports, volume, cpus}, ",")+`]}`)
	})

	t.Run("a volume grows and shrinks", func(t *testing.T) {
		size := func(mb string) string {
			return entry("disk", "SCALAR", `"scalar":{"value":`+mb+`}`) + `,"disk":{"persistence":{"id":"data","principal":"ops"},"volume":{"container_path":"data","mode":"RW"}}}`
		}
		back := edit(t, d, "main.cf.hcl", `size = "200MB"`, `size = "300MB"`)
		want(t, must(t, d, 2, "plan", "-detailed-exitcode").Stdout, `volume\.data\.size +200 MB -> 300 MB`)
		must(t, d, 0, "apply", "-auto-approve")
		if _, got := reserved(t, s); !strings.Contains(got, size("300.0")) {
			t.Errorf("there is reserved\n%s\nwant a volume\n%s", got, size("300.0"))
		}
		back()
		must(t, d, 0, "apply", "-auto-approve")
		if _, got := reserved(t, s); !strings.Contains(got, size("200.0")) {
			t.Errorf("there is reserved\n%s\nwant a volume\n%s", got, size("200.0"))
		}
		must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("a volume is not lost by mistake", func(t *testing.T) {
		there := edit(t, d, "main.cf.hcl", "    volume \"data\" {\n      size = \"200MB\"\n      path = \"data\"\n    }\n", "")
		r := must(t, d, 7, "plan")
		want(t, r.Stderr+r.Stdout, `persistent volume "data"`, `would be destroyed\s+with its data`, `on_removal = "destroy"`)
		there()
		r = must(t, d, 7, "destroy", "-auto-approve")
		want(t, r.Stderr+r.Stdout, `persistent volume "data"`)
		must(t, d, 0, "plan", "-detailed-exitcode")
	})

	t.Run("taken out", func(t *testing.T) {
		edit(t, d, "main.cf.hcl", `path = "data"`, `path = "data"`+"\n      on_removal = \"destroy\"")
		must(t, d, 0, "apply", "-auto-approve")
		without()
		r := must(t, d, 2, "plan", "-detailed-exitcode")
		want(t, r.Stdout, "irreversible")
		must(t, d, 0, "apply", "-auto-approve")
		// The leader still lists a role whose quota was removed.
		kept("after all was taken out", `[{"role":"db","weight":1.0},{"role":"others","weight":3.0}]`, `{"infos":[{"role":"db"}],"configs":[{"role":"db"}]}`, "{}")
	})

	t.Run("destroy", func(t *testing.T) {
		edit(t, d, "main.cf.hcl", "  # Never more than", runtimeRole+strings.Replace(runtimeReservation, `path = "data"`, `path = "data"`+"\n      on_removal = \"destroy\"", 1)+"\n  # Never more than")
		must(t, d, 0, "apply", "-auto-approve")
		must(t, d, 0, "destroy", "-auto-approve")
		for h, b := range bare {
			wantGone(t, b, snapshot(t, s, h, false), h)
		}
	})
}

// TestAcceptanceRuntimeFollowers changes a weight while another master leads than the one that
// clusterform asks, and once more while the leader restarts.
func TestAcceptanceRuntimeFollowers(t *testing.T) {
	inTurn(t)
	masters := []string{"m1", "m2", "m3"}
	s := newLab(t, "rtthree", javaBase, append(masters, "a1")...)
	d := quickstart(t, s, masters, []string{"a1"})
	edit(t, d, "main.cf.hcl", "  # Never more than", "  role \"db\" {\n    weight = 2.5\n  }\n\n  # Never more than")
	must(t, d, 0, "apply", "-auto-approve")
	// leads waits until a master leads. If the leader was stopped, that takes as long as its
	// session.
	leads := func() string {
		for began := time.Now(); time.Since(began) < electionMesos; time.Sleep(300 * time.Millisecond) {
			for _, h := range masters {
				if m, err := metrics(address(t, s, h)); err == nil && m["master/elected"] == 1 {
					return h
				}
			}
		}
		t.Fatal("no master leads")
		return ""
	}
	if leads() == "m1" {
		on(t, s, "m1", "systemctl restart mesos-master")
	}
	kept := func(want string) {
		t.Helper()
		var got []struct {
			Role   string
			Weight float64
		}
		if err := fetch("http://"+address(t, s, leads())+":5050/weights", &got); err != nil || len(got) != 1 || got[0].Role != "db" || number(got[0].Weight) != want {
			t.Errorf("the weights are %+v (%v), want %s", got, err, want)
		}
	}
	for leads() == "m1" {
		time.Sleep(300 * time.Millisecond)
	}
	must(t, d, 0, "plan", "-detailed-exitcode")
	edit(t, d, "main.cf.hcl", "weight = 2.5", "weight = 3")
	must(t, d, 0, "apply", "-auto-approve")
	kept("3")
	must(t, d, 0, "plan", "-detailed-exitcode")
	// The leader is gone, and the other masters still redirect to it.
	edit(t, d, "main.cf.hcl", "weight = 3", "weight = 4")
	on(t, s, leads(), "systemctl restart mesos-master")
	must(t, d, 0, "apply", "-auto-approve")
	kept("4")
	must(t, d, 0, "plan", "-detailed-exitcode")
}

func number(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
