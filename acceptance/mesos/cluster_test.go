//go:build acceptance

package acceptance

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// coreVersion is the version of the core in suites that need no other.
const coreVersion = "1.11.0"

// corePackage builds the package of the core, once for all tests.
var corePackage = sync.OnceValues(func() (string, error) {
	return standin.BuildDeb(context.Background(), standin.Options{Version: coreVersion, OutDir: filepath.Join(filepath.Dir(binary), "packages")})
})

// coreArchive builds the archive that a build of the core from source gives, once for all
// tests.
var coreArchive = sync.OnceValues(func() (string, error) {
	return standin.BuildArchive(context.Background(), standin.Options{Version: coreVersion, OutDir: filepath.Join(filepath.Dir(binary), "packages")})
})

// quickstart copies examples/quickstart for hosts of a lab, without Docker and the registry,
// which few hosts of labs have room for.
func quickstart(t *testing.T, s *lab.State, masters, agents []string) harness.Dir {
	t.Helper()
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	d := at(t, nil)
	if err := harness.QuickstartWithoutDocker(filepath.Join(root, "examples"), d.Path); err != nil {
		t.Fatal(err)
	}
	members(t, d, s, masters, agents)
	return d
}

// members writes the variables of a quickstart.
func members(t *testing.T, d harness.Dir, s *lab.State, masters, agents []string) {
	t.Helper()
	pkg, err := corePackage()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for name, hosts := range map[string][]string{"masters": masters, "agents": agents} {
		fmt.Fprintf(&b, "%s = {\n", name)
		for _, h := range hosts {
			fmt.Fprintf(&b, "  %s = %q\n", h, address(t, s, h))
		}
		b.WriteString("}\n")
	}
	fmt.Fprintf(&b, "user = %q\nidentity = %q\nknown_hosts = %q\nmesos_deb = %q\n", lab.UserOps, s.IdentityFile, s.KnownHosts, pkg)
	write(t, d, "lab.auto.cfvars.hcl", b.String())
}

func write(t *testing.T, d harness.Dir, name, text string) {
	t.Helper()
	if err := d.Write(name, text); err != nil {
		t.Fatal(err)
	}
}

// edit replaces a text that must be there once in a file of the configuration,
// and returns what takes it back.
func edit(t *testing.T, d harness.Dir, name, old, now string) func() {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(d.Path, name))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(b), old) != 1 {
		t.Fatalf("%q is not once in %s", old, name)
	}
	write(t, d, name, strings.Replace(string(b), old, now, 1))
	return func() { write(t, d, name, string(b)) }
}

func address(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	h, ok := s.Host(host)
	if !ok {
		t.Fatalf("no host %s", host)
	}
	return h.Address.String()
}

// fetch gets JSON from a daemon, as somebody outside does.
func fetch(url string, into any) error {
	r, b, err := get(url)
	if rest, plain := strings.CutPrefix(url, "http:"); err != nil && plain {
		// A TLS-only daemon closes plain connections.
		r, b, err = get("https:" + rest)
	}
	if err != nil {
		return err
	}
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, r.Status)
	}
	return json.Unmarshal(b, into)
}

// operators are secrets of the principal "ops" that suites gave to daemons.
var operators = []string{"sesame-ops", "sesame-ops-new"}

