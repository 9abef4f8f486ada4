package services

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

// Services and containers find each other by their names and aliases, on the networks that they share. This file finds
// the names that a plan takes away from clients, or gives to a second service.

// hostName is a name on a network.
type hostName struct{ network, name string }

func (h hostName) String() string { return "the name " + h.name + " on the network " + h.network }

// resident is a service or a container on its networks.
type resident struct {
	name     string
	networks []string
	names    []hostName
	spec     object
}

// residentOf takes the names of networks by id. It returns nobody for a nil spec.
func residentOf(spec object, networkNames map[string]string) resident {
	r := resident{name: text(spec, "Name"), spec: spec}
	for _, attachment := range items(spec, networks) {
		network := text(attachment, "Target")
		if name, isID := networkNames[network]; isID {
			network = name
		}
		if !resolvesNames(network) {
			continue
		}
		r.networks = append(r.networks, network)
		for _, name := range append(as[[]string](attachment["Aliases"]), r.name, r.hostname()) {
			if host := (hostName{network, strings.ToLower(name)}); name != "" && !slices.Contains(r.names, host) {
				r.names = append(r.names, host)
			}
		}
	}
	return r
}

// hostname returns the declared host name of the first task, which Docker resolves like an alias.
func (r resident) hostname() string {
	return inFirstTask(r.spec, text(r.spec, container+"Hostname"))
}

// specOf describes a container like a service. No service can have its name.
func specOf(g swarm.Guest) object {
	spec := object{"Name": fmt.Sprintf("the container %s on %s", g.Name, g.Host)}
	set(spec, variables, g.Env)
	set(spec, container+"Args", g.Command)
	for network, names := range g.Names {
		add(spec, networks, object{"Target": network, "Aliases": names})
	}
	return spec
}

// register has services by their own names, and those names by host name.
type register struct {
	residents map[string]resident
	holders   map[hostName][]string
}

func registerOf(residents map[string]resident) register {
	r := register{residents, map[hostName][]string{}}
	for _, name := range slices.Sorted(maps.Keys(residents)) {
		for _, host := range residents[name].names {
			r.holders[host] = append(r.holders[host], name)
		}
	}
	return r
}

// resolves reports whether a client finds a service by a name.
func (r register) resolves(client resident, name string) bool {
	return slices.ContainsFunc(client.networks, func(network string) bool {
		return r.holders[hostName{network, name}] != nil
	})
}

// naming finds the effects of a transition on the names of services.
type naming struct {
	transition
	facts plan.Facts
}

// outlook has a swarm's services before and after a plan.
type outlook struct {
	now, then register
	// replaced has the services that are removed in favour of a successor.
	replaced map[string]bool
	// arriving has the new services whose apps have run on another kind of platform.
	arriving map[string]bool
	err      error
}

func (n naming) outlook(q *plan.Inquiry) (o outlook) {
	services, err := swarm.Shared[[]service](n.facts, n.app.everything().services)
	if err != nil {
		return outlook{err: err}
	}
	networkNames, err := n.app.networkNames(n.facts)
	now := map[string]resident{}
	for _, s := range services {
		now[s.name()] = residentOf(s.Spec, networkNames)
	}
	for _, g := range n.app.swarm.Guests(q, n.facts) {
		guest := residentOf(specOf(g), nil)
		now[guest.name] = guest
	}
	then, replaced, arriving := maps.Clone(now), map[string]bool{}, map[string]bool{}
	cluster := n.app.swarm.ID(n.facts)
	for _, p := range plannedTransitions(q) {
		switch name := p.app.name; {
		case p.change.Change.Cluster != cluster:
		case p.after == nil:
			delete(then, name)
			replaced[name] = p.change.Replaced
		default:
			then[name] = residentOf(p.after, nil)
			arriving[name] = p.before == nil && comesFromElsewhere(q, p.change)
		}
	}
	return outlook{registerOf(now), registerOf(then), replaced, arriving, err}
}

