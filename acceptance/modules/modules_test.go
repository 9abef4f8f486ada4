//go:build acceptance

package modules

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// dockerLab makes hosts on which Docker runs already.
func dockerLab(t *testing.T, name string, hosts ...string) *lab.State {
	spec := lab.Spec{
		Name:         name,
		InstallTools: true,
		Base:         lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}},
	}
	for _, h := range hosts {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: h, Containers: true})
	}
	return suite.NewLabFrom(t, spec)
}

// double builds a program of standin/cmd, and returns its URL for the hosts.
func double(t *testing.T, s *lab.State, name string) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", dir,
		suite.InProject("acceptance/standin/cmd/"+name))
	cmd.Env = append(os.Environ(), harness.Static)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return fixture.ServeDir(t, s, dir) + "/" + name
}

// systemTraces are what apt, the tools for accounts and a running Docker change by themselves.
var systemTraces = regexp.MustCompile(`(?m)^. (/var/lib/(dpkg|docker|containerd)|/etc/\w+-|/etc/\.pwd\.lock)[/ ].*$`)

func leavesNothing(t *testing.T, s *lab.State, host, before string) {
	t.Helper()
	diff := systemTraces.ReplaceAllString(suite.Difference(before, suite.Snapshot(t, s, host, false)), "")
	if strings.TrimSpace(diff) != "" {
		t.Errorf("destroy left %s changed:\n%s", host, regexp.MustCompile(`\n+`).ReplaceAllString(diff, "\n"))
	}
}

// jenkinsPassword has all that means something to a shell, to curl, to YAML or to configuration as code.
const jenkinsPassword = `sesame "${HOME}" \ #: 'x`

const jenkinsHCL = `
variable "password" { sensitive = true }

module "ci" {
  source          = "clusterform://jenkins"
  url             = "http://ci.example.com/"
  admin_password  = var.password
  executors       = 1
  masters         = "zk://127.0.0.1:2181/mesos"
  agents          = { linux = {}, maven = { image = "maven:3", attributes = { rack = "r1" } } }
  wait_for_builds = 300
%s
}
`

// jenkinsCase is a Jenkins that a host reaches at an address.
type jenkinsCase struct {
	*testing.T
	s    *lab.State
	d    harness.Dir
	url  string
	pass string
}

func (c *jenkinsCase) declare(password, arguments string) {
	c.pass = password
	suite.Write(c.T, c.d, "main.cf.hcl", fmt.Sprintf(jenkinsHCL, arguments))
	suite.Write(c.T, c.d, "password.auto.cfvars.json", fmt.Sprintf(`{"password": %q}`, password))
}

func (c *jenkinsCase) run(code int, args ...string) string {
	c.Helper()
	r := suite.Must(c.T, c.d, code, args...)
	if strings.Contains(r.Stdout+r.Stderr, "sesame") {
		c.Errorf("%s shows the password", args[0])
	}
	return r.Stdout + r.Stderr
}

// asAdmin runs a script that has the functions ask and post.
func (c *jenkinsCase) asAdmin(script string) string {
	c.Helper()
	return suite.Until(c.T, c.s, "ci", fmt.Sprintf(`set -e
ask() { p=$1; shift; curl -fsS -u '%s' -H 'Host: ci.example.com' -b /run/jar -c /run/jar "$@" "%s/$p"; }
post() { ask "$@" -X POST -H "Jenkins-Crumb: $(ask crumbIssuer/api/json | sed 's/.*"crumb":"\([^"]*\)".*/\1/')"; }
%s`, strings.ReplaceAll("admin:"+c.pass, "'", `'\''`), c.url, script))
}

// changeDuringBuild changes the password, which restarts Jenkins, while a build runs.
func (c *jenkinsCase) changeDuringBuild(arguments string) {
	c.Helper()
	c.asAdmin(
		`post 'createItem?name=slow' -H 'Content-Type: application/xml' -d '<project><builders><hudson.tasks.Shell>` +
			`<command>sleep 40</command></hudson.tasks.Shell></builders></project>'; post job/slow/build`,
	)
	c.asAdmin(`ask computer/api/json | grep '"busyExecutors":1'`)
	c.declare("sesame-two", arguments)
	c.run(0, "apply", "-auto-approve")
	suite.Want(c.T, c.asAdmin("ask job/slow/lastBuild/api/json"), `"result":"SUCCESS"`)
	c.run(0, "plan", "-detailed-exitcode")
}

