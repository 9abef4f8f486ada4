package mesos

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// site is a mesos block in a few words, on the hosts of a world.
type site struct {
	w       *world
	version string
	attrs   args
	masters args
	agents  args
	inMasters, inAgents,
	beside []string
	others  []string // blocks outside of it
	secrets *secret.Set
	allow   []string
}

func newSite(t *testing.T) *site {
	s := &site{w: newWorld(t), version: "1.11.0", attrs: args{"zk": str("zk://10.0.0.99:2181/mesos")}, masters: args{}, agents: args{}}
	for _, h := range s.w.hosts {
		h.Offers["docker.io"] = []string{"20.10.24+dfsg1-1"}
		h.Brings["docker.io"] = conformance.Brought{Services: map[string]conformance.Service{"docker": {Active: "inactive", Enabled: "enabled"}}}
		h.Offers["containernetworking-plugins"] = []string{"1.1.1"}
		h.Brings["containernetworking-plugins"] = conformance.Brought{Files: map[string]conformance.Node{
			"/usr/lib/cni/bridge":     {Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root"},
			"/usr/lib/cni/host-local": {Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root"},
		}}
	}
	return s
}

func (s *site) desired() (*plan.Desired, diag.List) {
	s.attrs["version"], s.masters["hosts"], s.agents["hosts"] = str(s.version), hostObject("m1"), hostObject("a1")
	block := nestedBlock("mesos", "prod", s.attrs, append([]string{
		nestedBlock("masters", "", s.masters, s.inMasters...), nestedBlock("agents", "default", s.agents, s.inAgents...),
	}, s.beside...)...)
	res, ds := evaluateWith(s.w.t, s.w.providers, append([]string{block}, s.others...))
	s.secrets = res.Secrets
	return res.Desired, ds
}

func (s *site) plan() *planner.Plan {
	s.w.t.Helper()
	d, ds := s.desired()
	if ds.HasErrors() {
		s.w.t.Fatal(ds)
	}
	p, ds := planner.Make(context.Background(), d, s.w.hosts, plan.Options{Allow: s.allow})
	if ds.HasErrors() {
		s.w.t.Fatal(ds)
	}
	return p
}

// apply applies, wants the next plan to be empty, and no secret in the ledgers
// or the plan. It returns the text of the plan.
func (s *site) apply(secrets ...string) string {
	s.w.t.Helper()
	p := s.plan()
	text := conformance.Render(p)
	if _, ds := apply.Walk(context.Background(), p, s.w.hosts, apply.Options{}); ds.HasErrors() {
		s.w.t.Fatal(ds)
	}
	if again := s.plan(); !again.Empty() {
		s.w.t.Fatalf("there is something to do after an apply:\n%s", changes(again))
	}
	for _, want := range secrets {
		for n, h := range s.w.hosts {
			if strings.Contains(string(h.Ledger), want) {
				s.w.t.Errorf("the ledger of %s holds a secret", n)
			}
		}
		if strings.Contains(text, want) {
			s.w.t.Errorf("the plan holds a secret:\n%s", text)
		}
	}
	return text
}

// refused wants the declaration, or the plan, to be refused with these words.
func (s *site) refused(words ...string) {
	s.w.t.Helper()
	d, ds := s.desired()
	if !ds.HasErrors() {
		_, ds = planner.Make(context.Background(), d, s.w.hosts, plan.Options{Allow: s.allow})
	}
	var all strings.Builder
	for _, e := range ds {
		all.WriteString(e.Summary + "\n" + e.Detail + "\n")
	}
	for _, w := range words {
		if !ds.HasErrors() || !strings.Contains(all.String(), w) {
			s.w.t.Errorf("%q is wanted among\n%s", w, all.String())
		}
	}
}

func (s *site) file(host, p string) conformance.Node { return s.w.hosts[host].Files[p] }

func (s *site) wantFile(host, p, content string, mode uint32) {
	s.w.t.Helper()
	f := s.file(host, p)
	if f.Kind != steps.Regular || f.Content != content || f.Mode != mode {
		s.w.t.Errorf("%s on %s is %s 0%o\n%s\nwant 0%o\n%s", p, host, f.Kind, f.Mode, f.Content, mode, content)
	}
}

func TestDockerEngine(t *testing.T) {
	s := newSite(t)
	s.agents["containerizers"] = texts("docker", "mesos")
	s.refused("this host has no Docker engine", "docker {}", "external = true")

	s.inAgents = []string{nestedBlock("docker", "", args{"daemon": object(args{
		"log-driver": str("json-file"), "log-opts": object(args{"max-size": str("10m"), "max-file": "3"}), "live-restore": str("true")})})}
	text := s.apply()
	s.wantFile("a1", "/etc/docker/daemon.json", "{\n  \"live-restore\": true,\n  \"log-driver\": \"json-file\",\n  \"log-opts\": {\n    \"max-file\": \"3\",\n    \"max-size\": \"10m\"\n  }\n}\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/docker", "docker\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/docker_socket", "/var/run/docker.sock\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/executor_registration_timeout", "5mins\n", 0o644)
	if got := s.w.hosts["a1"].Services["docker"]; got.Active != "active" || got.Enabled != "enabled" {
		t.Errorf("docker is %+v", got)
	}
	if strings.Contains(text, "Docker does not listen") {
		t.Errorf("the plan says that the engine is missing, which it brings:\n%s", text)
	}

	// Other settings restart the engine, which ends its containers.
	other := func(live bool) {
		s.inAgents = []string{nestedBlock("docker", "", args{"daemon": object(args{
			"log-driver": str("local"), "live-restore": fmt.Sprint(live)})})}
	}
	other(false)
	s.refused("mesos.prod.agent[\"a1\"].docker on host a1", "would end 3 tasks instead of moving them", "-allow=kills", "allow_kills = true in the rollout block")
	s.allow = []string{plan.AllowKills}
	p := s.plan()
	if got := changes(p); got != "update mesos.prod.agent[\"a1\"].docker_daemon\nupdate mesos.prod.agent[\"a1\"].docker" {
		t.Errorf("the changes are\n%s", got)
	}
	if r := p.Summary().Risk; r != (plan.Risk{Level: plan.Kills, Tasks: 3}) {
		t.Errorf("the risk is %v", r)
	}
	other(true)
	if r := s.plan().Summary().Risk; r.Level != plan.Kills {
		t.Errorf("the risk is %v with live-restore", r)
	}

	s.inAgents = []string{nestedBlock("docker", "", args{"socket": str("/run/d.sock"), "listen": texts("tcp://127.0.0.1:2375"), "options": texts("--userland-proxy=false")})}
	s.apply()
	s.wantFile("a1", "/etc/systemd/system/docker.service.d/clusterform.conf",
		process.MadeHere+"[Service]\nExecStart=\nExecStart=/usr/bin/env dockerd -H fd:// -H unix:///run/d.sock -H tcp://127.0.0.1:2375 --userland-proxy=false\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/docker_socket", "/run/d.sock\n", 0o644)
	if f := s.file("a1", "/etc/docker/daemon.json"); f.Kind != steps.Absent {
		t.Errorf("daemon.json is left: %+v", f)
	}

	for want, a := range map[string]args{
		"dockerd doesn't start unless log-opts is an object of strings": {"daemon": object(args{"log-opts": str("max-file=3")})},
		"dockerd fails to start when daemon.json also sets hosts":       {"daemon": object(args{"hosts": texts("tcp://0.0.0.0:2375")})},
		"so package has no effect":                                      {"external": "true", "package": str("docker-ce")},
		"without unix://":                                               {"socket": str("unix:///run/d.sock")},
		"both its file and its command line":                            {"daemon": object1("log-level", "warn"), "options": texts("--log-level=info")},
		"one option per entry":                                          {"options": texts("--label a=b")},
		"readable by everybody on the host":                             {"daemon": object(args{"x": hidden("y")})},
		"must be like tcp://0.0.0.0":                                    {"listen": texts("0.0.0.0:2375")},
		"This must be an object":                                        {"daemon": str("{}")},
		"The flag \"docker_socket\" is already set by this block":       {"socket": str("/run/d.sock")},
	} {
		s.inAgents = []string{nestedBlock("docker", "", a)}
		delete(s.agents, "flags")
		if strings.Contains(want, "docker_socket") {
			s.agents["flags"] = object1("docker_socket", "/run/e.sock")
		}
		s.refused(want)
	}
}

func TestRegistries(t *testing.T) {
	s := newSite(t)
	s.agents["image_providers"], s.agents["isolators"] = texts("docker"), texts("filesystem/linux", "docker/runtime", "cgroups/cpu", "cgroups/mem")
	hubs := nestedBlock("registry", "docker.io", args{"username": str("ci"), "password": hidden("sesame-open")})
	s.inAgents = []string{nestedBlock("registry", "registry.example.com:5000", args{"username": str("ci"), "password": hidden("sesame-shut")}), hubs}
	auth := base64.StdEncoding.EncodeToString([]byte("ci:sesame-open"))
	text := s.apply("sesame", auth)
	other := base64.StdEncoding.EncodeToString([]byte("ci:sesame-shut"))
	s.wantFile("a1", "/etc/mesos/docker-config.json", "{\n  \"auths\": {\n    \"https://index.docker.io/v1/\": {\n      \"auth\": \""+auth+"\"\n    },\n    \"registry.example.com:5000\": {\n      \"auth\": \""+other+"\"\n    }\n  }\n}\n", 0o600)
	s.wantFile("a1", "/etc/mesos-slave/docker_config", "file:///etc/mesos/docker-config.json\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/quiet", "true\n", 0o644)
	if !strings.Contains(text, "shows the registry's credentials at /flags") {
		t.Errorf("the plan does not say who sees them:\n%s", text)
	}
	if a, m := s.file("a1", "/var/log/mesos").Mode, s.file("m1", "/var/log/mesos").Mode; a != 0o750 || m != 0o755 {
		t.Errorf("the agent logs them in a directory with the mode %o; the master's has %o", a, m)
	}
	if got := s.secrets.Redact("auth " + auth); strings.Contains(got, auth) {
		t.Errorf("the computed text is shown: %s", got)
	}
	s.inAgents = []string{hubs, nestedBlock("registry", "index.docker.io", args{"username": str("a:b"), "password": hidden("x")})}
	s.refused("Registry named twice")
	s.inAgents = []string{nestedBlock("registry", "https://r.example.com", args{"username": str("ab"), "password": hidden("x")})}
	s.refused("without a scheme")
	s.version = "0.28.2"
	s.refused("docker_config, added in Mesos 1.0.0", ".dockercfg")
}

func TestCNI(t *testing.T) {
	s := newSite(t)
	bridge := func(kv ...string) string {
		a := args{"cniVersion": str("0.2.0"), "bridge": str("mesos0"), "ipam": object1("type", "host-local", "subnet", "10.22.0.0/16")}
		for i := 0; i < len(kv); i += 2 {
			a[kv[i]] = str(kv[i+1])
		}
		return object(a)
	}
	plugins := nestedBlock("cni_plugins", "", args{"package": str("containernetworking-plugins")})
	s.inAgents = []string{nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), plugins}
	s.apply()
	s.wantFile("a1", "/etc/mesos-slave/network_cni_config_dir", "/etc/mesos/cni\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/network_cni_plugins_dir", "/usr/lib/cni\n", 0o644)
	s.wantFile("a1", "/etc/mesos/cni/apps.json", "{\n  \"bridge\": \"mesos0\",\n  \"cniVersion\": \"0.2.0\",\n  \"ipam\": {\n    \"subnet\": \"10.22.0.0/16\",\n    \"type\": \"host-local\"\n  },\n  \"name\": \"apps\",\n  \"type\": \"bridge\"\n}\n", 0o644)

	// A stray network is removed, and the agent restarts without it.
	s.w.hosts["a1"].Files["/etc/mesos/cni/apps.json~"] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
	if got := changes(s.plan()); got != "update mesos.prod.agent[\"a1\"].cni_networks\nupdate mesos.prod.agent[\"a1\"].service" {
		t.Errorf("the changes are\n%s", got)
	}
	s.apply()

	// A second network comes and goes.
	first := s.inAgents
	s.inAgents = append(first[:1:1], nestedBlock("cni", "more", args{"config": bridge("type", "bridge")}), plugins)
	s.apply()
	s.inAgents = first
	s.apply()
	if f := s.file("a1", "/etc/mesos/cni/more.json"); f.Kind != steps.Absent {
		t.Errorf("a network that is gone is left: %+v", f)
	}

	s.inAgents = []string{nestedBlock("cni", "apps", args{"config": bridge("type", "macvlan")}), plugins}
	s.refused("There is no /usr/lib/cni/macvlan on this host")

	dir := t.TempDir()
	bad := filepath.Join(dir, "bad.json")
	if err := os.WriteFile(bad, []byte("# a network\n{\"name\": \"apps\"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, blocks := range map[string][]string{
		"Networks without plugins":                     {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")})},
		"Plugins without a network":                    {plugins},
		"Network declared twice":                       {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), plugins},
		"Make them equal":                              {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge", "name", "app")}), plugins},
		"Network without a type":                       {nestedBlock("cni", "apps", args{"config": bridge()}), plugins},
		"strict JSON":                                  {nestedBlock("cni", "apps", args{"config_file": str(bad)}), plugins},
		"Chain of plugins":                             {nestedBlock("cni", "apps", args{"config": object(args{"plugins": texts("a")})}), plugins},
		"Plugins from nowhere":                         {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), nestedBlock("cni_plugins", "", args{})},
		"so it needs a digest":                         {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), nestedBlock("cni_plugins", "", args{"url": str("https://x/cni.tgz")})},
		"Network without a configuration":              {nestedBlock("cni", "apps", args{}), plugins},
		"it is also a file name":                       {nestedBlock("cni", "../x", args{"config": bridge("type", "bridge")}), plugins},
		"Two configurations for one network":           {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge"), "config_file": str(bad)}), plugins},
		"package, url and file are mutually exclusive": {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), nestedBlock("cni_plugins", "", args{"package": str("x"), "url": str("https://x/y")})},
		"There is no /opt/other/bridge on this h":      {nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), nestedBlock("cni_plugins", "", args{"dir": str("/opt/other")})},
	} {
		s.inAgents = blocks
		s.refused(want)
	}
	s.version = "0.28.2"
	s.inAgents = []string{nestedBlock("cni", "apps", args{"config": bridge("type", "bridge")}), plugins}
	s.refused("1.0.0")
}

