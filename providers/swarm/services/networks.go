package services

import (
	"cmp"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// Docker waits 2 s before it stops a task that has joined a network other than its default bridge (Shutdown in
// daemon/cluster/executor/container/controller.go), and proxies need that time. So an app without networks of its own
// joins swarm.DrainNetwork. Its published ports and its default route stay on the default bridge.

// Every swarm has these networks, but doesn't list them.
const (
	hostNetwork   = "host"
	bridgeNetwork = "bridge"
)

var predefinedNetworks = []string{hostNetwork, bridgeNetwork}

// impliedNetworks are created for the first app that joins them, unless the swarm declares them.
var impliedNetworks = map[string]object{
	// A subnet of the swarm's pool would hold only 250 tasks, and the default pool often has the hosts' addresses.
	// This range is reserved for benchmarks (RFC 2544).
	swarm.DrainNetwork: {"Driver": "overlay", "Internal": true,
		"IPAM": object{"Config": []object{{"Subnet": "198.18.192.0/18"}}}},
	swarm.TasksBridge: {"Driver": "bridge"},
}

// defaultNetworks runs after spec is merged, because adopt writes networks with aliases there.
func (w *writer) defaultNetworks() {
	if w.proxied() && len(items(w.out, networks))+len(items(w.out, oldNetworks)) == 0 {
		add(w.out, networks, object{"Target": bridgeNetwork})
		add(w.out, networks, object{"Target": swarm.DrainNetwork})
		w.service.implied = append(w.service.implied, networks)
	}
}

var networkJoined = plan.Rule{Kind: plan.Opens,
	When: "An app joins a network, whose containers reach all of its ports."}

var isolationEnds = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "An app that has only `internal` networks falls back to the default ones."}

// joinedNetworks names the networks that a service gains. It needs consent if the default ones end its isolation.
func (a App) joinedNetworks(f plan.Facts, have, want object) (effects []plan.Effect) {
	byDefault := len(items(want, networks)) == 0 || slices.Contains(a.implied, networks)
	for _, name := range gained(have, want) {
		if name == hostNetwork {
			continue
		}
		opened, detail := "the service "+a.name+" to the network "+name, "the containers there reach all of its ports"
		if byDefault && a.isolated(f, have) {
			effects = append(effects, isolationEnds.On(opened, detail,
				"It had only internal networks. Keep them, or name others in networks."))
		} else {
			effects = append(effects, networkJoined.On(opened, detail, ""))
		}
	}
	return append(effects, a.lostEncryption(f, have, want)...)
}

var encryptionLost = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An app moves from an encrypted network to a plain one."}

// lostEncryption names a service that exchanges an encrypted network for one that isn't.
func (a App) lostEncryption(f plan.Facts, have, want object) []plan.Effect {
	encrypted := func(name string) bool { return a.swarm.IsEncrypted(f, name) }
	plain := slices.DeleteFunc(gained(have, want), encrypted)
	left, found := providers.First(gained(want, have), encrypted)
	if !found || len(plain) == 0 {
		return nil
	}
	return []plan.Effect{encryptionLost.On("the traffic of "+a.name+" between nodes",
		"the network "+left+" is encrypted, and "+plain[0]+" isn't", "Use a network with encrypted = true.")}
}

// unusableNetworks checks the networks that a service gains.
func (a App) unusableNetworks(f plan.Facts, have, want object) []plan.Guard {
	return providers.Map(gained(have, want), func(name string) plan.Guard {
		return a.swarm.Joining(f, name, have == nil)
	})
}

// gained returns the networks that only the second spec joins.
func gained(have, want object) []string {
	return slices.DeleteFunc(joinedBy(want), func(name string) bool { return slices.Contains(joinedBy(have), name) })
}

// joinedBy returns the names of the networks of a spec. Docker puts a task without any on its default bridge.
func joinedBy(spec object) []string {
	if len(items(spec, networks)) == 0 {
		return []string{bridgeNetwork}
	}
	return providers.Map(items(spec, networks), func(n object) string { return text(n, "Target") })
}

// needsDeclaration reports whether a network exists only if the user has made or declared it.
func needsDeclaration(name string) bool {
	return !slices.Contains(predefinedNetworks, name) && impliedNetworks[name] == nil
}

// resolvesNames reports whether tasks find services by their names on a network.
func resolvesNames(name string) bool {
	return !slices.Contains(predefinedNetworks, name) && name != swarm.TasksBridge
}

// createNetwork returns the move that creates an implied network of a spec, if one is missing.
func (p Platform) createNetwork(f plan.Facts, spec object) (m steps.Move, missing bool) {
	for _, attachment := range items(spec, networks) {
		name := text(attachment, "Target")
		if _, exists := p.swarm.Resolve(f, swarm.Network, name); exists || impliedNetworks[name] == nil {
			continue
		}
		request := object{"Name": name, "Scope": "swarm", "CheckDuplicate": true}
		maps.Copy(request, impliedNetworks[name])
		create := swarm.Post(p.swarm.API(), "/networks/create", request)
		return steps.Move{Needs: "the network " + name, Try: &create}, true
	}
	return steps.Move{}, false
}

// bridgeNotes explains why a service leaves swarm.TasksBridge.
func bridgeNotes(have, want object) []string {
	if !has(have, networks, "Target", swarm.TasksBridge) || has(want, networks, "Target", swarm.TasksBridge) {
		return nil
	}
	return []string{"its tasks leave " + swarm.TasksBridge + ": a node can't use that network after a crash of Docker"}
}

type network struct{ ID, Name string }

// askPredefined skips the managers that are locked or have left: they would answer that there is no such network.
func (p Platform) askPredefined(name string) steps.Ask {
	return swarm.Get(p.swarm.List(swarm.Network).API, "/networks/"+name+"?scope=swarm")
}

func (p Platform) askNetworks() []plan.Query {
	queries := []plan.Query{p.swarm.List(swarm.Network)}
	for _, name := range predefinedNetworks {
		queries = append(queries, p.askPredefined(name))
	}
	return queries
}

// networkNames returns the names of all networks by id.
func (p Platform) networkNames(f plan.Facts) (map[string]string, error) {
	names := map[string]string{}
	for _, name := range predefinedNetworks {
		n, _ := swarm.Shared[network](f, p.askPredefined(name)) // old engines have none
		names[n.ID] = n.Name
	}
	listed, err := swarm.Shared[[]network](f, p.swarm.List(swarm.Network))
	for _, n := range listed {
		names[n.ID] = n.Name
	}
	return names, err
}

// named returns a copy of a spec with the names of its networks, in the template of its tasks.
func named(spec object, names map[string]string) object {
	spec = as[object](spec)
	if len(list(spec, networks)) == 0 {
		moveOldNetworks(spec, names)
	}
	for _, n := range items(spec, networks) {
		n["Target"] = cmp.Or(names[text(n, "Target")], text(n, "Target"))
	}
	return spec
}

// moveOldNetworks gives the networks of a service to its tasks.
func moveOldNetworks(spec object, names map[string]string) {
	for _, n := range items(spec, oldNetworks) {
		if !has(spec, networks, "Target", cmp.Or(names[text(n, "Target")], text(n, "Target"))) {
			add(spec, networks, n)
		}
	}
	set(spec, oldNetworks, nil)
}
