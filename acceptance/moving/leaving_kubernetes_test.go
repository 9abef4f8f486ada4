//go:build acceptance

package moving

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const leavingClusterHCL = `
kubernetes "main" {
  control_planes = host.m1
  workers        = [for name in local.moved : host.a[name]]
  version        = %q
  programs       = %q
  %s}
`

// reportingHCL has a job that reports the start and the end of each run.
const reportingHCL = `
job "reporting" {
  platform = metronome.main
  image    = local.image
  cpus     = 0.05
  memory   = "32MB"
  command  = <<-SH
    exec perl -MIO::Socket::INET -e '
      sub report { $s = IO::Socket::INET->new("%s") or die $@; print $s "GET /$_[0] HTTP/1.0\r\n\r\n"; <$s> }
      report("start"); sleep 30; report("end")'
  SH
  schedule { cron = "*/2 * * * *" }
}
`

// period is that of the job. Metronome's runs of a job for every minute stay late, and a move can miss one.
const period = 2 * time.Minute

// runs collects the reports of that job.
type runs struct {
	mu     sync.Mutex
	starts []time.Time
	ends   int
}

func (r *runs) ServeHTTP(_ http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q.URL.Path == "/start" {
		r.starts = append(r.starts, time.Now().Truncate(period))
	} else {
		r.ends++
	}
}

// awaitStart waits for the start of another run. It expects one in every period, and that earlier ones have ended.
func (r *runs) awaitStart(t *testing.T) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for known, limit := len(r.starts), time.Now().Add(5*time.Minute); len(r.starts) == known; {
		if time.Now().After(limit) {
			t.Fatalf("the job no longer runs; it ran at %v", r.starts)
		}
		r.mu.Unlock()
		time.Sleep(100 * time.Millisecond)
		r.mu.Lock()
	}
	for i, at := range r.starts {
		if !at.Equal(r.starts[0].Add(time.Duration(i)*period)) || r.ends < len(r.starts)-2 {
			t.Fatalf("%d runs have ended, and these have started: %v", r.ends, r.starts)
		}
	}
}

// TestAcceptanceLeavingForKubernetes takes the example leaving-mesos to Kubernetes on the same hosts, while a client
// keeps asking every route.
func TestAcceptanceLeavingForKubernetes(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	spec := suite.LabSpec(t, "accleaving", suite.JavaBase)
	spec.Network = netip.MustParsePrefix("10.74.0.0/24")
	for name, last := range map[string]int{"m1": 11, "edge": 12, "a1": 21, "a2": 22, "a3": 23, "a4": 24} {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: name, Kubelet: name != "edge",
			Address: netip.MustParseAddr(fmt.Sprint("10.74.0.", last))})
	}
	l := &kubetest.Cluster{T: t, S: suite.NewLabFrom(t, spec), Dir: suite.NewDir(t, nil)}
	l.Registry = fixture.PerlRegistry(t, l.S.Gateway.String())
	kubetest.PushImages(t, l.Registry, kubetest.Newer)
	edit := func(file string, pairs ...string) { t.Helper(); suite.Rewrite(t, l.Dir, file+".cf.hcl", pairs...) }
	l.Run(0, "init", "-from=leaving-mesos", ".")
	edit("main", "10.75.", "10.74.")
	edit("mesos", "package_source \"marathon\" {\n  deb { file = var.marathon_deb }\n}",
		mesostest.ArchiveHCL(t, "marathon", "1.10.26")+mesostest.ArchiveHCL(t, "metronome", "0.6.48")+mesostest.OneMetronomeHCL)
	edit("apps", "shop.marathon.mesos", "shop.example.com")
	suite.Write(t, l.Dir, "lab.auto.cfvars.hcl", fmt.Sprintf("ssh_config = %q\nregistry = %q\n", l.S.SSHConfig, l.Registry))
	suite.Write(t, l.Dir, "packages.auto.cfvars.hcl",
		fmt.Sprintf("mesos_deb = %q\nmarathon_deb = \"\"\n", mesostest.PackageOf(t, "1.12.0")))
	l.Apply()
	l.Ask("blog", "search", "shop")
	suite.Want(t, l.Run(0, "app", "check-move", "-to=kubernetes"), `moves as it is: 5`, `needs work: 0`)

	t.Log("two agents become workers")
	suite.Write(t, l.Dir, "kubernetes.cf.hcl", kubetest.NodeLocals(l.Registry)+
		fmt.Sprintf(leavingClusterHCL, kubetest.Newer, kubetest.NodePrograms(t, kubetest.Newer), kubetest.NodeSettings))
	edit("main", "moved = []", `moved = ["a3", "a4"]`, "marathon.main", "marathon.main, kubernetes.main")
	l.Apply()

	t.Log("the shop moves by shares")
	wantShare := func(least, most int) {
		t.Helper()
		const ask = `for i in $(seq 200); do curl -s -H 'Host: shop.example.com' 10.74.0.12; done`
		if n := strings.Count(suite.On(t, l.S, "edge", ask), "port 10000"); n < least || n > most {
			t.Errorf("Kubernetes has answered %d of 200 requests", n)
		}
	}
	const move = "move {\n to = kubernetes.main\n traffic = \"50%\"\n }\n"
	edit("shop", "  marathon {", move+"  marathon {")
	l.Apply()
	wantShare(50, 150)
	pods := l.Kubectl("m1", "get pods -o name")
	edit("shop", `"50%"`, `"0%"`)
	l.Apply()
	wantShare(0, 0)
	edit("shop", strings.Replace(move, "50%", "0%", 1), "", "marathon.main", "kubernetes.main")
	l.Run(0, "app", "rewrite")
	l.Apply()
	if wantShare(200, 200); l.Kubectl("m1", "get pods -o name") != pods {
		t.Error("the end of the move has replaced pods")
	}

	t.Log("a job moves during a run")
	reports, err := net.Listen("tcp", l.S.Gateway.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer reports.Close()
	job := new(runs)
	go http.Serve(reports, job)
	suite.Write(t, l.Dir, "job.cf.hcl", fmt.Sprintf(reportingHCL, reports.Addr()))
	l.Apply()
	job.awaitStart(t)
	edit("job", "metronome.main", "kubernetes.main")
	suite.Want(t, l.Apply(), `between\s+two\s+runs`)
	job.awaitStart(t)

	t.Log("the other apps move, and the run is killed")
	edit("apps", "marathon.main", "kubernetes.main")
	l.KillApply("m1", "kubectl --kubeconfig=/etc/kubernetes/admin.conf get deployment www")
	l.Apply()
	if job.awaitStart(t); job.ends != len(job.starts)-1 {
		t.Errorf("%d runs have started, and %d have ended", len(job.starts), job.ends)
	}

	t.Log("Mesos goes")
	edit("main", "marathon.main, ", "")
	suite.Write(t, l.Dir, "job.cf.hcl", "")
	l.Apply()
	suite.Write(t, l.Dir, "mesos.cf.hcl", "")
	suite.Write(t, l.Dir, "packages.auto.cfvars.hcl", "")
	edit("main", `moved = [`, `moved = ["a1", "a2", `)
	l.Apply()
	l.WantNodes(kubetest.Newer, "m1", "a1", "a2", "a3", "a4")
	edit("shop", `VERSION = "1"`, `VERSION = "2"`)
	l.Apply()
	l.Run(0, "drain", "a3", "-auto-approve", "-reason=test")
	l.Client.Stop()
}
