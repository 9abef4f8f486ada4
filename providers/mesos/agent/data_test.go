package agent

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func inquiryOf(f plan.Facts) *plan.Inquiry {
	return &plan.Inquiry{Known: map[string]plan.Facts{"a1": f}, Missing: map[string][]plan.Query{}}
}

func TestStrandedVolumesAreNotInvented(t *testing.T) {
	finder, search := strandedVolumes{workDir: "/work"}, volumesIn("/work")
	if got := finder.Effects(inquiryOf(plan.Facts{search.Key(): steps.SearchFact{}}), "a1"); got != nil {
		t.Errorf("without volumes: %+v", got)
	}
	found := steps.SearchFact{Files: []string{search.Dir + "/db/pg/table"}}
	got := finder.Effects(inquiryOf(plan.Facts{search.Key(): found}), "a1")
	if len(got) != 1 || got[0].Object != search.Dir+"/db/pg" || got[0].Needs != plan.AllowDataLoss ||
		got[0].Unread != "" {
		t.Errorf("with a volume: %+v", got)
	}
	got = finder.Effects(inquiryOf(nil), "a1")
	if len(got) != 1 || got[0].Unread == "" || strings.Contains(got[0].Detail, "with data") {
		t.Errorf("without an answer: %+v", got)
	}
}

func TestMovingTasksLeaveHostDataBehind(t *testing.T) {
	const tasks = `{"get_tasks": {"launched_tasks": [{"task_id": {"value": "db.1"},
		"container": {"volumes": [{"mode": "RW", "host_path": "/srv/db"}]}}]}}`
	finder := hostData{metrics: steps.HTTP{URL: "http://a1:5051/metrics/snapshot"}}
	for losses, files := range [][]string{nil, {"/srv/db/table"}} {
		got := finder.Effects(inquiryOf(plan.Facts{
			tasksOf(finder.metrics).Key():                   steps.HTTPFact{Status: 200, Body: []byte(tasks)},
			steps.Search{Dir: "/srv/db", Local: true}.Key(): steps.SearchFact{Files: files}}), "a1")
		if len(got) != losses || losses > 0 && got[0].Needs != plan.AllowDataLoss {
			t.Errorf("with %q: %+v", files, got)
		}
	}
}
