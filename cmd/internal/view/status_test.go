package view

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

func reportOn(kind, host, fact, text string) plan.Report {
	return plan.Report{Kind: kind, Name: host, Host: host,
		Facts: []plan.ReportField{{Name: fact, Value: 97, Text: text}}}
}

func TestReports(t *testing.T) {
	list := []plan.Report{
		reportOn("host", "a1", "used", "/var 97% full"), reportOn("host", "a2", "used", "/var 97% full"),
		reportOn("host", "m1", "used", "/ 5% full"), reportOn("agent", "a1", "cpus_free", "1/2"),
		{Kind: "master", Name: "m1", Host: "m1"}, {Kind: "master", Name: "m2", Host: "m2", Unknown: true},
		{Kind: "certificate", Name: "/etc/x.pem", Host: "a1", Facts: []plan.ReportField{{Text: "9 days left"}},
			Findings: []plan.Finding{{Problem: "expires in 9 days"}}},
		{Kind: "proxy", Name: "a"}, {Kind: "proxy", Name: "b"},
		{Kind: "used name", Name: "a", Facts: []plan.ReportField{{Name: "target", Value: "/a", Text: "/a"}}},
		{Kind: "used name", Name: "b", Facts: []plan.ReportField{{Name: "target", Value: "", Text: "nothing"}}},
		{Kind: "last change", Name: "2026-05-01T12:00:00Z", Facts: []plan.ReportField{{Text: "by ops@laptop"}}},
	}
	full := []plan.Finding{{Problem: "/var is 97% full:\x1b[2J 9 MB are left", Remedy: "Free space there"}}
	list[0].Findings, list[1].Findings = full, full
	s, out := paper(100)
	if !Reports(s, "status", list, ReportOptions{}) {
		t.Error("nothing needs a person")
	}
	golden(t, "status.txt", out.String())
	out.Reset()
	alarm := Reports(s, "status", list[2:4], ReportOptions{JSON: true})
	if text := out.String(); alarm || strings.Count(text, `"well":true`) != 2 || !strings.Contains(text, `"used":97`) {
		t.Errorf("as JSON it shows\n%s", text)
	}
}

func TestLargeClusterFitsOnAScreen(t *testing.T) {
	var list []plan.Report
	for n := range 1000 {
		name, text := fmt.Sprint("a", n), strings.Repeat(fmt.Sprint(n), 200)
		list = append(list, reportOn("host", name, "used", text), reportOn("agent", name, "state", text),
			reportOn("app", name, "state", text))
	}
	list[len(list)-1].Notes = []plan.Finding{{Problem: "it has failed once"}}
	s, out := paper(200)
	Reports(s, "status", list, ReportOptions{})
	lines := strings.Split(out.String(), "\n")
	tooWide := slices.ContainsFunc(lines, func(line string) bool { return len([]rune(line)) > gridWidth })
	if len(lines) > 25 || tooWide || !strings.Contains(out.String(), "\na999 ") {
		t.Errorf("it shows\n%s", out)
	}
	out.Reset()
	Reports(s, "status", list, ReportOptions{All: true})
	if n := strings.Count(out.String(), "\n"); n < len(list) {
		t.Errorf("-all shows %d lines", n)
	}
}

func TestShortenedTextsShowNoPartOfASecret(t *testing.T) {
	password := "hunter2 " + strings.Repeat("x", longestQuote)
	s, out := paper(80)
	s.Secrets = &secret.Set{}
	s.Secrets.Add(secret.New(password))
	r := reportOn("app", "web", "state", password)
	r.Findings = []plan.Finding{{Problem: password, Quote: password}}
	Reports(s, "status", []plan.Report{r}, ReportOptions{})
	if strings.Contains(out.String(), "hunter2") {
		t.Errorf("it shows\n%s", out)
	}
}

func TestVerifications(t *testing.T) {
	limits := [][2]string{{"memory_limit", "64MB"}}
	s, out := paper(100)
	Verifications(s, []Verified{{Host: "a1", Passed: true, Facts: limits}, {Host: "a2", Passed: true, Facts: limits},
		{Host: "a3", Message: "exited with 1", Output: "no GPU\n"}}, diag.List{{Host: "a3"}, {Host: "a4"}}, false)
	golden(t, "verify.txt", out.String())
}
