package solve

import (
	"maps"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// proxies are those of Docker's config.json, as docker build passes them to steps. recorded is an image
// of the session whose provenance has all steps, or nil: no password may reach these.
func (l *Solver) proxies(builder string, recorded *images.Recipe) images.Proxies {
	out := images.Proxies{}
	for name, value := range dockerConfig(l.Env).ParseProxyConfig(builder, nil) {
		out[name] = *value
	}
	maps.DeleteFunc(out, func(_, address string) bool {
		password := images.Password(address)
		if password != "" && l.Secrets != nil {
			l.Secrets.Add(secret.New(password))
		}
		if password == "" || recorded == nil {
			return false
		}
		l.warn(diag.Warnf(recorded.At, "Proxy isn't used", "A proxy in Docker's config.json has a password, which "+
			"provenance = \"max\" of %s would publish. Set provenance = \"min\", or pass the proxy as a secret.", recorded.Addr))
		return true
	})
	return out
}

// recorded returns an image with provenance = "max", or nil.
func recorded(makes map[int]images.Make, keys []int) *images.Recipe {
	for _, k := range keys {
		if r := makes[k].Product.Recipe; r.Provenance == "max" {
			return r
		}
	}
	return nil
}
