package cluster

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// Resources that a directory can't represent are written as one flag, which reads back as what was
// declared.
func TestOffered(t *testing.T) {
	disk := func(path, kind, role string, mb int64) diskBlock {
		return diskBlock{Path: path, Kind: providers.Attr[string]{V: kind, Set: kind != ""}, Role: providers.Attr[string]{V: role, Set: role != ""},
			Size: providers.Attr[providers.Size]{V: providers.Size(mb << 20), Set: true}}
	}
	for _, c := range []struct {
		name  string
		group Group
		flag  string
		reads string // as a flag of pairs
	}{
		{"plain names", Group{resources: map[string]string{"cpus": "2", "ports(prod)": "[31000-32000]"}}, "", ""},
		{"role within a role", Group{resources: map[string]string{"cpus": "2", "cpus(eng/dev)": "1.5"}}, "cpus:2;cpus(eng/dev):1.5", "cpus:2;cpus(eng/dev):1.5"},
		{"asterisk", Group{resources: map[string]string{"cpus(*)": "2", "cpus(prod)": "1"}}, "cpus(*):2;cpus(prod):1", "cpus:2;cpus(prod):1"},
		{"disks", Group{resources: map[string]string{"cpus(prod)": "2", "disk": "1024", "ports": "[1-2,5-9]", "racks": "{a,b}"}, disks: []diskBlock{disk("/data/1", "", "", 2048), disk("/data/2", "path", "eng/db", 10)}},
			`[{"name":"cpus","type":"SCALAR","role":"prod","scalar":{"value":2}},{"name":"disk","type":"SCALAR","scalar":{"value":1024}},` +
				`{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":1,"end":2},{"begin":5,"end":9}]}},{"name":"racks","type":"SET","set":{"item":["a","b"]}},` +
				`{"name":"disk","type":"SCALAR","scalar":{"value":2048},"disk":{"source":{"type":"MOUNT","mount":{"root":"/data/1"}}}},` +
				`{"name":"disk","type":"SCALAR","role":"eng/db","scalar":{"value":10},"disk":{"source":{"type":"PATH","path":{"root":"/data/2"}}}}]`,
			"cpus(prod):2;disk:1024;ports:[1-2,5-9];racks:{a,b};disk at /data/1:2048;disk(eng/db) at /data/2:10"},
	} {
		got := c.group.offered().text
		if got != c.flag {
			t.Errorf("%s: the flag is\n%s\nwant\n%s", c.name, got, c.flag)
		}
		if v, why := agent.Classify("equal", agent.Info{Resources: got}, agent.Info{Resources: c.reads}); v != agent.Safe {
			t.Errorf("%s: it reads as something else: %v", c.name, why)
		}
	}
}

// An added disk doesn't look like a change of other resources, although the flag changes from pairs
// to JSON.
func TestDiskIsAdded(t *testing.T) {
	g := Group{resources: map[string]string{"cpus": "2", "disk": "1024"}, disks: []diskBlock{{Path: "/data/1", Size: providers.Attr[providers.Size]{V: 1 << 30, Set: true}}}}
	old, now := agent.Info{Resources: "cpus:2;disk:1024"}, agent.Info{Resources: g.offered().text}
	if v, why := agent.Classify("additive", old, now); v != agent.Safe || strings.Join(why, "") != "resource disk at /data/1 is added" {
		t.Errorf("additive: %v %v", v, why)
	}
	if v, why := agent.Classify("equal", old, now); v != agent.Incompatible || strings.Join(why, "") != "resource disk at /data/1 is added" {
		t.Errorf("equal: %v %v", v, why)
	}
}

// Agents whose resources are all reserved for a role offer nothing to others.
func TestOfferedTo(t *testing.T) {
	for _, c := range []struct {
		resources map[string]string
		role      string // by default
		want      string
	}{
		{nil, "", "*"},
		{nil, "public", "public"},
		{map[string]string{"cpus": "4", "mem": "1024"}, "", "*"},
		{map[string]string{"cpus": "4", "mem": "1024", "disk(prod)": "1024"}, "", "*"},
		{map[string]string{"cpus(prod)": "4", "mem(prod)": "1024"}, "", "prod"},
		{map[string]string{"cpus(prod)": "2", "cpus(*)": "2", "mem(prod)": "1024", "mem": "1024"}, "", "*"},
		{map[string]string{"cpus(prod)": "2"}, "prod", "prod"},
		{map[string]string{"cpus(prod)": "2", "mem(dev)": "1024"}, "", "*"},
	} {
		g := &Group{resources: c.resources, Flags: settings.Flags{}}
		if c.role != "" {
			g.Flags.Set("default_role", c.role)
		}
		if all := g.ToAll()["cpus"]; c.resources["cpus"] != "" && (all == "0") != (c.want != "*") {
			t.Errorf("%v, default_role %q: %s cpus for all", c.resources, c.role, all)
		}
		if got := g.OfferedTo(); got != c.want {
			t.Errorf("%v, default_role %q: %s, want %s", c.resources, c.role, got, c.want)
		}
	}
}
