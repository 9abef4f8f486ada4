package marathon

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/fnv"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

type object = map[string]any

func member(o object, path ...string) object {
	for _, p := range path {
		o, _ = o[p].(object) // nil where it is something else
	}
	return o
}

// indexed writes port index 0 into health checks, which happens only where the same
// body has ports.
func indexed(o object) {
	if o["portDefinitions"] == nil && member(o, "container")["portMappings"] == nil {
		return
	}
	checks, _ := o["healthChecks"].([]any)
	for _, c := range checks {
		if c := c.(object); c["port"] == nil && c["portIndex"] == nil && c["protocol"] != "COMMAND" {
			c["portIndex"] = 0
		}
	}
}

// read makes an app out of a request's body. With partial, members that the body leaves out
// come from old, otherwise from the defaults.
func (m *Marathon) read(body object, id string, old *App, partial bool) (*App, error) {
	mixed := modernise(body)
	var found []problem
	check(reflect.TypeFor[App](), body, "", "", partial && old != nil, &found)
	if err := invalid("Invalid JSON", found); err != nil {
		return nil, err
	}
	if mixed != nil {
		return nil, mixed
	}
	if nets, _ := body["networks"].([]any); len(nets) > 0 && nets[0].(object)["mode"] != "host" && body["container"] == nil {
		body["container"] = object{"type": "MESOS", "volumes": []any{}}
	}
	indexed(body)
	if partial && old != nil {
		merged := object{}
		_ = json.Unmarshal(endpoint.Encode(old), &merged) // our own
		delete(merged, "resourceLimits")                  // the real Marathon loses them, too
		maps.Copy(merged, body)
		body = merged
	}
	delete(body, "versionInfo")
	delete(body, "version")
	app := &App{}
	if err := json.Unmarshal(endpoint.Encode(body), app); err != nil {
		return nil, say(500, "%s", err) // check has already rejected everything that leads here
	}
	app.ID = id
	m.complete(app)
	return app, m.validate(app)
}

// complete fills in the defaults that depend on other members.
func (m *Marathon) complete(a *App) {
	if len(a.Networks) == 0 {
		a.Networks = []Network{{Mode: "host"}}
	}
	for i := range a.Networks {
		if n := &a.Networks[i]; n.Mode == "container" && n.Name == "" {
			n.Name = m.flags.text("default_network_name")
		}
	}
	if a.hostNetwork() {
		if a.PortDefinitions == nil {
			a.PortDefinitions = []Port{{Name: "default", Protocol: "tcp"}}
		}
		if a.Container != nil {
			a.Container.PortMappings = nil
		}
	} else {
		a.PortDefinitions, a.RequirePorts = nil, false
		if a.Container.PortMappings == nil {
			a.Container.PortMappings = []Mapping{{Name: "default", Protocol: "tcp", Labels: Labels{}}}
		}
		for i := range a.Container.PortMappings {
			if p := &a.Container.PortMappings[i]; p.HostPort == nil && a.Networks[0].Mode == "container/bridge" {
				p.HostPort = new(int)
			}
		}
	}
	volumes := a.Container != nil && slices.ContainsFunc(a.Container.Volumes, func(v Volume) bool { return v.Persistent != nil || v.External != nil })
	if a.UpgradeStrategy == nil {
		a.UpgradeStrategy = &UpgradeStrategy{Over: 1, Healthy: 1}
		if volumes {
			a.UpgradeStrategy = &UpgradeStrategy{Over: 0, Healthy: 0.5}
		}
	}
	if a.Unreachable == nil {
		a.Unreachable = Unreachable{}
		if a.resident() {
			a.Unreachable = "disabled"
		}
	}
	switch {
	case !a.resident():
		a.Residency = nil
	case a.Residency == nil:
		a.Residency = &Residency{3600, "WAIT_FOREVER"}
	}
	if a.Role == "" {
		a.Role = m.rolesOf(a.ID)[0]
	}
	a.restore()
	for i, d := range a.Dependencies {
		a.Dependencies[i] = absolute(d)
	}
	for i := range a.HealthChecks {
		c := &a.HealthChecks[i]
		c.Ignore1xx = nil
		if c.Protocol == "HTTP" || c.Protocol == "HTTPS" {
			c.Ignore1xx = new(bool) // also where it was true
		}
		if !strings.Contains(c.Protocol, "HTTP") {
			c.Path = ""
		}
	}
	if len(a.Constraints) > 4 { // a set without an order in Scala
		hash := func(c []string) uint32 {
			h := fnv.New32()
			h.Write([]byte(strings.Join(c, " ")))
			return h.Sum32()
		}
		slices.SortFunc(a.Constraints, func(x, y []string) int { return cmp.Compare(hash(x), hash(y)) })
	}
}

// limits makes numbers print as decimals.
func (a *App) limits() {
	for k, v := range a.ResourceLimits {
		if n, ok := v.(float64); ok {
			a.ResourceLimits[k] = info.Number(n)
		}
	}
}

// absolute is an id as seen from the root group.
func absolute(id string) string { return path.Clean("/" + id) }

// numbered gives service ports to an app that has 0 there: those of the app that it
// replaces, or free ones.
func (m *Marathon) numbered(a, old *App, s *state) {
	taken := map[int]bool{}
	for _, other := range s.apps {
		for _, p := range other.servicePorts() {
			taken[p] = true
		}
	}
	var had []int
	if old != nil {
		had = old.servicePorts()
	}
	give := func(i int, port *int) {
		switch {
		case *port != 0:
			return
		case i < len(had) && had[i] != 0:
			*port = had[i]
			return
		}
		for p := m.flags.number("local_port_min"); ; p++ {
			if !taken[p] {
				taken[p], *port = true, p
				return
			}
		}
	}
	a.PortDefinitions = slices.Clone(a.PortDefinitions)
	for i := range a.PortDefinitions {
		give(i, &a.PortDefinitions[i].Port)
	}
	if !a.hostNetwork() {
		c := *a.Container
		c.PortMappings = slices.Clone(c.PortMappings)
		for i := range c.PortMappings {
			give(i, &c.PortMappings[i].ServicePort)
		}
		a.Container = &c
	}
}

// same reports whether two definitions only differ in their versions and, with scaled, in the
// number of instances.
func same(a, b *App, scaled bool) bool {
	x, y := *a, *b
	x.Version, y.Version, x.VersionInfo, y.VersionInfo = "", "", nil, nil
	if scaled {
		x.Instances, y.Instances = 0, 0
	}
	return bytes.Equal(endpoint.Encode(x), endpoint.Encode(y))
}
