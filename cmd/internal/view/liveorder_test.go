package view

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// watched is an apply on a terminal whose clock the test sets. It writes a file, and restarts three masters and then
// the agents.
type watched struct {
	*Human
	t    *testing.T
	term *terminal
	at   func(seconds float64)
	plan *planfile.Outline
}

func watch(t *testing.T, width, agents, atOnce int) *watched {
	term, out, _ := terminals(width)
	p, at := follow(out)
	outline := &planfile.Outline{Overview: &planfile.Overview{}}
	w := &watched{&Human{Out: out, Err: out, progress: p}, t, term, at, outline}
	w.plan.Items = []planfile.OutlineItem{{Addr: "file.motd", Lane: "m1", Action: plan.Update}}
	turn := func(name string, hosts, atOnce int) {
		row := planfile.Turn{N: len(w.plan.Overview.Order) + 1, Names: []string{"mesos.prod." + name}, AtOnce: atOnce}
		for i := range hosts {
			host := fmt.Sprint(name[:1], i+1)
			row.Hosts, row.Items = append(row.Hosts, host), append(row.Items, len(w.plan.Items), len(w.plan.Items)+1)
			w.plan.Items = append(w.plan.Items, planfile.OutlineItem{Addr: service, Lane: host, Action: plan.Update},
				planfile.OutlineItem{Addr: gate, Lane: host, Action: plan.Wait})
		}
		w.plan.Overview.Order = append(w.plan.Overview.Order, row)
	}
	turn("masters", 3, 1)
	turn("agents", agents, atOnce)
	return w
}

const service, gate plan.Addr = "mesos.prod.service", "mesos.prod.gate"

// approve shows the plan, and clears the screen.
func (w *watched) approve(o PlanOptions) *watched {
	w.Plan(w.plan, o)
	*w.term = terminal{width: w.term.width}
	return w
}

func (w *watched) tell(typ plan.EventType, addr plan.Addr, host string) {
	e := plan.Event{Type: typ, Lane: host, Addr: addr, Key: plan.Key(addr, host), Action: plan.Update}
	if addr == gate {
		e.Action = plan.Wait
	}
	w.Event(e)
}

// restart runs the items of hosts between two times.
func (w *watched) restart(from, to float64, hosts ...string) {
	both := func(at float64, typ plan.EventType) {
		w.at(at)
		for _, host := range hosts {
			w.tell(typ, service, host)
			w.tell(typ, gate, host)
		}
	}
	both(from, plan.ApplyStart)
	both(to, plan.ApplyDone)
}

func (w *watched) writeFile() {
	w.tell(plan.ApplyStart, "file.motd", "m1")
	w.tell(plan.ApplyDone, "file.motd", "m1")
}

func (w *watched) shows(at float64, lines ...string) {
	w.t.Helper()
	w.at(at)
	if got, want := strings.TrimPrefix(w.term.String(), "\n"), strings.Join(lines, "\n"); got != want {
		w.t.Errorf("after %v s:\n%s\nwant:\n%s", at, got, want)
	}
}

func (w *watched) endsWith(at float64, want string) {
	w.t.Helper()
	w.at(at)
	if got := w.term.String(); !strings.HasSuffix(got, "\n"+want) {
		w.t.Errorf("after %v s:\n%s\nwant the last line %s", at, got, want)
	}
}

func TestApplyFollowsTheOrder(t *testing.T) {
	w := watch(t, 80, 2, 1).approve(PlanOptions{})
	w.shows(0, "") // the question is still open
	w.writeFile()
	w.restart(0, 20, "m1")
	w.tell(plan.ApplyStart, service, "m2")
	w.shows(25,
		"     other changes                   done",
		"  1  mesos.prod.masters  m1, m2, m3  1 of 3 done",
		"  2  mesos.prod.agents   a1, a2      waiting",
		"... m2: mesos.prod (5.0 s)",
		"25 s so far, about 35 s left for row 1")
	w.tell(plan.ApplyDone, service, "m2")
	w.tell(plan.ApplyDone, gate, "m2")
	w.restart(40, 50, "m3")
	w.endsWith(50, "50 s so far") // masters say nothing about agents
	w.restart(50, 170, "a1")
	w.endsWith(170, "2 min 50 s so far, about 2 min left")
	w.restart(170, 200, "a2")
	w.Applied(Applied{})
	w.shows(200,
		"     other changes                   done",
		"  1  mesos.prod.masters  m1, m2, m3  done (50 s)",
		"  2  mesos.prod.agents   a1, a2      done (2 min 30 s)",
		"",
		"Apply complete: 0 added, 6 changed, 0 destroyed on 5 hosts in 3 min 20 s.")
}

