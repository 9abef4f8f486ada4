package docker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

func all() []providers.Provider {
	return []providers.Provider{linux.Provider(), daemon.Provider(), source.Provider(), Provider()}
}

// withEngine makes the engines of hosts answer while their service runs. They have all images.
func withEngine(hosts conformance.Hosts) {
	e := &Engine{Socket: DefaultSocket, service: defaultService}
	answer := func(h *conformance.Host) steps.OutputFact {
		if h.Services["docker"].Active != "active" {
			return steps.OutputFact{Status: 1}
		}
		return steps.OutputFact{Stdout: []byte("container-web\nby-hand\n")}
	}
	for _, h := range hosts {
		h.Offers[debianPackage] = []string{"20.10.24"}
		h.Brings[debianPackage] = conformance.Brought{
			Services: map[string]conformance.Service{"docker": {Active: "inactive", Enabled: "enabled"}}}
		h.Outputs[e.check().Command], h.Outputs[e.pull("web:1").Unless] = answer, answer
	}
}

func TestScenarios(t *testing.T) { conformance.RunOn(t, all(), "testdata/*.txtar", withEngine) }

// Engines restart no faster than the rollouts of their containers allow.
func TestEnginesObeyContainers(t *testing.T) {
	const blocks = `
docker "main" {
  on     = [host.a, host.b, host.c]
  daemon = { labels = [%q] }
  rollout { max_unavailable = "100%%" }
}
container "web" {
  on      = [host.a, host.b, host.c]
  engine  = docker.main
  image   = "web:1"
  command = [%q]
}`
	hosts := conformance.Hosts{"a": conformance.NewHost(), "b": conformance.NewHost(), "c": conformance.NewHost()}
	withEngine(hosts)
	for i, step := range [][2]string{{"1", "1"}, {"2", "1"}, {"3", "2"}, {"3", "3"}} {
		res, ds := conformance.Evaluate(t, t.TempDir(), all(), map[string]string{"a": "a", "b": "b", "c": "c"},
			fmt.Sprintf(blocks, step[0], step[1]))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		p, ds := planner.Make(t.Context(), res.Desired, hosts, plan.Options{})
		if ds.HasErrors() {
			t.Fatal(step, ds)
		}
		most := 0
		for _, moment := range p.Timeline {
			for _, g := range moment.Groups {
				if g.Group == "container.web" {
					most = max(most, len(g.Down))
				}
			}
		}
		if i > 0 && most != 1 {
			t.Errorf("%v: %d containers are down at a time", step, most)
		}
		hosts = conformance.Killed(t, res.Desired, hosts)
	}
}

func TestInvalidBlocks(t *testing.T) {
	const engine = "docker \"main\" { on = host.a }\n"
	container := func(body string) string {
		if !strings.Contains(body, "image") {
			body += "\nimage = \"web:1\""
		}
		return engine + "container \"web\" {\non = host.a\nengine = docker.main\n" + body + "\n}"
	}
	for blocks, want := range map[string]string{
		container(`image = "web"`):                                     "Image without a version",
		container(`name = "a b"`):                                      "Invalid container name",
		container(`ports = ["80"]`):                                    "Invalid port mapping",
		container(`volumes = ["./data:/data"]`):                        "Invalid volume",
		container(`environment = { "A=B" = "c" }`):                     "Invalid variable name",
		container(`environment = { A = sensitive("sesame\nb") }`):      "Invalid variable value",
		container(`options = ["--restart=always"]`):                    "Reserved option",
		strings.Replace(container(""), "host.a", "host.b", 1):          "No engine on this host",
		strings.Replace(container(""), "= docker.main", "= host.a", 1): "Not a Docker engine",
		`docker "x" {}`: "Missing required argument",
		"docker \"x\" {\non = host.a\nexternal = true\nrollout {}\n}":      "Setting for an external engine",
		"docker \"x\" {\non = host.a\nexternal = true\nversion = \"1\"\n}": "Setting for an external engine",
		"docker \"x\" {\non = host.a\nservice = \"a; b\"\n}":               "Not a name of a service",
	} {
		_, ds := conformance.Evaluate(t, t.TempDir(), all(), map[string]string{"a": "a", "b": "b"}, blocks)
		if len(ds) != 1 || ds[0].Summary != want || ds[0].Subject == nil || strings.Contains(ds[0].Detail, "sesame") {
			t.Errorf("%s\n%v, want %q", blocks, ds, want)
		}
	}
}

// Configurations may bring the engine with a package block of any name, and without depends_on.
func TestImagesFollowPackages(t *testing.T) {
	pull := &plan.Resource{Addr: "image", Lane: "a", Group: "g", Spec: linux.Command{},
		Follows: []string{daemon.Engine("a")}}
	settle([]*plan.Resource{pull,
		{Addr: "package.engine", Lane: "a", Spec: linux.Package{Name: "moby-engine"}},
		{Addr: "package.engine", Lane: "b", Spec: linux.Package{Name: "moby-engine"}},
		{Addr: "service.docker", Lane: "a", Spec: linux.Service{Name: "docker"}},
		{Addr: "service.other", Lane: "a", Spec: linux.Service{Name: "other"}},
	})
	if got := strings.Join(pull.Follows[1:], " "); got != "package.engine@a service.docker@a" {
		t.Errorf("the image follows %s", got)
	}
}
