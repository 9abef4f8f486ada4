package proxy

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestChangedProtections(t *testing.T) {
	const office, branch, wide = "10.1.0.0/24", "198.51.100.0/24", "10.0.0.0/8"
	shop := func(r table.Route) table.Table {
		r.Hosts, r.Backends = []string{"shop"}, toShop
		return table.Table{r}
	}
	from := func(networks ...string) inputs { return edge(shop(table.Route{Allow: networks})) }
	login := func(user, password string) inputs {
		return edge(shop(table.Route{Login: []string{"shop", user, "$5$salt$" + strings.Repeat(password, 43)}}))
	}
	limitedByLabel := labelled("/shop", 0, "VHOST=shop BACKEND_NETWORK_ALLOWED_ACL="+office)
	const lost = "exposes (access): it loses the limit to the networks " + office
	for name, c := range map[string]struct {
		before, after inputs
		want          string
	}{
		"a second network": {from(office), from(office, branch), "opens (): it also admits " + branch},
		"another network": {from(office), from(branch),
			"opens (): it now admits " + branch + " | protects (): it now admits only " + branch},
		"a first network": {from(), from(office), "protects (): it now admits only " + office},
		"no network":      {from(office), from(), lost},
		"all networks":    {from(office), from(office, "0.0.0.0/0"), lost},
		"a narrower label goes": {edge(from(wide).table, limitedByLabel),
			edge(from(wide).table, labelled("/shop", 0, "VHOST=shop")), lost + ", and admits " + wide},
		"a second network without the login": {edge(shop(table.Route{Allow: []string{office}, Login: shopLogin})),
			from(office, branch), "opens (): it also admits " + branch + " | exposes (access): it loses the login"},
		"a login":      {from(), login("staff", "a"), "protects (): it now asks for a login (staff)"},
		"a password":   {login("staff", "a"), login("staff", "b"), "protects (): the password of staff changes"},
		"another user": {login("staff", "a"), login("ops", "a"), "protects (): it now asks for another login (ops)"},
		"HSTS":         {from(), edge(shop(table.Route{HSTS: true})), "protects (): it gets HSTS"},
	} {
		f := changing(c.before, c.after)
		var got []string
		for _, e := range f.compare("shop/", f.before.at("shop/"), f.after.at("shop/")) {
			got = append(got, string(e.Kind)+" ("+e.Needs+"): "+e.Detail)
		}
		if text := strings.Join(got, " | "); text != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, text, c.want)
		}
	}
}
