package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// archives are the formats that Marathon unpacks when uris names them (FetchUri.scala).
var archives = []string{".tar", ".tgz", ".gz", ".tbz2", ".tar.bz2", ".txz", ".tar.xz", ".zip"}

// legacyFields are those from before Marathon 1.5, in the form of fields.txt.
var legacyFields = sync.OnceValue(func() *definition.Field {
	return definition.Fields(`
		uris[]                                <uri>
		ports[]                               port
		ipAddress.networkName                 <filled>
		ipAddress.groups[]                    text
		ipAddress.labels{}                    text
		ipAddress.discovery.ports[].number    port
		ipAddress.discovery.ports[].name      <label>!
		ipAddress.discovery.ports[].protocol  tcp|udp|udp,tcp
		ipAddress.discovery.ports[].labels{}  text
		network                               HOST|BRIDGE|USER`)
})

// legacyRules come from validateOldAppAPI and AppNormalization.scala.
var legacyRules = rules{
	rule(":networks", "can't be combined with ipAddress or docker.network, its form before Marathon 1.5",
		func(o, _ object) bool {
			docker := member(o, "container", "docker")
			return size(o["networks"]) > 0 && (o["ipAddress"] != nil || docker["network"] != nil)
		}),
	rule("container.docker:network", "is for type DOCKER. Use networks",
		func(d, def object) bool { return !inDocker(def) && d["network"] != nil }),
	rule("container.docker:portMappings", "are for type DOCKER. Use container.portMappings",
		func(d, def object) bool { return !inDocker(def) && d["portMappings"] != nil }),
	rule("container.docker:portMappings", "can't be combined with container.portMappings, which replaces them",
		func(d, def object) bool {
			return size(d["portMappings"]) > 0 && member(def, "container")["portMappings"] != nil
		}),
	rule("container.docker.credential", "is no longer supported. Use pullConfig, or a registry block of the agents",
		func(_, _ object) bool { return true }),
	rule("ipAddress.discovery", "doesn't apply to a container of type DOCKER. Use container.portMappings",
		func(_, def object) bool { return inDocker(def) }),
	rule("ipAddress.discovery:ports", "can't be combined with container.portMappings, which replaces them",
		func(d, def object) bool {
			return size(d["ports"]) > 0 && member(def, "container")["portMappings"] != nil
		}),
	rule("ipAddress", "can't be combined with ports or portDefinitions. Use container.portMappings",
		func(_, def object) bool { return size(def["ports"])+size(def["portDefinitions"]) > 0 }),
	rule(":uris", "can't be combined with fetch, which replaces it",
		func(o, _ object) bool { return size(o["uris"]) > 0 && size(o["fetch"]) > 0 }),
	rule(":ports", "differ from portDefinitions, which replaces them. Remove ports", func(o, _ object) bool {
		ports, _ := o["ports"].([]any)
		return present(o, "ports", "portDefinitions") == 2 && !slices.EqualFunc(ports, objects(o["portDefinitions"]),
			func(port any, p object) bool { return number(port, 0) == number(p["port"], 0) })
	}),
}

// modernise rewrites the fields from before Marathon 1.5 to their current form. Definitions may still
// have them, answers don't.
func (w *writer) modernise() {
	o, docker, c := w.Def, member(w.Def, "container", "docker"), w.checker()
	for _, name := range []string{"uris", "ports", "ipAddress"} {
		if o[name] != nil {
			c.Check(legacyFields().Member(name), o[name], name)
		}
	}
	if docker["network"] != nil {
		docker["network"] = c.Check(legacyFields().Member("network"), docker["network"], "container.docker.network")
	}
	for i, n := range objects(o["networks"]) {
		if at := fmt.Sprintf("networks[%d].name", i); !validNetwork(n) && w.InJSON(at) {
			w.Say(at, "must be %s", networkRule)
		}
	}
	if definition.Apply(legacyRules, o, w.Say); w.Diags.HasErrors() {
		return
	}
	w.moderniseNetwork()
	if uris, _ := o["uris"].([]any); len(uris) > 0 {
		o["fetch"] = providers.Map(uris, func(u any) any {
			file := text(u)[:strings.IndexAny(text(u)+"?", "?#")]
			archive := slices.ContainsFunc(archives, func(end string) bool { return strings.HasSuffix(file, end) })
			return object{"uri": u, "extract": archive}
		})
	}
	if ports, ok := o["ports"].([]any); ok && o["portDefinitions"] == nil {
		list := []any{}
		for _, p := range ports {
			list = append(list, object{"port": p})
		}
		o["portDefinitions"] = list
	}
	delete(o, "uris")
	delete(o, "ports")
}

func (w *writer) moderniseNetwork() {
	o, docker, ip := w.Def, member(w.Def, "container", "docker"), member(w.Def, "ipAddress")
	bridge := ip["networkName"] == cmp.Or(w.p.Bridge, "mesos-bridge")
	switch network := docker["network"]; {
	case network == "HOST":
		o["networks"] = []any{object{"mode": "host"}}
	case network == "BRIDGE", network == nil && bridge:
		o["networks"] = []any{object{"mode": "container/bridge", "labels": ip["labels"]}}
	case network == "USER", ip != nil:
		o["networks"] = []any{object{"mode": "container", "name": ip["networkName"], "labels": ip["labels"]}}
	}
	if ip != nil && o["container"] == nil && !w.s.Image.Set {
		o["container"] = object{"type": "MESOS"}
	}
	mappings := docker["portMappings"]
	if ports := member(ip, "discovery")["ports"]; size(ports) > 0 {
		for _, p := range objects(ports) {
			place(p, "containerPort", take(p, "number"))
		}
		mappings = ports
	}
	if member(o, "container")["portMappings"] == nil {
		place(o, "container.portMappings", mappings)
	}
	delete(docker, "network")
	delete(docker, "portMappings")
	delete(o, "ipAddress")
}

// dropUnusedPorts removes the ports that don't fit the network of the app, as Marathon does.
func (w *writer) dropUnusedPorts() {
	c := member(w.Def, "container")
	if hostNetwork(w.Def) {
		if size(c["portMappings"]) > 0 {
			w.Ignored("container.portMappings",
				"are silently ignored with host networking. Use portDefinitions, or set networks")
			delete(c, "portMappings")
		}
		return
	}
	defined := len(objects(w.Def["portDefinitions"]))
	if defined == 0 {
		return
	}
	w.Ignored("portDefinitions", "are silently ignored without host networking. Use container.portMappings")
	delete(w.Def, "portDefinitions")
	// Marathon adds mappings until there are as many as the port definitions that it ignores.
	list, isList := cmp.Or(c["portMappings"], any([]any{object{"name": "default"}})).([]any)
	for c != nil && isList && len(w.s.Ports) == 0 && len(list) < defined {
		list = append(list, object{})
		c["portMappings"] = list
	}
}

// toApp returns a checked definition as /v2/apps takes it. Marathon accepts the name of a network
// with capitals or dots only in the form of before 1.5.
func toApp(def object) object {
	if nets := objects(def["networks"]); len(nets) == 1 && !validNetwork(nets[0]) {
		def = copied(def)
		place(def, "ipAddress.networkName", nets[0]["name"])
		place(def, "ipAddress.labels", nets[0]["labels"])
		delete(def, "networks")
		delete(def, "portDefinitions")
	}
	return def
}
