package daemon

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

var (
	unit    = steps.Service{Name: "store"}
	running = steps.ServiceFact{Loaded: true, Active: "active"}
)

func effectsText(effects []plan.Effect) string {
	return strings.Join(providers.Map(effects, func(e plan.Effect) string { return e.String() + " " + string(e.Needs) }), "; ")
}

func TestOnlyANewClusterIsRefusedForBeingOpen(t *testing.T) {
	account := &Account{Declared: func(setting.List) setting.List { return nil },
		Protections: Protections{{Setting: "login", Holds: IsSet, Closes: "API"}}}
	a := &Access{Block: "store.main", Service: unit.Name, Hosts: []string{"h1", "h2"}, Accounts: []*Account{account}}
	starts := plan.Planned{Resource: &plan.Resource{Lane: "h2"}, Change: plan.Change{Guards: []plan.Guard{a}}}
	for peer, want := range map[bool]string{
		false: "opens store.main to strangers: no login protects its API access", true: ""} {
		known := map[string]plan.Facts{"h1": {unit.Key(): steps.ServiceFact{Loaded: peer}}}
		if got := effectsText(a.Effects(&plan.Inquiry{Planned: []plan.Planned{starts}, Known: known}, "h2")); got != want {
			t.Errorf("with a peer: %v: %q", peer, got)
		}
	}
}

func sealOf(text, seed string) Seal {
	key := (&providers.World{Secret: secret.New(text)}).Key(seed)
	return Seal{Path: "/seal", Key: key, Service: unit.Name, Title: "the store", Hosts: []string{"h"}, Ports: []int{80},
		Known: func() []string { return []string{"10.0.0.2"} }}
}

func TestNewLoginsNeedConsent(t *testing.T) {
	s := sealOf("ours", "a")
	const clients = "0100000A:0050 0200000A:9000\n0100000A:0050 0300000A:9000\n0100000A:0016 0400000A:9000\n"
	for found, want := range map[string]string{
		"": "protects the store: clients need a login of the secret from now on",
		sealOf("theirs", "a").text(): "closes the present logins of the store: they come from another secret, " +
			"so all logins and the CA are replaced",
	} {
		q := &plan.Inquiry{
			Planned: []plan.Planned{{Resource: &plan.Resource{Lane: "h", Spec: s}},
				{Resource: &plan.Resource{Lane: "h", Spec: Service{Service: linux.Service{Name: unit.Name}}}}},
			Known: map[string]plan.Facts{"h": {unit.Key(): running, s.file().Key(): steps.FileFact{Content: []byte(found)},
				connections.Key(): steps.OutputFact{Stdout: []byte(clients)}}}}
		want += "; undeclared clients that are connected now: 10.0.0.3 access"
		if got := effectsText(s.Effects(q, "h")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMoveToThePrivateAddressNeedsConsent(t *testing.T) {
	table := Protections{{Setting: "ip", Address: "the API", Listens: true}}
	private := setting.List{setting.Key("ip", "10.0.0.1")}
	if got := effectsText(table.Moved(nil, private, "10.0.0.1")); !strings.HasSuffix(got, "only at 10.0.0.1 from now on access") {
		t.Error(got)
	}
	if got := table.Moved(private, private, "10.0.0.1"); got != nil {
		t.Error(got)
	}
}
