package diagnosis

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

func found(list []plan.Report) string {
	var out []string
	for _, r := range list {
		for _, f := range r.Findings {
			out = append(out, strings.TrimSpace(r.Kind+" "+r.Name)+": "+f.Problem)
		}
	}
	return strings.Join(out, "; ")
}

func TestClocks(t *testing.T) {
	began := time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		ahead []time.Duration // of h1, h2, …
		want  string
	}{
		{[]time.Duration{0, 7 * time.Second}, ""}, // as long as the answers took
		{[]time.Duration{-time.Minute}, "host h1: its clock is 1m0s behind"},
		{[]time.Duration{0, time.Minute, 0}, "host h2: its clock is 57s ahead"},
		{[]time.Duration{time.Hour, time.Hour, time.Hour}, "this machine: its clock is 59m57s behind"},
	} {
		facts := map[string]plan.Facts{}
		for i, d := range c.ahead {
			facts["h"+string(rune('1'+i))] = plan.Facts{steps.Clock{}.Key(): steps.ClockFact{Now: began.Add(d)}}
		}
		if got := found(clocks(facts, began, 3*time.Second)); got != c.want {
			t.Errorf("%s: %q", c.ahead, got)
		}
	}
}

func TestHostsThatCannotBeRead(t *testing.T) {
	got := found(lost(map[string]error{
		"a": &plan.UnreachableError{Reason: "Set sudo_password.", Step: "sudo"}, "b": &plan.UnreachableError{Reason: "No such name.", Step: "name"},
		"c": &plan.UnreachableError{Reason: "Jump.", Step: "jump host"}, "d": errors.New("it hangs"),
	}))
	const want = "host a: sudo fails; host b: its name can't be resolved; " +
		"host c: the connection through the jump host fails; host d: It hangs."
	if got != want {
		t.Errorf("%s", got)
	}
}

// Two resources can report the same about one thing, such as a certificate that two daemons use.
func TestMerge(t *testing.T) {
	report := func(findings ...string) plan.Report {
		r := plan.Report{Kind: "certificate", Name: "/c", Host: "h1",
			Facts: []plan.ReportField{{Name: "names", Value: []string{"a"}}}}
		for _, f := range findings {
			r.Findings = append(r.Findings, plan.Finding{Problem: f})
		}
		return r
	}
	got := merge([]plan.Report{report("expired"), report("expired", "for another name"), {Kind: "certificate", Name: "/c", Host: "h2"}})
	if len(got) != 2 || len(got[0].Facts) != 1 || found(got) != "certificate /c: expired; certificate /c: for another name" {
		t.Errorf("%+v", got)
	}
}

func TestLastChange(t *testing.T) {
	at := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	got := lastChange(map[string]*ledger.Ledger{
		"h1": {Run: "old", By: "ops@laptop", At: at.Add(-time.Hour), Unsettled: true},
		"h2": {Run: "new", By: "ops@laptop", At: at},
		"h3": {Run: "new", By: "ops@laptop", At: at},
		"h4": {},
	}, 4)
	if len(got) != 2 || found(got) != "host h1: the last run didn't finish here" || got[1].Name != "2026-05-01T12:00:00Z" || got[1].Facts[0].Text != "by ops@laptop" || got[1].Facts[1].Value != 2 {
		t.Errorf("%+v", got)
	}
}

// Doctor counts resources, whatever else is wrong. Those on unreachable hosts aren't well.
func TestResourcesOfDoctor(t *testing.T) {
	item := func(c plan.Change) *planner.Item {
		return &planner.Item{Resource: &plan.Resource{Addr: "file.f", Lane: "h1", Spec: linux.File{}}, Change: c}
	}
	bad := item(plan.Change{Refusal: plan.Impossible("It is a directory.")})
	items := []*planner.Item{{Resource: &plan.Resource{Spec: linux.Host{}}}, item(plan.NoChange()),
		item(plan.Change{Action: plan.Unknown}), bad}
	ds := append(bad.Refusals(), diag.Diagnostic{Detail: "Host h1 is read-only."}, diag.Diagnostic{Kind: diag.Unreachable})
	well := 0
	got := resources(items, ds)
	for _, r := range got {
		if r.Well() {
			well++
		}
	}
	if len(got) != 4 || well != 1 || found(got) != "resource: file.f on host h1: It is a directory.; resource: Host h1 is read-only." {
		t.Errorf("%d well: %+v", well, got)
	}
}

func TestLanesThatAreNotDeclaredHosts(t *testing.T) {
	o := &Config{Hosts: map[string]*providers.Host{"a": {}},
		Desired: &plan.Desired{Resources: []*plan.Resource{{Lane: "builder.ci", NotAHost: true}}}}
	got := found(o.undeclared(lost(map[string]error{"a": errors.New("down"), "builder.ci": errors.New("down"), "old": errors.New("down")})))
	if got != "host a: Down.; builder builder.ci: Down.; host old: Down.; host old: it is no longer declared, but clusterform still owns resources there" {
		t.Error(got)
	}
}
