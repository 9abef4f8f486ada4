package examples_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/hcl/adopt"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// notAdopted says why for examples with a mesos block whose hosts can't be adopted here.
var notAdopted = map[string]string{
	"access-rules":    "it needs its secret",
	"authentication":  "it needs its secret",
	"source":          "a host in memory builds nothing",
	"containers":      "a host in memory has no Docker",
	"jobs":            "a host in memory has no Metronome that takes jobs",
	"packages-centos": "a host in memory has apt",
	"production":      "a host in memory builds no image",
	"quickstart":      "a host in memory builds no image",
	"roles":           "a host in memory has no operator API that takes reservations",
	"web-apps":        "a host in memory has no Marathon that takes apps",
}

// TestAdopt applies each example without its secret to hosts in memory, forgets that clusterform did it, and
// adopts the hosts: the new configuration must ask for nothing that isn't there.
func TestAdopt(t *testing.T) {
	var clusters []string
	for _, name := range examples.Names() {
		text, err := fs.ReadFile(examples.FS, name+"/main.cf.hcl")
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "\nmesos \"") && notAdopted[name] == "" {
			clusters = append(clusters, name)
		}
	}
	for _, name := range sample.Of(clusters, 1) {
		t.Run(name, func(t *testing.T) {
			res := opened(t, name)
			hosts := forgotten(applied(t, res))
			c, _ := found(t, res.Hosts, hosts)
			dir := saved(t, c)
			nothingToDo(t, dir, hosts)
			allDeclared(t, dir, hosts)
			again, _ := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
			for claim, by := range claims(res) {
				if _, there := claims(again)[claim]; !there {
					t.Errorf("%s isn't declared any more, which %s had:\n%s", claim, by, shown(dir))
				}
			}
		})
	}
}

func forgotten(hosts conformance.Hosts) conformance.Hosts {
	for _, h := range hosts {
		h.Ledger = nil
		maps.DeleteFunc(h.Files, func(p string, _ conformance.Node) bool {
			return strings.HasPrefix(p, "/var/lib/clusterform")
		})
	}
	return hosts
}

// opened evaluates an example as if it named no secret.
func opened(t *testing.T, name string) *eval.Result {
	t.Helper()
	o := optionsOf(t, name)
	o.Dir, o.Disposable = filepath.Join(t.TempDir(), name), true
	main, err := os.ReadFile(name + "/main.cf.hcl")
	main = regexp.MustCompile(`(?m)^(clusterform \{ secret|  secret += var\.secret\b).*\n`).ReplaceAll(main, nil)
	err = errors.Join(err, os.CopyFS(o.Dir, os.DirFS(name)), os.WriteFile(o.Dir+"/main.cf.hcl", main, 0o600))
	res, ds := eval.Load(o)
	if err != nil || ds.HasErrors() {
		t.Fatal(err, ds)
	}
	return res
}

// claims are the things that blocks own which can be recognised, with the resources.
func claims(res *eval.Result) map[string]plan.Addr {
	out := map[string]plan.Addr{}
	for _, r := range res.Desired.Resources {
		c := r.Spec.Claim()
		if kind, _, _ := strings.Cut(r.Within, " "); !c.IsZero() && !c.Shared && slices.Contains([]string{"zookeeper", "mesos", "marathon"}, kind) {
			out[c.Kind+" "+c.ID+" on "+r.Lane] = r.Addr
		}
	}
	return out
}

// nothingToDo makes the plan of a configuration, which must do no more than take ownership.
func nothingToDo(t *testing.T, dir string, hosts conformance.Hosts) {
	t.Helper()
	p, ds := planOf(t, dir, hosts)
	if ds.HasErrors() || !p.Empty() {
		t.Fatalf("there is something to do: %v\n%s\n%s", ds, conformance.Render(p), shown(dir))
	}
	if !p.Adopts() {
		t.Errorf("nothing is adopted:\n%s", shown(dir))
	}
}

func allDeclared(t *testing.T, dir string, hosts conformance.Hosts) {
	t.Helper()
	p, _ := planOf(t, dir, hosts)
	for _, it := range p.Items {
		if len(it.Undeclared) > 0 {
			t.Errorf("%s lacks %+v", it.Key(), it.Undeclared)
		}
	}
}

