package marathon

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"uuid"
)

// Group is a directory of apps.
type Group struct {
	ID          string `json:"id"`
	EnforceRole bool   `json:"enforceRole"`
}

// state is the wanted state. A change makes a new one; apps and groups in it are never
// modified.
type state struct {
	apps   []*App
	groups []*Group // the first one is /
}

func (s *state) clone() *state { return &state{slices.Clone(s.apps), slices.Clone(s.groups)} }

func (s *state) app(id string) *App {
	if i := slices.IndexFunc(s.apps, func(a *App) bool { return a.ID == id }); i >= 0 {
		return s.apps[i]
	}
	return nil
}

func (s *state) drop(id string) {
	s.apps = slices.DeleteFunc(s.apps, func(a *App) bool { return a.ID == id })
}

// put adds or replaces an app, with the groups above it.
func (s *state) put(a *App, enforce bool) {
	s.ensure(parent(a.ID), enforce)
	if i := slices.IndexFunc(s.apps, func(b *App) bool { return a.ID == b.ID }); i >= 0 {
		s.apps[i] = a
		return
	}
	s.apps = append(s.apps, a)
}

func (s *state) group(id string) *Group {
	if i := slices.IndexFunc(s.groups, func(g *Group) bool { return g.ID == id }); i >= 0 {
		return s.groups[i]
	}
	return nil
}

// ensure makes the groups down to id; those at the top enforce their role where the
// flag new_group_enforce_role says so.
func (s *state) ensure(id string, enforce bool) {
	if s.group(id) != nil {
		return
	}
	if id != "/" {
		s.ensure(parent(id), enforce)
	}
	s.groups = append(s.groups, &Group{ID: id, EnforceRole: enforce && id != "/" && parent(id) == "/"})
}

func parent(id string) string { return absolute(id[:strings.LastIndexByte(id, '/')]) }

// topOf is the name of the group at the top above an app, "" for none.
func topOf(id string) string {
	top, _, grouped := strings.Cut(strings.TrimPrefix(id, "/"), "/")
	if !grouped {
		return ""
	}
	return top
}

// rolesOf are the roles that an app may have, the default first.
func (m *Marathon) rolesOf(id string) []string {
	own := m.flags.text("mesos_role")
	top := topOf(id)
	if top == "" {
		return []string{own}
	}
	g := m.state.group("/" + top)
	if g != nil && g.EnforceRole || g == nil && m.enforces() {
		return []string{top}
	}
	return []string{own, top}
}

func (m *Marathon) enforces() bool { return m.flags.text("new_group_enforce_role") == "top" }

