package swarm

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Constraint matches a placement constraint: its key, its operator and its value
// (SwarmKit, manager/constraint/constraint.go).
var Constraint = lazy.Compile(`(?i)^\s*(node\.(?:id|hostname|ip|role|platform\.os|platform\.arch)|` +
	`(?:node|engine)\.labels\.[\w.-]+)\s*([=!]=)\s*([\w:\s.*()?+\[\]\\^$|/-]+?)\s*$`)

// Description is what a node reports of itself.
type Description struct {
	Hostname  string
	Platform  Platform
	Resources Resources
	Engine    struct {
		EngineVersion string
		Labels        map[string]string
		Plugins       []Plugin
	}
}

// Traits are all that a constraint can ask of a node. ID is empty until the node has joined.
type Traits struct {
	ID, Address, Role string
	Labels            map[string]string
	Description
}

// Meet reports whether the node meets all constraints. One that can't be judged yet counts as met.
func (t Traits) Meet(constraints []string) bool {
	return !slices.ContainsFunc(constraints, t.violate)
}

func (t Traits) violate(constraint string) bool {
	m := Constraint.FindStringSubmatch(constraint)
	if m == nil {
		return false
	}
	key, wanted := strings.ToLower(m[1]), m[3]
	value := map[string]string{"node.id": t.ID, "node.hostname": t.Hostname, "node.role": t.Role, "node.ip": t.Address,
		"node.platform.os": t.Platform.OS, "node.platform.arch": t.Platform.Architecture}[key]
	const nodeLabel, engineLabel = "node.labels.", "engine.labels."
	switch {
	case strings.HasPrefix(key, nodeLabel):
		value = t.Labels[m[1][len(nodeLabel):]]
	case t.ID == "" && (strings.HasPrefix(key, engineLabel) || strings.HasPrefix(key, "node.platform.")):
		return false
	case strings.HasPrefix(key, engineLabel):
		value = t.Engine.Labels[m[1][len(engineLabel):]]
	}
	subnet, _ := netip.ParsePrefix(wanted)
	address, _ := netip.ParseAddr(value)
	equal := strings.EqualFold(value, wanted) || key == "node.ip" && subnet.Contains(address)
	return equal != (m[2] == "==")
}
