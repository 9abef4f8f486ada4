//go:build acceptance

package swarm

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/lab"
)

const basedSwarmHCL = `
clusterform { name = "shop" }

swarm "main" {
  managers     = host.s1
  address_pool = ["172.28.0.0/16"]
  base_image   = "127.0.0.1:1/busybox:1"
}
`

// definitionsHCL has two definitions of Marathon. The certificate of the server with the files is for example.com.
const definitionsHCL = `
app "worker" {
  platform = swarm.main
  timeout  = "2m"
  marathon {
    json = jsonencode({
      instances = 1, cpus = 0.1, user = "65534", cmd = "cp note site/index.html && exec site/serve"
      fetch = [{ uri = "https://example.com:%[2]d/site.tgz" }, { uri = "file:///etc/hostname", destPath = "note" }]
      healthChecks = [{ protocol = "COMMAND", intervalSeconds = 1, timeoutSeconds = 5,
        command = { value = "busybox wget -qO- http://$HOST:$PORT0/" } }]
    })
  }
  swarm { spec = { TaskTemplate = { ContainerSpec = { Hosts = ["%[1]s example.com"] } } } }
}

app "local" {
  platform = swarm.main
  timeout  = "2m"
  marathon {
    json = jsonencode({
      instances = 1, cpus = 0.1, cmd = "echo fixed > index.html; exec busybox httpd -f -p $PORT0"
      ports = [8123], requirePorts = true
      healthChecks = [{ protocol = "HTTP", intervalSeconds = 1 }]
      container = { docker = { image = "127.0.0.1:1/busybox:1", parameters = [
        { key = "ulimit", value = "nofile=1000:2000" }, { key = "shm-size", value = "32m" },
        { key = "add-host", value = "old:192.0.2.7" }, { key = "workdir", value = "/srv" },
      ] } }
    })
  }
}
`

// TestAcceptanceSwarmTakesDefinitions runs definitions of Marathon as they are, and then in their rewritten form.
func TestAcceptanceSwarmTakesDefinitions(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLabFrom(t, lab.Spec{Name: "accdefinitions", InstallTools: true,
		Base:  lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}},
		Hosts: []lab.HostSpec{{Name: "s1", Containers: true}}})
	files := t.TempDir()
	const pack = `cd "$0" && mkdir site && printf '#!/bin/sh\nexec busybox httpd -f -p $PORT0 -h site\n' > site/serve &&
		chmod +x site/serve && tar -czf site.tgz site`
	if out, err := exec.Command("sh", "-c", pack, files).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	listener, err := net.Listen("tcp", s.Gateway.String()+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.FileServer(http.Dir(files))}}
	server.StartTLS()
	defer server.Close()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	suite.On(t, s, "s1", "mkdir -p /etc/ssl/certs && echo "+steps.Quote(string(authority))+
		" >> /etc/ssl/certs/ca-certificates.crt")

	d := suite.NewDir(t, map[string]string{"main.cf.hcl": harness.HostsHCL(s, lab.UserOps, true) + basedSwarmHCL})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "s1", "docker swarm update --dispatcher-heartbeat 1m && "+fixture.ImportBusybox)
	suite.Write(t, d, "apps.cf.hcl", fmt.Sprintf(definitionsHCL, s.Gateway, listener.Addr().(*net.TCPAddr).Port))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	in := func(app, line string) string {
		return suite.Must(t, d, 0, "app", "exec", app, "--", "sh", "-c", line).Stdout
	}
	suite.Want(t, in("worker", "pwd; busybox id -u; busybox wget -qO- 127.0.0.1:$PORT0"), `^/mnt/mesos/sandbox\n65534\ns1\n$`)
	suite.Want(t, in("local", "busybox cat /proc/1/limits; busybox df -m /dev/shm; busybox cat /etc/hosts"),
		`open files +1000 +2000 `, ` 32 `, `192\.0\.2\.7\s+old`)
	suite.Want(t, suite.On(t, s, "s1", "busybox wget -qO- 127.0.0.1:8123"), `fixed`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "app", "rewrite")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	stack := suite.Must(t, d, 0, "app", "export", "-to=compose", "app.local").Stdout
	suite.On(t, s, "s1", "docker service rm local && echo "+steps.Quote(stack)+
		" | docker stack deploy --resolve-image never -c - exported")
}
