//go:build acceptance

package moving

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/lab"
)

const dataMesosHCL = mesostest.PackagesHCL + `
zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}
mesos "prod" {
  open = true
  version   = %q
  source    = package_source.mesos
  zookeeper = zookeeper.main
  hostnames = { a1 = "agent.lab.test" } # Marathon knows only this name
  masters { hosts = host.m1 }
  agents "default" {
    hosts          = host.a1
    containerizers = ["docker", "mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 2, mem = "1GB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false", executor_registration_timeout = "5mins" }
    docker {
      package = "docker.io"
      daemon  = { insecure-registries = [local.registry] }
    }
  }
}
marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  role    = "apps"

  principal = "marathon" # reservations need one
}
`

const dataSwarmHCL = `
swarm "main" {
  managers     = host.m1
  workers      = host.w1
  address_pool = ["172.28.0.0/16"]
  docker { daemon = { insecure-registries = [local.registry] } }
}
`

const dataKubernetesHCL = `
kubernetes "main" {
  control_planes = host.m1
  workers        = host.w1
  version        = %q
  programs       = %q
  %s}
`

// dataLab has Marathon with the agent a1, and another platform with the node w1.
type dataLab struct {
	*kubetest.Cluster
	platform string
}

func newDataLab(t *testing.T, platform string) dataLab {
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	s := suite.NewLabFrom(t, suite.LabSpec(t, "accdata", suite.JavaWith("curl", "docker.io", "rsync"),
		lab.HostSpec{Name: "m1", Kubelet: true},
		lab.HostSpec{Name: "w1", Kubelet: true},
		lab.HostSpec{Name: "a1", Kubelet: true}))
	registry := fixture.PerlRegistry(t, s.Gateway.String())
	target := dataSwarmHCL
	if platform == "kubernetes" {
		kubetest.PushImages(t, registry, kubetest.Newer)
		programs := kubetest.NodePrograms(t, kubetest.Newer)
		target = fmt.Sprintf(dataKubernetesHCL, kubetest.Newer, programs, kubetest.NodeSettings)
	}
	dir := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"mesos.cf.hcl":  fmt.Sprintf(dataMesosHCL, mesos.File, marathon, mesos.Version),
		"target.cf.hcl": kubetest.NodeLocals(registry) + target})
	l := dataLab{&kubetest.Cluster{T: t, S: s, Dir: dir, Registry: registry}, platform + ".main"}
	for _, host := range []string{"m1", "a1"} {
		l.on(host, "echo "+suite.Address(t, s, "a1")+" agent.lab.test >>/etc/hosts")
	}
	l.apply()
	return l
}

func (l dataLab) on(host, script string) string {
	l.T.Helper()
	return strings.TrimSpace(suite.On(l.T, l.S, host, script))
}

// apply waits for the lease that a killed run leaves on Kubernetes.
func (l dataLab) apply() {
	l.T.Helper()
	l.Run(0, "apply", "-auto-approve", "-lock-timeout=2m")
}

func (l dataLab) wantPlan(code int, patterns ...string) {
	l.T.Helper()
	r := suite.Must(l.T, l.Dir, code, "plan")
	suite.Want(l.T, suite.OneLine(r.Stdout+r.Stderr), patterns...)
}

func (l dataLab) marathon(method, path, body string) string {
	l.T.Helper()
	return l.on("m1", fmt.Sprintf("curl -sS --fail-with-body -X %s -H 'Content-Type: application/json' %s:8080%s -d %s",
		method, suite.Address(l.T, l.S, "m1"), steps.Quote(path), steps.Quote(body)))
}

// killAt kills an apply when it reports an operation, followed by a line of its output.
func (l dataLab) killAt(pattern string) {
	l.T.Helper()
	point := regexp.MustCompile(pattern)
	l.killWhen(func(e suite.Event) bool { return point.MatchString(e.Hook.Operation + ": " + e.Hook.Line) })
}

func (l dataLab) killWhen(reached func(suite.Event) bool) {
	l.T.Helper()
	text, code := suite.Follow(l.T, l.Dir, func(e suite.Event, run *os.Process) {
		if reached(e) {
			_ = run.Kill() // it may have been killed already
		}
	}, "apply", "-auto-approve", "-json", "-lock-timeout=2m")
	if code != -1 {
		l.T.Fatalf("the run has ended before it was killed:\n%s", text)
	}
}

// sql runs a statement in the database on a host.
func sql(address, statement string) (string, error) {
	out, err := exec.Command("psql", "-XAtc", statement,
		"user=postgres port=31432 connect_timeout=10 host="+address).CombinedOutput()
	return string(out), err
}

// awaitDatabase allows for the pull of the image, and for initdb.
func awaitDatabase(t *testing.T, address string, serves func() bool) {
	t.Helper()
	for limit := time.Now().Add(5 * time.Minute); !serves(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("the database on %s doesn't serve", address)
		}
	}
}

// orders is a client that writes to the old and the new database in turn.
type orders struct {
	stop func()

	mu        sync.Mutex
	confirmed []string
	servers   []string // of each confirmed order
}

func placeOrders(t *testing.T, addresses ...string) *orders {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	o := &orders{stop: func() { cancel(); running.Wait() }}
	t.Cleanup(o.stop)
	running.Go(func() {
		pace := time.Tick(250 * time.Millisecond)
		for n := 0; ctx.Err() == nil; n++ {
			address := addresses[n%len(addresses)]
			if _, err := sql(address, fmt.Sprintf("insert into orders values (%d)", n)); err == nil {
				o.mu.Lock()
				o.confirmed, o.servers = append(o.confirmed, fmt.Sprint(n)), append(o.servers, address)
				o.mu.Unlock()
			}
			<-pace
		}
	})
	return o
}

// await waits until a server confirms another order.
func (o *orders) await(t *testing.T, address string) {
	t.Helper()
	o.mu.Lock()
	known := len(o.servers)
	o.mu.Unlock()
	awaitDatabase(t, address, func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		return slices.Contains(o.servers[known:], address)
	})
}

// wantAllIn stops the client. The database must have every order, and the old one none after the new one's first.
func (o *orders) wantAllIn(t *testing.T, address string) {
	t.Helper()
	o.stop()
	out, err := sql(address, "select * from orders")
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	stored := strings.Fields(out)
	for _, n := range o.confirmed {
		if !slices.Contains(stored, n) {
			t.Errorf("the order %s is lost", n)
		}
	}
	if turns := slices.Compact(o.servers); len(turns) != 2 {
		t.Errorf("the servers have answered in this order: %v", turns)
	}
	t.Logf("%d orders were confirmed", len(o.confirmed))
}
