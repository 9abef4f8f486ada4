package proxy

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// servedPorts takes words such as PORT or PORT=HOST. The host "inner" admits only one network.
func servedPorts(ports string) served {
	in := inputs{settings: table.Settings{Port: 80}}
	words := strings.Fields(ports)
	names := providers.Map(words, func(word string) string { return strings.Split(word, "=")[0] })
	for i, word := range words {
		name, host, routed := strings.Cut(word, "=")
		b := table.Backend{Platform: "p", App: "web", Port: name, Index: i, Share: 100}
		r := table.Route{Hosts: []string{host}, Backends: []table.Backend{b.Among(names)}}
		if host == "inner" {
			r.Allow = []string{"10.0.0.0/8"}
		}
		if routed {
			in.table = append(in.table, r)
		}
	}
	return in.compile()
}

func TestRoutesWhileTheirPortsChange(t *testing.T) {
	var update appChange
	update.Change.Action = plan.Update
	update.App.Platform, update.App.Name = "p", "web"
	for _, c := range []struct{ before, after, want string }{
		{"a=www b=inner", "b=inner", ""},
		{"a=www b=inner", "b=inner a=www", ""},
		{"a=www b=inner", "c=www b=inner", ""},
		{"a=www b", "a b=www", ""},
		{"a=www b", "b=www", "closes http://www/ "},
		{"a=www", "debug c=www", "exposes http://www/ access"},
		{"port0=www port1=inner", "port0=inner", "exposes http://inner/ access"},
	} {
		f := forecast{before: servedPorts(c.before), after: servedPorts(c.after)}
		var got string
		for _, e := range f.renumbered(update) {
			got += e.Name() + " " + e.Needs
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
