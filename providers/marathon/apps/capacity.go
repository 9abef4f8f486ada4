package apps

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// agentsOf asks for the agents of the cluster that a Marathon block refers to, and says which are
// declared; zero values where there is no such block.
func agentsOf(in *providers.Instance, s *app.Spec) (ask steps.Ask, declared mesos.DeclaredAgents) {
	if h, ok := in.World.Handles[s.Platform.V.Refers("mesos")].(*mesos.Handle); ok {
		return h.Agents(), h.DeclaredAgents()
	}
	return ask, declared
}

type agent = workload.Agent

// infoPath is where Marathon shows its flags.
const infoPath = "/v2/info"

// foreign reports whether the app is in a group and has another role than the group's, which
// the group may refuse.
func (a App) foreign() bool {
	top, role := topGroup(a.id), a.def["role"]
	return top != "" && role != nil && role != top
}

// enforced says why the top group would refuse the role of a new app, "" where it wouldn't.
func (a App) enforced(f plan.Facts) string {
	groups := a.overview(f, a.all()).groups
	if !a.foreign() || groups == nil {
		return ""
	}
	top := topGroup(a.id)
	switch enforces, there := groups["/"+top]; {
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
	EnforceRole string `json:"new_group_enforce_role"`
	Master      string `json:"mesos_leader_ui_url"`
	framework   string
}

// info are the flags of Marathon; nil where they aren't known.
func (a App) info(f plan.Facts) *config {
	view, err := a.ask(infoPath).Decode[struct {
		FrameworkID string
		Config      *config `json:"marathon_config"`
	}](f)
	if err != nil || view.Config == nil {
		return nil
	}
	flags := *view.Config
	flags.framework = view.FrameworkID
	return &flags
}

var resources = workload.Scalars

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

// portSet returns the ports that Marathon compares when an app has persistent volumes: all that it
// asks for, even if the choice is left to Marathon (hostPorts in AppDefinition.scala).
func portSet(def object) map[any]bool {
	list, name := objects(member(def, "container")["portMappings"]), "hostPort"
	if isPod(def) {
		list = endpoints(def)
	} else if len(list) == 0 {
		list, name = objects(def["portDefinitions"]), "port"
	}
	out := map[any]bool{}
	for _, p := range list {
		if p[name] != nil {
			out[p[name]] = true
		}
	}
	return out
}

// otherVolumes says that the persistent volumes of an app would change, or its resources beside
// such volumes. Marathon refuses both (residentUpdateIsValid in AppDefinition.scala).
func (a App) otherVolumes(s shown) string {
	have, want := a.compared(s, plan.Input{}.Ignores)
	persistent := func(o object) []object {
		return slices.DeleteFunc(volumes(o), func(v object) bool { return v["persistent"] == nil })
	}
	what := ""
	changed := slices.IndexFunc(resources, func(r string) bool { return needs(have, r) != needs(want, r) })
	switch old := persistent(have); {
	case len(old) == 0 && len(persistent(want)) == 0:
		return ""
	case len(old) == 0:
		return fmt.Sprintf("Marathon can't add a persistent volume to %s. "+
			"Use another name: apply then removes the old app.", a.id)
	case !reflect.DeepEqual(old, persistent(want)):
		what = "the persistent volumes of " + a.id
	case changed >= 0:
		what = fmt.Sprintf("%s of %s, which has persistent volumes", resources[changed], a.id)
	case have["requirePorts"] != want["requirePorts"] || !maps.Equal(portSet(have), portSet(want)):
		what = fmt.Sprintf("the ports of %s, which has persistent volumes", a.id)
	default:
		return ""
	}
	return fmt.Sprintf("Marathon can't change %s. Declare a new app in another block and move the data, "+
		"or remove the app first.", what)
}

// excludesVolumes says that a new constraint excludes an agent that has a persistent volume of the app. Marathon 1.10
// accepts that, kills the task, and doesn't start it again even after the constraint is removed.
func (a App) excludesVolumes(f plan.Facts, now shown) string {
	if !hasPersistent(now.def) {
		return ""
	}
	list, _ := a.agents.Decode[struct{ Slaves []agentWithVolumes }](f) // unplaceable reports unknown agents
	for _, c := range constraintsOf(normal(a.def, a.Version)) {
		if slices.ContainsFunc(constraintsOf(now.def), func(old []string) bool { return slices.Equal(old, c) }) {
			continue
		}
		for _, g := range list.Slaves {
			if g.hasVolumeOf(a.id) && !workload.Fulfils(g.agent, c) {
				return fmt.Sprintf("The constraint %s excludes the agent %s, which has a persistent volume of %s. "+
					"Its task would end, and could start nowhere else. Allow that agent, or declare a new app in "+
					"another block and move the data.", encoded(c), g.Hostname, a.id)
			}
		}
	}
	return ""
}

// agentWithVolumes is an agent as the masters list it, with its reservations by role.
type agentWithVolumes struct {
	agent
	Reservations map[string][]struct {
		Disk struct{ Persistence struct{ ID string } }
	} `json:"reserved_resources_full"`
}

// hasVolumeOf goes by the ids of volumes, which have the form APP#PATH#UUID.
func (g agentWithVolumes) hasVolumeOf(id string) bool {
	prefix := strings.TrimSuffix(taskPrefix(id), ".") + "#"
	for _, reservations := range g.Reservations {
		for _, r := range reservations {
			if strings.HasPrefix(r.Disk.Persistence.ID, prefix) {
				return true
			}
		}
	}
	return false
}
