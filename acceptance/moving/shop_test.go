//go:build acceptance

package moving

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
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

// TestAcceptanceShopToSwarm follows the tutorial "Leaving Mesos" while a customer places orders. The commit chooses
// the order of the moves, and the operation at which a run is killed.
func TestAcceptanceShopToSwarm(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	newShop(t).leave()
}

const shopClusterHCL = `kubernetes "main" {
  control_planes = host.w1
  workers        = host.w1
  base_image     = "${local.registry}/library/debian:12-slim"
  fetch_image    = "${local.registry}/library/shell:1"
  version        = %q
  programs       = %q
  %s}
`

// These sessions give the shop a job, which places an order every minute.
const (
	postJob = `$ curl -fsS 10.73.0.11:9000/v0/scheduled-jobs --json '{"id": "shop.subscription", ` +
		`"schedules": [{"id": "minutely", "cron": "* * * * *"}], ` +
		`"run": {"cpus": 0.1, "mem": 64, "disk": 0, "cmd": "exec perl shop.pl order subscription", ` +
		`"env": {"API": "_api-shop._tcp.marathon.mesos"}, "artifacts": [{"uri": "http://10.73.0.12:8000/shop.pl"}]}}'
`
	moveJob = "### The job\n\n```console\n" +
		"$ sed -i 's/= metronome.main/= kubernetes.main/' main.cf.hcl && clusterform apply -auto-approve\n" +
		"…runs as  metronome.main:… -> kubernetes.main:…\n```\n\n"
)

// TestAcceptanceShopToKubernetes follows the same tutorial with another platform, and with a job.
func TestAcceptanceShopToKubernetes(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	if mesos, _ := mesostest.RealPackages(t); mesos.File != "" && mesostest.RealFrameworks == "" {
		t.Skip("a real Mesos needs a real Metronome")
	}
	s := newShop(t)
	kubetest.PushImages(t, s.registry, kubetest.Newer)
	cluster := fmt.Sprintf(shopClusterHCL, kubetest.Newer, kubetest.NodePrograms(t, kubetest.Newer),
		kubetest.NodeSettings)
	s.edit(`(?ms)^swarm "main".*?^}\n`, kubetest.NodeLocals("${var.registry}")+cluster)
	s.edit(`\bswarm\b`, "kubernetes")

	metronome := mesostest.ArchiveHCL(t, "metronome", "0.6.48") + mesostest.OneMetronomeHCL
	s.insert("$ clusterform lab up", "```\n```hcl\n# metronome.cf.hcl\n"+metronome+"```\n```console\n")
	s.insert("$ until [", postJob)
	s.insert("### The API", moveJob)
	s.insert("zookeeper|", "package_source|metronome|")
	// A run in the database's gap fails, and status reports a job whose last run has failed.
	s.insert("$ clusterform status", "$ clusterform job run subscription -wait=3m\n")
	s.leave()

	t.Log("the job runs without Mesos")
	const count = "select count(*) from orders where item = 'subscription'"
	before := s.query(count)
	awaitDatabase(t, s.address("w1"), func() bool { return s.query(count) != before })
}

// shop is a reader of the tutorial, with its hosts.
type shop struct {
	t        *testing.T
	lab      *lab.State
	registry string
	page     string
	customer *customer
}

// newShop makes the hosts itself, from a base that other suites share. That saves minutes.
func newShop(t *testing.T) *shop {
	mesos, marathon := mesostest.RealPackages(t)
	spec := suite.LabSpec(t, "shop", suite.JavaWith("curl", "docker.io", "rsync"))
	spec.Network = netip.MustParsePrefix("10.73.0.0/24")
	for name, last := range map[string]int{"m1": 11, "edge": 12, "a1": 21, "w1": 22} {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: name, Kubelet: true,
			Address: netip.MustParseAddr(fmt.Sprint("10.73.0.", last))})
	}
	s := &shop{t: t, lab: suite.NewLabFrom(t, spec), page: suite.Tutorial(t, "leaving-mesos.md")}
	lab.Favour(spec.Name, "edge")
	s.registry = fixture.PerlRegistry(t, s.lab.Gateway.String())
	fixture.PostgresImage(t, s.registry)
	if mesos.File != "" {
		s.insert("-var=ssh_config", "-var=mesos_version="+mesos.Version+" ")
		s.insert("$ printf", fmt.Sprintf("$ cp %s mesos.deb; cp %s marathon.deb\n",
			steps.Quote(mesos.File), steps.Quote(marathon)))
	}
	return s
}

