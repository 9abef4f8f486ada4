//go:build acceptance

package moving

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// handPrelude begins the scripts of handLayouts, on a host with a package of Mesos.
const handPrelude = `set -e
ip=%s zk=zk://%s:2181/mesos
dpkg -i /root/mesos.deb >/dev/null
systemctl disable -q mesos-master mesos-slave 2>/dev/null || :
install -d -m 700 /etc/site
mkdir -p /etc/mesos
echo "$zk" >/etc/mesos/zk
echo '{"principal": "worker", "secret": "sesame-worker"}' >/etc/site/agent.json
variables="MESOS_IP=$ip
MESOS_HOSTNAME=$ip
MESOS_WORK_DIR=/srv/mesos
MESOS_ATTRIBUTES=rack:$(uname -n)
MESOS_RESOURCES='mem:256;cpus:1'
MESOS_LAUNCHER=posix
MESOS_SYSTEMD_ENABLE_SUPPORT=false
MESOS_CREDENTIAL=/etc/site/agent.json
MESOS_NATIVE_JAVA_LIBRARY=/usr/lib/libmesos.so"
flags="--master=$zk --ip=$ip --work_dir=/srv/mesos --attributes=rack:$(uname -n) '--resources=cpus:1;mem:256' \
  --launcher=posix --no-systemd_enable_support --credential=file:///etc/site/agent.json --gc_delay=3days"
unit() { printf '[Service]\n%%b\n[Install]\nWantedBy=multi-user.target\n' "$2" >"/etc/systemd/system/$1.service"; }
script() { printf '#!/bin/sh\n%%s\n' "$1" >/usr/local/bin/start-agent; chmod +x /usr/local/bin/start-agent; }
run() { systemctl daemon-reload; systemctl enable -q --now "$1"; }
`

// handLayouts are the ways in which other tools start daemons, by host.
var handLayouts = map[string]string{
	// The package's own, with credentials at another path.
	"m1": `DEBIAN_FRONTEND=noninteractive apt-get install -qy zookeeperd >/dev/null
echo "{\"credentials\": [$(cat /etc/site/agent.json)]}" >/etc/site/credentials.json
echo zk://localhost:2181/mesos >/etc/mesos/zk
cd /etc/mesos-master
echo "$ip" >ip; echo file:///etc/site/credentials.json >credentials; echo true >authenticate_agents
run mesos-master`,
	// Chef's cookbook has a start script.
	"script": `script "exec /usr/sbin/mesos-slave $flags"
unit mesos-slave 'ExecStart=/usr/local/bin/start-agent\nKillMode=process'
run mesos-slave`,
	// A unit of another name whose script stays, and whose stop would kill all tasks.
	"child": `script "/usr/sbin/mesos-agent $flags 2>&1 | logger"
unit mesos-worker 'ExecStart=/usr/local/bin/start-agent\nEnvironment=http_proxy=http://proxy.invalid:3128'
run mesos-worker`,
	"envfile": `printf 'MESOS_MASTER=%s\n%s\n' "$zk" "$variables" >/etc/mesos/agent.env
unit mesos-slave 'EnvironmentFile=/etc/mesos/agent.env\nExecStart=/usr/sbin/mesos-slave\nKillMode=process'
run mesos-slave`,
	// Puppet's module puts variables into the package's files.
	"variables": `rm -f /etc/mesos-slave/*
echo "$variables" | sed 's/^/export /' >>/etc/default/mesos-slave
run mesos-slave`,
	// ClusterD's playbook.
	"clusterd": `mkdir -p /etc/mesos-agent
echo file:///etc/mesos/zk >/etc/mesos-agent/master
printf %s "$zk" >/etc/mesos/zk
echo "$variables" >/etc/default/mesos-agent
run mesos-agent`,
}

