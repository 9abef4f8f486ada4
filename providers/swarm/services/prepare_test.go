package services

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/steps"
)

func TestNodeIsPreparedForACopy(t *testing.T) {
	a := declare(t, `volume "/data" { host = "/srv/db/" }
volume "/keys" { host = "/srv/keys" }`)
	got := providers.Map(a.Prepare("s2", []transfer.Place{{Host: "s2", Dir: "/srv/db"}}), plan.Operation.Describe)
	if !slices.Equal(got, []string{"check /srv/keys on s2", "pull localhost:1/box:1 on s2"}) {
		t.Errorf("got %q", got)
	}
	pull := a.pull("s2")
	for status, present := range map[int]bool{200: true, 404: false} {
		m := pull.Next(plan.Facts{pull.Watch[0].Key(): steps.HTTPFact{Status: status}}, steps.Turn{})
		if m.Done != present || (m.Send == nil) != present {
			t.Errorf("%d: got %+v", status, m)
		}
	}
}
