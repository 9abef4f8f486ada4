//go:build acceptance

package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// dockerHCL declares an agent with Debian's Docker engine, a private registry and a CNI
// network, on a host that also runs the master. Lab hosts with an engine only have control
// groups of version 2, which this version of Mesos supports.
const dockerHCL = `
variable "registry_password" {
  type      = string
  sensitive = true
}

package_source "mesos" {
  deb { file = %[1]q }
}

mesos "dev" {
  open = true
  version         = "1.12.0"
  source          = package_source.mesos
  standalone      = true
  allow_colocated = true

  masters { hosts = host.h }

  agents "docker" {
    hosts          = host.h
    containerizers = ["docker", "mesos"]
    flags          = { systemd_enable_support = "false" }
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }

    docker {
      package = "docker.io"
      daemon = {
        live-restore        = true
        log-driver          = "json-file"
        log-opts            = { max-size = "7m" }
        labels              = ["shelf=one"]
        insecure-registries = [%[2]q]
      }
    }

    registry %[2]q {
      username = "ci"
      password = var.registry_password
    }

    cni_plugins { package = "containernetworking-plugins" }

    cni "apps" {
      config = {
        cniVersion = "0.2.0"
        type       = "bridge"
        bridge     = "mesos0"
        isGateway  = true
        ipMasq     = true
        ipam = {
          type   = "host-local"
          subnet = "10.222.0.0/24"
          routes = [{ dst = "0.0.0.0/0" }]
        }
      }
    }

    cni "lo" {
      config = { cniVersion = "0.2.0", type = "loopback" }
    }
  }
}
`

