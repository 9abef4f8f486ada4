package metronome

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// without is app.Kind.Without.
var without = []app.Excuse{
	app.Without[app.Based]("a task needs no image"),
	app.Without[app.Configured]("no setting of its block changes a translation"),
	app.Without[app.Composite]("a job is one object"),
	app.Without[app.Placer]("the checks of new hosts are for moves away from Mesos"),
	app.Without[plan.Heir]("a renamed block keeps its jobs, but not that record"),
}
