package run

import (
	"encoding/base64"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Logins returns the credentials with which a configuration's APIs are read, for eval.Options.
func Logins(d *plan.Desired) (out []string) {
	for _, r := range d.Resources {
		for _, q := range r.Spec.Queries() {
			if ask, ok := q.(steps.Ask); ok && ask.API.Authorization.IsSet() {
				header := ask.API.Authorization.Reveal()
				basic, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(header, "Basic "))
				out = append(out, header, string(basic))
			}
		}
	}
	return out
}
