package move

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

func (*relocation) Endpoints(app.Ask) ([]app.Endpoint, error) {
	return []app.Endpoint{{Address: "a1:31080"}}, nil
}

func TestMoveClosesUndeclaredPorts(t *testing.T) {
	const closed = "closes port 80 on a1: access; closes port 443/udp on a1: access; "
	for keepsNetwork, want := range map[bool]string{false: closed, true: ""} {
		w := newRelocation()
		w.start.HostNetwork = keepsNetwork
		next := resourceOf(w, "swarm.main:web", &app.Declaration{})
		port := providers.Body{Attrs: map[string]providers.Value{"host": {Value: cty.NumberIntVal(443)}}}
		next.Written.In.Body.Block("port", port, "https")
		next.Written.In.World = &providers.World{Hosts: map[string]*providers.Host{"a1": {Name: "a1"}}}
		old := app.Origin{Resource: resourceOf(w, "marathon.main:/web", nil)}
		finder := undeclaredPorts{next, []app.Origin{old}}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a1": {}}, Missing: map[string][]plan.Query{}}
		finder.Effects(q, "")
		for _, query := range q.Missing["a1"] {
			q.Known["a1"][query.Key()] = steps.OutputFact{Stdout: []byte("80/tcp\n443/tcp\n443/udp\n31080/tcp\n")}
		}
		got := ""
		for _, e := range finder.Effects(q, "") {
			got += e.Name() + ": " + e.Needs + "; "
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
