package planner_test

import (
	"reflect"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	. "github.com/clusterform/clusterform/plan/plantest"
)

func TestBlocks(t *testing.T) {
	d := Declare(
		&Resource{Addr: `package.java["a"]`, Lane: "a", In: []string{"package.java"}},
		&Resource{Addr: `mesos.prod.agent["a"].flags`, Lane: "a", In: []string{"mesos.prod"}, Needs: []string{"package.java", "nothing"}},
		&Resource{Addr: `mesos.prod.agent["a"].service`, Lane: "a", In: []string{"mesos.prod"}, Triggers: []string{`mesos.prod.agent["a"].flags@a`}},
		&Resource{Addr: `module.web.app.site`, Lane: "a", Needs: []string{`mesos.prod.agent["a"].service@a`}, Triggers: []string{"package.java"}},
	)
	want := []BlockNeeds{{Block: "mesos.prod", Needs: []string{"package.java"}}, {Block: "module.web.app.site", Needs: []string{"mesos.prod", "package.java"}}, {Block: "package.java"}}
	if got := d.Blocks(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}
