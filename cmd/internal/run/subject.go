package run

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/diagnosis"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// This file finds the app, job, host or daemon that a user has typed.

// Subjects are the declared names that status and logs take.
func Subjects(res *eval.Result) []string {
	return slices.Concat(AppNames(res), JobNames(res), res.Members())
}

// declared finds an app or a job by its address, its label, or its name on the platform; nil for none.
func (o *opened) declared(block, name string) *plan.Resource {
	list := apps(o.config)
	if block == app.Jobs {
		list = jobs(o.config)
	}
	for i, label := range labels(block, list) {
		r := list[i]
		if own := workload(r).Name(); name == string(r.Addr) || name == label || name == own || "/"+name == own {
			return r
		}
	}
	return nil
}

// declaredHost finds a host by its name, its block's address, or its address in the network; "" for none.
func (o *opened) declaredHost(name string) string {
	if short := strings.TrimPrefix(name, "host."); o.config.Hosts[short] != nil {
		return short
	}
	for _, host := range o.config.Members() {
		if h := o.config.Hosts[host]; name == string(h.Addr) || slices.Contains(h.Names(), name) {
			return host
		}
	}
	return ""
}

// findWorkload returns the app or job with a name, on a lane that answers; nil for none. It asks the platforms for
// undeclared ones, unless a host or a daemon has that name. block is "" for both kinds.
func (o *opened) findWorkload(ctx context.Context, block, name string) *plan.Resource {
	kinds := []string{app.Apps, app.Jobs}
	if block != "" {
		kinds = []string{block}
	}
	for _, kind := range kinds {
		if r := o.declared(kind, name); r != nil {
			return o.reached(ctx, r)[0]
		}
	}
	if block == "" && (o.declaredHost(name) != "" || len(daemonHosts(o.config, name)) > 0) {
		return nil
	}
	if r := o.undeclaredApp(ctx, strings.TrimPrefix(name, "app.")); r != nil && block != app.Jobs {
		return r
	}
	if block == app.Apps {
		return nil
	}
	return o.undeclaredJob(ctx, strings.TrimPrefix(name, "job."))
}

func (o *opened) undeclaredApp(ctx context.Context, name string) *plan.Resource {
	for _, r := range o.reached(ctx, o.config.Desired.Reporters...) {
		platform, lists := r.Spec.(diagnosis.Bystanders)
		if !lists {
			continue
		}
		facts, _ := o.asking(ctx, r)(r.Spec.Queries()...) // a silent platform has no apps
		for _, a := range platform.Undeclared(facts) {
			if a.Name() == name || a.Name() == "/"+name {
				return &plan.Resource{Addr: plan.Addr(a.Name()), Lane: r.Lane, Via: r.Via, Spec: app.Resource{App: a}}
			}
		}
	}
	return nil
}

func (o *opened) undeclaredJob(ctx context.Context, name string) *plan.Resource {
	handles := o.config.Handles()
	for _, address := range slices.Sorted(maps.Keys(handles)) {
		platform, lists := handles[address].(app.Catalog)
		if !lists {
			continue
		}
		job, isJob := platform.Named(name).(app.Job)
		hosts, _ := platform.Reach()
		if !isJob || len(hosts) == 0 {
			continue
		}
		r := &plan.Resource{Addr: plan.Addr(name), Lane: hosts[0], Via: hosts[1:], Spec: app.JobResource{Job: job}}
		r = o.reached(ctx, r)[0]
		if facts, _ := o.asking(ctx, r)(job.Queries()...); job.Compare(plan.Input{Facts: facts}).Exists {
			return r
		}
	}
	return nil
}

// daemonsOf returns the names of the services that are declared to run, by host.
func daemonsOf(res *eval.Result) map[string][]string {
	byHost := map[string][]string{}
	for _, r := range res.Desired.Resources {
		if s, runs := daemon.ServiceOf(r); runs && !slices.Contains(byHost[r.Lane], s.Name) {
			byHost[r.Lane] = append(byHost[r.Lane], s.Name)
		}
	}
	return byHost
}

// daemonHosts returns the hosts that run a service, each with its own name for it.
func daemonHosts(res *eval.Result, name string) map[string][]string {
	byHost := map[string][]string{}
	for _, r := range res.Desired.Resources {
		if s, _ := daemon.ServiceOf(r); daemon.IsNamed(r, name) {
			byHost[r.Lane] = []string{s.Name}
		}
	}
	return byHost
}

// hostsRunning returns those of some hosts that run a service.
func hostsRunning(res *eval.Result, name string, hosts []string) ([]string, diag.List) {
	runs := daemonHosts(res, name)
	if found := providers.Filter(hosts, func(host string) bool { return runs[host] != nil }); len(found) > 0 {
		return found, nil
	}
	var known []string
	declared := daemonsOf(res)
	for _, host := range hosts {
		known = append(known, declared[host]...)
	}
	detail := "The configuration declares no daemon there."
	if known != nil {
		detail = "The declared daemons there are " + diag.Listed(providers.SortedSet(known), 20) + "."
	}
	return nil, Problem("Unknown daemon", "No daemon %q runs on %s. %s", name, diag.Listed(hosts, 5), detail)
}

// unknownSubject is the error for a name that nothing has.
func unknownSubject(res *eval.Result, name string, more ...string) diag.List {
	return Problem("Unknown name", "There is no app, job or host %q, and no directory with that name has a "+
		"configuration.%s clusterform status lists the names.", name, meant(name, append(Subjects(res), more...)))
}
