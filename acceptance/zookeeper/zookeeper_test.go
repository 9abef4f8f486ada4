//go:build acceptance

package zookeeper

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// zkCase is an ensemble that changes, with a cluster that reads its addresses.
type zkCase struct {
	t       *testing.T
	lab     *lab.State
	dir     harness.Dir
	servers []string          // hosts of the ensemble
	ids     map[string]int    // numbers of the servers
	moved   map[string]string // addresses that are not the host's own
	heap    string
	start   string // start_timeout
	config  string // further arguments of the block
	beside  string // further blocks
	mesos   bool   // a master on z1 and an agent on z2
	agent   string // its id
}

func (c *zkCase) address(host string) string {
	if a, ok := c.moved[host]; ok {
		return a
	}
	return suite.Address(c.t, c.lab, host)
}

// write writes the configuration with the current settings.
func (c *zkCase) write() {
	c.t.Helper()
	var hosts, ids, moved []string
	only := &lab.State{IdentityFile: c.lab.IdentityFile, KnownHosts: c.lab.KnownHosts}
	for _, h := range c.servers {
		only.Hosts = append(only.Hosts, suite.Host(c.t, c.lab, h))
		hosts = append(hosts, "host."+h)
		ids = append(ids, fmt.Sprintf("%s = %d", h, c.ids[h]))
		if a, ok := c.moved[h]; ok {
			moved = append(moved, fmt.Sprintf("%s = %q", h, a))
		}
	}
	text := fmt.Sprintf("zookeeper \"main\" {\n  open = true\n  hosts     = [%s]\n  ids       = { %s }\n  addresses = { %s }\n  heap      = %q\n\n  start_timeout = %q\n%s}\n%s",
		strings.Join(hosts, ", "), strings.Join(ids, ", "), strings.Join(moved, ", "), c.heap, c.start, c.config, c.beside)
	if c.mesos {
		pkg, err := mesostest.CorePackage()
		if err != nil {
			c.t.Fatal(err)
		}
		text += fmt.Sprintf(`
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
    hosts = host.z1
  }

  agents "default" {
    hosts          = host.z2
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }
  }
}
`, pkg)
	}
	suite.Write(c.t, c.dir, "main.cf.hcl", "clusterform {\n  name = \"zk\"\n}\n\n"+text)
	reach := strings.Replace(harness.HostsHCL(only, lab.UserOps, true), "  sudo ", "  connect_timeout = \"1s\"\n  sudo ", 1)
	suite.Write(c.t, c.dir, "hosts.cf.hcl", reach)
}

// clients lists the addresses that all readers must have, in the order of the servers' numbers.
func (c *zkCase) clients() []string {
	hosts := slices.Clone(c.servers)
	slices.SortFunc(hosts, func(a, b string) int { return c.ids[a] - c.ids[b] })
	for i, h := range hosts {
		hosts[i] = c.address(h) + ":2181"
	}
	return hosts
}

// check fails unless every server serves the data with the same list of servers, exactly one
// leads, no changes are left, and readers know exactly these servers.
func (c *zkCase) check(data string) {
	c.t.Helper()
	leaders := 0
	for _, h := range c.servers {
		// Followers of a leader that was restarted may need a moment to find the next.
		_, mode := mesostest.ZooKeeperMode(c.address(h))
		for limit := time.Now().Add(30 * time.Second); mode == "" && time.Now().Before(limit); time.Sleep(200 * time.Millisecond) {
			_, mode = mesostest.ZooKeeperMode(c.address(h))
		}
		if mode == "" {
			c.t.Errorf("%s does not serve", h)
		}
		if mode == "leader" || mode == "standalone" {
			leaders++
		}
		if got := onServer(c.t, c.address(h)); got != data {
			c.t.Errorf("%s has %q, want %q", h, got, data)
		}
	}
	if leaders != 1 {
		c.t.Errorf("%d servers lead", leaders)
	}
	if !c.mesos {
		return
	}
	url := "zk://" + strings.Join(c.clients(), ",") + "/mesos"
	for _, h := range []string{"z1", "z2"} {
		// A master that lost its session ends, and its service starts it again.
		suite.Want(c.t, suite.Until(c.t, c.lab, h, "cat /etc/mesos/zk && p=$(pidof mesos-master mesos-slave) && tr '\\0' ' ' </proc/${p%% *}/cmdline"), url+`\s.*=`+url+` `)
	}
	for limit := time.Now().Add(30 * time.Second); ; time.Sleep(300 * time.Millisecond) {
		m, err := mesostest.Metrics(suite.Address(c.t, c.lab, "z1"))
		if err == nil && m["master/elected"] == 1 {
			break
		}
		if time.Now().After(limit) {
			c.t.Fatalf("the master does not lead: %v %v", m["master/elected"], err)
		}
	}
	id := mesostest.WantAgents(c.t, c.lab, "z1", "z2")[suite.Address(c.t, c.lab, "z2")].ID
	if c.agent != "" && c.agent != id {
		c.t.Errorf("the agent came back as another one: %s became %s", c.agent, id)
	}
	c.agent = id
}

