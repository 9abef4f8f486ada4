package proxy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

var nameServerCloses = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When:   "A proxy loses its `dns` block, so that its clients can't resolve any name.",
	Unless: "None if the proxy leaves that host, and in a rollback."}

// nameServer compares who may ask it.
func (f *forecast) nameServer() []plan.Effect {
	before, after := f.before.settings.DNS, f.after.settings.DNS
	object := fmt.Sprint("port ", dnsPort)
	switch {
	case before == nil && after != nil:
		return []plan.Effect{ownPortOpens.On(object, "DNS for "+strings.Join(after.Networks, ", "), "")}
	case before == nil:
		return nil
	case after == nil:
		e := nameServerCloses.On(object, "its clients can no longer resolve any name",
			"Check who still asks it: clusterform status")
		if !f.after.exists() || f.q.Rollback {
			e = e.Waived()
		}
		return []plan.Effect{e}
	}
	old, next := access{Allow: before.Networks}, access{Allow: after.Networks}
	if added := old.added(next); added != nil && !f.q.Rollback {
		return []plan.Effect{admitting(object, added, old, next)}
	} else if lost := old.beyond(next); lost != nil {
		e := exposure(object, lost)
		e.Remedy = "Check that all clients in the new networks are yours."
		return []plan.Effect{e}
	} else if detail := gains(old, next); detail != "" {
		return []plan.Effect{protectionGained.On(object, detail, "")}
	}
	return nil
}

var (
	nameOpens = plan.Rule{Kind: plan.Opens,
		When: "A proxy begins to answer the name of an app, a VIP or a `record` block."}
	nameTaken = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
		When: "A declared app gets a name in DNS that a running app of Marathon has without a declaration."}
)

// changedNames returns those that open, close, or go to another app.
func (f *forecast) changedNames() (out []plan.Effect) {
	if len(f.files) == 0 || f.after.settings.DNS == nil {
		return nil
	}
	var present, declared []table.Name
	f.load(namesPath, &present)
	if d := f.directory(); d != nil {
		declared = slices.Collect(maps.Values(d.names))
	}
	before, after := byName(present), byName(planned(f, namesPath, present, declared))
	maps.DeleteFunc(before, func(name string, _ table.Name) bool { return ofHosts(f.before.settings.DNS, name) })
	maps.DeleteFunc(after, func(name string, _ table.Name) bool { return ofHosts(f.after.settings.DNS, name) })
	out = f.closingNames(before, after)
	implied := f.after.impliedNames()
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, had := before[name]; had {
			out = append(out, f.rerouted(old, after[name])...)
			continue
		}
		n := after[name]
		e := nameOpens.On(name, "to "+n.Target(), "")
		owner, taken := implied[name]
		stopped := f.after.app(owner).Wanted == 0 // as after a copy of its data
		if taken && !stopped && n.Backends != nil && !slices.ContainsFunc(n.Backends, owner.SamePort) {
			e = nameTaken.On(name, e.Detail+", instead of "+owner.String(),
				"To leave the name to that app, set dns_name in the other one.")
		}
		out = append(out, e)
	}
	return out
}

var hostsLabel = lazy.Compile(`^(master\d*|slave)$`)

// ofHosts reports whether a name is that of masters or agents. Like leader.mesos, it comes and goes with them.
func ofHosts(d *table.DNS, name string) bool {
	return d != nil && hostsLabel.MatchString(strings.TrimSuffix(name, "."+d.Domain))
}

var vipRerouted = plan.Rule{Kind: plan.Closes,
	When: "A VIP gains or loses its host port, or it leads to a proxy that gains or loses a host. Its callers " +
		"have a gap until all apps are deployed and the TTL has passed."}

// rerouted names the gap of a VIP that changes between the hosts of its tasks and the proxy, or whose proxy changes its
// hosts. Ports open and close before its name changes.
func (f *forecast) rerouted(before, after table.Name) []plan.Effect {
	d := f.directory()
	if d == nil || slices.Equal(before.Addresses, after.Addresses) {
		return nil
	}
	if _, isVIP := d.others[address{name: after.Name}]; !isVIP {
		return nil
	}
	why := "its old port closes first; for the shortest gap, change no other app in this run"
	if before.Addresses != nil && after.Addresses != nil {
		why = "answers may have a host of the proxy that doesn't serve it"
	}
	detail := "until all apps are deployed and the TTL has passed, because " + why
	return []plan.Effect{vipRerouted.On(after.Name, detail, "")}
}

// directory is nil without a declared name server.
func (f *forecast) directory() *directory {
	if f.declared.proxy == nil {
		return nil
	}
	return f.declared.directory
}

// impliedNames returns the apps on Mesos, which have names without a declaration.
func (in inputs) impliedNames() map[string]table.Backend {
	out := map[string]table.Backend{}
	for _, b := range in.byAge() {
		if in.settings.DNS != nil && strings.HasPrefix(b.App, "/") { // only there are names paths
			out[in.settings.DNS.OfApp(b.App)] = b
		}
	}
	return out
}