// archive writes a file beside the configuration, and returns the object that declares it.
func (c *jenkinsCase) archive(name string, content []byte) string {
	suite.Write(c.T, c.d, name, string(content))
	return fmt.Sprintf(`{ file = %q, sha256 = "%x" }`, name, sha256.Sum256(content))
}

func pluginNeeding(t *testing.T, dependencies string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, _ := z.Create("META-INF/MANIFEST.MF")
	fmt.Fprintf(w, "Manifest-Version: 1.0\nPlugin-Dependencies: %s\n", dependencies)
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestAcceptanceJenkins runs the module jenkins on a host and on a swarm, against a double. With
// CLUSTERFORM_ACCEPTANCE_JENKINS, it runs a real war on the host instead. That directory has jenkins.war and
// plugins/*.hpi: configuration-as-code, mesos, and all that they depend on.
func TestAcceptanceJenkins(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := dockerLab(t, "accjenkins", "ci")
	suite.On(t, s, "ci", "DEBIAN_FRONTEND=noninteractive apt-get install -qy curl >/dev/null")
	begin := func(t *testing.T, url string) *jenkinsCase {
		return &jenkinsCase{T: t, s: s, url: url, d: suite.NewDir(t, map[string]string{
			"hosts.cf.hcl": "clusterform {\n  name = \"ci\"\n}\n" + harness.HostsHCL(s, lab.UserOps, true)})}
	}
	if dir := os.Getenv("CLUSTERFORM_ACCEPTANCE_JENKINS"); dir != "" {
		realJenkins(begin(t, "http://127.0.0.1:8080"), dir)
		return
	}
	suite.On(t, s, "ci", "curl -fsSo /usr/local/bin/java "+double(t, s, "jenkins")+" && chmod 755 /usr/local/bin/java")
	t.Run("host", func(t *testing.T) { jenkinsOnHost(begin(t, "http://127.0.0.1:8080")) })
	t.Run("app", func(t *testing.T) { jenkinsAsApp(begin(t, "http://127.0.0.1")) })
}

func realJenkins(c *jenkinsCase, dir string) {
	declared := func(file string) string {
		content, err := os.ReadFile(file)
		if err != nil {
			c.Fatal(err)
		}
		return c.archive(filepath.Base(file), content)
	}
	arguments := "host = host.ci\nwar = " + declared(dir+"/jenkins.war") + "\nplugins = {\n"
	files, _ := filepath.Glob(dir + "/plugins/*.[hj]pi")
	for _, file := range files {
		arguments += fmt.Sprintf(
			"%q = %s\n",
			strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)),
			declared(file),
		)
	}
	c.declare(jenkinsPassword, arguments+"}")
	c.run(0, "apply", "-auto-approve")
	c.changeDuringBuild(arguments + "}")
	c.run(0, "destroy", "-auto-approve")
}

