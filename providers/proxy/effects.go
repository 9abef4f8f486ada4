package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// report adds the addresses that open, close or lose a protection, by the key of a change.
func (f *forecast) report(out map[string][]plan.Effect) {
	said := map[[2]string][]plan.Effect{} // by key and object: the hosts of a proxy say the same of an app
	for key, effects := range out {
		for _, e := range effects {
			said[[2]string{key, e.Object}] = append(said[[2]string{key, e.Object}], e)
		}
	}
	add := func(key string, effects ...plan.Effect) {
		for _, e := range effects {
			if about := [2]string{key, e.Object}; !slices.ContainsFunc(said[about], e.Equal) {
				out[key], said[about] = append(out[key], e), append(said[about], e)
			}
		}
	}
	add(f.cause(nil), f.listeners()...)
	add(f.cause(nil), f.occupied()...)
	add(f.cause(nil), f.nameServer()...)
	add(f.cause(nil), f.sideDoors()...)
	if c, changes := f.files[namesPath]; changes {
		add(c.Key(), f.changedNames()...)
	} else {
		add(f.cause(nil), f.changedNames()...)
	}
	addresses := providers.SortedSet(slices.Concat(f.before.addresses(), f.after.addresses()))
	add(f.cause(nil), f.leavingWildcards(addresses)...)
	add(f.cause(nil), f.withoutHTTPS(addresses)...)
	for _, address := range addresses {
		before, after := f.before.at(address), f.after.at(address)
		if effects := f.compare(address, before, after); effects != nil {
			add(f.cause(slices.Concat(before.Backends, after.Backends)), effects...)
		}
	}
	add(f.cause(nil), f.newDetours()...)
	add(f.cause(nil), f.halfway()...)
	add(f.cause(nil), f.staleServers()...)
	for _, c := range f.apps {
		add(c.Key(), f.bypassed(c)...)
		add(c.Key(), f.renumbered(c)...)
		add(c.Key(), f.chosenPorts(c)...)
		add(c.Key(), f.unreadLabels(c)...)
	}
}

var labelsUnread = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An app changes or loses a label for marathon-lb, and the plan can read neither its present labels " +
		"nor the proxy, as with `-target` or `-limit`."}

// unreadLabels stands for the effects of an app's labels if their present values are unknown.
func (f *forecast) unreadLabels(c appChange) []plan.Effect {
	follows := f.before.exists() && slices.Contains(f.declared.platforms, c.App.Platform)
	if !follows || slices.Contains(f.known, c.App.Platform) || !c.changesLabels() {
		return nil
	}
	e := labelsUnread.On("the addresses of "+c.App.Name,
		"possibly, because its labels change and the proxy on "+f.lane+" wasn't read",
		"Include the hosts of the proxy in the plan.")
	_, answered := f.q.Ask(f.lane, steps.File{Path: statePath, Content: mostBytes})
	if !answered && slices.Contains(f.q.Hosts, f.lane) {
		e = e.Assumed("the proxy on " + f.lane + " didn't answer")
	}
	return []plan.Effect{e}
}

// bypassed returns the protected addresses that an app's platform begins to serve itself.
func (f *forecast) bypassed(c appChange) (out []plan.Effect) {
	if c.App.OwnAddresses == nil || c.Removed {
		return nil
	}
	isSame := func(b table.Backend) bool {
		id := app.ClaimID(b)
		replaced := slices.ContainsFunc(c.Predecessors, func(old plan.Orphan) bool { return old.ID == id })
		return id == c.App.ID() || replaced
	}
	for _, address := range providers.SortedSet(slices.Concat(f.before.addresses(), c.App.OwnAddresses)) {
		before := f.before.at(address)
		concerned := slices.Contains(c.App.OwnAddresses, address) || slices.ContainsFunc(before.Backends, isSame)
		begins := c.Change.Action == plan.Create || !f.after.at(address).answers()
		if lost := before.beyond(access{}); lost != nil && concerned && begins && !isPort(address) {
			out = append(out, app.SelfServed(f.before.spell(address), c.App.Platform, lost))
		}
	}
	return out
}

