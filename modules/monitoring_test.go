package modules_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const monitored = `
host "m" { address = "10.0.0.11" }
host "a" { address = "10.0.0.21" }
variable "secret" {
  default   = "sesame-open"
  sensitive = true
}
module "metrics" {
  source     = "clusterform://monitoring"
  method     = "textfile"
  masters    = [host.m]
  agents     = [host.m, host.a]
  addresses  = { a = "192.168.0.21" }
  credential = { principal = "ops", secret = var.secret }
}
`

// load plans a configuration of one file for new hosts, and carries it out.
func load(t *testing.T, text string) (conformance.Hosts, string) {
	t.Helper()
	p, hosts := planned(t, text)
	for _, it := range p.Items {
		for _, op := range it.Change.Ops {
			if _, waits := op.(steps.WaitFor); waits {
				continue // hosts in memory don't run health checks
			}
			if err := hosts[it.Lane].Do(op); err != nil {
				t.Fatal(err)
			}
		}
	}
	return hosts, conformance.Render(p)
}

func planned(t *testing.T, text string) (*planner.Plan, conformance.Hosts) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	res, ds := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
	if len(ds) > 0 {
		t.Fatal(ds)
	}
	hosts := conformance.Hosts{}
	for n := range res.Hosts {
		h := conformance.NewHost()
		h.Offers["haproxy"], h.Offers["dnsmasq"] = []string{"2.6.12-1"}, []string{"2.90-4"}
		h.Offers["curl"], h.Offers["diamond"] = []string{"7.88.1-10"}, []string{"4.0.515-5"}
		h.Brings["diamond"] = conformance.Brought{Services: map[string]conformance.Service{"diamond": {Active: "inactive", Enabled: "disabled"}}}
		dir := conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}
		for name, d := range map[string]string{"haproxy": "/etc/haproxy", "dnsmasq": "/etc/dnsmasq.d"} {
			h.Brings[name] = conformance.Brought{Files: map[string]conformance.Node{d: dir}, Services: map[string]conformance.Service{name: {Active: "inactive", Enabled: "disabled"}}}
		}
		h.Remote = func(*conformance.Host, plan.Query) any { return steps.HTTPFact{Status: 200} }
		for _, name := range []string{"mesos-metrics.timer", "mesos-carbon.timer", "sysdig-driver"} {
			h.Services[name] = conformance.Service{Active: "inactive", Enabled: "disabled"}
		}
		h.Offers["sysdig"] = []string{"0.29.3-1"}
		hosts[n] = h
	}
	p, ds := planner.Make(context.Background(), res.Desired, hosts, plan.Options{})
	if len(ds) > 0 {
		t.Fatal(ds)
	}
	return p, hosts
}

// TestTextfile runs the script that the module writes, below a directory, and
// against a server that asks for the credential.
func TestTextfile(t *testing.T) {
	hosts, shown := load(t, monitored)
	if strings.Contains(shown, "sesame") {
		t.Error("the plan shows the secret")
	}
	if got := hosts["a"].Files["/etc/mesos-metrics/daemons/agent"].Content; got != "http://192.168.0.21:5051/metrics/snapshot\n" {
		t.Errorf("the agent is looked for at %q", got)
	}
	m := hosts["m"]
	if m.Files["/etc/mesos-metrics/daemons/master"].Content == "" || m.Files["/etc/mesos-metrics/daemons/agent"].Content == "" {
		t.Error("a host with both daemons has not both files")
	}
	if f := m.Files["/etc/mesos-metrics/curlrc"]; f.Mode != 0o600 || f.Content != "user = \"ops:sesame-open\"\n" {
		t.Errorf("the credential is 0%o %q", f.Mode, f.Content)
	}
	sample.Need(t, "curl")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if u, p, _ := r.BasicAuth(); u != "ops" || p != "sesame-open" {
			w.WriteHeader(401)
			return
		}
		_, _ = w.Write([]byte(`{"master\/elected":1.0,"system/load_1min":0.25,"master/frameworks/a.b/tasks":2,"master/frameworks/a_b/tasks":3,"registrar/registry_size_bytes":1e+06}`))
	}))
	defer web.Close()
	conf, out := t.TempDir(), filepath.Join(t.TempDir(), "out")
	writeFiles(t, conf, map[string]string{
		"curlrc":         m.Files["/etc/mesos-metrics/curlrc"].Content,
		"daemons/master": web.URL + "/metrics/snapshot\n",
		"script":         m.Files["/usr/local/libexec/mesos-metrics"].Content,
	})
	const want = `mesos_up{daemon="master"} 1
mesos_master_elected{daemon="master"} 1.0
mesos_master_frameworks_a_b_tasks{daemon="master"} 2
mesos_registrar_registry_size_bytes{daemon="master"} 1e+06
mesos_system_load_1min{daemon="master"} 0.25
`
	for _, shell := range [][]string{{"sh"}, {"bash"}, {"busybox", "sh"}} {
		t.Run(shell[0], func(t *testing.T) {
			args := append(shell[1:], filepath.Join(conf, "script"), conf, out)
			if text, err := exec.Command(sample.Need(t, shell[0]), args...).CombinedOutput(); err != nil {
				t.Fatalf("%v %s", err, text)
			}
			if got, err := os.ReadFile(filepath.Join(out, "mesos_master.prom")); string(got) != want {
				t.Errorf("it writes\n%s\nwant\n%s\n%v", got, want, err)
			}
		})
	}
	web.Close()
	if text, err := exec.Command("sh", filepath.Join(conf, "script"), conf, out).CombinedOutput(); err == nil {
		t.Errorf("a daemon that is down is no failure: %s", text)
	}
	if got, _ := os.ReadFile(filepath.Join(out, "mesos_master.prom")); string(got) != "mesos_up{daemon=\"master\"} 0\n" {
		t.Errorf("a daemon that is down is shown as\n%s", got)
	}
}

