package view

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

const prod = `zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
	masters {
	  quorum = "…" + öl   # columns count characters
	}
  credential "x" {
    secret = "hunter22"
  }
}
`

func prodSource(file string) []byte {
	if file == "prod.cf.hcl" {
		return []byte(prod)
	}
	return nil
}

func at(line, from, to int) *diag.Range {
	return &diag.Range{File: "prod.cf.hcl", Start: diag.Pos{Line: line, Column: from}, End: diag.Pos{Line: line, Column: to}}
}

func messages() diag.List {
	block := at(5, 1, 15)
	return diag.List{
		{Summary: "Change failed", Subject: block, Within: `mesos "prod"`, Host: "m2",
			Detail: "On host m2 (10.0.0.12), step 4 of 7 (restart mesos-master) failed: the service ended 2 s after it was started, with status 1:\n    Failed to load unknown flag 'quorom' \x1b[31mred\x1b[0m\nSteps 1-3 are in place.\n\nCorrect the flag, then run the same command again."},
		{Summary: "Quorum doesn't match the number of masters", Subject: at(7, 18, 20), Within: `mesos "prod", in masters`,
			Detail: "Three masters need a quorum of 2: with 1, two masters that can't reach each other would both write the log, and the registry would be lost.\n\nSet quorum = 2, or remove it: the default is right."},
		{Severity: diag.Warning, Summary: "Unused variable", Subject: at(2, 3, 8)},
		{Kind: diag.Unreachable, Summary: "Host cannot be reached", Host: "a1", Detail: "The address did not answer within 20 s."},
		{Kind: diag.Unreachable, Summary: "Host cannot be reached", Host: "a2", Detail: "The address did not answer within 20 s."},
		{Kind: diag.LockHeld, Summary: "Lock is held", Host: "m1", Detail: "The lock on m1 is held by ann@desk. Free it with: clusterform lock break m1"},
		{Kind: diag.LockHeld, Summary: "Lock is held", Host: "m2", Detail: "The lock on m2 is held by ann@desk. Free it with: clusterform lock break m2"},
		{Kind: diag.LockHeld, Summary: "Lock is held", Host: "m3", Detail: "The lock on m3 is held by bob@desk. Free it with: clusterform lock break m3"},
		{Summary: "Somewhere else", Subject: &diag.Range{File: "gone.cf.hcl", Start: diag.Pos{Line: 3, Column: 1}, End: diag.Pos{Line: 4, Column: 1}}},
		{Summary: "A secret in the excerpt", Subject: at(10, 14, 24), Detail: "The value hunter22 is wrong."},
	}
}

func TestDiagnostics(t *testing.T) {
	for name, width := range map[string]int{"diagnostics.txt": 0, "diagnostics-60.txt": 60} {
		s, buf := paper(width)
		s.Secrets = &secret.Set{}
		s.Secrets.Add(secret.New("hunter22"))
		s.PrintDiagnostics(messages(), prodSource)
		golden(t, name, buf.String())
		if strings.ContainsAny(buf.String(), "\x1b\r") {
			t.Error("what a host printed controls the terminal")
		}
	}
}

func TestDiagnosticsColour(t *testing.T) {
	s, buf := paper(80)
	s.Color = true
	s.PrintDiagnostics(messages()[1:2], prodSource)
	golden(t, "diagnostics-colour.txt", buf.String())
}

func TestDiagnosticsJSON(t *testing.T) {
	s, buf := paper(0)
	s.Secrets = &secret.Set{}
	s.Secrets.Add(secret.New("hunter22"))
	s.PrintValidation(messages(), prodSource)
	var out validation
	if err := json.Unmarshal(buf.Bytes(), &out); err != nil {
		t.Fatal(err)
	}
	if out.Valid || out.Errors != 9 || out.Warnings != 1 || len(out.Diagnostics) != 10 {
		t.Errorf("got %+v", out)
	}
	if strings.Contains(buf.String(), "hunter22") {
		t.Error("the secret shows")
	}
	golden(t, "diagnostics.json", buf.String())
}

type validation struct {
	Valid       bool              `json:"valid"`
	Errors      int               `json:"error_count"`
	Warnings    int               `json:"warning_count"`
	Diagnostics []json.RawMessage `json:"diagnostics"`
}

// TestManyHostsAreOneMessage: hosts that are not reached for one reason are listed, each
// with a block and an address of its own.
func TestManyHostsAreOneMessage(t *testing.T) {
	var list diag.List
	p := &planfile.Outline{Unreachable: map[string]string{}}
	for i := range 40 {
		host := fmt.Sprintf("h%02d", i)
		why := fmt.Sprintf("%s (root@10.0.0.%d:22) cannot be reached: dial tcp 10.0.0.%d:22: connection refused.", host, i, i)
		if i == 39 {
			why = host + " (root@h39.example.com:22) cannot be reached: no such host."
		}
		p.Unreachable[host] = why
		list = append(list, diag.Diagnostic{Kind: diag.Unreachable, Summary: "Host could not be read", Detail: "Host " + why, Host: host,
			Subject: &diag.Range{File: "x", Start: diag.Pos{Line: i + 1}}})
	}
	s := &Stream{}
	text := s.diagnostics(list, nil)
	if n := strings.Count(text, "Error: "); n != 2 || !strings.Contains(text, "The same on h01, h02") || !strings.Contains(text, "(38 hosts)") {
		t.Errorf("%d messages:\n%s", n, text)
	}
	var b strings.Builder
	if s.unreachable(&b, p); strings.Count(b.String(), "? ") != 2 {
		t.Errorf("the plan says\n%s", b.String())
	}
}

func TestMergedRefusalHasTheFlagsOfAllHosts(t *testing.T) {
	for flag, want := range map[string]string{
		"-allow=data-loss:archive.app@HOST":    "-allow=data-loss:archive.app@m1 -allow=data-loss:archive.app@m2",
		`-allow=kills:'mesos.a.agent["HOST"]'`: `-allow=kills:'mesos.a.agent["m1"]' -allow=kills:'mesos.a.agent["m2"]'`,
		"-allow=data-loss:app.db":              "-allow=data-loss:app.db",
	} {
		var list diag.List
		for _, host := range []string{"m1", "m2"} {
			detail := strings.ReplaceAll("On host HOST, add:\n\n  "+flag+"\n\nOr don't.", "HOST", host)
			list = append(list, diag.Diagnostic{Kind: diag.Refused, Summary: "Refused", Host: host, Detail: detail})
		}
		text := (&Stream{}).diagnostics(list, nil)
		if !strings.Contains(text, "\n  "+want+"\n\nOr don't.") || strings.Count(text, "Error: ") != 1 {
			t.Errorf("want %s in\n%s", want, text)
		}
	}
}
