package proxy

import (
	"encoding/json"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// statusWith has one route, whose 500 earlier requests all succeeded.
func statusWith(now table.Counts) plan.Facts {
	status, _ := json.Marshal(table.Status{Routes: []table.RouteStatus{{Usual: table.Counts{Requests: 500},
		Failing: []table.Answers{{Platform: "marathon.main", App: "/web", Counts: now}}}}})
	return plan.Facts{statusFile.Key(): steps.FileFact{Content: status}}
}

func TestRejectionsCountIfUsersGetThemToo(t *testing.T) {
	for _, c := range []struct {
		own, rejected int
		passes        bool
	}{{404, 30, false}, {403, 30, false}, {401, 30, false}, {401, 1, true}, {200, 30, true}} {
		v := new(proxy).verdictOn("m1", app.Deployed{Platform: "marathon.main", Name: "/web"}, []string{"web"})
		v.statuses = map[string]int{"web": 200}
		f := statusWith(table.Counts{Requests: 30, Rejected: c.rejected})
		f[v.requests["web"].Key()] = steps.HTTPFact{Status: c.own}
		if move := v.byOwnRequests(f, steps.Turn{}); move.Done != c.passes {
			t.Errorf("status %d, with %d of 30 requests rejected: %+v", c.own, c.rejected, move)
		}
	}
}

func TestErrorsEndTheWaitForChecks(t *testing.T) {
	for errors, want := range map[int]bool{1: false, 30: true} {
		f := statusWith(table.Counts{Requests: 30, Errors: errors})
		if ends, _ := awaitFirstChecks(table.Status{}).Until(f); ends != want {
			t.Errorf("with %d errors, it ends: %v", errors, ends)
		}
	}
}
