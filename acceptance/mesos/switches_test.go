//go:build acceptance

package mesos

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceSwitches switches TLS on and off, and authentication on, on a running cluster,
// and gives an agent a new secret. Each change is one apply with as many passes as needed,
// while an onlooker counts leaders and agents.
func TestAcceptanceSwitches(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accswitch", suite.JavaBase, "m1", "a1", "a2")
	d := quickstart(t, s, []string{"m1"}, []string{"a1", "a2"})
	ca := fixture.Certificates(t, func(name string, data []byte) { suite.Write(t, d, name, string(data)) }, suite.Address(t, s, "m1"), suite.Address(t, s, "a1"), suite.Address(t, s, "a2"))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	before := mesostest.WantAgents(t, s, "m1", "a1", "a2")
	look := func() *onlooker { return lookOn(t, suite.Address(t, s, "m1"), ca, before) }
	const end = "  # Never more than"
	empty := func() { t.Helper(); suite.Must(t, d, 0, "plan", "-detailed-exitcode") }

	t.Run("TLS is switched on", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", end, mesostest.SwitchedTLSHCL+"\n"+end)
		r := suite.Must(t, d, 2, "plan", "-detailed-exitcode")
		suite.Want(t, r.Stdout, "takes 2 passes", "TLS beside plain connections")
		w := look()
		// Kill the run when its second pass begins on the master.
		k := suite.ApplyAndKill(t, d, suite.KillPoint{Event: 2, Of: func(l suite.Event) bool {
			return l.Type == "apply_start" && l.Hook.Resource.Addr == `mesos.prod.master["m1"].service`
		}})
		if k.Over {
			t.Fatalf("the run ended by itself, with %d, before its second pass:\n%s", k.Code, k.Text)
		}
		suite.Must(t, d, 0, "apply", "-auto-approve", "-lock-timeout=60s")
		w.check(t, "https")
		empty()
		for _, h := range []string{"m1:5050", "a1:5051", "a2:5051"} {
			name, port, _ := strings.Cut(h, ":")
			if r, err := http.Get("http://" + suite.Address(t, s, name) + ":" + port + "/version"); err == nil {
				r.Body.Close()
				t.Errorf("%s still takes plain connections: %s", h, r.Status)
			}
		}
	})

	t.Run("clients need a certificate, and then no TLS", func(t *testing.T) {
		back := suite.Edit(t, d, "main.cf.hcl", "  ssl {\n", "  ssl {\n    require_client = true\n")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		empty()
		back()
		// TLS-only daemons must also accept plain connections now.
		back = suite.Edit(t, d, "main.cf.hcl", "  ssl {\n", "  ssl {\n    support_downgrade = true\n")
		refusal := suite.Must(t, d, 7, "apply", "-auto-approve").Stderr
		suite.Want(t, suite.OneLine(refusal), "the demand for client certificates")
		if r := suite.Must(t, d, 2, "plan", "-detailed-exitcode", "-allow=access"); strings.Contains(r.Stdout, "passes") {
			t.Errorf("it takes several passes:\n%s", r.Stdout)
		}
		suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=access")
		empty()
		for h, a := range mesostest.WantAgents(t, s, "m1", "a1", "a2") {
			if a.ID != before[h].ID {
				t.Errorf("the agent of %s was %s and is %s", h, before[h].ID, a.ID)
			}
		}
		back()
		suite.Must(t, d, 0, "apply", "-auto-approve")
		empty()
	})

	t.Run("TLS is switched off", func(t *testing.T) {
		back := suite.Edit(t, d, "main.cf.hcl", "  ssl {\n", "  ssl {\n    enabled = false\n")
		suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes")
		w := look()
		suite.Must(t, d, 0, "apply", "-auto-approve")
		w.check(t, "http")
		empty()
		back()
		suite.Edit(t, d, "main.cf.hcl", mesostest.SwitchedTLSHCL+"\n", "")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		empty()
		suite.Want(t, suite.On(t, s, "a1", "ls /etc/mesos/ssl 2>&1 || :"), "No such file")
	})

	t.Run("authentication is switched on", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", end, mesostest.SwitchedReservationHCL+"\n"+end)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Edit(t, d, "main.cf.hcl", end, mesostest.SwitchedAuthHCL+"\n"+end)
		suite.Edit(t, d, "main.cf.hcl", `launcher       = "posix"`, "launcher       = \"posix\"\n    credential     = \"agent\"")
		suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes", "credentials distributed, not required yet")

		// The last pass would be refused, so the first one changes nothing.
		running := mesostest.PIDs(t, s, "m1", "a1", "a2")
		back := suite.Edit(t, d, "main.cf.hcl", `role      = "db"`, `role      = "db"`+"\n"+`principal = "ops"`)
		suite.Want(t, suite.OneLine(suite.Must(t, d, 7, "apply", "-auto-approve").Stderr), `The later pass "as declared" would be refused`)
		if now := mesostest.PIDs(t, s, "m1", "a1", "a2"); now != running {
			t.Errorf("the processes\n%sbecame\n%s", running, now)
		}
		back()

		w := look()
		r := suite.Must(t, d, 0, "apply", "-auto-approve")
		w.check(t, "http")
		if strings.Contains(r.Stdout+r.Stderr, "sesame") {
			t.Error("a secret is shown")
		}
		empty()
		suite.Want(t, suite.On(t, s, "m1", "tr '\\0' '\\n' </proc/$(systemctl show -p MainPID --value mesos-master)/cmdline"), "--authenticate_agents=true")
	})

	t.Run("a secret is changed", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", `"sesame-agent"`, `"sesame-again"`)
		suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes", "new secrets distributed to the agents")
		w := look()
		suite.Must(t, d, 0, "apply", "-auto-approve")
		w.check(t, "http")
		empty()
		suite.Want(t, suite.On(t, s, "a1", "cat /etc/mesos/credential.json"), "sesame-again")
	})

	suite.Must(t, d, 0, "destroy", "-auto-approve")
}