// cause returns the key of the change that shows an effect on these back ends.
func (f *forecast) cause(backends []table.Backend) string {
	for _, path := range decisive {
		if c, changes := f.files[path]; changes {
			return c.Key()
		}
	}
	for _, b := range backends {
		if c, changes := f.apps[app.ClaimID(b)]; changes {
			return c.Key()
		}
	}
	ids := slices.Sorted(maps.Keys(f.apps))
	guarding := slices.IndexFunc(ids, func(id string) bool {
		return f.apps[id].changesLabels() || f.apps[id].Removed
	})
	return f.apps[ids[max(0, guarding)]].Key()
}

var (
	ownPortOpens = plan.Rule{Kind: plan.Opens,
		When: "A proxy begins to listen on a port of its own: for HTTP, HTTPS, health checks, metrics or DNS."}
	ownPortCloses = plan.Rule{Kind: plan.Closes,
		When: "A proxy stops listening on a port of its own, or limits it to one `address` or to IPv4."}
	trustChanges = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "`trusted_balancers` or `proxy_protocol` changes, and a route has allowed networks."}
)

// listeners compares the proxy's own ports.
func (f *forecast) listeners() (out []plan.Effect) {
	before, after := f.before.settings, f.after.settings
	for _, port := range before.OwnPorts() {
		object := fmt.Sprint("port ", port)
		if !slices.Contains(after.OwnPorts(), port) {
			out = append(out, ownPortCloses.On(object, "", ""))
		} else if before.Address != after.Address {
			out = append(out, rebound(object, before.Address, after.Address)...)
		}
	}
	otherTrust := !slices.Equal(before.Trusted, after.Trusted) || before.ProxyProtocol != after.ProxyProtocol
	limited := slices.ContainsFunc(f.after.choices, func(c table.Choice) bool { return len(c.Allow) > 0 })
	if f.before.exists() && otherTrust && limited {
		out = append(out, trustChanges.On("the routes with allowed networks",
			"possibly, because other balancers or other means name their clients",
			"Check that only your load balancers are trusted, and that no route allows their own addresses."))
	}
	for _, port := range after.OwnPorts() {
		if !slices.Contains(before.OwnPorts(), port) {
			out = append(out, ownPortOpens.On(fmt.Sprint("port ", port), "", ""))
		}
	}
	return out
}

// rebound returns the effects on a port of a proxy that listens on another IP address.
func rebound(port, before, after string) (out []plan.Effect) {
	if isOneAddress(before) {
		out = append(out, exposure(port, []string{"the limit to the address " + before}))
	}
	if isOneAddress(after) {
		out = append(out, ownPortCloses.On(port, "on all addresses but "+after+", like the ports of routes", ""))
	} else if strings.Contains(before, ":") && !strings.Contains(after, ":") {
		out = append(out, ownPortCloses.On(port, "for IPv6, like the ports of routes", ""))
	}
	return out
}

var protectionLost = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An address of a proxy loses a login, allowed networks, a redirect to HTTPS, HSTS, TLS or its bind " +
		"address, even if only until the routes change after all apps. `networks` are lost if they admit every " +
		"client, or further ones that the edit doesn't name.",
	Unchecked: "your own lines for HAProxy"}

func exposure(object string, lost []string) plan.Effect {
	return protectionLost.On(object, "it loses "+strings.Join(lost, ", "),
		"To keep a protection, keep its label or set it in the route block.")
}

var (
	protectionGained = plan.Rule{Kind: plan.Protects,
		When: "An address gets a protection or another login, so that it refuses some requests."}
	servicePortGetsLogin = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "A service port that has ignored the login of its virtual hosts begins to ask for it."}
)

