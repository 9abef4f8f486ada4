package apps

import (
	"math"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// This file remembers the declared apps, for the checks that concern more than one.

// declare records that an app is declared. Otherwise an app whose Marathon's block was renamed
// would be removed, as if its own block were gone. declare returns another app that can't exist
// beside this one, "" for none: no app can have the name of a group.
func (m *Marathons) declare(a App) (other string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.declared == nil {
		m.declared, m.apps = map[string]string{}, map[string]App{}
	}
	for _, s := range a.API.Servers {
		base := s.URL + list
		if in := m.declared[base+a.id]; in != "" && in != a.id {
			other = in
		}
		m.declared[base+a.id], m.apps[base+a.id] = a.id, a
		for group := path.Dir(a.id); group != "/"; group = path.Dir(group) {
			if m.declared[base+group] == group {
				other = group
			} else {
				m.declared[base+group] = a.id
			}
		}
	}
	return other
}

// ring records the dependencies of a declared app. It returns one that depends on the app itself,
// directly or not, and "" for none.
func (m *Marathons) ring(a App) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.needs == nil {
		m.needs = map[string]map[string][]string{}
	}
	needs := m.needs[a.Platform.Name]
	if needs == nil {
		needs = map[string][]string{}
		m.needs[a.Platform.Name] = needs
	}
	list, _ := a.def["dependencies"].([]any)
	needs[a.id] = providers.SortedSet(providers.Map(list, func(id any) string { return absolute(text(id)) }))
	passed := map[string]bool{}
	var leads func(id string) bool
	leads = func(id string) bool {
		if id == a.id || passed[id] {
			return id == a.id
		}
		passed[id] = true
		return slices.ContainsFunc(needs[id], leads)
	}
	id, _ := providers.First(needs[a.id], leads)
	return id
}

// claims are amounts of something. An app may be evaluated again, so each keeps the sum that it had at first.
type claims struct {
	total  float64
	before map[string]float64 // by id of the app
}

// claim adds what an app needs of something, and returns the sum with the apps that were declared before it.
func (m *Marathons) claim(a App, what string, amount float64) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := [2]string{a.Platform.Name, what}
	if m.claimed == nil {
		m.claimed = map[[2]string]*claims{}
	}
	if m.claimed[key] == nil {
		m.claimed[key] = &claims{before: map[string]float64{}}
	}
	c := m.claimed[key]
	if _, again := c.before[a.id]; !again {
		c.before[a.id] = c.total
		c.total += amount
	}
	return math.Round((c.before[a.id]+amount)*1000) / 1000
}

// declares reports whether an app that is to be removed is declared on a Marathon whose block has
// another name than in its claim.
func (m *Marathons) declares(a App) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(a.API.Servers, func(s steps.Server) bool {
		return m.declared[s.URL+list+a.id] == a.id && m.apps[s.URL+list+a.id].Platform.Name != a.was
	})
}

// declaredElsewhere reports whether an app that is to be removed is declared on the same Marathon at
// another address. A version is the millisecond of an app's last change, so it identifies the app.
func (a App) declaredElsewhere(s shown, lanes map[string]plan.Facts) bool {
	for _, other := range a.seen.named(a.id) {
		// Blocks that install Marathon never share one, and a move changes both sides at the same moment.
		if a.Scheduler != nil && other.Scheduler != nil && a.Platform.Name != other.Platform.Name {
			continue
		}
		for _, facts := range lanes {
			there, _, _ := other.read(facts)
			if other.Platform.Name != a.was && there.def != nil && there.Version == s.Version {
				return true
			}
		}
	}
	return false
}

// named returns the declared apps with an id, on all Marathons.
func (m *Marathons) named(id string) (apps []App) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.apps {
		if a.id == id {
			apps = append(apps, a)
		}
	}
	return apps
}

// app returns a declared app, the zero value if no block declares it.
func (m *Marathons) app(p Platform, id string) App {
	m.mu.Lock()
	defer m.mu.Unlock()
	if url := p.API.Servers[0].URL + list + id; m.declared[url] == id {
		return m.apps[url]
	}
	return App{}
}

// all returns the declared apps of a Marathon, in no order.
func (m *Marathons) all(p Platform) (out []App) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for url, a := range m.apps {
		if url == p.API.Servers[0].URL+list+a.id && m.declared[url] == a.id {
			out = append(out, a)
		}
	}
	return out
}
