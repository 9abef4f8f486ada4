package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

func TestLoginsOfOtherProxiesAreHidden(t *testing.T) {
	for _, c := range []struct {
		label, value string
		want         bool
	}{
		{"com.df.users", "admin:plain", true},
		{"com.df.users.1", "admin:plain", true},
		{"caddy_1.route.basic_auth.bob", "JDJhJDE0", true},
		{"any", "$2a$14$aaaaaaaaaaaaaaaaaaaaaaaa", true},
		{"com.df.usersPassEncrypted", "true", false},
		{"caddy.reverse_proxy", "web:80", false},
	} {
		hidden := hideLogins([]plan.Delta{{Field: "labels." + c.label, Before: c.value}})[0].Secrecy == plan.Hidden
		if secret := providers.HoldsLogin(c.label, c.value); hidden != c.want || secret != c.want {
			t.Errorf("%s: hidden in plans %v, a secret for adopt %v", c.label, hidden, secret)
		}
	}
}
