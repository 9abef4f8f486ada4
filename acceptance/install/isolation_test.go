//go:build acceptance

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// isolationHCL combines the examples cgroups, disk-quota, networks, oversubscription, container-images and docker.
const isolationHCL = mesostest.PackagesHCL + `
locals {
  version  = %q
  registry = %q
}

zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version   = local.version
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }

  agents "all" {
    hosts           = host.a1
    containerizers  = ["docker", "mesos"]
    launcher        = "linux"
    image_providers = ["docker"]
    isolators       = ["cgroups/cpu", "cgroups/mem", "disk/du", "filesystem/linux", "docker/runtime", "network/cni"]
    resources       = { cpus = 2, mem = "2GB", disk = "2GB", ports = "31000-32000" }
    flags = {
      cgroups_enable_cfs            = true
      enforce_container_disk_quota  = true
      container_disk_watch_interval = "2secs"
      executor_registration_timeout = "5mins"
      image_provisioner_backend     = "copy"
    }

    docker {
      daemon = { insecure-registries = [local.registry] }
    }

    cni_plugins { package = "containernetworking-plugins" }

    cni "tasks" {
      config = {
        cniVersion = "0.2.0"
        type       = "bridge"
        bridge     = "mesos0"
        isGateway  = true
        ipam       = { type = "host-local", subnet = "10.22.0.0/16", routes = [{ dst = "0.0.0.0/0" }] }
      }
    }

    module "org_apache_mesos_FixedResourceEstimator" {
      library    = "/usr/lib/mesos/modules/libfixed_resource_estimator.so"
      parameters = { resources = "cpus:4" }
    }

    module "org_apache_mesos_LoadQoSController" {
      library    = "/usr/lib/mesos/modules/libload_qos_controller.so"
      parameters = { load_threshold_5min = "1000" }
    }

    oversubscription {
      resource_estimator = "org_apache_mesos_FixedResourceEstimator"
      qos_controller     = "org_apache_mesos_LoadQoSController"
    }
  }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + mesostest.QuickJavaHCL + `
}

builder "local" {
  registry "%[4]s" { plain_http = true }
}

image "web" {
  from    = "scratch"
  format  = "docker"
  builder = builder.local
  tags    = ["${local.registry}/web:1"]

  copy {
    source = "bin"
    to     = "/bin/"
  }

  template "page" {
    source    = "page"
    to        = "/srv/index.html"
    variables = { GREETING = { default = "none" } }
  }

  command = ["/bin/sh", "-c", "exec busybox httpd -f -p $PORT_HTTP -h /srv"]
}

app "web" {
  for_each = { docker = "DOCKER", mesos = "MESOS" }
  platform = marathon.main
  name     = each.key
  image    = image.web
  cpus     = 0.1
  memory   = "64MiB"
  env      = { GREETING = "from ${each.key}" }
  timeout  = "2m"

  port "http" {}
  health { http = "/" }
  marathon { container = { type = each.value } }
}

