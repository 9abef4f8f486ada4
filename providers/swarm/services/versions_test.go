package services

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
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
