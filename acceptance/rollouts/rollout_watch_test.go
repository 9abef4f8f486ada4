//go:build acceptance

package rollouts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// fleetWatch looks at a cluster every 200 ms: servers, leaders, agents, tasks.
type fleetWatch struct {
	f    *fleet
	stop context.CancelFunc
	done sync.WaitGroup

	zookeeper, masters, agents []string
	samples                    int
	problems                   []string
	timeline                   []string // changes of the state, with their times
	agentsDown, mastersDown    int      // at the same time, at most
	fewest                     int      // tasks that ran
	restarts                   []string // "agent a1", in their order
	uptime                     map[string]float64
}

// patience is after how many samples without an answer a daemon counts as down: on a busy
// machine, answers take time.
const patience = 2

// reunion is how long agents may take to register with a new leader.
const reunion = 8 * time.Second

func (f *fleet) watch() *fleetWatch {
	ctx, stop := context.WithCancel(context.Background())
	w := &fleetWatch{f: f, stop: stop, fewest: f.tasks.Running(), uptime: map[string]float64{}}
	of := func(hosts []string) (out []string) {
		for _, h := range hosts {
			out = append(out, suite.Address(f.t, f.lab, h))
		}
		return out
	}
	w.zookeeper, w.masters, w.agents = of(f.zookeeper), of(f.masters), of(f.agents)
	w.done.Go(func() { w.run(ctx) })
	f.t.Cleanup(w.end)
	return w
}

// run takes samples until the watch ends. Daemons only count as down once they have been seen
// running, because new ones need time to start.
func (w *fleetWatch) run(ctx context.Context) {
	began := time.Now()
	served, led, last := began, began, ""
	was, missed := map[string]bool{}, map[string]int{}
	leads, since := "", began
	note := func(format string, args ...any) {
		w.problems = append(w.problems, fmt.Sprintf("after %s: ", time.Since(began).Round(100*time.Millisecond))+fmt.Sprintf(format, args...))
	}
	tick := time.NewTicker(mesostest.SampleInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s := w.sample()
		if ctx.Err() != nil {
			return
		}
		w.samples++
		now := began.Add(time.Duration(w.samples) * mesostest.SampleInterval)
		// A daemon is down when it does not answer twice in a row.
		down := func(kind string, all []string, up map[string]bool) (names []string) {
			for _, a := range all {
				k := kind + a
				if up[a] {
					was[k], missed[k] = true, 0
				} else if missed[k]++; was[k] && missed[k] >= patience {
					names = append(names, w.f.name(a))
				}
			}
			return names
		}
		zk, masters, agents := down("z", w.zookeeper, s.servers), down("m", w.masters, s.masters), down("a", w.agents, s.agents)
		if s.serving > len(w.zookeeper)/2 {
			served = now
		}
		if len(s.leaders) == 1 {
			led = now
		}
		if l := strings.Join(s.leaders, " "); l != leads {
			leads, since = l, now
		}
		// Agents need some time to find a new leader.
		if len(s.leaders) != 1 || now.Sub(since) < reunion && since != began {
			agents = nil
		}
		for d, up := range s.uptime {
			if up > 0 && up < w.uptime[d] {
				w.restarts = append(w.restarts, d)
				w.timeline = append(w.timeline, fmt.Sprintf("%6.1fs  %s was started anew", now.Sub(began).Seconds(), d))
			}
			if up > 0 {
				w.uptime[d] = up
			}
		}
		without := mesostest.ZooKeeperElection
		if w.f.together {
			without += mesostest.StartTogether
		}
		if now.Sub(served) > without {
			note("no quorum of ZooKeeper has served for %s (%d serve)", now.Sub(served).Round(time.Second), s.serving)
		}
		if len(zk) > 1 && !w.f.together {
			note("ZooKeeper servers are down: %v", zk)
		}
		// The masters don't answer at the same moment, so one sample may have a leader and its successor.
		if len(s.leaders) > 1 && now.After(since) {
			note("masters lead beside each other: %v", s.leaders)
		}
		if now.Sub(led) > mesostest.MasterElection {
			note("no master has led for %s", now.Sub(led).Round(time.Second))
		}
		running := w.f.tasks.Running()
		w.fewest, w.mastersDown, w.agentsDown = min(w.fewest, running), max(w.mastersDown, len(masters)), max(w.agentsDown, len(agents))
		if text := fmt.Sprintf("%d of %d serve, leads %v, down: servers %v masters %v agents %v, %d tasks", s.serving, len(w.zookeeper), s.leaders, zk, masters, agents, running); text != last {
			last = text
			w.timeline = append(w.timeline, fmt.Sprintf("%6.1fs  %s", now.Sub(began).Seconds(), text))
		}
	}
}

