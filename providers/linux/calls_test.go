package linux

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func answering(connections string) plan.Facts {
	return plan.Facts{Connections().Key(): steps.OutputFact{Stdout: []byte(connections)}}
}

func TestCallsBetweenHosts(t *testing.T) {
	got := Calls(map[string]plan.Facts{
		"a": answering("address 0100007F\naddress 0100000A"),
		"b": answering("address 0100007F\naddress 0200000A\nclient 0100000A 0200000A:0885\n" +
			"client 0100007F 0100007F:0050\nclient 0900000A 0200000A:0016"),
	})
	if want := "map[a:map[10.0.0.2:2181:b]]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestTaskPorts(t *testing.T) {
	got := TaskPorts(answering("listens 5 0050\nlistens 6 7919\nlistens 6 9C40\nlistens 7 791A\n" +
		"5/status:Name:\tdocker-proxy\n6/environ:MESOS_SANDBOX=\n7/status:Name:\tother"))
	if want := "[80 31001]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
