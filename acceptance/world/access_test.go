package world

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// closeWith names a secret, and ends what is declared open.
func (c *cluster) closeWith(secret string) {
	c.hcl = strings.ReplaceAll(c.hcl, "  open = true\n", "")
	c.hcl = strings.Replace(c.hcl, `clusterform { name = "test" }`, "clusterform {\nname = \"test\"\nsecret = var.secret\n}", 1)
	c.more = "variable \"secret\" {\nsensitive = true\ndefault = \"" + secret + "\"\n}\n"
}

const withPlugin = `marathon "main" {
plugins {
  jars   = [%q]
  config = jsonencode({ plugins = { one = { plugin = "mesosphere.marathon.plugin.%s", implementation = "Own" } } })
}`

const ownCertificate = `certificate "own" {
  on        = host.m1
  signed_by = mesos.prod
  path      = "/etc/own.pem"
  key_path  = "/etc/own.key"
  keystore {
    path     = "/etc/own.p12"
    password = "sesame-store"
  }
}
`

func TestSecretCloses(t *testing.T) {
	first, second := strings.Repeat("first-", 6), strings.Repeat("second-", 6)
	closed := func(c *cluster) {
		c.closeWith(first)
		c.must(7, apply, "protects zookeeper.main", "protects marathon.main")
		c.must(0, apply+" -allow=access")
	}
	playAll(t, []scenario{
		{"a running cluster is only reported", func(c *cluster) {
			c.hcl = strings.ReplaceAll(c.hcl, "  open = true\n", "")
			c.edit(`[host.a1, host.a2, host.a3]`, `[host.a1, host.a2, host.a3, host.a4]`)
			c.must(0, apply)
			c.must(0, "status", `Open: zookeeper.main \(nodes\), mesos.prod \(agents,`)
		}},
		{"only running apps keep their rights", func(c *cluster) {
			closed(c)
			c.more += app("new", "1", 1, "")
			c.must(0, apply)
			c.must(0, "status", `Open: app.web \(runs as root until it names a user\)$`)
			c.hcl = strings.Replace(c.hcl, "  marathon {\n", "  marathon {\nuser = \"daemon\"\n", 1)
			c.must(0, apply)
			c.must(0, "status", `run [0-9a-f]+ Room: [^:]*$`)
		}},
		{"a rename rotates nothing", func(c *cluster) {
			closed(c)
			c.hcl = strings.NewReplacer("zookeeper.main", "zookeeper.zk", `zookeeper "main"`, `zookeeper "zk"`).Replace(c.hcl)
			c.must(0, "plan", "Nothing to do")
		}},
		{"another secret", func(c *cluster) {
			closed(c)
			c.closeWith("short")
			c.must(1, "validate", "at least 32")
			c.closeWith(second)
			c.must(0, "logins", "hasn't been applied to zookeeper.main")
			c.must(7, apply, "closes the present logins of zookeeper.main")
			c.must(7, apply+" -limit=a1", "Another secret has closed marathon.main, mesos.prod")
			c.must(0, apply+" -allow=access", "masters get the new secrets")
		}},
		{"ZooKeeper gets a new secret before the masters", func(c *cluster) {
			own := `credential "agent" { secret = "sesame-1" }` + "\n" + `credential "marathon" { secret = "sesame-2" }`
			c.edit(`masters { hosts = host.m1 }`, "masters { hosts = host.m1 }\n"+own)
			closed(c)
			c.closeWith(second)
			c.must(0, apply+" -allow=access", "ZooKeeper and frameworks get the new secret")
		}},
		{"only an authenticator replaces Marathon's login", func(c *cluster) {
			closed(c)
			jar := filepath.Join(c.t.TempDir(), "plugin.jar")
			if err := os.WriteFile(jar, []byte("jar"), 0o600); err != nil {
				c.t.Fatal(err)
			}
			for kind, code := range map[string]int{"task.RunSpecTaskProcessor": 0, "auth.Authenticator": 1} {
				undo := c.edit(`marathon "main" {`, fmt.Sprintf(withPlugin, jar, kind))
				c.must(code, "logins marathon.main")
				undo()
			}
		}},
		{"tasks get no token with a key of the user's either", func(c *cluster) {
			c.edit(`masters { hosts = host.m1 }`, "masters { hosts = host.m1 }\nauthentication { jwt_key = \"sesame-key\" }")
			c.hcl = strings.Replace(c.hcl, "  marathon {\n", "  marathon {\nuser = \"daemon\"\n", 1)
			c.must(0, apply)
			closed(c)
			c.must(0, "status", `Open: app.web \(can become root until its next change\)$`)
		}},
		{"a certificate of the user's opens no plain port", func(c *cluster) {
			closed(c)
			c.more += ownCertificate
			c.edit(`marathon "main" {`, "marathon \"main\" {\ntls { certificate = certificate.own }")
			c.must(0, "plan -expand", "all instances stop together")
			c.must(0, apply, "trusted.jks")
			c.must(0, "logins", `https://[0-9.]+:8080`)
		}},
		{"certificates on demand", func(c *cluster) {
			closed(c)
			c.must(0, apply+" -renew", `tls.certificate.key the present one -> a new one`)
		}},
	})
}