// TestAcceptanceDocker applies an agent with a Docker engine and networks, and checks that the
// engine, the registry's credentials and the CNI plugins work.
func TestAcceptanceDocker(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	const secret = "sesame-0815-pull"
	s := suite.NewLabFrom(t, lab.Spec{Name: "accdocker", InstallTools: true, Base: suite.SmallBase, Hosts: []lab.HostSpec{{Name: "h", Containers: true}}})
	registry, err := rig.StartRegistryAt(s.Gateway.String(), filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := registry.Stop(); err != nil {
			t.Errorf("the registry: %v", err)
		}
	})
	registry.Require("ci", secret)
	image := registry.Host + "/team/app:1"
	push(t, image, "ci", secret)
	deb, err := mesostest.StandIn(standin.BuildDeb, standin.Options{Version: "1.12.0"})
	if err != nil {
		t.Fatal(err)
	}
	d := suite.NewDir(t, map[string]string{"secret.auto.cfvars.hcl": fmt.Sprintf("registry_password = %q\n", secret), "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(dockerHCL, deb, registry.Host)})
	bare := suite.Snapshot(t, s, "h", false)

	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	if strings.Contains(r.Stdout+r.Stderr, secret) {
		t.Error("apply shows the secret")
	}
	m := mesostest.Leader(t, s, "h")
	mesostest.WantAgents(t, s, m, "h")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "drift")
	suite.On(t, s, "h", "systemctl is-active docker")
	suite.Want(t, suite.On(t, s, "h", "docker info --format '{{.LiveRestoreEnabled}} {{.LoggingDriver}} {{.Labels}} {{json .RegistryConfig.IndexConfigs}}'"),
		`^true json-file \[shelf=one\] .*"`+registry.Host+`".*"Secure":false`)
	suite.Want(t, suite.On(t, s, "h", "tr '\\0' '\\n' </proc/$(systemctl show -p MainPID --value mesos-slave)/cmdline"),
		"--containerizers=docker,mesos\n", "--docker_config=file:///etc/mesos/docker-config.json\n", "--docker_socket=/var/run/docker.sock\n", "--executor_registration_timeout=5mins\n")

	t.Run("containers", func(t *testing.T) {
		r := suite.On(t, s, "h", "docker pull -q "+image+" 2>&1 || :")
		suite.Want(t, r, "authentication required|no basic auth credentials")
		// The agent passes this file to Docker's client in the same way.
		suite.On(t, s, "h", "install -d -m 700 /run/pull && cp /etc/mesos/docker-config.json /run/pull/config.json && docker --config /run/pull pull -q "+image+" && rm -r /run/pull")
		suite.On(t, s, "h", "docker run -d --name app "+image+" >/dev/null")
		suite.Want(t, suite.Until(t, s, "h", "docker logs app 2>&1 | grep hello"), "hello from the registry")
		suite.Want(t, suite.On(t, s, "h", "docker inspect app --format '{{.HostConfig.LogConfig.Type}} {{.HostConfig.LogConfig.Config}}'"), `^json-file map\[max-size:7m\]`)
	})
	t.Run("another daemon.json", func(t *testing.T) {
		started := "docker inspect app --format '{{.State.StartedAt}} {{.State.Pid}} {{.State.Running}}'"
		before, engine := suite.On(t, s, "h", started), suite.On(t, s, "h", "systemctl show -p MainPID --value docker")
		agent := suite.On(t, s, "h", "systemctl show -p MainPID --value mesos-slave")
		suite.Edit(t, d, "main.cf.hcl", "shelf=one", "shelf=two")
		r := suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, r.Stdout, `labels.*shelf=one.*shelf=two`)
		suite.Want(t, suite.On(t, s, "h", "docker info --format '{{.Labels}}'"), "shelf=two")
		if now := suite.On(t, s, "h", started); now != before || !strings.Contains(now, "true") {
			t.Errorf("the container was %sand is %s", before, now)
		}
		if suite.On(t, s, "h", "systemctl show -p MainPID --value docker") == engine {
			t.Error("the engine was not restarted")
		}
		if suite.On(t, s, "h", "systemctl show -p MainPID --value mesos-slave") != agent {
			t.Error("the agent was restarted, although it does not read daemon.json")
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})
	t.Run("a key that dockerd does not know", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", "log-driver ", "lag-driver ")()
		r := suite.Must(t, d, 1, "apply", "-auto-approve")
		suite.Want(t, r.Stdout+r.Stderr, "lag-driver", "h was restored to its last working configuration and runs again")
		suite.Want(t, suite.On(t, s, "h", "cat /etc/docker/daemon.json; docker info --format '{{.Labels}}'"), `"log-driver"`, "shelf=two")
	})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	t.Run("the engine moves to a docker block", func(t *testing.T) {
		const processes = "systemctl show -p MainPID --value docker mesos-slave"
		before := suite.On(t, s, "h", processes)
		text, err := os.ReadFile(filepath.Join(d.Path, "main.cf.hcl"))
		if err != nil {
			t.Fatal(err)
		}
		settings := regexp.MustCompile(`(?s)package = "docker.io".*?\n      }\n`).FindString(string(text))
		suite.Edit(t, d, "main.cf.hcl", settings, "engine = docker.main\n")
		suite.Edit(t, d, "main.cf.hcl", `mesos "dev" {`, "docker \"main\" {\non = host.h\n"+settings+"}\n\nmesos \"dev\" {")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		if now := suite.On(t, s, "h", processes); now != before {
			t.Errorf("the engine and the agent were %q, and are %q", before, now)
		}
	})
	t.Run("networks", func(t *testing.T) {
		suite.Want(t, suite.On(t, s, "h", "cat /etc/mesos-slave/network_cni_plugins_dir /etc/mesos-slave/network_cni_config_dir; ls /etc/mesos/cni"), "^/usr/lib/cni\n/etc/mesos/cni\n")
		defer suite.On(t, s, "h", "ip netns del box 2>/dev/null; ip link del mesos0 2>/dev/null; rm -rf /var/lib/cni")
		suite.On(t, s, "h", "ip netns add box")
		call := func(verb, network, device string) string {
			return suite.On(t, s, "h", fmt.Sprintf("f=$(grep -l '\"name\": *\"%[2]s\"' /etc/mesos/cni/*) && CNI_COMMAND=%[1]s CNI_CONTAINERID=box CNI_NETNS=/run/netns/box CNI_IFNAME=%[3]s CNI_PATH=/usr/lib/cni /usr/lib/cni/$(sed -n 's/.*\"type\": *\"\\(bridge\\|loopback\\)\".*/\\1/p' \"$f\" | tail -n 1) <\"$f\"", verb, network, device))
		}
		suite.Want(t, call("ADD", "lo", "lo"), `"cniVersion"`)
		suite.Want(t, suite.On(t, s, "h", "ip netns exec box ip -o link show lo"), "LOOPBACK,UP")
		suite.Want(t, call("ADD", "apps", "eth0"), `"10\.222\.0\.2/24"`)
		suite.Want(t, suite.On(t, s, "h", "ip netns exec box ip -o -4 addr show eth0; ip -o link show mesos0; ip netns exec box ping -c 1 -W 2 10.222.0.1 2>/dev/null || ip netns exec box bash -c 'exec 3<>/dev/tcp/10.222.0.1/22 && head -c 7 <&3'"), "10.222.0.2/24", "mesos0", "SSH-2.0|1 received")
		call("DEL", "apps", "eth0")
		if out := suite.On(t, s, "h", "ip netns exec box ip -o link"); strings.Contains(out, "eth0") {
			t.Errorf("DEL left\n%s", out)
		}
		call("DEL", "lo", "lo")
	})
	t.Run("flags of somebody else", func(t *testing.T) {
		suite.On(t, s, "h", ": >'/etc/mesos-slave/?no-switch_user' && : >'/etc/mesos-slave/?strict'")
		back := suite.Edit(t, d, "main.cf.hcl", "allow_colocated = true", "allow_colocated = true\n  undeclared_flags = \"refuse\"")
		r := suite.Must(t, d, 1, "plan")
		suite.Want(t, r.Stdout+r.Stderr, "to keep it, set strict = \"true\" in flags", "switch_user = \"false\"")
		back()
		r = suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, r.Stdout, `\?strict`, `\?no-switch_user`)
		suite.Want(t, suite.On(t, s, "h", "ls /etc/mesos-slave/ | grep -c '?' || :"), "^0")
	})
	if out := suite.On(t, s, "h", "grep -rl "+secret+" /var/lib/clusterform /var/log/mesos /etc/mesos-slave /etc/docker 2>/dev/null || :"); out != "" {
		t.Errorf("the secret is in %s", out)
	}
	suite.On(t, s, "h", "docker rm -f app >/dev/null; docker image prune -af >/dev/null")
	r = suite.Must(t, d, 0, "destroy", "-auto-approve")
	if diff := strings.TrimSpace(suite.EngineTraces.ReplaceAllString(suite.Difference(bare, suite.Snapshot(t, s, "h", false)), "")); diff != "" {
		t.Errorf("destroy left traces:\n%s\n%s", diff, r)
	}
}

// push makes an image of one program and pushes it to a registry.
func push(t *testing.T, ref, user, password string) {
	t.Helper()
	dir := t.TempDir()
	const program = `package main

import (
	"fmt"
	"time"
)

func main() {
	fmt.Println("hello from the registry")
	time.Sleep(time.Hour)
}
`
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(dir, "app"), filepath.Join(dir, "main.go"))
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	l := fixture.ProgramLayer(t, filepath.Join(dir, "app"))
	fixture.PushLayer(t, ref, l, v1.Config{Cmd: []string{"/app"}}, &authn.Basic{Username: user, Password: password})
}
