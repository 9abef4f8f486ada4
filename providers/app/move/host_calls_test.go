package move

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// placedOn is a relocation whose new tasks may start on one host.
type placedOn struct {
	*relocation
	host string
}

func (p placedOn) Hosts(*plan.Inquiry, string) []string { return []string{p.host} }

func TestMoveBreaksCallsThatDependOnHosts(t *testing.T) {
	world := &providers.World{Hosts: map[string]*providers.Host{
		"a1": {Name: "a1", Address: "10.0.0.1", Aliases: []string{"Agent.example.com"}},
		"w1": {Name: "w1", Address: "w1.example.com", Aliases: []string{"10.0.0.2"}},
		"w2": {Name: "w2", Address: "10.0.1.2"},
	}}
	declare := func(address plan.Addr, host, command string) app.Resource {
		body := providers.Body{Attrs: map[string]providers.Value{"command": {Value: cty.StringVal(command)}}}
		written := &app.Declaration{In: providers.Instance{Addr: address, World: world, Body: body}}
		return resourceOf(placedOn{newRelocation(), host}, "swarm.main:a", written)
	}
	var port providers.Body
	port.Block("route", providers.Body{Attrs: map[string]providers.Value{
		"listen": {Value: cty.NumberIntVal(81)}, "networks": {Value: cty.StringVal("10.0.0.0/24")}}})
	old := app.Origin{Resource: resourceOf(newRelocation(), "marathon.main:/web", nil)}
	for _, c := range []struct{ node, calls, calledAt, want string }{
		{"w1", "lb:81", "10.0.0.1:80", ""},
		{"w2", "lb:82", "10.0.0.2:31080", ""},
		{"w2", "lb:81", "", "breaks its calls to app.other in command"},
		{"w1", "", "http://10.0.0.1:31080/", "breaks command of app.other"},
		{"w1", "", "agent.example.com:31080", "breaks command of app.other"},
		{"w1", "$HOST:31080", "send ${HOST}:31080", "breaks command of app.other"},
		{"w1", "", "export LOG_HOST=$HOST LOG_PORT=31080; send", "breaks env.LOG_HOST of app.other"},
		{"a1", "", "a1:31080", ""},
	} {
		other := declare("app.other", "a1", c.calledAt)
		other.Written.In.Body.Block("port", port, "http")
		q := &plan.Inquiry{Declared: []*plan.Resource{{Addr: "app.other", Spec: other}},
			Missing: map[string][]plan.Query{}}
		effects := hostCalls{declare("app.web", c.node, c.calls), []app.Origin{old}}.Effects(q, "")
		if got := strings.Join(providers.Map(effects, plan.Effect.Name), "; "); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
