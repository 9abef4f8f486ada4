package move

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Tasks on Mesos have things on their agent that no definition shows: search domains, and the volumes of their image.

var (
	askSearchDomains  = steps.Output{Script: `grep -E '^(search|domain)' /etc/resolv.conf | tail -n 1`}
	askEngineSettings = steps.File{Path: "/etc/docker/daemon.json", Content: 1 << 20}
	zoneOfMesos       = lazy.Compile(`(^|\.)(mesos|marathon|thisdcos)(\.|$)`)
)

// NoteAgents implements app.Mover. It notes the search domains that an app leaves on its agents, and the agents that
// aren't declared. It skips unreadable hosts.
func (Hosts) NoteAgents(r app.Resource, c plan.Change, in plan.Input) plan.Change {
	if c.Action != plan.Create {
		return c
	}
	sh := &shipment{Resource: r, in: in}
	for _, old := range app.OriginsOf(in) {
		for _, host := range slices.Sorted(maps.Keys(sh.tasksOf(old))) {
			if sh.notes == nil {
				sh.checkSearchDomains(host)
			}
		}
		sh.checkUndeclared(old)
	}
	c.Notes = append(c.Notes, sh.notes...)
	return c
}

// unnamedVolumes finds the volumes of its image that end with an app that has moved. It skips unreadable hosts.
type unnamedVolumes struct{ old, next app.Resource }

// Effects implements plan.Guard.
func (u unnamedVolumes) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	sh := &shipment{Resource: u.next, in: plan.Input{Lanes: q.Known, Missing: q.Missing}}
	tasks := sh.tasksOf(app.Origin{Resource: u.old, Lane: lane})
	for _, host := range slices.Sorted(maps.Keys(tasks)) {
		_ = sh.checkUnnamed(unnamedDeleted, tasks[host], host)
	}
	return sh.effects
}

// bypassedVolumes finds such volumes when a new app gets the traffic while the old one stays: in a move by shares, or
// because the old platform doesn't answer. It asks all hosts, so that it needs no answer of that platform.
type bypassedVolumes struct {
	next    app.Resource
	origins []app.Origin
}

// Effects implements plan.Guard.
func (b bypassedVolumes) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	sh := &shipment{Resource: b.next, in: plan.Input{Lanes: q.Known, Missing: q.Missing}}
	check := func(old app.Resource) {
		if _, isSource := old.App.(app.Source); isSource {
			for _, host := range q.Hosts {
				_ = sh.checkUnnamed(unnamedBypassed, app.Instance{ID: old.App.Name()}, host)
			}
		}
	}
	for _, old := range b.origins {
		if old.State.Unread != "" {
			check(old.Resource)
		}
	}
	if first, found := b.next.FirstSide(q); found {
		check(first.Spec.(app.Resource))
	}
	return sh.effects
}

// checkSearchDomains notes the domains of Mesos that the app stops searching.
func (sh *shipment) checkSearchDomains(host string) {
	f, _ := sh.ask(host)(askSearchDomains, askEngineSettings)
	lost := slices.DeleteFunc(searchDomains(f), func(domain string) bool {
		return !zoneOfMesos.MatchString(domain) || slices.Contains(sh.Start().SearchDomains, domain)
	})
	if len(lost) > 0 {
		sh.notes = append(sh.notes, fmt.Sprintf("%s searches %s for short names, and the new tasks don't inherit "+
			"that. If the app uses short names, give it these search domains; see docs/apps/names.md", host,
			strings.Join(lost, ", ")))
	}
}

// searchDomains returns those of a host and of its Docker engine, among other words.
func searchDomains(f plan.Facts) []string {
	var engine struct {
		Domains []string `json:"dns-search"`
	}
	settings, _ := askEngineSettings.In(f)
	_ = json.Unmarshal(settings.Content, &engine) // no engine runs with an invalid file
	line, _ := askSearchDomains.In(f)
	words := append(strings.Fields(string(line.Stdout)), engine.Domains...)
	slices.Sort(words)
	return slices.Compact(words)
}

// oldSides returns the apps whose traffic a new one gets: its origins, or the first side of a move by shares.
func oldSides(q *plan.Inquiry, r app.Resource, origins []app.Origin) []app.Origin {
	if first, found := r.FirstSide(q); found {
		return []app.Origin{{Resource: first.Spec.(app.Resource), Lane: first.Lane}}
	}
	return origins
}

// leavingTasks returns one task of an old app by the name of each of its agents, if it leaves a platform of Mesos.
func (sh *shipment) leavingTasks(old app.Origin) map[string]app.Instance {
	if _, isSource := old.App.(app.Source); !isSource || app.PlatformOf(old.ID) == app.PlatformOf(sh.ID) {
		return nil
	}
	byAgent := map[string]app.Instance{}
	tasks, _ := old.App.Tasks(sh.ask(old.Lane), false) // its removal reports an unreadable platform
	for _, t := range slices.Backward(tasks) {
		byAgent[strings.ToLower(t.Host)] = t
	}
	return byAgent
}

// tasksOf is like leavingTasks, by the names of declared hosts.
func (sh *shipment) tasksOf(old app.Origin) map[string]app.Instance {
	byAgent := sh.leavingTasks(old)
	if len(byAgent) == 0 {
		return nil
	}
	found := map[string]app.Instance{}
	for name, host := range sh.Written.In.World.Hosts {
		for _, agent := range host.Names() {
			if t, runsThere := byAgent[agent]; runsThere {
				found[name] = t
			}
		}
	}
	return found
}

// checkUndeclared notes the agents of an old app that the plan can't read.
func (sh *shipment) checkUndeclared(old app.Origin) {
	agents := sh.leavingTasks(old)
	for _, t := range sh.tasksOf(old) {
		delete(agents, strings.ToLower(t.Host))
	}
	if len(agents) > 0 {
		sh.notes = append(sh.notes, fmt.Sprintf("no declared host has the name %s, so the plan can't check the "+
			"ports, volumes and files of the old tasks there", diag.Listed(slices.Sorted(maps.Keys(agents)), 3)))
	}
}
