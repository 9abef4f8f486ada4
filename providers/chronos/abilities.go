package chronos

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// without is app.Kind.Without.
var without = []app.Excuse{
	app.Without[app.Based]("a task needs no image"),
	app.Without[app.Configured]("no setting of its block changes a translation"),
	app.Without[app.Composite]("a job is one object"),
	app.Without[app.Auditor]("clusterform writes no job there"),
	app.Without[app.Placer]("clusterform writes no job there"),
	app.Without[app.Starter]("clusterform writes no job there"),
	app.Without[app.JobComparer]("a plan refuses a job that differs from its block"),
	app.Without[app.Sited]("clusterform writes no job there"),
	app.Without[app.Renamer]("clusterform writes no job there"),
	app.Without[plan.Heir]("clusterform writes no job there"),
}
