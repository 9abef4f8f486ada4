package maintenance

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

//go:embed volatile.sh
var volatileScript string

var (
	askVolatile = steps.Output{Script: volatileScript}
	// systemMount matches the mounts of the kernel, and those that containers get again when they start.
	systemMount = lazy.Compile(`^/($|(dev|proc|run|sys|tmp)(/|$))|/(containerd|docker|kubelet|mesos)/`)
	// systemUnit matches the services that systemd starts on demand.
	systemUnit = lazy.Compile(`^(systemd-|(user|getty|sshd?)@)`)
)

var unitNotEnabled = plan.Rule{Kind: plan.Stops,
	When: "A host reboots while a unit runs that is neither declared nor enabled."}

var mountNotSaved = plan.Rule{Kind: plan.Drops,
	When: "A host reboots with a mount that isn't in `/etc/fstab`."}

var firewallRuleNotSaved = plan.Rule{Kind: plan.Drops,
	When: "A host reboots with a firewall rule that isn't among the saved ones."}

// volatile finds what somebody has set up on a host only until its next boot. A script that the plan doesn't know may
// set it up again, so this needs no consent.
type volatile struct{ declared []service }

// Effects implements plan.Guard.
func (v volatile) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Ask(lane, askVolatile)
	answer, _ := askVolatile.In(f)
	for line := range strings.SplitSeq(answer.String(), "\n") {
		kind, name, _ := strings.Cut(line, " ")
		isDeclared := func(s service) bool { return s.Name == name || s.Name+".service" == name }
		switch {
		case kind == "unit" && !systemUnit.MatchString(name) && !slices.ContainsFunc(v.declared, isDeclared):
			effects = append(effects, unitNotEnabled.On("the unit "+name,
				"it isn't enabled, so it doesn't start after a reboot", ""))
		case kind == "mount" && !systemMount.MatchString(name):
			effects = append(effects, mountNotSaved.On("the mount "+name,
				"it isn't in /etc/fstab, so its users may find an empty directory after a reboot", ""))
		case kind == "rule":
			effects = append(effects, firewallRuleNotSaved.On("the firewall rule "+name,
				"it isn't among the saved rules, so it ends with a reboot unless a service adds it again", ""))
		}
	}
	return effects
}
