package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

func TestPortableOnlyForTheDeclaringApp(t *testing.T) {
	var cache Resource
	cache.id = claimID("kubernetes.main", "cache")
	cache.volumes = []Volume{{Host: providers.Attr[string]{V: "/srv/", Set: true}}}
	cache.volumes[0].Data.Set = true
	q := &plan.Inquiry{Declared: []*plan.Resource{{Spec: cache}}}
	if !Portable(q, "kubernetes.main", "cache", "/srv") {
		t.Error("its own declaration doesn't count")
	}
	if Portable(q, "kubernetes.main", "db", "/srv") || Portable(q, "kubernetes.other", "cache", "/srv") {
		t.Error("the declaration covers another app")
	}
}

func TestStatefulApps(t *testing.T) {
	set := func(v string) providers.Attr[string] { return providers.Attr[string]{V: v, Set: true} }
	var persistent Volume
	persistent.Size.Set = true
	disposable := persistent
	disposable.Data = set("disposable")
	for name, c := range map[string]struct {
		volume Volume
		want   bool
	}{
		"persistent":  {persistent, true},
		"disposable":  {disposable, false},
		"a directory": {Volume{Host: set("/srv/db")}, true},
		"a socket":    {Volume{Host: set("/run/docker.sock")}, false},
	} {
		if got := (moving{volumes: []Volume{c.volume}}).stateful(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
