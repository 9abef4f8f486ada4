package docker

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

// bridge has the settings of the engine's default network (dockerd --help). They can cut off containers that keep
// running and pass their health checks.
type bridge struct {
	disabled bool
	ip       string // of published ports without an address of their own; "" for all addresses
	isolated bool   // its containers can't reach each other
	noNAT    bool
	noPorts  bool // neither rules nor a proxy lead to published ports
}

func bridgeOf(settings setting.List) bridge {
	value := func(name string) string {
		s, _ := settings.Last(name)
		return s.Value
	}
	b := bridge{
		disabled: value("bridge") == "none",
		isolated: daemon.IsOff(value("icc")),
		noNAT:    daemon.IsOff(value("iptables")) || daemon.IsOff(value("ip-masq")),
		noPorts:  daemon.IsOff(value("iptables")) && daemon.IsOff(value("userland-proxy")),
	}
	if daemon.IsOneAddress(value("ip")) {
		b.ip = value("ip")
	}
	return b
}

// bridgeEffects returns what new settings of the default network do to the running containers of a host.
func (e *Engine) bridgeEffects(q *plan.Inquiry, lane string, now, next bridge) []plan.Effect {
	if now == next || now.disabled {
		return nil
	}
	named := map[string]bool{}
	return e.containerEffects(q, lane, func(x inspected) []plan.Effect {
		object := "the container " + x.Name
		if swarmTask.MatchString(x.Name) {
			service, _, _ := strings.Cut(x.Name, ".")
			object = "the service " + service
		}
		if _, joined := x.Networks["bridge"]; !joined || !x.Running || named[object] {
			return nil
		}
		named[object] = true
		effects := now.connectionEffects(next, object)
		if x.publishes(func(b binding) bool { return b.HostIP == "" }) {
			effects = append(effects, now.portEffects(next, "the ports of "+object)...)
		}
		if next.noPorts && !now.noPorts && !next.disabled && x.publishes(func(binding) bool { return true }) {
			effects = append(effects, portsLeadNowhere.On("the ports of "+object,
				"they accept connections, but nothing passes them on", "Keep iptables or userland-proxy on."))
		}
		for i := range effects {
			effects[i].FollowsTask = x.isTask()
		}
		return effects
	})
}

var (
	bridgeIsDisabled = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
		When: "An engine gets `bridge = \"none\"` while containers or tasks run on the network `bridge`."}
	portsLeadNowhere = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
		When: "An engine loses both `iptables` and `userland-proxy` while containers or tasks publish ports."}
	isolationEnds = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "Running containers on the network `bridge` lose `icc = false`."}
	bridgeIsRestricted = plan.Rule{Kind: plan.Closes,
		When: "You switch off `icc`, `iptables` or `ip-masq` while containers run on the network `bridge`.",
		Unchecked: "stopped containers, other networks, and what settings such as `dns`, `mtu` and `bip` do to " +
			"traffic"}
)

// connectionEffects asks for no consent to a restriction: the plan can't know which connections a container needs.
func (b bridge) connectionEffects(next bridge, object string) (effects []plan.Effect) {
	if next.disabled {
		return []plan.Effect{bridgeIsDisabled.On(object,
			"it loses the network bridge, and the ports that it publishes there", "Move it to another network first.")}
	}
	if b.isolated && !next.isolated {
		effects = append(effects, isolationEnds.On(object,
			"other containers on the network bridge can reach all its ports", "Keep icc = false."))
	}
	if !b.isolated && next.isolated {
		effects = append(effects, bridgeIsRestricted.On("direct connections to "+object,
			"other containers on the network bridge need a link to reach it", ""))
	}
	if !b.noNAT && next.noNAT {
		effects = append(effects, bridgeIsRestricted.On("outgoing connections of "+object,
			"they need your own routes or rules for NAT", ""))
	}
	return effects
}

var (
	portsLeaveAddress = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "An engine's `ip` becomes one address, or another, while containers publish ports without an address " +
			"of their own."}
	portsGetAddress = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "An engine's `ip` changes from one address to all, or to another beyond loopback, while containers " +
			"publish ports without an address of their own."}
)

func (b bridge) portEffects(next bridge, ports string) (effects []plan.Effect) {
	if b.ip == next.ip || next.disabled {
		return nil
	}
	const all = "all addresses"
	const remedy = "Keep the engine's setting ip as it is."
	detail := "they move from " + cmp.Or(b.ip, all) + " to " + cmp.Or(next.ip, all)
	if next.ip != "" {
		effects = append(effects, portsLeaveAddress.On(ports, detail, remedy))
	}
	if address, _ := netip.ParseAddr(next.ip); b.ip != "" && !address.IsLoopback() {
		effects = append(effects, portsGetAddress.On(ports, detail, remedy))
	}
	return effects
}

// binding is where a container asks to publish a port.
type binding struct{ HostIP, HostPort string }

// picked reports whether Docker chooses the port of the host at each start.
func (b binding) picked() bool { return b.HostPort == "" || b.HostPort == "0" }

// publishes reports whether the container has a binding of a kind.
func (x inspected) publishes(matches func(binding) bool) bool {
	for _, bindings := range x.Ports {
		if slices.ContainsFunc(bindings, matches) {
			return true
		}
	}
	return x.PublishAll && matches(binding{})
}