func TestOrderAfterAFailure(t *testing.T) {
	w := watch(t, 80, 2, 1).approve(PlanOptions{})
	w.restart(0, 20, "m1")
	w.restart(20, 40, "m2")
	w.tell(plan.ApplyError, gate, "m1") // when it is checked again
	w.endsWith(41, "41 s so far")
	w.progress.end(true)
	w.shows(42,
		"!   mesos.prod.gate on m1 failed",
		"  1  mesos.prod.masters  m1, m2, m3  1 failed, 1 of 3 done",
		"  2  mesos.prod.agents   a1, a2      not started",
		"     other changes                   not started")
}

func TestEstimateOfBatchesAndPauses(t *testing.T) {
	w := watch(t, 80, 21, 10)
	w.plan.Overview.Order[1].Seconds = 120
	w.approve(PlanOptions{}).writeFile()
	w.endsWith(0, "0.0 s so far, at least 2 min 00 s left")
	w.restart(0, 0, "m1", "m2", "m3")
	w.restart(0, 10, "a1") // the canary
	w.Event(plan.Event{Type: plan.PauseStart, Lane: "mesos.prod.agents", Elapsed: time.Minute})
	w.endsWith(65, "1 min 05 s so far, about 85 s left") // 5 + 10 + 60 + 10
	w.at(70)
	w.tell(plan.ApplyStart, service, "a2")
	w.endsWith(200, "3 min 20 s so far") // a2 is stuck
}

func TestOrderOfThousandAgentsFitsNarrowTerminals(t *testing.T) {
	for _, width := range []int{30, 45, 80} {
		w := watch(t, width, 1000, 100).approve(PlanOptions{})
		agents := w.plan.Overview.Order[1].Hosts
		w.restart(0, 10, agents[:900]...)
		for _, host := range agents[900:] {
			w.tell(plan.ApplyStart, service, host)
		}
		w.at(11)
		screen := strings.TrimPrefix(w.term.String(), "\n")
		if len(strings.Split(screen, "\n")) != 9 || !strings.Contains(screen, " 900 of 1000 done\n") {
			t.Errorf("with %d columns:\n%s", width, screen)
		}
		for _, row := range w.Out.screen.rows {
			if runewidth.StringWidth(row) >= width {
				t.Errorf("with %d columns: %s", width, row)
			}
		}
	}
}

func TestChangesWithoutAnOrderAreOneRow(t *testing.T) {
	w := watch(t, 80, 0, 0)
	w.plan.Items, w.plan.Overview.Order = w.plan.Items[:2], nil
	w.approve(PlanOptions{}).writeFile()
	w.shows(9, "    file.motd, mesos.prod  1 of 2 done", "9.0 s so far")
}

func TestResourcesKeepTheirLines(t *testing.T) {
	for name, prepare := range map[string]func(*watched) PlanOptions{
		"-expand":     func(*watched) PlanOptions { return PlanOptions{Expand: true} },
		"resources":   func(w *watched) PlanOptions { w.Resources = true; return PlanOptions{} },
		"no overview": func(w *watched) PlanOptions { w.plan.Overview = nil; return PlanOptions{} },
		"-expand without a terminal": func(w *watched) PlanOptions {
			w.Out.TTY = false
			return PlanOptions{Expand: true}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := watch(t, 80, 2, 1)
			w.approve(prepare(w)).writeFile()
			w.shows(1, "~   file.motd on m1")
		})
	}
}
