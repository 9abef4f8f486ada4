package framework

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
)

// resources are those of one instance, in the order they are made.
func (f *Framework) resources(in *providers.Instance, i Instance) []*plan.Resource {
	var out []*plan.Resource
	host := i.Host.Name
	add := func(sub string, spec plan.Spec, needs ...string) *plan.Resource {
		if x, ok := spec.(linux.File); ok {
			x.Keep = linux.OriginalPath(in.World.Name, x.Path)
			spec = x
		}
		r := in.Resource(fmt.Sprintf("instance[%q].%s", host, sub), host, spec)
		r.Group, r.Needs = string(in.Addr), needs
		out = append(out, r)
		return r
	}
	from := f.bring(host, add, &out)
	needs := append(slices.Clone(from), f.mesosFor(host, add, &out)...)

	changes := slices.Clone(from)
	svc := linux.Service{Name: f.Name, Enabled: linux.On(), Running: linux.On()}
	if !f.bare() {
		svc.WatchPackages = []string{f.Name}
	}
	files, after := f.Files(i), map[string]string{} // by directory: key of the resource that makes it
	if f.directory() {
		d := linux.Directory{Path: f.Directory, Exclusive: true, RemoveUnknown: true}
		for _, x := range files {
			if path.Dir(x.Path) == f.Directory {
				d.Entries = append(d.Entries, path.Base(x.Path))
			}
		}
		after[f.Directory] = add("flags", d, from[0]).Key()
		changes = append(changes, after[f.Directory])
	}
	etc := from[0] // makes the directory of the other files, and removes it after them
	for _, x := range files {
		r := add(x.sub, x.File, cmp.Or(after[path.Dir(x.Path)], from[0]))
		if x.Path == f.EnvironmentPath() || f.directory() && x.Path == f.Directory+"/mesos_role" {
			r.Asks, r.Refuse = f.asksPast(), f.refusePast
		}
		if x.Path == f.SecretsPath() {
			etc = r.Key()
		}
		changes, svc.Watch = append(changes, r.Key()), append(svc.Watch, x.Path)
	}
	if f.backups != "" {
		changes = append(changes, add("backups", linux.Directory{Path: f.backups, Mode: 0o700, Owner: f.user(), Group: f.user()}, from[0]).Key())
	}
	own := map[string]linux.File{}
	if f.Mesos != nil {
		_, own = f.Mesos.TLS(f.tlsDir(), f.user())
	}
	if f.secret {
		own["mesos_secret"] = linux.File{Path: f.secretPath(), Secret: f.password, Mode: 0o400, Owner: f.user(), Group: f.user(), Parents: true}
	}
	if f.pluginConf != nil {
		own["plugin_conf"] = *f.pluginConf
		after[f.pluginDir()] = add("plugins", f.pluginDirectory(), etc).Key()
		changes = append(changes, after[f.pluginDir()])
		for name, x := range f.plugins {
			own[plugin(name)] = x
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		r := add(name, own[name], cmp.Or(after[path.Dir(own[name].Path)], etc))
		changes, svc.Watch = append(changes, r.Key()), append(svc.Watch, own[name].Path)
	}
	if store := f.stores[host]; store != nil {
		changes, svc.Watch = append(changes, store.Resource), append(svc.Watch, store.Path)
	}
	service := Service{Service: svc, f: f, i: i}
	if !f.directory() {
		service.delay = add("restart_delay", f.restartDelay(), from[0]).Key()
		changes = append(changes, service.delay)
	}
	s := add("service", service, needs...)
	s.Triggers = changes

	g := add("gate", gate{f, i}, s.Key())
	g.Gate, g.Triggers, g.In = true, []string{s.Key()}, []string{f.Ready()}
	if f.Mesos != nil {
		g.Triggers = append(g.Triggers, f.Mesos.Restarted)
	}
	return out
}
