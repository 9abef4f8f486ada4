package diagnosis

import (
	"errors"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
)

// way lists the steps of connecting to a host, in order, with the message for each failure.
var way = []struct{ step, failed string }{
	{"name", "its name can't be resolved"},
	{"port", "no SSH server answers"},
	{"host key", "its host key isn't accepted"},
	{"login", "the login fails"},
	{"sudo", "sudo fails"},
}

// lost reports the hosts that can't be read, with the step that failed and a remedy.
func lost(errs map[string]error) []plan.Report {
	var out []plan.Report
	for _, name := range slices.Sorted(maps.Keys(errs)) {
		f := plan.Finding{Problem: diag.Capitalize(fleet.ReasonOf(errs[name]))}
		var on *plan.UnreachableError
		if errors.As(errs[name], &on) && on.API {
			out = append(out, plan.Report{Kind: "cluster", Name: name, Findings: []plan.Finding{{Problem: on.Reason}}})
			continue
		} else if on != nil && on.Step != "" {
			f = plan.Finding{Problem: failure(on.Step), Remedy: on.Reason}
			if on.Step == "port" {
				f.Remedy += "\nIf it is gone for good, declare another host in its place: " +
					"clusterform apply -forget=" + name
			}
		}
		out = append(out, plan.Report{Kind: "host", Name: name, Host: name, Findings: []plan.Finding{f}})
	}
	return out
}

func failure(step string) string {
	for _, w := range way {
		if w.step == step {
			return w.failed
		}
	}
	return "the connection through the " + step + " fails"
}
