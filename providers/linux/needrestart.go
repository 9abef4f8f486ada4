package linux

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// After an automatic update, needrestart restarts the services that use a replaced library; Ubuntu does so by default
// from 24.04 on. Hosts update at about the same time, and nothing looks at their quorum. So the daemons of a group are
// exempt, and status says when their restart is due.

// AskExemptions is the query of Exempt.
var AskExemptions = steps.Listing{Path: "/etc/needrestart/conf.d"}

const exemptionPrefix = "clusterform-"

func exemptionOf(service string) string { return exemptionPrefix + service + ".conf" }

func isExempt(service string, f plan.Facts) bool {
	dir, _ := AskExemptions.In(f)
	return slices.ContainsFunc(dir.Entries, func(e steps.Entry) bool { return e.Name == exemptionOf(service) })
}

// Exempt adds the exemption from needrestart to the change of a service, on a host that has this program. An adopted
// service gets it with its first change.
func (s Service) Exempt(c *plan.Change, in plan.Input) {
	dir, _ := AskExemptions.In(in.Facts)
	if !dir.Exists || isExempt(s.Name, in.Facts) || c.Refusal != nil || c.Action == plan.Unknown {
		return
	}
	if !c.IsChange() {
		// Without Lanes, a change is being verified, whose run may have installed needrestart.
		if !in.Made() || in.Owned.Adopted || in.Lanes == nil {
			return
		}
		c.Action, c.Why = plan.Update, append(c.Why, "needrestart could restart it outside a rollout")
		c.Deltas = append(c.Deltas,
			plan.Delta{Field: "needrestart", Before: "restarts it", After: "exempt", Inherited: true})
	}
	text := fmt.Appendf(nil, "# Made by clusterform.\n$nrconf{override_rc}{'^' . quotemeta('%s') . '(\\.service)?$'} "+
		"= 0;\n",
		s.Name)
	write := steps.WriteFile{Path: AskExemptions.Path + "/" + exemptionOf(s.Name), Content: text, Mode: 0o644}
	c.Ops = slices.Insert(c.Ops, 0, plan.Operation(write))
}

// endExemption returns the operations that leave a service to needrestart again.
func endExemption(service string, f plan.Facts) []plan.Operation {
	if !isExempt(service, f) {
		return nil
	}
	return []plan.Operation{steps.Remove{Path: AskExemptions.Path + "/" + exemptionOf(service)}}
}

// dueRestarts prints the exempt services whose main process has a library that was replaced.
var dueRestarts = steps.Output{Script: `for f in ` + AskExemptions.Path + `/` + exemptionPrefix + `*.conf; do
  [ -e "$f" ] || continue
  s=${f##*/` + exemptionPrefix + `}; s=${s%.conf}
  p=$(systemctl show -p MainPID "$s" 2>/dev/null)
  if grep -Eqs ' /(usr|lib|opt)[^ ]*\.so[.0-9]* \(deleted\)$' "/proc/${p#*=}/maps"; then echo "$s"; fi
done`}

func dueFindings(f plan.Facts) (out []plan.Finding) {
	for service := range lines(dueRestarts, f) {
		out = append(out, plan.Finding{Symptom: plan.Advisory,
			Problem: "a restart of " + service + " is due: an update has replaced its libraries",
			Remedy:  "Restart it, one host at a time: clusterform reboot -daemon=" + service})
	}
	return out
}
