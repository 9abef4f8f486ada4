package services

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

const withPort = "name = \"plain\"\nport \"http\" {}\n"

// runningOn returns an engine whose service is withPort on one network.
func runningOn(t *testing.T, networkID func(engine) string) engine {
	e := captured(t)
	spec := declare(t, withPort).spec()
	set(spec, networks, []object{{"Target": networkID(e)}})
	e.service("plain")["Spec"] = spec
	return e
}

func tasksBridgeID(e engine) string { return text(items(e, "/networks")[0], "Id") }

func TestAppLeavesTheBridgeOfTheSwarm(t *testing.T) {
	e, a := runningOn(t, tasksBridgeID), declare(t, withPort)
	s := e.state(a, plan.Input{})
	want := plan.Delta{Field: "swarm.networks", Before: "clusterform-tasks", After: "bridge, clusterform-drain"}
	if len(s.Deltas) != 1 || s.Deltas[0] != want || !strings.Contains(fmt.Sprint(s.Notes), "crash") {
		t.Fatalf("deltas: %+v, notes: %q", s.Deltas, s.Notes)
	}

	m := e.move(a, app.Deploy, s, steps.Turn{})
	if m.Try == nil || m.Try.Path != "/networks/create" {
		t.Fatalf("no network is created: %+v", m)
	}
	created := as[object](json.RawMessage(m.Try.Body))
	if created["Name"] != swarm.DrainNetwork || created["Driver"] != "overlay" {
		t.Errorf("it creates %v", created)
	}
	created["Id"] = "new"
	add(e, "/networks", created)
	if spec := sent(t, e.move(a, app.Deploy, s, steps.Turn{})); has(spec, networks, "Target", swarm.TasksBridge) {
		t.Errorf("it stays on %v", get(spec, networks))
	}
}

func TestNamedBridgesStay(t *testing.T) {
	defaultBridgeID := func(e engine) string { return text(e, "/networks/bridge.Id") }
	for name, id := range map[string]func(engine) string{
		swarm.TasksBridge:            tasksBridgeID,
		bridgeNetwork:                defaultBridgeID,
		defaultBridgeID(captured(t)): defaultBridgeID,
	} {
		a := declare(t, withPort+fmt.Sprintf("swarm { networks = [%q] }", name))
		if s := runningOn(t, id).state(a, plan.Input{}); len(s.Deltas)+len(s.Notes) > 0 {
			t.Errorf("%s: deltas: %+v, notes: %q", name, s.Deltas, s.Notes)
		}
	}
}

func TestAppsShadowHostNames(t *testing.T) {
	on := func(name, network string) resident {
		spec := object{"Name": name}
		set(spec, networks, []object{{"Target": network}})
		return residentOf(spec, nil)
	}
	type residents = map[string]resident
	db, web := on("db", swarm.DrainNetwork), on("web", swarm.DrainNetwork)
	mentions := func(r resident) map[string]bool { return map[string]bool{"db": true, r.name: true, "mail": true} }
	once := []string{"takes over the name db for the service web"}
	for name, c := range map[string]struct {
		now  residents
		want []string
	}{
		"a new app":          {residents{"web": web}, once},
		"both leave bridges": {residents{"web": on("web", swarm.TasksBridge), "db": on("db", swarm.TasksBridge)}, once},
		"a new client":       {residents{"db": db}, nil},
		"it resolved before": {residents{"web": on("web", "back"), "db": on("db", "back")}, nil},
	} {
		o := outlook{now: registerOf(c.now), then: registerOf(residents{"db": db, "web": web})}
		effects := append(o.shadowed(c.now["db"], db, mentions), o.shadowed(c.now["web"], web, mentions)...)
		if got := providers.Map(effects, plan.Effect.Name); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestRouteKeepsTheNetworksInSpec(t *testing.T) {
	const adopted = `swarm { spec = { TaskTemplate = { Networks = [{ Target = "inner", Aliases = ["a"] }] } } }`
	a := declare(t, withPort+adopted)
	if got := joinedBy(a.spec()); !slices.Equal(got, []string{"inner"}) {
		t.Errorf("it joins %q", got)
	}
}

func TestNewNetworksAreNamed(t *testing.T) {
	const toBridge = "opens the service plain to the network bridge"
	for body, want := range map[string]string{
		withPort + `swarm { networks = ["inner", "bridge"] }`: "",
		withPort:         plan.AllowAccess,
		`name = "plain"`: plan.AllowAccess,
	} {
		e := runningOn(t, func(engine) string { return "i" })
		add(e, "/networks", object{"Id": "i", "Name": "inner", "Internal": true})
		effects := e.state(declare(t, body), plan.Input{}).Effects
		got, named := providers.First(effects, func(x plan.Effect) bool { return x.Name() == toBridge })
		if !named || got.Needs != want {
			t.Errorf("%s: %+v", body, effects)
		}
	}
}

func TestNetworksThatCannotWork(t *testing.T) {
	e, a := captured(t), declare(t, plain)
	hosts := object{"Config": []object{{"Subnet": "10.77.0.0/24"}}}
	add(e, "/networks", object{"Id": "1", "Name": "lan", "Driver": "overlay", "IPAM": hosts})
	add(e, "/networks", object{"Id": "2", "Name": "vlan", "Driver": "macvlan", "IPAM": hosts})
	add(e, "/networks", object{"Id": "3", "Name": "safe", "Driver": "overlay", "Options": object{"encrypted": ""}})
	f, _ := e.ask(a.Queries()...)
	on := func(name string) object {
		return as[object](object{"TaskTemplate": object{"Networks": []object{{"Target": name}}}})
	}
	for change, want := range map[[2]string]string{
		{"bridge", "lan"}:  "breaks its connections with s1, s2: in-use",
		{"bridge", "vlan"}: "",
		{"lan", "lan"}:     "",
		{"bridge", "safe"}: "breaks its traffic between nodes in the network safe: in-use",
		{"safe", "vlan"}:   "exposes the traffic of plain between nodes: access",
	} {
		effects := a.lostEncryption(f, on(change[0]), on(change[1]))
		for _, finder := range a.unusableNetworks(f, on(change[0]), on(change[1])) {
			q := &plan.Inquiry{Known: map[string]plan.Facts{"s2": {}}, Missing: map[string][]plan.Query{},
				Beyond: map[string]bool{}}
			finder.Effects(q, "s1")
			for _, query := range q.Missing["s2"] {
				q.Known["s2"][query.Key()] = steps.OutputFact{Status: 1}
			}
			effects = append(effects, finder.Effects(q, "s1")...)
		}
		got := providers.Map(effects, func(e plan.Effect) string { return e.Name() + ": " + e.Needs })
		if strings.Join(got, "; ") != want {
			t.Errorf("%v: %q", change, got)
		}
	}
}
