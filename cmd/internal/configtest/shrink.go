package configtest

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// groups fits a cluster onto one machine. Of the agents that all runs treat alike, only a few get a machine. So an
// agent with a block of its own stays, and so do some of those that a change adds or removes.
type groups struct {
	roles map[string]map[role]bool // by host
	// apps has the most that each app asks for in any run.
	apps map[string]demand

	// absent are the hosts without a machine. room is what each agent gets for the apps.
	absent map[string]bool
	room   demand
}

// role is one place at which a run names a host.
type role struct {
	place string
	// agent is set for a group of agents or workers, fixed for a host that nothing can stand for.
	agent, fixed bool
}

// demand is the resources of each instance of an app, and their number.
type demand struct{ cpus, megabytes, instances float64 }

// usualDemand is Marathon's default.
var usualDemand = demand{cpus: 1, megabytes: 128, instances: 1}

// leastRoom is what an agent finds on the smallest host of a lab.
var leastRoom = demand{cpus: 1, megabytes: 512}

// measure notes the hosts that an instance names, and what it asks for.
func (a *adapter) measure(in *providers.Instance) {
	add := func(host string, r role) {
		if a.roles[host] == nil {
			a.roles[host] = map[role]bool{}
		}
		r.place = fmt.Sprint(a.run, in.Addr.Block(), r.place)
		a.roles[host][r] = true
	}
	for _, h := range in.On {
		add(h.Name, role{})
	}
	edited(in.Body, "", func(path, name string, v providers.Value) providers.Value {
		var hosts providers.Hosts
		if plain, _ := v.Value.UnmarkDeep(); hosts.FromCty(plain) == nil {
			agent := strings.HasPrefix(path, "/agents ") && name == "hosts" || name == "workers"
			for _, host := range hosts {
				add(host, role{place: path + name, agent: agent, fixed: !agent})
			}
		}
		if name == "constraints" || name == "placement" {
			eachString(name, v.Value, func(_, text string) {
				for _, host := range hostsNamedIn(text, in.World) {
					add(host, role{place: text})
				}
			})
		}
		return v
	})
	if in.Type == "app" {
		before, now := a.apps[string(in.Addr)], demandOf(in.Body)
		a.apps[string(in.Addr)] = demand{max(before.cpus, now.cpus), max(before.megabytes, now.megabytes),
			max(before.instances, now.instances)}
	}
}

func demandOf(app providers.Body) demand {
	d := demand{cpus: numberIn(app.Attrs["cpus"].Value, usualDemand.cpus),
		megabytes: megabytesIn(app.Attrs["memory"].Value, usualDemand.megabytes),
		instances: numberIn(app.Attrs["instances"].Value, usualDemand.instances)}
	for _, nested := range app.Blocks {
		if nested.Type == "container" {
			own := demandOf(nested.Body)
			d.cpus, d.megabytes = d.cpus+own.cpus, d.megabytes+own.megabytes
		}
	}
	return d
}

// numberIn returns a number that may be missing or invalid. Its block reports the latter.
func numberIn(v cty.Value, otherwise float64) float64 {
	if v == cty.NilVal {
		return otherwise
	}
	v, _ = v.Unmark()
	v, err := convert.Convert(v, cty.Number)
	if err != nil || !v.IsKnown() || v.IsNull() {
		return otherwise
	}
	n, _ := v.AsBigFloat().Float64()
	return n
}

// megabytesIn is like numberIn, and also takes a size with a unit.
func megabytesIn(v cty.Value, otherwise float64) float64 {
	if size, err := providers.ParseSize(stringIn(v)); err == nil {
		otherwise = float64(size) / (1 << 20)
	}
	return numberIn(v, otherwise)
}

