package services

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

// Starts implements app.Starter.
func (a App) Starts(string) app.Start {
	spec, env := a.spec(), map[string]string{}
	for _, v := range list(spec, variables) {
		name, value, _ := strings.Cut(fmt.Sprint(v), "=")
		isNode := func(n swarm.Node) bool { return name == "HOST" && value == n.Address }
		if slices.Contains(a.sensitive, name) || slices.ContainsFunc(a.swarm.Nodes, isNode) {
			value = ""
		}
		env[name] = value
	}
	s := app.Start{Sets: func(name string) bool { _, set := env[name]; return set }}
	s.Entrypoint = strings.Join(app.Words(list(spec, container+"Command")), " ")
	s.Args = app.Words(list(spec, container+"Args"))
	s.InShell = strings.HasPrefix(s.Entrypoint, "/bin/sh")
	s.Env, s.PortImplied = env, slices.Contains(a.implied, variables+".PORT") && !a.ownPort
	s.Hostname, s.SearchDomains = text(spec, container+"Hostname"), app.Words(list(spec, container+"DNSConfig.Search"))
	s.HostNetwork = has(spec, networks, "Target", hostNetwork)
	s.ReadOnly = get(spec, container+"ReadOnly") == true
	for _, item := range list(spec, mounts) {
		if m, _ := item.(object); m["ReadOnly"] != true {
			s.Writable = append(s.Writable, text(m, "Target"))
		}
	}
	return s
}

// Site implements app.Sited.
func (p Platform) Site() (site app.Site) {
	for _, n := range p.swarm.Nodes {
		site.Hosts = append(site.Hosts, n.Name)
	}
	return site
}
