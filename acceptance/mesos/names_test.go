//go:build acceptance

package mesos

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const namedHCL = `
zookeeper "main" {
  open = true
  hosts = [host.n1, host.n2, host.n3]
  heap  = "64MB"
}

package_source "mesos" {
  deb {
    file = %q
  }
}

mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = host.n1
  }
  agents "default" {
    hosts          = host.n2
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
  }
}
`

// TestAcceptanceHostsByName runs a cluster on hosts that are declared by name, without
// addresses. Each host resolves its own name to 127.0.1.1, as Debian's installer sets it up.
func TestAcceptanceHostsByName(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLab(t, "accnames", suite.JavaBase, "n1", "n2", "n3")
	pkg, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	reach, known := harness.HostsHCL(s, lab.UserOps, true), "127.0.0.1 localhost\n"
	for _, h := range s.Hosts {
		reach = strings.Replace(reach, fmt.Sprintf("%q", h.Address), fmt.Sprintf("%q", h.Name), 1)
		known += fmt.Sprintf("%s %s\n", h.Address, h.Name)
		suite.On(t, s, h.Name, fmt.Sprintf(`sed 's/^[0-9.]* %s$/127.0.1.1 %[1]s/' /etc/hosts >/root/hosts && cat /root/hosts >/etc/hosts && rm /root/hosts && getent hosts %[1]s | grep 127.0.1.1`, h.Name))
	}
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": reach, "main.cf.hcl": fmt.Sprintf(namedHCL, pkg)})
	// Only clusterform resolves the names on this machine: it gets its own /etc/hosts.
	dir := t.TempDir()
	for name, text := range map[string]string{
		"hosts":       known,
		"clusterform": fmt.Sprintf("#!/bin/sh\nexec unshare -m sh -c 'mount --bind \"$0\" /etc/hosts && exec \"$@\"' %s/hosts %s \"$@\"\n", dir, suite.Binary),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	d.Binary = filepath.Join(dir, "clusterform")

	suite.Must(t, d, 0, "apply", "-auto-approve")
	agents := mesostest.ActiveAgents(t, s, "n1")
	for limit := time.Now().Add(45 * time.Second); len(agents) == 0 && time.Now().Before(limit); time.Sleep(500 * time.Millisecond) {
		agents = mesostest.ActiveAgents(t, s, "n1")
	}
	if _, ok := agents["n2"]; !ok {
		t.Errorf("no agent announces n2: %v", agents)
	}
	suite.Want(t, suite.On(t, s, "n1", "cat /etc/zookeeper/conf/zoo.cfg /etc/mesos/zk /etc/mesos-master/ip /etc/mesos-master/hostname"),
		"server.11=0.0.0.0:2888:3888", "server.12=n2:2888:3888",
		"zk://n1:2181,n2:2181,n3:2181/mesos", suite.Address(t, s, "n1")+"\nn1")
	// A server that restarts must find a leader with a higher number.
	larger := strings.Replace(fmt.Sprintf(namedHCL, pkg), "64MB", "72MB", 1)
	if err := d.Write("main.cf.hcl", larger); err != nil {
		t.Fatal(err)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "drift")
	suite.Must(t, d, 0, "destroy", "-auto-approve")
}
