package swarm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/steps"
)

// service is what drains and deletions must know of a service.
type service struct {
	ID           string
	Version      version
	UpdateStatus struct{ State string }
	Spec         ServiceSpec
	PreviousSpec *struct{} // what docker service rollback brings back
	template     template
}

// UnmarshalJSON implements json.Unmarshaler.
func (x *service) UnmarshalJSON(text []byte) error {
	type fields service
	var whole struct {
		Spec struct{ TaskTemplate *template }
	}
	whole.Spec.TaskTemplate = &x.template
	return cmp.Or(json.Unmarshal(text, (*fields)(x)), json.Unmarshal(text, &whole))
}

// template identifies the settings of a task. They may have secrets, so it keeps most only as a digest.
type template struct {
	ForceUpdate uint64
	Resources   struct{ Reservations Resources }
	digest      string // of all fields but ForceUpdate
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *template) UnmarshalJSON(text []byte) error {
	type fields template
	var all map[string]json.RawMessage
	if err := cmp.Or(json.Unmarshal(text, (*fields)(t)), json.Unmarshal(text, &all)); err != nil {
		return err
	}
	delete(all, "ForceUpdate")
	delete(all, "Runtime") // only services show it
	rest, err := json.Marshal(all)
	t.digest = plan.Hash(rest)
	return err
}

// ServiceSpec has the fields of a service's spec that say where its tasks run, and what they use.
type ServiceSpec struct {
	Name   string
	Labels map[string]string
	Mode   struct {
		Replicated *struct{ Replicas int }
		Global     *struct{}
	}
	UpdateConfig struct {
		Order       string
		Parallelism *int // nil means 1, and 0 all
	}
	Networks     []struct{ Target string } // before API 1.25
	TaskTemplate struct {
		ForceUpdate uint64
		Placement   struct {
			Constraints []string
			MaxReplicas int
			Platforms   []Platform
		}
		Resources     struct{ Reservations Resources }
		LogDriver     struct{ Name string }
		RestartPolicy restartPolicy
		Networks      []struct{ Target string }
		ContainerSpec struct {
			Secrets, Configs []reference
			Mounts           []mount
			Image, Hostname  string
			Dir              string
			Env              []variable
			StopGracePeriod  time.Duration
			Healthcheck      *struct{}
			Labels           map[string]string
		}
	}
	EndpointSpec struct{ Ports []relay.Port }

	networkDrivers []string // the API has them only in networks and tasks
}

// reference puts a secret or a config into the tasks of a service.
type reference struct {
	SecretID, ConfigID string
	File               struct{ Name string }
}

// restartPolicy also decides whether Swarm replaces the tasks of a drained node.
type restartPolicy struct {
	Condition   string
	MaxAttempts int
}

func (x service) neverRestarts() bool { return x.Spec.TaskTemplate.RestartPolicy.Condition == "none" }

// FollowsLatest reports whether each new task pulls whichever image is the newest then.
func (s ServiceSpec) FollowsLatest() bool {
	image := s.TaskTemplate.ContainerSpec.Image
	return strings.HasSuffix(image, ":latest") || image != "" && !strings.Contains(path.Base(image), ":")
}

func (x service) isJob() bool { return x.Spec.Mode.Replicated == nil && x.Spec.Mode.Global == nil }

type task struct {
	ID, ServiceID, NodeID, DesiredState string
	Spec                                template
	Status                              struct{ State, Err string }
	NetworksAttachments                 []struct {
		Network struct{ DriverState struct{ Name string } }
	}
}

func (t task) serves() bool { return t.DesiredState == "running" && t.Status.State == "running" }

// unplaced reports whether the scheduler has found no node for a task.
func (t task) unplaced() bool { return t.Status.State == "pending" && t.Status.Err != "" }

func (t task) ended() bool {
	return slices.Contains([]string{"complete", "shutdown", "failed", "rejected", "remove", "orphaned"}, t.Status.State)
}

