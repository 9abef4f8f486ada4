package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
)

// App is a Deployment or a StatefulSet, with the objects around it.
type App struct {
	workload
	cluster *kubernetes.Cluster // nil if its block is gone
	ports   []port
	stores  []string // see Stores
	// acceptsGaps says that the declaration chooses how many pods an update takes away, even if that means downtime.
	acceptsGaps bool
	ingress     bool
	// native says that it does without the variables of Marathon, and so without the addresses from Mesos.
	native bool
	// records is zero unless a proxy answers its SRV records.
	records srvTarget
}

var _ app.App = App{}

// Stores implements app.Storing.
func (a App) Stores() []string { return a.stores }

// Declared implements app.Workload.
func (a App) Declared() string { return fmt.Sprint(a.workload.Declared(), a.instances) }

// Queries implements app.Workload.
func (a App) Queries() []plan.Query {
	return append(a.workload.Queries(), queries(append(a.growthLists(), kubernetes.Autoscalers(a.namespace))...)...)
}

// Compare implements app.Workload.
func (a App) Compare(in plan.Input) app.State {
	s, v := a.compare(in)
	s.Wanted, s.ExternallyScaled = a.instances, a.instances < 0 || in.Ignores("instances")
	s.Replacing = len(in.Predecessors) > 0
	present, next := templateOf(v.main), templateOf(v.wantMain)
	s.Consequences.Guards = append(s.Consequences.Guards, a.secondWriters(in, present, next)...)
	s.Consequences.Guards = append(s.Consequences.Guards, newHostPorts{a.workload, present, next})
	if v.main == nil && a.needsPaths() {
		s.Consequences.Guards = append(s.Consequences.Guards, missingPaths{a.workload, next, s.Replacing})
	}
	if v.main == nil && a.records == eachPod {
		s.Notes = append(s.Notes, "a route restricts access to it, so its SRV records have the addresses of pods; "+
			`for callers outside Kubernetes, set service_type = "NodePort"`)
	}
	if v.main == nil && a.records == anyPod && s.Replacing && (s.Wanted > 1 || s.ExternallyScaled) {
		s.Notes = append(s.Notes, "each of its SRV records leads to any pod, so callers can't choose a task with "+
			"them, as those of a sharded cache do; see docs/apps/names.md")
	}
	if v.main == nil {
		if s.Wanted < 0 {
			s.Wanted = 1
		} else if !s.Exists {
			s.Deltas = append(s.Deltas, plan.Delta{Field: "instances", After: fmt.Sprint(s.Wanted)})
		}
		return s
	}
	r := kubernetes.RolloutOf(v.main)
	s.Running, s.Instances = r.Available, r.Wanted
	s.Unhealthy = cmp.Or(r.Problem(), kubernetes.Rejection(v.parts...))
	for _, e := range a.hiddenPorts(v.found[service], present.HostPorts()) {
		s.Unhealthy = cmp.Or(s.Unhealthy, e.Object+" is unreachable: "+e.Detail)
	}
	s.Version, s.Healthy = versionOf(v.main), lastHealthy(v.main, in.Interrupted)
	s.Alone = r.Wanted == 1 && v.main.Text("spec.strategy.type") == recreate
	s.LocalData = writtenDirs(present)
	if s.Persistent = v.main["kind"] == statefulSet.Name; r.Replacing() {
		// Kubernetes locks nothing: a new rollout takes the place of the one that runs.
		s.Deployment.ID = fmt.Sprint("of generation ", v.main.Int("metadata.generation"))
		s.Deployment.Supersede = true
	}
	if by := kubernetes.Autoscaler(in.Facts, v.main); by != "" && !s.ExternallyScaled {
		if s.ExternallyScaled = true; len(s.Deltas) > 0 {
			s.Notes = append(s.Notes, by+" scales it, so instances has no effect")
		}
	}
	if s.ExternallyScaled {
		s.Wanted = s.Instances
	} else if s.Wanted != s.Instances {
		s.Deltas = append(s.Deltas, plan.Delta{Field: "instances", Before: fmt.Sprint(s.Instances),
			After: fmt.Sprint(s.Wanted)})
	}
	return s
}

// Capacity implements app.App. It doesn't add up the nodes: many clusters add nodes when pods don't fit.
func (a App) Capacity(in plan.Input, s app.State) app.Capacity {
	c := app.Capacity{Impossible: s.Impossible, Least: min(s.Running, s.Wanted),
		Accepted: s.Wanted == 0 || a.acceptsGaps}
	d := a.definition()
	if len(d.Objects) == 0 {
		return c
	}
	if live := a.view(in.Facts, a.owned).main; live != nil && s.Wanted != s.Instances {
		c.Guards = kubernetes.Scaling(live, a.completed(live, s.Wanted))
	}
	main := d.Objects[0]
	c.NoHealthCheck = !slices.ContainsFunc(templateOf(main).Items("spec.containers"), func(c object) bool {
		return c["readinessProbe"] != nil
	})
	if s.Replaces {
		c.Least = max(0, min(c.Least, s.Wanted-unavailable(main, s.Wanted)))
		c.Accepted = c.Accepted || main["kind"] == statefulSet.Name
	}
	if s.Exists && slices.ContainsFunc(s.Deltas, func(d plan.Delta) bool {
		return strings.Contains(d.Field, "resources.requests") || strings.HasPrefix(d.Field, "affinity")
	}) {
		c.Unchecked = "the scheduler of Kubernetes decides that"
	}
	return c
}

// unavailable returns how many of n pods an update may take away. Source: ResolveFenceposts in
// pkg/controller/deployment/util.
func unavailable(main object, n int) int {
	if main.Text("spec.strategy.type") == recreate {
		return n
	}
	update := main.Part("spec.strategy.rollingUpdate")
	amount := update.Int("maxUnavailable")
	if percent, err := strconv.Atoi(strings.TrimSuffix(update.Text("maxUnavailable"), "%")); err == nil {
		amount = n * percent / 100
	}
	if update.Int("maxSurge") == 0 && strings.TrimRight(update.Text("maxSurge"), "0%") == "" {
		return cmp.Or(amount, 1)
	}
	return amount
}

// ServesRoutes implements app.SelfRouted.
func (a App) ServesRoutes() bool { return a.ingress }

// Usage implements app.App. Only proxy blocks send requests to its ports, and they retain it themselves.
func (App) Usage(plan.Facts) app.Usage { return app.Usage{} }
