package backup

import (
	"io"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// A backup lists no workloads if an early release made it, or if the scheduler was down. Their labels for proxies then
// come from the copied data.

// storedRoutes are the workloads in a copy, with only their names and routes.
type storedRoutes struct {
	workloads []census.Workload
	err       error
}

func (c *Copy) readRoutes(d *plan.Desired) {
	c.labelled = map[string]storedRoutes{}
	for _, s := range schedulersIn(d, c.Name) {
		if _, recorded := c.Workloads[s.Name]; !recorded && s.Stored != nil {
			list, err := s.Stored(io.NewSectionReader(c.Upload.Content, c.Upload.At, c.Upload.Size), s.Path)
			c.labelled[s.Name] = storedRoutes{list, err}
		}
	}
}

var labelsAreUnknown = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "The backup doesn't list Marathon's apps, and its copy has them in a format that clusterform can't read, " +
		"such as that of Marathon 1.3."}

func (stored storedRoutes) effects(s scheduler, v view) (effects []plan.Effect) {
	if stored.err != nil {
		return []plan.Effect{labelsAreUnknown.On("the routes of the apps of "+s.Name,
			"possibly, because the labels in the backup can't be read: "+stored.err.Error(), labelsRemedy)}
	}
	for _, then := range stored.workloads {
		effects = append(effects, widened(then, v.workloads[then.Name], v)...)
	}
	return effects
}
