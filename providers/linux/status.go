package linux

import (
	"fmt"
	"time"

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

// A service keeps crashing if its service manager has restarted it more than once, and the last time was recently.
const recently = 5 * time.Minute

// Crashes says that the service keeps crashing, "" if it doesn't. It needs the answers to StatusQueries.
func (s Service) Crashes(f plan.Facts) string {
	have, _ := steps.Service{Name: s.Name}.In(f)
	clock, timed := steps.Clock{}.In(f)
	young := timed && have.Running() && clock.Now.Sub(have.StartedAt) < recently
	if s.Exits || have.Restarts < 2 || !young && have.Sub != "auto-restart" {
		return ""
	}
	return fmt.Sprintf("the service %s keeps crashing: the service manager has restarted it %d times", s.Name,
		have.Restarts)
}

func (s Service) StatusQueries() []plan.Query {
	return []plan.Query{steps.Service{Name: s.Name}, steps.Clock{}}
}

// Status reports a service that is to run.
func (s Service) Status(in plan.Input) []plan.Report {
	if !is(s.Running) {
		return nil
	}
	return []plan.Report{{Kind: "service", Name: s.Name, Findings: Unwell(in.Facts, s.Name, s.Crashes(in.Facts))}}
}
