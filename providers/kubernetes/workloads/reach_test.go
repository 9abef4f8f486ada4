package workloads

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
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

func TestBalanceLabelNeedsThePods(t *testing.T) {
	for balance, warns := range map[string]bool{"source": true, "uri": true, "leastconn": false} {
		s := new(app.Spec)
		s.Ports = []app.Port{{}}
		s.Labels.V = map[string]string{"HAPROXY_0_BALANCE": balance}
		w := writer{in: new(providers.Instance)}
		if ds := w.checkReach(s, new(Block), true); len(ds) > 0 != warns {
			t.Errorf("%s: %v", balance, ds)
		}
	}
}

func TestRecordsOfAServiceWithNodePorts(t *testing.T) {
	for serviceType, want := range map[string]srvTarget{"NodePort": anyPod, "ClusterIP": 0} {
		o := kube.Ref{Kind: service, Name: "web"}.New()
		o.Set("spec.type", serviceType)
		a := App{ports: []port{{}}}.withDefinition(definition{Objects: []object{o}})
		if got := a.UsingNames(nil, false).(App).records; got != want {
			t.Errorf("%s: %v", serviceType, got)
		}
	}
}

func TestReportNamesPinnedRoutes(t *testing.T) {
	for nodePorts, want := range map[bool]app.Fit{true: app.Differs, false: app.Same} {
		p := Platform{cluster: &kubernetes.Cluster{NodePorts: nodePorts}}
		if got := takes[app.PinnedRoute].For(app.Setting{}, p.Sets); got.Fit != want {
			t.Errorf("node_ports = %v: %+v", nodePorts, got)
		}
	}
}
