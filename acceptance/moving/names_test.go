//go:build acceptance

package moving

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps/lab"
)

const nameServerHCL = `
clusterform { name = "names" }

proxy "edge" {
  on        = host.edge
  platforms = [marathon.main, %s]
  groups    = ["*"]

  dns {
    networks  = [host.m1.address, host.w1.address, "10.244.0.0/16"]
    resolvers = []
    record "marathon-lb.marathon.mesos" {}
  }
}
`

const resolverHCL = `
file "resolver" {
  on      = host.m1
  path    = "/etc/resolv.conf"
  content = "nameserver ${host.edge.address}\n"
}
`

const calleeHCL = `
app %q {
  platform = marathon.main
  command  = "exec perl -e '${file("serve.pl")}'"
  marathon {
    json = jsonencode({
      id = "/shop/%[1]s", cpus = 0.05, mem = 32, %s
      healthChecks = [{ protocol = "TCP", intervalSeconds = 2, timeoutSeconds = 1, maxConsecutiveFailures = 100 }]
    })
  }
}
`

// portlessHCL listens on a port of its agent that it doesn't declare.
const portlessHCL = `
app "log" {
  platform = marathon.main
  command  = "PORT0=5140 exec perl -e '${file("serve.pl")}'"
  marathon { json = jsonencode({ id = "/shop/log", cpus = 0.05, mem = 32, portDefinitions = [] }) }
}
`

const callerHCL = `
app %q {
  platform   = %s
  command    = "exec perl -e '${file("call.pl")}'"
  instances  = 1
  cpus       = 0.05
  memory     = "32MB"
  env        = { REPORTS = %q, CALLS = %q }
  depends_on = [file.resolver]
}
`

// oldAddresses has the app behind each kind of address.
var oldAddresses = map[string]string{
	"db-shop.marathon.mesos:31432":                 "/shop/db",
	"log-shop.marathon.mesos:5140":                 "/shop/log",
	"orders.marathon.l4lb.thisdcos.directory:5432": "/shop/db",
	"_http._api-shop._tcp.marathon.mesos":          "/shop/api",
	"marathon-lb.marathon.mesos:10101":             "/shop/api",
}

// calls collects the reports of the callers.
type calls struct {
	net.PacketConn
	mu     sync.Mutex
	seen   map[string]bool
	count  int
	failed []string
}

