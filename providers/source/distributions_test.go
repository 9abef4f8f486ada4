package source_test

import (
	"os"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/minimum"
)

// shipped has the distributions for which ClusterD has packages, with their HAProxy.
var shipped = []struct{ name, haproxy string }{
	{"Debian 11", "2.2"}, {"Debian 12", "2.6"}, {"Ubuntu 22.04", "2.4"}, {"Ubuntu 24.04", "2.8"},
}

func TestRecommendedClusterNamesTheDistributionsThatMeetItsNeeds(t *testing.T) {
	var fit []string
	for _, d := range shipped {
		if minimum.Proxy.Met(version.Must(version.NewVersion(d.haproxy))) {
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
