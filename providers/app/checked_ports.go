package app

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// ReadsHost and ReadsPort match the use of the variables with the address of a task.
var (
	ReadsHost = lazy.Compile(`\$(HOST\b|\{HOST\b)`)
	ReadsPort = lazy.Compile(`\$\{?PORT`)
)

var (
	// portOfCommand matches a variable with a port, or a number that is a word or follows a host.
	portOfCommand = lazy.Compile(`\$\{?(PORT\w*)|(?:[\s:=/]|-p)["']?(\d{2,5})\b`)
	// urlWithoutPort matches the scheme of a URL that has HOST and no port.
	urlWithoutPort = lazy.Compile(`\b(https?)://"?\$\{?HOST\b\}?"?(?:[/\s]|$)`)
)

// PortsAtHost returns the port that each command of a line asks $HOST for, 0 if that is unknown. ports are the task's.
func PortsAtHost(line string, ports []Port) (asked []int) {
	told := PortNumbers(ports)
	for i, p := range ports {
		told[i] = p.Host.Or(told[i])
	}
	task := Spec{Ports: ports}
	variables := task.Variables(TaskFacts{Ports: told, Escape: strings.Clone})
	for _, command := range strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(";&|\n", r) }) {
		for _, at := range ReadsHost.FindAllStringIndex(command, -1) {
			asked = append(asked, portBeside(command, at[1], variables))
		}
	}
	return asked
}

// portBeside returns the first port after a position in a command, or else the last one before it.
func portBeside(command string, position int, variables map[string]string) int {
	if m := urlWithoutPort.FindStringSubmatch(command); m != nil {
		return map[string]int{"http": 80, "https": 443}[m[1]]
	}
	earlier := portOfCommand.FindAllStringSubmatch(command[:position], -1)
	slices.Reverse(earlier)
	all := append(portOfCommand.FindAllStringSubmatch(command[position:], -1), earlier...)
	if len(all) == 0 {
		return 0
	}
	// Any other variable is one that the block sets for a port of the task, such as PORT_10001 for a service port.
	port, _ := strconv.Atoi(cmp.Or(all[0][2], variables[all[0][1]], variables["PORT"])) // 0 without ports
	return port
}

// OnlyInTask reports whether a task with a network of its own listens on a port that its host lacks.
func OnlyInTask(port int, ports []Port) bool {
	isFixed := func(p Port) bool { return p.Host.V == port }
	return slices.Contains(PortNumbers(ports), port) && !slices.ContainsFunc(ports, isFixed)
}
