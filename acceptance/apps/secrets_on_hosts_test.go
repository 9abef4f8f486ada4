//go:build acceptance

package apps

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// unmarkedSecrets are files that look like secrets. /etc/store.conf exists before its block.
const unmarkedSecrets = `
file "env" {
  on      = host.m1
  path    = "/etc/app.env"
  content = "DB_PASSWORD=open-sesame-1\n"
}
file "store" {
  on      = host.m1
  path    = "/etc/store.conf"
  content = "port 6379\nrequirepass open-sesame-2\n"
}
`

// wantSecretsClosed searches the journal of a host, and all settings and logs that the user nobody can read.
func wantSecretsClosed(t *testing.T, s *lab.State, host, secret string) {
	t.Helper()
	const places = "/etc /var/log /var/lib/clusterform /opt /usr/local /run /tmp"
	found := suite.On(t, s, host, "journalctl -q -o cat | grep -F "+secret+" | cut -c1-200 | head -3; "+
		"setpriv --reuid=nobody --regid=nogroup --clear-groups grep -rlsF -D skip "+secret+" "+places+" || :")
	if found != "" {
		t.Errorf("others can read a secret on %s:\n%s", host, found)
	}
}
