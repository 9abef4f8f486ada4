package apps

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

func TestUndoingAStuckScaling(t *testing.T) {
	r, ds := declare(t, "1.10.26", fromJSON(`{"id": "/api", "cmd": "serve", "instances": 2}`))
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	a := r.Spec.(app.Resource).App.(App)
	for _, c := range []struct {
		instances, running, staged int
		risk, note                 string
	}{
		{3, 2, 0, "drains 1 task", "1 of 2 keep serving"},
		{9, 2, 0, "kills 2 tasks", "0 of 2 keep serving"},
		{4, 3, 0, "drains 2 tasks", "replaces one task"},
		{3, 2, 1, "safe", "no task is replaced"},
		{3, 3, 0, "drains 1 task", "the others aren't replaced"},
	} {
		def := running(normal(a.def, a.Version))
		def["instances"], def["tasksRunning"], def["tasksStaged"] = c.instances, c.running, c.staged
		def["deployments"] = []any{object{"id": "d1"}}
		got := r.Spec.Diff(plan.Input{Facts: listed(def), Owned: &plan.Claim{}})
		refused := plan.Options{}.RefusesKills(got)
		if got.Risk.String() != c.risk || !strings.Contains(fmt.Sprint(got.Notes), c.note) || refused {
			t.Errorf("%+v: %s, %q, refused: %t", c, got.Risk, got.Notes, refused)
		}
	}
}