// onServer reads the data from one server.
func onServer(t *testing.T, address string) string {
	t.Helper()
	conn, _, err := zk.Connect([]string{address + ":2181"}, 10*time.Second, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Sync("/kept") // a follower may lag behind what was acknowledged
	b, _, err := conn.Get("/kept")
	if err != nil {
		t.Errorf("reading from %s: %v", address, err)
	}
	return string(b)
}

// apply changes the ensemble under a watch, and returns the hosts in the order in
// which their servers were restarted.
func (c *zkCase) apply(what string, leaving []string, args ...string) []string {
	c.t.Helper()
	c.write()
	w := c.watch(leaving...)
	r := suite.Must(c.t, c.dir, 0, append([]string{"apply", "-auto-approve", "-json"}, args...)...)
	w.check(what)
	return restarts(suite.Events(c.t, r.Stdout))
}

func restarts(ls []suite.Event) []string {
	var order []string
	for _, l := range ls {
		if a := l.Hook.Resource.Addr; l.Type == "apply_start" && strings.HasPrefix(a, "zookeeper.") && strings.HasSuffix(a, ".service") {
			order = append(order, l.Hook.Resource.Host)
		}
	}
	return order
}

// answers waits until something listens at an address again.
func answers(t *testing.T, address string) {
	t.Helper()
	for limit := time.Now().Add(20 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			conn.Close()
			return
		}
		if time.Now().After(limit) {
			t.Fatal(err)
		}
	}
}

// readersUntouched fails if masters or agents are changed: they learned the shorter list before
// the first server left. A master ends when the ensemble is down for longer than the master's
// session, and may be started again.
func readersUntouched(t *testing.T, ls []suite.Event, without time.Duration) {
	t.Helper()
	for _, l := range ls {
		a := l.Hook.Resource.Addr
		started := without >= session && (strings.HasSuffix(a, ".service") || strings.HasSuffix(a, ".gate"))
		if l.Type == "apply_start" && strings.HasPrefix(a, "mesos.") && !started {
			t.Errorf("%s on %s is changed when servers have left already", l.Hook.Resource.Addr, l.Hook.Resource.Host)
		}
	}
}

// killedWhen runs apply and kills it -9 some time after the first event that is
// waited for.
func killedWhen(t *testing.T, d harness.Dir, is func(suite.Event) bool, after time.Duration) {
	t.Helper()
	var once sync.Once
	text, code := suite.FollowApply(t, d, func(l suite.Event, p *os.Process) {
		if is(l) {
			once.Do(func() { time.AfterFunc(after, func() { p.Kill() }) })
		}
	})
	if code >= 0 {
		t.Fatalf("the run was not killed, it ended with %d:\n%s", code, text)
	}
}

