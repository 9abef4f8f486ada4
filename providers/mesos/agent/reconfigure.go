package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// Info is what an agent compares at its start with what it was before: its
// agent info, as far as flags decide it (Mesos docs/agent-recovery.md,
// src/slave/compatibility.cpp).
type Info struct {
	Hostname, Port, Domain string
	Resources, Attributes  string // as in the flags
	// The agent itself doesn't compare ip. Masters shut down a known agent that comes back from
	// another address (Master::reregisterSlave in src/master/master.cpp).
	ip string
}

func infoOf(f map[string]string) Info {
	return Info{Hostname: f["hostname"], Port: cmp.Or(f["advertise_port"], f["port"]), Domain: f["domain"],
		Resources: f["resources"], Attributes: f["attributes"], ip: cmp.Or(f["advertise_ip"], f["ip"])}
}

// measured adds the resources that the agent measured because its flags didn't name them, as far as
// now names them: these also belong to its agent info (Containerizer::resources in
// src/slave/containerizer/containerizer.cpp). role is the default role, which they belong to; h has
// the metrics of the agent.
func (i Info) measured(now Info, role string, h operator.Health) Info {
	old, next := message.ParseResources(i.Resources), message.ParseResources(now.Resources)
	if _, json := old["resources"]; json {
		return i
	}
	for _, name := range []string{"cpus", "mem", "disk", "ports"} {
		if names(old, name) || !names(next, name) {
			continue
		}
		value := "measured"
		if total, known := h.Metrics["slave/"+name+"_total"]; known {
			value = strconv.FormatFloat(total, 'f', -1, 64)
		} else if name == "ports" {
			value = "[31000-32000]"
		}
		if role != "" && role != "*" {
			name += "(" + role + ")"
		}
		i.Resources += ";" + name + ":" + value
	}
	return i
}

// names reports whether the flag resources names a resource. The agent measures the others.
func names(rs map[string]amount.Value, name string) bool {
	for n := range rs {
		if message.BareName(n) == name || n == "resources" {
			return true
		}
	}
	return false
}

// Verdict is what a change of agent info costs.
type Verdict int

const (
	// Safe: the agent recovers, and its tasks go on.
	Safe Verdict = iota
	// Incompatible: the agent refuses to start until its metadata is removed,
	// and then is a new agent without the tasks it had.
	Incompatible
)

// Classify decides whether an agent recovers with new info under a
// reconfiguration policy. The reasons say what is incompatible, or under the
// policy additive, what is added.
func Classify(policy string, old, now Info) (Verdict, []string) {
	var bad, added []string
	differ := func(what, a, b string) {
		if a != b {
			bad = append(bad, fmt.Sprintf("%s changes from %s to %s", what, shown(a), shown(b)))
		}
	}
	differ("hostname", old.Hostname, now.Hostname)
	if old.ip != "" && now.ip != "" {
		differ("its address", old.ip, now.ip)
	}
	differ("port", cmp.Or(old.Port, "5051"), cmp.Or(now.Port, "5051"))
	if policy == "additive" && old.Domain == "" && now.Domain != "" {
		added = append(added, "domain is set")
	} else {
		differ("domain", old.Domain, now.Domain)
	}
	b, a := compare(policy, "resource", message.ParseResources(old.Resources), message.ParseResources(now.Resources), true)
	bad, added = append(bad, b...), append(added, a...)
	b, a = compare(policy, "attribute", message.ParsePairs(old.Attributes), message.ParsePairs(now.Attributes), false)
	bad, added = append(bad, b...), append(added, a...)
	if len(bad) > 0 {
		return Incompatible, bad
	}
	return Safe, added
}

func shown(s string) string { return cmp.Or(s, "unset") }

// compare implements the two policies. equal requires identical entries. additive requires that
// every old entry still exists, that scalar resources don't shrink, that ranges and sets contain
// the old ones, and that scalar and text attributes are equal.
func compare(policy, what string, old, now map[string]amount.Value, moreIsFine bool) (bad, added []string) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		a := old[name]
		b, still := now[name]
		switch {
		case !still:
			bad = append(bad, fmt.Sprintf("%s %s is removed", what, name))
		case amount.Same(a, b):
		case policy == "additive" && amount.Holds(b, a, moreIsFine):
			added = append(added, fmt.Sprintf("%s %s grows from %s to %s", what, name, a, b))
		default:
			bad = append(bad, fmt.Sprintf("%s %s changes from %s to %s", what, name, a, b))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		switch _, had := old[name]; {
		case had:
		case policy == "additive":
			added = append(added, fmt.Sprintf("%s %s is added", what, name))
		default:
			bad = append(bad, fmt.Sprintf("%s %s is added", what, name))
		}
	}
	return bad, added
}
