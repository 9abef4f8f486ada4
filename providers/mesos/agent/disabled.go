package agent

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Disabled is the agent's service on a host that is only a master. If the host was also an agent until
// now, the service stops without a drain, so its tasks and volumes need consent.
type Disabled struct{ linux.Service }

func (d Disabled) Diff(in plan.Input) plan.Change {
	c := d.Service.Diff(in)
	if in.Owned == nil || in.Owned.Data[process.OfWorkDir] == "" || !c.IsChange() {
		return c
	}
	workDir := in.Owned.Data[process.OfWorkDir]
	c.Notes = append(c.Notes, "the host stays a master, so its agent isn't drained; move its tasks first")
	c.Ends = append(c.Ends, linux.Abandons("the agent", workDir))
	c.Guards = append(c.Guards, strandedVolumes{workDir: workDir, why: "its agent stops"})
	return c
}

// Edit keeps the wrapper around the edited service.
func (d Disabled) Edit(edit func(*linux.Service)) plan.Spec {
	edit(&d.Service)
	return d
}

// former is the same service in the other family of packages.
func (d Disabled) former() steps.Service { return steps.Service{Name: process.OtherName(d.Name)} }

func (d Disabled) Queries() []plan.Query { return append(d.Service.Queries(), d.former()) }

// Note implements plan.Reverter. It records the name that the service has in the package that is replaced.
func (d Disabled) Note(in plan.Input) map[string]string {
	own, _ := steps.Service{Name: d.Name}.In(in.Facts)
	if was, _ := d.former().In(in.Facts); own.Loaded || !was.Loaded || was.Linked() || was.Running() {
		return nil
	}
	return map[string]string{daemon.NotedService: d.former().Name}
}

// Return implements plan.Reverter. The package that returns enables its service, under that name.
func (d Disabled) Return(past plan.Snapshot) plan.Spec {
	if name := past.Noted[daemon.NotedService]; name != "" {
		d.Name = name
		return d.Service
	}
	return d.Service.Return(past)
}
