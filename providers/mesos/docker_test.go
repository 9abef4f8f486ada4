package mesos

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// Other distributions name the engine's package differently from Debian, and no single name fits
// them all.
func TestEngineElsewhere(t *testing.T) {
	s := newSite(t)
	s.agents["containerizers"] = texts("docker")
	s.inAgents = []string{nestedBlock("docker", "", args{})}
	s.w.hosts["a1"].System.Packages = "yum"
	s.refused("only on Debian and Ubuntu", `package = "docker-ce"`)
}

// dockerWorld has two agents, each with two tasks in Docker and one outside.
type dockerWorld struct {
	*world
	oldMasters bool // they can't drain agents
}

const dockerCluster = `
%s
mesos "prod" {
  version         = "1.11.0"
  zk              = "zk://10.0.0.99:2181/mesos"
  allow_colocated = true
  masters { hosts = host.m1 }
  agents "default" {
    hosts          = [host.a1, host.m1]
    containerizers = ["docker", "mesos"]
    flags          = { gc_delay = "1days" }
    docker {
      %s
    }
  }
}`

const (
	liveRestore = `daemon = { live-restore = true, debug = false }`
	dockerBlock = "docker \"main\" {\non = [host.a1, host.m1]\n" + liveRestore + "\n}"
)

func newDockerWorld(t *testing.T, config string) *dockerWorld {
	w := &dockerWorld{world: newSite(t).w}
	for _, h := range w.hosts {
		const answers = `{ [ ! -d /run/systemd/system ] || systemctl is-active --quiet docker; } && ` +
			`docker -H unix:///var/run/docker.sock ps --format '{{.Names}}'`
		h.Outputs[answers] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{} }
	}
	if _, ds := apply.Walk(t.Context(), w.plan(config, plan.Options{}), w.hosts, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	for name, h := range w.hosts {
		h.Files["/var/lib/mesos/meta/slaves/latest"] = conformance.Node{Kind: steps.Symlink, Target: "/" + name}
		others := h.Remote
		h.Remote = func(h *conformance.Host, q plan.Query) any {
			const inDocker = `{"state":"TASK_RUNNING","container":{"type":"DOCKER","docker":{"image":"web:1"}}},`
			if q, ok := q.(steps.HTTP); ok && strings.Contains(q.Body, "GET_TASKS") {
				return answer(`{"get_tasks":{"launched_tasks":[` + inDocker + inDocker + `{"state":"TASK_RUNNING"}]}}`)
			}
			if q, ok := q.(steps.Ask); ok && q.Path == "/slaves" && w.oldMasters {
				return answer(`{"slaves":[{"id":"a1","pid":"s@10.0.0.21:5051","active":true},
					{"id":"m1","pid":"s@10.0.0.11:5051","active":true}]}`)
			}
			return others(h, q)
		}
	}
	return w
}

func answer(body string) steps.HTTPFact { return steps.HTTPFact{Status: 200, Body: []byte(body)} }

func (w *dockerWorld) plan(config string, o plan.Options) *planner.Plan {
	w.t.Helper()
	res, ds := evaluateWith(w.t, []providers.Provider{daemon.Provider()}, []string{config})
	if ds.HasErrors() {
		w.t.Fatal(ds)
	}
	o.Allow = []string{plan.AllowKills}
	p, ds := planner.Make(w.t.Context(), res.Desired, w.hosts, o)
	if ds.HasErrors() {
		w.t.Fatal(ds)
	}
	return p
}

// wantSteps matches the risks and operations on a1.
func wantSteps(t *testing.T, p *planner.Plan, want string) {
	t.Helper()
	var got []string
	for _, it := range p.On("a1") {
		if len(it.Change.Ops) > 0 {
			got = append(append(got, it.Change.Risk.String()), providers.Map(it.Change.Ops, plan.Operation.Describe)...)
		}
	}
	if text := strings.Join(got, "; "); !regexp.MustCompile(want).MatchString(text) {
		t.Errorf("the steps are %s\nwant %s", text, want)
	}
}