func get(url string) (r *http.Response, body []byte, err error) {
	c := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for _, secret := range append([]string{""}, operators...) {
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

func metrics(address string) (map[string]float64, error) {
	out := map[string]float64{}
	err := fetch("http://"+address+":5050/metrics/snapshot", &out)
	return out, err
}

// leader asks all masters and wants exactly one that leads, with the registrar
// recovered on all of them.
func leader(t *testing.T, s *lab.State, masters ...string) string {
	t.Helper()
	var leads []string
	for _, h := range masters {
		m, err := metrics(address(t, s, h))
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

type agentView struct {
	ID         string         `json:"id"`
	Hostname   string         `json:"hostname"`
	Active     bool           `json:"active"`
	Attributes map[string]any `json:"attributes"`
}

// registered lists the active agents by address.
func registered(t *testing.T, s *lab.State, leader string) map[string]agentView {
	t.Helper()
	var view struct{ Slaves []agentView }
	if err := fetch("http://"+address(t, s, leader)+":5050/slaves", &view); err != nil {
		t.Fatal(err)
	}
	out := map[string]agentView{}
	for _, a := range view.Slaves {
		if a.Active {
			out[a.Hostname] = a
		}
	}
	return out
}

// wantAgents fails unless exactly these hosts have an active agent.
func wantAgents(t *testing.T, s *lab.State, leader string, hosts ...string) map[string]agentView {
	t.Helper()
	got := registered(t, s, leader)
	// After a failover, agents take some seconds to register with the new leader.
	for limit := time.Now().Add(45 * time.Second); len(got) < len(hosts) && time.Now().Before(limit); time.Sleep(500 * time.Millisecond) {
		got = registered(t, s, leader)
	}
	for _, h := range hosts {
		if _, ok := got[address(t, s, h)]; !ok {
			t.Errorf("the agent of %s is not registered: %v", h, got)
		}
	}
	if len(got) != len(hosts) {
		t.Errorf("%d agents are registered, want those of %v: %v", len(got), hosts, got)
	}
	return got
}

// pids lists the process ids of the daemons on these hosts.
func pids(t *testing.T, s *lab.State, hosts ...string) string {
	t.Helper()
	var b strings.Builder
	for _, h := range hosts {
		fmt.Fprintf(&b, "%s: %s\n", h, strings.ReplaceAll(on(t, s, h, "systemctl show -p MainPID --value zookeeper mesos-master mesos-slave 2>/dev/null || :"), "\n", " "))
	}
	return b.String()
}

// late reports whether a request timed out. A busy daemon may not answer in time, whereas a
// daemon that is down refuses or closes the connection.
func late(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// srvr asks a ZooKeeper server for its mode, which is "" while the server doesn't serve. up
// reports whether the server runs at all.
func srvr(address string) (up bool, mode string) {
	c, err := net.DialTimeout("tcp", address+":2181", time.Second)
	if err != nil {
		return late(err), ""
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Second))
	io.WriteString(c, "srvr")
	b, err := io.ReadAll(c)
	if m := regexp.MustCompile(`Mode: (\w+)`).FindSubmatch(b); m != nil {
		mode = string(m[1])
	}
	return len(b) > 0 || late(err), mode
}

// watcher samples an ensemble and its masters every 200 ms while the test changes them. They
// may have no leader for as long as an election takes, but only one server and one master may
// be down.
type watcher struct {
	mu       sync.Mutex
	problems []string
	samples  int
	stop     chan struct{}
	done     sync.WaitGroup
}

const (
	// look is the time between samples. Limits count samples, not time: on a machine that is
	// too busy to sample this often, elections take longer, too.
	look = 200 * time.Millisecond
	// electionZK is longer than running ZooKeeper servers take to elect a leader, and
	// electionMesos is longer than the session of a dead master lasts.
	electionZK    = 8 * time.Second
	electionMesos = 25 * time.Second
	// startTogether is how long three servers may take to start at the same time on a busy machine.
	startTogether = 20 * time.Second
)

func watch(t *testing.T, s *lab.State, hosts ...string) *watcher {
	t.Helper()
	w := &watcher{stop: make(chan struct{})}
	var addresses []string
	for _, h := range hosts {
		addresses = append(addresses, address(t, s, h))
	}
	w.done.Go(func() {
		began := time.Now()
		served, led := began, began
		tick := time.NewTicker(look)
		defer tick.Stop()
		for {
			select {
			case <-w.stop:
				return
			case <-tick.C:
			}
			up, serving, masters, elected := sample(addresses)
			now := began.Add(time.Duration(w.samples+1) * look)
			if serving > len(hosts)/2 {
				served = now
			}
			if elected == 1 {
				led = now
			}
			w.mu.Lock()
			w.samples++
			note := func(format string, args ...any) {
				w.problems = append(w.problems, fmt.Sprintf("after %s: ", now.Sub(began).Round(100*time.Millisecond))+fmt.Sprintf(format, args...))
			}
			if up < len(hosts)-1 {
				note("%d of %d ZooKeeper servers run", up, len(hosts))
			}
			if now.Sub(served) > electionZK {
				note("no quorum of ZooKeeper has served for %s (%d serve)", now.Sub(served).Round(time.Second), serving)
			}
			if masters < len(hosts)-1 {
				note("%d of %d masters run", masters, len(hosts))
			}
			if elected > 1 {
				note("%d masters lead", elected)
			}
			if now.Sub(led) > electionMesos {
				note("no master has led for %s", now.Sub(led).Round(time.Second))
			}
			w.mu.Unlock()
		}
	})
	t.Cleanup(func() { w.end() })
	return w
}

func sample(addresses []string) (up, serving, masters, elected int) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, a := range addresses {
		all.Go(func() {
			runs, mode := srvr(a)
			mu.Lock()
			defer mu.Unlock()
			if runs {
				up++
			}
			if mode != "" {
				serving++
			}
		})
		all.Go(func() {
			m, err := metrics(a)
			mu.Lock()
			defer mu.Unlock()
			if err == nil || late(err) {
				masters++
			}
			if m["master/elected"] == 1 {
				elected++
			}
		})
	}
	all.Wait()
	return
}

func (w *watcher) end() {
	if w.stop != nil {
		close(w.stop)
		w.done.Wait()
		w.stop = nil
	}
}

// check ends the watch and fails if the watcher saw a problem.
func (w *watcher) check(t *testing.T) {
	t.Helper()
	w.end()
	if w.samples < 5 {
		t.Errorf("only %d samples were taken", w.samples)
	}
	if len(w.problems) > 0 {
		t.Errorf("the cluster was hurt (%d of %d samples):\n%s", len(w.problems), w.samples, strings.Join(w.problems[:min(len(w.problems), 12)], "\n"))
	}
	t.Logf("%d samples, none below what is needed", w.samples)
}

// line is one line of -json output.
type line struct {
	Type    string `json:"type"`
	Message string `json:"@message"`
	Change  struct {
		Resource resource `json:"resource"`
		Action   string   `json:"action"`
	} `json:"change"`
	Hook struct {
		Resource  resource `json:"resource"`
		Action    string   `json:"action"`
		Operation string   `json:"operation"`
		Line      string   `json:"line"`
	} `json:"hook"`
	Diagnostic struct {
		Severity, Summary, Detail, Kind, Host string
	} `json:"diagnostic"`
	Changes struct {
		Add, Change, Remove int
	} `json:"changes"`
}

type resource struct {
	Addr string `json:"addr"`
	Host string `json:"host"`
}

func (r resource) String() string { return r.Addr + " on " + r.Host }

func lines(t *testing.T, text string) []line {
	t.Helper()
	var out []line
	for l := range strings.Lines(text) {
		var e line
		if err := json.Unmarshal([]byte(l), &e); err != nil {
			t.Fatalf("not a JSON line: %v: %s", err, l)
		}
		out = append(out, e)
	}
	return out
}

// changed lists the resources of lines of a type, sorted.
func changed(ls []line, typ string) []string {
	var out []string
	for _, l := range ls {
		if l.Type != typ {
			continue
		}
		if l.Change.Resource.Addr != "" {
			out = append(out, l.Change.Resource.String())
		} else if l.Hook.Resource.Addr != "" {
			out = append(out, l.Hook.Resource.String())
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func wantSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n  %s\nwant:\n  %s", what, strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}
