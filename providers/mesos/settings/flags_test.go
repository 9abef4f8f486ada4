package settings

import (
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func TestRead(t *testing.T) {
	v := func(s string) *version.Version { return version.Must(version.NewVersion(s)) }
	for _, c := range []struct {
		name    string
		of      release.Component
		version string
		flags   map[string]string
		want    []string
	}{
		{"good ones", release.Agent, "1.11.0", map[string]string{"executor_registration_timeout": "5mins", "cgroups_enable_cfs": "true"}, nil},
		{"misspelt", release.Master, "1.11.0", map[string]string{"alocation_interval": "2secs"}, []string{`11 error Unknown flag: Did you mean "allocation_interval"?`}},
		{"of the other daemon", release.Master, "1.11.0", map[string]string{"cgroups_enable_cfs": "true"}, []string{"11 error Unknown flag: belongs to mesos-agent"}},
		{"not yet there", release.Agent, "1.4.0", map[string]string{"reconfiguration_policy": "additive"}, []string{"11 error Flag of a later version: 1.5.0"}},
		{"gone", release.Agent, "1.11.0", map[string]string{"resource_monitoring_interval": "1secs"}, []string{"11 error Flag was removed: 0.26"}},
		{"bad unit", release.Agent, "1.11.0", map[string]string{"executor_registration_timeout": "5m"}, []string{"11 error Invalid flag value: 'mins'"}},
		{"wrong type", release.Agent, "1.11.0", map[string]string{"cgroups_enable_cfs": "on"}, []string{"11 error Invalid flag value: true or false"}},
		{"the second of three", release.Agent, "1.11.0", map[string]string{"cgroups_enable_cfs": "true", "cgroups_limit_swop": "true", "gc_delay": "1weeks"}, []string{"12 error Unknown flag: cgroups_limit_swap"}},
		{"has an attribute", release.Agent, "1.11.0", map[string]string{"isolation": "disk/du"}, []string{"11 error Flag is set elsewhere: isolators"}},
		{"has an attribute, other case", release.Master, "1.11.0", map[string]string{"Quorum": "2"}, []string{"11 error Flag is set elsewhere: quorum"}},
		{"old and new name", release.Master, "1.11.0", map[string]string{"agent_ping_timeout": "20secs", "slave_ping_timeout": "20secs"},
			[]string{"12 warning Flag was renamed: agent_ping_timeout", "12 error One flag under two names: agent_ping_timeout"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, ds := Read(c.of, attrtest.Map(10, c.flags), v(c.version))
			attrtest.Expect(t, ds, c.want...)
		})
	}
}
