package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// writer puts a definition together from what is declared.
type writer struct {
	definition.Writer
	s       *app.Spec
	p       Platform
	implied []string // see App.implied
	omitted []string // see App.omitted
}

// define writes the whole definition. Sensitive variables are in it by name; see
// definition.Withheld.
func (w *writer) define() {
	if w.Native("marathon", readOnly); w.Diags.HasErrors() {
		return
	}
	if isPod(w.Def) || len(w.s.Containers) > 0 {
		w.pod()
		return
	}
	w.modernise()
	w.common()
	w.volumes()
	w.dropUnusedPorts()
	if strings.EqualFold(text(member(w.Def, "container")["type"]), "MESOS") {
		w.pulledByMesos(w.s.Image)
	}
}

// pulledByMesos warns of an image that the Mesos containerizer can't read (src/uri/fetchers/docker.cpp).
func (w *writer) pulledByMesos(image providers.Attr[app.Image]) {
	if image.V.OCI() {
		w.Diags = append(w.Diags, diag.Warnf(image.At, "Mesos can't pull this image", "The Mesos containerizer only "+
			"reads Docker's manifests, so no task would start. Set format = \"docker\" in the image block.")...)
	}
}

// readOnly are fields that answers have beside the definition.
var readOnly = []string{"version", "versionInfo", "tasks", "tasksStaged", "tasksRunning", "tasksHealthy", "tasksUnhealthy", "deployments", "lastTaskFailure", "readinessCheckResults", "taskStats"}

// common writes what all platforms have.
func (w *writer) common() {
	s := w.s
	switch id, _ := w.Def["id"].(string); {
	case s.Name.Set:
		w.Set("id", s.Name.At, absolute(s.Name.V))
	case w.Def["id"] != nil && id == "":
		w.Say("id", "must be a string that isn't empty")
	case id == "":
		w.Set("id", w.In.Range, "/"+w.Label())
	default:
		w.Def["id"] = absolute(id)
	}
	if s.Image.Set {
		w.Set("container.docker.image", s.Image.At, s.Image.V.Ref)
	}
	if s.Instances.Set {
		w.Set("instances", s.Instances.At, float64(s.Instances.V))
	}
	if !s.Overlap.Or(true) && w.Def["upgradeStrategy"] == nil {
		w.Set("upgradeStrategy", s.Overlap.At, object{"minimumHealthCapacity": 0.0, "maximumOverCapacity": 0.0})
	}
	w.Task(&s.Task)
	w.ports()
	w.health()
}

func (w *writer) volumes() {
	if len(w.s.Volumes) == 0 {
		return
	}
	if member(w.Def, "container") == nil {
		w.Def["container"] = object{"type": "MESOS"}
	}
	c := member(w.Def, "container")
	list, _ := c["volumes"].([]any)
	for _, v := range w.s.Volumes {
		if v.Annotates() {
			continue
		}
		list = slices.DeleteFunc(list, func(x any) bool {
			o, _ := x.(object)
			return o["containerPath"] == v.Path || slices.Contains(v.Aliases.V, text(o["containerPath"]))
		})
		one := object{"containerPath": v.Path, "mode": "RW"}
		if v.ReadOnly.V {
			one["mode"] = "RO"
		}
		w.source(v, one, "hostPath")
		w.Place(fmt.Sprintf("container.volumes[%d]", len(list)), v.Range)
		list = append(list, one)
		for _, alias := range v.Aliases.V {
			list = append(list, object{"containerPath": alias, "hostPath": v.Path, "mode": one["mode"]})
		}
	}
	c["volumes"] = list
}

// source writes where a volume comes from. host is the field for a directory of the host.
func (w *writer) source(v app.Volume, into object, host string) {
	switch {
	case v.Host.Set:
		into[host] = v.Host.V
	case v.Size.Set:
		into["persistent"] = object{"size": float64(v.Size.V >> 20)}
		if strings.Contains(v.Path, "/") {
			w.Diags = append(w.Diags, diag.Errorf(v.Range, "Invalid path of a volume", "Marathon mounts a persistent volume in the sandbox of the task: its path is one name without a slash, such as \"data\", not %q.", v.Path)...)
		}
	}
}

