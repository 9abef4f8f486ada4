package apps

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

var (
	_ app.Labeller = App{}
	_ app.Lister   = Platform{}
)

// Shown implements app.Labeller.
func (a App) Shown() feed.App {
	if a.left && a.restores == "" {
		return feed.App{Name: a.id}
	}
	out := shownToProxies(normal(a.def, a.Version))
	out.Name = a.id
	return out
}

// Apps implements app.Lister.
func (p Platform) Apps(ask app.Ask) (out []feed.App, _ error) {
	facts, err := ask(p.all())
	if err != nil {
		return nil, err
	}
	all := p.overview(facts, p.all())
	for _, def := range all.definitions() {
		out = append(out, shownToProxies(def))
	}
	return out, explained(all.err)
}

// Created implements app.Lister. As for the follower, it is the date of the oldest stored version.
func (p Platform) Created(ask app.Ask, name string) (time.Time, error) {
	q := App{Platform: p, id: name}.versions()
	facts, err := ask(q)
	if err != nil {
		return time.Time{}, err
	}
	list, err := q.Decode[struct{ Versions []time.Time }](facts)
	if err != nil || len(list.Versions) == 0 {
		return time.Time{}, errors.New("its versions are unknown")
	}
	return slices.MinFunc(list.Versions, time.Time.Compare), nil
}

// shownToProxies returns what package tasks reads from a definition.
func shownToProxies(def object) feed.App {
	out := feed.App{Name: text(def["id"]), Labels: textLabels(def), Wanted: int(number(def["instances"], 1))}
	ports := objects(member(def, "container")["portMappings"])
	field := "servicePort"
	if isPod(def) {
		ports = endpoints(def)
	} else if len(ports) == 0 {
		ports = objects(def["portDefinitions"])
		field = "port"
	}
	for i, p := range ports {
		port := feed.Port{Name: text(p["name"]), HTTP: checkedOverHTTP(def, out.Labels, i)}
		if p["protocol"] != "udp" {
			port.Service = int(number(p[field], 0))
		}
		out.Ports = append(out.Ports, port)
	}
	return out
}

// checkedOverHTTP returns feed.Port.HTTP. A port without a check may borrow that of another one.
func checkedOverHTTP(def object, labels map[string]string, index int) bool {
	protocolOf := func(index int) string {
		check, _ := providers.First(objects(def["healthChecks"]), func(c object) bool {
			return c["port"] != nil || int(number(c["portIndex"], 0)) == index && c["protocol"] != "COMMAND"
		})
		return text(check["protocol"])
	}
	if own := protocolOf(index); own != "" {
		return own == "HTTP"
	}
	return strings.Contains(protocolOf(table.CheckedPort(labels, index)), "HTTP")
}

func textLabels(def object) map[string]string {
	out := map[string]string{}
	for name, value := range member(def, "labels") {
		out[name] = text(value)
	}
	return out
}
