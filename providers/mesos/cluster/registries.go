package cluster

import (
	"cmp"
	"net"
	"net/url"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/reach"
)

// servers returns the image registries that the agents of a group use. Entries that are ranges of
// addresses are skipped.
func (g *Group) servers(a *agentsBlock, hostOf func(address string) string) []reach.Server {
	names := providers.Map(a.Registries, func(r registryBlock) string { return r.Host })
	if g.Engine != nil {
		names = append(names, g.Engine.Registries...)
	}
	if f := g.Flags["docker_registry"].Value; !strings.HasPrefix(f, "/") { // else a directory
		names = append(names, f)
	}
	var out []reach.Server
	for _, name := range names {
		if !strings.Contains(name, "://") {
			name = "https://" + name
		}
		u, err := url.Parse(name)
		if err != nil || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" && !strings.HasPrefix(u.Path, "/v") {
			continue
		}
		port := cmp.Or(u.Port(), "443")
		if u.Scheme == "http" {
			port = cmp.Or(u.Port(), "80")
		}
		out = append(out, reach.Server{Address: net.JoinHostPort(u.Hostname(), port), Host: hostOf(u.Hostname()), What: "image registry"})
	}
	return out
}
