package marathon

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestAPILosesItsLogin(t *testing.T) {
	login := func(password string) string {
		return nestedBlock("basic_auth", "", args{"user": str("ann"), "password": hidden(password)})
	}
	for _, version := range []string{"1.4.13", "1.10.26"} {
		m := newMarathons(t, 1, version)
		m.apply(version, args{}, login("sesame"))
		for inner, want := range map[string]string{
			"":                "exposes the API of Marathon: it loses the login",
			login("sesame-2"): "",
		} {
			p, _ := m.plan(version, args{}, inner)
			got := ""
			for _, it := range p.Items {
				for _, e := range (plan.Options{}).RefusedEffects(it.Change) {
					got += e.String()
				}
			}
			if got != want {
				t.Errorf("%s with %q: %q", version, inner, got)
			}
		}
	}
}
