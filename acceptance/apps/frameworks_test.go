//go:build acceptance

package acceptance

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// realFrameworks is a directory with real releases, such as marathon-1.10.26.tgz, and a plugin in
// plugin.jar and plugins.json; "" for none. They need a real Mesos.
var realFrameworks = os.Getenv("CLUSTERFORM_ACCEPTANCE_FRAMEWORKS")

// releaseOf returns the archive of Marathon or Metronome in a version.
func releaseOf(t *testing.T, name, version string) string {
	t.Helper()
	if realFrameworks != "" {
		return filepath.Join(realFrameworks, name+"-"+version+".tgz")
	}
	build := map[string]func(context.Context, standin.Options) (string, error){"marathon": standin.BuildMarathonArchive, "metronome": standin.BuildMetronomeArchive}[name]
	file, err := build(t.Context(), standin.Options{Version: version, OutDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// archiveHCL is the source of a framework from its archive.
func archiveHCL(t *testing.T, name, version string) string {
	return fmt.Sprintf("package_source %[1]q {\n  archive {\n    file   = %[2]q\n    prefix = \"/opt/%[1]s\"\n    strip  = 1\n  }\n}\n", name, releaseOf(t, name, version))
}

// oneHostHCL is a cluster on m1.
const oneHostHCL = `
clusterform {
  name = "small"
}

package_source "mesos" {
  deb { file = %q }
}

zookeeper "main" {
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  version         = "1.11.0"
  source          = package_source.mesos
  zookeeper       = zookeeper.main
  allow_colocated = true

  masters { hosts = host.m1 }

  agents "default" {
    hosts          = host.m1
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem", "volume/sandbox_path"]
    launcher       = "posix"
    resources      = { cpus = 2, mem = "1GB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }
  }
}
`

// startedQuickly spares the processors when real frameworks start.
const startedQuickly = `java_options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]`

const twoMarathonsHCL = `
marathon "main" {
  hosts   = [host.m1, host.m2]
  version = "1.9.109"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + startedQuickly + `

  plugins {
    jars   = ["plugin.jar"]
    config = file("plugins.json")
  }
}

app "web" {
  platform = marathon.main
  name     = "shop/web"
  command  = "sleep 1000"
  cpus     = 0.1
  memory   = "32MiB"
}
`

// withPlugin puts the files of a plugin into a directory.
func withPlugin(t *testing.T, d harness.Dir) {
	t.Helper()
	if realFrameworks != "" {
		copyFile(t, filepath.Join(realFrameworks, "plugin.jar"), filepath.Join(d.Path, "plugin.jar"))
		copyFile(t, filepath.Join(realFrameworks, "plugins.json"), filepath.Join(d.Path, "plugins.json"))
		return
	}
	var jar bytes.Buffer
	if err := zip.NewWriter(&jar).Close(); err != nil {
		t.Fatal(err)
	}
	write(t, d, "plugin.jar", jar.String())
	write(t, d, "plugins.json", `{"plugins": {"hello": {"plugin": "mesosphere.marathon.plugin.http.HttpRequestHandler", "implementation": "example.Hello"}}}`)
}

// engineHCL installs Docker for a registry without TLS.
const engineHCL = `
package "docker" {
  on   = [host.m1, host.m2]
  name = "docker.io"
}

file "engine" {
  on      = [host.m1, host.m2]
  path    = "/etc/docker/daemon.json"
  content = jsonencode({ insecure-registries = [%[1]q] })
  parents = true
}

service "docker" {
  on         = [host.m1, host.m2]
  running    = true
  restart_on = [file.engine]
  depends_on = [package.docker]
}
`

// containedHCL runs the image of a framework. That only has the release: Java and libmesos are
// mounted from the host.
const containedHCL = engineHCL + `
package_source "marathon" {
  container {
    image   = "%[1]s/marathon:1.10.26"
    options = [for dir in ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/java-17-openjdk"] : "--volume=${dir}:${dir}:ro"]
  }
}
`

// TestAcceptanceMarathonSources installs Marathon from an archive with a plugin, upgrades it, and moves
// it into containers. The task of its app outlives all of that.
func TestAcceptanceMarathonSources(t *testing.T) {
	inTurn(t)
	s := newLabAs(t, specOf(t, "accsources", javaBase, lab.HostSpec{Name: "m1", Containers: true}, lab.HostSpec{Name: "m2", Containers: true}))
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, packageOf(t, "1.11.0")),
		"marathon.cf.hcl": twoMarathonsHCL, "source.cf.hcl": archiveHCL(t, "marathon", "1.9.109")})
	withPlugin(t, d)
	must(t, d, 0, "apply", "-auto-approve")
	task := on(t, s, "m1", "pgrep -fx 'sleep 1000'")
	serves := func(version string) {
		t.Helper()
		for _, h := range s.Hosts {
			want(t, on(t, s, h.Name, "curl -sf "+h.Address.String()+":8080/v2/info "+h.Address.String()+":8080/v2/plugins"), `"version": *"`+version+`"`, `"id": *"hello"`)
		}
		if now := on(t, s, "m1", "pgrep -fx 'sleep 1000'"); now != task {
			t.Errorf("the task was %s and is %s", task, now)
		}
		must(t, d, 0, "plan", "-detailed-exitcode")
	}
	serves("1.9.109")

	// The leader doesn't restart if Mesos might give up on its tasks meanwhile.
	back := edit(t, d, "marathon.cf.hcl", `heap    = "256MB"`, `failover_timeout = "1m"`)
	want(t, must(t, d, 7, "plan").Stderr, "Mesos kills all tasks of Marathon when it is down for 1m0s")
	back()

	write(t, d, "source.cf.hcl", archiveHCL(t, "marathon", "1.10.26"))
	edit(t, d, "marathon.cf.hcl", "1.9.109", "1.10.26")
	want(t, must(t, d, 0, "apply", "-auto-approve").Stdout, "point of no return", "copies that tree to /var/lib/marathon/before-1.10.tar", "irreversible")
	serves("1.10.26")
	const copied = "grep -las shop /var/lib/marathon/before-1.10.tar || :"
	if on(t, s, "m1", copied)+on(t, s, "m2", copied) == "" {
		t.Error("no host has a copy with the app from before the upgrade")
	}
	if r := d.Run(t.Context(), "apply", "-rollback", "-auto-approve"); r.Code == 0 || !strings.Contains(r.Stderr, "upgraded Marathon from 1.9.109") {
		t.Errorf("the rollback must be refused: %s", r)
	}

	registry := startRegistry(t, s)
	layer, err := tarball.LayerFromFile(releaseOf(t, "marathon", "1.10.26"))
	if err != nil {
		t.Fatal(err)
	}
	pushLayer(t, registry+"/marathon:1.10.26", layer, v1.Config{Entrypoint: []string{"/marathon-1.10.26/bin/marathon"},
		Env: []string{"PATH=/usr/bin", "MESOS_NATIVE_JAVA_LIBRARY=/usr/lib/libmesos.so"}}, authn.Anonymous)
	write(t, d, "source.cf.hcl", fmt.Sprintf(containedHCL, registry))
	write(t, d, "library.cf.hcl", fmt.Sprintf("package \"mesos\" {\n  on   = host.m2\n  file = %q\n}\n", packageOf(t, "1.11.0")))
	must(t, d, 0, "apply", "-auto-approve")
	serves("1.10.26")
	for _, h := range s.Hosts {
		want(t, on(t, s, h.Name, "docker inspect --format '{{.State.Running}} {{.Config.User}}' clusterform-marathon; ls /opt"), `^true [1-9]\d*:\d+\n$`)
	}
	want(t, adoptable(t, s, "small"), `image += "`+registry+`/marathon:1\.10\.26"`, `name += "/shop/web"`)

	if realFrameworks != "" { // the stand-in restores nothing
		write(t, d, "source.cf.hcl", fmt.Sprintf(engineHCL, registry)+archiveHCL(t, "marathon", "1.9.109"))
		edit(t, d, "marathon.cf.hcl", `"1.10.26"`, "\"1.9.109\"\n  zk_path = \"/restored\"")
		write(t, d, "library.cf.hcl", "")
		must(t, d, 0, "apply", "-auto-approve", "-target=marathon.main", "-allow=data-loss")
		restore(t, s, d)
		must(t, d, 0, "apply", "-auto-approve")
		serves("1.9.109")
	}

	must(t, d, 0, "destroy", "-auto-approve")
	want(t, on(t, s, "m1", "pgrep -af 'marathon-1[.]10|sleep 100[0]' || ls -d /etc/marathon 2>/dev/null || echo nothing is left"), "^nothing is left")
}

// restore follows the manual to bring back the apps from before the upgrade.
func restore(t *testing.T, s *lab.State, d harness.Dir) {
	const file = "/var/lib/marathon/before-1.10.tar"
	const read = "cat " + file + " 2>/dev/null || :"
	write(t, d, "copy.tar", on(t, s, "m1", read)+on(t, s, "m2", read))
	for _, h := range s.Hosts {
		send(t, s, h.Name, filepath.Join(d.Path, "copy.tar"), file)
		on(t, s, h.Name, "chown marathon "+file)
	}
	on(t, s, "m1", "curl -sf -X DELETE 'localhost:8080/v2/leader?restore=file://"+file+"'")
	eventually(t, "the restored app", func() bool { return strings.Contains(d.Run(t.Context(), "app", "list").Stdout, "1 of 1  healthy") })
}

// startRegistry serves images to the hosts of a lab, and returns its host and port.
func startRegistry(t *testing.T, s *lab.State) string {
	t.Helper()
	registry, err := rig.StartRegistryAt(s.Gateway.String(), filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := registry.Stop(); err != nil {
			t.Errorf("the registry: %v", err)
		}
	})
	return registry.Host
}

const rpmMarathonHCL = `
package_source "marathon" {
  rpm { file = %q }
}

marathon "main" {
  hosts   = host.r1
  version = "1.10.26"
  source  = package_source.marathon
  master  = "zk://${host.m1.address}:2181/mesos"

  depends_on = [mesos.prod]
}
`

// TestAcceptanceMarathonRPM installs Marathon on a host with dnf, for masters that it only knows by
// their address.
func TestAcceptanceMarathonRPM(t *testing.T) {
	inTurn(t)
	rpm, err := standin.BuildMarathonRPM(t.Context(), standin.Options{OutDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	s := newLab(t, "accmarathonrpm", javaBase, "m1", "r1")
	send(t, s, "r1", rpm, "/root/mesos.rpm")
	on(t, s, "r1", hideApt+" && touch /usr/lib/libmesos.so")
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, packageOf(t, "1.11.0")),
		"marathon.cf.hcl": fmt.Sprintf(rpmMarathonHCL, rpm), "app.cf.hcl": appHCL})
	must(t, d, 0, "apply", "-auto-approve")
	want(t, on(t, s, "r1", "rpm -q marathon"), `^marathon-1\.10\.26-1\.el7`)
	must(t, d, 0, "plan", "-detailed-exitcode")
	must(t, d, 0, "destroy", "-auto-approve")
	want(t, on(t, s, "r1", "rpm -q marathon || :"), "not installed")
}

const securedHCL = `
certificate "jobs" {
  on       = [host.m1, host.m2]
  path     = "/etc/ssl/jobs.pem"
  key_path = "/etc/ssl/jobs.key"
  key_type = "rsa-2048"

  ca {
    certificate = file("ca.pem")
    key         = sensitive(file("ca.key"))
  }
  keystore {
    path     = "/etc/ssl/jobs.p12"
    password = "open-sesame-store"
  }
}

metronome "main" {
  hosts   = [host.m1, host.m2]
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod
  heap    = "256MB"
  ` + startedQuickly + `

  start_timeout = "2m"
  # tls
}

marathon "main" {
  hosts   = [host.m1, host.m2]
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + startedQuickly + `

  start_timeout = "2m"
  # tls
}

job "report" {
  platform = metronome.main
  command  = "true"
  cpus     = 0.1
  memory   = "32MiB"
}
`

// TestAcceptanceFrameworksTLS changes two Marathons and two Metronomes from HTTP to HTTPS alone, and
// back. Meanwhile, the instances can't reach their leader.
func TestAcceptanceFrameworksTLS(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accjobstls", javaBase, "m1", "m2")
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(oneHostHCL, packageOf(t, "1.11.0")),
		"frameworks.cf.hcl": securedHCL, "sources.cf.hcl": archiveHCL(t, "metronome", "0.6.48") + archiveHCL(t, "marathon", "1.10.26")})
	ca := filepath.Join(d.Path, "ca.pem")
	if out, err := exec.CommandContext(t.Context(), "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=lab", "-days", "999",
		"-keyout", filepath.Join(d.Path, "ca.key"), "-out", ca).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	must(t, d, 0, "apply", "-auto-approve")
	for _, h := range s.Hosts {
		send(t, s, h.Name, ca, "/root/ca.pem")
		on(t, s, h.Name, "keytool -importcert -noprompt -file /root/ca.pem -storetype JKS -keystore /etc/ssl/trusted.jks -storepass changeit")
	}
	for _, c := range []struct{ tls, jobs, apps, closed string }{
		{"tls {\n certificate = certificate.jobs\n only = true\n trust_store = \"/etc/ssl/trusted.jks\"\n}", "https://$h:9443", "https://$h:8443", "$h:9000 $h:8080"},
		{"", "$h:9000", "$h:8080", "$h:9443 $h:8443"},
	} {
		write(t, d, "frameworks.cf.hcl", strings.ReplaceAll(securedHCL, "# tls", c.tls))
		want(t, must(t, d, 0, "apply", "-auto-approve").Stdout, "until the leader has also changed between HTTP and HTTPS")
		must(t, d, 0, "plan", "-detailed-exitcode")
		for _, h := range s.Hosts {
			said := on(t, s, h.Name, fmt.Sprintf("h=%s; curl -sS --cacert /root/ca.pem %s/v1/jobs %s/v2/leader; curl -s %s || echo $?", h.Address, c.jobs, c.apps, c.closed))
			want(t, said, `"id": *"report".*"leader".*\}\s*7\n$`)
		}
		want(t, must(t, d, 0, "job", "run", "report", "-wait=1m").Stdout, "SUCCESS")
	}
}
