package apps

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// agentsOf asks for the agents of the cluster that a Marathon block refers to; the zero
// value where there is no such block.
func agentsOf(in *providers.Instance, s *app.Spec) steps.Ask {
	v := s.Platform.V.Value
	if !v.Type().IsObjectType() || !v.Type().HasAttribute("mesos") {
		return steps.Ask{}
	}
	var r providers.Ref
	if r.FromCty(v.GetAttr("mesos")) != nil {
		return steps.Ask{}
	}
	if h, ok := in.World.Handles[r.ID].(*mesos.Handle); ok {
		return h.Agents()
	}
	return steps.Ask{}
}

// agent is an agent with all that it has, used or not.
type agent struct {
	Hostname   string
	Active     bool
	Attributes map[string]any
	Unreserved map[string]any            `json:"unreserved_resources"`
	Reserved   map[string]map[string]any `json:"reserved_resources"`
}

// has is how much of a resource the apps of a role could use.
func (g agent) has(resource, role string) float64 {
	n, _ := g.Unreserved[resource].(float64)
	own, _ := g.Reserved[role][resource].(float64)
	return n + own
}

// offers reports whether tasks of a role can use a port of the agent.
func (g agent) offers(port int, role string) bool {
	text, _ := g.Unreserved["ports"].(string)
	own, _ := g.Reserved[role]["ports"].(string)
	for _, m := range portRange.FindAllStringSubmatch(text+own, -1) {
		low, _ := strconv.Atoi(m[1])
		high, _ := strconv.Atoi(m[2])
		if low <= port && port <= high {
			return true
		}
	}
	return false
}

var portRange = regexp.MustCompile(`(\d+)-(\d+)`)

// field is what a constraint looks at; ok is false where the agent doesn't have it.
func (g agent) field(name string) (value string, ok bool) {
	if name == "hostname" || name == "@hostname" {
		return g.Hostname, true
	}
	v, ok := g.Attributes[name]
	if n, isNumber := v.(float64); isNumber {
		return strconv.FormatFloat(n, 'f', -1, 64), ok
	}
	return fmt.Sprint(v), ok
}

// fulfils reports whether a constraint lets a task run on the agent, as far as that doesn't
// depend on other tasks (Constraints.scala).
func (g agent) fulfils(c []string) bool {
	v, has := g.field(c[0])
	value := append(c, "")[2]
	switch c[1] {
	case "LIKE", "UNLIKE":
		re, err := regexp.Compile("^(?:" + value + ")$")
		if err != nil { // Java may accept it
			return true
		}
		return (has && re.MatchString(v)) == (c[1] == "LIKE")
	case "CLUSTER", "IS":
		return has && (value == "" || v == value)
	}
	return has
}

// infoPath is where Marathon shows its flags.
const infoPath = "/v2/info"

// features returns the features that the app needs and that must be enabled by a flag of
// Marathon.
func (a App) features() []string {
	var out []string
	if needs(a.def, "gpus") > 0 {
		out = append(out, "gpu_resources")
	}
	if len(member(a.def, "secrets")) > 0 {
		out = append(out, "secrets")
	}
	if _, external := volumesOf(a.def); external {
		out = append(out, "external_volumes")
	}
	return out
}

// foreign reports whether the app is in a group and has another role than the group's, which
// the group may refuse.
func (a App) foreign() bool {
	top, role := topGroup(a.id), a.def["role"]
	return top != "" && role != nil && role != top
}

// enforced says why the top group would refuse the role of a new app, "" where it wouldn't.
func (a App) enforced(f plan.Facts) string {
	answer, _ := a.all().In(f)
	if !a.foreign() || problem(answer) != "" {
		return ""
	}
	top := topGroup(a.id)
	enforces, there := a.seen.read(a.all(), answer.Body).groups["/"+top]
	switch {
	case enforces:
		return fmt.Sprintf("The group /%s enforces its role: Marathon would refuse %s with the role %q. Remove role, or set it to %[1]q.", top, a.id, a.def["role"])
	case !there && a.enforcesNew(f):
		return fmt.Sprintf("The group /%s would be new, and new groups of this Marathon enforce their role (new_group_enforce_role): it would refuse %s with the role %q. Remove role, or set it to %[1]q.", top, a.id, a.def["role"])
	}
	return ""
}

func (a App) enforcesNew(f plan.Facts) bool {
	c := a.info(f)
	return c != nil && strings.EqualFold(c.EnforceRole, "top")
}

// config is what Marathon shows of its flags.
type config struct {
	Features    []string
	EnforceRole string `json:"new_group_enforce_role"`
	Master      string `json:"mesos_leader_ui_url"`
}

// info are the flags of Marathon; nil where they aren't known.
func (a App) info(f plan.Facts) *config {
	var view struct {
		Config *config `json:"marathon_config"`
	}
	if answer, _ := a.ask(infoPath).In(f); problem(answer) != "" || json.Unmarshal(answer.Body, &view) != nil {
		return nil
	}
	return view.Config
}