func TestOversubscription(t *testing.T) {
	const lib = "/usr/lib/mesos/modules/libfixed_resource_estimator.so"
	s := newSite(t)
	module := nestedBlock("module", "org_apache_mesos_FixedResourceEstimator", args{"library": str(lib), "parameters": object1("resources", "cpus:4")})
	over := nestedBlock("oversubscription", "", args{"resource_estimator": str("org_apache_mesos_FixedResourceEstimator"), "qos_correction_interval_min": str("60secs")})
	s.inAgents = []string{module, over}
	b := s.w.hosts["a1"].Brings["mesos"]
	b.Files[lib] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
	s.apply()
	s.wantFile("a1", "/etc/mesos-slave/modules", "file:///etc/mesos/agent-modules.json\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/resource_estimator", "org_apache_mesos_FixedResourceEstimator\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/qos_correction_interval_min", "60secs\n", 0o644)
	s.wantFile("a1", "/etc/mesos/agent-modules.json", `{
  "libraries": [
    {
      "file": "/usr/lib/mesos/modules/libfixed_resource_estimator.so",
      "modules": [
        {
          "name": "org_apache_mesos_FixedResourceEstimator",
          "parameters": [
            {
              "key": "resources",
              "value": "cpus:4"
            }
          ]
        }
      ]
    }
  ]
}
`, 0o644)
	delete(s.w.hosts["a1"].Files, lib)
	s.refused("There is no "+lib+" on this host", "built with")
	s.inAgents = []string{over}
	s.refused("Module is not loaded")
	s.inAgents = []string{module, module, over}
	s.refused("Module declared twice")
	s.inAgents = []string{module, nestedBlock("oversubscription", "", args{"resource_estimator": str("org_apache_mesos_FixedResourceEstimater"), "qos_correction_interval_min": str("60s")})}
	s.refused(`Did you mean "org_apache_mesos_FixedResourceEstimator"`, "'secs'")
}

