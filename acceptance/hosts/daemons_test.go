//go:build acceptance

package hosts

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

// wordFleet is a configuration on lab hosts, on each of which a service answers with a word.
type wordFleet struct {
	*testing.T
	s       *lab.State
	d       harness.Dir
	hosts   []string
	service string
}

func (r wordFleet) apply(code int, args ...string) string {
	r.Helper()
	out := suite.Must(r.T, r.d, code, append([]string{"apply", "-auto-approve"}, args...)...)
	r.Log(out.Stdout + out.Stderr)
	return out.Stdout + out.Stderr
}

// answers checks the answer of every host.
func (r wordFleet) answers(pattern string) {
	r.Helper()
	for _, h := range r.hosts {
		suite.Want(r.T, suite.On(r.T, r.s, h, "curl -s http://127.0.0.1:8080/"), pattern)
	}
}

// started returns when the process of a service started on each host, in the machine's clock.
func (r wordFleet) started(service string) (times []string) {
	r.Helper()
	for _, h := range r.hosts {
		times = append(times, suite.On(r.T, r.s, h, "systemctl show -p ExecMainStartTimestampMonotonic --value "+service))
	}
	return times
}

// stopsAtFirst applies a broken change. The first host must be restored, and the others untouched.
func (r wordFleet) stopsAtFirst(answer, why string, args ...string) {
	r.Helper()
	before := r.started(r.service)
	suite.Want(r.T, r.apply(1, args...), why, r.hosts[0]+" was restored to its last working configuration and runs again")
	r.answers(answer)
	if after := r.started(r.service); fmt.Sprint(after[1:]) != fmt.Sprint(before[1:]) {
		r.Errorf("other hosts restarted: %q, then %q", before, after)
	}
}

const rolledServiceHCL = `
locals { all = [host.h1, host.h2, host.h3] }

variable "word" { default = "one" }
variable "argument" { default = 1 }

file "server" {
  on     = local.all
  path   = "/usr/local/bin/server"
  source = %q
  mode   = "0755"
}

file "unit" {
  on      = local.all
  path    = "/etc/systemd/system/web.service"
  content = <<-EOT
    [Service]
    ExecStart=/usr/local/bin/server ${var.argument}
    ExecReload=/bin/kill -HUP $MAINPID
    [Install]
    WantedBy=multi-user.target
  EOT
}

file "word" {
  on      = local.all
  path    = "/etc/word"
  content = var.word
}

service "web" {
  on         = local.all
  restart_on = [file.server, file.word]
  settle     = "200ms"

  health {
    http    = "http://127.0.0.1:8080/"
    timeout = "4s"
  }

  rollout {
    max_unavailable = 2
    canary          = 1
  }
}
`

// TestAcceptanceRolledService rolls, gates, restores and rolls back a service that is declared with
// plain blocks.
func TestAcceptanceRolledService(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	hosts := []string{"h1", "h2", "h3"}
	s := suite.NewLab(t, "accrolled", suite.SmallBase, hosts...)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": fmt.Sprintf(rolledServiceHCL, fixture.BuildWordServer(t))})
	r := wordFleet{t, s, d, hosts, "web"}
	r.apply(0)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	r.stopsAtFirst("^one ", "it answers 503", "-var=word=broken", "-var=argument=2")
	r.answers(`\[1\]`)
	suite.Want(t, suite.On(t, s, "h2", "cat /etc/word"), "^one$")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	r.apply(0, "-var=word=two")
	r.answers("^two ")
	r.apply(0, "-rollback", "-var=word=two")
	r.answers("^one ")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	suite.Edit(t, d, "main.cf.hcl", "restart_on = [file.server, file.word]", "reload_on = [file.word]")
	const http = `http    = "http://127.0.0.1:8080/"`
	suite.Edit(t, d, "main.cf.hcl", http, `command = "curl -fsS http://127.0.0.1:8080/"`)
	before := r.started("web")
	r.stopsAtFirst("^one ", "exit status 22", "-var=word=broken")
	if after := r.started("web"); after[0] != before[0] {
		t.Error("h1 restarted, although a reload is enough")
	}

	suite.On(t, s, "h3", "printf broken >/etc/word && systemctl restart web")
	suite.Want(t, suite.Must(t, d, 2, "status").Stdout, "fails its health check")
	suite.Edit(t, d, "main.cf.hcl", `command = "curl -fsS http://127.0.0.1:8080/"`, `tcp = "127.0.0.1:8080"`)
	suite.Want(t, r.apply(0, "-expand"), "127.0.0.1:8080 accepts connections")
	r.answers("^one ")
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "systemctl is-active web; ls /etc/word 2>&1 || :"), "inactive", "No such file")
}