// TestAcceptanceZooKeeper grows an ensemble from one server to five and shrinks it to three,
// with a cluster that reads its addresses. On the way, one server is lost and replaced, and one
// gets another address. The data and a client's session must survive.
func TestAcceptanceZooKeeper(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "acczk", suite.JavaBase, "z1", "z2", "z3", "z4", "z5", "z6")
	c := &zkCase{t: t, lab: s, dir: suite.NewDir(t, nil), servers: []string{"z1"}, heap: "64MB", start: "90s", moved: map[string]string{},
		// Of servers with the same data, the highest number becomes leader. The server that
		// gets lost must not lead, since the others would wait for it for the time of
		// syncLimit.
		ids: map[string]int{"z1": 3, "z2": 2, "z3": 1, "z4": 4, "z5": 5, "z6": 1}}
	c.write()
	suite.Must(t, c.dir, 0, "apply", "-auto-approve")
	conn, _, err := zk.Connect(c.clients(), session, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	suite.Want(t, suite.On(t, s, "z1", "journalctl -u zookeeper --no-pager"), "INFO .*QuorumPeerMain")
	const data = "written to the first server"
	_, err = conn.Create("/kept", []byte(data), 0, zk.WorldACL(zk.PermAll))
	conn.Close()
	if err != nil {
		t.Fatal(err)
	}
	step := func(name string, run func(*zkCase)) {
		if !t.Failed() {
			t.Run(name, func(t *testing.T) {
				c.t = t
				run(c)
				c.check(data)
				suite.Must(t, c.dir, 0, "plan", "-detailed-exitcode")
			})
		}
	}

	step("1 to 3", func(c *zkCase) {
		c.servers = []string{"z1", "z2", "z3"}
		c.write()
		w := c.watch()
		suite.Must(c.t, c.dir, 0, "apply", "-auto-approve", "-json")
		// The only server restarts, and then needs a second one that is just starting.
		w.checkTogether("1 to 3")
	})

	step("a larger heap, leader last", func(c *zkCase) {
		leads := c.leader()
		c.heap = "80MB"
		if order := c.apply("a larger heap", nil); len(order) != 3 || order[2] != leads {
			c.t.Errorf("restarted in the order %v, and %s led", order, leads)
		}
	})

	step("a second configuration", secondConfiguration)

	step("one is lost while another is changed", func(c *zkCase) {
		leads, next := c.leader(), "z3"
		for _, h := range c.servers {
			if h != leads && c.ids[h] > c.ids[next] {
				next = h // followers restart by number, the highest first
			}
		}
		c.heap, c.start = "96MB", "8s"
		c.write()
		process := "systemctl show -p MainPID --value zookeeper"
		before, stop := suite.On(c.t, s, next, process), sync.OnceFunc(func() { suite.On(c.t, s, leads, "systemctl stop zookeeper") })
		text, code := suite.FollowApply(c.t, c.dir, func(l suite.Event, _ *os.Process) {
			if l.Type == "apply_start" && strings.HasSuffix(l.Hook.Resource.Addr, ".service") {
				stop()
			}
		})
		if now := suite.On(c.t, s, next, process); code != 1 && code != 7 || now != before {
			c.t.Errorf("%s was restarted (process %s became %s), exit %d:\n%s", next, before, now, code, text)
		}
		// Either the host notices right before the restart, or clusterform notices when it
		// checks all servers before it begins with the next one.
		if code == 1 {
			suite.Want(c.t, text, "the other ZooKeeper servers to keep a quorum without "+next,
				"1 of the 2 others (serve|run), but the quorum is 2", "wasn't restarted and still serves")
		} else {
			suite.Want(c.t, text, "Rollout stopped", leads+" no longer serves")
		}
		suite.On(c.t, s, leads, "systemctl start zookeeper")
		c.leader()
		c.start = "90s"
		c.apply("a server lost on the way", nil)
	})

	step("a lost server replaced", func(c *zkCase) {
		plug := func(in bool) {
			if err := lab.Plug(c.t.Context(), s, "z3", in); err != nil {
				c.t.Fatal(err)
			}
		}
		// The lost server must not run when its host is reachable again: two servers would have
		// the same number.
		suite.On(c.t, s, "z3", "systemctl disable --quiet zookeeper; systemctl kill -s KILL zookeeper; systemctl stop zookeeper")
		plug(false)
		// The new server has the number of the lost one, and also takes its place in the server
		// lists of the others.
		c.servers = []string{"z1", "z2", "z6"}
		c.write()
		r := suite.Must(c.t, c.dir, 5, "plan")
		suite.Want(c.t, r.Stderr, "Host could not be read", "z3")
		c.apply("a lost server replaced", nil, "-allow-unreachable")
		// The ledgers of the other hosts remember the lost one, so clusterform cleans it up
		// when it is back.
		plug(true)
		answers(c.t, c.address("z3")+":22")
		r = suite.Must(c.t, c.dir, 0, "apply", "-auto-approve", "-json")
		if order := restarts(suite.Events(c.t, r.Stdout)); !slices.Equal(order, []string{"z3"}) {
			c.t.Errorf("cleaning z3 touched the servers of %v", order)
		}
		suite.Want(c.t, suite.On(c.t, s, "z3", "ls -d /var/lib/zookeeper /etc/zookeeper /var/lib/clusterform/zk 2>&1 || :"), "(?m)^(ls: .*No such file.*\n){3}$")
	})

	step("an address moved, and a cluster that reads it", func(c *zkCase) {
		b := suite.Host(c.t, s, "z2").Address.As4()
		b[2] = 200
		c.moved["z2"] = netip.AddrFrom4(b).String()
		suite.On(c.t, s, "z2", fmt.Sprintf("ip addr add %s/%d dev eth0", c.moved["z2"], s.Network.Bits()))
		c.mesos = true
		c.apply("an address moved", nil)
	})

	step("3 to 5, killed in the middle", func(c *zkCase) {
		c.servers = append(c.servers, "z4", "z5")
		c.write()
		w := c.watch()
		killedWhen(c.t, c.dir, func(l suite.Event) bool {
			h := l.Hook.Resource
			return l.Type == "apply_start" && strings.HasSuffix(h.Addr, ".service") && slices.Contains([]string{"z1", "z2", "z6"}, h.Host)
		}, 1500*time.Millisecond)
		r := suite.Must(c.t, c.dir, 0, "apply", "-auto-approve", "-json", "-lock-timeout=60s")
		w.check("3 to 5")
		mesostest.WantReadersLast(c.t, suite.Events(c.t, r.Stdout))
	})

	step("5 to 3", func(c *zkCase) {
		c.servers = []string{"z1", "z2", "z6"}
		c.write()
		suite.Want(c.t, suite.Must(c.t, c.dir, 2, "plan", "-detailed-exitcode").Stdout, "takes 2 passes", "clients learn the remaining servers")
		w := c.watch("z4", "z5")
		// Kill the run when the second server leaves or restarts.
		n := 0
		killedWhen(c.t, c.dir, func(l suite.Event) bool {
			if a := l.Hook.Resource.Addr; l.Type == "apply_start" && strings.HasPrefix(a, "zookeeper.") && strings.HasSuffix(a, ".service") {
				n++
			}
			return n == 2
		}, 700*time.Millisecond)
		r := suite.Must(c.t, c.dir, 0, "apply", "-auto-approve", "-json", "-lock-timeout=60s")
		// The leader leaves, and the three remaining servers are just enough for the old
		// quorum.
		w.checkTogether("5 to 3")
		readersUntouched(c.t, suite.Events(c.t, r.Stdout), w.noLeader)
		for _, h := range []string{"z4", "z5"} {
			if left := suite.On(c.t, s, h, "pgrep -a java || :"); left != "" {
				c.t.Errorf("a server is left on %s: %s", h, left)
			}
		}
	})
}