func (f *forecast) compare(address string, before, after access) (out []plan.Effect) {
	object := f.after.spell(address)
	switch {
	case before.answers() && !after.answers(), before.own && !after.own:
		out = append(out, f.closing(address, before, after))
	case after.answers() && !before.answers(), after.own && !before.own:
		e := f.opening(address, after)
		if lost := before.beyond(after); lost != nil && after.answers() && !f.samePort(before, after) {
			e.Detail += "; unlike the route that has it now, it lacks " + strings.Join(lost, ", ")
		}
		out = append(out, e)
	}
	if !after.answers() {
		return out
	}
	if out == nil && after.own && !f.after.declared[address] {
		out = f.byLabels(address, before, after)
	} else if out != nil && !f.samePort(before, after) {
		if lost := f.formerly(address, after).beyond(after); lost != nil && after.own {
			out = append(out, exposure(object, lost))
		}
		return out
	}
	if added := before.added(after); f.typed(added, address, before, after) {
		out = append(out, admitting(object, added, before, after))
		before.Allow = slices.Concat(before.Allow, added)
	}
	if lost := before.beyond(after); lost != nil {
		e := exposure(object, lost)
		if added := before.added(after); added != nil {
			e.Detail += ", and admits " + strings.Join(added, ", ")
		}
		out = append(out, e)
	} else if early := f.between.at(address); early.answers() && before.beyond(early) != nil {
		e := exposure(object, before.beyond(early))
		e.Detail += ", until the routes change after all apps"
		e.Remedy = "Apply the route block first, and change the labels afterwards."
		out = append(out, e)
	}
	if isPort(address) && after.TCP && !before.TCP {
		out = append(out, f.withoutHTTP(object, before))
	}
	if detail := gains(before, after); detail != "" {
		e := protectionGained.On(object, detail, "")
		if isPort(address) && before.Login != nil && before.logins == nil && after.logins != nil {
			e = servicePortGetsLogin.On(object, "to callers without a login; "+detail,
				"To keep a service port open for its callers, set listen_without_login in the route block.")
		}
		out = append(append(out, e), f.protectedLate(address, after)...)
	}
	return out
}

var (
	modeHidesClients = plan.Rule{Kind: plan.Drops, Needs: plan.AllowAccess,
		When: "A port with allowed networks changes from the mode `http` to `tcp` behind `trusted_balancers`, " +
			"so that the proxy takes the balancer for the client."}
	modeDropped = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
		When: "A port changes from the mode `http` to `tcp`, so that the proxy neither strips prefixes nor " +
			"sets `X-Forwarded-For`.",
		Unless: "None if it strips no prefix."}
)

// withoutHTTP is the effect on a port whose requests the proxy no longer reads.
func (f *forecast) withoutHTTP(port string, before access) plan.Effect {
	const (
		detail = "the proxy no longer strips prefixes, and neither reads nor sets X-Forwarded-For"
		remedy = "To keep the mode, set the label HAPROXY_n_MODE of that port to http."
	)
	mode := "the mode HTTP of " + port
	if len(before.Allow) > 0 && len(f.after.settings.Trusted) > 0 {
		return modeHidesClients.On(mode, detail, remedy)
	}
	e := modeDropped.On(mode, detail, remedy)
	if before.Strip == "" {
		e = e.Waived()
	}
	return e
}

var versionUnprotected = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "One run updates an app, and gives a protection to an address that labels or another route have served. " +
		"The new version serves without it until all apps are deployed."}

// protectedLate names the apps whose update goes live before their address gets its new protections.
func (f *forecast) protectedLate(address string, after access) (out []plan.Effect) {
	early := f.between.at(address)
	lacks := after.beyond(early)
	for _, b := range early.Backends {
		if f.apps[app.ClaimID(b)].NewVersion && lacks != nil {
			version := fmt.Sprintf("the new version of %s at %s", b.App, f.after.spell(address))
			detail := fmt.Sprintf("without %s, until all apps are deployed", strings.Join(lacks, ", "))
			out = append(out, versionUnprotected.On(version, detail, "Apply the route first, and then the new version."))
		}
	}
	return out
}

// lineage returns a back end, and the same port of the apps that its app replaces.
func (f *forecast) lineage(b table.Backend) []table.Backend {
	out := []table.Backend{b}
	for _, old := range f.apps[app.ClaimID(b)].Predecessors {
		platform, name, _ := strings.Cut(old.ID, ":")
		out = append(out, table.Backend{Platform: platform, App: name, Index: b.Index})
	}
	return out
}

func (f *forecast) samePort(before, after access) bool {
	return slices.ContainsFunc(f.lineage(after.Backends[0]), func(b table.Backend) bool {
		return slices.ContainsFunc(before.Backends, func(old table.Backend) bool {
			return old.String() == b.String() && old.Index == b.Index
		})
	})
}

// formerly returns the access to a port at an address that a new one replaces.
func (f *forecast) formerly(address string, after access) access {
	var replaced []string
	for old, r := range f.before.owners {
		_, stays := f.after.owners[old]
		if !stays && isPort(old) == isPort(address) && f.samePort(access{Route: r}, after) {
			replaced = append(replaced, old)
		}
	}
	if replaced == nil {
		return access{}
	}
	return f.before.at(slices.Min(replaced))
}