func comesFromElsewhere(q *plan.Inquiry, p plan.Planned) bool {
	isNoService := func(old plan.Orphan) bool { return old.Data[nameKey] == "" }
	return slices.ContainsFunc(p.Predecessors, isNoService) ||
		p.Resource != nil && app.IsSecondSide(q, p.Spec.Claim().ID)
}

var clientsUnknown = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An app gains or loses a name on a network while the swarm's services or networks can't be listed."}

// Effects implements plan.Guard.
func (n naming) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	before, after := residentOf(n.before, nil), residentOf(n.after, nil)
	if slices.Equal(before.names, after.names) {
		return nil
	}
	o := q.Once("names in "+n.app.swarm.Name, func() outlook { return n.outlook(q) })
	if o.err != nil {
		e := clientsUnknown.On("unknown clients of the service "+n.app.name,
			"possibly, because the services can't be listed: "+o.err.Error(), "")
		return []plan.Effect{swarm.IfSilent(e, n.facts, n.app.everything().services, n.app.swarm.List(swarm.Network))}
	}
	mentions := func(client resident) map[string]bool { return n.mentions(q, lane, client) }
	return slices.Concat(o.lost(before, after, mentions), o.unreached(before, after, mentions),
		o.shared(before, after), o.shadowed(before, after, mentions))
}

var nameLost = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
	When: "An app loses its name, an alias or its `hostname` on a network, while other services or containers stay " +
		"there and the run doesn't take the name out of their settings. For a removal, only those count that have " +
		"the name in their variables, command or configs.",
	Unless:    "None if the name moves to another app. To avoid that gap, give the alias to both apps in a first run.",
	Unchecked: "the names of further slots in a `hostname` with `{{.Task.Slot}}`"}