func (w *writer) ports() {
	if len(w.s.Ports) == 0 {
		return
	}
	if !hasImage(w.Def) {
		w.Diags = append(w.Diags, w.s.WithoutContainer()...)
	}
	mappings := objects(member(w.Def, "container")["portMappings"])
	if !hostNetwork(w.Def) && complete(w.s.Ports, mappings) {
		w.completeMappings(mappings)
		return
	}
	inside := slices.ContainsFunc(w.s.Ports, func(p app.Port) bool { return p.Container.Set })
	if inside && w.Def["networks"] == nil {
		w.Def["networks"] = []any{object{"mode": "container/bridge"}}
	}
	host := hostNetwork(w.Def)
	list, fixed := []any{}, 0
	for i, p := range w.s.Ports {
		one := object{"name": p.Name, "protocol": p.Protocol.Or("tcp")}
		switch {
		case host && p.Container.Set:
			w.Diags = append(w.Diags, diag.Errorf(p.Container.At, "No port in the container", "The app uses the network of its host (networks), where a container has no ports of its own. Remove container.")...)
		case host:
			one["port"] = float64(p.Host.V)
		case !p.Container.Set:
			w.Diags = append(w.Diags, diag.Errorf(p.Range, "Port in the container is missing",
				"The app has a network of its own. Set container to the port that it listens on.%s",
				completing(mappings))...)
		default:
			one["containerPort"] = float64(p.Container.V)
			if p.Host.Set {
				one["hostPort"] = float64(p.Host.V)
			}
		}
		if p.Host.Set {
			fixed++
		}
		w.labelRoutes(i, p)
		list = append(list, one)
	}
	if !host {
		w.Set("container.portMappings", w.s.Ports[0].Range, list)
		return
	}
	if fixed > 0 && fixed < len(list) {
		w.Diags = append(w.Diags, diag.Errorf(w.s.Ports[0].Range, "Some ports are fixed", "With the network of the host, Marathon takes fixed ports for all ports of an app or for none. Set host for each of them.")...)
	}
	w.Set("portDefinitions", w.s.Ports[0].Range, list)
	if fixed > 0 {
		w.Set("requirePorts", w.s.Ports[0].Range, true)
	}
}

// complete reports whether port blocks only add to the first mappings of a definition, instead of replacing all. Such
// blocks have no port in the container, and the names of the mappings in their order. Any name fits one without.
func complete(blocks []app.Port, mappings []object) bool {
	names := mappingNames(mappings)
	for i, p := range blocks {
		if i >= len(mappings) || p.Container.Set || p.Protocol.Set {
			return false
		}
		if p.Name != names[i] && (mappings[i]["name"] != nil || slices.Contains(names, p.Name)) {
			return false
		}
	}
	return true
}

func mappingNames(mappings []object) (names []string) {
	for i, m := range mappings {
		names = append(names, cmp.Or(text(m["name"]), unnamedPort(i)))
	}
	return names
}

// completing is a sentence on how port blocks complete these mappings, "" without any.
func completing(mappings []object) string {
	if len(mappings) == 0 {
		return ""
	}
	return fmt.Sprintf(" To add to the ports of the definition instead, leave container and protocol out of all port "+
		"blocks, and write them from the first port on, in this order: %s.", strings.Join(mappingNames(mappings), ", "))
}

func (w *writer) completeMappings(mappings []object) {
	for i, p := range w.s.Ports {
		mappings[i]["name"] = p.Name
		w.Place(fmt.Sprintf("container.portMappings[%d].name", i), p.Range)
		if p.Host.Set {
			mappings[i]["hostPort"] = float64(p.Host.V)
		}
		w.labelRoutes(i, p)
	}
}

func (w *writer) health() {
	h := w.s.Health
	if h == nil {
		return
	}
	one := times(h)
	one["protocol"] = "MESOS_TCP"
	switch {
	case h.TLS.V:
		one["protocol"], one["path"] = "MESOS_HTTPS", h.HTTP.V
	case h.HTTP.Set:
		one["protocol"], one["path"] = "MESOS_HTTP", h.HTTP.V
	case h.Command.Set:
		one["protocol"], one["command"] = "COMMAND", object{"value": h.Command.V}
	}
	if n := h.Number(w.s.Ports); n > 0 && !h.Command.Set {
		one["port"] = float64(n)
	} else if !h.Command.Set {
		index := slices.IndexFunc(w.s.Ports, func(p app.Port) bool { return p.Name == h.Port.V })
		one["portIndex"] = float64(max(0, index))
	}
	w.Set("healthChecks", h.Range, []any{one})
}

// times returns the fields that say how often and how long a health check runs.
func times(h *app.Health) object {
	one := object{}
	for name, a := range map[string]providers.Attr[providers.Duration]{"intervalSeconds": h.Interval, "timeoutSeconds": h.Timeout, "gracePeriodSeconds": h.Grace} {
		if a.Set {
			one[name] = float64(int(a.V.Seconds()))
		}
	}
	if h.Failures.Set {
		one["maxConsecutiveFailures"] = float64(h.Failures.V)
	}
	return one
}
