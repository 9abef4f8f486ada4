package framework

import (
	"maps"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/survey"
	"github.com/clusterform/clusterform/steps"
)

// The process counts, not a file that was edited after its start.
func TestReadsTheProcess(t *testing.T) {
	s := &Software{Name: "marathon"}
	line := "/usr/bin/java --add-opens=a/b=C -cp l/* mesosphere.marathon.Main --master zk://m1:2181/mesos --checkpoint"
	edited := "MARATHON_HTTP_PORT=9999\nMARATHON_MESOS_ROLE=later\n"
	f := plan.Facts{
		steps.Service{Name: s.Name}.Key():    steps.ServiceFact{Loaded: true, Active: "active", Sub: "running"},
		steps.Process{Service: s.Name}.Key(): steps.ProcessFact{PID: 7, Args: strings.Fields(line)},
		survey.Environment(7).Key():          steps.OutputFact{Stdout: []byte("A=b\x00MARATHON_HTTP_PORT=8081")},
		pastFile(s.EnvironmentPath()).Key():  steps.FileFact{Kind: steps.Regular, Content: []byte(edited)},
	}
	r := s.reads("m1", f)
	want := map[string]string{"master": "zk://m1:2181/mesos", "checkpoint": "", "http_port": "8081"}
	if !maps.Equal(r.Flags, want) || len(r.Env) > 0 || !r.fixed {
		t.Errorf("flags %v, variables %v, fixed %v", r.Flags, r.Env, r.fixed)
	}
}
