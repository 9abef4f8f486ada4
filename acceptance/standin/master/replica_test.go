package master

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

func newMaster(t *testing.T, args ...string) *Master {
	t.Helper()
	build := daemon.Build{Version: "1.11.0"}
	f, err := flags.Load(args, flags.Options{Component: release.Master, Build: build})
	if err != nil {
		t.Fatal(err)
	}
	m := &Master{build: build, log: daemon.NewLog(io.Discard), flags: f, agents: map[string]*agent{}, returning: map[string]info.Agent{}}
	m.registrar = newRegistrar(m, true, nil)
	return m
}

// logs are the replicas of a cluster, without their masters.
type logs struct {
	t    *testing.T
	dirs map[string]string
	up   map[string]*registrar
	at   map[string]*httptest.Server
}

func newLogs(t *testing.T) *logs {
	return &logs{t, map[string]string{}, map[string]*registrar{}, map[string]*httptest.Server{}}
}

// start starts replicas with a quorum, each with the log it had.
func (l *logs) start(quorum int, names ...string) {
	l.t.Helper()
	for _, n := range names {
		if l.dirs[n] == "" {
			l.dirs[n] = l.t.TempDir()
		}
		r := newMaster(l.t, "--work_dir="+l.dirs[n], fmt.Sprintf("--quorum=%d", quorum), "--zk=zk://x/mesos", "--registry_fetch_timeout=2secs").registrar
		l.up[n] = r
		l.at[n] = httptest.NewServer(http.HandlerFunc(r.serve))
		l.t.Cleanup(l.at[n].Close)
	}
	l.tell()
	for _, n := range names {
		go l.up[n].recover()
	}
}

func (l *logs) stop(names ...string) {
	for _, n := range names {
		l.at[n].Close()
		delete(l.up, n)
	}
	l.tell()
}

// tell gives every replica the group, as ZooKeeper would.
func (l *logs) tell() {
	var ms []zkgroup.Member
	for n := range l.up {
		ms = append(ms, zkgroup.Member{Data: []byte("log-replica(1)@" + strings.TrimPrefix(l.at[n].URL, "http://"))})
	}
	for _, r := range l.up {
		r.members(ms)
	}
}

func (l *logs) status(n string) wire.Status { return l.up[n].own(0).Status }

// voting waits until these replicas vote.
func (l *logs) voting(names ...string) {
	l.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if !slices.ContainsFunc(names, func(n string) bool { return l.status(n) != wire.Voting }) {
			return
		}
	}
	l.t.Fatalf("%v do not vote", names)
}

// never makes sure that these replicas do not come to vote.
func (l *logs) never(names ...string) {
	l.t.Helper()
	time.Sleep(1200 * time.Millisecond) // a replica looks every 500 ms
	for _, n := range names {
		if l.status(n) == wire.Voting {
			l.t.Errorf("%s votes", n)
		}
	}
}

// lead reads the registry at one replica and writes a weight.
func (l *logs) lead(n string, term int64, weight float64) (before []Weight, err error) {
	reg, err := l.up[n].fetch(term)
	if err != nil {
		return nil, err
	}
	l.up[n].mustChange(func(r *Registry) { r.Weights = []Weight{{"r", info.Number(weight)}} })
	return reg.Weights, nil
}

func (l *logs) holds(n string, term int64, want, next float64) {
	l.t.Helper()
	ws, err := l.lead(n, term, next)
	if err != nil || len(ws) != 1 || float64(ws[0].Weight) != want {
		l.t.Errorf("%s read %v, %v; want weight %g", n, ws, err, want)
	}
}

