package framework

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestOverriddenSettingNeedsConsent(t *testing.T) {
	f := &Framework{Software: &Software{Name: "marathon"}, Flags: Flags{"max_apps": {Value: "10"}}}
	finder := overrides{f, Instance{Host: &providers.Host{Name: "h"}}}
	write := plan.Planned{Resource: &plan.Resource{Lane: "h"},
		Change: plan.Change{Ops: []plan.Operation{steps.WriteFile{Path: f.EnvironmentPath()}}}}
	unit := fmt.Sprintf("unit /etc/systemd/system/marathon.service.d/own.conf x%x\n",
		"[Service]\nExecStart=/usr/bin/marathon --max_apps 5\n")
	for want, answer := range map[string]steps.OutputFact{
		"keeps --max_apps":                     {Stdout: []byte(unit)},
		"keeps the settings of other drop-ins": {Late: true},
	} {
		facts := plan.Facts{daemon.Start{Service: f.Name}.Query("").Key(): answer}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"h": facts}, Planned: []plan.Planned{write}}
		got := finder.Effects(q, "h")
		if len(got) != 1 || got[0].Name() != want || got[0].Needs != plan.AllowDrops ||
			(got[0].Unread != "") != answer.Late {
			t.Errorf("want %s, got %+v", want, got)
		}
	}
}

func TestAnotherPathForgetsJobs(t *testing.T) {
	finder := formerPath{&Framework{Software: &Software{Title: "Metronome", Keeps: "jobs"}}, "/old"}
	q := &plan.Inquiry{Missing: map[string][]plan.Query{}}
	finder.Effects(q, "h")
	list := q.Missing["h"][0].Key()
	for jobs, loses := range map[string]bool{"[]": false, `[{"id": "report"}]`: true} {
		q.Known = map[string]plan.Facts{"h": {list: steps.HTTPFact{Status: 200, Body: []byte(jobs)}}}
		if got := finder.Effects(q, "h"); (len(got) == 1 && got[0].Needs == plan.AllowDataLoss) != loses {
			t.Errorf("with %s: %+v", jobs, got)
		}
	}
}
