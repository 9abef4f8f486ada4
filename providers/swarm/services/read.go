package services

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

type service struct {
	ID           string
	Version      struct{ Index uint64 }
	Spec         object
	Endpoint     struct{ Ports []relay.Port }
	UpdateStatus struct {
		State, Message string
		StartedAt      time.Time
	}
}

func (s service) name() string { return text(s.Spec, "Name") }

type task = relay.Task[object]

type node struct {
	relay.NodeStatus
	Spec struct {
		Role, Availability string
		Labels             map[string]string
	}
	Description swarm.Description
}

func (p Platform) get(path string) steps.Ask { return swarm.Get(p.swarm.API(), path) }

func (p Platform) filtered(path, filter string, values ...string) steps.Ask {
	return p.get(path + "?filters=" + url.QueryEscape(codec.JSON(object{filter: values})))
}

// scope is a pair of queries that shows services and their tasks.
type scope struct{ services, tasks steps.Ask }

// everything is what a plan reads, for all apps at once. It leaves out the tasks that have ended.
func (p Platform) everything() scope {
	return scope{p.get("/services"), p.swarm.AskTasks()}
}

// alone shows the app with all tasks that Swarm remembers. Both filters also match other names.
func (a App) alone() scope {
	return scope{a.filtered("/services", "name", a.name), a.filtered("/tasks", "service", a.name)}
}

func (p Platform) queries(s scope) []plan.Query {
	return append([]plan.Query{s.services, s.tasks, p.get("/nodes")}, p.askNetworks()...)
}

// Queries implements app.Workload.
func (a App) Queries() []plan.Query {
	return slices.Concat(a.queries(a.everything()), a.lists(), []plan.Query{a.swarm.AskID()})
}

// fileKinds are the objects that become files in containers, by the prefix of their fields.
var fileKinds = map[string]swarm.Kind{"Secret": swarm.Secret, "Config": swarm.Config}

// lists returns the queries for secrets and configs, if the app has any.
func (a App) lists() (out []plan.Query) {
	for _, prefix := range []string{"Secret", "Config"} {
		if strings.Contains(a.text.Reveal(), `"`+prefix+`Name"`) {
			out = append(out, a.swarm.List(fileKinds[prefix]))
		}
	}
	return out
}

// view is a service as the swarm has it. Its ID is "" if it doesn't exist.
type view struct {
	service        // with the names of its networks
	tasks   []task // the oldest status first
	// outdated has the ids of the tasks whose spec isn't that of the service.
	outdated map[string]bool
	nodes    map[string]node
	networks map[string]string // names by id
	// hasOldNetworks says that Swarm has its networks in oldNetworks.
	hasOldNetworks bool
}

// view reads the answers to the queries of a scope.
func (a App) view(f plan.Facts, s scope) (view, error) {
	services, err1 := swarm.Shared[[]service](f, s.services)
	nodes, err2 := swarm.Shared[[]node](f, a.get("/nodes"))
	names, err3 := a.networkNames(f)
	v := view{outdated: map[string]bool{}, nodes: map[string]node{}, networks: names}
	for _, n := range nodes {
		v.nodes[n.ID] = n
	}
	at := slices.IndexFunc(services, func(s service) bool { return s.name() == a.name })
	if err := cmp.Or(err1, err2, err3); err != nil || at < 0 {
		return v, err
	}
	v.service = services[at]
	tasks, err := swarm.Shared[[]task](f, s.tasks)
	present := generation(member(v.Spec, "TaskTemplate"))
	for _, t := range tasks {
		if t.ServiceID == v.ID {
			v.tasks, v.outdated[t.ID] = append(v.tasks, t), generation(t.Spec) != present
		}
	}
	slices.SortFunc(v.tasks, func(x, y task) int { return x.Status.Timestamp.Compare(y.Status.Timestamp) })
	v.hasOldNetworks = len(list(v.Spec, oldNetworks)) > 0 && len(list(v.Spec, networks)) == 0
	v.Spec = named(v.Spec, names)
	return v, err
}

// fetch reads the app with all its tasks.
func (a App) fetch(ask app.Ask) (view, error) {
	f, err := ask(a.queries(a.alone())...)
	if err != nil {
		return view{}, err
	}
	return a.view(f, a.alone())
}

var errNotDeployed = errors.New("it isn't deployed")

// generation is equal for the templates of tasks that an update doesn't replace. Swarm keeps a task
// whose node meets changed constraints (IsTaskDirty in SwarmKit's manager/orchestrator/task.go).
func generation(t object) string {
	form := normal(object{"TaskTemplate": t})
	for _, path := range within(different(form, nil), template+"Placement") {
		delete(form, path)
	}
	return codec.JSON([]any{form, amount(t, "ForceUpdate")})
}

// count returns how many tasks meet a condition.
func (v view) count(is func(task) bool) (n int) {
	for _, t := range v.tasks {
		if is(t) {
			n++
		}
	}
	return n
}

func (v view) serving() int { return v.count(task.Serves) }

// good counts the serving tasks of the present spec.
func (v view) good() int {
	return v.count(func(t task) bool { return t.Serves() && !v.outdated[t.ID] })
}

// wanted is the number of tasks that Swarm is set to run.
func (v view) wanted() int {
	if get(v.Spec, global) == nil {
		return int(amount(v.Spec, replicas))
	}
	wanted := len(eligible(v.Spec, v.nodes))
	for _, n := range v.nodes {
		if n.Status.State != "ready" { // a service whose nodes are all down isn't healthy
			return max(wanted, 1)
		}
	}
	return wanted
}

func (v view) updating() bool {
	return v.UpdateStatus.State == "updating" || v.UpdateStatus.State == "rollback_started"
}

func (v view) paused() bool { return strings.HasSuffix(v.UpdateStatus.State, "paused") }

func (v view) rolledBack() bool { return strings.HasPrefix(v.UpdateStatus.State, "rollback") }

func (v view) host(t task) string { return cmp.Or(v.nodes[t.NodeID].Description.Hostname, t.NodeID) }

// unhealthy says what is wrong with the tasks, "" for nothing.
func (v view) unhealthy() string {
	good, old := v.good(), v.serving()-v.good()
	if good >= v.wanted() && old == 0 {
		return ""
	}
	out := fmt.Sprintf("%d of %d tasks are healthy", good, v.wanted())
	if old > 0 {
		out += fmt.Sprintf(", and %d of an earlier version", old)
	}
	if v.paused() {
		out += "; Swarm has paused the update"
	}
	return out + v.lastError()
}

// lastError continues a sentence with the newest reason why a task didn't start or keep running.
func (v view) lastError() string {
	for _, t := range slices.Backward(v.tasks) {
		switch {
		case t.Status.Err == "" || v.superseded(t):
		case t.NodeID == "":
			return "; " + t.Status.Err
		default:
			return fmt.Sprintf("; on %s: %s", v.host(t), t.Status.Err)
		}
	}
	return ""
}

// superseded reports whether a task is older than the last update. An update that Swarm has rolled back
// by itself counts as the last one.
func (v view) superseded(t task) bool {
	return v.outdated[t.ID] && !(v.rolledBack() && t.CreatedAt.After(v.UpdateStatus.StartedAt))
}
