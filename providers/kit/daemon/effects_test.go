package daemon

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

func TestTakenPortsNeedConsent(t *testing.T) {
	facts := plan.Facts{Port{}.Sockets().Key(): steps.OutputFact{Stdout: []byte("00000000:0050\n")}}
	q := &plan.Inquiry{Known: map[string]plan.Facts{"h": facts}}
	got := TakenPorts(q, "h", []Port{{Number: 80}, {Number: 81}}, "no task can start")
	if len(got) != 1 || got[0].Name() != "breaks port 80 on h" || got[0].Needs != plan.AllowInUse {
		t.Errorf("%+v", got)
	}
}

func TestLostProtectionsAreJoinedByAddress(t *testing.T) {
	table := Protections{
		{Setting: "tls", Holds: IsSet, Address: "the API", What: "TLS", Asked: true},
		{Setting: "peers", Holds: IsSet, Address: "the peers' port", What: "TLS", Asked: true},
		{Setting: "login", Holds: IsSet, Address: "the API", What: "its login"},
	}
	before := setting.List{setting.Key("tls", "on"), setting.Key("peers", "on"), setting.Key("login", "on")}
	var got string
	for _, e := range table.Lost(before, nil) {
		got += fmt.Sprintf("%s (%s)\n", e, e.Needs)
	}
	if got != "exposes the API: it loses TLS, its login (access)\nexposes the peers' port: it loses TLS ()\n" {
		t.Error(got)
	}
}
