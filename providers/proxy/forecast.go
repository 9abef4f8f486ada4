package proxy

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// What a proxy serves follows from its files and from the apps of its platforms. This file finds both as
// they are before and after a plan, and effects.go compares the results.

const (
	settingsPath  = table.ConfigDir + "/" + table.SettingsFile
	platformsPath = table.ConfigDir + "/" + table.PlatformsFile
	statePath     = table.StateDir + "/" + table.StateFile
)

// decisive are the files that decide what a proxy serves. The first one that changes shows the effects.
var decisive = []string{tablePath, settingsPath, platformsPath, followerPath, namesPath}

// appChange is a change that deploys or removes an app.
type appChange struct {
	plan.Planned
	app.Transition
}

// changesLabels reports whether an update changes or removes a label of marathon-lb.
func (c appChange) changesLabels() bool {
	for name, before := range c.Before.Labels {
		if c.Redefines && strings.HasPrefix(name, table.LabelPrefix) && c.After.Labels[name] != before {
			return true
		}
	}
	return false
}

// forecast is what a plan does to the proxy on one host.
type forecast struct {
	q        *plan.Inquiry
	lane     string
	declared routes                  // its proxy is nil if the block is gone
	files    map[string]plan.Planned // by path
	apps     map[string]appChange    // by ID

	// between is the state in which the apps have changed, and the table has only got its new protections.
	before, between, after served
	// known are the platforms whose present apps could be read.
	known []string
	// undated are the addresses whose next owner depends on a date that the plan can't read.
	undated []string
}

// effectsOn implements providers.Provider.Effects. A plan for one app knows only that resource.
func effectsOn(declared []*plan.Resource) plan.JointEffects {
	return func(q *plan.Inquiry) map[string][]plan.Effect { return findEffects(q, declared) }
}

