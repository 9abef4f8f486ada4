package apps

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/definition"
)

// object is a JSON object. The functions of package definition have short names here.
type object = definition.JSON

const ownerLabel = definition.OwnerLabel

var (
	copied, encoded, member, objects = definition.Copied, definition.Encoded, definition.Member, definition.Objects
	differences, withheld, size      = definition.Differences, definition.Withheld, definition.Len
	take, place                      = definition.Take, definition.Place
)

// tidy removes fields that mean the same as missing ones. Empty lists of ports stay: an app
// without ports differs from one with the default port.
func tidy(v any) { definition.Tidy(v, "portDefinitions", "portMappings") }

// hostNetwork reports whether tasks use the network of their host.
func hostNetwork(o object) bool {
	nets := objects(o["networks"])
	return len(nets) == 0 || strings.EqualFold(modeOf(nets[0]), "host")
}

// volumes returns those of an app or a pod.
func volumes(o object) []object {
	return append(objects(member(o, "container")["volumes"]), objects(o["volumes"])...)
}

// number returns a field that is a number, or its default.
func number(v any, otherwise float64) float64 {
	if n, ok := v.(float64); ok {
		return n
	}
	return otherwise
}

// hasPersistent reports whether an app has persistent volumes.
func hasPersistent(o object) bool {
	return slices.ContainsFunc(volumes(o), func(v object) bool { return v["persistent"] != nil })
}

// hasExternal reports whether an app has external volumes, which only one task can use.
func hasExternal(o object) bool {
	return slices.ContainsFunc(volumes(o), func(v object) bool { return v["external"] != nil })
}

