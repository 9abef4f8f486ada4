package agent

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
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
	c.Finders = append(c.Finders, strandedVolumes{workDir: workDir, why: "its agent stops"})
	return c
}

// Edit keeps the wrapper around the edited service.
func (d Disabled) Edit(edit func(*linux.Service)) plan.Spec {
	edit(&d.Service)
	return d
}