// onlooker asks a master every 200 ms who leads and which agents it has, with TLS
// or without it, whichever it takes.
type onlooker struct {
	mu       sync.Mutex
	problems []string
	samples  int
	scheme   string // of the last answer
	stop     chan struct{}
	done     sync.WaitGroup
}

// back is how long an agent may be missing at its master: the master's start, its
// election and the agent's own pause before it registers again.
const back = mesostest.MasterElection + 15*time.Second

func lookOn(t *testing.T, master string, ca *x509.CertPool, agents map[string]mesostest.Agent) *onlooker {
	t.Helper()
	w := &onlooker{stop: make(chan struct{})}
	c := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca}, DisableKeepAlives: true}}
	get := func(path string, into any) (scheme string, err error) {
		for _, scheme = range []string{"https", "http"} {
			var r *http.Response
			if r, err = c.Get(scheme + "://" + master + ":5050" + path); err != nil {
				continue
			}
			b, err := io.ReadAll(r.Body)
			r.Body.Close()
			if err == nil && r.StatusCode != http.StatusOK {
				err = fmt.Errorf("%s", r.Status)
			}
			if err == nil {
				err = json.Unmarshal(b, into)
			}
			return scheme, err
		}
		return "", err
	}
	w.done.Go(func() {
		began := time.Now()
		led, whole := began, began
		tick := time.NewTicker(mesostest.SampleInterval)
		defer tick.Stop()
		for {
			select {
			case <-w.stop:
				return
			case <-tick.C:
			}
			m := map[string]float64{}
			scheme, err := get("/metrics/snapshot", &m)
			var view struct{ Slaves []mesostest.Agent }
			if err == nil && m["master/elected"] == 1 {
				_, err = get("/slaves", &view)
			}
			w.mu.Lock()
			w.samples++
			now := began.Add(time.Duration(w.samples) * mesostest.SampleInterval)
			note := func(format string, args ...any) {
				w.problems = append(w.problems, fmt.Sprintf("after %s: ", now.Sub(began).Round(100*time.Millisecond))+fmt.Sprintf(format, args...))
			}
			if scheme != "" {
				w.scheme = scheme
			}
			if m["master/elected"] == 1 {
				led = now
			}
			here := 0
			for _, a := range view.Slaves {
				if a.Active && agents[a.Hostname].ID == a.ID {
					here++
				} else if agents[a.Hostname].ID != a.ID {
					note("the agent of %s is another one: %s", a.Hostname, a.ID)
				}
			}
			if here == len(agents) {
				whole = now
			}
			if now.Sub(led) > mesostest.MasterElection {
				note("no master has led for %s (%v)", now.Sub(led).Round(time.Second), err)
			}
			if now.Sub(whole) > back {
				note("%d of %d agents are there, for %s (%v)", here, len(agents), now.Sub(whole).Round(time.Second), err)
			}
			w.mu.Unlock()
		}
	})
	t.Cleanup(w.end)
	return w
}

func (w *onlooker) end() {
	if w.stop != nil {
		close(w.stop)
		w.done.Wait()
		w.stop = nil
	}
}

// check ends the watch. scheme is what the master must use in the end, http or https.
func (w *onlooker) check(t *testing.T, scheme string) {
	t.Helper()
	w.end()
	if w.samples < 5 || w.scheme != scheme {
		t.Errorf("%d samples were taken, the last one over %s, want %s", w.samples, w.scheme, scheme)
	}
	if len(w.problems) > 0 {
		t.Errorf("the cluster was hurt (%d of %d samples):\n%s", len(w.problems), w.samples, strings.Join(w.problems[:min(len(w.problems), 12)], "\n"))
	}
}
