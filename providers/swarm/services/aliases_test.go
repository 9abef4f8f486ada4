package services

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestNamesOnNetworks(t *testing.T) {
	on := func(name, network string, aliases ...string) object {
		spec := object{"Name": name}
		set(spec, template+"Networks", []attachment{{network, aliases}})
		return spec
	}
	web, db := on("web", "back"), on("shop_db", "back", "db")
	set(web, container+"Env", []string{"URL=mysql://db:3306"})
	for i, c := range []struct {
		have, want object
		kinds      []plan.EffectKind
	}{
		{db, db, nil},
		{db, on("shop_db", "back"), []plan.EffectKind{plan.Breaks}},
		{db, on("shop_db", "front", "db"), []plan.EffectKind{plan.Breaks}},
		{db, nil, []plan.EffectKind{plan.Breaks}},
		{nil, on("db", "back"), []plan.EffectKind{plan.TakesOver}},
		{nil, on("db", "front"), nil},
	} {
		got := nameEffects([]service{{Spec: web}, {Spec: db}}, c.have, c.want)
		if len(got) != len(c.kinds) || len(got) > 0 && got[0].Kind != c.kinds[0] {
			t.Errorf("%d: %v", i, got)
		}
	}
}