// normal returns the normal form of a definition, which is the same for all definitions with
// one meaning: it has the defaults, and lacks what Marathon ignores or chooses itself. The
// definition must be checked, and in the form of 1.5 and later.
func normal(o object, v *version.Version) object {
	o = fieldsOf(o).Fill(copied(o), v).(object)
	if len(objects(o["networks"])) == 0 {
		o["networks"] = []any{object{"mode": "host"}}
	}
	persistent := hasPersistent(o)
	if isPod(o) {
		normalContainers(o, v)
	} else {
		normalPorts(o)
	}
	if o["upgradeStrategy"] == nil {
		o["upgradeStrategy"] = object{"minimumHealthCapacity": 1.0, "maximumOverCapacity": 1.0}
		if persistent || hasExternal(o) {
			o["upgradeStrategy"] = object{"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.0}
		}
	}
	if o["unreachableStrategy"] == nil {
		o["unreachableStrategy"] = fields().Member("unreachableStrategy").Fill(object{}, v)
		if persistent {
			o["unreachableStrategy"] = "disabled"
		}
	}
	switch {
	case !persistent || isPod(o) || !v.LessThan(ignoresResidency):
		delete(o, "residency")
	case o["residency"] == nil:
		o["residency"] = fields().Member("residency").Fill(object{}, v)
	}
	for _, v := range volumes(o) {
		asSet(member(v, "persistent"), "constraints")
	}
	for _, h := range objects(o["healthChecks"]) {
		normalCheck(h)
	}
	for _, r := range objects(o["readinessChecks"]) {
		if r["httpStatusCodesForReady"] == nil {
			r["httpStatusCodesForReady"] = []any{200.0}
		}
		asSet(r, "httpStatusCodesForReady")
	}
	if id, ok := o["id"].(string); ok {
		o["id"] = absolute(id)
	}
	if list, ok := o["dependencies"].([]any); ok {
		for i := range list {
			if id, ok := list[i].(string); ok {
				list[i] = absolute(id)
			}
		}
	}
	tidy(o)
	for _, name := range sets {
		asSet(o, name)
	}
	return o
}

// asSet sorts the list in a field, and removes its repeats.
func asSet(o object, field string) {
	if list, ok := o[field].([]any); ok {
		slices.SortFunc(list, func(a, b any) int { return bytes.Compare(encoded(a), encoded(b)) })
		o[field] = slices.CompactFunc(list, func(a, b any) bool { return bytes.Equal(encoded(a), encoded(b)) })
	}
}

// sets are the lists that Marathon returns in any order, and without repeats (AppDefinition.scala).
var sets = []string{"constraints", "dependencies", "acceptedResourceRoles", "healthChecks"}

// ignoresResidency is the first version that doesn't store that field (AppConversion.scala).
var ignoresResidency = version.Must(version.NewVersion("1.6.0"))

// ignoredResidency reports whether a definition has other values in that field than Marathon uses.
func ignoredResidency(def object, v *version.Version) bool {
	field, r := fields().Member("residency"), member(def, "residency")
	return r != nil && !v.LessThan(ignoresResidency) &&
		len(differences(field.Fill(copied(r), v), field.Fill(object{}, v), "")) > 0
}

func normalPorts(o object) {
	c := member(o, "container")
	if !hostNetwork(o) && c == nil {
		c = object{"type": "MESOS"}
		o["container"] = c
	}
	if hostNetwork(o) {
		delete(c, "portMappings")
		if o["portDefinitions"] == nil {
			o["portDefinitions"] = []any{object{"port": 0.0, "name": "default", "protocol": "tcp"}}
		}
	} else {
		delete(o, "portDefinitions")
		delete(o, "requirePorts")
		if c["portMappings"] == nil {
			c["portMappings"] = []any{object{"containerPort": 0.0, "servicePort": 0.0, "name": "default", "protocol": "tcp"}}
		}
		for _, p := range objects(c["portMappings"]) {
			if p["hostPort"] == nil && objects(o["networks"])[0]["mode"] == "container/bridge" {
				p["hostPort"] = 0.0
			}
		}
	}
}

// normalContainers adds what Marathon adds to a pod (PodNormalization.scala).
func normalContainers(o object, v *version.Version) {
	for _, c := range containers(o) {
		c["resources"] = cmp.Or(c["resources"], any(object{}))
	}
	o["executorResources"] = cmp.Or(o["executorResources"], any(object{}))
	podFields().Fill(o, v)
	for _, e := range endpoints(o) {
		if hostNetwork(o) {
			delete(e, "containerPort")
		}
		if e["hostPort"] == nil && objects(o["networks"])[0]["mode"] != "container" {
			e["hostPort"] = 0.0
		}
	}
}

func normalCheck(h object) {
	delete(h, "ignoreHttp1xx") // answers have false, whatever was sent
	protocol, _ := h["protocol"].(string)
	if h["path"] = cmp.Or(h["path"], "/"); !strings.Contains(protocol, "HTTP") {
		delete(h, "path")
	}
	switch {
	case protocol == "COMMAND":
		delete(h, "portIndex")
	case h["port"] == nil && h["portIndex"] == nil:
		h["portIndex"] = 0.0 // which answers leave out with the default port
	}
}

// absolute is an id with a slash in front and none at the end. Relative ones start at the
// root.
func absolute(id string) string { return path.Clean("/" + id) }

// unnamedPort is the label of the block for a port without a name. The name alone is no reason to deploy.
func unnamedPort(index int) string { return "port" + strconv.Itoa(index) }

// assigned copies what Marathon chose into the declared definition, where that leaves the
// choice: service ports, and the role, which is that of the platform or of the top group.
func assigned(want, have object, role string) {
	ports := func(want, have any, name string) {
		had := objects(have)
		for i, p := range objects(want) {
			if i < len(had) && p[name] == 0.0 {
				p[name] = had[i][name]
			}
			if i < len(had) && had[i]["name"] == nil && p["name"] == unnamedPort(i) {
				delete(p, "name")
			}
		}
	}
	ports(want["portDefinitions"], have["portDefinitions"], "port")
	ports(member(want, "container")["portMappings"], member(have, "container")["portMappings"], "servicePort")
	if want["role"] == nil {
		want["role"] = role
		if id, _ := want["id"].(string); have["role"] == topGroup(id) || have["role"] == nil {
			want["role"] = have["role"]
		}
	}
}
