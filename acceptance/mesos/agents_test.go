//go:build acceptance

package mesos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// agentsHCL declares a standalone master and an agent with nested blocks for disks, domains,
// registries and networks. Both daemons require credentials.
const agentsHCL = `
host "m" { address = %q }
host "a" { address = %q }

variable "secret" {
  type      = string
  sensitive = true
}

ssh "default" {
  user        = %q
  identity    = %q
  known_hosts = %q
  sudo        = true
}

package_source "mesos" {
  deb { file = %q }
}

mesos "dev" {
  open = true
  version    = "1.11.0"
  source     = package_source.mesos
  standalone = true

  masters {
    hosts = host.m
    domain {
      region = "eu"
      zone   = "a"
    }
  }

  agents "all" {
    hosts          = host.a
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    credential     = "agent"
    attributes     = { "example.com/row" = "7" }
    resources      = { cpus = 1, "cpus(eng/dev)" = 2, mem = "512MB", disk = "1GB", ports = "31000-32000" }

    disk "/srv/data" {
      kind = "path"
      size = "2GB"
      role = "eng/db"
    }

    domain {
      region = "eu"
      zone   = "b"
    }

    registry "registry.example.com" {
      username = "ci"
      password = var.secret
    }

    cni_plugins { dir = "/opt/cni/bin" }

    cni "apps" {
      config = { cniVersion = "0.2.0", type = "bridge", bridge = "mesos0" }
    }
  }

  credential "ops" { secret = var.secret }
  credential "agent" { secret = "${var.secret}-of-agents" }

  authentication {
    agents         = true
    http_readonly  = true
    http_readwrite = true
    operator       = "ops"
  }
}

module "metrics" {
  source     = "clusterform://monitoring"
  method     = "textfile"
  masters    = [host.m]
  agents     = [host.a]
  interval   = 2
  credential = { principal = "ops", secret = var.secret }
}
`

// TestAcceptanceAgents applies agentsHCL and checks the daemons directly: metrics need a
// credential, and secrets are only where they belong.
func TestAcceptanceAgents(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	const secret = "sesame-4711-open"
	s := suite.NewLab(t, "agx", suite.JavaBase, "m", "a")
	pkg, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(agentsHCL, suite.Address(t, s, "m"), suite.Address(t, s, "a"), lab.UserOps, s.IdentityFile, s.KnownHosts, pkg)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": text})
	d.Env = []string{"CLUSTERFORM_VAR_secret=" + secret}

	r := suite.Must(t, d, 1, "plan")
	suite.Want(t, r.Stdout+r.Stderr, "There is no /opt/cni/bin/bridge on this host")
	suite.On(t, s, "a", "mkdir -p /opt/cni/bin && printf '#!/bin/sh\\n' >/opt/cni/bin/bridge && chmod +x /opt/cni/bin/bridge")
	r = suite.Must(t, d, 0, "apply", "-auto-approve")
	if strings.Contains(r.Stdout+r.Stderr, secret) {
		t.Error("apply shows the secret")
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	for host, port := range map[string]string{"m": "5050", "a": "5051"} {
		url := "http://" + suite.Address(t, s, host) + ":" + port
		suite.Want(t, suite.On(t, s, host, "curl -s -o /dev/null -w '%{http_code}' "+url+"/metrics/snapshot"), "^401$")
		suite.Want(t, suite.On(t, s, host, "cat /proc/[0-9]*/cmdline | tr '\\000' ' '"), "mesos-")
		if out := suite.On(t, s, host, "cat /proc/[0-9]*/cmdline | tr '\\000' ' '"); strings.Contains(out, secret) {
			t.Errorf("a process of %s shows the secret:\n%s", host, out)
		}
		if out := suite.On(t, s, host, "grep -rl "+secret+" /var/lib/clusterform /var/log/mesos 2>/dev/null || :"); out != "" {
			t.Errorf("the secret is in %s", out)
		}
	}
	// The agent logs its flags, which hold the registry's login, only where others can't read them.
	suite.Want(t, suite.On(t, s, "a", "stat -c %a /var/log/mesos; grep -rl 'Flags at startup' /var/log/mesos"),
		"^750\n/var/log/mesos/")
	suite.Want(t, suite.On(t, s, "a", "journalctl --sync; journalctl | grep -c 'Flags at startup' || :"), "^0\n$")
	suite.Want(t, suite.On(t, s, "a", "stat -c '%a %n' /etc/mesos/credential.json /etc/mesos/docker-config.json /etc/mesos/http-credentials.json"),
		"^600 /etc/mesos/credential.json\n600 /etc/mesos/docker-config.json\n600 /etc/mesos/http-credentials.json\n$")
	suite.Want(t, suite.On(t, s, "a", "cat /etc/mesos-slave/domain /etc/mesos-slave/network_cni_config_dir /etc/default/mesos-slave"), `"name":"b"`, "/etc/mesos/cni", `MASTER=[0-9.]+:5050`)

	suite.Want(t, suite.On(t, s, "m", "curl -s -u ops:"+secret+" http://"+suite.Address(t, s, "m")+":5050/slaves"), `"example.com/row":7`, `"eng/db":\{"disk":2048`, `"eng/dev":\{[^}]*"cpus":2`, `"unreserved_resources":\{"disk":1024`)

	r = suite.Must(t, d, 0, "mesos", "log-level", "-level=2", "-duration=90s", "a")
	suite.Want(t, r.Stdout, "a  mesos-slave  level 2 for 1m30s")
	r = suite.Must(t, d, 0, "mesos", "log-level")
	suite.Want(t, r.Stdout, "a  mesos-slave   0\n.*m  mesos-master  0")

	suite.Want(t, suite.On(t, s, "a", `n=0; until grep -s 'mesos_up{daemon="agent"} 1' /var/lib/prometheus/node-exporter/mesos_agent.prom; do n=$((n+1)); [ $n -lt 30 ] || exit 1; sleep 1; done; cat /var/lib/prometheus/node-exporter/mesos_agent.prom`),
		`mesos_slave_registered\{daemon="agent"\} 1`)

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "a", "ls -d /etc/mesos/* /etc/mesos-metrics /usr/local/libexec/mesos-metrics 2>/dev/null; systemctl is-active mesos-metrics.timer mesos-slave || :"), "^inactive\ninactive\n$")
}
