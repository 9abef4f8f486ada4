//go:build acceptance

package swarm

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

const imageInAppsHCL = `
clusterform { name = "site" }

swarm "main" {
  managers     = host.s1
  address_pool = ["172.28.0.0/16"]
  docker {
    daemon = { insecure-registries = [%[1]q] }
  }
}

builder "local" {
  registry %[1]q { plain_http = true }
}

image "web" {
  builder = builder.local
  from    = %[2]q
  template "start" {
    content   = "exec busybox httpd -f -p $PORT -h /run/web"
    to        = "/run/web/start"
    variables = { PORT = { default = "80" } }
  }
  template "page" {
    content   = "$GREETING"
    to        = "/run/web/index.html"
    variables = ["GREETING"]
  }
  entrypoint = ["sh", "/run/web/start"]
  tags       = ["%[1]s/web:1"]
}

app "entrypoint" {
  platform = swarm.main
  image    = image.web
  env      = { GREETING = "first" }
  port "http" {
    container = 80
    host      = 31080
  }
  swarm { publish_mode = "host" }
}

app "line" {
  platform = swarm.main
  image    = image.web
  command  = "exec sh /run/web/start"
  env      = { GREETING = "second" }
  port "http" {
    container = 80
    host      = 31081
  }
  swarm { publish_mode = "host" }
}
`

// TestAcceptanceImageInApps runs apps that only answer with clusterform's corrections: PORT would be the port
// of the host, and the command line would skip the templates.
func TestAcceptanceImageInApps(t *testing.T) {
	suite.InTurn(t)
	r, env := fixture.StartBuildKit(t)
	base := r.Bases() + "/busybox:1"
	if err := rig.PushBusybox(t.Context(), base); err != nil {
		t.Fatal(err)
	}
	s := suite.NewLabFrom(t, lab.Spec{Name: "accimageapps", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "s1", Containers: true}}})
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": fmt.Sprintf(imageInAppsHCL, fixture.StartRegistry(t, s), base)})
	d.Env = env

	undo := suite.Edit(t, d, "main.cf.hcl", `GREETING = "second"`, `OTHER = "second"`)
	suite.Want(t, suite.Must(t, d, 0, "validate").Stderr, `Required variable isn't set`, `app "line"`, `GREETING`)
	undo()

	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	for port, page := range map[int]string{31080: "^first", 31081: "^second"} {
		suite.Want(t, suite.Until(t, s, "s1", fmt.Sprintf("curl -fsS http://127.0.0.1:%d/", port)), page)
	}
}
