package metronome

import (
	"regexp"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// runVariables are set for each run: Metronome starts it with Marathon's code.
var runVariables = regexp.MustCompile(`^(METRONOME_|MARATHON_|MESOS_|LIBPROCESS_|HOST$)`)

// Starts implements app.Starter.
func (j Job) Starts(string) app.Start {
	run := definition.Member(j.def, "run")
	return definition.Start(run, definition.Member(run, "docker"), runVariables)
}

// Site implements app.Sited.
func (j Job) Site() app.Site { return j.tenant.Site(definition.Member(j.def, "run", "ucr") != nil) }
