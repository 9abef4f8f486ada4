//go:build acceptance

package zookeeper

import (
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

const quorumCertificates = `
certificate "ca" {
  on          = host.z1
  path        = "/etc/quorum-ca/ca.pem"
  key_path    = "/etc/quorum-ca/ca.key"
  common_name = "quorum"
  is_ca       = true
  parents     = true
}

certificate "quorum" {
  on        = [host.z1, host.z2, host.z3]
  path      = "/etc/quorum/server.pem"
  key_path  = "/etc/quorum/server.key"
  ca_path   = "/etc/quorum/ca.pem"
  owner     = "zookeeper"
  signed_by = certificate.ca
  parents   = true

  keystore {
    path     = "/etc/quorum/server.p12"
    password = "quorum-password"
  }
}
`

const quorumConfig = `  depends_on = [certificate.quorum]

  config = {
    sslQuorum                        = true
    "ssl.quorum.keyStore.location"   = "/etc/quorum/server.p12"
    "ssl.quorum.keyStore.password"   = "quorum-password"
    "ssl.quorum.trustStore.location" = "/etc/quorum/ca.pem"
  }
`

// TestAcceptanceQuorumTLS has the servers of an ensemble that is in use connect to each other
// with TLS, and without it again.
func TestAcceptanceQuorumTLS(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "acczktls", suite.JavaBase, "z1", "z2", "z3")
	c := &zkCase{t: t, lab: s, dir: suite.NewDir(t, nil), servers: []string{"z1", "z2", "z3"}, heap: "64MB", start: "90s", ids: map[string]int{"z1": 1, "z2": 2, "z3": 3}}
	c.write()
	suite.Must(t, c.dir, 0, "apply", "-auto-approve")
	c.leader()
	conn, _, err := zk.Connect(c.clients(), session, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	const data = "written without TLS"
	_, err = conn.Create("/kept", []byte(data), 0, zk.WorldACL(zk.PermAll))
	conn.Close()
	if err != nil {
		t.Fatal(err)
	}
	// Only a server with TLS answers a handshake.
	const handshake = "openssl s_client -connect $(hostname -I | tr -d ' '):3888 </dev/null 2>&1 | grep -c 'BEGIN CERTIFICATE' || :"

	c.config, c.beside = quorumConfig, quorumCertificates
	c.write()
	suite.Want(t, suite.Must(t, c.dir, 2, "plan", "-detailed-exitcode").Stdout, "takes 3 passes", "accept TLS and connect without it", "connect with TLS and accept both")
	c.apply("TLS on", nil)
	c.check(data)
	suite.Want(t, suite.On(t, s, "z2", handshake), "^1")
	suite.Must(t, c.dir, 0, "plan", "-detailed-exitcode")

	c.config = ""
	c.apply("TLS off", nil, "-allow=access")
	c.check(data)
	suite.Want(t, suite.On(t, s, "z2", handshake), "^0")
	suite.Must(t, c.dir, 0, "plan", "-detailed-exitcode")
}
