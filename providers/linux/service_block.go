package linux

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// ServiceBlock is the schema of the service block, without what package daemon adds to it.
type ServiceBlock struct {
	Name    providers.Attr[string]             `cf:"name" doc:"name of the unit or job, or an alias; default: the block's label"`
	Enabled providers.Attr[bool]               `cf:"enabled" doc:"start the service at boot; default: true"`
	Running providers.Attr[bool]               `cf:"running" doc:"keep the service running; default: true"`
	Masked  providers.Attr[bool]               `cf:"masked" doc:"mask the service, so that nothing can start it"`
	Restart providers.Attr[providers.Refs]     `cf:"restart_on" doc:"restart when these blocks or paths change, or its unit file and drop-ins"`
	Reload  providers.Attr[providers.Refs]     `cf:"reload_on" doc:"reload when these blocks or paths change"`
	Settle  providers.Attr[providers.Duration] `cf:"settle" doc:"how long the service must keep running after a start; default: 2s"`
	DropIns []dropInBlock                      `cf:"drop_in,block" doc:"a drop-in file for the service's unit"`
}

type dropInBlock struct {
	Name    string                 `cf:",label"`
	Range   diag.Range             `cf:",range"`
	Content providers.Attr[string] `cf:"content,required" doc:"sections of the unit, such as [Service]"`
}

// Expand makes the service and its drop-ins on each host.
func (b *ServiceBlock) Expand(in *providers.Instance) (providers.Expansion, diag.List) {
	name := b.Name.Or(in.Label)
	var ds diag.List
	if name == "" || strings.ContainsAny(name, " \t\n/'\"$;&|") || strings.HasPrefix(name, "-") {
		ds = append(ds, diag.Errorf(b.Name.Place(in.Range), "Not a name of a service", "Invalid service name %q.", name)...)
	}
	masked := b.Masked.V
	if masked && b.Running.V {
		ds = append(ds, diag.Errorf(b.Masked.At, "Masked, but running", "A masked service can't run. Remove running or masked.")...)
	}
	if masked && b.Enabled.V {
		ds = append(ds, diag.Errorf(b.Masked.At, "Masked, but enabled", "A masked service can't start at boot. Remove enabled or masked.")...)
	}
	seen := map[string]bool{}
	for _, d := range b.DropIns {
		if d.Name == "" || strings.ContainsAny(d.Name, "/ \t\n") {
			ds = append(ds, diag.Errorf(d.Range, "Not a name of a file", "Invalid drop-in name %q: it becomes a file name, so it must not contain slashes or spaces.", d.Name)...)
		}
		if seen[d.Name] {
			ds = append(ds, diag.Errorf(d.Range, "Duplicate block", "This service already has a drop-in %q.", d.Name)...)
		}
		seen[d.Name] = true
	}
	out, ds := forHosts(in, ds, func(m *maker, lane string) { b.add(m, name, lane) })
	return named(out, name), ds
}

func (b *ServiceBlock) add(m *maker, name, lane string) {
	running, enabled := b.Running.Or(!b.Masked.V), b.Enabled.Or(!b.Masked.V)
	s := Service{Name: name, Running: &running, Settle: b.Settle.V.Duration}
	if !b.Masked.V {
		s.Enabled = &enabled
	}
	if b.Masked.Set {
		s.Masked = &b.Masked.V
	}
	restart, reload := Resolve(m.in, lane, b.Restart.V), Resolve(m.in, lane, b.Reload.V)
	s.Watch, s.WatchPackages = restart.Paths, restart.Packages
	s.ReloadWatch, s.ReloadOn = reload.Paths, reload.Keys
	triggers := append(restart.Keys, reload.Keys...)
	for _, d := range b.DropIns {
		f := File{Path: dropInPath(name, d.Name), Content: []byte(d.Content.V), Parents: true}.OfDaemon(m.in.World.Name)
		part := fmt.Sprintf("drop_in[%q]", d.Name)
		r := m.add(part, lane, f)
		r.Source, r.Words.Undo = d.Range, pathUndo{f, part, part}.explainer
		triggers = append(triggers, r.Key())
		s.Watch, s.UnitFiles = append(s.Watch, f.Path), true
	}
	r := m.add("", lane, s)
	r.Triggers, r.RecordedTriggers = triggers, append(restart.Unseen, reload.Unseen...)
}

// dropInPath is where systemd reads additions to a unit (systemd.unit(5)); a
// plain name is that of a service.
func dropInPath(unit, name string) string {
	if !strings.Contains(unit, ".") {
		unit += ".service"
	}
	return "/etc/systemd/system/" + unit + ".d/" + name + ".conf"
}