// Hosts that other tools set up are adopted with the values of their processes. Without the baseline,
// clusterform's own layout takes over, and no agent loses a value, its id or a task.
func TestAcceptanceAdoptLayouts(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	pkg, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	agents := []string{"script", "child", "envfile", "variables", "clusterd"}
	debs := map[string]string{"clusterd": mesostest.ClusterDPackage(t, "0.9.0")}
	if real := os.Getenv("CLUSTERFORM_ACCEPTANCE_MESOS"); real != "" {
		pkg, agents = real, []string{"envfile"}
	}
	s := suite.NewLab(t, "acclayouts", suite.JavaBase, append([]string{"m1"}, agents...)...)
	for _, h := range s.Hosts {
		deb := pkg
		if debs[h.Name] != "" {
			deb = debs[h.Name]
		}
		suite.Send(t, s, h.Name, deb, "/root/mesos.deb")
		suite.On(t, s, h.Name, fmt.Sprintf(handPrelude, suite.Address(t, s, h.Name), suite.Address(t, s, "m1"))+handLayouts[h.Name])
	}
	all := func() bool {
		m, err := mesostest.Metrics(suite.Address(t, s, "m1"))
		return err == nil && int(m["master/slaves_active"]) == len(agents)
	}
	suite.Eventually(t, "all agents to register", all)
	undisturbed := mesostest.KeepRunning(t, s, "m1", len(agents))
	ids, values := mesostest.ActiveAgents(t, s, "m1"), flagsOf(t, s, agents)

	d := suite.Adopt(t, s, "old")
	text := suite.AdoptedHCL(t, d)
	for _, h := range agents {
		suite.Want(t, text, `agents "(`+h+`|default)" \{[^}]*launcher += "posix"\s+attributes += \{ rack = "`+h+`" \}\s+`+
			`resources += \{ cpus = 1, mem = "256MB" \}\s+work_dir += "/srv/mesos"\s+credential += "worker"`)
	}
	suite.Want(t, suite.OneLine(strings.ReplaceAll(text, "\n#", "")),
		"ignores the variable MESOS_NATIVE_JAVA_LIBRARY", "/etc/mesos/agent.env")
	baseline, _ := os.ReadFile(filepath.Join(d.Path, "baseline.json"))
	if strings.Contains(text+string(baseline), "sesame") {
		t.Error("a secret is outside the file of secrets")
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")

	// The baseline covers secrets only as they were found.
	restore := suite.Edit(t, d, "secrets.auto.cfvars.hcl", "sesame-worker", "sesame-new")
	suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode", "-allow=drops").Stdout, "credentials")
	restore()

	suite.Write(t, d, "baseline.json", "{}")
	suite.Edit(t, d, "main.cf.hcl", "  masters {", "  rollout { drain = \"needed\" }\n  masters {")
	for _, drop := range drops(t, d) {
		if drop != "MESOS_NATIVE_JAVA_LIBRARY" {
			t.Errorf("the change of layout drops %s", drop)
		}
	}
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=drops")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Eventually(t, "all agents to be back", all)
	undisturbed("the change of layout")
	for name, a := range mesostest.ActiveAgents(t, s, "m1") {
		if a.ID != ids[name].ID {
			t.Errorf("the agent at %s is a new one", name)
		}
	}
	for h, now := range flagsOf(t, s, agents) {
		for name, was := range values[h] { // clusterform spells some in another way
			if now[name] != was && name != "credential" && name != "resources" && name != "master" {
				t.Errorf("%s of %s was %q, and is %q", name, h, was, now[name])
			}
		}
		if now["credential"] == values[h]["credential"] {
			t.Errorf("%s still starts as the other tool made it", h)
		}
	}
}

// flagsOf asks agents for their flags.
func flagsOf(t *testing.T, s *lab.State, agents []string) map[string]map[string]string {
	t.Helper()
	out := map[string]map[string]string{}
	for _, h := range agents {
		var answer struct{ Flags map[string]string }
		if err := mesostest.GetJSON("http://"+suite.Address(t, s, h)+":5051/flags", &answer); err != nil {
			t.Fatal(err)
		}
		out[h] = answer.Flags
	}
	return out
}
