//go:build acceptance

package swarm

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/apptest"
	"github.com/clusterform/clusterform/steps/lab"
	"github.com/clusterform/clusterform/steps/ssh"
)

const appsSwarmHCL = `
variable "drained" { default = "" }
variable "secret" { default = "first" }

swarm "main" {
  managers     = host.s1
  workers      = host.s2
  drained      = [for h in [host.s1, host.s2] : h if h.name == var.drained]
  address_pool = ["172.28.0.0/16"]
  docker {
    daemon = { insecure-registries = [%q] }
  }
  secret "word" { value = var.secret }
}
`

// swarmAppHCL runs wordServer, which ends at once on SIGTERM, in an image without an HTTP client.
const swarmAppHCL = `
variable "word" { default = "" }
variable "publish" { default = "host" }
variable "failure" { default = "pause" }

proxy "edge" {
  on        = host.s1
  platforms = [swarm.main]
}

app "web" {
  platform  = swarm.main
  name      = "/shop/web"
  image     = %q
  command   = "echo $MARATHON_APP_ID on $HOST:$PORT_HTTP says$WORD; exec /app"
  env       = { WORD = var.word, TOKEN = "{{.Task.ID}}" }
  instances = 2

  port "http" {
    container = 8080
    route { host = "web.example.com" }
  }
  health {
    http     = "/"
    interval = "2s"
    grace    = var.word == "broken" ? "0s" : "5m"
  }
  swarm {
    publish_mode   = var.publish
    update_monitor = "2s"
    update_failure = var.failure
    secret "word" { target = var.word == "" ? "/etc/word" : "/etc/unused" }
    %s
  }
}
`

// TestAcceptanceSwarmApps runs apps on Debian's Docker engines.
func TestAcceptanceSwarmApps(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	swarmApps(t, suite.NewLabFrom(t, lab.Spec{Name: "accswarmapps", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "s1", Containers: true}, {Name: "s2", Containers: true}}}))
}

func swarmApps(t *testing.T, s *lab.State) {
	image := fixture.ShellImage(t, s)
	server, _, _ := strings.Cut(image, "/")
	cluster := harness.HostsHCL(s, lab.UserOps, true) + fmt.Sprintf(appsSwarmHCL, server)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": "clusterform {\n  name = \"shop\"\n}\n" + cluster +
		fmt.Sprintf(swarmAppHCL, image, fixture.PullLoginHCL)})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.On(t, s, "s1", "docker swarm update --dispatcher-heartbeat 1m") // a busy machine isn't a lost node

	t.Run("changes lose no request", func(t *testing.T) { swarmChanges(t, s, d) })
	t.Run("Swarm rolls back by itself", func(t *testing.T) {
		failed := suite.Must(t, d, 1, "apply", "-auto-approve", "-var=word=broken", "-var=failure=rollback")
		suite.Want(t, failed.Stderr, `Swarm\s+has\s+rolled\s+the\s+update\s+back`)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		suite.On(t, s, "s1", "docker service scale -d shop-web=1")
		suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `app\.web`, "instances")
		suite.Must(t, d, 0, "apply", "-auto-approve")
	})
	t.Run("commands", func(t *testing.T) {
		suite.Want(t, suite.Must(t, d, 0, "app", "logs", "web").Stdout, `/shop/web on s[12]:8080 says`)
		suite.Want(t, suite.Must(t, d, 0, "app", "exec", "web", "--", "sh", "-c", "echo $MESOS_TASK_ID").Stdout, `^\w{25}\n$`)
		suite.Want(t, suite.Must(t, d, 0, "status").Stdout, `web`)
		if _, err := os.Stat("/proc/net/ip_vs"); err != nil {
			suite.Want(t, suite.Must(t, d, 1, "plan", "-var=publish=ingress").Stderr, `no\s+IPVS`, `publish_mode\s+=\s+"host"`)
		}
		// Docker's client rewrites the template, which replaces the tasks. Without -d, it waits for that.
		suite.On(t, s, "s1", "docker service update -q --no-resolve-image --label-add by=hand shop-web")
		suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `app\.web`, `labels\.by`)
		const tasks = "docker service ps -qf desired-state=running shop-web"
		before := suite.On(t, s, "s1", tasks)
		if suite.Must(t, d, 0, "apply", "-auto-approve"); suite.On(t, s, "s1", tasks) != before {
			t.Error("the change of a label replaced tasks")
		}
	})
	t.Run("tasks return after a crash of Docker", func(t *testing.T) { crashEngines(t, s, d) })
	t.Run("contract", func(t *testing.T) { swarmContract(t, cluster, image) })
	t.Run("adopt", func(t *testing.T) {
		suite.On(t, s, "s1", "docker service create -qd --no-resolve-image --name hand --replicas 0 --env A=b "+
			"--publish mode=host,target=80 --mount type=tmpfs,dst=/run --reserve-memory 64M "+image+" sleep 1000")
		suite.Must(t, suite.Adopt(t, s, "shop"), 0, "validate")
	})
}

