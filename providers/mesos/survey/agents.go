package survey

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/isolators"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/state"
)

// groups makes a block of the agents with the same settings.
func (c *running) groups(b *providers.Body) {
	var all [][]*liveDaemon
	for _, d := range c.agents {
		if _, obstacle := d.daemonJSON(); obstacle != "" {
			d.note("keeps its " + engineSettings + ", which isn't declared: " + obstacle)
		}
		at := slices.IndexFunc(all, func(g []*liveDaemon) bool { return alike(g[0], d) })
		if at < 0 {
			all, at = append(all, nil), len(all)
		}
		all[at] = append(all[at], d)
	}
	names := named(all)
	for i, g := range all {
		var a providers.Body
		d := g[0]
		a.Set("hosts", providers.HostsNamed(hostsOf(g)), "")
		if d.source != "" && d.source != c.masters[0].source {
			a.Set("source", providers.RefTo(d.source), "")
		}
		c.domain(&a, g)
		d.modules(&a, "agent-modules.json")
		d.oversubscription(&a)
		d.docker(&a)
		d.registries(&a)
		d.networks(&a)
		c.noNetworks(d)
		d.offer(&a)
		c.credential(&a, g)
		a.SetMap("attributes", d.attributes, d.at("attributes"))
		d.setPlainAttributes(&a)
		c.companions(&a)
		b.Block("agents", a, names[i])
	}
}

// alike reports whether two agents have the same settings, except those that belong to a single
// host.
func alike(a, b *liveDaemon) bool {
	without := func(m map[string]string) map[string]string {
		m = maps.Clone(m)
		delete(m, "domain")
		delete(m, "resources")
		return m
	}
	engineA, _ := a.daemonJSON()
	engineB, _ := b.daemonJSON()
	return a.source == b.source && maps.Equal(without(a.flags), without(b.flags)) && maps.Equal(a.env, b.env) &&
		a.credential() == b.credential() && engineA.RawEquals(engineB) &&
		a.service == b.service && a.foreign() == b.foreign() && maps.Equal(a.attributes, b.attributes) &&
		sameResources(a.flags["resources"], b.flags["resources"])
}

// sameResources compares two flags; the order of pairs doesn't matter.
func sameResources(a, b string) bool {
	return slices.Equal(providers.SortedSet(strings.Split(a, ";")), providers.SortedSet(strings.Split(b, ";")))
}

// named chooses the names of groups: the values of an attribute that is different in each of them,
// such as ssd and hdd.
func named(all [][]*liveDaemon) []string {
	out := []string{"default"}
	if len(all) < 2 {
		return out
	}
	for _, name := range slices.Sorted(maps.Keys(all[0][0].attributes)) {
		out = nil
		for _, g := range all {
			if v := g[0].attributes[name]; label.MatchString(v) && !slices.Contains(out, v) {
				out = append(out, v)
			}
		}
		if len(out) == len(all) {
			return out
		}
	}
	out = nil
	for i := range all {
		out = append(out, fmt.Sprintf("group%d", i+1))
	}
	return out
}

// offer sets the resources that agents offer.
func (d *liveDaemon) offer(b *providers.Body) {
	declared := map[string]string{}
	if text := d.flags["resources"]; text != "" {
		var list []message.Resource
		if json.Unmarshal([]byte(text), &list) == nil {
			declared = d.disks(b, list)
		} else {
			for name, v := range message.ParsePairs(text) {
				declared[name] = v.String()
			}
		}
		d.take("resources")
	}
	for name, v := range declared {
		declared[name] = state.Written(name, v)
	}
	b.SetMap("resources", declared, d.at("resources"))
}

// disks makes blocks for additional disks, and returns the other resources.
func (d *liveDaemon) disks(b *providers.Body, list []message.Resource) map[string]string {
	out := map[string]string{}
	for _, r := range list {
		name := r.Name
		if r.Role != "" && r.Role != "*" {
			name += "(" + r.Role + ")"
		}
		if r.Disk == nil || r.Disk.Source == nil {
			out[name] = r.Amount().Show()
			continue
		}
		var disk providers.Body
		root := r.Disk.Source.Mount
		if root == nil {
			root = r.Disk.Source.Path
			disk.SetText("kind", "path", "")
		}
		if root == nil { // a kind of disk that no block declares
			d.note("has a disk without a path, which isn't declared")
			continue
		}
		disk.SetText("size", providers.Megabytes(r.Amount().Scalar), "")
		if r.Role != "*" {
			disk.SetText("role", r.Role, "")
		}
		b.Block("disk", disk, root.Root)
	}
	return out
}

// companions removes the isolators that clusterform adds by itself.
func (c *running) companions(b *providers.Body) {
	given, set := b.Attrs["isolators"]
	if !set {
		return
	}
	list := func(name string) providers.Attr[providers.StringList] {
		var out providers.Attr[providers.StringList]
		if v, ok := b.Attrs[name]; ok {
			out.Set = out.V.FromCty(v.Value) == nil
		}
		return out
	}
	all := list("isolators")
	for n := range all.V {
		less := isolators.Agents{Isolators: providers.Attr[providers.StringList]{V: all.V[:n], Set: true}, ImageProviders: list("image_providers")}
		if slices.Equal(isolators.Companions(less, c.version), all.V[n:]) {
			b.SetList("isolators", all.V[:n], given.At.File)
			return
		}
	}
}

// oversubscription makes the block if the flags refer to modules that have a block.
func (d *liveDaemon) oversubscription(b *providers.Body) {
	if _, set := d.flags["resource_estimator"]; !set || !slices.ContainsFunc(b.Blocks, func(x providers.NestedBlock) bool { return x.Type == "module" }) {
		return
	}
	var o providers.Body
	cluster.Schema(d.of).Blocks["oversubscription"].Schema.Adopt(&o, d.flags, d.at)
	b.Block("oversubscription", o)
}

// secret marks the value of an argument as sensitive.
func secret(text string) cty.Value { return cty.StringVal(text).Mark(providers.SensitiveMark) }