// lost returns the clients that no longer find a service. Images may have its name too, so all services of its
// networks count, unless the user removes it or has changed the client.
func (o outlook) lost(before, after resident, mentions func(resident) map[string]bool) (effects []plan.Effect) {
	continues := after.spec != nil || o.replaced[before.name]
	for _, host := range before.names {
		heirs := o.then.holders[host]
		holdsNow := func(name string) bool { return slices.Contains(o.now.holders[host], name) }
		if slices.ContainsFunc(heirs, holdsNow) || heirs != nil && o.replaced[before.name] {
			continue
		}
		var known, possible []string
		for name, client := range o.then.residents {
			old := o.now.residents[name]
			switch {
			case name == before.name || !slices.Contains(old.networks, host.network):
			case heirs == nil && o.then.resolves(client, host.name):
			case mentions(client)[host.name]:
				known = append(known, name)
			case continues && host.network != swarm.DrainNetwork && !mentions(old)[host.name]:
				possible = append(possible, name)
			}
		}
		e := nameLost.On(host.String(), "", "Keep the name or an alias on that network, or change its clients too.")
		switch {
		case known != nil:
			e.Detail = "it is in the settings of " + diag.Listed(providers.SortedSet(known), 5)
		case possible != nil:
			e.Detail = "it may be in the images of " + diag.Listed(providers.SortedSet(possible), 5)
		default:
			continue
		}
		if heirs != nil {
			e.Detail = "until " + heirs[0] + " is deployed, which may be later; " + e.Detail
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

var nameUnreached = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An app leaves the network of a name that is in its own settings."}

// unreached returns the names that a service uses, and no longer finds because it leaves their network.
func (o outlook) unreached(before, after resident, mentions func(resident) map[string]bool) (effects []plan.Effect) {
	if after.spec == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(mentions(after))) {
		found := name != after.name && o.now.resolves(before, name) && o.then.resolves(before, name)
		if found && !o.then.resolves(after, name) {
			effects = append(effects, nameUnreached.On(fmt.Sprintf("the name %s for the service %s", name, after.name),
				"it is in its settings, and none of its new networks has it", "Keep that network."))
		}
	}
	return effects
}

var nameShared = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "An app gets a name, an alias or a `hostname` that another service, or a running container on a declared " +
		"node, has on that network."}

// shared returns the names that a service gets, although its clients find another one by them.
func (o outlook) shared(before, after resident) (effects []plan.Effect) {
	for _, host := range after.names {
		rivals := providers.Filter(o.then.holders[host], func(name string) bool {
			return name != after.name && slices.Contains(o.now.holders[host], name)
		})
		if rivals == nil || slices.Contains(before.names, host) || strings.Contains(host.name, "{{") {
			continue
		}
		effects = append(effects, nameShared.On(host.String(), rivals[0]+" has it too, so clients reach both",
			"Use another name, alias, hostname or network."))
	}
	return effects
}

var hostShadowed = plan.Rule{Kind: plan.TakesOver,
	When: "An app joins the default networks, so that a word in the settings of a running or moving app resolves to " +
		"an app instead of a host."}

// shadowed returns the words in the settings of running or moving apps that begin to resolve because a service
// joins swarm.DrainNetwork. Docker then answers in place of the name servers. Most of these words are no host names, so
// this needs no consent.
func (o outlook) shadowed(before, after resident, mentions func(resident) map[string]bool) (effects []plan.Effect) {
	joined := func(r resident) bool { return slices.Contains(r.networks, swarm.DrainNetwork) }
	if joined(before) || !joined(after) {
		return nil
	}
	check := func(client resident, word string) {
		old, runs := o.now.residents[client.name]
		taken := o.then.holders[hostName{swarm.DrainNetwork, word}] != nil && !o.now.resolves(old, word)
		if (runs || o.arriving[client.name]) && taken && word != client.name && mentions(client)[word] {
			effects = append(effects, hostShadowed.On(fmt.Sprintf("the name %s for the service %s", word, client.name),
				"it is in its settings, and now resolves to the app of that name instead of a host", ""))
		}
	}
	for _, word := range slices.Sorted(maps.Keys(mentions(after))) {
		check(after, word)
	}
	for _, name := range slices.Sorted(maps.Keys(o.now.residents)) {
		if client := o.then.residents[name]; joined(client) && joined(o.now.residents[name]) {
			check(client, strings.ToLower(after.name))
		}
	}
	return effects
}

var hostWord = lazy.Compile(`[\w.-]+`)

// mentions returns the words that may be host names in the variables, commands and configs of a service.
// Docker also resolves tasks.NAME and NAME.NETWORK.
func (n naming) mentions(q *plan.Inquiry, lane string, client resident) map[string]bool {
	key := fmt.Sprintf("words of %p", client.spec)
	return q.Once(key, func() map[string]bool {
		texts := n.configs(q, lane, client.spec)
		for _, variable := range as[[]string](get(client.spec, container+"Env")) {
			if name, value, _ := strings.Cut(variable, "="); !app.DescribesItself(name) {
				texts = append(texts, inFirstTask(client.spec, value))
			}
		}
		for _, path := range []string{container + "Command", container + "Args", health + "Test"} {
			texts = append(texts, as[[]string](get(client.spec, path))...)
		}
		words := map[string]bool{}
		for _, w := range hostWord.FindAllString(strings.ToLower(strings.Join(texts, " ")), -1) {
			w = strings.TrimSuffix(strings.TrimPrefix(w, "tasks."), ".")
			words[w] = true
			for _, network := range client.networks {
				words[strings.TrimSuffix(w, "."+network)] = true
			}
		}
		return words
	})
}

// configs returns the contents of the configs that a spec mounts.
func (n naming) configs(q *plan.Inquiry, lane string, spec object) (texts []string) {
	type config struct {
		ID   string
		Spec struct{ Data []byte }
	}
	for _, file := range items(spec, container+"Configs") {
		list := n.app.swarm.List(swarm.Config)
		f, _ := q.Ask(lane, list)
		all, _ := swarm.Shared[[]config](f, list) // then they are as unknown as the files of an image
		found, _ := providers.First(all, func(c config) bool { return c.ID == text(file, "ConfigID") })
		texts = append(texts, inFirstTask(spec, string(found.Spec.Data)))
	}
	return texts
}
