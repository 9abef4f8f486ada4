//go:build acceptance

package moving

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// firstCluster sets up a daemon as many first clusters have it. Both hosts get Debian's ZooKeeper
// as it is installed, and only that of the master is used.
const firstCluster = `set -e
apt-get update -qq
apt-get install -y -qq zookeeperd >/dev/null
dpkg -i /root/mesos.deb >/dev/null
echo zk://%[1]s:2181/mesos >/etc/mesos/zk
echo %[2]s >/etc/mesos-%[3]s/ip
echo posix >/etc/mesos-slave/launcher
echo false >/etc/mesos-slave/systemd_enable_support
systemctl disable --now mesos-master mesos-slave
systemctl enable --now mesos-%[3]s`

// TestAcceptanceAdoptStandalone adopts a cluster with a ZooKeeper that has no list of servers, and
// then drops the baseline.
func TestAcceptanceAdoptStandalone(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	pkg, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	s := suite.NewLab(t, "accalone", suite.JavaBase, "m1", "a1")
	for _, h := range [][2]string{{"m1", "master"}, {"a1", "slave"}} {
		suite.Send(t, s, h[0], pkg, "/root/mesos.deb")
		suite.On(t, s, h[0], fmt.Sprintf(firstCluster, suite.Address(t, s, "m1"), suite.Address(t, s, h[0]), h[1]))
	}
	serves := func() bool {
		m, err := mesostest.Metrics(suite.Address(t, s, "m1"))
		return err == nil && m["master/slaves_active"] == 1
	}
	suite.Eventually(t, "the agent to register", serves)

	// Another configuration must not stop it by mistake.
	other := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": `
service "zookeeper" {
  on      = host.m1
  running = false
}`})
	suite.Want(t, suite.OneLine(suite.Must(t, other, 7, "apply", "-auto-approve").Stdout),
		"in use by the service mesos-master on m1, the service mesos-slave on a1")

	d := suite.Adopt(t, s, "old")
	suite.Want(t, suite.AdoptedHCL(t, d), `zookeeper "main" \{\s+hosts += \S*m1\S*\n`, `zookeeper += zookeeper\.main`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if err := os.WriteFile(filepath.Join(d.Path, "baseline.json"), []byte("{}"), 0o644); err != nil {
		t.Fatal(err)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Eventually(t, "the agent to be registered still", serves)
	if used, idle := suite.On(t, s, "m1", "systemctl is-active zookeeper || :"), suite.On(t, s, "a1",
		"systemctl is-active zookeeper || :"); used != "active\n" || idle == "active\n" {
		t.Errorf("the ZooKeeper in use is %q, the idle one %q", used, idle)
	}
}

// storeHCL has a server on h1 that works in its data directory, and a client of it on h2.
const storeHCL = `
variable "store" { default = true }
locals { h1 = var.store ? [host.h1] : [] }

directory "data" {
  on         = local.h1
  path       = "/srv/data"
  remove_all = true
}
file "store" {
  on      = local.h1
  path    = "/etc/systemd/system/store.service"
  content = <<-EOT
    [Service]
    WorkingDirectory=/srv/data
    ExecStart=/usr/bin/perl -MIO::Socket::INET -e '$$s = IO::Socket::INET->new(LocalPort => 7000, Listen => 9, \
      ReuseAddr => 1); push @c, $$s->accept while 1'
  EOT
}
service "store" {
  on         = local.h1
  depends_on = [directory.data, file.store]
}
file "shop" {
  on      = host.h2
  path    = "/etc/systemd/system/shop.service"
  content = "[Service]\nExecStart=/bin/bash -c 'exec sleep infinity </dev/tcp/${host.h1.address}/7000'\n"
}
service "shop" {
  on         = host.h2
  depends_on = [file.shop, service.store]
}
`

// TestAcceptanceInUse removes a service and its data while others use them.
func TestAcceptanceInUse(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accinuse", suite.SmallBase, "h1", "h2")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": storeHCL})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	const gone = "-var=store=false"

	// The server works in the directory too, but the plan stops it.
	r := suite.Must(t, d, 7, "apply", "-auto-approve", gone)
	suite.Want(t, suite.OneLine(r.Stdout+r.Stderr), "in use by the service shop on h2", "-allow=in-use")
	if n := strings.Count(r.Stdout, "in use by"); n != 1 {
		t.Errorf("%d things are in use, not only the service", n)
	}
	suite.Must(t, d, 0, "plan", "-destroy")

	outside, err := net.Dial("tcp", suite.Address(t, s, "h1")+":7000")
	if err != nil {
		t.Fatal(err)
	}
	defer outside.Close()
	suite.On(t, s, "h1", `mkdir /srv/data/disk /mnt/data && mount -t tmpfs none /srv/data/disk
systemd-run -q --unit=backup sh -c 'exec sleep infinity >/srv/data/lock'
systemd-run -q --unit=box -p BindPaths=/srv/data:/mnt/data -p Type=exec sleep infinity`)
	r = suite.Must(t, d, 7, "destroy", "-auto-approve")
	suite.Want(t, suite.OneLine(r.Stdout), `in use by a client at [\d.]+ [^,]`,
		"in use by the mount /srv/data/disk on h1, the service backup on h1, the service box on h1 ")
	suite.Want(t, suite.Must(t, d, 7, "plan", "-json", gone).Stdout, `"used_by":\["a client at [\d.]+","the service shop on h2"\]`)
	suite.On(t, s, "h1", "systemctl is-active store && test -e /srv/data/lock")

	// A saved plan keeps the consent, and stays valid when users change.
	suite.Must(t, d, 0, "plan", "-out=gone.plan", "-allow=in-use", gone)
	suite.Must(t, d, 0, "show", "-html=gone.html", "gone.plan")
	page, _ := os.ReadFile(filepath.Join(d.Path, "gone.html"))
	suite.Want(t, string(page), "Breaks: ", "it uses service.store", "the service backup")
	outside.Close()
	suite.On(t, s, "h1", "umount /srv/data/disk; systemctl stop box")
	suite.Must(t, d, 0, "apply", gone, "gone.plan")
	suite.On(t, s, "h1", "! systemctl is-active store && ! test -e /srv/data")

	suite.On(t, s, "h2", "systemctl stop shop")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "destroy", "-auto-approve")
}

const databaseHCL = `
app "db" {
  platform = marathon.main
  command  = "sleep 1000"
  cpus     = 0.1
  memory   = "32MiB"
  port "sql" { host = 31005 }
}
`

const databaseUsersHCL = `
app "shop" {
  platform = marathon.main
  command  = "sleep 1001"
  cpus     = 0.1
  memory   = "32MiB"
  marathon { dependencies = ["/db"] }
}

external_proxy "edge" {
  on     = host.m1
  routes = [{ name = "db", host = "db.example.com", path = "/", port = 31005, health = "" }]
}
`

// TestAcceptanceAppsInUse removes an app that others depend on, and a Marathon that has apps of
// another configuration.
func TestAcceptanceAppsInUse(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accappsinuse", suite.JavaBase, "m1")
	core, pkg := mesostest.StandIns(t)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": fmt.Sprintf(mesostest.AppsClusterHCL, core, pkg), "db.cf.hcl": databaseHCL,
		"users.cf.hcl": databaseUsersHCL, "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-destroy")

	marathon := "curl -fsS -u ops:open-sesame-http -H Content-Type:application/json http://" +
		suite.Address(t, s, "m1") + ":8080"
	suite.On(t, s, "m1", marathon+`/v2/apps -d '{"id": "/bi/report", "cmd": "sleep 1002", "cpus": 0.1, "mem": 32,
		"dependencies": ["/db"], "labels": {"clusterform": "bi"}}'`)
	const report = `the app /bi/report of the configuration "bi"`
	suite.Want(t, suite.OneLine(suite.Must(t, d, 7, "destroy", "-auto-approve").Stderr),
		"remove Marathon, which is used by "+report+`\.`, "remove /db, which is used by "+report+`\.`)

	// A plan can't see that the name of a new app is taken while Marathon is down. The apply that starts it can.
	suite.On(t, s, "m1", "systemctl stop marathon")
	suite.Write(t, d, "report.cf.hcl", `app "report" {
  platform = marathon.main
  name     = "/bi/report"
  command  = "sleep 1003"
}`)
	refused := suite.Must(t, d, 7, "apply", "-auto-approve")
	suite.Want(t, suite.OneLine(refused.Stderr), `belongs to the configuration "bi"`)
	suite.On(t, s, "m1", marathon+"/v2/apps/bi/report | grep 'sleep 1002'")
	suite.Write(t, d, "report.cf.hcl", "")

	suite.Write(t, d, "db.cf.hcl", "")
	suite.Want(t, suite.OneLine(suite.Must(t, d, 7, "apply", "-auto-approve").Stdout),
		"in use by "+report+", the app /shop, the route db.example.com/ of external_proxy.edge ")
	suite.On(t, s, "m1", marathon+"/v2/apps/db")

	// Users that the same plan changes don't count.
	suite.Edit(t, d, "users.cf.hcl", `["/db"]`, "[]")
	suite.Edit(t, d, "users.cf.hcl", "31005", "31006")
	suite.Want(t, suite.OneLine(suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=in-use").Stdout), "in use by "+report+" ")
	suite.On(t, s, "m1", "! "+marathon+"/v2/apps/db")
	suite.Must(t, d, 0, "destroy", "-auto-approve", "-allow=in-use")
}