func planOf(t *testing.T, dir string, hosts conformance.Hosts) (*planner.Plan, diag.List) {
	t.Helper()
	res, ds := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
	if ds.HasErrors() {
		t.Fatalf("%v\n%s", ds, shown(dir))
	}
	return planner.Make(context.Background(), res.Desired, hosts, plan.Options{Baseline: true})
}

// TestAdoptByHand adopts hosts that were set up as Ansible roles do it. Differences from what
// clusterform would write stay until somebody changes the declaration.
func TestAdoptByHand(t *testing.T) {
	hosts, declared := conformance.Hosts{}, map[string]*providers.Host{}
	for n, address := range map[string]string{"m1": "10.0.0.11", "a1": "10.0.0.21", "a2": "10.0.0.22"} {
		h := mesosHost()
		hosts[n], declared[n] = h, &providers.Host{Name: n, Address: address}
		h.Packages["mesos"] = steps.PackageFact{Version: "1.9.0-2.0.1"}
		brought := h.Brings["mesos"]
		maps.Copy(h.Files, brought.Files)
		maps.Copy(h.Services, brought.Services)
		write := func(p, text string) {
			for dir := path.Dir(p); dir != "/"; dir = path.Dir(dir) {
				h.Files[dir] = conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}
			}
			h.Files[p] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: text}
		}
		write("/var/log/mesos/mesos-slave.INFO", "")
		write("/var/lib/mesos/meta/boot_id", "")
		write("/etc/mesos/zk", "zk://10.0.0.11:2181/mesos\n")
		write("/etc/default/mesos", "# Defaults of all daemons\nLOGS=/var/log/mesos\nULIMIT=\"-n 8192\"\n")
		write("/etc/default/mesos-master", "PORT=5050\nZK=`cat /etc/mesos/zk`\n")
		write("/etc/default/mesos-slave", "MASTER=`cat /etc/mesos/zk`\n")
		running := conformance.Service{Active: "active", Enabled: "enabled", Started: h.Now}
		if n == "m1" {
			h.Packages["zookeeperd"], h.Packages["zookeeper"] = steps.PackageFact{Version: "3.4.13-3"}, steps.PackageFact{Version: "3.4.13-3"}
			h.Services["zookeeper"], h.Services["mesos-master"] = running, running
			h.Users["zookeeper"] = steps.UserFact{Exists: true, UID: 110}
			write("/etc/zookeeper/conf/myid", "1\n")
			write("/etc/zookeeper/conf/zoo.cfg", "# Ansible managed\ntickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=/var/lib/zookeeper\nclientPort=2181\nserver.1=10.0.0.11:2888:3888\n")
			write("/var/lib/zookeeper/version-2/currentEpoch", "1")
			h.Files["/var/lib/zookeeper/myid"] = conformance.Node{Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: "/etc/zookeeper/conf/myid"}
			write("/etc/mesos-master/quorum", "1")
			write("/etc/mesos-master/work_dir", "/var/lib/mesos")
			write("/etc/mesos-master/hostname", "10.0.0.11")
			continue
		}
		h.Services["mesos-slave"] = running
		write("/etc/mesos-slave/work_dir", "/var/lib/mesos")
		write("/etc/mesos-slave/containerizers", "mesos")
		write("/etc/mesos-slave/?no-switch_user", "")
		write("/etc/mesos-slave/docker_config", `{"auths": {}}`+"\n")
		write("/etc/mesos-slave/attributes/rack", "r1\n")
		write("/etc/mesos-slave/resources/ports(*)", "[8000-9000, 31000-32000]\n")
	}
	// A file that is newer than its daemon is no reason to restart it.
	edited := hosts["a2"].Files["/etc/default/mesos"]
	edited.ModTime = hosts["a2"].Now.Add(time.Second)
	hosts["a2"].Files["/etc/default/mesos"] = edited
	allDeclared(t, takenOver(t, declared, hosts), hosts)

	// Hosts that are left out are named with the reason.
	delete(declared, "m1")
	for _, n := range []string{"b1", "b2"} {
		hosts[n], declared[n] = mesosHost(), &providers.Host{Name: n, Address: n}
	}
	hosts["b2"].Outputs[settings.AskProcesses.Script] = func(*conformance.Host) steps.OutputFact {
		return steps.OutputFact{Stdout: fmt.Appendf(nil, "4711 1 x%x x x x\n", "mesos-agent")}
	}
	_, left := found(t, declared, hosts)
	if got, want := strings.Join(left, "\n"), `b2: a Mesos agent runs there, but no service starts it
b1: adopt found no running Mesos, ZooKeeper or swarm there
a1, a2: the masters at zk://10.0.0.11:2181/mesos aren't among the hosts`; got != want {
		t.Errorf("left out:\n%s", got)
	}
}

