package app

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Sandbox is the working directory that Mesos gives a task in a Docker container.
const Sandbox = "/mnt/mesos/sandbox"

// SandboxVariable has that path.
const SandboxVariable = "MESOS_SANDBOX"

// TaskFacts are the values of Variables that only a platform knows.
type TaskFacts struct {
	Name string // of the app, as declared
	// Host and ID are the host's name and the task's id, in the platform's syntax for references.
	Host, ID string
	// Escape protects all other values from that syntax.
	Escape func(string) string
	// Ports has the number that the task is told for each declared port.
	Ports []int
}

var notInName = lazy.Compile(`[^A-Z0-9_]`)

// DescribesItself reports whether a variable is one of those that tell a task about its own app.
func DescribesItself(variable string) bool { return strings.HasPrefix(variable, "MARATHON_APP_") }

// VariableName returns a text as it appears in the name of a variable.
func VariableName(text string) string { return notInName.ReplaceAllString(strings.ToUpper(text), "_") }

// labelVariable begins the variable of each label.
const labelVariable = "MARATHON_APP_LABEL_"

// FirstPort is the first number for ports that declare none.
const FirstPort = 10000

// PortNumbers gives each port a constant number in a task that has its own network. Those that declare none
// count up from FirstPort.
func PortNumbers(ports []Port) []int {
	out, next := make([]int, len(ports)), FirstPort
	for i, p := range ports {
		out[i] = p.Container.Or(p.Host.V)
	}
	for i := range out {
		for ; out[i] == 0; next++ {
			if !slices.Contains(out, next) {
				out[i] = next
			}
		}
	}
	return out
}

// Variables returns the environment that Marathon and Mesos give each task, so that an app finds it on
// other platforms too. MARATHON_APP_VERSION is missing: it would replace all tasks with every change.
// Source: Marathon's TaskBuilder.scala and EnvironmentHelper.scala.
func (s *Spec) Variables(t TaskFacts) map[string]string {
	name := VariableName
	env := map[string]string{
		"MARATHON_APP_ID":           "/" + strings.Trim(t.Name, "/"),
		"MARATHON_APP_DOCKER_IMAGE": s.Image.V.Ref,
		SandboxVariable:             Sandbox,
	}
	resources := map[string]float64{"CPUS": s.CPUs.V, "MEM": float64(s.Memory.V >> 20), "DISK": float64(s.Disk.V >> 20)}
	for resource, n := range resources {
		text := strconv.FormatFloat(n, 'f', -1, 64)
		if !strings.Contains(text, ".") {
			text += ".0"
		}
		if n > 0 {
			env["MARATHON_APP_RESOURCE_"+resource] = text
		}
	}
	var labels, ports []string
	for _, label := range slices.Sorted(maps.Keys(s.Labels.V)) {
		labels, env[labelVariable+name(label)] = append(labels, name(label)), s.Labels.V[label]
	}
	env["MARATHON_APP_LABELS"] = strings.Join(labels, " ")
	for i, p := range s.Ports {
		number := strconv.Itoa(t.Ports[i])
		ports = append(ports, number)
		env["PORT"], env["PORTS"] = ports[0], strings.Join(ports, ",")
		env["PORT"+strconv.Itoa(i)], env["PORT_"+name(p.Name)] = number, number
		if declared := p.Container.Or(p.Host.V); declared != 0 {
			env["PORT_"+strconv.Itoa(declared)] = number
		}
	}
	for variable, value := range env {
		env[variable] = t.Escape(value)
	}
	env["HOST"], env["MESOS_TASK_ID"] = t.Host, t.ID
	return env
}