// workload is what runs in a swarm.
type workload struct {
	services []service
	tasks    map[string][]task // that should run, by the id of their service
}

// askTasks also lists the tasks that wait on their node for a restart delay, or for the end of their predecessor.
func askTasks(api steps.API) steps.Ask {
	return Get(api, "/tasks"+filter("desired-state", "running", "ready"))
}

// askTasksOn also lists the tasks that have ended.
func askTasksOn(api steps.API, node string) steps.Ask { return Get(api, "/tasks"+filter("node", node)) }

func askNodes(api steps.API) steps.Ask { return Get(api, "/nodes") }

// nodesIn returns the nodes in the facts of an app, which reports the error itself.
func (s *Swarm) nodesIn(f plan.Facts) nodes {
	all, _ := Shared[nodes](f, askNodes(s.API()))
	return all
}

func askWorkload(api steps.API) []plan.Query {
	return []plan.Query{Get(api, "/services"), askTasks(api)}
}

func newWorkload(services []service, tasks []task) workload {
	w := workload{slices.Clone(services), map[string][]task{}}
	for _, t := range tasks {
		w.tasks[t.ServiceID] = append(w.tasks[t.ServiceID], t)
	}
	for i, x := range w.services {
		if own := w.tasks[x.ID]; own != nil {
			w.services[i].Spec.networkDrivers = own[0].networkDrivers()
		}
	}
	return w
}

func readWorkload(f plan.Facts, api steps.API) (workload, error) {
	services, err := Read[[]service](f, Get(api, "/services"))
	tasks, other := Read[[]task](f, askTasks(api))
	return newWorkload(services, tasks), cmp.Or(err, other)
}

// taskList only has the queries of a workload. Plans that disturb no node don't ask them.
type taskList struct{ swarm *Swarm }

func (l taskList) Queries() []plan.Query { return askSurvey(l.swarm.API()) }

func (taskList) Claim() plan.Claim           { return plan.Claim{} }
func (taskList) Diff(plan.Input) plan.Change { return plan.NoChange() }

// workload returns the answers to taskList, from the manager that was asked. If a plan replaces all managers, only the
// departing ones can tell.
func (s *Swarm) workload(lanes map[string]plan.Facts) (workload, error) {
	for _, host := range s.Managers {
		if w, listed := s.workloadAt(host, lanes[host], s.API()); listed {
			return w, nil
		}
	}
	for _, host := range s.view(lanes).running {
		if w, listed := s.workloadAt(host, lanes[host], s.localAPI()); listed {
			return w, nil
		}
	}
	return workload{}, errors.New("no manager lists the tasks")
}

func (s *Swarm) workloadAt(host string, f plan.Facts, api steps.API) (w workload, listed bool) {
	tasks, err1 := Shared[[]task](f, askTasks(api))
	services, err2 := Shared[[]service](f, Get(api, "/services"))
	return newWorkload(services, tasks), err1 == nil && err2 == nil
}

// serving counts the tasks of a service that run on a node, and those that run on others.
func (w workload) serving(x service, id string) (here, elsewhere int) {
	for _, t := range w.tasks[x.ID] {
		if t.serves() && t.NodeID == id {
			here++
		} else if t.serves() {
			elsewhere++
		}
	}
	return here, elsewhere
}

// unfinished reports whether the update or rollback of a service is under way or paused, while tasks with other
// settings still serve. Swarm replaces them with tasks of a version that may never have worked.
func (w workload) unfinished(x service) bool {
	state := x.UpdateStatus.State
	outdated := func(t task) bool { return t.serves() && t.Spec.digest != x.template.digest }
	return state != "" && !strings.HasSuffix(state, "completed") && slices.ContainsFunc(w.tasks[x.ID], outdated)
}

