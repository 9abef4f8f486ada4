package linux

import (
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A service keeps crashing if its service manager has restarted it more than once, and the last time was recently.
const recently = 5 * time.Minute

// Crashes says that the service keeps crashing, "" if it doesn't. It needs the answers to StatusQueries.
func (s Service) Crashes(f plan.Facts) string {
	have, _ := steps.Service{Name: s.Name}.In(f)
	clock, timed := steps.Clock{}.In(f)
	young := timed && have.Running() && clock.Now.Sub(have.StartedAt) < recently
	if s.Exits || have.Restarts < 2 || !young && have.Sub != "auto-restart" && have.Active != "deactivating" {
		return ""
	}
	return fmt.Sprintf("the service %s keeps crashing: the service manager has restarted it %d times", s.Name,
		have.Restarts)
}

// moment is longer than a daemon runs that can't start.
const moment = 5 * time.Second

// Down reports whether the service doesn't run, or only between two crashes.
func (s Service) Down(f plan.Facts) bool {
	have, _ := steps.Service{Name: s.Name}.In(f)
	clock, _ := steps.Clock{}.In(f)
	return !have.Running() || s.Crashes(f) != "" && clock.Now.Sub(have.StartedAt) < moment
}

func (s Service) StatusQueries() []plan.Query {
	return []plan.Query{steps.Service{Name: s.Name}, steps.Clock{}}
}

// Status reports a service that is to run.
func (s Service) Status(in plan.Input) []plan.Report {
	if !is(s.Running) {
		return nil
	}
	r := plan.Report{Kind: "service", Name: s.Name}
	Daemon{Unit: s.Name}.Diagnose(&r, in, s.Crashes(in.Facts))
	return []plan.Report{r}
}
