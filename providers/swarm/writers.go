package swarm

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Docker lets any number of containers write to one volume or directory, and few databases survive that. This file
// finds the data that a change gives a second writer.

// serviceLabel has the name of the service of a task's container.
const serviceLabel = "com.docker.swarm.service.name"

// inVolume matches the directory in which an engine keeps a volume. That of all volumes doesn't count: tools such as
// Portainer mount it.
var inVolume = lazy.Compile(`^/(?:.*/)?volumes/([^/]+)/_data(/|$)|^/.*docker/volumes/([^/]+)$`)

// place returns the name of a volume, or the directory that a mount or the driver local binds.
func (m mount) place() string {
	dir := m.Source
	if device := m.VolumeOptions.DriverConfig.Options.Device; path.IsAbs(device) {
		dir = device
	}
	return path.Clean(inVolume.ReplaceAllString(path.Join(dir, m.VolumeOptions.Subpath), "$1$2$3"))
}

// overlaps reports whether two mounts have files in common. Some templates give each service a source of its own.
func (m mount) overlaps(other mount) bool {
	own := func(field string) bool { return strings.Contains(m.Source, field) }
	if slices.ContainsFunc([]string{".Service.Name", ".Service.ID", ".Task.Name", ".Task.ID"}, own) {
		return false
	}
	a, b := m.place()+"/", other.place()+"/"
	return m.same(other) && m.VolumeOptions.Subpath == other.VolumeOptions.Subpath ||
		strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// expandsTo reports whether the templates for a service's name and for a slot can give a mount the source of another.
func (m mount) expandsTo(service string, other mount) bool {
	if !anyTemplate.MatchString(m.Source) {
		return false
	}
	named := nameTemplate.ReplaceAllLiteralString(m.Source, service)
	parts := providers.Map(slotTemplate.Split(named, -1), regexp.QuoteMeta)
	source := regexp.MustCompile("^" + strings.Join(parts, `\d+`) + "$")
	return m.VolumeOptions.Subpath == other.VolumeOptions.Subpath && source.MatchString(other.Source)
}

func askRealPath(dir string) steps.Output {
	return steps.Output{Script: "readlink -f " + steps.Quote(dir)}
}

// resolved returns a mount with the directory that its volume has on a host, and without symbolic links.
func (s *Swarm) resolved(q *plan.Inquiry, host string, m mount) mount {
	dir := &m.Source
	if m.isVolume() && !anyTemplate.MatchString(m.Source) {
		options := &m.VolumeOptions.DriverConfig.Options
		options.Device = cmp.Or(s.volumeOn(q, host, m.Source).Options.Device, options.Device)
		dir = &options.Device
	}
	if path.IsAbs(*dir) {
		f, _ := q.AskBeyond(host, askRealPath(*dir))
		answer, _ := askRealPath(*dir).In(f)
		*dir = cmp.Or(answer.String(), *dir)
	}
	return m
}

// written returns the mounts with local data that tasks can change. Sockets and logs are made for several writers.
func written(mounts []mount) []mount {
	return providers.Filter(mounts, func(m mount) bool {
		return m.isLocal() && !m.ReadOnly && (m.isVolume() || providers.UseOf(m.Source) == providers.DataPath)
	})
}

// arrivals returns the data that the tasks of a service may begin to write on a node. Tasks that could already run
// there with a mount share it as they did before.
func (u Update) arrivals(before, after node) []mount {
	if !u.To.admits(after) || u.Tasks == 0 && u.To.Mode.Global == nil {
		return nil
	}
	return providers.Filter(written(u.To.data()), func(m mount) bool {
		return len(u.Nodes) == 0 || !u.From.admits(before) || !slices.ContainsFunc(written(u.From.mounts()), m.same)
	})
}

// secondWriters finds the data that the service may write beside another service, or a container on a declared node.
func (d Deployment) secondWriters(q *plan.Inquiry, after nodes, planned []Update) (effects []plan.Effect) {
	if !d.update.To.HasData() {
		return nil
	}
	for i, n := range d.nodes {
		for _, m := range d.update.arrivals(n, after[i]) {
			if writers := d.writers(q, n, m); writers != nil {
				effects = append(effects, d.sharing(m, n, writers))
			} else if writers := d.newcomers(planned, n, after[i], m); writers != nil {
				effects = append(effects, asDeclared(d.sharing(m, n, writers)))
			}
		}
		for _, m := range d.update.doubled(after, after[i]) {
			e := d.sharing(m, n, []string{"another of its tasks"})
			if d.update.From.Name == "" {
				e = asDeclared(e)
			}
			covers := func(other plan.Effect) bool { return other.Object == e.Object && other.Needs != "" }
			if !slices.ContainsFunc(effects, covers) {
				effects = append(effects, e)
			}
		}
	}
	return append(effects, d.update.overlapping()...)
}

var writersStartTogether = plan.Rule{Kind: plan.Shares,
	When: "Two apps that start in the same run, or two tasks of a new app, may write to the same volume or " +
		"directory.",
	Unchecked: "a swarm that doesn't exist yet"}

// asDeclared names writers that are all new. The configuration declares them, and may start them in any new swarm.
func asDeclared(e plan.Effect) plan.Effect { return writersStartTogether.On(e.Object, e.Detail, "") }

// stopWait is how long Swarm waits for an old task before it starts the successor (defaultOldTaskTimeout in
// manager/orchestrator/restart of SwarmKit).
const stopWait = time.Minute

var tasksOverlap = plan.Rule{Kind: plan.Shares,
	When: "An old and a new task may write to the same local data during an update: it is `start-first`, or " +
		"`stop_grace` is longer than the minute that Swarm waits."}

// overlapping names the data that old and new tasks may write together. Every update of such a service does so, so this
// needs no consent.
func (u Update) overlapping() (effects []plan.Effect) {
	var why string
	switch {
	case !u.Replaces || len(u.Nodes) == 0:
		return nil
	case u.To.UpdateConfig.Order == "start-first":
		why = `a new task starts before the old one stops; update_order = "stop-first" prevents that`
	case u.From.TaskTemplate.ContainerSpec.StopGracePeriod > stopWait:
		why = "Swarm waits only a minute for the old task, whose stop_grace is longer; scale it to 0 first"
	default:
		return nil
	}
	for _, m := range written(u.To.data()) {
		if slices.ContainsFunc(u.From.mounts(), m.same) && !taskIdentity.MatchString(m.Source) {
			effects = append(effects, tasksOverlap.On(fmt.Sprintf("%s during the update", m), why, ""))
		}
	}
	return effects
}

// doubled returns the data on a node that may get a second task of a service with more tasks than nodes, because the
// service grows or begins to write there.
func (u Update) doubled(all nodes, n node) []mount {
	if u.To.Mode.Global != nil || !u.To.admits(n) || u.Tasks <= len(providers.Filter(all, u.To.admits)) {
		return nil
	}
	here := providers.Filter(u.Nodes, func(id string) bool { return id == n.ID })
	grows := u.Tasks > len(u.Nodes) && (len(here) == 1 || len(u.Nodes) == 0)
	return providers.Filter(written(u.To.data()), func(m mount) bool {
		isNew := !slices.ContainsFunc(written(u.From.mounts()), m.same)
		return (grows || isNew) && !strings.Contains(m.Source, ".Task.")
	})
}

// newcomers names the other services that the plan lets write to the data of a mount on a node.
func (d Deployment) newcomers(planned []Update, before, after node, m mount) (names []string) {
	for _, u := range planned {
		rival := u.To.Name != d.update.To.Name && slices.ContainsFunc(u.To.mounts(), m.overlaps)
		if rival && slices.ContainsFunc(u.arrivals(before, after), m.overlaps) {
			names = append(names, "the service "+u.To.Name)
		}
	}
	return names
}

// writers names the services and containers that write to the data of a mount on a node.
func (d Deployment) writers(q *plan.Inquiry, n node, m mount) (names []string) {
	host, declared := d.swarm.hostOf(n)
	overlaps := func(other mount) bool {
		return m.overlaps(other) || m.expandsTo(d.update.To.Name, other) ||
			declared && d.swarm.resolved(q, host, m).overlaps(d.swarm.resolved(q, host, other))
	}
	for _, other := range d.others {
		shares := func(x mount) bool { return overlaps(x) || x.expandsTo(other.From.Name, m) }
		if slices.Contains(other.Nodes, n.ID) && slices.ContainsFunc(written(other.From.mounts()), shares) {
			names = append(names, "the service "+other.From.Name)
		}
	}
	if !declared {
		return names
	}
	type container struct {
		Names  []string
		Labels map[string]string
		Mounts []struct {
			Type, Name, Source string
			RW                 bool
		}
	}
	list := d.swarm.local("/containers/json")
	f, _ := q.AskBeyond(host, list)
	containers, _ := Read[[]container](f, list) // an engine that doesn't answer starts no task either
	for _, c := range containers {
		var mounts []mount
		for _, x := range c.Mounts {
			mounts = append(mounts, mount{Type: x.Type, Source: cmp.Or(x.Name, x.Source), ReadOnly: !x.RW})
		}
		if c.Labels[serviceLabel] == "" && slices.ContainsFunc(written(mounts), overlaps) {
			names = append(names, "the container "+strings.TrimPrefix(strings.Join(c.Names, " "), "/"))
		}
	}
	return names
}

func (d Deployment) sharing(m mount, n node, writers []string) plan.Effect {
	return app.SecondWriter(fmt.Sprintf("%s on %s", m, n.name()), "the service "+d.update.To.Name, writers)
}