// A first start needs all replicas, later ones a quorum.
func TestFirstStart(t *testing.T) {
	t.Parallel()
	l := newLogs(t)
	l.start(2, "a", "b")
	l.never("a", "b")
	if _, err := l.lead("a", 1, 1); err == nil || err.Error() != "Failed to perform fetch within 2secs" {
		t.Errorf("two blank logs of three: %v", err)
	}
	l.start(2, "c")
	l.voting("a", "b", "c")
	if _, err := l.lead("a", 2, 5); err != nil {
		t.Error(err)
	}
	l.stop("a")
	l.holds("b", 3, 5, 6)
	l.stop("b")
	if _, err := l.up["c"].fetch(4); err == nil {
		t.Error("one of three had a quorum")
	}
	l.start(2, "b")
	l.holds("b", 5, 6, 7)
}

// The quorum is raised before two are added and lowered after two are removed.
func TestGrowAndShrink(t *testing.T) {
	t.Parallel()
	l := newLogs(t)
	l.start(2, "a", "b", "c")
	l.voting("a", "b", "c")
	if _, err := l.lead("a", 1, 1); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"a", "b", "c"} {
		l.stop(n)
		l.start(3, n)
	}
	l.start(3, "d", "e")
	l.voting("d", "e")
	l.stop("a", "b")
	l.holds("d", 2, 1, 2)
	l.start(3, "a", "b")
	l.voting("a", "b")
	l.stop("d", "e")
	for _, n := range []string{"a", "b", "c"} {
		l.stop(n)
		l.start(2, n)
	}
	l.holds("b", 3, 2, 3)
}

// A single log can't make two blank ones vote, but a blank one can replace a dead one.
func TestBlankLogs(t *testing.T) {
	t.Parallel()
	l := newLogs(t)
	l.start(1, "a")
	l.voting("a")
	if _, err := l.lead("a", 1, 1); err != nil {
		t.Fatal(err)
	}
	l.stop("a")
	l.start(2, "a", "b", "c")
	l.never("b", "c")
	if _, err := l.lead("a", 2, 2); err == nil {
		t.Error("a log of one and two blank logs had a quorum")
	}

	l = newLogs(t)
	l.start(2, "a", "b", "c")
	l.voting("a", "b", "c")
	if _, err := l.lead("a", 1, 1); err != nil {
		t.Fatal(err)
	}
	l.stop("a")
	l.start(2, "new")
	l.voting("new")
	l.stop("b")
	l.holds("new", 2, 1, 2)
}

// A leader that was replaced can write no more.
func TestFormerLeader(t *testing.T) {
	t.Parallel()
	l := newLogs(t)
	l.start(2, "a", "b", "c")
	l.voting("a", "b", "c")
	if _, err := l.lead("a", 1, 1); err != nil {
		t.Fatal(err)
	}
	l.holds("b", 2, 1, 2)
	if err := l.up["a"].store(Registry{}); err == nil {
		t.Error("the former leader wrote")
	}
	l.holds("c", 3, 2, 3)
}

// Agents that did not come back after a fail-over become unreachable.
func TestGiveUpReturning(t *testing.T) {
	t.Parallel()
	m := newMaster(t, "--registry=in_memory")
	if _, err := m.registrar.fetch(1); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"S0", "S1"} {
		a := info.Agent{Hostname: id, ID: &info.ID{Value: id}}
		m.returning[id] = a
		m.registrar.mustChange(func(r *Registry) { r.Agents[id] = a })
	}
	m.enter(wire.Registration{Info: m.returning["S1"], PID: "slave(1)@10.0.0.1:5051"}, true, true)
	m.giveUpReturning(2)
	reg := m.registrar.read()
	if _, lost := reg.Unreachable["S0"]; !lost || len(reg.Unreachable) != 1 || len(reg.Agents) != 1 || len(m.returning) != 0 {
		t.Errorf("unreachable %v, agents %v, returning %v", reg.Unreachable, reg.Agents, m.returning)
	}
}

func TestRemovalInterval(t *testing.T) {
	for in, want := range map[string]time.Duration{"": 0, "1/10mins": 10 * time.Minute, "4/1mins": 15 * time.Second, "x/1mins": 0, "0/1mins": 0, "1/2": 0} {
		if got := removalInterval(in); got != want {
			t.Errorf("%q: %v, want %v", in, got, want)
		}
	}
}
