package settings

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/steps"
)

// program returns the name of the program that a process runs, and its arguments.
func program(p steps.ProcessFact) (name string, args []string) {
	if p.PID == 0 || len(p.Args) == 0 {
		return "", nil
	}
	args = p.Args
	// Docker's client names the program, the image and then the flags (container.go).
	if i := slices.Index(args, "--entrypoint"); i > 0 && i+2 < len(args) && path.Base(args[0]) == "docker" {
		args = append([]string{args[i+1]}, args[i+3:]...)
	}
	return strings.TrimPrefix(path.Base(args[0]), "lt-"), args[1:]
}

// IsMaster reports whether a process is a master.
func IsMaster(p steps.ProcessFact) bool {
	name, _ := program(p)
	return name == "mesos-master"
}

// FlagOf is the name of the flag that a variable MESOS_… sets.
func FlagOf(variable string) string { return strings.ToLower(strings.TrimPrefix(variable, "MESOS_")) }

// Running reads the flags of a daemon from its variables and its command line, which overrides them.
// The result is false if the main process is something else, such as a wrapper that keeps running.
func Running(p steps.ProcessFact) (map[string]string, bool) {
	name, args := program(p)
	if name != "mesos-master" && name != "mesos-slave" && name != "mesos-agent" {
		return nil, false
	}
	out := Arguments(args)
	for variable, value := range p.Mesos {
		if _, given := out[FlagOf(variable)]; !given {
			out[FlagOf(variable)] = value
		}
	}
	return out, true
}

// Arguments reads the flags of a command line as the daemons do (stout flags/flags.hpp).
func Arguments(args []string) map[string]string {
	out := map[string]string{}
	for _, a := range args {
		body, ok := strings.CutPrefix(strings.TrimLeft(a, " \t\n"), "--")
		if !ok {
			continue
		}
		if body == "" {
			break
		}
		name, value, set := strings.Cut(body, "=")
		name = strings.ToLower(name)
		if !set {
			value = "true"
			if bare, off := strings.CutPrefix(name, "no-"); off {
				name, value = bare, "false"
			}
		}
		out[name] = value
	}
	return out
}