func TestDomains(t *testing.T) {
	s := newSite(t)
	s.inMasters = []string{nestedBlock("domain", "", args{"region": str("eu"), "zones": object1("m1", "a")})}
	s.inAgents = []string{nestedBlock("domain", "", args{"region": str("eu"), "zone": str("b")})}
	s.agents["default_role"] = str("prod")
	s.apply()
	s.wantFile("m1", "/etc/mesos-master/domain", `{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"a"}}}`+"\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/domain", `{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"b"}}}`+"\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/default_role", "prod\n", 0o644)
	s.inAgents = []string{nestedBlock("domain", "", args{"region": str("eu"), "zones": object1("a2", "b")})}
	s.refused("a1 has no zone")
	s.inAgents = []string{nestedBlock("domain", "", args{"region": str("eu"), "zone": str("b"), "zones": object1("a11", "b")})}
	s.refused("a11 isn't among the hosts")
	s.version = "1.3.0"
	s.refused("1.4.0")
}

func TestStandalone(t *testing.T) {
	s := newSite(t)
	delete(s.attrs, "zk")
	s.refused("standalone = true")
	s.attrs["standalone"] = "true"
	// Hosts in memory run no commands, so the sweep that removes this file doesn't happen here.
	delete(s.w.hosts["m1"].Brings["mesos"].Files, "/etc/mesos-master/quorum")
	s.apply()
	s.wantFile("m1", "/etc/default/mesos-master", process.MadeHere+"PORT=5050\n", 0o644)
	s.wantFile("a1", "/etc/default/mesos-slave", process.MadeHere+"MASTER=10.0.0.11:5050\n", 0o644)
	if f := s.file("m1", "/etc/mesos-master/quorum"); f.Kind != steps.Absent {
		t.Errorf("a master that is alone has a quorum: %+v", f)
	}
	s.attrs["zk"] = str("zk://h:2181/mesos")
	s.refused("so zk has no effect")
}

