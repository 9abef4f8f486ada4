package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func TestRolloutBlock(t *testing.T) {
	racks := map[string]string{"a1": "r1", "a2": "r2"}
	c := &Cluster{Groups: []*Group{{}}}
	in := &providers.Instance{World: &providers.World{Hosts: map[string]*providers.Host{}}}
	for name, rack := range racks {
		h := &providers.Host{Name: name, Labels: map[string]string{"rack": rack}}
		in.World.Hosts[name] = h
		c.Groups[0].Nodes = append(c.Groups[0].Nodes, Node{Host: h})
	}
	in.World.Hosts["a2"].Labels["zone"] = "z"
	list := func(l ...string) rolloutBlock {
		return rolloutBlock{Batches: attrtest.Of(2, providers.StringList(l))}
	}
	most := func(text string) rolloutBlock {
		return rolloutBlock{MaxUnavailable: attrtest.Of(2, text)}
	}
	for _, c2 := range []struct {
		b   rolloutBlock
		bad string
	}{
		{most("10%"), ""},
		{most("1"), ""},
		{most("100%"), ""},
		{most("0"), "No agent may change"},
		{most("0%"), "No agent may change"},
		{most("101%"), "Not a number of agents"},
		{most("-1"), "Not a number of agents"},
		{most("some"), "Not a number of agents"},
		{list("1", "30%", "100%"), ""},
		{list("1", "0"), "No agent may change"},
		{list("1", "many"), "Not a number of agents"},
		{list(), "No batches"},
		{rolloutBlock{MaxFailures: attrtest.Of(2, 0)}, ""},
		{rolloutBlock{MaxFailures: attrtest.Of(2, -1)}, "Not a number of agents"},
		{rolloutBlock{Canary: attrtest.Of(2, -1)}, "Not a number of agents"},
		{rolloutBlock{Pause: attrtest.Of(2, providers.Duration{Duration: -time.Second})},
			"Invalid duration"},
		{rolloutBlock{DrainTimeout: attrtest.Of(2, providers.Duration{})}, "Invalid duration"},
		{rolloutBlock{Tasks: attrtest.Of(2, map[string]string{"/web": "2", "batch": "100%"})}, ""},
		{rolloutBlock{Tasks: attrtest.Of(2, map[string]string{"/web": "0"})}, "Invalid number of tasks"},
		{rolloutBlock{Drain: attrtest.Of(2, "never")}, "Unknown way to drain"},
		{rolloutBlock{OrderBy: attrtest.Of(2, "rack")}, ""},
		{rolloutBlock{OrderBy: attrtest.Of(2, "zone")}, "Agents without the label"},
		{rolloutBlock{OrderBy: attrtest.Of(2, "rakc")}, "Agents without the label"},
	} {
		_, ds := c.newRollout(in, &c2.b)
		if c2.bad == "" && len(ds) > 0 || c2.bad != "" && (len(ds) != 1 || ds[0].Summary != c2.bad) {
			t.Errorf("%+v: %v, want %q", c2.b, ds, c2.bad)
		}
	}
	_, ds := c.newRollout(in, &rolloutBlock{OrderBy: attrtest.Of(2, "rakc")})
	if !strings.Contains(ds[0].Detail, `Did you mean "rack"?`) {
		t.Errorf("%v", ds)
	}
	_, ds = c.newRollout(in, &rolloutBlock{OrderBy: attrtest.Of(2, "zone")})
	if !strings.Contains(ds[0].Detail, "don't have it: a1.") {
		t.Errorf("%v", ds)
	}
}
