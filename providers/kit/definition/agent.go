package definition

import (
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
)

// ofAgent matches the use of a variable that tasks only get from Mesos. Sources: slave/slave.cpp, docker/docker.cpp,
// launcher/default_executor.cpp and the isolator network/cni of Mesos.
var ofAgent = lazy.Compile(`\$\{?(LIBPROCESS_IP|` +
	`MESOS_(?:CONTAINER_(?:IP|NAME)|DIRECTORY|AGENT_ENDPOINT|(?:SLAVE|FRAMEWORK|EXECUTOR)_ID))\b`)

// dcosPrograms is where DC/OS installs itself on each agent, with its own Python and Java.
var dcosPrograms = lazy.Compile("/opt/mesosphere/")

// agent names the variables and programs of the agent that a task is seen to use.
func (d *Describer) agent(r Runtime) {
	texts := d.Texts()
	if r == Bare && dcosPrograms.MatchString(texts) {
		d.Suspect(d.FieldWith(dcosPrograms), "It uses files of DC/OS, which stay on the agent.",
			app.Advise("Use the programs of the base image instead of those of DC/OS, "+
				"or set image to one that has them."))
	}
	known := d.Strings("env")
	for _, m := range ofAgent.FindAllStringSubmatch(texts, -1) {
		name := m[1]
		if _, set := known[name]; !set && !strings.Contains(texts, name+"=") {
			known[name] = ""
			d.Suspect(d.FieldWith(lazy.Compile(name)), "It uses "+name+", which only Mesos sets.",
				app.Advise("Set %s in env, or in the command.", name))
		}
	}
}
