//go:build acceptance

package acceptance

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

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

// minutelyHCL has a job that reports the start and the end of each run.
const minutelyHCL = `
job "minutely" {
  platform = metronome.main
  image    = local.image
  cpus     = 0.05
  memory   = "32MB"
  command  = <<-SH
    exec perl -MIO::Socket::INET -e '
      sub report { $s = IO::Socket::INET->new("%s") or die $@; print $s "GET /$_[0] HTTP/1.0\r\n\r\n"; <$s> }
      report("start"); sleep 30; report("end")'
  SH
  schedule { cron = "* * * * *" }
}
`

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
		r.starts = append(r.starts, time.Now().Truncate(time.Minute))
	} else {
		r.ends++
	}
}

// awaitStart waits for the start of another run. It expects one in every minute, and that earlier ones have ended.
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
		if !at.Equal(r.starts[0].Add(time.Duration(i)*time.Minute)) || r.ends < len(r.starts)-2 {
			t.Fatalf("%d runs have ended, and these have started: %v", r.ends, r.starts)
		}
	}
}

// TestAcceptanceLeavingForKubernetes takes the example leaving-mesos to Kubernetes on the same hosts, while a client
// asks every route 50 times a second.
func TestAcceptanceLeavingForKubernetes(t *testing.T) {
	inTurn(t)
	spec := specOf(t, "accleaving", javaBase)
	spec.Network = netip.MustParsePrefix("10.74.0.0/24")
	for name, last := range map[string]int{"m1": 11, "edge": 12, "a1": 21, "a2": 22, "a3": 23, "a4": 24} {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: name, Kubelet: name != "edge",
			Address: netip.MustParseAddr(fmt.Sprint("10.74.0.", last))})
	}
	l := &nodeLab{t: t, s: newLabAs(t, spec), dir: at(t, nil)}
	l.registry = perlRegistry(t, l.s.Gateway.String())
	pushKubernetes(t, l.registry, newerKubernetes)
	edit := func(file string, pairs ...string) { t.Helper(); rewrite(t, l.dir, file+".cf.hcl", pairs...) }
	l.run(0, "init", "-from=leaving-mesos", ".")
	edit("main", "10.75.", "10.74.")
	edit("mesos", "package_source \"marathon\" {\n  deb { file = var.marathon_deb }\n}",
		archiveHCL(t, "marathon", "1.10.26")+archiveHCL(t, "metronome", "0.6.48")+oneMetronomeHCL)
	edit("apps", "shop.marathon.mesos", "shop.example.com")
	write(t, l.dir, "lab.auto.cfvars.hcl", fmt.Sprintf("ssh_config = %q\nregistry = %q\n", l.s.SSHConfig, l.registry))
	write(t, l.dir, "packages.auto.cfvars.hcl",
		fmt.Sprintf("mesos_deb = %q\nmarathon_deb = \"\"\n", packageOf(t, "1.12.0")))
	l.apply()
	l.ask("blog", "search", "shop")
	want(t, l.run(0, "app", "check-move", "-to=kubernetes"), `moves as it is: 1`, `moves with differences: 5`)

	t.Log("two agents become workers")
	write(t, l.dir, "kubernetes.cf.hcl", nodeLocals(l.registry)+
		fmt.Sprintf(leavingClusterHCL, newerKubernetes, nodePrograms(t, newerKubernetes), nodeSettings))
	edit("main", "moved = []", `moved = ["a3", "a4"]`, "marathon.main", "marathon.main, kubernetes.main")
	l.apply()

	t.Log("the shop moves by shares")
	wantShare := func(least, most int) {
		t.Helper()
		const ask = `for i in $(seq 200); do curl -s -H 'Host: shop.example.com' 10.74.0.12; done`
		if n := strings.Count(on(t, l.s, "edge", ask), "port 10000"); n < least || n > most {
			t.Errorf("Kubernetes has answered %d of 200 requests", n)
		}
	}
	const move = "move {\n to = kubernetes.main\n traffic = \"50%\"\n }\n"
	edit("shop", "  marathon {", move+"kubernetes { stop_grace = \"5s\" }\n  marathon {")
	l.apply()
	wantShare(50, 150)
	pods := l.kubectl("m1", "get pods -o name")
	edit("shop", `"50%"`, `"0%"`)
	l.apply()
	wantShare(0, 0)
	edit("shop", strings.Replace(move, "50%", "0%", 1), "", "marathon { taskKillGracePeriodSeconds = 5 }", "",
		"marathon.main", "kubernetes.main")
	l.apply()
	if wantShare(200, 200); l.kubectl("m1", "get pods -o name") != pods {
		t.Error("the end of the move has replaced pods")
	}

	t.Log("a job moves during a run")
	reports, err := net.Listen("tcp", l.s.Gateway.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer reports.Close()
	job := new(runs)
	go http.Serve(reports, job)
	write(t, l.dir, "job.cf.hcl", fmt.Sprintf(minutelyHCL, reports.Addr()))
	l.apply()
	job.awaitStart(t)
	edit("job", "metronome.main", "kubernetes.main")
	want(t, l.apply(), `between\s+two\s+runs`)
	job.awaitStart(t)

	t.Log("the other apps move, and the run is killed")
	edit("apps", "marathon.main", "kubernetes.main")
	l.killApply("m1", "kubectl --kubeconfig=/etc/kubernetes/admin.conf get deployment www")
	l.apply()
	if job.awaitStart(t); job.ends != len(job.starts)-1 {
		t.Errorf("%d runs have started, and %d have ended", len(job.starts), job.ends)
	}

	t.Log("Mesos goes")
	edit("main", "marathon.main, ", "")
	write(t, l.dir, "job.cf.hcl", "")
	l.apply()
	write(t, l.dir, "mesos.cf.hcl", "")
	write(t, l.dir, "packages.auto.cfvars.hcl", "")
	edit("main", `moved = [`, `moved = ["a1", "a2", `)
	l.apply()
	l.wantNodes(newerKubernetes, "m1", "a1", "a2", "a3", "a4")
	edit("shop", `VERSION = "1"`, `VERSION = "2"`)
	l.apply()
	l.run(0, "drain", "a3", "-auto-approve", "-reason=test")
	l.client.stop()
}
