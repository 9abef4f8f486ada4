//go:build acceptance

package zookeeper

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const expiringHCL = `
certificate "ca" {
  on          = host.z1
  path        = "/etc/ssl/quorum-ca.pem"
  key_path    = "/etc/ssl/quorum-ca.key"
  common_name = "quorum"
  is_ca       = true
  %s
}

certificate "quorum" {
  on        = [host.z1, host.z2, host.z3]
  path      = "/etc/quorum/server.pem"
  key_path  = "/etc/quorum/server.key"
  ca_path   = "/etc/quorum/ca.pem"
  key_mode  = "0644"
  signed_by = certificate.ca
  parents   = true
  %s

  keystore {
    path     = "/etc/quorum/server.p12"
    password = "quorum-password"
  }
}
`

const watchedHCL = `
swarm "main" {
  managers     = host.z1
  address_pool = ["172.28.0.0/16"]
}

proxy "edge" {
  on        = host.z1
  platforms = [swarm.main]

  https {
    certificates = { shop = sensitive(file("shop.pem")) }
  }
}

directory "small" {
  on   = host.z2
  path = "/srv/small"
}

package "prometheus-node-exporter" { on = host.z2 }

service "prometheus-node-exporter" {
  on         = host.z2
  depends_on = [package.prometheus-node-exporter]
}
`

// TestAcceptanceExpiry rotates the authority of an ensemble that is in use, renews its certificates,
// and has Prometheus' programs read what status warns of.
func TestAcceptanceExpiry(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	s := suite.NewLabFrom(t, suite.LabSpec(t, "accexpiry", suite.JavaBase,
		lab.HostSpec{Name: "z1", Containers: true}, lab.HostSpec{Name: "z2"}, lab.HostSpec{Name: "z3"}))
	c := &zkCase{t: t, lab: s, dir: suite.NewDir(t, nil), servers: []string{"z1", "z2", "z3"}, heap: "96MB", start: "5m",
		ids: map[string]int{"z1": 1, "z2": 2, "z3": 3}, config: quorumConfig}
	declare := func(authority, servers string) {
		c.beside = fmt.Sprintf(expiringHCL, authority, servers)
		c.write()
	}
	// settled checks that each server shows the certificate of its file, and trusts one authority.
	settled := func() string {
		t.Helper()
		suite.Must(t, c.dir, 0, "plan", "-detailed-exitcode")
		for _, h := range c.servers {
			suite.On(
				t,
				s,
				h,
				`cd /etc/quorum && [ "$(grep -c BEGIN ca.pem)" = 1 ] && openssl verify -CAfile ca.pem server.pem &&
openssl s_client -connect `+c.address(h)+`:3888 </dev/null 2>/dev/null | openssl x509 | cmp - server.pem`,
			)
		}
		return suite.On(t, s, "z3", "cat /etc/quorum/ca.pem")
	}
	declare(`validity = "960h"`, "")
	suite.Must(t, c.dir, 0, "apply", "-auto-approve")
	c.leader()
	old := settled()
	suite.Want(t, suite.Must(t, c.dir, 0, "status").Stdout, "Certificates +4/4", "39 days left")

	t.Log("the authority is due; the run is killed before the last server has read its new ca_path")
	declare(`renew_before = "1200h"`, `validity = "2400h"`)
	suite.Want(t, suite.Must(t, c.dir, 2, "status").Stdout, `quorum-ca.pem: expires in 39 days\s+Renew it`)
	suite.Want(t, suite.Must(t, c.dir, 0, "plan").Stdout, "takes 3 passes", "peers trust both CAs")
	w := c.watch()
	k := suite.ApplyAndKill(
		t,
		c.dir,
		suite.KillPoint{Event: 2, Of: func(e suite.Event) bool { return e.Hook.Operation == "restart zookeeper" }},
	)
	if k.Over {
		t.Fatalf("the run wasn't killed:\n%s", k.Text)
	}
	suite.Want(t, suite.On(t, s, "z3", "grep -c BEGIN /etc/quorum/ca.pem"), "^2")
	suite.Want(t, suite.Must(t, c.dir, 0, "apply", "-auto-approve", "-lock-timeout=5m").Stdout, "takes 3 passes.*takes 2 passes")
	w.check("rotation")
	rotated := settled()
	if rotated == old {
		t.Error("the servers still trust the old authority")
	}

	t.Log("the certificates are due")
	declare("", `renew_before = "2880h"`)
	suite.Want(t, suite.Must(t, c.dir, 2, "status").Stdout, `z1, z2, z3: certificate /etc/quorum/server.pem: expires in 99 days`)
	if restarted := c.apply("renewal", nil); len(restarted) != 3 || settled() != rotated {
		t.Errorf("the renewal restarted %v, or changed the authority", restarted)
	}

	t.Log("a given certificate ends, a disk is full, and the data outgrows the heap")
	shop := suite.On(t, s, "z1", "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -days 10 -keyout - 2>/dev/null")
	suite.Write(t, c.dir, "shop.pem", shop)
	suite.Write(t, c.dir, "watched.cf.hcl", watchedHCL)
	suite.On(t, s, "z2", "mkdir /srv/small && mount -t tmpfs -o size=10M,mode=755 none /srv/small && "+
		"head -c 10000000 /dev/zero >/srv/small/full")
	suite.Must(t, c.dir, 0, "apply", "-auto-approve")
	conn, _, err := zk.Connect(c.clients(), session, zk.WithLogger(mesostest.QuietLogger{}))
	for i := 0; i < 26 && err == nil; i++ {
		_, err = conn.Create(fmt.Sprint("/large", i), make([]byte, 1_000_000), 0, zk.WorldACL(zk.PermAll))
	}
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	report := suite.Must(t, c.dir, 2, "status", "-all", "-prometheus=zk.prom").Stdout
	t.Log(report)
	suite.Want(
		t,
		report,
		`given-shop.pem: expires in 9 days`,
		`z2: /srv/small is 9\d% full`,
		`its 24 MB fill 25% of the heap`,
		`swarm-node.crt: (89|90) days left`,
		`swarm-root-ca.crt: 7\d\d\d days left`,
	)

	metrics, err := os.ReadFile(filepath.Join(c.dir.Path, "zk.prom"))
	if err != nil {
		t.Fatal(err)
	}
	promtool(t, string(metrics), "check", "metrics")
	manual, err := os.ReadFile(suite.InProject("docs/operate/monitoring.md"))
	if err != nil {
		t.Fatal(err)
	}
	promtool(t, regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(manual))[1],
		"check", "rules", "/dev/stdin")
	suite.Want(
		t,
		suite.Until(t, s, "z2", "cat >/var/lib/prometheus/node-exporter/zk.prom <<'EOF'\n"+string(metrics)+
			"EOF\ncurl -fsS http://127.0.0.1:9100/metrics | grep -e ^clusterform -e textfile_scrape"),
		`node_textfile_scrape_error 0`,
		`clusterform_zookeeper_data_bytes\{[^}]*"z3"\} 2.6\d*e\+07`,
		`clusterform_problems\{[^}]*given-shop.pem"\} 1`,
		`clusterform_certificate_expiry_timestamp_seconds\{[^}]*swarm-node`,
	)
}

func promtool(t *testing.T, input string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v: %s\n%s", strings.Join(args, " "), err, out, input)
	}
}
