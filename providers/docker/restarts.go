package docker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Undeclared returns the engine at a socket that no docker block declares.
func Undeclared(socket string) *Engine {
	return &Engine{Socket: socket, External: true, service: defaultService, pkg: debianPackage}
}

// EngineOf returns the engine whose service a resource is; nil for other resources.
func EngineOf(r *plan.Resource) *Engine {
	role, _ := daemon.RoleOf[restart](r.Spec)
	return role.Engine
}

// Listens reports whether a socket is that of the engine. /var/run is a link to /run.
func (e *Engine) Listens(socket string) bool {
	return strings.TrimPrefix(e.Socket, "/var") == strings.TrimPrefix(socket, "/var")
}

// Unit asks for the service of the engine.
func (e *Engine) Unit() steps.Service { return steps.Service{Name: e.service} }

func (e *Engine) isUnit(name string) bool {
	return name == e.service || name == e.service+".service" || name == e.service+".socket"
}

func (e *Engine) isPackage(name string) bool {
	return slices.Contains([]string{e.pkg, debianPackage, "docker", "docker-ce", "docker-engine", "moby-engine"}, name)
}

// MayStop reports whether any change of a spec can stop or restart the engine.
func (e *Engine) MayStop(spec plan.Spec) bool {
	switch s := spec.(type) {
	case daemon.Service:
		return e.isUnit(s.Name)
	case linux.Service:
		return e.isUnit(s.Name)
	case linux.Package:
		return e.isPackage(s.Name)
	case linux.Command:
		return linux.ScriptStops(s.Script, e.service)
	}
	return false
}

// Stops reports whether the operations of such a spec stop or restart the running engine. Only apt can keep a package
// from restarting its service.
func (e *Engine) Stops(ops []plan.Operation, f plan.Facts) bool {
	unit, _ := e.Unit().In(f)
	sys, _ := steps.System{}.In(f)
	return unit.Running() && slices.ContainsFunc(ops, func(op plan.Operation) bool {
		switch op := op.(type) {
		case steps.ServiceDo:
			return op.Verb == steps.Stop || op.Verb == steps.RestartIt
		case steps.Install:
			return !op.NoStart || sys.Packages != "apt"
		case steps.Uninstall:
			return true
		case steps.Command:
			return linux.ScriptStops(op.Script, e.service)
		}
		return false
	})
}

// mesosContainer matches the names that Mesos gives to containers. Before 1.4, they also have the id of the agent.
var mesosContainer = lazy.Compile(`^mesos-(.*[.])?[0-9a-f-]{36}$`)

// listStrays prints the running containers of Mesos that no process has as an argument. Mesos' executor follows its
// container through docker run, and gives the task up when that ends (src/docker/executor.cpp). Executors that run in
// a container themselves need no such process.
const listStrays = `names=$(%s 2>/dev/null | grep -E '%s') || exit 0
followed=$(cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | grep -a '^mesos-' || :)
for name in $names; do
  case $followed in *"$name"*) continue ;; esac
  case $(%s inspect -f '{{.State.Running}} {{.Config.Env}}' "$name" 2>/dev/null) in
  *MESOS_EXECUTOR_ID=*) ;;
  true*) echo "$name" ;;
  esac
done`

// Strays lists the containers of Mesos that run without a task.
func (e *Engine) Strays() steps.Output {
	return steps.Output{Script: fmt.Sprintf(listStrays, e.check().Command, mesosContainer, e.client()),
		Timeout: answersWithin / 3}
}

// Network asks what the engine has lost of the network that it sets up when it starts. The status is a key of
// networkLosses.
func (e *Engine) Network() steps.Output {
	if e.External || e.keys["iptables"] == false || e.keys["firewall-backend"] != nil || e.args != nil {
		return steps.Output{Script: "true"}
	}
	forwards := `[ "$(cat /proc/sys/net/ipv4/ip_forward)" != 0 ] || exit 3`
	if e.keys["ip-forward"] == false {
		forwards = ":"
	}
	return steps.Output{Script: `[ -e /sys/class/net/docker0 ] && iptables -w -t nat -S >/dev/null 2>&1 || exit 0
pidof dockerd >/dev/null || exit 0
{ iptables -w -t nat -S; iptables-legacy -w -t nat -S; } 2>/dev/null | grep -q '^-N DOCKER$' || exit 1
` + forwards + `
[ $(($(cat /sys/class/net/docker0/flags) & 1)) = 1 ] || exit 4`}
}

const restartIt = "Restart it: clusterform reboot -daemon=docker -limit=" + linux.OwnHost

// LostRules is the remedy for an engine without its chains.
const LostRules = "Docker has lost its firewall rules, for example to nft flush ruleset. " + restartIt

var networkLosses = map[int]plan.Finding{
	1: {Problem: "its containers can't reach other hosts, and new ones get no ports", Remedy: LostRules},
	3: {Problem: "its containers are cut off from other hosts, because net.ipv4.ip_forward is 0",
		Remedy: "Docker sets it when it starts. " + restartIt},
	4: {Problem: "its containers are cut off, because the bridge docker0 is down",
		Remedy: "Docker brings it up when it starts. " + restartIt},
}

// NetworkLoss has the finding for an answer to Network. e may be nil.
func (e *Engine) NetworkLoss(f plan.Facts) []plan.Finding {
	if e == nil {
		return nil
	}
	answer, _ := e.Network().In(f)
	loss, found := networkLosses[answer.Status]
	if !found || answer.Late {
		return nil
	}
	loss.Symptom = plan.Unreachable
	return []plan.Finding{loss}
}

// StopStrays stops these containers.
func (e *Engine) StopStrays() steps.Command {
	return steps.Command{Label: "stop Mesos' containers that have no task", Long: true, Incidental: true,
		Script: fmt.Sprintf("strays() (\n%s\n)\nleft=$(strays)\n", e.Strays().Script) +
			`[ -z "$left" ] || ` + e.client() + ` stop $left || [ -z "$(strays)" ]`}
}
