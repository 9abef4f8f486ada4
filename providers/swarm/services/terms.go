package services

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
)

// terms name the attributes behind those fields that shown doesn't write as the block does.
var terms = []app.Term{
	app.Means(`command`, "command", app.CommandLine()),
	app.Means(`ports`, "port", nil),
	app.Means(`volumes`, "volume", declaredMounts),
	app.Means(`health`, "health", healthCheck),
	app.Means(`swarm\.secret`, "swarm.secret", nil).InClear(), // it has only names, paths and modes
}

// declaredMounts leaves out the mounts of the probe and of the sandbox.
func declaredMounts(list string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(list, ", "), func(mount string) bool {
		mount, _, _ = strings.Cut(mount, " {") // its details
		return mount == app.Sandbox || strings.HasSuffix(mount, ":"+probeInside)
	}), ", ")
}

// healthCheck writes the arguments of the probe, or the command line of a check.
func healthCheck(test string) string {
	var words []string
	if json.Unmarshal([]byte(test), &words) == nil && len(words) > 3 && words[1] == probeInside {
		return "port " + strings.Join(words[3:], " ")
	}
	return app.CommandLine("CMD-SHELL")(test)
}
