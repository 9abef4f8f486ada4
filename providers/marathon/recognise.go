package marathon

import (
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/steps"
)

// own makes the arguments that other frameworks don't have.
func own(r *framework.Running, b *providers.Body, at string) {
	if user, password, ok := strings.Cut(framework.Take(r.Flags, "http_credentials"), ":"); ok {
		var auth providers.Body
		auth.SetText("user", user, at)
		auth.Set("password", cty.StringVal(password).Mark(providers.SensitiveMark), r.Host+":"+software.SecretsPath())
		b.Block("login", auth)
	}
}

// On returns the Marathon on a host, at the address that the host itself uses. Of several
// instances, only the one on the first host is returned.
func On(s *providers.Survey, host string) (*Handle, bool) {
	r, ok := software.First(s, host)
	if !ok {
		return nil, false
	}
	h := &Handle{Hosts: []string{host}, Version: r.Version, Role: r.Flags["mesos_role"], API: steps.API{Servers: []steps.Server{{URL: "http://" + r.Address(s)}}}}
	if user, password, ok := strings.Cut(r.Flags["http_credentials"], ":"); ok {
		h.API.Authorization = steps.Basic(user, secret.New(password))
	}
	return h, true
}
