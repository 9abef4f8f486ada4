package api

import (
	"testing"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// Marathon is asked with the login on its host, also if the user changes or the login is removed.
// No other API gets that login.
func TestLoginOnTheHost(t *testing.T) {
	const path = "/etc/marathon/secrets"
	const file = "# Made by clusterform.\n" + `MARATHON_HTTP_CREDENTIALS="ops:a\"b\\c\$"` + "\n"
	server := func(q steps.HTTP) (steps.HTTPFact, error) {
		if q.Authorization.Reveal() == steps.Basic("ops", secret.New(`a"b\c$`)).Reveal() {
			return steps.HTTPFact{Status: 200}, nil
		}
		return steps.HTTPFact{Status: 401}, nil
	}
	password := secret.New("new")
	for _, declared := range []secret.Text{steps.Basic("ops", password), steps.Basic("root", password), {}} {
		var c Client
		c.Learn(steps.HTTP{Authorization: declared, Credentials: path}, []byte(file))
		for credentials, want := range map[string]int{path: 200, "/etc/mesos/credentials.json": 401} {
			f, _ := c.secrets.retrying(server)(steps.HTTP{Authorization: declared, Credentials: credentials})
			if f.Status != want {
				t.Errorf("as %q, the API of %s answers %d", principal(declared), credentials, f.Status)
			}
		}
	}
}
