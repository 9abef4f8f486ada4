package histories

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/clusterform/clusterform/acceptance/world"
)

// adoption is the first step of a history whose cluster was made by hand.
var adoption = step{action: "adopt"}

// handMade is how somebody set up a host before clusterform. In the files, SELF is the host's address
// and ZK_URL that of ZooKeeper. They agree with firstConfig, and also have the oddSettings.
type handMade struct {
	packages, services []string
	unwanted           string // a service that a package enables
	files              map[string]string
}

var handMadeMaster = handMade{
	packages: []string{"zookeeperd", "mesos", "marathon"},
	services: []string{"zookeeper", "mesos-master", "marathon"},
	unwanted: "mesos-slave",
	files: map[string]string{
		world.ZooCfg: "# tuned in 2017\ntickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=/var/lib/zookeeper\n" +
			"clientPort=2181\nmaxClientCnxns=60\npreAllocSize=1024\nadmin.enableServer=false\nbackupOwner=storage",
		"/etc/zookeeper/conf/myid": "1",
		"/etc/default/zookeeper":   `JAVA_OPTS="-Xmx128m -Djute.maxbuffer=4194304 -XX:+UseSerialGC"`,
		"/etc/default/marathon": "MARATHON_MASTER=ZK_URL/mesos\nMARATHON_ZK=ZK_URL/marathon\nMARATHON_HOSTNAME=SELF\n" +
			"MARATHON_MESOS_USER=root\nMARATHON_MAX_INSTANCES_PER_OFFER=1\nLIBPROCESS_IP=SELF\n" +
			`JAVA_OPTS="-Xmx512m -Dsite.room=cellar"`,

		"/etc/mesos/zk":             "ZK_URL/mesos",
		"/etc/default/mesos":        "LOGS=/var/log/mesos",
		"/etc/default/mesos-master": "PORT=5050\nZK=`cat /etc/mesos/zk`",

		"/etc/mesos-master/cluster":                  "prod",
		"/etc/mesos-master/hostname":                 "SELF",
		"/etc/mesos-master/ip":                       "SELF",
		"/etc/mesos-master/max_completed_frameworks": "50",
		"/etc/mesos-master/offer_timeout":            "7mins",
		"/etc/mesos-master/quorum":                   "1",
		"/etc/mesos-master/work_dir":                 "/var/lib/mesos",
	},
}

var handMadeAgent = handMade{
	packages: []string{"mesos"},
	services: []string{"mesos-slave"},
	unwanted: "mesos-master",
	files: map[string]string{
		"/etc/mesos/zk":            "ZK_URL/mesos",
		"/etc/default/mesos":       "LOGS=/var/log/mesos",
		"/etc/default/mesos-slave": "MASTER=`cat /etc/mesos/zk`\nexport SITE_ROOM=cellar",

		"/etc/mesos-slave/attributes/rack":               "r0",
		"/etc/mesos-slave/containerizers":                "mesos",
		"/etc/mesos-slave/executor_registration_timeout": "5mins",
		"/etc/mesos-slave/gc_delay":                      "3days",
		"/etc/mesos-slave/hostname":                      "SELF",
		"/etc/mesos-slave/ip":                            "SELF",
		"/etc/mesos-slave/isolation":                     "posix/cpu,posix/mem",
		"/etc/mesos-slave/launcher":                      "posix",
		"/etc/mesos-slave/resources":                     "cpus:4;mem:2048;disk:1024;ports:[10000-32000]",
		"/etc/mesos-slave/systemd_enable_support":        "false",
		"/etc/mesos-slave/work_dir":                      "/var/lib/mesos",
	},
}

func (m handMade) setUp(w world.World, host string) {
	at := w.Site().Addresses
	fill := strings.NewReplacer("SELF", at[host], "ZK_URL", "zk://"+at["m1"]+":2181")
	files := map[string]string{}
	for path, text := range m.files {
		files[path] = fill.Replace(text)
	}
	w.Install(host, m.packages)
	w.Write(host, files)
	w.Systemctl(host, "disable", m.unwanted)
	for _, service := range m.services {
		w.Systemctl(host, "restart", service)
	}
}

