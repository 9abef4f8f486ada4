package examples_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const smallCluster = `
host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}
zookeeper "main" {
  open = true
  hosts   = host.m
  service = "package"
}
mesos "main" {
  open = true
  version   = "1.11.0"
  zookeeper = zookeeper.main
  masters { hosts = host.m }
}
marathon "main" {
  open = true
  hosts   = host.m["m1"]
  version = "1.10.26"
  mesos   = mesos.main
}
`

const (
	javaEnv = "/etc/zookeeper/conf/java.env"
	zooCfg  = "/etc/zookeeper/conf/zoo.cfg"
)

// tuned are hosts that run smallCluster, as if somebody had set them up by hand.
type tuned struct {
	*testing.T
	dir      string // of the configuration
	declared map[string]*providers.Host
	hosts    conformance.Hosts
}

// newTuned adds lines to files of all hosts, by path.
func newTuned(t *testing.T, lines map[string]string) *tuned {
	c := &tuned{T: t, dir: t.TempDir()}
	c.write("main.cf.hcl", strings.Replace(smallCluster, `"package"`, `"unit"`, 1))
	res, ds := eval.Load(eval.Options{Dir: c.dir, Providers: all.Providers()})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	c.declared = res.Hosts
	c.hosts = applied(t, res)
	c.write("main.cf.hcl", smallCluster)
	for name, h := range c.hosts {
		h.Ledger = nil
		maps.DeleteFunc(h.Files, func(p string, _ conformance.Node) bool {
			return strings.HasPrefix(p, "/var/lib/clusterform")
		})
		for p, file := range h.Files {
			file.Content = strings.Replace(file.Content, "Made by clusterform", "Made by hand", 1)
			h.Files[p] = file
		}
		for p, text := range lines {
			c.add(name, p, text)
		}
	}
	return c
}

func (c *tuned) add(host, path, text string) {
	files := c.hosts[host].Files
	files[path] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root",
		Content: files[path].Content + text + "\n"}
}

func (c *tuned) write(name, text string) {
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
		c.Fatal(err)
	}
}

func (c *tuned) edit(name, pattern, text string) {
	c.Helper()
	was, _ := os.ReadFile(filepath.Join(c.dir, name))
	now := regexp.MustCompile(pattern).ReplaceAllString(string(was), text)
	if now == string(was) {
		c.Fatalf("no %s in\n%s", pattern, was)
	}
	c.write(name, now)
}

func (c *tuned) adopt() { c.dir = takenOver(c.T, c.declared, c.hosts) }