func findEffects(q *plan.Inquiry, declared []*plan.Resource) map[string][]plan.Effect {
	hosts := map[string]*forecast{}
	on := func(lane string) *forecast {
		if hosts[lane] == nil {
			hosts[lane] = &forecast{q: q, lane: lane, files: map[string]plan.Planned{}, apps: map[string]appChange{}}
		}
		return hosts[lane]
	}
	for _, r := range declared {
		if s, ok := r.Spec.(routes); ok {
			on(r.Lane).declared = s
		}
	}
	for _, c := range q.Planned {
		for _, path := range steps.FilesOf(c.Change.Ops) {
			if slices.Contains(decisive, path) {
				on(c.Lane).files[path] = c
			}
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	out := map[string][]plan.Effect{}
	changes := appChanges(q)
	for _, lane := range slices.Sorted(maps.Keys(hosts)) {
		f := hosts[lane]
		for _, c := range changes {
			concerns := len(f.files) > 0 || slices.Contains(f.declared.platforms, c.App.Platform)
			if f.declared.proxy != nil && concerns || c.App.OwnAddresses != nil {
				f.apps[c.App.ID()] = c
			}
		}
		if len(f.files)+len(f.apps) > 0 {
			f.read()
			f.report(out)
		}
	}
	reportRelocations(hosts, out)
	return out
}

func appChanges(q *plan.Inquiry) (out []appChange) {
	for _, c := range q.Planned {
		if t, isApp := c.Change.Transition.(app.Transition); isApp && (t.Redefines || t.Arrives || t.Removed) {
			out = append(out, appChange{c, t})
		}
	}
	return out
}

// load decodes a file on the host. It reports whether it could, or there is no such file.
func (f *forecast) load(path string, into any) bool {
	query := steps.File{Path: path, Content: mostBytes}
	facts, _ := f.q.Ask(f.lane, query)
	have, read := query.In(facts)
	return read && have.Error == "" && (have.Kind == steps.Absent || json.Unmarshal(have.Content, into) == nil)
}

// planned returns the content of a file after the plan.
func planned[T any](f *forecast, path string, present, declared T) (content T) {
	c, changes := f.files[path]
	if !changes {
		return present
	}
	for _, op := range c.Change.Ops {
		switch op := op.(type) {
		case steps.WriteFile:
			content = declared
		case steps.Restore:
			_ = json.Unmarshal(f.kept(op, mostBytes).Content, &content) // there may have been no such file
		}
	}
	return content
}

// followerState is a part of table.StateFile.
type followerState struct {
	Platforms map[string]struct{ Apps []feed.App }
	Seniors   []string
}

// read fills in before and after. Files that can't be read count as being as declared.
func (f *forecast) read() {
	p := f.declared.proxy
	if p == nil {
		p = &proxy{}
		if f.q.Rollback { // it may bring back a removed proxy, whose follower has left no state
			p.followed = app.Platforms(f.q.Declared)
		}
	}
	var before, after inputs
	var state followerState
	f.load(statePath, &state)
	before.follower, after.follower = f.followers()
	if !f.load(settingsPath, &before.settings) {
		before.settings = p.settings
	}
	if !f.load(tablePath, &before.table) {
		before.table = f.declared.list
	}
	before.table = valid(before.table)
	before.seniors = state.Seniors
	followed := p.platforms
	if state.Platforms != nil {
		followed = slices.Collect(maps.Keys(state.Platforms))
	}
	before.apps = f.appsOn(followed, p, state)

	after.settings = planned(f, settingsPath, before.settings, p.settings)
	if after.exists() {
		after.table = valid(planned(f, tablePath, before.table, f.declared.list))
	}
	if f.isNew() {
		clear(before.apps)
	}
	after.seniors = state.Seniors
	if _, changes := f.files[platformsPath]; changes {
		followed = providers.Map(planned(f, platformsPath, nil, p.access), func(a feed.Access) string { return a.Name })
	}
	after.apps = f.appsOn(followed, p, state)
	after.numbers = app.ContainerPorts(f.q.Declared)
	before.numbers = maps.Clone(after.numbers)
	for id, c := range f.apps {
		if c.ChangesPorts() {
			delete(before.numbers, id) // all of its ports count as different
		}
		if c.Removed {
			delete(after.apps, id)
		} else if slices.Contains(followed, c.App.Platform) {
			after.apps[id] = withServicePorts(c.App, after.apps[id].Ports)
		}
	}

	f.before = before.compile()
	f.after = after.compile()
	if slices.Contains(unguarded, before.follower) && !slices.Contains(unguarded, after.follower) {
		after.seniors = f.byDate(p)
		f.after = after.compile()
	}
	between := after
	between.table = table.Table(before.table).Protected(after.table)
	between.apps = maps.Clone(before.apps) // removals come after the table
	maps.Copy(between.apps, after.apps)
	f.between = between.compile()
}

// isNew reports whether the proxy gets its first table. A killed run may have left its other files.
func (f *forecast) isNew() bool { return f.files[tablePath].Change.Action == plan.Create }

// followers returns the digests of the program before and after the plan.
func (f *forecast) followers() (before, after string) {
	present := steps.File{Path: followerPath, Digest: true}
	facts, _ := f.q.Ask(f.lane, present)
	have, _ := present.In(facts)
	c, changes := f.files[followerPath]
	if !changes {
		return have.Digest, have.Digest
	}
	for _, op := range c.Change.Ops {
		if restore, ok := op.(steps.Restore); ok {
			after = f.kept(restore, 0).Digest
		}
	}
	return have.Digest, after
}

// kept returns the copy that a rollback restores, with up to size bytes of its content.
func (f *forecast) kept(op steps.Restore, size int) steps.FileFact {
	query := steps.Kept{Path: op.Path, Dir: op.From, Content: size}
	facts, _ := f.q.Ask(f.lane, query)
	answer, _ := query.In(facts)
	return answer.File
}

func valid(t table.Table) table.Table {
	return providers.Filter(t, func(r table.Route) bool { return r.Check() == nil })
}

// withServicePorts gives an app the service ports that the platform has chosen for it.
func withServicePorts(a app.Deployed, present []feed.Port) app.Deployed {
	a.Ports = slices.Clone(a.Ports)
	for i := range min(len(a.Ports), len(present)) {
		if a.Ports[i].Service == 0 {
			a.Ports[i].Service = present[i].Service
		}
	}
	return a
}

// appsOn returns the apps that run now: as their platform lists them, or else as the follower last saw them.
func (f *forecast) appsOn(platforms []string, p *proxy, state followerState) map[string]app.Deployed {
	out := map[string]app.Deployed{}
	for _, name := range platforms {
		last, known := state.Platforms[name]
		if list, ok := f.list(name, p.followed[name]); ok {
			last.Apps = list
			known = true
		}
		if known {
			f.known = append(f.known, name)
		}
		for _, a := range last.Apps {
			d := app.Deployed{Platform: name, App: a}
			out[d.ID()] = d
		}
	}
	return out
}

func (f *forecast) list(name string, p app.AppPlatform) ([]feed.App, bool) {
	lister, ok := p.(app.Lister)
	if !ok {
		return nil, false
	}
	type listing struct {
		apps  []feed.App
		known bool
	}
	l := f.q.Once("proxy: apps of "+name, func() listing {
		list, err := lister.Apps(f.ask(p))
		if err != nil {
			return listing{}
		}
		return listing{list, true}
	})
	return l.apps, l.known
}

// ask puts queries to a platform. It fails until they are answered.
func (f *forecast) ask(p app.AppPlatform) app.Ask {
	hosts, _ := p.Reach()
	host, found := providers.First(hosts, func(h string) bool { return slices.Contains(f.q.Hosts, h) })
	if !found {
		host = hosts[0]
	}
	return func(qs ...plan.Query) (plan.Facts, error) {
		facts, _ := f.q.Ask(host, qs...)
		return facts.Ask(qs...)
	}
}
