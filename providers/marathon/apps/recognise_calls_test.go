package apps

import (
	"encoding/json"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestServicePortsInUseAreAdopted(t *testing.T) {
	const kept = "marathon(portDefinitions=[{name:a,port:6379}])"
	p := Platform{Handle: handle("1.10.26")}
	parsed := func(fields string) (def object) {
		if err := json.Unmarshal([]byte("{"+fields+"}"), &def); err != nil {
			t.Fatal(err)
		}
		return def
	}
	for _, c := range []struct{ own, caller, want string }{
		{`"cmd": "serve"`, `"env": {"CACHE": "redis://lb:6379/0"}`, kept},
		{`"cmd": "serve"`, `"env": {"CACHE_PORT": "6379"}`, kept},
		{`"cmd": "serve"`, `"cmd": "call -p 6379"`, kept},
		{`"cmd": "serve $PORT_6379"`, ``, kept},
		{`"cmd": "serve"`, `"cmd": "call lb:63790", "healthChecks": [{"port": 6379}]`, "port a()"},
		{`"cmd": "serve", "labels": {"HAPROXY_GROUP": "g"}`, `"cmd": "call lb:6379"`,
			"labels={HAPROXY_GROUP:g} port a(route(listen=6379))"},
		{`"cmd": "serve", "labels": {"HAPROXY_GROUP": "g"},
			"portDefinitions": [{"port": 6379, "labels": {"VIP_0": "/x:1"}}]`, ``,
			"labels={HAPROXY_GROUP:g} marathon(portDefinitions=[{labels:{VIP_0:/x:1},port:6379}])"},
	} {
		have := normal(parsed(`"id": "/x", "portDefinitions": [{"name": "a", "port": 6379}], `+c.own), p.Version)
		called := numbersIn(portInText, have, parsed(c.caller))
		b := blockOf(p, have, "marathon.main", map[string]bool{}, called...).Body
		if got := outline(b); got != c.want {
			t.Errorf("%s, called by %s: got %s", c.own, c.caller, got)
		}
		b.SetText("name", "/x", "")
		r, ds := declare(t, "1.10.26", b)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if change := r.Spec.Diff(plan.Input{Facts: listed(running(have))}); change.Action != plan.None {
			t.Errorf("%s would be deployed again: %+v", c.own, change.Deltas)
		}
	}
}
