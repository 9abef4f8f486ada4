package view_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
)

func TestNamesThatLeadToNothingAreNotWell(t *testing.T) {
	used := func(name, target string) plan.Report {
		return plan.Report{Kind: "used name", Name: name,
			Facts: []plan.ReportField{{Name: "target", Value: target, Text: "to " + target}}}
	}
	var out bytes.Buffer
	alarm := view.Reports(view.NewStream(&out), "status", []plan.Report{used("a", "/a"), used("b", "")}, false)
	if alarm || !strings.Contains(out.String(), "Used names 1 of 2 well, 1 to nothing\n") {
		t.Errorf("alarm: %v\n%s", alarm, &out)
	}
}