// progress counts the tasks that a service should have, and those that need not be waited for: they serve, or no node
// has room for them. Jobs end by themselves, and Swarm may not replace a task.
func (w workload) progress(x service) (settled, wanted int) {
	if x.isJob() {
		return 0, 0
	}
	wanted = len(w.tasks[x.ID])
	if x.Spec.Mode.Replicated != nil && !x.neverRestarts() {
		wanted = x.Spec.Mode.Replicated.Replicas
	}
	for _, t := range w.tasks[x.ID] {
		if t.serves() || t.unplaced() {
			settled++
		}
	}
	return settled, wanted
}

// shortfalls returns, by the id of a service, how many tasks it may lack after a drain. One that lacks some now
// may be crashing, so it must only keep one. For an unfinished update, the plan has asked for consent.
func (w workload) shortfalls() map[string]int {
	out := map[string]int{}
	for _, x := range w.services {
		switch settled, wanted := w.progress(x); {
		case settled == 0 && wanted > 0 || w.unfinished(x):
			out[x.ID] = math.MaxInt
		case settled < wanted:
			out[x.ID] = wanted - 1
		}
	}
	return out
}

// regressed describes the services that lack more tasks than their shortfalls; "" for none.
func (w workload) regressed(shortfalls map[string]int) string {
	var list []string
	for _, x := range w.services {
		if settled, wanted := w.progress(x); wanted-settled > shortfalls[x.ID] {
			list = append(list, fmt.Sprintf("%s runs %d of %d tasks", x.Spec.Name, settled, wanted))
		}
	}
	slices.Sort(list)
	return strings.Join(list[:min(len(list), 5)], ", ")
}

// missingOn describes a global service that ran on a node before, and has yet to run there again; "" for none. Counting
// its tasks can't tell: while they fail, the node mostly has none that should run.
func (w workload) missingOn(n node, before workload) string {
	for _, x := range w.services {
		if x.Spec.Mode.Global == nil || x.neverRestarts() || n.Spec.Availability != active || !x.Spec.admits(n) {
			continue
		}
		had, _ := before.serving(x, n.ID)
		if has, _ := w.serving(x, n.ID); had > 0 && has == 0 {
			return fmt.Sprintf("%s no longer runs on %s (see docker service ps %[1]s)", x.Spec.Name, n.name())
		}
	}
	return ""
}

// unavailableNodes matches a part of the scheduler's reason for a pending task.
var unavailableNodes = lazy.Compile(`(\d+) nodes? not available for new tasks`)

// forgotten describes a service without tasks that still waits for a node which is back; "" for none. The scheduler
// drops the pending task of a service that has been updated, and its reason then stays as it was.
func (w workload) forgotten(back node, all nodes) string {
	unavailable := func(n node) bool { return !n.ready() || n.Spec.Availability != active }
	isStale := func(t task) bool {
		m := unavailableNodes.FindStringSubmatch(t.Status.Err)
		if m == nil || !t.unplaced() {
			return false
		}
		counted, _ := strconv.Atoi(m[1]) // they are digits
		return counted > len(all.where(unavailable))
	}
	for _, x := range w.services {
		stuck := slices.ContainsFunc(w.tasks[x.ID], isStale) && !slices.ContainsFunc(w.tasks[x.ID], task.serves)
		if stuck && !unavailable(back) && x.Spec.admits(back) {
			return fmt.Sprintf("%s still waits for a node (run docker service update --force %[1]s)", x.Spec.Name)
		}
	}
	return ""
}

// stranded returns the services that run only on a node. Jobs don't count.
func (w workload) stranded(id string) []service {
	return slices.DeleteFunc(slices.Clone(w.services), func(x service) bool {
		here, elsewhere := w.serving(x, id)
		return here == 0 || elsewhere > 0 || x.isJob()
	})
}

// fits reports whether one of the nodes meets the constraints of a service.
func (x service) fits(candidates nodes) bool {
	return slices.ContainsFunc(candidates, x.Spec.admits)
}

// placed reports whether a service has a task on a node, whatever its state.
func (w workload) placed(x service, id string) bool {
	return id != "" && slices.ContainsFunc(w.tasks[x.ID], func(t task) bool { return t.NodeID == id })
}
