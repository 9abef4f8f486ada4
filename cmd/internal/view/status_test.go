package view

import (
	"bytes"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestReports(t *testing.T) {
	full := []plan.Finding{{Problem: "/var is 97% full:\x1b[2J 9 MB are left", Remedy: "Free space there"}}
	used := func(text string) []plan.ReportField { return []plan.ReportField{{Name: "used", Value: 97, Text: text}} }
	agent := func(host, cpus string) plan.Report {
		return plan.Report{Kind: "agent", Name: host, Host: host, Facts: []plan.ReportField{{Name: "cpus", Text: cpus},
			{Name: "gpus"}, {Name: "state", Text: "in service"}}}
	}
	list := []plan.Report{
		{Kind: "host", Name: "a1", Host: "a1", Facts: used("/var 97% full"), Findings: full},
		{Kind: "host", Name: "a2", Host: "a2", Facts: used("/var 97% full"), Findings: full},
		{Kind: "host", Name: "m1", Host: "m1", Facts: used("/ 5% full")},
		agent("a1", "1 of 2 CPUs free"), agent("a2", "1 of 2 CPUs free"), agent("a3", "0.25 of 2 CPUs free"),
		{Kind: "master", Name: "m1", Host: "m1"}, {Kind: "master", Name: "m2", Host: "m2", Unknown: true},
		{Kind: "certificate", Name: "/etc/x.pem", Host: "a1", Facts: used("9 days left"), Findings: []plan.Finding{{Problem: "expires in 9 days"}}},
		App{Address: "app.web", State: "1 of 2 healthy", Running: 1, Wanted: 2,
			Remedy: "Read the logs of its tasks: clusterform app logs web"}.Report(),
		{Kind: "last change", Name: "2026-05-01T12:00:00Z", Facts: used("by ops@laptop")},
	}
	s, out := paper(100)
	if !Reports(s, "status", list, false) {
		t.Error("nothing needs a person")
	}
	golden(t, "status.txt", out.String())
	out.Reset()
	if Reports(s, "status", list[2:4], true) || bytes.Count(out.Bytes(), []byte(`"well":true`)) != 2 || !bytes.Contains(out.Bytes(), []byte(`"used":97`)) {
		t.Errorf("as JSON it shows\n%s", out.String())
	}
}

func TestHeadingOfProxies(t *testing.T) {
	s, out := paper(100)
	Reports(s, "status", []plan.Report{{Kind: "proxy", Name: "a"}, {Kind: "proxy", Name: "b"}}, false)
	if !bytes.Contains(out.Bytes(), []byte("Proxies 2 of 2 well")) {
		t.Errorf("it shows\n%s", out.String())
	}
}