var (
	addressOpens = plan.Rule{Kind: plan.Opens,
		When:      "You add a route, an app with labels for a proxy, or a proxy.",
		Unchecked: "for a new proxy, undeclared apps of other platforms than Marathon"}
	withheldOpens = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
		When: "An address opens that a group, `ENABLED`, `strict` or an unsupported label kept closed. That " +
			"includes another port of its app, as when you reorder `port` blocks."}
)

func (f *forecast) opening(address string, after access) plan.Effect {
	object, detail := f.after.spell(address), after.String()
	if f.after.deadEnd(address) {
		detail += "; the proxy doesn't serve HTTPS"
	}
	if why := f.withheld(address, after.Backends[0]); why != "" && f.before.exists() && !f.isNew() {
		return withheldOpens.On(object, detail+"; until now, "+why,
			"Check that the clients of this proxy may reach these apps.")
	}
	return addressOpens.On(object, detail, "")
}

// withheld says why the proxy didn't serve an address, unless that is because nobody had declared it.
func (f *forecast) withheld(address string, b table.Backend) string {
	c, changes := f.apps[app.ClaimID(b)]
	ports := f.lineage(b)
	if c.Change.Action == plan.Create {
		ports = ports[1:]
	}
	block, declared := f.declared.blocks[address]
	for _, port := range ports {
		l := f.before.labels(port)
		if err := cmp.Or(f.before.settings.Exclusion(l), l.Refusal()); err != nil {
			return err.Error()
		}
		if declared && !inGroup(f.before.settings, block.Declared) && !f.q.Rollback {
			return fmt.Sprintf("the proxy lacks the group %q", block.Declared.Group.V)
		}
	}
	for _, port := range ports {
		if err := f.before.excluded(address, port); err != nil {
			return err.Error()
		}
	}
	if f.before.declared[address] {
		return "labels keep it closed"
	}
	if f.before.app(b).Labels == nil && c.changesLabels() { // its platform doesn't show them
		return "it has other labels"
	}
	if !changes && !f.after.declared[address] {
		return "the proxy doesn't serve it"
	}
	return ""
}

var (
	addressCloses = plan.Rule{Kind: plan.Closes,
		When: "You remove a route, an app or a proxy."}
	addressStaysBehind = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "An app moves, and its `port` block lacks a host name, a service port or a VIP that the proxy " +
			"serves for it."}
	wantedCloses = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "The proxy stops serving an address that a `route` block or labels still declare, as after a change " +
			"of `groups`, `strict` or `ignore_labels`."}
)

func (f *forecast) closing(address string, before, after access) plan.Effect {
	b := before.Backends[0]
	object, detail := f.before.spell(address), "it led to "+b.String()
	e := addressCloses.On(object, detail, "")
	if !f.after.exists() {
		return e
	}
	switch c := f.apps[app.ClaimID(b)]; {
	case c.Replaced && before.VIP:
		e = addressStaysBehind.On(object, detail, "To keep the VIP, list it in vips of the app's port block.")
	case c.Replaced && !f.before.declared[address]:
		remedy := "To keep a host name, add it to the app's route block, as host or in aliases."
		if isPort(address) {
			remedy = fmt.Sprintf("To keep the port, set listen = %s in the route block of %s.", address[1:], b.App)
		}
		e = addressStaysBehind.On(object, detail, remedy)
	case f.stillWanted(address, b):
		e = wantedCloses.On(object, cmp.Or(f.after.why(b), detail),
			"To keep an address, change the labels of its app, or groups, strict or ignore_labels of the proxy.")
	}
	if after.answers() {
		e.Detail += "; its requests go " + after.String()
	}
	return e
}

// stillWanted reports whether an address closes although nothing withdraws it from this proxy.
func (f *forecast) stillWanted(address string, b table.Backend) bool {
	c, changes := f.apps[app.ClaimID(b)]
	block, declared := f.declared.blocks[address]
	settings := f.before.settings
	if declared && f.after.app(b).Labels == nil {
		b.Labels = block.Backends[0].Labels
	}
	labels := f.after.labels(b)
	switch {
	case f.q.Rollback:
		return false
	case changes && settings.Exclusion(labels) != nil && c.changesLabels():
		return false
	case declared:
		return inGroup(settings, block.Declared)
	case f.before.declared[address], c.Removed:
		return false
	}
	asked := labels.Refusal() != nil || slices.Contains(labels.Addresses(), address)
	return !changes || settings.Selects(labels) && asked
}