func swarmChanges(t *testing.T, s *lab.State, d harness.Dir) {
	traffic.Ask(t, traffic.Often, webRoute(s))
	answers := func(pattern string) {
		t.Helper()
		text, err := webRoute(s).Get()
		suite.Want(t, fmt.Sprint(text, err), pattern)
	}
	answers(`^first \{\{\.Task\.ID\}\}`)
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=secret=second")
	answers("^second")
	suite.Want(t, suite.On(t, s, "s1", "docker secret ls --format '{{.Name}}'"), "^word-2\n$")
	failed := suite.Must(t, d, 1, "apply", "-auto-approve", "-var=secret=second", "-var=word=broken")
	suite.Want(t, failed.Stderr, `unhealthy\s+container`, "saysbroken", "Last health check",
		`The\s+change\s+was\s+rolled\s+back`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-var=secret=second")
	busy := strings.Fields(suite.On(t, s, "s1", "docker service ps -f desired-state=running --format {{.Node}} shop-web"))[0]
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=secret=second", "-var=drained="+busy)
	suite.Want(t, suite.On(t, s, busy, "docker ps -q"), "^$")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=word=new")
	answers("^new")
	suite.Must(t, d, 0, "app", "rollback", "-auto-approve", "web") // with the value that the secret has now
	answers("^first")
	suite.Must(t, d, 0, "app", "scale", "-auto-approve", "web", "1")
	suite.Must(t, d, 0, "app", "restart", "-auto-approve", "web")
	suite.Must(t, d, 0, "apply", "-auto-approve")
}

// crashEngines kills Docker on both nodes while each has a task, so that no node can stand in for the other.
func crashEngines(t *testing.T, s *lab.State, d harness.Dir) {
	suite.Must(t, d, 0, "app", "scale", "-auto-approve", "web", "4")
	for _, h := range s.Hosts {
		suite.Want(t, suite.On(t, s, h.Name, "docker ps"), "shop-web")
		suite.On(t, s, h.Name, "systemctl kill --signal=KILL docker; systemctl restart docker")
	}
	suite.Eventually(t, "the route answers", func() bool {
		_, err := webRoute(s).Get()
		return err == nil
	})
	suite.Must(t, d, 0, "apply", "-auto-approve")
}

func webRoute(s *lab.State) traffic.Route {
	return traffic.Route{URL: "http://" + s.Hosts[0].Address.String() + "/", Host: "web.example.com"}
}

// allHosts reaches the lab hosts by their names.
type allHosts struct {
	*ssh.Lanes
	ctx context.Context
}

func (h allHosts) Shell(host []string, line string) (int, error) {
	return h.Execute(h.ctx, host[0], line, ssh.Terminal{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard})
}

// swarmContract holds swarm.main to the contract for platforms.
func swarmContract(t *testing.T, config, image string) {
	settings := fmt.Sprintf("image = %q\nswarm {\nstop_grace = 1\nupdate_monitor = 2\n%s\n}", image, fixture.PullLoginHCL)
	apptest.Run(t, apptest.Target{Providers: all.Providers, Apps: "swarm.main", Config: config, Settings: settings,
		Slow: true, Connect: func(res *eval.Result) apptest.Hosts {
			targets := map[string]ssh.Target{}
			for name, h := range res.Hosts {
				targets[name] = ssh.Target{Name: h.Name, Address: h.Address, User: h.SSH.User.V, Sudo: true,
					Identities: h.SSH.Identity.V, KnownHosts: h.SSH.KnownHosts.V, ConfigFile: h.SSH.ConfigFile.V}
			}
			return allHosts{ssh.New(targets, ssh.Options{Name: res.Name, Secrets: res.Secrets}), t.Context()}
		}})
}
