package run

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/api"
)

// resourcesOf are the resources of a configuration with specs of one type.
func resourcesOf[S plan.Spec](res *eval.Result) (list []*plan.Resource) {
	for _, r := range res.Desired.Resources {
		if _, ok := r.Spec.(S); ok {
			list = append(list, r)
		}
	}
	return list
}

func apps(res *eval.Result) []*plan.Resource { return resourcesOf[app.Resource](res) }
func jobs(res *eval.Result) []*plan.Resource { return resourcesOf[app.JobResource](res) }

// AppNames are the apps of a configuration as commands take them, and JobNames the jobs: the
// labels of their blocks, with the keys of instances.
func AppNames(res *eval.Result) []string { return labels("app", apps(res)) }
func JobNames(res *eval.Result) []string { return labels("job", jobs(res)) }

func labels(block string, list []*plan.Resource) (out []string) {
	for _, r := range list {
		out = append(out, strings.TrimPrefix(string(r.Addr), block+"."))
	}
	return out
}

// reached moves apps or jobs to the first host of their platform that is reachable.
func (o *opened) reached(ctx context.Context, list ...*plan.Resource) []*plan.Resource {
	reachable := map[string]bool{}
	return plan.AssignReachableLanes(list, func(lane string) bool {
		if _, tried := reachable[lane]; !tried {
			_, errs := o.read(ctx, map[string][]plan.Query{lane: nil}) // a login doesn't prove that the shell works
			reachable[lane] = len(errs) == 0
		}
		return reachable[lane]
	})
}

// through reaches the platform of an app or a job from any of its hosts, also if one is lost later.
func (o *opened) through(r *plan.Resource) *api.Failover {
	others := r.Via[slices.Index(r.Via, r.Lane)+1:]
	lanes := o.lanes
	lanes.bundle = nil // its hosts don't send requests
	return &api.Failover{Lanes: lanes, Names: append([]string{r.Lane}, others...)}
}

// workload returns the app or the job of a resource.
func workload(r *plan.Resource) app.Workload {
	if j, ok := r.Spec.(app.JobResource); ok {
		return j.Job
	}
	return r.Spec.(app.Resource).App
}

// named finds a declared app or job, on a lane that answers.
func (o *opened) named(ctx context.Context, block, name string) (*plan.Resource, diag.List) {
	if r := o.declared(block, name); r != nil {
		return o.reached(ctx, r)[0], nil
	}
	known := AppNames(o.config)
	if block == app.Jobs {
		known = JobNames(o.config)
	}
	hint := cmp.Or(meant(name, known),
		" To change an undeclared one, declare it first: clusterform adopt writes its block.")
	return nil, Problem("Unknown "+block, "The configuration declares no %s %q.%s", block, name, hint)
}

// meant suggests a name in the form in which commands take it, without quotes.
func meant(name string, known []string) string {
	if near := diag.Suggest(name, known); near != "" {
		return " Did you mean " + near + "?"
	}
	return ""
}
