package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
)

func TestImageDoesNotFillACopiedVolume(t *testing.T) {
	const volume = "volume \"/data\" {\nsize = \"1GB\"\nnode = \"s1\"\n"
	copied, fresh := database(t, volume+"data = \"copy\"\n}", ""), database(t, volume+"}", "")
	if get(items(copied.spec(), mounts)[0], noCopy) != true || get(items(fresh.spec(), mounts)[0], noCopy) != nil {
		t.Errorf("copied: %v; fresh: %v", get(copied.spec(), mounts), get(fresh.spec(), mounts))
	}
	for _, c := range []struct{ runs, declared App }{{copied, fresh}, {fresh, copied}} {
		e := withDatabase(t)
		e.service("plain")["Spec"] = c.runs.spec()
		if s := e.state(c.declared, plan.Input{}); s.Replaces {
			t.Errorf("the argument data replaces the task: %v", s.Deltas)
		}
	}
}

func TestPlanShowsTheMountsInSpec(t *testing.T) {
	const mount = `{ Type = "volume", Source = "db{{.Task.Slot}}", Target = "/db" }`
	a := declare(t, "swarm { spec = { TaskTemplate = { ContainerSpec = { Mounts = ["+mount+"] } } } }")
	if deltas := fmt.Sprint(captured(t).state(a, plan.Input{}).Deltas); !strings.Contains(deltas, "db{{.Task.Slot}}") {
		t.Errorf("the deltas are %s", deltas)
	}
}

func TestPinnedAppGetsTheAddressOfItsNode(t *testing.T) {
	a := declare(t, "volume \"/data\" {\nhost = \"/srv/db\"\nnode = \"s2\"\n}")
	if got := codec.JSON(get(a.spec(), variables)); !strings.Contains(got, `"HOST=`+a.swarm.Nodes[1].Address+`"`) {
		t.Errorf("got %s", got)
	}
}
