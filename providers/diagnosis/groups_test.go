package diagnosis

import (
	"fmt"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/steps"
)

func problems(list []plan.Report) (out []string) {
	for _, r := range list {
		for _, f := range r.Findings {
			out = append(out, f.Problem)
		}
	}
	return out
}

func TestCutOffHostIsOneProblem(t *testing.T) {
	silent := func(from, to, port string) plan.Report {
		return plan.Report{Kind: "connection", Name: "to " + to + port, Host: from, Peers: []string{to},
			Findings: []plan.Finding{{Problem: from + ">" + to, Symptom: plan.Unreachable}}}
	}
	for want, list := range map[string][]plan.Report{
		"[a1>a2 m2 is cut off: 3 connections get no answer]": {silent("m1", "m2", ":2181"), silent("m2", "m1", ":2181"),
			silent("m3", "m2", ":5050"), silent("a1", "a2", ":5000")},
		"[m1>m2 m3>m2]": {silent("m1", "m2", ":2181"), silent("m3", "m2", ":2181")}, // a single port says more
	} {
		if got := fmt.Sprint(problems(withCutOffHosts(list))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTwoLeadersAreAProblem(t *testing.T) {
	leader := func(service, host string) plan.Report {
		return plan.Report{Kind: "master", Service: service, Host: host, Leads: true}
	}
	got := problems(withRivals([]plan.Report{leader("a", "m1"), leader("a", "m2"), leader("b", "m3")}))
	if len(got) != 2 || got[0] != "m1, m2 each claim to lead" {
		t.Errorf("got %q", got)
	}
}

func TestMissedApplyIsNamedOnceTheHostAnswers(t *testing.T) {
	got := missedChanges(map[string]*ledger.Ledger{"a1": {Missed: []string{"a2", "a3"}}, "a2": {}})
	if len(got) != 1 || got[0].Host != "a2" {
		t.Errorf("got %v", got)
	}
}

func TestMostHostsCorrectAWrongClock(t *testing.T) {
	now := time.Now()
	at := func(ahead time.Duration) plan.Facts {
		return plan.Facts{steps.Clock{}.Key(): steps.ClockFact{Now: now.Add(ahead)}}
	}
	const days = -48 * time.Hour
	for want, facts := range map[time.Duration]map[string]plan.Facts{
		0:    {"a": at(time.Second), "b": at(time.Second), "c": at(days)},
		days: {"a": at(0), "b": at(days), "c": at(days), "d": {}},
	} {
		if got := ClockError(facts, now); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
