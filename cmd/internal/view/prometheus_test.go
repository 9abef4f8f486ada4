package view

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

func TestMetrics(t *testing.T) {
	s := &Stream{Secrets: &secret.Set{}}
	s.Secrets.Add(secret.New("hunter2hunter2"))
	twin := plan.Report{Kind: "framework", Name: "a \"b\"\\\n\xff hunter2hunter2", Findings: make([]plan.Finding, 1)}
	got := s.Metrics("prod", []plan.Report{
		{Kind: "host", Name: "m1", Host: "m1", Facts: []plan.ReportField{{Name: "disk_used_percent", Value: 57}}},
		{Kind: "certificate", Name: "/a.pem", Host: "m1", Facts: []plan.ReportField{
			{Name: "days_left", Value: 3}, {Name: "not_after", Value: "2030-01-01T00:00:00Z"}}},
		twin, twin,
		{Kind: "agent", Name: "a1", Host: "a1", Unknown: true},
		{Kind: "last change", Name: "1970-01-01T00:01:00Z"},
	}, time.Unix(100, 0))
	var samples string
	for line := range strings.Lines(got) {
		if !strings.HasPrefix(line, "#") {
			samples += line
		}
	}
	want := `clusterform_certificate_expiry_timestamp_seconds{configuration="prod",host="m1",name="/a.pem"} 1893456000
clusterform_host_disk_used_ratio{configuration="prod",host="m1",name="m1"} 0.57
clusterform_last_change_timestamp_seconds{configuration="prod"} 60
clusterform_problems{configuration="prod",host="",name="a \"b\"\\\n? ` + secret.Redacted + `",kind="framework"} 2
clusterform_problems{configuration="prod",host="a1",name="a1",kind="agent"} 0
clusterform_problems{configuration="prod",host="m1",name="/a.pem",kind="certificate"} 0
clusterform_problems{configuration="prod",host="m1",name="m1",kind="host"} 0
clusterform_status_timestamp_seconds{configuration="prod"} 100
clusterform_unknown{configuration="prod",host="a1",name="a1",kind="agent"} 1
`
	if samples != want || strings.Count(got, "# TYPE") != 6 {
		t.Errorf("got:\n%s", got)
	}
}