// edit replaces the matches of a pattern in the page.
func (s *shop) edit(pattern, text string) {
	s.t.Helper()
	old := regexp.MustCompile(pattern)
	if !old.MatchString(s.page) {
		s.t.Fatalf("the tutorial has no %s", pattern)
	}
	s.page = old.ReplaceAllLiteralString(s.page, text)
}

func (s *shop) insert(before, text string) {
	s.t.Helper()
	s.edit(regexp.QuoteMeta(before), text+before)
}

func (s *shop) address(host string) string { return suite.Address(s.t, s.lab, host) }

// query asks the new database.
func (s *shop) query(statement string) string {
	s.t.Helper()
	out, err := sql(s.address("w1"), statement)
	if err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	return out
}

// shuffle changes the order of the sections with moves, and the point of the kill.
func (s *shop) shuffle() {
	random := harness.Random(s.t)
	first, end := strings.Index(s.page, "### "), strings.Index(s.page, "## Mesos goes")
	moves := strings.Split(s.page[first:end], "### ")[1:]
	random.Shuffle(len(moves), func(i, j int) { moves[i], moves[j] = moves[j], moves[i] })
	s.page = s.page[:first] + strings.Join(moves, "") + s.page[end:]
	points := []string{"copy the changes", "stop /shop/db", "copy the rest", "put /pgdata"}
	s.edit("copy the rest", points[random.IntN(len(points))])
}

// leave follows the page, and checks the shop at its end.
func (s *shop) leave() {
	s.shuffle()
	suite.FollowPages(s.t, []string{s.page}, s.run)
	for _, host := range []string{"m1", "a1"} {
		const left = `ps -eo comm | grep -E 'mesos|java|marathon|metronome|perl|postgres' || :`
		suite.Want(s.t, suite.On(s.t, s.lab, host, left), `^$`)
	}
	s.customer.stop()
	suite.Eventually(s.t, "the worker to ship all orders", func() bool {
		return s.query("select item from orders where state <> 'shipped'") == ""
	})
	s.customer.wantOrders(s.t, strings.Fields(s.query("select item from orders")))
}

// run runs a command of the page.
func (s *shop) run(command string, shell suite.Shell) string {
	has := func(text string) bool { return strings.Contains(command, text) }
	if has("lab up") || has("lab down") {
		return ""
	}
	began := time.Now()
	out := shell("export CLUSTERFORM_VAR_registry=" + s.registry + "; " + command)
	s.t.Logf("%s %4.0fs %.110s", began.Format(time.TimeOnly), time.Since(began).Seconds(), command)
	switch {
	case has("resolv.conf"): // the shop's questions stay in the lab
		suite.On(s.t, s.lab, "a1", "sed -i '2,$d' /etc/resolv.conf")
	case has("orders/tea"):
		s.customer = newCustomer(s.t, s.address("edge"))
	case has("kill -9"):
		s.customer.gapBegins = stopTime(s.t, shell(`grep -m 1 '"operation":"stop /shop/db' apply.log || :`))
	case has("-lock-timeout"):
		s.customer.gapEnds = time.Now()
	}
	return out
}

// stopTime returns the time of the event that stops the database. Without one, the next run stops it.
func stopTime(t *testing.T, event string) time.Time {
	if event == "" {
		return time.Now()
	}
	return suite.Events(t, event)[0].Time
}