func TestAuthentication(t *testing.T) {
	s := newSite(t)
	const asked = "Basic b3BzOnNlc2FtZS1vcGVu" // ops:sesame-open
	s.beside = []string{
		nestedBlock("credential", "ops", args{"secret": hidden("sesame-open")}),
		nestedBlock("credential", "agent", args{"secret": hidden("sesame-agent")}),
		nestedBlock("authentication", "", args{"agents": "true", "http_readonly": "true", "http_readwrite": "true", "operator": str("ops"),
			"jwt_key": hidden("sesame-jwt-key"), "http_executors": "true"}),
	}
	s.agents["credential"] = str("agent")
	for _, h := range s.w.hosts {
		inner := h.Remote
		h.Remote = func(h *conformance.Host, q plan.Query) any {
			if http, ok := q.(steps.HTTP); ok && http.Authorization.Reveal() != asked {
				return steps.HTTPFact{Status: 401}
			}
			return inner(h, q)
		}
	}
	s.apply("sesame", asked[6:])
	s.wantFile("m1", "/etc/mesos-master/authenticate_agents", "true\n", 0o644)
	s.wantFile("m1", "/etc/mesos-master/authenticate_http_readonly", "true\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/http_credentials", "/etc/mesos/http-credentials.json\n", 0o644)
	s.wantFile("a1", "/etc/mesos/http-credentials.json", "{\n  \"credentials\": [\n    {\n      \"principal\": \"ops\",\n      \"secret\": \"sesame-open\"\n    }\n  ]\n}\n", 0o600)
	s.wantFile("a1", "/etc/mesos-slave/jwt_secret_key", "/etc/mesos/jwt.key\n", 0o644)
	s.wantFile("a1", "/etc/mesos/jwt.key", "sesame-jwt-key", 0o600)
	if text := conformance.Render(s.plan()); strings.Contains(text, "the daemon is unhealthy") {
		t.Errorf("the daemons were not asked with the operator's credential:\n%s", text)
	}

	creds := s.beside[:2:2]
	for want, a := range map[string]args{
		"Operator credential is missing":          {"http_readonly": "true"},
		"Agents without credentials":              {"http_readwrite": "true"},
		`Did you mean "ops"?`:                     {"operator": str("op")},
		"Operator is missing in http_credentials": {"operator": str("ops"), "http_credentials": texts("agent")},
		"Tokens without a key":                    {"http_executors": "true"},
	} {
		s.beside = append(creds, nestedBlock("authentication", "", a))
		s.refused(want)
	}
	s.beside = []string{nestedBlock("authentication", "", args{"agents": "true"})}
	delete(s.agents, "credential")
	s.refused("Authentication without credentials")
}