func collectCalls(t *testing.T, s *lab.State) *calls {
	socket, err := net.ListenPacket("udp", s.Gateway.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	c := &calls{PacketConn: socket, seen: map[string]bool{}}
	go c.read()
	t.Cleanup(func() {
		socket.Close()
		c.mu.Lock()
		defer c.mu.Unlock()
		if t.Logf("%d calls", c.count); c.failed != nil {
			t.Errorf("%d calls failed:\n%.3000s", len(c.failed), strings.Join(c.failed, "\n"))
		}
	})
	return c
}

func (c *calls) read() {
	packet := make([]byte, 1024)
	for {
		n, _, err := c.ReadFrom(packet)
		if err != nil {
			return
		}
		report := strings.TrimSpace(string(packet[:n]))
		c.mu.Lock()
		c.seen[report] = true
		c.count++
		if words := strings.Fields(report); len(words) != 4 || words[2] != oldAddresses[words[1]] {
			c.failed = append(c.failed, time.Now().Format(time.TimeOnly)+" "+report)
		}
		c.mu.Unlock()
	}
}

// await waits until each caller gets another answer at each address, from the old or the new platform.
func (c *calls) await(t *testing.T, from string, callers ...string) {
	t.Helper()
	c.mu.Lock()
	clear(c.seen)
	c.mu.Unlock()
	for _, caller := range callers {
		for address, app := range oldAddresses {
			report := strings.Join([]string{caller, address, app, from}, " ")
			suite.Eventually(t, report, func() bool {
				c.mu.Lock()
				defer c.mu.Unlock()
				return c.seen[report]
			})
		}
	}
}

// TestAcceptanceNamesOnSwarm moves three apps while callers on both platforms use their addresses from Mesos.
func TestAcceptanceNamesOnSwarm(t *testing.T) {
	suite.AskForResources(t)
	l := namesLab(t, "accnames", lab.HostSpec{Name: "w1", Containers: true})
	suite.Write(t, l.Dir, "next.cf.hcl", fmt.Sprintf(`
swarm "main" {
  managers     = host.w1
  address_pool = ["172.28.0.0/16"]
  base_image   = "%s/library/debian:12-slim"
  docker { daemon = { insecure-registries = [%[1]q] } }
}`, l.Registry))
	moveWithNames(t, l, "swarm.main")
}

// TestAcceptanceNamesOnKubernetes does the same with a cluster from kubeadm, whose pods ask CoreDNS.
func TestAcceptanceNamesOnKubernetes(t *testing.T) {
	suite.AskForResources(t)
	l := namesLab(t, "acczones", lab.HostSpec{Name: "w1", Kubelet: true})
	kubetest.PushImages(t, l.Registry, kubetest.Newer)
	suite.Write(t, l.Dir, "next.cf.hcl", kubetest.NodeLocals(l.Registry)+fmt.Sprintf(`
kubernetes "main" {
  control_planes = host.w1
  workers        = host.w1
  base_image     = "${local.registry}/library/debian:12-slim"
  version        = %q
  programs       = %q
  %s}`, kubetest.Newer, kubetest.NodePrograms(t, kubetest.Newer), kubetest.NodeSettings))
	moveWithNames(t, l, "kubernetes.main")

	t.Log("the zones leave CoreDNS with the proxy")
	suite.Write(t, l.Dir, "new.cf.hcl", "")
	l.Apply()
	suite.Write(t, l.Dir, "main.cf.hcl", `clusterform { name = "names" }`)
	l.Apply()
	suite.Want(t, l.Kubectl("w1", "-n kube-system get configmap coredns -o jsonpath={.data.Corefile}"),
		`(?s)^\.:53 \{.*loadbalance\n\}\n$`)
}

func namesLab(t *testing.T, name string, next lab.HostSpec) *kubetest.Cluster {
	suite.InTurn(t)
	hosts := []lab.HostSpec{{Name: "m1"}, {Name: "edge"}, next}
	s := suite.NewLabFrom(t, suite.LabSpec(t, name, suite.JavaBase, hosts...))
	mesos, marathon := mesostest.StandIns(t)
	_, cluster, _ := strings.Cut(fmt.Sprintf(mesostest.AppsClusterHCL, mesos, marathon), "}")
	return &kubetest.Cluster{T: t, S: s, Registry: fixture.PerlRegistry(t, s.Gateway.String()),
		Dir: suite.NewDir(t, map[string]string{
			"hosts.cf.hcl": harness.HostsHCL(s, "root", false),
			"mesos.cf.hcl": cluster,
			"serve.pl":     string(fixture.ReadFile(t, "testdata/names/serve.pl")),
			"call.pl":      string(fixture.ReadFile(t, "testdata/names/call.pl")),
			"apps.cf.hcl": portlessHCL +
				fmt.Sprintf(calleeHCL, "api", `instances = 2, portDefinitions = [{ name = "http", port = 10101 }]`) +
				fmt.Sprintf(calleeHCL, "db",
					`requirePorts = true, portDefinitions = [{ port = 31432, labels = { VIP_0 = "/orders:5432" } }]`),
		})}
}

func moveWithNames(t *testing.T, l *kubetest.Cluster, next string) {
	suite.Write(t, l.Dir, "main.cf.hcl", fmt.Sprintf(nameServerHCL, next))
	suite.Want(t, l.Apply(), `opens .*port 53\b`, `opens .*db-shop.marathon.mesos`, `opens .*port 5432`)
	wantRefused(t, suite.Address(t, l.S, "edge"))

	t.Log("callers start on both platforms")
	c, addresses := collectCalls(t, l.S), ""
	for address := range oldAddresses {
		addresses += " " + address
	}
	suite.Write(t, l.Dir, "resolver.cf.hcl", resolverHCL)
	suite.Write(t, l.Dir, "old.cf.hcl", fmt.Sprintf(callerHCL, "old", "marathon.main", c.LocalAddr(), addresses))
	suite.Write(t, l.Dir, "new.cf.hcl", fmt.Sprintf(callerHCL, "new", next, c.LocalAddr(), addresses))
	l.Apply()
	c.await(t, "old", "/old", "/new")
	suite.Want(t, suite.On(t, l.S, "m1", "getent hosts leader.mesos marathon.mesos"), `leader.mesos\n.*marathon.mesos`)
	if report := l.Run(0, "app", "check-move", "-to="+next); strings.Contains(report, "Work before the move") {
		t.Error(report)
	}

	t.Log("the apps move, and the run is killed while it waits for the TTL")
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", "marathon.main", next)
	suite.On(t, l.S, "m1", `mkdir -p /etc/docker && echo '{"dns-search": ["marathon.mesos"]}' >/etc/docker/daemon.json`)
	planned := l.Run(0, "plan")
	suite.Want(t, planned, "m1 searches marathon.mesos")
	if named := strings.Count(planned, "leads to any pod"); next == "kubernetes.main" && named != 2 {
		t.Errorf("api and db may have several pods, but the plan names %d apps:\n%s", named, planned)
	}
	if next == "kubernetes.main" { // on a busy node, node ports open late
		suite.On(t, l.S, "w1", "pkill -STOP -x kube-proxy")
	}
	out, code := suite.FollowApply(t, l.Dir, func(e suite.Event, run *os.Process) {
		if strings.Contains(e.Hook.Operation, "the names to be in force") {
			_ = run.Kill() // the exit status tells
		}
	})
	if code != -1 {
		t.Fatalf("the run wasn't killed:\n%s", out)
	}
	if next == "kubernetes.main" {
		suite.Until(t, l.S, "edge", `grep "mesos: the proxy can't connect.*refused" `+table.StatusPath)
		suite.On(t, l.S, "w1", "pkill -CONT -x kube-proxy")
	}
	l.Apply()
	c.await(t, "new", "/old", "/new")
	status := l.Dir.Run(t.Context(), "status", "-all").Stdout
	t.Log(status)
	suite.Want(t, status, `db-shop.marathon.mesos +\S+ on `+next+` [^\n]*m1`, `\n10101 [^\n]*w1`)

	t.Log("the blocks are rewritten, and Mesos goes")
	l.Run(0, "app", "rewrite")
	l.Run(0, "plan", "-detailed-exitcode")
	suite.Write(t, l.Dir, "old.cf.hcl", "")
	l.Edit("marathon.main, ", "")
	const inode = `awk '$2 ~ /:0035$/ { print $10 }' /proc/net/udp`
	socket := suite.On(t, l.S, "edge", inode)
	l.Run(0, "apply", "-auto-approve")
	if now := suite.On(t, l.S, "edge", inode); now != socket || now == "" {
		t.Errorf("the follower's restart has replaced the socket %q with %q", socket, now)
	}
	suite.Write(t, l.Dir, "mesos.cf.hcl", "")
	l.Apply()
	c.await(t, "new", "/new")
	suite.Want(t, suite.On(t, l.S, "m1", "getent hosts db.shop.marathon.mesos"), "^"+suite.Address(t, l.S, "w1"))
}

// wantRefused asks from the workstation, which isn't in the networks of the server.
func wantRefused(t *testing.T, server string) {
	stranger := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server+":53")
	}}
	found, err := stranger.LookupHost(t.Context(), "db-shop.marathon.mesos.")
	suite.Want(t, fmt.Sprint(found, err), `^\[\] .*server misbehaving`)
}
