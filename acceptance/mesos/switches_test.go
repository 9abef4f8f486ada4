//go:build acceptance

package acceptance

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	switchedTLS = `
  ssl {
    certificate   = file("tls/cert.pem")
    key           = sensitive(file("tls/key.pem"))
    ca            = file("tls/ca.pem")
    verify_server = true
  }
`
	switchedReservation = `
  reservation "db" {
    hosts     = host.a["a1"]
    role      = "db"
    resources = { disk = "100MB" }
    volume "v" {
      path       = "v"
      size       = "20MB"
      on_removal = "destroy"
    }
  }
`
	switchedAuth = `
  credential "ops" { secret = sensitive("sesame-ops") }
  credential "agent" { secret = sensitive("sesame-agent") }

  authentication {
    agents         = true
    http_readwrite = true
    operator       = "ops"
  }
`
)

// TestAcceptanceSwitches switches TLS on and off, and authentication on, on a running cluster,
// and gives an agent a new secret. Each change is one apply with as many passes as needed,
// while an onlooker counts leaders and agents.
func TestAcceptanceSwitches(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accswitch", javaBase, "m1", "a1", "a2")
	d := quickstart(t, s, []string{"m1"}, []string{"a1", "a2"})
	ca := certificates(t, func(name string, data []byte) { write(t, d, name, string(data)) }, address(t, s, "m1"), address(t, s, "a1"), address(t, s, "a2"))
	must(t, d, 0, "apply", "-auto-approve")
	before := wantAgents(t, s, "m1", "a1", "a2")
	look := func() *onlooker { return lookOn(t, address(t, s, "m1"), ca, before) }
	const end = "  # Never more than"
	empty := func() { t.Helper(); must(t, d, 0, "plan", "-detailed-exitcode") }

	t.Run("TLS is switched on", func(t *testing.T) {
		edit(t, d, "main.cf.hcl", end, switchedTLS+"\n"+end)
		r := must(t, d, 2, "plan", "-detailed-exitcode")
		want(t, r.Stdout, "takes 2 passes", "TLS beside plain connections")
		w := look()
		// Kill the run when its second pass begins on the master.
		k := applyAndKill(t, d, when{event: 2, of: func(l line) bool {
			return l.Type == "apply_start" && l.Hook.Resource.Addr == `mesos.prod.master["m1"].service`
		}})
		if k.over {
			t.Fatalf("the run ended by itself, with %d, before its second pass:\n%s", k.code, k.text)
		}
		must(t, d, 0, "apply", "-auto-approve", "-lock-timeout=60s")
		w.check(t, "https")
		empty()
		for _, h := range []string{"m1:5050", "a1:5051", "a2:5051"} {
			name, port, _ := strings.Cut(h, ":")
			if r, err := http.Get("http://" + address(t, s, name) + ":" + port + "/version"); err == nil {
				r.Body.Close()
				t.Errorf("%s still takes plain connections: %s", h, r.Status)
			}
		}
	})

	t.Run("clients need a certificate, and then no TLS", func(t *testing.T) {
		back := edit(t, d, "main.cf.hcl", "  ssl {\n", "  ssl {\n    require_client = true\n")
		must(t, d, 0, "apply", "-auto-approve")
		empty()
		back()
		// TLS-only daemons must also accept plain connections now.
		back = edit(t, d, "main.cf.hcl", "  ssl {\n", "  ssl {\n    support_downgrade = true\n")
		if r := must(t, d, 2, "plan", "-detailed-exitcode"); strings.Contains(r.Stdout, "passes") {
			t.Errorf("it takes several passes:\n%s", r.Stdout)
		}
		must(t, d, 0, "apply", "-auto-approve")
		empty()
		for h, a := range wantAgents(t, s, "m1", "a1", "a2") {
			if a.ID != before[h].ID {
				t.Errorf("the agent of %s was %s and is %s", h, before[h].ID, a.ID)
			}
		}
		back()
		must(t, d, 0, "apply", "-auto-approve")
		empty()
	})

	t.Run("TLS is switched off", func(t *testing.T) {
		back := edit(t, d, "main.cf.hcl", "  ssl {\n", "  ssl {\n    enabled = false\n")
		want(t, must(t, d, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes")
		w := look()
		must(t, d, 0, "apply", "-auto-approve")
		w.check(t, "http")
		empty()
		back()
		edit(t, d, "main.cf.hcl", switchedTLS+"\n", "")
		must(t, d, 0, "apply", "-auto-approve")
		empty()
		want(t, on(t, s, "a1", "ls /etc/mesos/ssl 2>&1 || :"), "No such file")
	})

	t.Run("authentication is switched on", func(t *testing.T) {
		edit(t, d, "main.cf.hcl", end, switchedReservation+"\n"+end)
		must(t, d, 0, "apply", "-auto-approve")
		edit(t, d, "main.cf.hcl", end, switchedAuth+"\n"+end)
		edit(t, d, "main.cf.hcl", `launcher       = "posix"`, "launcher       = \"posix\"\n    credential     = \"agent\"")
		want(t, must(t, d, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes", "credentials distributed, not required yet")

		// The last pass would be refused, so the first one changes nothing.
		running := pids(t, s, "m1", "a1", "a2")
		back := edit(t, d, "main.cf.hcl", `role      = "db"`, `role      = "db"`+"\n"+`principal = "ops"`)
		want(t, oneLine(must(t, d, 7, "apply", "-auto-approve").Stderr), `The later pass "as declared" would be refused`)
		if now := pids(t, s, "m1", "a1", "a2"); now != running {
			t.Errorf("the processes\n%sbecame\n%s", running, now)
		}
		back()

		w := look()
		r := must(t, d, 0, "apply", "-auto-approve")
		w.check(t, "http")
		if strings.Contains(r.Stdout+r.Stderr, "sesame") {
			t.Error("a secret is shown")
		}
		empty()
		want(t, on(t, s, "m1", "tr '\\0' '\\n' </proc/$(systemctl show -p MainPID --value mesos-master)/cmdline"), "--authenticate_agents=true")
	})

	t.Run("a secret is changed", func(t *testing.T) {
		edit(t, d, "main.cf.hcl", `"sesame-agent"`, `"sesame-again"`)
		want(t, must(t, d, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes", "new secrets distributed to the agents")
		w := look()
		must(t, d, 0, "apply", "-auto-approve")
		w.check(t, "http")
		empty()
		want(t, on(t, s, "a1", "cat /etc/mesos/credential.json"), "sesame-again")
	})

	must(t, d, 0, "destroy", "-auto-approve")
}

// certificates writes tls/cert.pem, tls/key.pem and tls/ca.pem for daemons at these addresses,
// and returns a pool that verifies them.
func certificates(t *testing.T, put func(name string, data []byte), addresses ...string) *x509.CertPool {
	t.Helper()
	key := func() *ecdsa.PrivateKey {
		k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	caKey, leafKey := key(), key()
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "an authority for a test"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "mesos"}, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, a := range addresses {
		leaf.IPAddresses = append(leaf.IPAddresses, net.ParseIP(a))
	}
	block := func(kind string, der []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
	}
	der, err := x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey)
	caPEM := block("CERTIFICATE", der, err)
	der, err = x509.CreateCertificate(rand.Reader, leaf, ca, leafKey.Public(), caKey)
	put("tls/cert.pem", block("CERTIFICATE", der, err))
	der, err = x509.MarshalPKCS8PrivateKey(leafKey)
	put("tls/key.pem", block("PRIVATE KEY", der, err))
	put("tls/ca.pem", caPEM)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(caPEM)
	return pool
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
const back = electionMesos + 15*time.Second

func lookOn(t *testing.T, master string, ca *x509.CertPool, agents map[string]agentView) *onlooker {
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
		tick := time.NewTicker(look)
		defer tick.Stop()
		for {
			select {
			case <-w.stop:
				return
			case <-tick.C:
			}
			m := map[string]float64{}
			scheme, err := get("/metrics/snapshot", &m)
			var view struct{ Slaves []agentView }
			if err == nil && m["master/elected"] == 1 {
				_, err = get("/slaves", &view)
			}
			w.mu.Lock()
			w.samples++
			now := began.Add(time.Duration(w.samples) * look)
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
			if now.Sub(led) > electionMesos {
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
