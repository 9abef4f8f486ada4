package services

import "github.com/clusterform/clusterform/providers/app"

// without is app.Kind.Without.
var without = []app.Excuse{
	app.Without[app.Lister]("a plan reads its apps from the proxy's follower"),
	app.Without[app.Forwarder]("each service names its own resolvers"),
	app.Without[app.Catalog]("only Mesos is searched for a forgotten app or job"),
	app.Without[app.Auditor]("its own effects name the settings that a takeover drops"),
	app.Without[app.SelfRouted]("it serves no routes"),
	app.Without[app.Runner]("clusterform's scheduler is one for Mesos"),
	app.Without[app.Replacer]("its scheduler spreads the tasks of a restart"),
	app.Without[app.Source]("data is only copied from Marathon"),
}