// now is a time as versions have it, later than any before.
func (m *Marathon) now() string {
	t := time.Now().UTC().Truncate(time.Millisecond)
	if !t.After(m.last) {
		t = m.last.Add(time.Millisecond)
	}
	m.last = t
	return stamp(t)
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// layers sorts apps so that each comes after those that it depends on; nil means that the
// dependencies have a cycle.
func layers(apps []*App) [][]*App {
	byID, depth := map[string]*App{}, map[string]int{}
	for _, a := range apps {
		byID[a.ID] = a
	}
	var visit func(a *App) int
	visit = func(a *App) int {
		if d, seen := depth[a.ID]; seen {
			return d // -1 while it is being looked at
		}
		depth[a.ID] = -1
		deepest := 0
		for _, id := range a.Dependencies {
			if on := byID[id]; on != nil {
				d := visit(on)
				if d < 0 {
					return -1
				}
				deepest = max(deepest, d+1)
			}
		}
		depth[a.ID] = deepest
		return deepest
	}
	out := [][]*App{{}}
	for _, a := range apps {
		d := visit(a)
		if d < 0 {
			return nil
		}
		for len(out) <= d {
			out = append(out, nil)
		}
		out[d] = append(out[d], a)
	}
	return out
}

// steps lead from one state to another. restarted names apps that restart without a
// change.
func steps(from, to *state, restarted func(id string) bool) []step {
	var stop, start step
	for _, a := range from.apps {
		if to.app(a.ID) == nil {
			stop.Actions = append(stop.Actions, &action{Action: "StopApplication", App: a.ID})
		}
	}
	for _, a := range to.apps {
		if from.app(a.ID) == nil {
			start.Actions = append(start.Actions, &action{Action: "StartApplication", App: a.ID})
		}
	}
	out := []step{stop, start}
	for _, layer := range layers(to.apps) {
		var s step
		for _, a := range layer {
			switch old := from.app(a.ID); {
			case old == nil:
				s.Actions = append(s.Actions, &action{Action: "ScaleApplication", App: a.ID})
			case restarted(a.ID) || !same(old, a, true):
				s.Actions = append(s.Actions, &action{Action: "RestartApplication", App: a.ID})
			case old.Instances != a.Instances:
				s.Actions = append(s.Actions, &action{Action: "ScaleApplication", App: a.ID})
			}
		}
		out = append(out, s)
	}
	return slices.DeleteFunc(out, func(s step) bool { return len(s.Actions) == 0 })
}

// commit makes next the wanted state and starts the deployment that leads there. It
// returns the id of the deployment, which is over at once where nothing changes.
func (m *Marathon) commit(next *state, version string, force bool, restarted ...string) (string, error) {
	if err := m.consistent(next); err != nil {
		return "", err
	}
	todo := steps(m.state, next, func(id string) bool { return slices.Contains(restarted, id) })
	d := &deployment{ID: uuid.New().String(), Version: version, Steps: todo}
	var locks []*deployment
	stops := true
	for _, a := range d.actions() {
		stops = stops && a.Action == "StopApplication"
		for _, other := range m.deployments {
			if slices.Contains(other.affected(), a.App) && !slices.Contains(locks, other) {
				locks = append(locks, other)
			}
		}
	}
	if len(locks) > 0 && !force && !stops {
		no := say(409, "App is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.")
		for _, l := range locks {
			no.Deployments = append(no.Deployments, deployedID{l.ID})
		}
		return "", no
	}
	for _, l := range locks {
		m.finish(l, "The upgrade has been cancelled")
	}
	for _, id := range d.affected() {
		old, a := m.state.app(id), next.app(id)
		if cmp.Or(a, old).Pod != nil {
			d.Pods = append(d.Pods, id)
		}
		if a == nil {
			m.removed = append(m.removed, m.versions[id]...)
			delete(m.versions, id)
			m.store(appPath(id), nil)
			continue
		}
		changed := *a
		changed.Version, changed.VersionInfo = version, &VersionInfo{version, version}
		if old != nil && same(old, a, true) && !slices.Contains(restarted, id) {
			changed.VersionInfo.LastConfigChangeAt = old.VersionInfo.LastConfigChangeAt
		} else {
			m.numbered(&changed, old, next)
			delete(m.delays, id)
		}
		next.put(&changed, false)
		m.versions[id] = append(m.versions[id], &changed)
		if most := m.flags.number("zk_max_versions"); len(m.versions[id]) > most {
			m.versions[id] = m.versions[id][1:]
		}
		m.store(appPath(id), m.versions[id])
	}
	m.state = next
	m.storeGroups()
	if len(todo) > 0 {
		m.deployments = append(m.deployments, d)
		m.store("state/deployment/"+d.ID, d)
		m.emit("deployment_info", d.event("currentStep", d.Steps[0]))
		m.advance()
	}
	return d.ID, nil
}

// consistent checks what concerns several apps.
func (m *Marathon) consistent(next *state) error {
	if layers(next.apps) == nil {
		return notValid("/", "Dependency graph has cyclic dependencies.")
	}
	for _, a := range next.apps {
		if next.group(a.ID) != nil {
			return notValid("/", "Groups and Applications may not have the same identifier.")
		}
		old := m.state.app(a.ID)
		if own := m.flags.text("mesos_role"); strings.Count(a.ID, "/") == 1 && a.Role != own { // in a group, an app may keep its role
			return notValid("/apps/"+a.ID, "got %s, expected one of: [%s]", a.Role, own)
		}
		if old != nil && old != a && old.resident() && !slices.EqualFunc(old.Container.Volumes, volumesOf(a), sameVolume) {
			return notValid("/app(0)", "Persistent volumes can not be changed!")
		}
	}
	return nil
}

func volumesOf(a *App) []Volume {
	if a.Container == nil {
		return nil
	}
	return a.Container.Volumes
}

func sameVolume(a, b Volume) bool {
	return a.ContainerPath == b.ContainerPath && (a.Persistent == nil) == (b.Persistent == nil) && (a.Persistent == nil || a.Persistent.Size == b.Persistent.Size && a.Persistent.Type == b.Persistent.Type)
}
