package zookeeper

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

func TestServerLosesProtections(t *testing.T) {
	read := func(text string) setting.List {
		if strings.HasPrefix(text, "JVMFLAGS") {
			return setting.Shell(text)
		}
		return zooCfgSettings(strings.ReplaceAll(text, " ", "\n"))
	}
	for _, c := range [][3]string{
		{"enforce.auth.enabled=true", "", "the demand for a login!"},
		{"enforce.auth.enabled=true", "JVMFLAGS=-Dzookeeper.enforce.auth.enabled=true", ""},
		{"", "JVMFLAGS=-Dzookeeper.skipACL=yes", "the checks of ACLs!"},
		{"skipACL=yes", "skipACL=yes", ""},
		{"secureClientPort=2281", "secureClientPort=2281 ssl.clientAuth=none", "the demand for client certificates!"},
		{"", "secureClientPort=2281 ssl.clientAuth=none", ""},
		{"secureClientPort=2281", "", "TLS"},
		{"sslQuorum=true", "sslQuorum=false", "TLS!"},
		{"clientPortAddress=127.0.0.1", "clientPortAddress=0.0.0.0", "the limit to one address!"},
	} {
		got := ""
		for _, e := range protections.Lost(read(c[0]), read(c[1])) {
			got += strings.TrimPrefix(e.Detail, "it loses ") + strings.ReplaceAll(e.Needs, plan.AllowAccess, "!")
		}
		if got != c[2] {
			t.Errorf("from %q to %q: %q", c[0], c[1], got)
		}
	}
}