func TestGraphite(t *testing.T) {
	hosts, _ := load(t, `
host "a" { address = "10.0.0.21" }
module "metrics" {
  source        = "clusterform://monitoring"
  method        = "graphite"
  agents        = [host.a]
  graphite_host = "graphite.example.com"
}
`)
	a := hosts["a"]
	for p, want := range map[string]string{
		"/etc/diamond/collectors/MesosCollector.conf": "enabled = True\nhost = 10.0.0.21\nport = 5051\nmaster = True\npath = mesos\n",
		"/etc/diamond/handlers/GraphiteHandler.conf":  "host = graphite.example.com\nport = 2003\nproto = tcp\ntimeout = 15\nbatch = 1\n",
	} {
		if got := a.Files[p].Content; got != want {
			t.Errorf("%s is\n%s", p, got)
		}
	}
	if a.Services["diamond"].Active != "active" || a.Packages["diamond"].Version == "" {
		t.Errorf("diamond is %+v", a.Services["diamond"])
	}
}

// TestTextfileAsReleased checks that an upgrade of clusterform doesn't change hosts with this method.
func TestTextfileAsReleased(t *testing.T) {
	hosts, _ := load(t, monitored)
	var text string
	for _, path := range []string{
		"/usr/local/libexec/mesos-metrics",
		"/etc/systemd/system/mesos-metrics.service",
		"/etc/systemd/system/mesos-metrics.timer",
	} {
		text += hosts["m"].Files[path].Content
	}
	if sum := fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))); sum != "cc2b961ca0e25e12" {
		t.Errorf("the files have the digest %s:\n%s", sum, text)
	}
}

// TestCarbon runs the script of the method carbon for a master that answers and an agent that doesn't.
func TestCarbon(t *testing.T) {
	hosts, _ := load(t, monitored+`
module "graphite" {
  source        = "clusterform://monitoring"
  method        = "carbon"
  masters       = [host.m]
  graphite_host = "graphite.example.com"
  fetcher       = null
}`)
	files := hosts["m"].Files
	unit := files["/etc/systemd/system/mesos-carbon.service"].Content
	if !strings.Contains(unit, "/mesos-carbon /etc/mesos-carbon graphite.example.com 2003 servers\n") {
		t.Errorf("the unit is\n%s", unit)
	}
	sample.Need(t, "curl")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/master" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, `{"master\/elected":1.0,"master/frameworks/a%20b/tasks":2,"registrar/size":1e+06}`)
	}))
	defer web.Close()
	carbon, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer carbon.Close()
	conf := t.TempDir()
	writeFiles(t, conf, map[string]string{
		"script":         files["/usr/local/libexec/mesos-carbon"].Content,
		"daemons/master": web.URL + "/master\n",
		"daemons/agent":  web.URL + "/agent\n",
	})
	host, port, _ := net.SplitHostPort(carbon.Addr().String())
	send := func() ([]byte, error) {
		return exec.Command("sh", filepath.Join(conf, "script"), conf, host, port, "dc1.servers").CombinedOutput()
	}
	if out, err := send(); err == nil {
		t.Errorf("an agent that is down isn't a failure: %s", out)
	}
	if err := carbon.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	conn, err := carbon.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sent, _ := io.ReadAll(conn)
	got := regexp.MustCompile(`(?m)^dc1\.servers\.[^.]+\.mesos\.(.*) \d{10}$`).ReplaceAllString(string(sent), "$1")
	want := "up.agent 0\nup.master 1\nmaster.elected 1.0\nmaster.frameworks.a_20b.tasks 2\nregistrar.size 1e+06\n"
	if got != want {
		t.Errorf("carbon receives\n%s\nwant\n%s", sent, want)
	}

	writeFiles(t, conf, map[string]string{"daemons/agent": web.URL + "/master\n"})
	if out, err := send(); err != nil {
		t.Errorf("with both daemons: %v: %s", err, out)
	}
	carbon.Close()
	if out, err := send(); err == nil {
		t.Errorf("a carbon that is down isn't a failure: %s", out)
	}
}

// writeFiles writes executable files below a directory.
func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}
