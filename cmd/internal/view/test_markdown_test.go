package view_test

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
)

func TestMarkdownOfTests(t *testing.T) {
	m := &view.TestsMarkdown{Tests: view.NewTestsHuman(view.NewStream(io.Discard)),
		Redact: strings.NewReplacer("sesame", "(sensitive)").Replace}
	m.Note("The hosts are isolated.")
	m.Result(view.TestResult{Name: "the `change`", Status: view.TestFail, Plan: &planfile.Summary{Change: 1},
		Edits: []planfile.Block{{Addr: "app.web", Lines: []planfile.Line{
			{Action: plan.Update, Field: "cpus", Before: "1", After: "2"}}}},
		Traffic:     []view.Traffic{{App: `app.web["a|b"]`, Via: "port 80", Requests: 9}},
		Diagnostics: diag.List{{Summary: "Assertion failed", Detail: "``` <b>sesame</b>"}}})
	m.Result(view.TestResult{Name: "later", Status: view.TestSkip, Rest: true})
	want := strings.ReplaceAll(`### clusterform test

**Failed** at '' the 'change' '' (0 passed, 1 failed, 1 skipped).

**fail** '' the 'change' ''

'''
app.web
  ~ cpus  1 -> 2
Plan: 0 to add, 1 to change, 0 to destroy.
'''

| app | asked at | requests | failed | longest gap | plan announced |
|---|---|---|---|---|---|
| 'app.web["a\|b"]' | 'port 80' | '9' | '0' | '-' | 'nothing' |

''''
Error: Assertion failed

''' <b>(sensitive)</b>
''''

How the test differs from the cluster:

'''
The hosts are isolated.
'''
`, "'", "`")
	if diff := cmp.Diff(want, string(m.Text())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