// TestAuthenticationInTwoPasses: a cluster that runs without credentials first gets them, and
// requires them in the next pass.
func TestAuthenticationInTwoPasses(t *testing.T) {
	s := newSite(t)
	s.apply()
	s.agents["credential"] = str("agent")
	cred := nestedBlock("credential", "agent", args{"secret": hidden("sesame-agent")})
	enforce := nestedBlock("authentication", "", args{"agents": "true", "http_executors": "true", "jwt_key": hidden("sesame-jwt-key")})
	s.beside = []string{cred, enforce}
	s.refused("mesos-slave runs without credentials, and authenticate_http_executors")
	d, _ := s.desired()
	d.Sequences = nil // the masters' part has passes of its own
	if _, ds := planner.Make(t.Context(), d, s.w.hosts, plan.Options{}); !strings.Contains(ds.Error(),
		"mesos-master runs without credentials, and authenticate_agents") {
		t.Errorf("masters without passes: %v", ds)
	}
	s.beside = []string{cred, nestedBlock("authentication", "", args{"jwt_key": hidden("sesame-jwt-key")})}
	s.apply()
	s.beside = []string{cred, enforce}
	s.apply()
}

// TestNamesOfAuthentication: flags have the names of the version.
func TestNamesOfAuthentication(t *testing.T) {
	for v, want := range map[string]string{"0.28.2": "authenticate authenticate_http authenticate_slaves", "1.4.0": "authenticate_agents authenticate_frameworks authenticate_http_readwrite"} {
		s := newSite(t)
		s.version = v
		s.w.hosts["m1"].Offers["mesos"], s.w.hosts["a1"].Offers["mesos"] = []string{v}, []string{v}
		s.beside = []string{
			nestedBlock("credential", "ops", args{"secret": hidden("sesame-open")}),
			nestedBlock("authentication", "", args{"agents": "true", "frameworks": "true", "http_readwrite": "true", "operator": str("ops")}),
		}
		s.agents["credential"] = str("ops")
		s.apply()
		var got []string
		for _, p := range slices.Sorted(maps.Keys(s.w.hosts["m1"].Files)) {
			if name, ok := strings.CutPrefix(p, "/etc/mesos-master/authenticate"); ok {
				got = append(got, "authenticate"+name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", v, got, want)
		}
	}
}