// leader is the host whose server leads, once one does.
func (c *zkCase) leader() string {
	c.t.Helper()
	for limit := time.Now().Add(30 * time.Second); time.Now().Before(limit); time.Sleep(200 * time.Millisecond) {
		for _, h := range c.servers {
			if _, mode := mesostest.ZooKeeperMode(c.address(h)); mode == "leader" {
				return h
			}
		}
	}
	c.t.Fatal("no server leads")
	return ""
}

// secondConfiguration raises a limit of the servers' unit, under each of its names.
func secondConfiguration(c *zkCase) {
	const limits = `service "limits" {
  on   = [host.z1, host.z2, host.z3]
  name = %q

  drop_in "limits" { content = "[Service]\nLimitNOFILE=65536\n" }
}
`
	const alias = "/etc/systemd/system/zk.service"
	for _, h := range c.servers {
		suite.On(c.t, c.lab, h, "ln -s zookeeper.service "+alias+" && systemctl daemon-reload")
		defer suite.On(c.t, c.lab, h, "rm "+alias+" && systemctl daemon-reload")
	}
	for _, name := range []string{"zookeeper", "zookeeper.service", "zk"} {
		d := suite.NewConfiguration(c.t, c.lab, "hardening", fmt.Sprintf(limits, name))
		r := suite.Must(c.t, d, 7, "apply", "-auto-approve", "-allow=takeover")
		suite.Want(c.t, suite.OneLine(r.Stderr), `zookeeper.main of the configuration "zk", whose members on z1, z2, z3`)
		suite.Must(c.t, d, 7, "plan", "-limit=z1")
		suite.Must(c.t, d, 0, "plan", "-limit=z1", "-allow=takeover")
	}

	// The first configuration rolls a drop-in that the second one only writes.
	d := suite.NewConfiguration(c.t, c.lab, "hardening", `file "limits" {
  on      = [host.z1, host.z2, host.z3]
  path    = "/etc/systemd/system/zookeeper.service.d/limits.conf"
  content = "[Service]\nLimitNOFILE=8192\n"
  parents = true
}
command "reread" {
  on      = [host.z1, host.z2, host.z3]
  command = "systemctl daemon-reload"
  run_on  = [file.limits]
}
`)
	suite.Must(c.t, d, 0, "apply", "-auto-approve")
	if order := c.apply("a drop-in", nil); len(order) != 3 {
		c.t.Errorf("restarted %v", order)
	}
	suite.Want(c.t, suite.On(c.t, c.lab, "z1", "cat /proc/$(systemctl show -P MainPID zookeeper)/limits"), "files +8192")
}
