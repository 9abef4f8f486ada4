package services

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/swarm"
)

func TestNamesOnNetworks(t *testing.T) {
	on := func(name, network string, aliases ...string) object {
		spec := object{"Name": name}
		set(spec, networks, []object{{"Target": network, "Aliases": aliases}})
		return as[object](spec)
	}
	with := func(spec object, path string, value any) object {
		spec = as[object](spec)
		set(spec, container+path, value)
		return as[object](spec)
	}
	const closesDB = "closes the name db on the network back"
	db, silent := on("db", "back"), on("web", "back")
	web := with(silent, "Env", []string{"URL=mysql://db:3306"})
	aliased := on("shop", "back", "db")
	templated := with(silent, "Env", []string{`URL=mysql://{{ index .Service.Labels "store" }}:3306`})
	templated["Labels"] = object{"store": "db"}
	type change struct {
		before, after object
		replaced      bool
	}
	for name, c := range map[string]struct {
		running []object
		changes []change
		want    string
	}{
		"an update":       {[]object{web, db}, []change{{before: db, after: db}}, ""},
		"an alias goes":   {[]object{web, aliased}, []change{{before: aliased, after: on("shop", "back")}}, closesDB},
		"another network": {[]object{web, db}, []change{{before: db, after: on("db", "front")}}, closesDB},
		"both change it": {[]object{web, db}, []change{{before: db, after: on("db", "front")},
			{before: web, after: with(on("web", "front"), "Env", []string{"A=db"})}}, ""},
		"the client leaves": {[]object{web, db},
			[]change{{before: web, after: with(on("web", "front"), "Args", []string{"-h", "tasks.db"})}},
			"closes the name web on the network back; breaks the name db for the service web"},
		"a removal":              {[]object{web, db}, []change{{before: db}}, closesDB},
		"a name in a template":   {[]object{templated, db}, []change{{before: db}}, closesDB},
		"both are removed":       {[]object{web, db}, []change{{before: db}, {before: web}}, ""},
		"an unused one goes":     {[]object{silent, db}, []change{{before: db}}, ""},
		"a move, unknown images": {[]object{silent, db}, []change{{before: db, replaced: true}}, closesDB},
		"a name in a config": {[]object{with(silent, "Configs", []object{{"ConfigID": "c"}}), db},
			[]change{{before: db}}, closesDB},
		"a rename": {[]object{web, db}, []change{{before: db, replaced: true}, {after: on("pg", "back")}}, closesDB},
		"a rename with an alias": {[]object{web, db},
			[]change{{before: db, replaced: true}, {after: aliased}}, ""},
		"a rename with its client": {[]object{web, db}, []change{{before: db, replaced: true},
			{after: on("pg", "back")}, {before: web, after: with(web, "Env", []string{"URL=pg"})}}, ""},
		"a name in use":    {[]object{aliased}, []change{{after: db}}, "takes over the name db on the network back"},
		"in another place": {[]object{aliased}, []change{{after: on("db", "front")}}, ""},
		"no list":          {nil, []change{{before: db}}, "breaks unknown clients of the service db"},
	} {
		e, a := captured(t), declare(t, "")
		e["/configs"] = []object{{"ID": "c", "Spec": object{"Data": []byte("proxy_pass http://db;")}}}
		var services []service
		for _, spec := range c.running {
			services = append(services, service{Spec: spec})
		}
		if e["/services"] = services; services == nil {
			e["/services"] = "no list"
		}
		f, _ := e.ask(append(a.Queries(), a.swarm.List("config"))...)
		q := &plan.Inquiry{Known: map[string]plan.Facts{"": f}}
		for _, one := range c.changes {
			if a.name = text(one.before, "Name"); a.name == "" {
				a.name = text(one.after, "Name")
			}
			n := naming{transition{app: a, before: one.before, after: one.after}, f}
			q.Planned = append(q.Planned, plan.Planned{Replaced: one.replaced,
				Change: plan.Change{Guards: []plan.Guard{n}, Transition: n.transition}})
		}
		var effects []plan.Effect
		for _, p := range q.Planned {
			effects = append(effects, p.Change.Guards[0].Effects(q, "")...)
		}
		if got := needed(effects); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestContainersUseAndHoldNames(t *testing.T) {
	on := func(name string) object {
		return as[object](object{"Name": name, "TaskTemplate": object{"Networks": []object{{"Target": "back"}}}})
	}
	e, a := captured(t), declare(t, "")
	a.swarm.Nodes = []swarm.Node{{Name: "w1"}}
	joined := object{"Networks": object{"back": object{"Aliases": []string{"reports"}}}}
	add(e, "/networks", object{"Id": "b", "Name": "back", "Scope": "swarm", "Attachable": true})
	e["/services"] = []service{{Spec: on("db")}}
	e["/containers/json"] = []object{{"Id": "c", "Names": []string{"/report"}, "NetworkSettings": joined}}
	e["/containers/c/json"] = object{"Config": object{"Env": []string{"URL=http://db/"}}, "NetworkSettings": joined}
	f, _ := e.ask(a.Queries()...)
	for want, n := range map[string]naming{
		"closes the name db on the network back":          {transition{app: a, before: on("db")}, f},
		"takes over the name reports on the network back": {transition{app: a, after: on("reports")}, f},
	} {
		n.app.name = text(n.before, "Name") + text(n.after, "Name")
		var asked []plan.Query
		var got string
		for range 3 { // the list of containers, their details, the result
			known, _ := e.ask(asked...)
			q := &plan.Inquiry{Known: map[string]plan.Facts{"w1": known}, Missing: map[string][]plan.Query{},
				Planned: []plan.Planned{{Change: plan.Change{Guards: []plan.Guard{n}, Transition: n.transition}}}}
			got = needed(n.Effects(q, ""))
			asked = append(asked, q.Missing["w1"]...)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAliasThatMovesHasAGap(t *testing.T) {
	on := func(name string, aliases ...string) resident {
		spec := object{"Name": name}
		set(spec, networks, []object{{"Target": "back", "Aliases": aliases}})
		return residentOf(spec, nil)
	}
	now := map[string]resident{"blue": on("blue", "api"), "green": on("green")}
	then := map[string]resident{"blue": on("blue"), "green": on("green", "api")}
	o := outlook{now: registerOf(now), then: registerOf(then)}
	effects := o.lost(now["blue"], then["blue"], func(resident) map[string]bool { return nil })
	if len(effects) != 1 || !strings.HasPrefix(effects[0].Detail, "until green is deployed") {
		t.Errorf("the effects are %+v", effects)
	}
}

func TestMovingCallerFindsAServiceByAShortName(t *testing.T) {
	on := func(name string, variables ...string) object {
		spec := object{"Name": name}
		set(spec, networks, []object{{"Target": swarm.DrainNetwork}})
		set(spec, container+"Env", variables)
		return spec
	}
	for moves, predecessors := range map[bool][]plan.Orphan{true: {{}}, false: nil} {
		e, a := captured(t), declare(t, "")
		e["/services"] = []service{{Spec: on("vault")}}
		f, _ := e.ask(a.Queries()...)
		finder := naming{transition{app: a, after: on(a.name, "URL=http://vault:7200")}, f}
		q := &plan.Inquiry{Missing: map[string][]plan.Query{}, Planned: []plan.Planned{
			{Predecessors: predecessors, Change: plan.Change{Transition: finder.transition}}}}
		if effects := finder.Effects(q, ""); (len(effects) == 1) != moves {
			t.Errorf("if it moves (%t): %v", moves, effects)
		}
	}
}

func TestHostnameIsAName(t *testing.T) {
	on := func(name, hostname string) resident {
		spec := object{"Name": name}
		set(spec, networks, []object{{"Target": "back"}})
		set(spec, container+"Hostname", hostname)
		return residentOf(spec, nil)
	}
	now := map[string]resident{"a": on("a", "store{{ .Task.Slot }}"), "b": on("b", "store2")}
	then := map[string]resident{"a": on("a", ""), "b": now["b"]}
	o := outlook{now: registerOf(now), then: registerOf(then)}
	effects := o.lost(now["a"], then["a"], func(resident) map[string]bool { return map[string]bool{"store1": true} })
	if len(effects) != 1 || effects[0].Name() != "closes the name store1 on the network back" {
		t.Errorf("the effects are %+v", effects)
	}
}
