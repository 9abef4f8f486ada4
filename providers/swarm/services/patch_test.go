package services

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

const withoutVariables = "name = \"plain\"\nswarm { variables = false }\n"

// updated returns the spec that a service gets from a block.
func updated(t *testing.T, present object, body string) object {
	t.Helper()
	e, a := captured(t), declare(t, body)
	e.service("plain")["Spec"] = present
	return sent(t, e.move(a, app.Deploy, e.state(a, plan.Input{}), steps.Turn{}))
}

func TestUpdateKeepsWhatItsPlanDoesNotShow(t *testing.T) {
	present := declare(t, withoutVariables).spec()
	literal := object{health + "Timeout": 30e9, container + "Init": false, template + "Resources.SwapBytes": 0}
	for path, value := range literal {
		set(present, path, value)
	}
	set(present, variables, []string{"BIND", "V=1"})
	set(present, "UpdateConfig", nil)
	got := updated(t, present, withoutVariables+"cpus = 1\n"+`env = { BIND = "", V = 2 }`)
	literal[variables] = []string{"BIND", "V=2"}
	literal["UpdateConfig"] = object{"Order": "start-first", "Parallelism": 1}
	literal[reserved+"NanoCPUs"] = 1e9
	for path, want := range literal {
		if codec.JSON(get(got, path)) != codec.JSON(want) {
			t.Errorf("%s is %s instead of %s", path, codec.JSON(get(got, path)), codec.JSON(want))
		}
	}
}

func TestAdoptionKeepsUnsetVariablesAndDefaultsOfChecks(t *testing.T) {
	spec := declare(t, withoutVariables).spec()
	literal := object{variables: []string{"BIND"}, health + "Retries": 3, container + "StopSignal": "SIGTERM"}
	for path, value := range literal {
		set(spec, path, value)
	}
	found, s := blockOf(spec, "swarm.main", ""), new(app.Spec)
	ds := providers.Decode(found.Body, s)
	a, more := declare(t, "").Accept(&providers.Instance{Label: "plain", Body: found.Body}, s)
	if ds = append(ds, more...); ds.HasErrors() {
		t.Fatal(ds)
	}
	for path, want := range literal {
		if got := get(a.(App).spec(), path); codec.JSON(got) != codec.JSON(want) {
			t.Errorf("%s is %s", path, codec.JSON(got))
		}
	}
}

func TestNetworksOfTheServiceStay(t *testing.T) {
	const declared = `name = "plain"
instances = %d
%s
swarm {
  variables = false
  spec      = { Networks = [{ Target = %q }] }
}
`
	network := items(captured(t), "/networks")[0]
	body := func(instances int, more string) string { return fmt.Sprintf(declared, instances, more, network["Id"]) }
	want := codec.JSON([]object{{"Target": network["Name"]}})
	present := declare(t, body(1, "")).spec()
	if got := updated(t, present, body(2, "")); codec.JSON(got[oldNetworks]) != want || get(got, networks) != nil {
		t.Errorf("scaling sends %s", codec.JSON(got))
	}
	const routed = "port \"http\" {\nroute { host = \"a.test\" }\n}"
	if got := updated(t, present, body(1, routed)); codec.JSON(get(got, networks)) != want || got[oldNetworks] != nil {
		t.Errorf("a route sends %s", codec.JSON(got))
	}
}