// takenOver adopts hosts, with a baseline of what differs, and applies the configuration: nothing
// may change on the hosts. It returns the directory of the configuration.
func takenOver(t *testing.T, declared map[string]*providers.Host, hosts conformance.Hosts) string {
	t.Helper()
	was := map[string]string{}
	for n, h := range hosts {
		was[n] = h.State()
	}
	c, _ := found(t, declared, hosts)
	dir := saved(t, c)
	p, _ := planOf(t, dir, hosts)
	for round := 0; len(p.Baseline()) > 0 && round < 5; round++ {
		c.Leave(p.Baseline())
		dir = saved(t, c)
		p, _ = planOf(t, dir, hosts)
	}
	nothingToDo(t, dir, hosts)
	if _, ds := apply.Walk(context.Background(), p, hosts, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	for n, h := range hosts {
		if h.State() != was[n] {
			t.Errorf("taking ownership changed %s:\n%s\nwas\n%s", n, h.State(), was[n])
		}
	}
	if p, ds := planOf(t, dir, hosts); ds.HasErrors() || !p.Empty() || p.Adopts() {
		t.Errorf("there is something to do after an apply: %v\n%s", ds, conformance.Render(p))
	}
	return dir
}

// TestAdoptBuilt adopts hosts with a Mesos that somebody built and installed by hand, whose units have
// the flags.
func TestAdoptBuilt(t *testing.T) {
	hosts, declared := conformance.Hosts{}, map[string]*providers.Host{}
	lines := map[string][]string{
		"mesos-master": {"/usr/local/sbin/mesos-master", "--ip=10.0.0.11", "--work_dir=/var/lib/mesos", "--cluster=old", "--no-hostname_lookup", "--registry=in_memory"},
		"mesos-slave":  {"/usr/local/sbin/mesos-agent", "--master=10.0.0.11:5050", "--work_dir=/var/lib/mesos", "--attributes=rack:r1;disk:ssd", "--launcher=posix"},
	}
	for n, address := range map[string]string{"m1": "10.0.0.11", "a1": "10.0.0.21"} {
		h := mesosHost()
		hosts[n], declared[n] = h, &providers.Host{Name: n, Address: address}
		service := "mesos-slave"
		if n == "m1" {
			service = "mesos-master"
		}
		h.Services[service] = conformance.Service{Active: "active", Enabled: "enabled", Started: h.Now}
		for _, p := range []string{"/usr/local", "/usr/local/sbin", "/var/lib/mesos", "/var/lib/mesos/meta", "/var/lib/mesos/replicated_log"} {
			h.Files[p] = conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}
		}
		for _, p := range []string{"/usr/local/sbin/mesos-master", "/etc/systemd/system/" + service + ".service"} {
			h.Files[p] = conformance.Node{Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root", Content: "[Service]\nLimitNOFILE=65536\n"}
		}
		h.Remote = func(h *conformance.Host, q plan.Query) any {
			switch q := q.(type) {
			case steps.Process:
				if q.Service == service {
					return steps.ProcessFact{PID: 4711, Args: lines[service]}
				}
			case steps.HTTP:
				if strings.HasSuffix(q.URL, "/version") {
					return steps.HTTPFact{Status: 200, Body: []byte(`{"version":"1.9.0"}`)}
				}
			}
			return daemons(h, q)
		}
		for file, text := range map[string]string{
			"environ": "PATH=/usr/bin\x00MESOS_LOGGING_LEVEL=WARNING\x00GLOG_v=1\x00",
			"limits":  "Max open files  65536  65536  files\n",
		} {
			h.Outputs["cat /proc/4711/"+file] = func(*conformance.Host) steps.OutputFact {
				return steps.OutputFact{Stdout: []byte(text)}
			}
		}
	}
	dir := takenOver(t, declared, hosts)
	allDeclared(t, dir, hosts)
	text := shown(dir)
	for _, want := range []string{`prefix = "/usr/local"`, `version += "1\.9\.0"`, `mesos "old"`, `attributes += \{ disk = "ssd", rack = "r1" \}`, `logging_level += "WARNING"`, `GLOG_v = 1`, `ulimit += "-n 65536"`, `launcher += "posix"`} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
}

// applied are hosts on which a configuration was applied.
func applied(t *testing.T, res *eval.Result) conformance.Hosts {
	t.Helper()
	hosts := conformance.Hosts{}
	for n := range res.Hosts {
		hosts[n] = mesosHost()
	}
	for _, r := range res.Desired.Resources { // packages that are files
		if p, ok := r.Spec.(linux.Package); ok && p.Source != nil {
			hosts[r.Lane].PackageFiles[p.Source.Digest] = conformance.PackageFile{Name: p.Name, Version: p.FileVersion}
		} else if ok && p.URL != "" {
			hosts[r.Lane].PackageFiles[p.Digest] = conformance.PackageFile{Name: p.Name, Version: "1.11.0-2.0.1"}
		}
	}
	for range 9 { // passes
		p, ds := planner.Make(context.Background(), res.Desired, hosts, plan.Options{})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if p.Empty() {
			return hosts
		}
		if _, ds := apply.Walk(context.Background(), p, hosts, apply.Options{}); ds.HasErrors() {
			t.Fatal(ds)
		}
	}
	t.Fatal("the plans have no end")
	return nil
}

// mesosHost is a host with the packages of Mesos and ZooKeeper on offer.
func mesosHost() *conformance.Host {
	file := func(text string) conformance.Node {
		return conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: text}
	}
	h := conformance.NewHost()
	h.Now = time.Now() // the daemons check the dates of the examples' certificates
	for name, v := range map[string]string{"zookeeper": "3.8.0-11", "mesos": "1.11.0-2.0.1", "marathon": "1.10.26-1.debian9", "docker.io": "20.10.24+dfsg1-1",
		"curl": "7.88.1-10", "containernetworking-plugins": "1.1.1-1", "docker-registry": "2.8.2+ds1-1"} {
		h.Offers[name] = []string{v}
	}
	h.Offers["mesos"] = append(h.Offers["mesos"], "0.27.3-2.0.15")
	h.PackageFiles = map[string]conformance.PackageFile{}
	off := conformance.Service{Active: "inactive", Enabled: "disabled"}
	h.Brings["zookeeper"] = conformance.Brought{Users: []string{"zookeeper"}, Files: map[string]conformance.Node{
		"/etc/zookeeper/conf/zoo.cfg": file("dataDir=/tmp/zookeeper\n"), "/etc/zookeeper/conf/myid": file("# replace by your number\n"),
		"/var/lib/zookeeper/myid": {Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: "/etc/zookeeper/conf/myid"},
	}}
	h.Brings["mesos"] = conformance.Brought{Files: map[string]conformance.Node{
		"/usr/bin/mesos-init-wrapper": file("#!/bin/sh\n"), "/etc/mesos/zk": file("zk://localhost:2181/mesos\n"),
		"/etc/default/mesos": file("LOGS=/var/log/mesos\n"),
		// Of the modules that an example loads.
		"/usr/lib/mesos/modules/libfixed_resource_estimator.so": file(""), "/usr/lib/mesos/modules/libload_qos_controller.so": file(""),
	}, Services: map[string]conformance.Service{"mesos-master": off, "mesos-slave": off}}
	h.Brings["docker.io"] = conformance.Brought{Services: map[string]conformance.Service{"docker": off}}
	h.Brings["containernetworking-plugins"] = conformance.Brought{Files: map[string]conformance.Node{"/usr/lib/cni/bridge": file(""), "/usr/lib/cni/host-local": file("")}}
	h.Brings["docker-registry"] = conformance.Brought{Files: map[string]conformance.Node{"/etc/docker/registry": {Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}}, Services: map[string]conformance.Service{"docker-registry": off}}
	h.Brings["marathon"] = conformance.Brought{Services: map[string]conformance.Service{"marathon": off}, Users: []string{"marathon"}}
	h.Remote, h.Awaited = daemons, attrtest.NewAgent
	return h
}

