package apps

import (
	"maps"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// Marathon keeps the service ports of an app, so its block needs no numbers. Other platforms know only the block, so
// adopt writes the numbers that are in use.

var (
	// portInText matches the numbers in the strings of JSON that may be ports: "lb:6379", "-p 6379" or "6379".
	portInText = lazy.Compile(`(?:[\w}]:|[" =])(\d{2,5})\b`)
	// portVariable matches the variable that has the host port for a service port.
	portVariable = lazy.Compile(`\bPORT_(\d+)\b`)
)

// numbersIn returns what a pattern finds in the fields from which tasks get their settings.
func numbersIn(pattern *lazy.Regexp, defs ...object) []int {
	found := map[int]bool{}
	for _, def := range defs {
		for _, field := range []string{"cmd", "args", "env", "fetch", "healthChecks", "container", "containers"} {
			for _, match := range pattern.FindAllSubmatch(encoded(object{field: def[field]}), -1) {
				n, _ := strconv.Atoi(string(match[1])) // these are digits
				found[n] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func servicePorts(def object) []int {
	return providers.Map(shownToProxies(def).Ports, func(p feed.Port) int { return p.Service })
}

// needsServicePorts reports whether an app reads the variable of one, or is called at one that no route block gets.
func needsServicePorts(def object, called []int) bool {
	shown, read := shownToProxies(def), numbersIn(portVariable, def)
	for i, p := range shown.Ports {
		unrouted := slices.Contains(called, p.Service) && !readLabels(shown, i).AsksForRoute()
		if p.Service > 0 && (unrouted || slices.Contains(read, p.Service)) {
			return true
		}
	}
	return false
}

// numberRoutedPorts writes the service ports that marathon-lb serves into a definition that keeps its ports, and so
// gets no route blocks. have is the whole definition.
func numberRoutedPorts(def, have object) {
	ports, field := objects(def["portDefinitions"]), "port"
	if !hostNetwork(have) {
		ports, field = objects(member(def, "container")["portMappings"]), "servicePort"
	}
	shown := shownToProxies(have)
	for i, p := range shown.Ports {
		if i < len(ports) && p.Service > 0 && readLabels(shown, i).AsksForRoute() {
			ports[i][field] = float64(p.Service)
		}
	}
}
