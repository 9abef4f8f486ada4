package workload

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
)

// Runtimes is a set of ways to run tasks. Offers don't tell them, so frameworks also launch on agents that lack theirs.
type Runtimes uint8

const (
	Commands Runtimes = 1 << iota // the containerizer mesos
	Images                        // the same, with an image provider
	Docker                        // the containerizer docker
)

var runtimeSettings = map[Runtimes]string{Commands: `"mesos" in containerizers`, Docker: `"docker" in containerizers`,
	Images: `image_providers for the containerizer mesos`}

// Setting names what an agents block needs for one runtime.
func (r Runtimes) Setting() string { return runtimeSettings[r] }

// RuntimesOf returns those of an agent with these flags.
func RuntimesOf(flags map[string]string) (r Runtimes) {
	containerizers := cmp.Or(flags["containerizers"], "mesos")
	if strings.Contains(containerizers, "docker") {
		r |= Docker
	}
	if strings.Contains(containerizers, "mesos") {
		r |= Commands
	}
	if r&Commands != 0 && flags["image_providers"] != "" {
		r |= Images
	}
	return r
}

// able returns those of the changed agents that have the runtime of an app, if the changes take it from any, and a
// sentence that says so. Agents that aren't declared may have it.
func (c *Cluster) able(a App, after []Agent, changes []Change) (_ []Agent, why string) {
	at := slices.IndexFunc(changes, func(x Change) bool { return x.Loses&a.Runtime != 0 })
	if at < 0 {
		return after, ""
	}
	why = " It needs " + runtimeSettings[a.Runtime] + ", which the agent on " + changes[at].Host + " would lose."
	return providers.Filter(after, func(g Agent) bool {
		_, address, _ := strings.Cut(g.PID, "@")
		return (g.lacks|c.Lacks[address])&a.Runtime == 0
	}), why
}