func jenkinsOnHost(c *jenkinsCase) {
	t, bare := c.T, suite.Snapshot(c.T, c.s, "ci", false)
	code := "configuration-as-code = " + c.archive("code.hpi", pluginNeeding(t, "snakeyaml-api:2.0")) + "\n"
	mesos := "mesos = " + c.archive("mesos.hpi", pluginNeeding(t, "")) + "\n"
	yaml := pluginNeeding(t, "")
	c.archive("yaml.hpi", yaml)
	dependency := fmt.Sprintf(
		"snakeyaml-api = { url = %q, sha256 = \"%x\" }\n",
		fixture.ServeDir(t, c.s, c.d.Path)+"/yaml.hpi",
		sha256.Sum256(yaml),
	)
	from := "war = " + c.archive("jenkins.war", []byte("war"))
	with := func(plugins string) string {
		return "host = host.ci\npackages = []\nstart_timeout = 20\njava_options = [\"-Dx=$y%z\\\"\"]\n" + from +
			"\nplugins = {\n" + plugins + "}"
	}

	t.Log("a first start without configuration as code fails, and isn't open")
	c.declare(jenkinsPassword, with(code+mesos))
	suite.Want(t, c.run(1, "apply", "-auto-approve"), `admin\s+can't\s+log\s+in`)
	c.declare(jenkinsPassword, with(code+mesos+dependency))
	c.run(0, "apply", "-auto-approve")
	c.run(0, "plan", "-detailed-exitcode")
	suite.Want(t, suite.On(t, c.s, "ci", "cat /etc/jenkins/jenkins.yaml; journalctl -u jenkins"), `"dockerImage": "maven:3"`,
		`"agentAttributes": "rack:r1"`, regexp.QuoteMeta(`"-Dx=$y%z\""`))
	suite.Want(t, suite.On(t, c.s, "ci", "stat -c %a /etc/jenkins/login /etc/jenkins/security.yaml"), `^640\s+640`)
	c.changeDuringBuild(with(code + mesos + dependency))

	t.Log("a plugin that doesn't load is taken back, and a file must have its digest")
	c.declare(c.pass, with(code+mesos+dependency+"git = "+c.archive("git.hpi", pluginNeeding(t, "scm-api:1.0"))+"\n"))
	suite.Want(t, c.run(1, "apply", "-auto-approve"), `plugin\s+git\s+isn't\s+active`)
	if plugins := c.asAdmin("ask pluginManager/api/json"); strings.Contains(plugins, "git") {
		t.Errorf("the plugins after the restore: %s", plugins)
	}
	suite.Write(t, c.d, "git.hpi", "altered")
	suite.Want(t, c.run(7, "plan"), `declared\s+sha256:\s+\S*git.hpi`)

	t.Log("a package replaces the war, and the jobs stay")
	deb := exec.Command(
		"sh",
		"-ec",
		`umask 022; mkdir -p deb/DEBIAN deb/usr/share/java; cp jenkins.war deb/usr/share/java
printf 'Package: jenkins\nVersion: 2.479.1\nArchitecture: all\nMaintainer: test\nDescription: double\n' >deb/DEBIAN/control
dpkg-deb --root-owner-group -b deb jenkins.deb`,
	)
	deb.Dir = c.d.Path
	if out, err := deb.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	from = `package = { file = "jenkins.deb" }`
	c.declare(c.pass, with(code+mesos+dependency))
	c.run(0, "apply", "-auto-approve")
	c.run(0, "plan", "-detailed-exitcode")
	suite.Want(
		t,
		c.asAdmin("ask job/slow/lastBuild/api/json; pgrep -af jenkins.war || ps ax"),
		"SUCCESS",
		"/usr/share/java/jenkins.war",
	)
	suite.Want(t, suite.On(t, c.s, "ci", "journalctl -u jenkins | grep -c 'closed: false' || :"), "^0")
	c.run(0, "destroy", "-auto-approve")
	leavesNothing(t, c.s, "ci", bare)
}

// jenkinsImage has the double behind the start script of Jenkins' own image.
const jenkinsImage = `set -e; mkdir -p /run/image && cd /run/image && mkdir -p ref tmp var/jenkins_home
programs=$(for p in sh curl sed grep tr find date sleep dirname cat mkdir ln cp printenv; do which $p; done)
tar -ch /usr/local/bin/java $programs $(ldd $programs | grep -o '[[:space:]]/[^ ]*' | sort -u) 2>/dev/null | tar -x
ln -s usr/bin bin
for p in configuration-as-code mesos; do curl -fsSo ref/$p.jpi %s/plugin.hpi; done
printf '#!/bin/sh\ncp /ref/* $JENKINS_HOME/plugins\nexec java $JAVA_OPTS $JENKINS_OPTS\n' >usr/local/bin/jenkins.sh
chmod 755 usr/local/bin/jenkins.sh && tar -c . | docker import - 127.0.0.1:1/jenkins:1`

