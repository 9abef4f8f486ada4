package workload

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan/lazy"
)

// This file places tasks as Marathon does, and Metronome, which contains it.

// Scalars are the resources of which tasks take an amount.
var Scalars = []string{"cpus", "mem", "disk", "gpus"}

// AnyRole stands for a role that may use all resources.
const AnyRole = ""

// Shape is what one task needs of its agent.
type Shape struct {
	Role        string
	Amounts     map[string]float64 // of Scalars
	Constraints [][]string         // each has a field, an operator, and perhaps a value
	Ports       []int
	Runtime     Runtimes // Suitable and Room don't look at it: masters don't list the runtimes of agents
}

// Space is how many tasks fit. Unsuitable says why no agent can run one, and Limit what keeps the agents from running
// more.
type Space struct {
	Tasks             int
	Unsuitable, Limit string
}

// Room returns how many tasks the agents could run if they ran nothing else, but no more than enough. It looks at no
// more agents than it needs to: a large cluster has room for most apps.
func (s Shape) Room(agents []Agent, enough int) (r Space) {
	for size := 8; ; size *= 4 {
		var left []Agent
		if left, r.Unsuitable = s.Suitable(agents[:min(size, len(agents))]); len(left) > 0 {
			r.Tasks, r.Limit = s.capacity(left)
		}
		if r.Tasks >= enough || size >= len(agents) {
			r.Tasks = min(r.Tasks, enough)
			return r
		}
	}
}

// Suitable returns the agents that could run one task, or why none could.
func (s Shape) Suitable(all []Agent) ([]Agent, string) {
	left := slices.Clone(all)
	none := func(fails func(Agent) bool) bool {
		left = slices.DeleteFunc(left, fails)
		return len(left) == 0
	}
	for _, resource := range Scalars {
		need, most, reserved := s.Amounts[resource], 0.0, ""
		for _, g := range left {
			most = max(most, Amount(g, resource, s.Role))
			if Amount(g, resource, AnyRole) >= need {
				reserved = " that its role may use"
			}
		}
		if none(func(g Agent) bool { return Amount(g, resource, s.Role) < need }) {
			return nil, fmt.Sprintf("a task needs %v %s, and the largest suitable agent has %v%s",
				need, UnitOf(resource), most, reserved)
		}
	}
	for _, c := range s.Constraints {
		passes := TestOf(c)
		if none(func(g Agent) bool { return !passes(FieldOf(g, c[0])) }) {
			return nil, "no agent that suits it otherwise fulfils the constraint " + written(c)
		}
	}
	for _, port := range s.Ports {
		if none(func(g Agent) bool { return !offersPort(g, port, s.Role) }) {
			return nil, fmt.Sprintf("none of the suitable ones offers the host port %d. "+
				"Choose one of the ports in resources of the agents (31000-32000 unless set)", port)
		}
	}
	return left, ""
}

// capacity returns how many tasks suitable agents could run if they ran nothing else, and what sets that limit.
func (s Shape) capacity(agents []Agent) (room int, because string) {
	room = math.MaxInt
	limit := func(n int, format string, arg any) {
		if n < room {
			room, because = n, fmt.Sprintf(format, arg)
		}
	}
	for _, port := range s.Ports {
		limit(len(agents), "each task needs the port %d of its agent, so", port)
	}
	for _, c := range s.Constraints {
		values := map[string]bool{}
		for _, g := range agents {
			v, _ := FieldOf(g, c[0])
			values[v] = true
		}
		if c[1] == "UNIQUE" {
			limit(len(values), "with the constraint %s", written(c))
		} else if per, err := strconv.Atoi(c[len(c)-1]); c[1] == "MAX_PER" && err == nil {
			limit(len(values)*per, "with the constraint %s", written(c))
		}
	}
	for _, resource := range Scalars {
		if need, n := s.Amounts[resource], 0; need > 0 {
			for _, g := range agents {
				n += int(Amount(g, resource, s.Role)/need + 1e-9)
			}
			limit(n, "each task needs %s, so", fmt.Sprint(need, " ", UnitOf(resource)))
		}
	}
	return room, because
}

func written(constraint []string) string {
	text, _ := json.Marshal(constraint) // texts always encode
	return string(text)
}

// UnitOf returns what follows an amount of a resource in a sentence.
func UnitOf(resource string) string {
	if resource == "mem" || resource == "disk" {
		return "MB of " + resource
	}
	return "of " + resource
}

// pools returns the resources of an agent that tasks of a role can use.
func pools(g Agent, role string) (common, own map[string]any) {
	if role == AnyRole {
		return g.Resources, nil
	}
	return g.Unreserved, g.Reserved[role]
}

// Amount is how much of a resource the tasks of a role could use on an agent.
func Amount(g Agent, resource, role string) float64 {
	common, own := pools(g, role)
	n, _ := common[resource].(float64)
	more, _ := own[resource].(float64)
	return n + more
}

// offersPort reports whether tasks of a role can use a port of the agent.
func offersPort(g Agent, port int, role string) bool {
	common, own := pools(g, role)
	return InRanges(port, fmt.Sprint(common["ports"], own["ports"]))
}

// InRanges reports whether a port is in a text such as [80-80, 31000-32000].
func InRanges(port int, ranges string) bool {
	for _, m := range portRange.FindAllStringSubmatch(ranges, -1) {
		low, _ := strconv.Atoi(m[1])
		high, _ := strconv.Atoi(m[2])
		if low <= port && port <= high {
			return true
		}
	}
	return false
}

var portRange = lazy.Compile(`(\d+)-(\d+)`)

// FieldOf is what a constraint looks at; ok is false where the agent doesn't have it.
func FieldOf(g Agent, name string) (value string, ok bool) {
	switch {
	case IsHostname(name):
		return g.Hostname, true
	case name == "@region", name == "@zone":
		var domain struct {
			Fault map[string]struct{ Name string } `json:"fault_domain"`
		}
		_ = json.Unmarshal(g.Domain, &domain) // most agents have none
		value = domain.Fault[name[1:]].Name
		return value, value != ""
	}
	v, ok := g.Attributes[name]
	if n, isNumber := v.(float64); isNumber {
		return strconv.FormatFloat(n, 'f', -1, 64), ok
	}
	return fmt.Sprint(v), ok
}

// IsHostname reports whether a constraint is about the name of an agent.
func IsHostname(field string) bool { return field == "hostname" || field == "@hostname" }

// Fulfils reports whether a constraint lets a task run on the agent.
func Fulfils(g Agent, c []string) bool { return TestOf(c)(FieldOf(g, c[0])) }

// TestOf returns what a constraint asks of an agent's field, as far as that doesn't depend on other tasks
// (Constraints.scala).
func TestOf(c []string) func(v string, has bool) bool {
	value := ""
	if len(c) > 2 {
		value = c[2]
	}
	switch c[1] {
	case "LIKE", "UNLIKE":
		re, err := regexp.Compile("^(?:" + value + ")$")
		if err != nil { // Java may accept it
			return func(string, bool) bool { return true }
		}
		return func(v string, has bool) bool { return (has && re.MatchString(v)) == (c[1] == "LIKE") }
	case "IS":
		return func(v string, has bool) bool { return has && (value == "" || v == value || sameNumber(v, value)) }
	case "CLUSTER":
		return func(v string, has bool) bool { return has && (value == "" || v == value) }
	}
	return func(_ string, has bool) bool { return has }
}

func sameNumber(a, b string) bool {
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	return errA == nil && errB == nil && x == y
}
