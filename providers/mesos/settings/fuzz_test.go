package settings

import (
	"testing"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// The content of a flag's file is accepted, or refused with a reason and a place.
func FuzzFlag(f *testing.F) {
	for name, value := range map[string]string{
		"resources": "cpus(web):2;ports:[80-80,31000-32000];disks:{a,b}", "attributes": "rack:r1;level:[1-2]",
		"isolation": "cgroups/cpu,,filesystem/linux", "agent_removal_rate_limit": "1/10mins", "port": "5050",
		"zk": "zk://u:p@a:2181,b/mesos", "domain": `{"fault_domain": {"region": {"name": "a"}}}`,
		"gc_delay": "1.5weeks", "fetcher_cache_size": "2GB", "no-quiet": "", "acls": "file:///a",
		"executor_environment_variables": `{"A": 1}`,
	} {
		f.Add(name, value)
	}
	v, at := version.Must(version.NewVersion("1.11.0")), diag.Range{File: "a.cf.hcl"}
	f.Fuzz(func(t *testing.T, name, value string) {
		amount.Parse(value)
		for _, of := range []release.Component{release.Master, release.Agent} {
			for _, d := range Check(of, name, value, at, v) {
				if d.Detail == "" || d.Subject == nil {
					t.Errorf("%s=%q: %+v", name, value, d)
				}
			}
		}
	})
}
