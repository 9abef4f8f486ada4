package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

func TestOutageKeepsTheHealthyVersion(t *testing.T) {
	e, a := captured(t), declare(t, plain)
	made(member(e.service("plain"), "Spec"), "Labels")[healthyLabel] = "older"
	e["/tasks"] = []any{}
	if s := e.state(a, plan.Input{}); s.Running != 0 || s.Healthy != s.Version {
		t.Errorf("with %d tasks, it goes back to %q instead of %q", s.Running, s.Healthy, s.Version)
	}
	if s := e.state(a, plan.Input{Interrupted: true}); s.Healthy != "older" {
		t.Errorf("after an interrupted run, it goes back to %q", s.Healthy)
	}
}

func TestFailedEditByHandKeepsTheDeployedVersion(t *testing.T) {
	e, a := captured(t), declare(t, strings.Replace(plain, `team = "a"`, `team = "b"`, 1))
	before, service := e.state(a, plan.Input{}), e.service("plain")
	service["Spec"] = sent(t, e.move(a, app.Deploy, before, steps.Turn{}))
	e.move(a, app.Deploy, before, steps.Turn{Sent: 1})
	deployed := e.state(a, plan.Input{}).Version

	add(service, "Spec."+variables, "FAIL=1")
	set(service, "UpdateStatus.State", "paused")
	healthy := e.state(a, plan.Input{}).Healthy
	if _, err := a.Revision(e.ask, healthy); err != nil || healthy != deployed {
		t.Errorf("it goes back to %q instead of %q: %v", healthy, deployed, err)
	}
}

func TestRollbackKeepsWhatThePlanKept(t *testing.T) {
	for team, refused := range map[string]bool{"b": false, "c": true} {
		e := captured(t)
		service := e.service("plain")
		deploy := func(a App) {
			before := e.state(a, plan.Input{})
			service["Spec"] = sent(t, e.move(a, app.Deploy, before, steps.Turn{}))
			e.move(a, app.Deploy, before, steps.Turn{Sent: 1})
		}
		deploy(declare(t, strings.Replace(plain, `team = "a"`, `team = "b"`, 1)))
		set(service, "Spec.Labels.team", team)
		add(service, "Spec."+variables, "FAIL=1")
		set(service, "UpdateStatus.State", "paused")

		repair := declare(t, strings.NewReplacer(`"a"`, `"`+team+`"`, `A = "b"`, `A = "b", FAIL = "2"`).Replace(plain))
		before, _ := e.ask(repair.Queries()...)
		deploy(repair)
		failure := &plan.Failure{Input: plan.Input{Facts: before}, Ask: e.ask}
		back := app.Resource{App: repair}.Return(plan.Snapshot{Failure: failure})
		now, _ := e.ask(back.Queries()...)
		c := back.Diff(plan.Input{Facts: now})
		if c.IsChange() == refused || strings.Contains(fmt.Sprint(c.Refusal), "labels.team") != refused {
			t.Errorf("team %s: %s, %v", team, c.Action, c.Refusal)
		}
	}
}

// The plan changes the list of volumes, of which one is newer than the last healthy version.
func TestRollbackKeepsAVolumeThatThePlanKept(t *testing.T) {
	e := captured(t)
	service := e.service("plain")
	deploy := func(a App) {
		before := e.state(a, plan.Input{})
		service["Spec"] = sent(t, e.move(a, app.Deploy, before, steps.Turn{}))
		e.move(a, app.Deploy, before, steps.Turn{Sent: 1})
	}
	healthy := strings.Replace(plain, `team = "a"`, `team = "b"`, 1)
	deploy(declare(t, healthy))
	const data, logs = `volume "/data" { host = "/srv/data" }` + "\n", `volume "/logs" { host = "/srv/logs" }` + "\n"
	set(service, "Spec."+mounts, get(declare(t, healthy+data).spec(), mounts))
	set(service, "UpdateStatus.State", "paused")

	repair := declare(t, healthy+data+logs)
	before, _ := e.ask(repair.Queries()...)
	deploy(repair)
	failure := &plan.Failure{Input: plan.Input{Facts: before}, Ask: e.ask}
	back := app.Resource{App: repair}.Return(plan.Snapshot{Failure: failure})
	now, _ := e.ask(back.Queries()...)
	if c := back.Diff(plan.Input{Facts: now}); c.IsChange() || !strings.Contains(fmt.Sprint(c.Refusal), "/srv/data") {
		t.Errorf("%s, %v", c.Action, c.Refusal)
	}
}