// daemons answers for those of a host.
func daemons(h *conformance.Host, q plan.Query) any {
	up := func(s string) bool { return h.Services[s].Active == "active" }
	switch q := q.(type) {
	case steps.TCP:
		if up("zookeeper") {
			return steps.TCPFact{Open: true, Answer: []byte("Mode: " + zooKeeperMode(h, q.Address) + "\n")}
		}
	case steps.Ask:
		body := `{"frameworks":[{"id":"marathon-1","connected":true,"active":true}]}`
		switch q.Path {
		case "/weights":
			body = "[]"
		case "/slaves": // these agents have no ids
			return steps.HTTPFact{Status: 404}
		}
		return steps.HTTPFact{Status: 200, Body: []byte(body)}
	case steps.HTTP:
		if strings.Contains(q.URL, "/v2/") {
			return steps.HTTPFact{Status: 200, Body: []byte(`{"leader":"m1:8080","frameworkId":"marathon-1"}`)}
		}
		leads := 0
		if at, _ := url.Parse(q.URL); !strings.Contains(h.Files["/etc/mesos/zk"].Content, ","+at.Hostname()) {
			leads = 1 // the first of those that run on servers of ZooKeeper
		}
		return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"master/elected":%d.0,"registrar/log/recovered":1.0,"slave/registered":1.0,"slave/recovery_errors":0.0}`, leads)}
	case steps.Process:
		if strings.HasPrefix(q.Service, "mesos-") && up(q.Service) {
			return steps.ProcessFact{PID: 4711, Args: attrtest.Wrap(h, q.Service)}
		}
	}
	return nil
}

// zooKeeperMode is what the server at an address is in the ensemble of a host: the last one leads.
func zooKeeperMode(h *conformance.Host, address string) string {
	servers := regexp.MustCompile(`(?m)^server\..*=(.*):2888`).FindAllStringSubmatch(h.Files["/etc/zookeeper/conf/zoo.cfg"].Content, -1)
	switch {
	case len(servers) == 1:
		return "standalone"
	case strings.HasPrefix(address, servers[len(servers)-1][1]+":"):
		return "leader"
	}
	return "follower"
}

// found is the configuration of what is found on hosts, with those that are left out.
func found(t *testing.T, declared map[string]*providers.Host, hosts conformance.Hosts) (write.Configuration, []string) {
	t.Helper()
	ps := all.Providers()
	read := func(ctx context.Context, asked map[string][]plan.Query) (map[string]plan.Facts, map[string]error) {
		out := map[string]plan.Facts{}
		for host, qs := range asked {
			out[host] = hosts[host].Answer(qs)
		}
		return out, nil
	}
	s, _ := adopt.Read(t.Context(), read, &providers.World{Name: "adopted", Hosts: declared}, ps)
	var list []write.Host
	for _, n := range slices.Sorted(maps.Keys(declared)) {
		list = append(list, write.Host{Name: n, Address: declared[n].Address})
	}
	return adopt.Configuration(s, list, ps)
}

// saved writes a configuration to a directory.
func saved(t *testing.T, c write.Configuration) string {
	t.Helper()
	dir := t.TempDir()
	for _, f := range c.Files() {
		p := filepath.Join(dir, f.Name)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(f.Content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// shown are the files of a directory, one after the other.
func shown(dir string) string {
	var b strings.Builder
	_ = fs.WalkDir(os.DirFS(dir), ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, p))
		b.WriteString("-- " + p + " --\n" + string(text))
		return err
	})
	return b.String()
}
