package apps

import "github.com/clusterform/clusterform/providers/app"

// without is app.Kind.Without.
var without = []app.Excuse{
	app.Without[app.Based]("a task needs no image"),
	app.Without[app.Configured]("no setting of its block changes a translation"),
	app.Without[app.Forwarder]("tasks use the resolver of their agent"),
	app.Without[app.NameUser]("tasks use the resolver of their agent"),
	app.Without[app.Composite]("an app is one object"),
	app.Without[app.Placer]("the checks of new hosts are for moves away from Mesos"),
	app.Without[app.PortHolder]("tasks listen on their ports themselves"),
	app.Without[app.SelfRouted]("it serves no routes"),
	app.Without[app.CheckLogger]("the output of health checks isn't read"),
	app.Without[app.Keeper]("no data is copied to it"),
	app.Without[app.Preparer]("no data is copied to it"),
}