// shrink chooses the hosts and their room, after all runs were measured. It reports whether that changes the blocks.
func (s *site) shrink() bool {
	if s.lab.MaxAgents == 0 {
		return false
	}
	alike, agents := map[string][]string{}, []string{}
	for _, host := range slices.Sorted(maps.Keys(s.roles)) {
		roles := slices.Collect(maps.Keys(s.roles[host]))
		if !slices.ContainsFunc(roles, func(r role) bool { return r.agent }) {
			continue
		}
		if agents = append(agents, host); !slices.ContainsFunc(roles, func(r role) bool { return r.fixed }) {
			places := providers.SortedSet(providers.Map(roles, func(r role) string { return r.place }))
			key := strings.Join(places, "\n")
			alike[key] = append(alike[key], host)
		}
	}
	s.absent = map[string]bool{}
	for _, hosts := range alike {
		for _, host := range hosts[min(len(hosts), s.lab.MaxAgents):] {
			s.absent[host] = true
		}
	}
	if len(s.absent) > 0 {
		kept := providers.Filter(agents, func(host string) bool { return !s.absent[host] })
		s.remark("The agents shrink from %d hosts to %d (%s), and each app to at most %s.", len(agents), len(kept),
			diag.Listed(kept, 12), plan.CountTasks(int(s.mostInstances())))
	}
	for _, name := range slices.Sorted(maps.Keys(s.apps)) {
		app := s.apps[name]
		tasks := 2 * min(app.instances, s.mostInstances()) // old and new ones run side by side
		s.room.cpus += tasks * app.cpus
		s.room.megabytes += tasks * app.megabytes
	}
	return true
}

// mostInstances leaves an agent to which the tasks of another can move.
func (s *site) mostInstances() float64 {
	if len(s.absent) == 0 {
		return math.Inf(1)
	}
	return float64(max(s.lab.MaxAgents-1, 1))
}

// fit takes the absent hosts out of an instance, and adapts apps and agents to those that remain.
func (a *adapter) fit(in *providers.Instance) {
	if in.On != nil {
		in.On = slices.DeleteFunc(slices.Clone(in.On), func(h *providers.Host) bool { return a.absent[h.Name] })
	}
	in.Body = edited(in.Body, "", func(path, name string, v providers.Value) providers.Value {
		v.Value, _ = rewritten("", v.Value, func(key string, part cty.Value) (cty.Value, bool) {
			return part, !a.absent[key] && !a.absent[hostIn(part)]
		})
		if in.Type == "app" && path == "" && name == "instances" && numberIn(v.Value, 0) > a.mostInstances() {
			v.Value = cty.NumberFloatVal(a.mostInstances())
		}
		return v
	})
	for _, nested := range in.Body.Blocks {
		if in.Type == "mesos" && nested.Type == "agents" {
			a.makeRoom(in, nested.Body)
		}
	}
}

// makeRoom lets agents offer enough for all apps. Those without declared resources would offer what this machine has,
// and the others must also take the tasks of absent ones. Declared amounts are added to, so that their edits remain.
func (a *adapter) makeRoom(in *providers.Instance, agents providers.Body) {
	resources := agents.Attrs["resources"]
	fields := map[string]cty.Value{}
	if v := resources.Value; v != cty.NilVal && !v.IsNull() {
		if v.IsMarked() || !v.Type().IsObjectType() && !v.Type().IsMapType() {
			return
		}
		maps.Copy(fields, v.AsValueMap())
	}
	inFlags := false
	eachString("", agents.Attrs["flags"].Value, func(name, _ string) { inFlags = inFlags || name == "resources" })
	for _, r := range []struct {
		name        string
		room, least float64
		amount      func(cty.Value, float64) float64
	}{
		{"cpus", a.room.cpus, leastRoom.cpus, numberIn},
		{"mem", a.room.megabytes, leastRoom.megabytes, megabytesIn},
	} {
		isDeclared := slices.ContainsFunc(slices.Collect(maps.Keys(fields)), func(name string) bool {
			return name == r.name || strings.HasPrefix(name, r.name+"(")
		})
		if inFlags || r.room <= r.least || isDeclared && len(a.absent) == 0 {
			continue
		}
		fields[r.name] = cty.NumberFloatVal(math.Ceil(r.amount(fields[r.name], 0) + r.room))
		resources.Value, resources.At = cty.ObjectVal(fields), agents.Range
		agents.Attrs["resources"] = resources
		a.remark("The agents of %s offer enough CPUs and memory for all apps, so capacity isn't tested.", in.Addr)
	}
}