// drops checks what the plan drops on a host, and that it is refused if it drops anything.
func (c *tuned) drops(host string, want ...string) {
	c.Helper()
	p, ds := planOf(c.T, c.dir, c.hosts)
	var got []string
	for _, it := range p.On(host) {
		for _, e := range it.Change.Effects {
			if e.Kind == plan.Drops {
				got = append(got, e.Object)
			}
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) || ds.HasErrors() != (len(want) > 0) || p.Empty() {
		c.Fatalf("the plan drops %q, want %q: %v\n%s", got, want, ds, shown(c.dir))
	}
}

func (c *tuned) apply() {
	c.Helper()
	p, ds := planOf(c.T, c.dir, c.hosts)
	if !ds.HasErrors() {
		_, ds = apply.Walk(c.Context(), p, c.hosts, apply.Options{})
	}
	if ds.HasErrors() {
		c.Fatal(ds)
	}
}

var tuning = map[string]string{
	javaEnv:                      "JVMFLAGS='-Xmx2g -Djute.maxbuffer=8388608 -Dssl.password=sesame'\nTZ=UTC\numask 027",
	zooCfg:                       "site.rack : r1\nsnapCount 5000\nmaxClientCnxns=0",
	"/etc/default/mesos-master":  "export GLOG_v=1",
	"/etc/mesos-master/registry": "replicated_log", // the default
	"/etc/mesos-master/roles":    "web",
	"/etc/default/marathon":      "MARATHON_TASK_LAUNCH_TIMEOUT=9000\nJAVA_OPTS=\"-Xmx1g -Xss2m\"",
}

func TestHandWrittenConfigurationNamesWhatItDrops(t *testing.T) {
	c := newTuned(t, tuning)
	c.drops("m1", "--roles=web", "-Djute.maxbuffer=8388608", "-Dssl.password", "-Xmx1g", "-Xmx2g", "-Xss2m", "GLOG_v",
		"MARATHON_TASK_LAUNCH_TIMEOUT", "TZ", "maxClientCnxns=0", "site.rack=r1", "snapCount=5000", "umask 027")

	c = newTuned(t, map[string]string{javaEnv: "JVMFLAGS=-Xmx2g"})
	c.edit("main.cf.hcl", `zookeeper "main" \{`, "$0\nheap = \"3GB\"")
	c.drops("m1")
}

// The file is shared by the master and the agent of a host.
func TestVariablesThatNoDaemonReadsAreNoLoss(t *testing.T) {
	const shared = "/etc/default/mesos"
	c := newTuned(t, map[string]string{shared: "export MESOS_OPTION_PREFIX=MESOS_\nISOLATION=posix/cpu"})
	c.drops("m1")

	c = newTuned(t, map[string]string{shared: "export MESOS_OPTION_PREFIX=MESOS_\nCLUSTER=legacy"})
	c.drops("m2", "CLUSTER")
	c.edit("main.cf.hcl", `masters \{.*`, "$0\nallow_colocated = true\nagents \"default\" { hosts = host.m }")
	c.drops("m2", "CLUSTER")
}

func TestAdoptCarriesSettingsAlong(t *testing.T) {
	c := newTuned(t, tuning)
	c.adopt()
	if main, _ := os.ReadFile(filepath.Join(c.dir, "main.cf.hcl")); strings.Contains(string(main), "sesame") {
		t.Errorf("a secret is in\n%s", main)
	}
	c.edit("main.cf.hcl", `(?m)^ *shell_lines.*$|"-Xss2m"`, "") // the user may remove what was declared
	c.write("baseline.json", "{}")
	c.drops("m1")
	c.apply()
	files := c.hosts["m2"].Files
	for _, want := range []string{"-Xmx2048m", "-Djute.maxbuffer=8388608", "sesame", "TZ='UTC'", "site.rack=r1"} {
		if text := files[javaEnv].Content + files[zooCfg].Content; !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
}

func TestBaselineHidesNoSetting(t *testing.T) {
	for _, recorded := range []bool{true, false} {
		c := newTuned(t, map[string]string{javaEnv: "JVMFLAGS=-Xmx1g"})
		c.add("m2", javaEnv, "JVMFLAGS=-Xmx4g\n. /etc/site/java")
		c.adopt()
		for _, h := range c.hosts {
			if !recorded { // as in the ledgers of earlier releases
				h.Ledger = regexp.MustCompile(`"covered": \{[^}]*\},`).ReplaceAll(h.Ledger, nil)
			}
		}
		p, _ := planOf(t, c.dir, c.hosts)
		text := fmt.Sprint(p.Outline().Items)
		if !strings.Contains(text, "undeclared settings: -Xmx4g, . /etc/site/java") {
			t.Errorf("the plan says %s", text)
		}
		c.edit("main.cf.hcl", `zookeeper "main" \{`, "$0\ninit_limit = 20")
		c.drops("m2", "-Xmx4g", ". /etc/site/java")
	}
}

// A later release adds a file that needs no restart.
func TestQuietAdditionKeepsTheBaseline(t *testing.T) {
	c := newTuned(t, nil)
	h := c.hosts["m1"]
	const added = "/etc/systemd/system/marathon.service.d/clusterform-restart.conf"
	delete(h.Files, added)
	c.adopt()
	c.edit("baseline.json", `.*restart_delay.*\n`, "")
	file, service := h.Files["/etc/default/marathon"], h.Services["marathon"]
	c.apply()
	if h.Files[added].Content == "" || h.Files["/etc/default/marathon"].Content != file.Content ||
		!h.Services["marathon"].Started.Equal(service.Started) {
		t.Errorf("Marathon was disturbed, or lacks the file:\n%s", h.State())
	}
}

func TestAdoptNamesAnIncompleteEnsemble(t *testing.T) {
	c := newTuned(t, nil)
	c.add("m3", zooCfg, "dynamicConfigFile=/etc/zookeeper/conf/servers")
	_, left := found(t, c.declared, c.hosts)
	for _, want := range []string{"ZooKeeper on m3: its servers are in", "ZooKeeper on m1, m2: its zoo.cfg lists 3"} {
		if !strings.Contains(strings.Join(left, "\n"), want) {
			t.Errorf("no %q in %q", want, left)
		}
	}
}
