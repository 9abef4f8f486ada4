package survey

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// setPlainAttributes sets those that the schema ties to flags, and puts the remaining flags into flags.
func (d *liveDaemon) setPlainAttributes(b *providers.Body) {
	cluster.Schema(d.of).Adopt(b, d.flags, d.at)
	if d.foreign() {
		b.SetText("service", d.service, "")
	}
	for name, values := range map[string]map[string]string{"flags": d.flags, "env": d.env} {
		b.SetMap(name, values, d.host+":the process of "+d.service)
	}
}

func words(v string) []string {
	return strings.FieldsFunc(v, func(r rune) bool { return r == ',' || r == ' ' })
}

func hostsOf(list []*liveDaemon) []string {
	return providers.Map(list, func(d *liveDaemon) string { return d.host })
}

// master makes the masters block. There is only one, so it gets the settings of the first master.
func (c *running) master(b *providers.Body) {
	var m providers.Body
	d := c.masters[0]
	m.Set("hosts", providers.HostsNamed(hostsOf(c.masters)), "")
	if n := rolling.Quorum(len(c.masters)); d.zk != "" && d.flags["quorum"] != strconv.Itoa(n) {
		c.notes = append(c.notes, fmt.Sprintf("The masters run with a quorum of %s. For %s it must be %d: if one of the masters is missing among the hosts, adopt all of them.", d.flags["quorum"], providers.Count(len(c.masters), "master"), n))
	}
	for _, o := range c.masters {
		o.take("quorum")
		if o.take("cluster") == "" {
			o.note("has no cluster name; it gets the label of this block at its next restart")
		}
	}
	c.domain(&m, c.masters)
	for _, o := range c.masters[1:] {
		names := slices.Concat(differing(d.flags, o.flags), differing(d.env, o.env))
		if o.service != d.service || o.foreign() != d.foreign() {
			names = append(names, "its service")
		}
		if len(names) > 0 {
			o.note("differs from " + d.host + ", whose settings are declared, in " + strings.Join(names, ", "))
		}
	}
	d.modules(&m, "master-modules.json")
	d.setPlainAttributes(&m)
	b.Block("masters", m)
}

func differing(a, b map[string]string) []string {
	names := providers.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))
	return providers.Filter(names, func(name string) bool { return a[name] != b[name] })
}

// domain makes the domain block. Only the zone may differ between daemons.
func (c *running) domain(b *providers.Body, list []*liveDaemon) {
	zones, region := map[string]string{}, ""
	for _, d := range list {
		at, problem := settings.ReadDomain(cmp.Or(d.file(d.flags["domain"]), d.flags["domain"]))
		if d.flags["domain"] == "" || problem != "" || region != "" && region != at.Region {
			return
		}
		zones[d.host], region = at.Zone, at.Region
	}
	for _, d := range list {
		d.take("domain")
	}
	var domain providers.Body
	domain.SetText("region", region, list[0].at("domain"))
	if one := providers.SortedSet(slices.Collect(maps.Values(zones))); len(one) == 1 {
		domain.SetText("zone", one[0], list[0].at("domain"))
	} else {
		domain.SetMap("zones", zones, list[0].at("domain"))
	}
	b.Block("domain", domain)
}

// modules makes module blocks if the daemon loads its modules from the file that clusterform would
// write. Otherwise the flag stays in flags.
func (d *liveDaemon) modules(b *providers.Body, file string) {
	var loaded struct {
		Libraries []struct {
			File    string
			Modules []struct {
				Name       string
				Parameters []struct{ Key, Value string }
			}
		}
	}
	where := path.Join("/etc/mesos", file)
	if d.flags["modules"] != "file://"+where || json.Unmarshal([]byte(d.file(where)), &loaded) != nil {
		return
	}
	d.take("modules")
	for _, l := range loaded.Libraries {
		for _, m := range l.Modules {
			var one providers.Body
			one.SetText("library", l.File, d.host+":"+where)
			parameters := map[string]string{}
			for _, p := range m.Parameters {
				parameters[p.Key] = p.Value
			}
			one.SetMap("parameters", parameters, d.host+":"+where)
			b.Block("module", one, m.Name)
		}
	}
}
