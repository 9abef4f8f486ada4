package linux

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Unwell returns the finding about a daemon that doesn't work. why says what was observed. If
// its service doesn't run at all, the finding says that instead, with its own remedy.
func Unwell(f plan.Facts, unit, why string) []plan.Finding {
	s, asked := steps.Service{Name: unit}.In(f)
	logs := "sudo journalctl -u " + unit + " -n 50"
	switch {
	case asked && s.Error == "" && !s.Loaded:
		return []plan.Finding{{Problem: "the service " + unit + " isn't installed", Remedy: "Install it: clusterform apply"}}
	case asked && s.Sub == "auto-restart", asked && s.Active == "activating" && s.Restarts > 0:
		return []plan.Finding{{Problem: "the service " + unit + " ends soon after each start", Remedy: "Its log says why: " + logs}}
	case asked && s.Error == "" && !s.Running():
		return []plan.Finding{{Problem: fmt.Sprintf("the service %s isn't running (%s)", unit, s.Active), Remedy: "Start it: clusterform apply. Why it ended: " + logs}}
	case why != "":
		return []plan.Finding{{Problem: why, Remedy: "Its log tells more: " + logs}}
	}
	return nil
}

func (s Service) StatusQueries() []plan.Query { return []plan.Query{steps.Service{Name: s.Name}} }

// Status reports a service that is to run.
func (s Service) Status(in plan.Input) []plan.Report {
	if !is(s.Running) {
		return nil
	}
	return []plan.Report{{Kind: "service", Name: s.Name, Findings: Unwell(in.Facts, s.Name, "")}}
}