const containersHCL = `
locals { all = [host.h1, host.h2] }

variable "word" { default = "one" }
variable "tag" { default = "1" }
variable "key" { default = "log-driver" }
variable "shelf" { default = "one" }
variable "token" {
  type      = string
  sensitive = true
}

docker "main" {
  on = local.all
  daemon = {
    (var.key)           = "json-file"
    labels              = ["shelf=${var.shelf}"]
    insecure-registries = [%[1]q]
  }
}

file "word" {
  on      = local.all
  path    = "/etc/web.word"
  content = ""
}

container "web" {
  on          = local.all
  engine      = docker.main
  image       = "%[1]s/web:${var.tag}"
  command     = ["it's $HOME 100%%"]
  ports       = ["8080:8080"]
  volumes     = ["${file.word.path}:/etc/word:ro", "data:/data"]
  environment = { WORD = var.word, TOKEN = var.token }
  restart_on  = [file.word]

  health {
    http    = "http://127.0.0.1:8080/"
    timeout = "15s"
  }
}
`

// TestAcceptanceContainers runs Debian's Docker engine and a container on hosts without Mesos.
func TestAcceptanceContainers(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	const secret = `sesame-"4711"-$x`
	hosts := []string{"h1", "h2"}
	s := suite.NewLabFrom(t, lab.Spec{Name: "acccontainers", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "h1", Containers: true}, {Name: "h2", Containers: true}}})
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"secret.auto.cfvars.hcl": fmt.Sprintf("token = %q\n", secret),
		"main.cf.hcl":            fmt.Sprintf(containersHCL, wordRegistry(t, s))})
	r := wordFleet{t, s, d, hosts, "container-web"}
	bare := suite.Snapshot(t, s, "h1", false)

	if strings.Contains(r.apply(0), "sesame") {
		t.Error("apply shows the secret")
	}
	r.answers(`^one sesame-"4711"-\$x \[v1 it's \$HOME 100%\]`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(t, suite.On(t, s, "h1", "docker volume ls -q; ps axww | grep -c 'sesam[e]' || :"), "^data\n0\n")

	// Drift. A plan must not start the engine through its socket.
	suite.On(t, s, "h2", "systemctl stop docker.service 2>/dev/null")
	suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `docker\.main`, `container\.web`)
	suite.Want(t, suite.On(t, s, "h2", "systemctl is-active docker || :"), "^inactive")
	r.apply(0)
	r.answers("^one ")

	r.stopsAtFirst("^one ", "it answers 503", "-var=word=broken")
	r.stopsAtFirst("^one ", "lag-driver", "-var=key=lag-driver")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	suite.Want(t, r.apply(1, "-var=tag=missing"), "web:missing")
	r.answers(`\[v1 `)
	r.apply(0, "-var=tag=2")
	r.answers(`\[v2 `)
	r.apply(0, "-rollback", "-var=tag=2")
	r.answers(`\[v1 `)

	suite.Want(t, r.apply(0, "-var=shelf=two"), "container-web restarts with the engine")
	r.answers("^one ")
	suite.Want(t, suite.On(t, s, "h2", "docker info --format '{{.Labels}}'"), "shelf=two")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-var=shelf=two")
	if out := suite.On(t, s, "h1", "grep -rls sesame /var/lib/clusterform/*/ledger* /etc/systemd || :"); out != "" {
		t.Errorf("the secret is in %s", out)
	}

	destroyed := suite.Must(t, d, 0, "destroy", "-auto-approve")
	left := suite.EngineTraces.ReplaceAllString(suite.Difference(bare, suite.Snapshot(t, s, "h1", false)), "")
	if strings.TrimSpace(left) != "" {
		t.Errorf("destroy left traces:\n%s\n%s", left, destroyed)
	}
}

// wordRegistry starts a registry on the lab's gateway with the images web:1 and web:2, and returns
// its address.
func wordRegistry(t *testing.T, s *lab.State) string {
	t.Helper()
	registry, err := rig.StartRegistryAt(s.Gateway.String(), filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := registry.Stop(); err != nil {
			t.Errorf("the registry: %v", err)
		}
	})
	layer := fixture.ProgramLayer(t, fixture.BuildWordServer(t))
	for _, tag := range []string{"1", "2"} {
		config := v1.Config{Entrypoint: []string{"/app", "v" + tag}}
		fixture.PushLayer(t, registry.Host+"/web:"+tag, layer, config, authn.Anonymous)
	}
	return registry.Host
}
