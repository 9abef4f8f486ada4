//go:build acceptance

package rollouts

import (
	"context"
	"crypto/tls"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceRolloutSwitches changes what a cluster of three masters and three agents
// depends on while it runs tasks: its ensemble grows to five servers and shrinks to three
// again, and TLS is switched on. Each change is one apply with as many passes as needed, while
// a watcher looks at the cluster. Tasks only move if their executors can't talk to a TLS-only
// agent.
func TestAcceptanceRolloutSwitches(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	three := []string{"m1", "m2", "m3"}
	agents := []string{"a1", "a2", "a3"}
	daemons := append(slices.Clone(three), agents...)
	s := suite.NewLab(t, "accrollsw", suite.JavaBase, append(slices.Clone(daemons), "z4", "z5")...)
	f := newFleet(t, s, "1.11.0", three, agents)
	f.rollout = "    max_unavailable = 1\n    drain = \"needed\""
	f.write()
	var addresses []string
	for _, h := range daemons {
		addresses = append(addresses, suite.Address(t, s, h))
	}
	fixture.Certificates(t, func(name string, data []byte) { suite.Write(t, f.dir, name, string(data)) }, addresses...)
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.use(6, false)
	step := func(name string, passes int, moves bool, change func(), look func(t *testing.T, r rolled)) {
		t.Run(name, func(t *testing.T) {
			defer func(outer *testing.T) { f.t = outer }(f.t)
			f.t = t
			was, processes := f.ids(), f.processes(agents...)
			change()
			r := f.switchOver(name, passes)
			f.sameIDs(name, was)
			if now := f.processes(agents...); now != processes && !moves {
				t.Errorf("tasks did not go on:\n%sbecame\n%s", processes, now)
			}
			if moves && len(r.moves()) == 0 {
				t.Error("no task is said to move")
			}
			if !moves && len(r.records)+len(r.moves()) > 0 {
				t.Errorf("tasks were disturbed: %v, announced %v", r.records, r.moves())
			}
			look(t, r)
			f.wantInService()
		})
		if t.Failed() {
			t.FailNow()
		}
	}

	step("three servers become five", 1, false, func() { f.zookeeper = append(slices.Clone(three), "z4", "z5") }, func(t *testing.T, r rolled) {
		mesostest.WantReadersLast(t, suite.Events(t, r.Stdout))
		f.wantReaders(t, daemons)
	})
	step("TLS is switched on", 2, true, func() { f.more = mesostest.SwitchedTLSHCL }, func(t *testing.T, _ rolled) {
		for _, a := range addresses {
			for _, port := range []string{":5050", ":5051"} {
				if r, _, err := mesostest.Get("http://" + a + port + "/version"); err == nil {
					t.Errorf("%s still takes plain connections: %s", a+port, r.Status)
				}
			}
		}
	})
	// The server with the highest number leads, and it leaves: the remaining ones restart
	// together.
	step("five servers become three", 2, false, func() { f.zookeeper, f.together = three, true }, func(t *testing.T, r rolled) {
		f.wantReaders(t, daemons)
		first, last := -1, -1
		for i, l := range suite.Events(t, r.Stdout) {
			a := l.Hook.Resource.Addr
			if first < 0 && l.Type == "apply_start" && strings.HasPrefix(a, "zookeeper.") {
				first = i
			}
			if l.Type == "apply_complete" && strings.HasPrefix(a, "mesos.") {
				last = i
			}
		}
		if first < 0 || last < 0 || first < last {
			t.Errorf("the first server was touched at event %d, and the last reader was done at %d", first, last)
		}
		for _, h := range []string{"z4", "z5"} {
			if left := suite.On(t, s, h, "pgrep -a java || :"); left != "" {
				t.Errorf("a server is left on %s: %s", h, left)
			}
		}
	})
}

// switchOver applies the current configuration, which must take this many passes, and compares
// the plans of all passes with what a watcher saw.
func (f *fleet) switchOver(what string, passes int) rolled {
	f.t.Helper()
	f.write()
	text := suite.Must(f.t, f.dir, 2, "plan", "-detailed-exitcode").Stdout
	f.t.Logf("plan:\n%s", tail(text, 2500))
	if several := strings.Contains(text, "takes 2 passes"); several != (passes == 2) {
		f.t.Errorf("%s: want %d passes", what, passes)
	}
	before, old := f.tasks.On(), len(f.tasks.Records())
	var r rolled
	r.seen = f.watch()
	if r.Result = f.dir.Run(f.t.Context(), "apply", "-auto-approve", "-json", "-through"); r.Code != 0 {
		f.evidence()
		f.t.Fatalf("want exit status 0: %s", r.Result)
	}
	f.settled()
	r.seen.end()
	r.records = f.tasks.Records()[old:]
	r.announced = announcedIn(f.t, r.Stdout)
	f.compare(what, r, before)
	suite.Must(f.t, f.dir, 0, "plan", "-detailed-exitcode")
	return r
}

// wantReaders fails unless the daemons on these hosts run with the addresses of exactly the
// current ZooKeeper servers.
func (f *fleet) wantReaders(t *testing.T, hosts []string) {
	t.Helper()
	var list []string
	for _, h := range f.zookeeper {
		list = append(list, regexp.QuoteMeta(suite.Address(t, f.lab, h)+":2181"))
	}
	for _, h := range hosts {
		suite.Want(t, suite.On(t, f.lab, h, "cat /etc/mesos/zk; tr '\\0' ' ' </proc/$(pidof mesos-master mesos-slave | cut -d' ' -f1)/cmdline"),
			"^zk://"+strings.Join(list, ",")+`/mesos\s.*=zk://`+strings.Join(list, ",")+"/mesos ")
	}
}

// eitherWay connects with TLS to servers that support it, and without TLS to others.
func eitherWay(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: 3 * time.Second}
	c, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(c, &tls.Config{InsecureSkipVerify: true})
	limit, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if err := secure.HandshakeContext(limit); err == nil {
		return secure, nil
	}
	c.Close()
	return d.DialContext(ctx, network, addr)
}
