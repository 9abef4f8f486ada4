package view_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/cmd/internal/view/linestest"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// The lines that the tests of this package expect fit the schema, and so do those of the
// first release (released.jsonl): the schema only grows.
func TestLinesFitTheirSchema(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	if err != nil || len(files) < 3 {
		t.Fatalf("%v: %v", files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if err := linestest.Check(line); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
	var written bytes.Buffer
	out := view.NewStream(&written)
	view.NewJSON(out, nil, "0.1.0", "plan").Images([]view.Image{{Addr: "image.web", Digest: "sha256:0", Ref: "r@sha256:0", Outputs: []view.ImageOutput{{Kind: "registry", Where: "r:1"}}}})
	now := time.Now()
	view.List(out, []view.Row{view.AppLog{File: "stdout"}, view.Job{Next: now},
		view.JobRun{Finished: now}, view.BundleItem{},
		view.Lock{State: plan.LockState{Held: true}}, view.LogLevel{},
		view.LogLine{Daemon: "docker", Time: now}, view.LogLine{Task: "web.1", File: "stderr"},
		view.ExecOutput{Stream: "stdout"}, view.ExecResult{}}, true)
	moved := report.Outlook{Kind: app.Apps, Findings: []app.Finding{{Fit: app.Differs}},
		Calls: []report.Call{{}}}
	out.PrintMove(view.Move{Outlooks: []report.Outlook{moved}}, true)
	out.PrintBackup("", "", backupfile.Manifest{Entries: []backupfile.Entry{{Kind: backupfile.Data}}}, true)
	view.Reports(out, "check",
		[]plan.Report{{Findings: []plan.Finding{{}}, Facts: []plan.ReportField{{Name: "n", Value: 1}}}},
		view.ReportOptions{JSON: true})
	traffic := view.Traffic{Reason: "status 500", Announced: []string{"downtime"}, Silent: true, Usual: 404}
	view.NewTestsJSON(out, "0.1.0").Result(view.TestResult{Name: "run", Status: view.TestFail, Why: "why",
		Journals: []view.Journal{{Lines: []string{""}}}, Traffic: []view.Traffic{traffic}})
	view.Verifications(out, []view.Verified{{}}, nil, true)
	for line := range strings.Lines(written.String()) {
		if err := linestest.Check(line); err != nil {
			t.Error(err)
		}
	}
	for _, wrong := range []string{
		`{"type": "log", "@level": "info"}`, `{"type": "new", "@level": "info", "@message": ""}`, `{"type": "version", "@level": "info", "@message": ""}`,
		`{"type": "log", "@level": "info", "@message": "", "other": 1}`,
	} {
		if linestest.Check(wrong) == nil {
			t.Errorf("the schema accepts %s", wrong)
		}
	}
}
