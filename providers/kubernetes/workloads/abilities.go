package workloads

import "github.com/clusterform/clusterform/providers/app"

// appsWithout is app.Kind.Without for apps.
var appsWithout = []app.Excuse{
	app.Without[app.Lister]("a plan reads its apps from the proxy's follower"),
	app.Without[app.Catalog]("only Mesos is searched for a forgotten app or job"),
	app.Without[app.Auditor]("its own effects name the settings that a takeover drops"),
	app.Without[app.Sited]("the processors of nodes aren't read"),
	app.Without[app.Renamer]("a plan lists all settings as new"),
	app.Without[app.Comparer]("a move away from it names no drift"),
	app.Without[app.Labeller]("proxies get the declared labels with the routes"),
	app.Without[app.CheckLogger]("the output of probes isn't read"),
	app.Without[app.Runner]("clusterform's scheduler is one for Mesos"),
	app.Without[app.Replacer]("its scheduler spreads the tasks of a restart"),
	app.Without[app.Source]("data is only copied from Marathon"),
	app.Without[app.Preparer]("the image isn't tried on the node before a copy"),
}

// jobsWithout is app.Kind.Without for jobs.
var jobsWithout = []app.Excuse{
	app.Without[app.Catalog]("only Mesos is searched for a forgotten app or job"),
	app.Without[app.Auditor]("its own effects name the settings that a takeover drops"),
	app.Without[app.Sited]("the processors of nodes aren't read"),
	app.Without[app.Renamer]("a plan lists all settings as new"),
	app.Without[app.JobComparer]("a move away from it names no drift"),
}
