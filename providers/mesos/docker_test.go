package mesos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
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

// A restart of the engine ends tasks, whether the agents declare it or refer to a docker block.
func TestEngineRestartEndsTasks(t *testing.T) {
	const blocks = `
%s
mesos "prod" {
  version    = "1.11.0"
  standalone = true
  masters { hosts = host.m1 }
  agents "default" {
    hosts          = host.a1
    containerizers = ["docker"]
    docker {
      %s
    }
  }
}`
	const own, live = `docker "main" { on = host.a1 }`, `daemon = { live-restore = true }`
	const shared = "engine = docker.main"
	for _, c := range []struct{ engine, settings, addr, want string }{
		{"", "", `mesos.prod.agent["a1"].docker`, "kills 2 tasks"},
		{"", live, `mesos.prod.agent["a1"].docker`, "restart"},
		{"", live + " # not yet", `mesos.prod.agent["a1"].docker`, "kills 2 tasks"},
		{own, shared, "docker.main", "kills 2 tasks"},
		{own, shared + "\n" + live, "", "Engine is declared twice"},
		{`docker "main" { on = host.m1 }`, shared, "", "No engine on this host"},
	} {
		res, ds := evaluate(t, fmt.Sprintf(blocks, c.engine, c.settings))
		if c.addr == "" || ds.HasErrors() {
			if !ds.HasErrors() || ds[0].Summary != c.want {
				t.Errorf("%+v: %v", c, ds)
			}
			continue
		}
		h := conformance.NewHost()
		h.Services["docker"] = conformance.Service{Active: "active", Enabled: "enabled"}
		h.Remote = func(_ *conformance.Host, q plan.Query) any {
			if _, ok := q.(steps.HTTP); !ok {
				return nil
			}
			return steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/tasks_running":2}`)}
		}
		got := "no such resource"
		for _, r := range res.Desired.Resources {
			if string(r.Addr) == c.addr {
				facts := h.Answer(r.Spec.Queries())
				for _, q := range r.Spec.Queries() {
					if o, ok := q.(steps.Output); ok && strings.Contains(o.Script, "LiveRestoreEnabled") {
						facts[q.Key()] = steps.OutputFact{Stdout: fmt.Appendln(nil, c.settings == live)}
					}
				}
				got = r.Spec.Diff(plan.Input{Facts: facts, Changed: r.Triggers[:1]}).Risk.String()
			}
		}
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
