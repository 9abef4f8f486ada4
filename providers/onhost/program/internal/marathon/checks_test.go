package marathon

import (
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

func TestCheckOnAnotherPort(t *testing.T) {
	a := app{Labels: map[string]string{"HAPROXY_0_BACKEND_HEALTHCHECK_PORT_INDEX": "2",
		"HAPROXY_1_BACKEND_HEALTHCHECK_PORT_INDEX": "0"},
		HealthChecks: []check{{Protocol: "MESOS_HTTP"}}}
	if a.isHTTP(0) || !a.isHTTP(1) || a.isHTTP(2) {
		t.Error("only the port that borrows this check is for HTTP")
	}
	got := a.withCheckPorts([]feed.Endpoint{{Address: "a:10", Check: "/"}, {Port: 1, Address: "a:11"},
		{Port: 2, Address: "a:12"}})
	if got[0].CheckPort != 12 || got[1].CheckPort != 0 {
		t.Errorf("%+v", got)
	}
}
