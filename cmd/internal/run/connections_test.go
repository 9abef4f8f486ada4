package run

import (
	"testing"

	"github.com/clusterform/clusterform/steps"
)

func TestFindingsOfConnections(t *testing.T) {
	for name, c := range map[string]struct {
		listens bool
		answer  any
		found   int
	}{
		"a free port":          {false, steps.TCPFact{Refused: true}, 0},
		"a dropped free port":  {false, steps.TCPFact{Error: "no connection within 2s"}, 1},
		"a rejected task":      {true, steps.TCPFact{Refused: true}, 1},
		"a route with a login": {true, steps.HTTPFact{Status: 401}, 0},
		"an app without HEAD":  {true, steps.HTTPFact{Status: 501}, 1},
		"no server":            {true, steps.HTTPFact{Status: 503}, 2},
	} {
		if found := (connection{listens: c.listens}).findings(c.answer); len(found) != c.found {
			t.Errorf("%s: got %v", name, found)
		}
	}
}
