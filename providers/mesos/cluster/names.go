package cluster

import (
	"sync"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Schema returns that of the block masters or agents.
func Schema(of release.Component) *providers.Schema {
	if of == release.Master {
		return providers.SchemaOf(&mastersBlock{})
	}
	return providers.SchemaOf(&agentsBlock{})
}

// settingsOf has the settings of masters and agents, and under "" those of the whole cluster.
var settingsOf = sync.OnceValue(func() map[release.Component]map[string]providers.Setting {
	return map[release.Component]map[string]providers.Setting{
		"":             providers.SchemaOf(&Block{}).Settings("masters", "agents"),
		release.Master: Schema(release.Master).Settings(),
		release.Agent:  Schema(release.Agent).Settings(),
	}
})

// Setting returns what the schema says of a flag, a variable or a named file of the daemons. There is nothing for
// those in flags and env.
func (d *Daemons) Setting(name string) (s providers.Setting, ok bool) {
	if has(d.Given, name) || has(d.environment, name) {
		return s, false
	}
	if s, ok = settingsOf()[d.Of][name]; ok {
		s.Attribute = d.Part + "." + s.Attribute
		return s, true
	}
	s, ok = settingsOf()[""][name]
	return s, ok
}

// HTTPPrincipals returns the attribute that says whom agents accept over HTTP.
func (c *Cluster) HTTPPrincipals() string {
	if c.access.auth.HTTPCredentials.Set {
		return "authentication.http_credentials"
	}
	return "authentication.operator"
}
