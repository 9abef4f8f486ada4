package apps

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
)

// pod writes the definition of an app with containers.
func (w *writer) pod() {
	if kind := member(w.Def, "scaling")["kind"]; kind != nil && kind != "fixed" {
		w.Say("scaling.kind", "must be fixed")
	}
	w.Def = fromPod(w.Def)
	if _, list := w.Def["containers"].([]any); list {
		w.Say("containers", "must be objects with a name each, and the names must be unique")
		return
	}
	w.common()
	for _, c := range w.s.Containers {
		w.container(c)
	}
	for _, v := range w.s.Volumes {
		w.podVolume(v)
	}
	for _, name := range slices.Sorted(maps.Keys(w.Def)) {
		if fields().Has(name) && !podFields().Has(name) {
			if delete(w.Def, name); name == "container" {
				name = "container.docker.image"
			}
			w.Ignored(name, "doesn't apply to an app with several containers. Set it for each container, or remove it")
		}
	}
}

func (w *writer) container(c app.Container) {
	at := "containers." + c.Name
	w.Place(at, c.Range)
	if member(w.Def, "containers", c.Name) == nil {
		place(w.Def, at, object{})
	}
	if c.Image.Set {
		w.Set(at+".image.id", c.Image.At, c.Image.V.Ref)
		w.Set(at+".image.kind", c.Image.At, cmp.Or(take(w.Def, at+".image.kind"), "DOCKER"))
		w.pulledByMesos(c.Image)
	}
	switch command := c.Command; {
	case command.V.Args != nil:
		w.Set(at+".exec", command.At, copied(object{"command": object{"argv": command.V.Args}, "overrideEntrypoint": true}))
	case command.Set:
		w.Set(at+".exec", command.At, object{"command": object{"shell": command.V.Line}})
	}
	w.Resources(at+".resources.", &c.Task)
	w.Env(envOf(c.Name), envOf(c.Name)+".", &c.Task, c.Body(w.In.Body))
	for name, v := range c.Labels.V {
		w.Put(at+".labels", name, v, c.Labels.Item(name))
	}
	w.endpoints(at, c.Ports)
	if c.Health != nil {
		w.podHealth(at, c)
	}
}

func (w *writer) endpoints(container string, ports []app.Port) {
	if len(ports) == 0 {
		return
	}
	var list []any
	for i, p := range ports {
		one := object{"name": p.Name, "protocol": []any{p.Protocol.Or("tcp")}}
		if p.Container.Set {
			one["containerPort"] = float64(p.Container.V)
			w.Def["networks"] = cmp.Or(w.Def["networks"], any([]any{object{"mode": "container/bridge"}}))
		}
		if p.Host.Set {
			one["hostPort"] = float64(p.Host.V)
		} else if len(p.Routes) > 0 {
			one["hostPort"] = 0.0 // any free one
		}
		w.Place(fmt.Sprintf("%s.endpoints[%d]", container, i), p.Range)
		list = append(list, one)
	}
	w.Set(container+".endpoints", ports[0].Range, list)
}

func (w *writer) podHealth(container string, c app.Container) {
	h, port := c.Health, c.Health.Port.V
	if port == "" && len(c.Ports) > 0 {
		port = c.Ports[0].Name
	}
	one := times(h)
	switch {
	case h.Command.Set:
		one["exec"] = object{"command": object{"shell": h.Command.V}}
	case h.TLS.V:
		one["http"] = object{"endpoint": port, "path": h.HTTP.V, "scheme": "HTTPS"}
	case h.HTTP.Set:
		one["http"] = object{"endpoint": port, "path": h.HTTP.V}
	default:
		one["tcp"] = object{"endpoint": port}
	}
	if interval, ok := one["intervalSeconds"].(float64); ok && !h.Timeout.Set && interval > 0 && interval <= defaultTimeout {
		one["timeoutSeconds"] = interval - 1
	}
	w.Set(container+".healthCheck", h.Range, one)
}

var notInName = lazy.Compile(`[^a-z0-9]+`)

// podVolume adds a volume, and mounts it in all containers. Its name is made from its path.
func (w *writer) podVolume(v app.Volume) {
	name := cmp.Or(strings.Trim(notInName.ReplaceAllString(strings.ToLower(v.Path), "-"), "-"), "root")
	one := object{"name": name}
	w.source(v, one, "host")
	list, _ := w.Def["volumes"].([]any)
	w.Place(fmt.Sprintf("volumes[%d]", len(list)), v.Range)
	w.Def["volumes"] = append(list, one)
	for _, c := range containers(w.Def) {
		mounts, _ := c["volumeMounts"].([]any)
		c["volumeMounts"] = append(mounts, object{"name": name, "mountPath": v.Path, "readOnly": v.ReadOnly.V})
	}
}
