//go:build acceptance

package acceptance

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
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
	inTurn(t)
	pkg, err := corePackage()
	if err != nil {
		t.Fatal(err)
	}
	s := newLab(t, "accalone", javaBase, "m1", "a1")
	for _, h := range [][2]string{{"m1", "master"}, {"a1", "slave"}} {
		send(t, s, h[0], pkg, "/root/mesos.deb")
		on(t, s, h[0], fmt.Sprintf(firstCluster, address(t, s, "m1"), address(t, s, h[0]), h[1]))
	}
	serves := func() bool {
		m, err := metrics(address(t, s, "m1"))
		return err == nil && m["master/slaves_active"] == 1
	}
	eventually(t, "the agent to register", serves)

	// Another configuration must not stop it by mistake.
	other := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": `
service "zookeeper" {
  on      = host.m1
  running = false
}`})
	want(t, oneLine(must(t, other, 7, "apply", "-auto-approve").Stdout),
		"in use by the service mesos-master on m1, the service mesos-slave on a1")

	d := adopted(t, s, "old")
	want(t, declared(t, d), `zookeeper "main" \{\s+hosts += \S*m1\S*\n`, `zookeeper += zookeeper\.main`)
	must(t, d, 0, "apply", "-auto-approve")
	if err := os.WriteFile(filepath.Join(d.Path, "baseline.json"), []byte("{}"), 0o644); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")
	eventually(t, "the agent to be registered still", serves)
	if used, idle := on(t, s, "m1", "systemctl is-active zookeeper || :"), on(t, s, "a1",
		"systemctl is-active zookeeper || :"); used != "active\n" || idle == "active\n" {
		t.Errorf("the ZooKeeper in use is %q, the idle one %q", used, idle)
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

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
	inTurn(t)
	s := newLab(t, "accinuse", smallBase, "h1", "h2")
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": storeHCL})
	must(t, d, 0, "apply", "-auto-approve")
	const gone = "-var=store=false"

	// The server works in the directory too, but the plan stops it.
	r := must(t, d, 7, "apply", "-auto-approve", gone)
	want(t, oneLine(r.Stdout+r.Stderr), "in use by the service shop on h2", "-allow=in-use")
	if n := strings.Count(r.Stdout, "in use by"); n != 1 {
		t.Errorf("%d things are in use, not only the service", n)
	}
	must(t, d, 0, "plan", "-destroy")

	outside, err := net.Dial("tcp", address(t, s, "h1")+":7000")
	if err != nil {
		t.Fatal(err)
	}
	defer outside.Close()
	on(t, s, "h1", `mkdir /srv/data/disk /mnt/data && mount -t tmpfs none /srv/data/disk
systemd-run -q --unit=backup sh -c 'exec sleep infinity >/srv/data/lock'
systemd-run -q --unit=box -p BindPaths=/srv/data:/mnt/data -p Type=exec sleep infinity`)
	r = must(t, d, 7, "destroy", "-auto-approve")
	want(t, oneLine(r.Stdout), `in use by a client at [\d.]+ [^,]`,
		"in use by the mount /srv/data/disk on h1, the service backup on h1, the service box on h1 ")
	want(t, must(t, d, 7, "plan", "-json", gone).Stdout, `"used_by":\["a client at [\d.]+","the service shop on h2"\]`)
	on(t, s, "h1", "systemctl is-active store && test -e /srv/data/lock")

	// A saved plan keeps the consent, and stays valid when users change.
	must(t, d, 0, "plan", "-out=gone.plan", "-allow=in-use", gone)
	must(t, d, 0, "show", "-html=gone.html", "gone.plan")
	page, _ := os.ReadFile(filepath.Join(d.Path, "gone.html"))
	want(t, string(page), "Stops or removes 2 resources in use", "the service backup")
	outside.Close()
	on(t, s, "h1", "umount /srv/data/disk; systemctl stop box")
	must(t, d, 0, "apply", gone, "gone.plan")
	on(t, s, "h1", "! systemctl is-active store && ! test -e /srv/data")

	on(t, s, "h2", "systemctl stop shop")
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "destroy", "-auto-approve")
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
	inTurn(t)
	s := newLab(t, "accappsinuse", javaBase, "m1")
	core, pkg := standIns(t)
	d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(appsHCL, core, pkg), "db.cf.hcl": databaseHCL,
		"users.cf.hcl": databaseUsersHCL, "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-destroy")

	marathon := "curl -fsS -u ops:open-sesame-http -H Content-Type:application/json http://" +
		address(t, s, "m1") + ":8080"
	on(t, s, "m1", marathon+`/v2/apps -d '{"id": "/bi/report", "cmd": "sleep 1002", "cpus": 0.1, "mem": 32,
		"dependencies": ["/db"], "labels": {"clusterform": "bi"}}'`)
	const report = `the app /bi/report of the configuration "bi"`
	want(t, oneLine(must(t, d, 7, "destroy", "-auto-approve").Stderr),
		"remove Marathon, which is used by "+report+`\.`, "remove /db, which is used by "+report+`\.`)

	write(t, d, "db.cf.hcl", "")
	want(t, oneLine(must(t, d, 7, "apply", "-auto-approve").Stdout),
		"in use by "+report+", the app /shop, the route db.example.com/ of external_proxy.edge ")
	on(t, s, "m1", marathon+"/v2/apps/db")

	// Users that the same plan changes don't count.
	edit(t, d, "users.cf.hcl", `["/db"]`, "[]")
	edit(t, d, "users.cf.hcl", "31005", "31006")
	want(t, oneLine(must(t, d, 0, "apply", "-auto-approve", "-allow=in-use").Stdout), "in use by "+report+" ")
	on(t, s, "m1", "! "+marathon+"/v2/apps/db")
	must(t, d, 0, "destroy", "-auto-approve", "-allow=in-use")
}