// refusal says why the app can't be deployed as things stand, "" where it can. kept is how many
// old tasks run until new ones are healthy.
func (a App) refusal(f plan.Facts, kept int) string {
	if c := a.info(f); c != nil {
		for _, need := range a.features() {
			if !slices.Contains(c.Features, need) {
				return fmt.Sprintf("%s needs the feature %q, which this Marathon doesn't enable. Add it to the flag enable_features.", a.id, need)
			}
		}
	}
	return a.impossible(f, kept)
}

var resources = []string{"cpus", "mem", "disk", "gpus"}

// hostPorts are the ports that each task needs on its agent.
func hostPorts(def object) (out []int) {
	list, name := objects(member(def, "container")["portMappings"]), "hostPort"
	if isPod(def) {
		list = endpoints(def)
	} else if hostNetwork(def) {
		if list, name = objects(def["portDefinitions"]), "port"; def["requirePorts"] != true {
			return nil
		}
	}
	for _, p := range list {
		if port, _ := p[name].(float64); port > 0 {
			out = append(out, int(port))
		}
	}
	return out
}

// impossible says why no agent could ever run the app, or not all of its instances, or not one
// more beside the old tasks that are kept; "" where one could, or where that isn't known.
func (a App) impossible(f plan.Facts, kept int) string {
	var view struct{ Slaves []agent }
	if why, asked := operator.Read(f, a.agents, &view); why != "" || !asked {
		return ""
	}
	left := slices.DeleteFunc(view.Slaves, func(g agent) bool { return !g.Active })
	def := normal(a.def, a.Version)
	n, _ := def["instances"].(float64)
	if len(left) == 0 || n == 0 {
		return ""
	}
	const advice = " If this configuration adds one that can, apply that first."
	role, _ := def["role"].(string)
	if role == "" {
		role = a.role()
	}
	for _, resource := range resources {
		need, most := needs(def, resource), 0.0
		for _, g := range left {
			most = max(most, g.has(resource, role))
		}
		if left = slices.DeleteFunc(left, func(g agent) bool { return g.has(resource, role) < need }); len(left) == 0 {
			return fmt.Sprintf("No agent could ever run %s: a task needs %v of %s, and the largest suitable agent has %v.%s", a.id, need, resource, most, advice)
		}
	}
	list, _ := def["constraints"].([]any)
	var different [][]string
	for _, raw := range list {
		var c []string
		for _, part := range raw.([]any) {
			c = append(c, part.(string))
		}
		if left = slices.DeleteFunc(left, func(g agent) bool { return !g.fulfils(c) }); len(left) == 0 {
			return fmt.Sprintf("No agent could ever run %s: none of those that are large enough fulfils the constraint %s.%s", a.id, encoded(raw), advice)
		}
		if c[1] == "UNIQUE" || c[1] == "MAX_PER" {
			different = append(different, c)
		}
	}
	room, because := math.MaxInt, ""
	for _, port := range hostPorts(def) {
		if left = slices.DeleteFunc(left, func(g agent) bool { return !g.offers(port, role) }); len(left) == 0 {
			return fmt.Sprintf("No agent could ever run %s: none of the suitable ones offers the host port %d. Choose one of the ports in resources of the agents (31000-32000 unless set).%s", a.id, port, advice)
		}
		room, because = len(left), fmt.Sprintf("each task needs the port %d of its agent, so", port)
	}
	for _, c := range different {
		values := map[string]bool{}
		for _, g := range left {
			v, _ := g.field(c[0])
			values[v] = true
		}
		per := 1
		if c[1] == "MAX_PER" {
			per, _ = strconv.Atoi(c[2])
		}
		if len(values)*per < room {
			room, because = len(values)*per, fmt.Sprintf("with the constraint %s", encoded(c))
		}
	}
	switch {
	case int(n) > room:
		return fmt.Sprintf("The cluster could never run all %v instances of %s: %s there is room for %d.%s", n, a.id, because, room, advice)
	case kept >= room:
		return fmt.Sprintf("No new task of %s could start: %s there is room for %d, and upgradeStrategy keeps %d old ones until a new one is healthy. Set upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = 0 } in the block marathon, or lower instances.%s", a.id, because, room, kept, advice)
	}
	return ""
}

// otherVolumes says that the persistent volumes of an app would change, or the resources of a pod
// with such volumes. Marathon refuses both.
func (a App) otherVolumes(s shown) string {
	have, want := normal(s.def, a.Version), normal(a.def, a.Version)
	persistent := func(o object) []object {
		return slices.DeleteFunc(volumes(o), func(v object) bool { return v["persistent"] == nil })
	}
	what := ""
	switch old := persistent(have); {
	case len(old) == 0 && (!isPod(have) || len(persistent(want)) == 0):
		return ""
	case !reflect.DeepEqual(old, persistent(want)):
		what = "persistent volumes"
	case isPod(have) && (!slices.Equal(hostPorts(have), hostPorts(want)) || slices.ContainsFunc(resources, func(r string) bool { return needs(have, r) != needs(want, r) })):
		what = "resources or host ports beside the persistent volumes"
	default:
		return ""
	}
	return fmt.Sprintf("Marathon can't change the %s of %s. Deploy it under another name and move the data, or remove the app first.", what, a.id)
}
