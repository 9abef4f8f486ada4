package proxy

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// A proxy that can't read a platform keeps its last servers. That only works while no task is replaced.

var serversStale = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
	When: "One run replaces tasks of a platform, and changes the addresses, the token or the name by which a " +
		"proxy reads that platform."}

// staleServers returns the gap of a run that replaces tasks while the proxy's way to their platform changes.
func (f *forecast) staleServers() (out []plan.Effect) {
	if _, changes := f.files[platformsPath]; !changes || !f.after.exists() || f.declared.proxy == nil {
		return nil
	}
	var present []feed.Access
	f.load(platformsPath, &present) // without them, the plan notes that it couldn't check the host
	next := planned(f, platformsPath, present, f.declared.access)
	for _, old := range present {
		name, why := f.interruption(old, next)
		if why != "" && f.losesTasks(name) {
			out = append(out, serversStale.On("the routes to tasks that this run replaces",
				"the proxy doesn't see their successors while "+why,
				"Use two runs: apply that change alone, and then the others."))
		}
	}
	return out
}

// interruption says why the proxy loses sight of a platform for a part of the run, and what that is called afterwards.
// A platform with its own login changes that before its apps.
func (f *forecast) interruption(old feed.Access, next []feed.Access) (name, why string) {
	stillServes := func(a feed.Access) bool {
		return slices.ContainsFunc(a.URLs, func(url string) bool { return slices.Contains(old.URLs, url) })
	}
	same, found := providers.First(next, func(a feed.Access) bool { return a.Name == old.Name })
	switch {
	case !found:
		if name = f.renamed(old.Name); name != "" {
			return name, old.Name + " becomes " + name
		}
	case slices.Contains(f.declared.writable, old.Name):
	case same.Authorization != old.Authorization:
		return old.Name, "its token for " + old.Name + " changes"
	case len(old.URLs) > 0 && !stillServes(same):
		return old.Name, "its addresses of " + old.Name + " change"
	}
	return "", ""
}

// renamed returns the new platform on which the routes of another one find apps that exist already; "" for none.
func (f *forecast) renamed(platform string) string {
	routed, known := map[string]bool{}, map[string]bool{}
	for _, b := range allBackends(f.before.table) {
		routed[b.App] = routed[b.App] || b.Platform == platform
		known[b.Platform] = true
	}
	for _, b := range allBackends(f.after.table) {
		if routed[b.App] && !known[b.Platform] && f.apps[app.ClaimID(b)].Change.Action != plan.Create {
			return b.Platform
		}
	}
	return ""
}

func allBackends(routes table.Table) (all []table.Backend) {
	for _, r := range routes {
		all = append(all, r.Backends...)
	}
	return all
}

// losesTasks reports whether the plan ends tasks on a platform: in the update of an app with ports, or on a node.
func (f *forecast) losesTasks(platform string) bool {
	return slices.ContainsFunc(f.q.Planned, func(c plan.Planned) bool {
		if level := c.Change.Risk.Level; level != plan.Drains && level != plan.Kills {
			return false
		}
		if t, isApp := c.Change.Transition.(app.Transition); isApp {
			return t.App.Platform == platform && len(t.App.Ports) > 0 && c.Change.Action == plan.Update
		}
		return c.Addr.Block() == platform
	})
}
