//go:build acceptance

package swarm

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

// minimalImages are the examples that end in scratch.
var minimalImages = []struct {
	name, env    string
	tmpfs        []string
	path, answer string
}{
	{name: "go", path: "/", answer: "hello from Go"},
	{name: "c", path: "/2", answer: `1\.4142`},
	{name: "java", env: `BIND_ADDRESS = "0.0.0.0"`, tmpfs: []string{"/run/app"}, path: "/", answer: "hello from Java"},
	{name: "python", env: `GREETING = "hello"`, tmpfs: []string{"/run/app"}, path: "/status", answer: `^\d{3} authorities`},
	{name: "node", path: "/", answer: "hello from Node"},
	{name: "nginx", tmpfs: []string{"/run/web", "/tmp"}, path: "/", answer: "hello from nginx"},
}

const minimalSwarmHCL = `
swarm "main" {
  managers     = host.s1
  address_pool = ["172.28.0.0/16"]
  docker {
    daemon = { insecure-registries = [%q] }
  }
}

proxy "edge" {
  on        = host.s1
  platforms = [swarm.main]
}
`

const minimalAppHCL = `
app "%[1]s" {
  platform = swarm.main
  image    = %[2]q
  env      = { %[3]s }

  port "http" {
    route { host = "%[1]s.example.com" }
  }
  health {
    http     = %[4]q
    interval = "2s"
  }
  swarm {
    user      = "12345"
    read_only = true
    spec = {
      TaskTemplate = { ContainerSpec = { Mounts = [%[5]s] } }
    }
  }
}
`

// TestAcceptanceMinimalImages runs each minimal example as an app behind a route, with a read-only root
// and as a user that its image doesn't know.
func TestAcceptanceMinimalImages(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLabFrom(t, lab.Spec{Name: "accminimal", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "s1", Containers: true}}})
	builder, err := rig.Start(t.Context(), func(text string) { t.Log(text) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := builder.Close(); err != nil {
			t.Error(err)
		}
	})
	registry := fixture.StartRegistry(t, s)
	config := harness.HostsHCL(s, lab.UserOps, true) + fmt.Sprintf(minimalSwarmHCL, registry)
	for _, e := range minimalImages {
		image := registry + "/" + e.name + ":1"
		pushExample(t, builder, "image-"+e.name, image)
		var mounts []string
		for _, dir := range e.tmpfs {
			mounts = append(mounts, fmt.Sprintf(`{ Type = "tmpfs", Target = %q }`, dir))
		}
		config += fmt.Sprintf(minimalAppHCL, e.name, image, e.env, e.path, strings.Join(mounts, ", "))
	}
	suite.Must(t, suite.NewDir(t, map[string]string{"main.cf.hcl": config}), 0, "apply", "-auto-approve")

	for _, e := range minimalImages {
		route := traffic.Route{URL: "http://" + suite.Address(t, s, "s1") + e.path, Host: e.name + ".example.com"}
		text, err := route.Get()
		if err != nil {
			t.Errorf("%s: %v", e.name, err)
		}
		suite.Want(t, text, e.answer)
	}
	const confinement = `docker inspect -f '{{.Config.User}} {{.HostConfig.ReadonlyRootfs}}' $(docker ps -q)`
	suite.Want(t, suite.On(t, s, "s1", confinement), fmt.Sprintf(`^(12345 true\n){%d}$`, len(minimalImages)))
}

// pushExample builds an example as it is, and copies its layout to a registry.
func pushExample(t *testing.T, builder *rig.Rig, example, image string) {
	t.Helper()
	d := suite.NewDir(t, nil)
	if err := os.CopyFS(d.Path, os.DirFS(suite.InProject("examples/"+example))); err != nil {
		t.Fatal(err)
	}
	d.Env = append(d.Env, "BUILDKIT_HOST="+builder.Daemon.Address, "XDG_CACHE_HOME="+t.TempDir())
	suite.Must(t, d, 0, "image", "build", "-var=images="+builder.Bases())
	push := exec.CommandContext(t.Context(), "skopeo", "copy", "--dest-tls-verify=false",
		"oci:"+d.Path+"/image", "docker://"+image)
	if out, err := push.CombinedOutput(); err != nil {
		t.Fatalf("skopeo: %v: %s", err, out)
	}
}
