package reach

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestConnections(t *testing.T) {
	const at = "10.0.0.1:5050"
	open, refused, late := steps.TCPFact{Open: true}, steps.TCPFact{Refused: true, Error: "refused"}, steps.TCPFact{Error: "no connection within 3s"}
	p := Ports{Listens: []string{"10.0.0.2:5051"}, Needs: []Server{{Address: at, Host: "m1", What: "master"}, {Address: at, Host: "m1", What: "master"}}}
	elsewhere := Ports{Needs: []Server{{Address: at, What: "ZooKeeper"}}}
	for _, c := range []struct {
		ports       Ports
		here, there steps.TCPFact
		want        string
	}{
		{p, open, open, ""},
		{p, refused, refused, ""}, // nothing listens yet
		{p, refused, open, "refused, although others can connect"},
		{p, late, refused, "no connection within 3s"},
		{elsewhere, refused, refused, "nothing listens on this port"},
	} {
		q := c.ports.StatusQueries()[len(c.ports.StatusQueries())-1].Key()
		lanes := map[string]plan.Facts{"a1": {q: c.here}, "m1": {q: c.there}}
		got := c.ports.Status(plan.Input{Facts: lanes["a1"], Lanes: lanes})
		if len(got) != 1 || got[0].Well() != (c.want == "") || c.want != "" && got[0].Findings[0].Problem != c.want {
			t.Errorf("%+v, %+v: %+v", c.here, c.there, got)
		}
	}
	lost := map[string]plan.Facts{"a1": {steps.TCP{Address: at}.Key(): late}}
	if got := p.Status(plan.Input{Facts: lost["a1"], Lanes: lost}); got != nil {
		t.Errorf("a host that can't be read is told once more: %+v", got)
	}
}