// keepsRunning reports whether an app has tasks, and the plan leaves it on its platform.
func (f *forecast) keepsRunning(b table.Backend) bool {
	c, changes := f.apps[app.ClaimID(b)]
	return f.before.app(b).Wanted > 0 && (!changes || c.Change.Action == plan.Update)
}

var (
	nameCloses = plan.Rule{Kind: plan.Closes,
		When: "You remove an app, a VIP or a `record` block whose name a proxy answers."}
	usedNameCloses = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "A name closes although its app keeps running or its VIP stays declared: the app gets another " +
			"name or a platform that the proxy doesn't follow, the proxy stops following Marathon or gets another " +
			"`domain`, or it can no longer serve the VIP.",
		Unchecked: "`leader.mesos` and `marathon.mesos`, which close with Marathon or the domain"}
)

// closingNames compares the declared names, and those that running apps have without a declaration.
func (f *forecast) closingNames(before, after map[string]table.Name) (out []plan.Effect) {
	answered := map[string]table.Name{}
	for name, b := range f.before.impliedNames() {
		if f.keepsRunning(b) {
			answered[name] = table.Name{Name: name, Backends: []table.Backend{b}}
		}
	}
	ofRunningApps := maps.Clone(answered)
	maps.Copy(answered, before)
	implied := f.after.impliedNames()
	for _, name := range slices.Sorted(maps.Keys(answered)) {
		if _, stays := after[name]; stays || implied[name].App != "" {
			continue
		}
		e := f.closingName(answered[name])
		if _, runs := ofRunningApps[name]; runs && !f.q.Rollback {
			e = usedNameCloses.On(name, e.Detail,
				"Move or stop the apps on Marathon first, or keep platforms and the domain as they are.")
		}
		out = append(out, e)
	}
	return out
}

// closingName needs consent if the app lives on under another name or elsewhere, or the VIP is still declared.
func (f *forecast) closingName(n table.Name) plan.Effect {
	detail := "it led to " + n.Target()
	d := f.directory()
	if d == nil || f.q.Rollback {
		return nameCloses.On(n.Name, detail, "")
	}
	isReplaced := func(b table.Backend) bool { return f.apps[app.ClaimID(b)].Replaced }
	switch vip, declared := d.others[address{name: n.Name}]; {
	case declared:
		return usedNameCloses.On(n.Name, detail, vip.Text())
	case slices.ContainsFunc(n.Backends, isReplaced):
		return usedNameCloses.On(n.Name, detail,
			"To keep the name, set dns_name to the app's earlier name, and let the proxy follow its platform.")
	case f.changesDomain() && slices.ContainsFunc(n.Backends, f.keepsRunning):
		return usedNameCloses.On(n.Name, detail,
			"Keep the domain, or check who still asks for the name: clusterform status")
	}
	return nameCloses.On(n.Name, detail, "")
}

func (f *forecast) changesDomain() bool {
	before := f.before.settings.DNS
	return before != nil && before.Domain != f.after.settings.DNS.Domain
}

var sideDoorOpens = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A new VIP or service port bypasses a login or a label of its port's routes, or takes the address of " +
		"a route. A VIP on the proxy's port for HTTP always counts, because a load balancer in `networks` passes " +
		"its clients on."}

// sideDoors returns what the routes for VIPs and service ports begin to get around, or take away.
func (f *forecast) sideDoors() (out []plan.Effect) {
	d := f.directory()
	if d == nil {
		return nil
	}
	for _, address := range slices.Sorted(maps.Keys(d.bypassed)) {
		before, after := f.before.at(address), f.after.at(address)
		if !after.answers() || before.own && f.sameApps(before, after) && (before.VIP || !after.VIP) {
			continue
		}
		details := []string{
			when(len(d.bypassed[address]) > 0, "it bypasses "+strings.Join(d.bypassed[address], ", ")),
			when(!isPort(address), "clients of a load balancer in the allowed networks can also use it, unless that is "+
				"in trusted_balancers"),
		}
		if before.own && !before.VIP {
			details = append(details, "it has been an address of "+before.Backends[0].String())
		}
		if details = providers.Filter(details, func(text string) bool { return text != "" }); len(details) > 0 {
			out = append(out, sideDoorOpens.On(f.after.spell(address),
				fmt.Sprintf("it leads to %s; %s", after.Backends[0], strings.Join(details, "; ")),
				"Check that its clients may reach the app, or remove the VIP or the service port."))
		}
	}
	return out
}

// sameApps reports whether an address gets no app that it didn't lead to, on whichever platform.
func (f *forecast) sameApps(before, after access) bool {
	for _, r := range f.directory().routes {
		known := func(b table.Backend) bool {
			return f.samePort(before, access{Backends: []table.Backend{b}})
		}
		if r.Name() == after.Name() && !slices.ContainsFunc(r.Backends, known) {
			return false
		}
	}
	return true
}