// adopt makes a cluster by hand, and lets clusterform write its configuration and take ownership.
// Neither may change anything.
func (t *trial) adopt() {
	handMadeMaster.setUp(t.w, "m1")
	for _, h := range t.declared.agents {
		handMadeAgent.setUp(t.w, h)
	}
	t.onlyMain = true
	t.look()
	// The block of an app with an open route has further labels, so the app gets a baseline.
	t.putApp("wiki", servicePort+2, map[string]string{"HAPROXY_GROUP": "external",
		"HAPROXY_0_VHOST": "wiki.example.com"})
	t.putForeignApps()
	t.demandOddSettings()

	s := t.w.Site()
	limit := "-limit=m1," + strings.Join(t.declared.agents, ",")
	for _, args := range [][]string{{"adopt", "-from=" + s.Inventory, limit}, {"apply", "-auto-approve"}} {
		o := t.run(world.Command{Name: "test", Args: append(args, "-json")}, cut{})
		o.exits = []int{0}
		t.judge(o)
	}
	t.onlyMain = false

	text, err := os.ReadFile(filepath.Join(s.Configurations, "test", "main.cf.hcl"))
	if err == nil {
		err = os.Remove(filepath.Join(s.Configurations, "test", "hosts.cf.hcl")) // steps declare the hosts
	}
	if err != nil {
		panic(violation{"adopt writes a configuration", err.Error()})
	}
	t.declared.adopted = string(text)
	if *verbose {
		t.log("%s", text)
	}
}

func parseHCL(text string) *hclwrite.File {
	f, ds := hclwrite.ParseConfig([]byte(text), "main.cf.hcl", hcl.InitialPos)
	if ds.HasErrors() {
		panic(ds)
	}
	return f
}

// edited returns the file that adopt wrote, with the blocks and arguments of another text added.
func edited(adopted, edits string) string {
	f := parseHCL(adopted)
	overlay(f.Body(), parseHCL(edits).Body())
	return string(f.Bytes())
}

// overlay merges blocks of the same name, and maps. Other arguments of edits replace those of body.
func overlay(body, edits *hclwrite.Body) {
	for _, name := range slices.Sorted(maps.Keys(edits.Attributes())) {
		value := edits.GetAttribute(name).Expr().BuildTokens(nil)
		if old := body.GetAttribute(name); old != nil && string(value[0].Bytes) == "{" {
			value = hclwrite.TokensForFunctionCall("merge", old.Expr().BuildTokens(nil), value)
		}
		body.SetAttributeRaw(name, value)
	}
	for _, b := range edits.Blocks() {
		if old := body.FirstMatchingBlock(b.Type(), b.Labels()); old != nil {
			overlay(old.Body(), b.Body())
		} else {
			body.AppendBlock(b)
		}
	}
}

// changeAdoptedApp gives the app admin another version or platform, or removes its block. The app must
// stay, with its labels and its service port.
func (t *trial) changeAdoptedApp(n int) {
	f := parseHCL(t.declared.adopted)
	block := f.Body().FirstMatchingBlock("app", []string{"admin"})
	if block == nil {
		return
	}
	t.settle()
	platform := "main"
	if t.seen[key{appOf, "main/admin", "version"}] == "" {
		platform = "spare"
	}
	id := platform + "/admin"
	want, apply := snapshot{}, []string{"apply"}
	switch n % 3 {
	case 0:
		version := t.fresh()
		overlay(block.Body(), parseHCL(fmt.Sprintf("env = { VERSION = %q }\n", version)).Body())
		want = snapshot{{appOf, id, "version"}: version, {appOf, id, "owner"}: "test"}
	case 1:
		to := otherMarathon[platform]
		overlay(block.Body(), parseHCL("platform = marathon."+to+"\n").Body())
		for _, field := range []string{"version", "instances", "owner"} {
			want[key{appOf, id, field}] = ""
			want[key{appOf, to + "/admin", field}] = t.seen[key{appOf, id, field}]
		}
		want[key{appOf, to + "/admin", "owner"}] = "test"
		if t.declared.proxy { // the service port that a Marathon has chosen closes
			apply = append(apply, "-allow=access")
		}
	default:
		if t.seen[key{appOf, id, "owner"}] != "" { // clusterform may have made this one
			return
		}
		f.Body().RemoveBlock(block)
	}
	t.declared.adopted = string(f.Bytes())
	o := t.run(t.command(apply...), cut{})
	o.must(want)
	t.finishes(o, cut{})
	t.closeRollout()
}

// leave removes an agent that was there from the start, and reboots its host. The agent must stay down.
func (t *trial) leave(n int) {
	t.repair()
	if len(t.declared.agents) < len(agents) {
		t.change(changeNamed("host"), 0, cut{})
	}
	n %= len(firstConfig().agents)
	t.change(changeNamed("host"), n, cut{})
	t.w.Reboot(agents[n])
	t.rebooted()
}
