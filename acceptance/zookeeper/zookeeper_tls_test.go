//go:build acceptance

package acceptance

import (
	"testing"

	"github.com/go-zookeeper/zk"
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
	inTurn(t)
	s := newLab(t, "acczktls", javaBase, "z1", "z2", "z3")
	c := &zkCase{t: t, lab: s, dir: at(t, nil), servers: []string{"z1", "z2", "z3"}, heap: "64MB", start: "90s", ids: map[string]int{"z1": 1, "z2": 2, "z3": 3}}
	c.write()
	must(t, c.dir, 0, "apply", "-auto-approve")
	c.leader()
	conn, _, err := zk.Connect(c.clients(), session, zk.WithLogger(quiet{}))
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
	want(t, must(t, c.dir, 2, "plan", "-detailed-exitcode").Stdout, "takes 3 passes", "accept TLS and connect without it", "connect with TLS and accept both")
	c.apply("TLS on", nil)
	c.check(data)
	want(t, on(t, s, "z2", handshake), "^1")
	must(t, c.dir, 0, "plan", "-detailed-exitcode")

	c.config = ""
	c.apply("TLS off", nil)
	c.check(data)
	want(t, on(t, s, "z2", handshake), "^0")
	must(t, c.dir, 0, "plan", "-detailed-exitcode")
}
