//go:build acceptance

package mesos

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// quickstart copies examples/small for hosts of a lab, without Docker and the registry,
// which few hosts of labs have room for.
func quickstart(t *testing.T, s *lab.State, masters, agents []string) harness.Dir {
	t.Helper()
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	d := suite.NewDir(t, nil)
	if err := harness.SmallWithoutDocker(filepath.Join(root, "examples"), d.Path); err != nil {
		t.Fatal(err)
	}
	members(t, d, s, masters, agents)
	return d
}

// members writes the variables of a quickstart.
func members(t *testing.T, d harness.Dir, s *lab.State, masters, agents []string) {
	t.Helper()
	pkg, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for name, hosts := range map[string][]string{"masters": masters, "agents": agents} {
		fmt.Fprintf(&b, "%s = {\n", name)
		for _, h := range hosts {
			fmt.Fprintf(&b, "  %s = %q\n", h, suite.Address(t, s, h))
		}
		b.WriteString("}\n")
	}
	fmt.Fprintf(&b, "user = %q\nidentity = %q\nknown_hosts = %q\nmesos_deb = %q\n", lab.UserOps, s.IdentityFile, s.KnownHosts, pkg)
	suite.Write(t, d, "lab.auto.cfvars.hcl", b.String())
}

// watcher samples an ensemble and its masters every 200 ms while the test changes them. They
// may have no leader for as long as an election takes, but only one server and one master may
// be down.
type watcher struct {
	mu       sync.Mutex
	problems []string
	samples  int
	stop     chan struct{}
	done     sync.WaitGroup
}

func watch(t *testing.T, s *lab.State, hosts ...string) *watcher {
	t.Helper()
	w := &watcher{stop: make(chan struct{})}
	var addresses []string
	for _, h := range hosts {
		addresses = append(addresses, suite.Address(t, s, h))
	}
	w.done.Go(func() {
		began := time.Now()
		served, led := began, began
		tick := time.NewTicker(mesostest.SampleInterval)
		defer tick.Stop()
		for {
			select {
			case <-w.stop:
				return
			case <-tick.C:
			}
			up, serving, masters, elected := mesostest.SampleQuorum(addresses)
			now := began.Add(time.Duration(w.samples+1) * mesostest.SampleInterval)
			if serving > len(hosts)/2 {
				served = now
			}
			if elected == 1 {
				led = now
			}
			w.mu.Lock()
			w.samples++
			note := func(format string, args ...any) {
				w.problems = append(w.problems, fmt.Sprintf("after %s: ", now.Sub(began).Round(100*time.Millisecond))+fmt.Sprintf(format, args...))
			}
			if up < len(hosts)-1 {
				note("%d of %d ZooKeeper servers run", up, len(hosts))
			}
			if now.Sub(served) > mesostest.ZooKeeperElection {
				note("no quorum of ZooKeeper has served for %s (%d serve)", now.Sub(served).Round(time.Second), serving)
			}
			if masters < len(hosts)-1 {
				note("%d of %d masters run", masters, len(hosts))
			}
			if elected > 1 {
				note("%d masters lead", elected)
			}
			if now.Sub(led) > mesostest.MasterElection {
				note("no master has led for %s", now.Sub(led).Round(time.Second))
			}
			w.mu.Unlock()
		}
	})
	t.Cleanup(func() { w.end() })
	return w
}

func (w *watcher) end() {
	if w.stop != nil {
		close(w.stop)
		w.done.Wait()
		w.stop = nil
	}
}

// check ends the watch and fails if the watcher saw a problem.
func (w *watcher) check(t *testing.T) {
	t.Helper()
	w.end()
	if w.samples < 5 {
		t.Errorf("only %d samples were taken", w.samples)
	}
	if len(w.problems) > 0 {
		t.Errorf("the cluster was hurt (%d of %d samples):\n%s", len(w.problems), w.samples, strings.Join(w.problems[:min(len(w.problems), 12)], "\n"))
	}
	t.Logf("%d samples, none below what is needed", w.samples)
}

// changed lists the resources of lines of a type, sorted.
func changed(ls []suite.Event, typ string) []string {
	var out []string
	for _, l := range ls {
		if l.Type != typ {
			continue
		}
		if l.Change.Resource.Addr != "" {
			out = append(out, l.Change.Resource.String())
		} else if l.Hook.Resource.Addr != "" {
			out = append(out, l.Hook.Resource.String())
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func wantSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n  %s\nwant:\n  %s", what, strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}