func jenkinsAsApp(c *jenkinsCase) {
	t := c.T
	c.archive("plugin.hpi", pluginNeeding(t, ""))
	suite.On(t, c.s, "ci", fmt.Sprintf(jenkinsImage, fixture.ServeDir(t, c.s, c.d.Path)))
	suite.Write(t, c.d, "swarm.cf.hcl", oneNodeHCL("ci"))
	const arguments = `platform = swarm.main
node = "ci"
image = "127.0.0.1:1/jenkins:1"
resources = { cpus = 0.1, memory = "128MiB" }`
	c.declare(jenkinsPassword, arguments)
	c.run(0, "apply", "-auto-approve")
	suite.Want(
		t,
		suite.Until(t, c.s, "ci", "curl -s -H 'Host: ci.example.com' -w '%{http_code}' "+c.url+"/api/json | grep 403"),
		"403",
	)
	c.changeDuringBuild(arguments)
	c.run(0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, c.s, "ci", "docker ps -q; docker volume ls -q | grep home"), `^jenkins-home\s*$`)
}

// oneNodeHCL declares a swarm and a proxy on one host.
func oneNodeHCL(host string) string {
	return fmt.Sprintf(`
swarm "main" {
  managers     = host.%s
  address_pool = ["172.28.0.0/16"]
}

proxy "edge" {
  on        = host.%[1]s
  platforms = [swarm.main]
}
`, host)
}

const classicSwarmHCL = `
clusterform { name = "classic" }

variable "tls" { default = true }

docker "manager" {
  on       = host.m1
  external = true
}

module "swarm" {
  source  = "clusterform://classic-swarm"
  host    = host.m1
  engine  = docker.manager
  agents  = [host.m1, host.a1]
  masters = "zk://127.0.0.1:2181/mesos"
  image   = "127.0.0.1:1/swarm:1.2.8"
  tls     = var.tls
}

output "environment" { value = join(" ", [for name, value in module.swarm.environment : "${name}=${value}"]) }
`

// TestAcceptanceClassicSwarm runs the module classic-swarm with real engines and clients, and a double
// of the manager.
func TestAcceptanceClassicSwarm(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := dockerLab(t, "accclassic", "m1", "a1")
	suite.On(t, s, "m1", "mkdir /run/image && cd /run/image && busybox wget -qO swarm "+double(t, s, "classic-swarm")+
		` && chmod 755 swarm && tar -c . | docker import -c 'ENTRYPOINT ["/swarm"]' - 127.0.0.1:1/swarm:1.2.8 && rm -r /run/image`)
	suite.On(t, s, "a1", fixture.ImportBusybox)
	const engine = "systemctl show -p MainPID docker"
	bare, pid := map[string]string{}, suite.On(t, s, "a1", engine)
	for _, h := range s.Hosts {
		bare[h.Name] = suite.Snapshot(t, s, h.Name, false)
	}
	d := suite.NewDir(
		t,
		map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": classicSwarmHCL},
	)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(t, suite.Must(t, d, 0, "status").Stdout, "Certificates +5/5")

	client := suite.Must(t, d, 0, "output", "-raw", "environment").Stdout
	suite.Want(
		t,
		suite.On(t, s, "m1", strings.TrimSpace(client)+" docker info"),
		"Offers: 0",
		"Masters: zk://",
		"mesos.address: "+suite.Address(t, s, "m1"),
	)
	agent := " docker -H tcp://" + suite.Address(t, s, "a1")
	suite.Want(
		t,
		suite.On(
			t,
			s,
			"m1",
			"echo 'sleep 2; echo done' | DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=/etc/classic-swarm/manager"+agent+
				":2376 run -i --rm --network=none 127.0.0.1:1/busybox:1 sh",
		),
		"^done",
	)
	for _, port := range []string{"2376", "3376"} {
		suite.On(
			t,
			s,
			"m1",
			"! docker --tlsverify --tlscacert=/etc/classic-swarm/ca.pem -H tcp://"+suite.Address(
				t,
				s,
				"m1",
			)+":"+port+" info >/dev/null 2>&1",
		)
	}

	t.Log("the authority's key is lost")
	suite.On(t, s, "m1", "rm /etc/classic-swarm/ca.key")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "takes 3 passes")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(
		t,
		suite.On(t, s, "m1", "DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=/etc/classic-swarm/manager"+agent+":2376 info"),
		"Name: a1",
	)

	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve", "-var=tls=false").Stderr, `Without\s+TLS`)
	suite.Want(t, suite.On(t, s, "m1", agent+":2375 info"), "Name: a1")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if suite.On(t, s, "a1", engine) != pid {
		t.Error("the engine of the agent restarted")
	}
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	for h, before := range bare {
		leavesNothing(t, s, h, before)
	}
}
