package examples_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers/all"
)

const dockerAgents = `
host "m1" { address = "10.0.0.11" }
host "a" {
  for_each = { a1 = "10.0.0.21", a2 = "10.0.0.22" }
  address  = each.value
}
mesos "main" {
  open = true
  version    = "1.11.0"
  standalone = true
  masters { hosts = host.m1 }
  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    docker {}
  }
}
`

// The daemon.json of each agent is declared or named, also without the flags docker and docker_socket.
func TestAdoptDaemonJSON(t *testing.T) {
	const named = "On a2, the agent keeps its /etc/docker/daemon.json"
	for name, second := range map[string]struct {
		file, want string
		groups     int
	}{
		"the same":  {`{ "mtu":1400 }`, "mtu = 1400", 1},
		"different": {`{"mtu": 1300}`, "mtu = 1300", 2},
		"a secret":  {`{"log-opts": {"splunk-token": "sesame-open"}}`, named, 2},
		"hosts":     {`{"hosts": ["fd://"]}`, named, 2},
		"invalid":   {`{`, named, 2},
	} {
		t.Run(name, func(t *testing.T) {
			c := &tuned{T: t, dir: t.TempDir()}
			c.write("main.cf.hcl", dockerAgents)
			res, ds := eval.Load(eval.Options{Dir: c.dir, Providers: all.Providers()})
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			c.declared, c.hosts = res.Hosts, applied(t, res)
			for _, h := range c.hosts {
				h.Ledger = nil
				delete(h.Files, "/etc/mesos-slave/docker")
				delete(h.Files, "/etc/mesos-slave/docker_socket")
			}
			c.add("a1", "/etc/docker/daemon.json", `{"mtu": 1400}`)
			c.add("a2", "/etc/docker/daemon.json", second.file)
			c.adopt()
			written, _ := os.ReadFile(filepath.Join(c.dir, "main.cf.hcl"))
			text := string(written)
			if !strings.Contains(text, "mtu = 1400") || !strings.Contains(text, second.want) ||
				strings.Count(text, `agents "`) != second.groups || strings.Contains(text, "sesame") {
				t.Errorf("want %s in %d groups, and no secret:\n%s", second.want, second.groups, text)
			}
		})
	}
}