app "network" {
  platform = marathon.main
  command  = "exec busybox httpd -f -p 8080 -h /etc"
  cpus     = 0.1
  memory   = "64MiB"
  timeout  = "2m"

  marathon {
    container = { type = "MESOS" }
    networks  = [{ mode = "container", name = "tasks" }]
  }
}
`

// greedyHCL is an app that exceeds a limit before it becomes healthy.
const greedyHCL = `
app "greedy" {
  platform = marathon.main
  command  = %q
  cpus     = 0.1
  memory   = "32MiB"
  disk     = "16MiB"
  timeout  = "1m"

  health { command = "test -e survived" }
}
`

// TestAcceptanceIsolation runs what the stand-ins can't: an image in both containerizers, a CNI network, limits that
// kill, and the modules for oversubscription. Then it adopts the cluster. It needs both real packages.
func TestAcceptanceIsolation(t *testing.T) {
	mesos, marathon := mesostest.RealPackages(t)
	if mesos.File == "" || !lab.HasCgroup1() {
		t.Skip("it needs a real Mesos and Marathon, and control groups of version 1")
	}
	suite.InTurn(t)
	_, env := fixture.StartBuildKit(t)
	base := suite.JavaWith("busybox-static", "curl") // Mesos runs HTTP health checks with curl
	s := suite.NewLabFrom(t, suite.LabSpec(t, "accisolation", base, lab.HostSpec{Name: "m1"},
		lab.HostSpec{Name: "a1", Containers: true, Kubelet: true}))
	registry := fixture.PerlRegistry(t, s.Gateway.String()+":80") // on other ports, Mesos expects HTTPS
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "page": "hello ${GREETING}\n",
		"main.cf.hcl": fmt.Sprintf(isolationHCL, mesos.File, marathon, mesos.Version, registry)})
	d.Env = env
	fixture.ShellIn(t, d.Path, "mkdir bin && cp "+s.Base+"/bin/busybox bin && ln -s busybox bin/sh && ln -s busybox bin/env")
	apps := []string{"docker", "mesos"}
	if _, err := os.Stat("/proc/sysrq-trigger"); err != nil {
		t.Log("the Mesos containerizer gets no image, because it mounts a file that this kernel lacks:", err)
		suite.Edit(t, d, "main.cf.hcl", `, mesos = "MESOS"`, "")
		apps = apps[:1]
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	task := func(app string) (found struct {
		Host        string
		Ports       []int
		IPAddresses []struct{ IPAddress string }
	}) {
		t.Helper()
		answer := struct{ Tasks []any }{[]any{&found}}
		if err := mesostest.GetJSON("http://"+suite.Address(t, s, "m1")+":8080/v2/apps/"+app+"/tasks", &answer); err != nil {
			t.Fatal(err)
		}
		return found
	}
	for _, app := range apps {
		suite.Want(t, suite.On(t, s, "a1", fmt.Sprintf("curl -s %s:%d", task(app).Host, task(app).Ports[0])), "hello from "+app)
		suite.Want(t, suite.Must(t, d, 0, "app", "exec", app, "--", "busybox", "cat", "/srv/index.html").Stdout, "from "+app)
	}
	suite.Want(t, suite.On(t, s, "a1", "docker ps --format '{{.Image}}'"), `^\S+/web\S*\n$`)
	inside := task("network").IPAddresses[0].IPAddress
	if !strings.HasPrefix(inside, "10.22.") {
		t.Errorf("the task in the CNI network has the address %s", inside)
	}
	suite.Want(t, suite.Until(t, s, "a1", "curl -fs "+inside+":8080/passwd"), "root:")
	suite.Until(t, s, "m1", "curl -s "+suite.Address(t, s, "m1")+`:5050/metrics/snapshot | grep 'cpus_revocable_total":4'`)

	// If the kernel picks the executor, Mesos may not learn why it ended.
	const kills = "grep oom_kill /proc/vmstat"
	before := suite.On(t, s, "a1", kills)
	for command, reason := range map[string]string{
		"head -c 500M /dev/zero | tail; touch survived; sleep 1000":       `Memory\s+limit\s+exceeded|Executor\s+terminated`,
		"head -c 100M /dev/zero >f; sleep 50; touch survived; sleep 1000": `exceeds\s+quota`,
	} {
		suite.Write(t, d, "greedy.cf.hcl", fmt.Sprintf(greedyHCL, command))
		suite.Want(t, suite.Must(t, d, 1, "apply", "-auto-approve").Stderr, reason)
	}
	if suite.On(t, s, "a1", kills) == before {
		t.Error("the kernel killed nothing for its memory")
	}
	suite.Write(t, d, "greedy.cf.hcl", "")
	suite.Must(t, d, 0, "apply", "-auto-approve")

	// Under another name, adopt would leave out the apps, because their labels name their owner.
	found := suite.Adopt(t, s, filepath.Base(d.Path))
	suite.Want(t, suite.Must(t, found, 0, "app", "check-move", "-to=swarm").Stdout, `app\.docker`, `needs work: 1\s+app\.network`)
}
