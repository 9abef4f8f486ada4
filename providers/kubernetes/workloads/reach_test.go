package workloads

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

func TestStickyRouteNeedsThePods(t *testing.T) {
	s := new(app.Spec)
	s.Ports = []app.Port{{Routes: []app.Route{{Sticky: providers.Attr[bool]{V: true}}}}}
	w := writer{in: new(providers.Instance), ports: []port{{Port: s.Ports[0]}}}
	for _, c := range []struct {
		serviceType string
		nodePorts   bool
		want        string
	}{
		{"", false, ""},
		{"ClusterIP", false, ""},
		{"", true, "Clients don't stay on one pod"},
		{"NodePort", false, "Clients don't stay on one pod"},
		{"ClusterIP", true, "Proxies may not reach the app"},
	} {
		b := &Block{ServiceType: word{V: c.serviceType, Set: c.serviceType != ""}}
		var got strings.Builder
		for _, d := range w.checkReach(s, b, c.nodePorts) {
			got.WriteString(d.Summary)
		}
		if got.String() != c.want {
			t.Errorf("%+v: %q", c, &got)
		}
	}
}
