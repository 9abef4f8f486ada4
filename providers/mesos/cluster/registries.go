package cluster

import (
	"net"
	"net/url"
	"strings"

	"github.com/clusterform/clusterform/providers/reach"
)

// servers returns the image registries that the agents of a group use. Entries that are ranges of
// addresses are skipped.
func (g *Group) servers(a *agentsBlock, hostOf func(address string) string) []reach.Server {
	var names []string
	for _, r := range a.Registries {
		names = append(names, r.Host)
	}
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
		port := u.Port()
		switch {
		case port != "":
		case u.Scheme == "http":
			port = "80"
		default:
			port = "443"
		}
		out = append(out, reach.Server{Address: net.JoinHostPort(u.Hostname(), port), Host: hostOf(u.Hostname()), What: "image registry"})
	}
	return out
}
