package framework

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

// declared is a framework as its Mesos cluster sees it.
type declared struct {
	*Framework
	resources []*plan.Resource
}

var _ mesos.Framework = declared{}

// isSecret reports whether a resource is the file with an instance's secret for the masters.
func (d declared) isSecret(r *plan.Resource) bool {
	file, ok := r.Spec.(linux.File)
	return ok && file.Path == d.secretPath()
}

// State implements mesos.Framework.
func (d declared) State(lanes map[string]plan.Facts) mesos.FrameworkState {
	s := mesos.FrameworkState{Addr: d.Addr, Name: d.frameworkName(), StartTimeout: d.start, Planned: true}
	if d.secret {
		s.Principal = d.principal
	}
	for _, host := range d.Hosts() {
		_, read := pastFile(d.SecretsPath()).In(lanes[host])
		s.Planned = s.Planned && read
		if was := d.past(lanes[host]); read && d.active(lanes[host]) {
			s.Runs, s.Name = true, cmp.Or(was["framework_name"], d.Name)
			s.Moves = differs(was["master"], d.Flags["master"].Value) || differs(was["mesos_role"], d.Role)
		}
	}
	for _, r := range d.resources {
		if !d.isSecret(r) {
			continue
		}
		c := r.Compare(plan.Input{Facts: lanes[r.Lane]})
		switch {
		case c.Action == plan.Update && slices.ContainsFunc(c.Deltas, func(d plan.Delta) bool { return d.Secret() }):
			s.Secret = plan.Update
		case c.Action == plan.Create: // a new instance doesn't hide that the others have an old secret
			s.Secret = cmp.Or(s.Secret, plan.Create)
		}
	}
	return s
}

// differs reports whether a flag changes. An adopted instance may have it in an unknown place.
func differs(was, declared string) bool { return was != "" && was != declared }

func (s *Software) active(facts plan.Facts) bool {
	service, _ := steps.Service{Name: s.Name}.In(facts)
	return service.Running()
}

// Watch implements mesos.Framework. One instance is enough: if the masters refuse the leader, each
// instance is elected in turn, and exits.
func (d declared) Watch(wait steps.WaitFor, lanes map[string]plan.Facts) []plan.Operation {
	at := slices.IndexFunc(d.Hosts(), func(host string) bool { return d.active(lanes[host]) })
	if at < 0 {
		return nil
	}
	wait.Queries, wait.Fails, wait.Logs = append(slices.Clip(wait.Queries), d.askExit()), d.fails, d.Name
	return []plan.Operation{
		steps.Delegate{What: wait.Describe(), Lane: d.Hosts()[at], Ops: []plan.Operation{wait}, Optional: true},
	}
}

// Test implements mesos.Framework. A framework whose files change may not answer as declared before its own step,
// which ends with the same test.
func (d declared) Test(lanes map[string]plan.Facts) []plan.Operation {
	host, runs := providers.First(d.Hosts(), func(host string) bool { return d.active(lanes[host]) })
	fileChanges := func(r *plan.Resource) bool {
		_, isFile := r.Spec.(linux.File)
		return isFile && r.Compare(plan.Input{Facts: lanes[r.Lane]}).Action != plan.None
	}
	if !runs || d.StartTask == nil || slices.ContainsFunc(d.resources, fileChanges) {
		return nil
	}
	return []plan.Operation{
		steps.Delegate{What: "have " + d.Addr + " start a task", Lane: host, Ops: d.StartTask, Optional: true},
	}
}

// KeepSecret implements mesos.Framework. An instance reads its secret when it is elected, and the
// leader exits when the leading master restarts. So the next leader has the new secret just when the
// masters have it. Other changes restart the instances before the file is written.
func (d declared) KeepSecret(lanes map[string]plan.Facts, write bool) map[string]*plan.Resource {
	others := map[string]*plan.Resource{}
	if d.State(lanes).Secret == plan.Create { // its old secret is elsewhere, and no restart can keep it
		for _, r := range d.resources {
			others[r.Key()] = nil
		}
		return others
	}
	for _, r := range d.resources {
		if d.isSecret(r) {
			others[r.Key()] = nil
			if write {
				last := *r
				last.Group = ""
				last.Needs = append(slices.Clip(r.Needs), d.Ready())
				others[r.Key()] = &last
			}
		}
	}
	for _, r := range d.resources {
		if service, ok := r.Spec.(daemon.Service); ok {
			quiet := *r
			service.Unwatch(d.secretPath())
			quiet.Spec = service
			quiet.Triggers = slices.DeleteFunc(slices.Clone(r.Triggers), func(key string) bool {
				_, isSecret := others[key]
				return isSecret
			})
			others[r.Key()] = &quiet
		}
	}
	return others
}
