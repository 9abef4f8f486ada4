package marathon

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// protocolOf returns that of a port's check, "" for none. marathon-lb looks at the first check that has this index,
// or a fixed port.
func (d definition) protocolOf(index int) string {
	for _, c := range d.HealthChecks {
		if c.Port != 0 || c.PortIndex == index && c.Protocol != "COMMAND" {
			return c.Protocol
		}
	}
	return ""
}

// isHTTP returns feed.Port.HTTP. A port without a check may borrow that of another one.
func (a app) isHTTP(index int) bool {
	if own := a.protocolOf(index); own != "" {
		return own == "HTTP"
	}
	return strings.Contains(a.protocolOf(table.CheckedPort(a.Labels, index)), "HTTP")
}

// withCheckPorts sets CheckPort in the endpoints of one task. A borrowed check needs none, because Marathon runs it.
func (a app) withCheckPorts(all []feed.Endpoint) []feed.Endpoint {
	for i, e := range all {
		checked := table.CheckedPort(a.Labels, e.Port)
		at := slices.IndexFunc(all, func(other feed.Endpoint) bool { return other.Port == checked })
		if at >= 0 && at != i && e.Check != "" {
			_, port, _ := net.SplitHostPort(all[at].Address) // endpoints has joined them
			all[i].CheckPort, _ = strconv.Atoi(port)
		}
	}
	return all
}