// An engine restarts in the step of its agent, whichever block declares it, and despite live-restore.
func TestEngineRestartIsStepOfAgent(t *testing.T) {
	const step = "drains 3 tasks.*drain the agent.*restart docker.*containers that have no task.*reactivate.*in Docker"
	for _, c := range []struct{ name, block, inAgents, target string }{
		{"own", "", liveRestore, `mesos.prod.agent["a1"].docker`},
		{"shared", dockerBlock, "engine = docker.main", "docker.main"},
		{"without a reference", dockerBlock, "external = true", "docker.main"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := fmt.Sprintf(dockerCluster, c.block, c.inAgents)
			w := newDockerWorld(t, config)
			config = strings.Replace(config, "debug = false", "debug = true", 1)
			wantSteps(t, w.plan(config, plan.Options{}), step)
			wantSteps(t, w.plan(config, plan.Options{Targets: []string{c.target}}), step)
			wantSteps(t, w.plan(strings.Replace(config, "1days", "2days", 1), plan.Options{}),
				"restart docker.*restart mesos-slave.*in Docker")

			w.oldMasters = true
			wantSteps(t, w.plan(config, plan.Options{}), "kills 2 tasks.*restart docker")

			// The second agent comes first, in the order of the engines too.
			w.oldMasters = false
			w.hosts["m1"].Services["mesos-slave"] = conformance.Service{Active: "failed", Enabled: "enabled"}
			wantSteps(t, w.plan(config, plan.Options{}), step)
		})
	}
}

func TestGenericRestartOfEngineKillsTasks(t *testing.T) {
	const (
		installed = "package \"engine\" {\non = host.a1\nname = \"docker.io\"\n}\n"
		service   = "service \"docker\" {\non = host.a1\ndepends_on = [package.engine]\n%s\n}\n"
		command   = "command \"x\" {\non = host.a1\ncreates = \"/x\"\ncommand = %q\n}"
		file      = "file \"x\" {\non = host.a1\npath = \"/etc/x\"\ncontent = \"\"\n}"
		kills     = "kills 2 tasks.*containers that have no task"
	)
	config := func(inService, more string) string {
		return fmt.Sprintf(dockerCluster, installed+fmt.Sprintf(service, inService)+more, "external = true")
	}
	w := newDockerWorld(t, config("", ""))
	wantSteps(t, w.plan(config("restart_on = [file.x]", file), plan.Options{}), kills)
	for script, want := range map[string]bool{
		"systemctl daemon-reload && systemctl restart docker.service": true, "/etc/init.d/docker stop": true,
		"systemctl reload docker": false, "docker restart x; systemctl restart docker-gc": false,
	} {
		p := w.plan(config("", fmt.Sprintf(command, script)), plan.Options{})
		if risk := p.Summary().Risk; (risk.Level == plan.Kills) != want {
			t.Errorf("%s: %s", script, risk)
		}
	}
}

func TestEngineOfAnotherBlock(t *testing.T) {
	for want, config := range map[string]string{
		"Engine is declared twice": fmt.Sprintf(dockerCluster, dockerBlock, "engine = docker.main\n"+liveRestore),
		"No engine on this host":   fmt.Sprintf(dockerCluster, `docker "main" { on = host.m1 }`, "engine = docker.main"),
	} {
		if _, ds := evaluate(t, config); !strings.Contains(fmt.Sprint(ds), want) {
			t.Errorf("%v, want %s", ds, want)
		}
	}
}

func TestStatusNamesContainersWithoutTask(t *testing.T) {
	res, _ := evaluate(t, fmt.Sprintf(dockerCluster, "", liveRestore))
	r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Gate && r.Lane == "a1" })
	g, facts := r.Spec.(gate), plan.Facts{}
	for _, q := range g.StatusQueries() {
		if o, ok := q.(steps.Output); ok && strings.Contains(o.Script, "docker") {
			facts[q.Key()] = steps.OutputFact{Stdout: []byte("mesos-1\n")}
		}
	}
	if got := fmt.Sprint(g.Status(plan.Input{Facts: facts})); !strings.Contains(got, "have no task: mesos-1") {
		t.Error(got)
	}
}