type fleetSample struct {
	servers, masters, agents map[string]bool // that answer, agents only when registered
	serving                  int
	leaders                  []string
	uptime                   map[string]float64 // seconds, by daemon and host
}

func (w *fleetWatch) sample() fleetSample {
	s := fleetSample{servers: map[string]bool{}, masters: map[string]bool{}, agents: map[string]bool{}, uptime: map[string]float64{}}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, a := range w.zookeeper {
		all.Go(func() {
			up, mode := mesostest.ZooKeeperMode(a)
			mu.Lock()
			defer mu.Unlock()
			s.servers[a] = up
			if mode != "" {
				s.serving++
			}
		})
	}
	for _, a := range w.masters {
		all.Go(func() {
			m, err := mesostest.Metrics(a)
			mu.Lock()
			defer mu.Unlock()
			s.masters[a] = err == nil || mesostest.TimedOut(err)
			s.uptime["master "+w.f.name(a)] = m["master/uptime_secs"]
			if m["master/elected"] == 1 {
				s.leaders = append(s.leaders, w.f.name(a))
			}
		})
	}
	for _, a := range w.agents {
		all.Go(func() {
			m := map[string]float64{}
			err := mesostest.GetJSON("http://"+a+":5051/metrics/snapshot", &m)
			mu.Lock()
			defer mu.Unlock()
			s.agents[a] = m["slave/registered"] == 1 || mesostest.TimedOut(err)
			s.uptime["agent "+w.f.name(a)] = m["slave/uptime_secs"]
		})
	}
	all.Wait()
	slices.Sort(s.leaders)
	return s
}

func (w *fleetWatch) end() {
	w.stop()
	w.done.Wait()
}

// check fails if more daemons were down than the plan announced, or if the watcher saw a
// problem.
func (w *fleetWatch) check(what string, a announced) {
	t := w.f.t
	t.Helper()
	text := strings.Join(w.timeline, "\n")
	suite.Write(t, harness.Dir{Path: t.ArtifactDir()}, strings.ReplaceAll(what, " ", "-")+".timeline", text+"\n")
	if w.samples < 5 {
		t.Errorf("%s: only %d samples were taken", what, w.samples)
	}
	if len(w.problems) > 0 {
		t.Errorf("%s: the cluster was hurt:\n%s", what, strings.Join(w.problems[:min(len(w.problems), 12)], "\n"))
	}
	for _, g := range []struct {
		group string
		seen  int
	}{{".agents", w.agentsDown}, {".masters", w.mastersDown}} {
		if w.f.together && g.group == ".masters" {
			continue // their sessions may expire while the whole ensemble restarts
		}
		if said := a.together(g.group); g.seen > said {
			t.Errorf("%s: %d of %s were down together, and the plan says %d at most", what, g.seen, g.group, said)
		}
	}
	w.order(what, a, ".agents", "agent ")
	w.order(what, a, ".masters", "master ")
	if t.Failed() {
		t.Logf("%s:\n%s", what, text)
	}
}

// order fails unless daemons restarted in the order of the plan's steps, only on hosts where
// the plan restarts them, and as often as the plan says. If the whole ensemble restarts at
// once, the leading master may also end by itself, because its session expires soon.
func (w *fleetWatch) order(what string, a announced, group, kind string) {
	w.f.t.Helper()
	at := map[string][]int{}
	for n, s := range a.steps {
		for _, g := range s.Groups {
			for _, h := range g.Down {
				if strings.HasSuffix(g.Group, group) {
					at[h] = append(at[h], n+1)
				}
			}
		}
	}
	last, seen := 0, map[string]int{}
	for _, d := range w.restarts {
		h, ok := strings.CutPrefix(d, kind)
		switch {
		case !ok:
			continue
		case len(at[h]) == 0:
			w.f.t.Errorf("%s: %s was started anew, and the plan says nothing of that", what, d)
			continue
		case seen[h] == len(at[h]) && w.f.together && kind == "master ":
			seen[h]++
			continue
		case seen[h] >= len(at[h]):
			w.f.t.Errorf("%s: %s was started anew %d times, and the plan says %d", what, d, seen[h]+1, len(at[h]))
			continue
		}
		step := at[h][seen[h]]
		if step < last {
			w.f.t.Errorf("%s: %s was started anew in step %d, after one of step %d", what, d, step, last)
		}
		last = step
		seen[h]++
	}
}
