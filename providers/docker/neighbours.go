package docker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// A restart of the engine also changes things around it: units of systemd, the firewall, and who has a port.

// removesVolumes matches the command lines of Docker and Compose that delete named volumes.
var removesVolumes = lazy.Compile(`\bdown\b[^;&|\n]* (-v|--volumes)\b|\bvolume (rm|remove|prune)\b`)

func commandsOf(unit string) steps.Output {
	return steps.Output{Script: "systemctl show -p ExecStartPre -p ExecStop -p ExecStopPost -- " + steps.Quote(unit)}
}

var (
	dependentUnitRestarts = plan.Rule{Kind: plan.Restarts,
		When: "An engine restarts, and somebody else's unit depends on it."}
	unitRemovesVolumes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When:      "An engine restarts, and a unit that depends on it has a command such as `compose down -v`.",
		Unchecked: "the scripts that units run"}
)

// dependentUnits names the services of others that systemd restarts with the engine.
func (r restart) dependentUnits(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Ask(lane, daemon.Dependents(r.service))
	for _, unit := range slices.Sorted(strings.FieldsSeq(output(daemon.Dependents(r.service), f))) {
		name, isService := strings.CutSuffix(unit, ".service")
		if !isService || r.clients[r.host][name] != nil || strings.HasPrefix(name, "clusterform-") {
			continue
		}
		effects = append(effects, dependentUnitRestarts.On("the unit "+unit,
			"it depends on Docker; its stop and start commands may delete containers and their data", ""))
		if f, _ := q.Ask(lane, commandsOf(unit)); removesVolumes.MatchString(output(commandsOf(unit), f)) {
			effects = append(effects, unitRemovesVolumes.On("the volumes of the unit "+unit,
				"one of its commands removes volumes", "Change that command first, and run systemctl daemon-reload."))
		}
	}
	return effects
}

var (
	firewallRules = steps.Output{Script: `for chain in FORWARD DOCKER DOCKER-USER; do iptables -w -S $chain; done`}
	denyingRule   = lazy.Compile(` -j (DROP|REJECT)\b`)
	// Docker's own denying rules name one bridge twice, and nothing else.
	bridgeRule = lazy.Compile(`^-A \S+ (?:! )?-i (\S+) (?:! )?-o (\S+) -j DROP$`)
)

var firewallRuleLapses = plan.Rule{Kind: plan.Drops, Needs: plan.AllowAccess,
	When: "An engine restarts while iptables has your own `DROP` or `REJECT` in `DOCKER` or before Docker's rules " +
		"in `FORWARD`, or a container's picked address in `DOCKER-USER`.",
	Unchecked: "other chains, IPv6 and nftables"}

// lapsingRules names the rules of the firewall that may stop working. A starting engine empties the chain DOCKER, puts
// its rules at the top of FORWARD, and gives the ended containers their addresses again.
func lapsingRules(rules []string, ended []inspected) (effects []plan.Effect) {
	leadsToDocker := func(rule string) bool {
		return strings.HasPrefix(rule, "-A FORWARD ") && strings.Contains(rule, " -j DOCKER")
	}
	for i, rule := range rules {
		own := bridgeRule.FindStringSubmatch(rule)
		denies := denyingRule.MatchString(rule) && (own == nil || own[1] != own[2])
		target := slices.IndexFunc(ended, func(x inspected) bool { return x.hasAddressIn(rule) })
		e := firewallRuleLapses.On("the firewall rule "+rule, "",
			"Put the rule into the chain DOCKER-USER, and match ports instead of addresses of containers.")
		switch {
		case denies && strings.HasPrefix(rule, "-A DOCKER "):
			e.Detail = "Docker empties that chain"
		case denies && slices.ContainsFunc(rules[i:], leadsToDocker):
			e.Detail = "Docker puts its own rules before it"
		case target >= 0 && strings.HasPrefix(rule, "-A DOCKER-USER "):
			e.Detail = "the container " + ended[target].Name + " may get another address"
		default:
			continue
		}
		effects = append(effects, e)
	}
	return effects
}

// attachment is a container's place on a network.
type attachment struct {
	IPAddress  string
	IPAMConfig struct{ IPv4Address string } // of docker run --ip
}

func (a attachment) fixed() bool { return a.IPAMConfig.IPv4Address != "" }

// hasAddressIn reports whether a rule has an address that Docker has picked for the container.
func (x inspected) hasAddressIn(rule string) bool {
	for _, a := range x.Networks {
		if !a.fixed() && strings.Contains(rule, " "+a.IPAddress+"/32 ") {
			return true
		}
	}
	return false
}

var portIsContested = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An engine restarts while a stopped container with the restart policy `always` has the host port of a " +
		"running one."}

// contestedPorts names the ended containers whose host port a container may take that was stopped until now.
func contestedPorts(ended, revived []inspected) (effects []plan.Effect) {
	for _, x := range ended {
		if at := slices.IndexFunc(revived, x.sharesPort); at >= 0 {
			rival := revived[at].Name
			effects = append(effects, portIsContested.On("the container "+x.Name,
				fmt.Sprintf("the stopped container %s starts too, and may take its port", rival),
				"First run docker update --restart=no "+rival+"."))
		}
	}
	return effects
}

func (x inspected) sharesPort(other inspected) bool {
	return x.publishes(func(a binding) bool {
		return !a.picked() && other.publishes(func(b binding) bool {
			separate := daemon.IsOneAddress(a.HostIP) && daemon.IsOneAddress(b.HostIP) && a.HostIP != b.HostIP
			return a.HostPort == b.HostPort && !separate
		})
	})
}
