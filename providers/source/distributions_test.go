package source_test

import (
	"os"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/minimum"
)

// The distributions for which ClusterD has packages, with the versions of their own. The sources are
// packages.debian.org and packages.ubuntu.com.
var shipped = []struct{ name, haproxy, zookeeper, docker string }{
	{"Debian 11", "2.2.9", "3.4.13", "20.10.5"},
	{"Debian 12", "2.6.12", "3.8.0", "20.10.24"},
	{"Ubuntu 22.04", "2.4.14", "3.4.13", "20.10.12"},
	{"Ubuntu 24.04", "2.8.5", "3.9.1", "24.0.7"},
}

func TestRecommendedClusterNamesTheDistributionsThatMeetItsNeeds(t *testing.T) {
	meets := func(r minimum.Row, v string) bool { return r.Met(version.Must(version.NewVersion(v))) }
	var fit []string
	for _, d := range shipped {
		if meets(minimum.Proxy, d.haproxy) && meets(minimum.ZooKeeper, d.zookeeper) &&
			meets(minimum.OCIImages, d.docker) {
			fit = append(fit, d.name)
		}
	}
	for file, before := range map[string]string{"docs/platforms/packages.md": "agents, with ",
		"examples/production/hosts.cf.hcl": "Each needs "} {
		text, err := os.ReadFile("../../" + file)
		if want := before + strings.Join(fit, " or "); !strings.Contains(string(text), want) {
			t.Errorf("%s doesn't say %q: %v", file, want, err)
		}
	}
}
