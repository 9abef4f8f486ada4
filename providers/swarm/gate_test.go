package swarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestRunFailsIfSwarmFindsNoNodeAfterAll(tt *testing.T) {
	t := newTrial(tt)
	on := func(hosts string) string {
		return swarmOf("m1", "w1 w2", "labels = { "+hosts+" }")
	}
	t.apply(on("w1 = { db = 1 }, w2 = { db = 1 }"))
	db := t.serve("db", "w1")
	db.constraints, db.lacksPlugin = []string{"node.labels.db==1"}, true
	ds := t.run(t.desired(on("w2 = { db = 1 }")), plan.Options{})
	if !ds.HasErrors() || !strings.Contains(fmt.Sprint(ds), "db: no suitable node") {
		t.Fatalf("got %v after %v", ds, t.log)
	}
}
