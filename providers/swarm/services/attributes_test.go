package services

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/providertest/schemawalk"
	"github.com/clusterform/clusterform/providers/swarm"
)

func TestPlansNameEveryAttribute(t *testing.T) {
	e, m := captured(t), &Swarms{}
	hosts := conformance.Hosts{"s1": conformance.NewHost(), "s2": conformance.NewHost()}
	for _, h := range hosts {
		h.Remote = func(_ *conformance.Host, q plan.Query) any {
			f, _ := e.ask(q)
			return f[q.Key()]
		}
	}
	all := []providers.Provider{m.Of(swarm.Provider()), app.Provider(move.Hosts{}, m.Kind())}
	s, runs := schemawalk.OnHosts(t, all, hosts), false
	s.Prepare = func(d *plan.Desired) { // the engine has the first app that it sees, and no nodes to install
		r, _ := providers.First(d.Resources, func(r *plan.Resource) bool { return r.Addr == "app.web" })
		r.Needs, r.Triggers, d.Resources, d.Groups = nil, nil, []*plan.Resource{r}, nil
		if !runs {
			e.service("apptest")["Spec"], runs = r.Spec.(app.Resource).App.(App).spec(), true
		}
	}
	s.Walk()
}
