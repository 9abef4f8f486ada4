//go:build acceptance

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// With this snapCount, the servers write snapshots and begin new logs while they are copied.
const backupHCL = `
clusterform {
  name = "backup"
}
` + mesostest.PackagesHCL + `
zookeeper "main" {
  open = true
  hosts        = local.masters
  heap         = "128MB"
  data_log_dir = "/srv/zookeeper-log"
  config       = { snapCount = "200", preAllocSize = "1024" }
}

mesos "prod" {
  open = true
  version   = %q
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = local.masters
  }

  agents "default" {
    hosts          = [host.a1, host.a2]
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }
  }
}

marathon "main" {
  open = true
  hosts   = slice(local.masters, 0, 2)
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  flags   = { reconciliation_interval = 10000 }
}

app "web" {
  platform  = marathon.main
  command   = "sleep 1000"
  instances = 3
  cpus      = 0.4
  memory    = "32MiB"
}
`

// backupLab is a cluster whose masters can be replaced.
type backupLab struct {
	t       *testing.T
	s       *lab.State
	d       harness.Dir
	masters []string
}

// declare makes these hosts the masters, and declares no other hosts besides the agents.
func (l *backupLab) declare(masters ...string) {
	l.masters = masters
	some := *l.s
	some.Hosts = slices.DeleteFunc(slices.Clone(some.Hosts), func(h lab.Host) bool {
		return !slices.Contains(masters, h.Name) && h.Name[0] != 'a'
	})
	suite.Write(l.t, l.d, "hosts.cf.hcl", harness.HostsHCL(&some, lab.UserOps, true)+
		"locals {\n  masters = [host."+strings.Join(masters, ", host.")+"]\n}\n")
}

func (l *backupLab) connect() *zk.Conn {
	var servers []string
	for _, h := range l.masters {
		servers = append(servers, suite.Address(l.t, l.s, h))
	}
	conn, _, err := zk.Connect(servers, 10*time.Second, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(conn.Close)
	l.await("a session of ZooKeeper", func() bool { return conn.State() == zk.StateHasSession })
	return conn
}

func (l *backupLab) await(what string, ok func() bool) {
	l.t.Helper()
	for limit := time.Now().Add(3 * time.Minute); !ok(); time.Sleep(time.Second) {
		if time.Now().After(limit) {
			l.t.Fatalf("waited in vain for %s", what)
		}
	}
}

// processes lists the processes of all tasks.
func (l *backupLab) processes() string {
	const list = "pgrep -af '^sleep [12]000' || :"
	return suite.On(l.t, l.s, "a1", list) + suite.On(l.t, l.s, "a2", list)
}

// tasks returns the running tasks of the app web, as Marathon knows them.
func (l *backupLab) tasks() (ids []string) {
	var answer struct{ Tasks []struct{ ID, State string } }
	_ = mesostest.GetJSON("http://"+suite.Address(l.t, l.s, l.masters[0])+":8080/v2/apps/web/tasks", &answer) // none without a leader
	for _, task := range answer.Tasks {
		if task.State == "TASK_RUNNING" {
			ids = append(ids, task.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// backUp makes a backup while a client creates numbered nodes. It returns how many of them
// ZooKeeper had confirmed before the backup began.
func (l *backupLab) backUp(args ...string) int {
	conn := l.connect()
	var confirmed atomic.Int64
	var stop atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		_, err := conn.Create("/counted", nil, 0, zk.WorldACL(zk.PermAll))
		for ; err == nil && !stop.Load(); time.Sleep(5 * time.Millisecond) {
			_, err = conn.Create("/counted/", []byte("open-sesame-znode"), zk.FlagSequence, zk.WorldACL(zk.PermAll))
			confirmed.Add(1)
		}
		if err != nil {
			l.t.Errorf("a write failed during the backup: %v", err)
		}
	})
	defer writer.Wait()
	defer stop.Store(true)
	l.await("700 writes", func() bool { return confirmed.Load() >= 700 })
	before := int(confirmed.Load())
	suite.Want(l.t, suite.Must(l.t, l.d, 0, args...).Stdout, `zookeeper\.main +from m\d`,
		`mesos\.prod\.masters +from m\d`, "ledgers: 5")
	return before
}

// TestAcceptanceBackup loses all three masters with their disks and restores onto new hosts. Then it
// restores over the running cluster.
func TestAcceptanceBackup(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	s := suite.NewLab(t, "accbackup", suite.JavaBase, "m1", "m2", "m3", "n1", "n2", "n3", "a1", "a2")
	//lint:ignore SA1019 Most users have this kind of key.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	d := suite.NewDir(t, map[string]string{"key": key.String(),
		"main.cf.hcl": fmt.Sprintf(backupHCL, mesos.File, marathon, mesos.Version)})
	l := &backupLab{t: t, s: s, d: d}
	l.declare("m1", "m2", "m3")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	mesostest.CallOperatorAPI(t, s, "PUT", "/weights", `[{"role":"db","weight":2.5}]`)
	agents := mesostest.WantAgents(t, s, mesostest.Leader(t, s, l.masters...), "a1", "a2")
	processes, daemons := l.processes(), mesostest.PIDs(t, s, l.masters...)
	tasks := l.tasks()
	if len(tasks) != 3 || strings.Count(processes, "\n") != 3 {
		t.Fatalf("three tasks must run: %v\n%s", tasks, processes)
	}

	// A backup stops nothing, and leaves nothing on the hosts. Login shells may print something.
	for _, h := range l.masters {
		suite.On(t, s, h, "sed -i '1i printf welcome' ~"+lab.UserOps+"/.bashrc && "+
			"touch /var/lib/clusterform/backup/copy-zookeeper.tar.gz") // of a killed run
	}
	written := l.backUp("backup", "-recipient="+key.Recipient().String(), "-out=first.backup")
	if now := mesostest.PIDs(t, s, l.masters...); now != daemons {
		t.Errorf("daemons restarted during the backup:\n%s\n%s", daemons, now)
	}
	for _, h := range l.masters {
		if left := suite.On(t, s, h, "ls /var/lib/clusterform/backup"); strings.Contains(left, "copy-") {
			t.Errorf("the backup left files on %s:\n%s", h, left)
		}
	}
	suite.Want(t, suite.Must(t, d, 0, "backup", "verify", "-identity=key", "-json", "first.backup").Stdout, `"ledgers":5`)
	restore := []string{"restore", "-identity=key", "-auto-approve", "first.backup"}
	restored := func() {
		t.Helper()
		leads := mesostest.Leader(t, s, l.masters...)
		l.await("the tasks of the backup in Marathon and Mesos", func() bool {
			m, _ := mesostest.Metrics(suite.Address(t, s, leads))
			return slices.Equal(l.tasks(), tasks) && m["master/tasks_running"] == 3
		})
		for h, a := range mesostest.WantAgents(t, s, leads, "a1", "a2") {
			if a.ID != agents[h].ID {
				t.Errorf("the agent %s was %s and is %s", h, agents[h].ID, a.ID)
			}
		}
		_, weights, _ := mesostest.Get("http://" + suite.Address(t, s, leads) + ":5050/weights")
		suite.Want(t, string(weights), `"weight":2.5`)
		nodes, _, err := l.connect().Children("/counted")
		if err != nil || len(nodes) < written || slices.Max(nodes) != fmt.Sprintf("%010d", len(nodes)-1) {
			t.Errorf("want at least %d nodes without gaps, got %d: %v", written, len(nodes), err)
		}
	}

	for _, h := range l.masters {
		if err := lab.Cut(t.Context(), s, h); err != nil {
			t.Fatal(err)
		}
	}
	suite.Want(t, suite.Must(t, d, 1, "backup", "-recipient="+key.Recipient().String(), "-out=second.backup").Stderr,
		"No member of zookeeper.main")
	if left, _ := filepath.Glob(filepath.Join(d.Path, "second.*")); left != nil {
		t.Errorf("a failed backup left %v", left)
	}
	l.declare("n1", "n2", "n3")

	// A run is killed when some members have the data. Only another restore may start them.
	text, code := suite.Follow(t, d, func(e suite.Event, p *os.Process) {
		if e.Type == "apply_complete" && strings.HasSuffix(e.Hook.Resource.Addr, ".restore.data") {
			p.Kill()
		}
	}, append(restore, "-json")...)
	if code >= 0 {
		t.Fatalf("the restore ended with %d before it was killed:\n%s", code, text)
	}
	suite.Want(t, suite.Must(t, d, 7, "plan", "-forget=m1,m2,m3").Stderr, `A restore of mesos\.prod\.masters didn't\s+finish`)
	r := suite.Must(t, d, 0, restore...)
	suite.Want(t, r.Stderr, `The backup is \d+ \w+ old`, "Former members must stay off")
	restored()
	suite.Must(t, d, 0, "apply", "-auto-approve", "-forget=m1,m2,m3")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	if now := l.processes(); now != processes {
		t.Errorf("these tasks ran:\n%sand these run now:\n%s", processes, now)
	}

	// The running cluster goes back too. A client that has seen later transactions can still connect.
	suite.Write(t, d, "later.cf.hcl", mesostest.LaterAppHCL)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	client := l.connect()
	if _, err := client.Create("/later", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	daemons = mesostest.PIDs(t, s, l.masters...)
	suite.Want(t, suite.Must(t, d, 1, "restore", "-identity=key", "first.backup").Stdout,
		`present\s+data\s+stays\s+in\s+/var/lib/zookeeper/version-2\.before-restore-`)
	if now := mesostest.PIDs(t, s, l.masters...); now != daemons {
		t.Errorf("daemons restarted without consent:\n%s\n%s", daemons, now)
	}
	if r := suite.Must(t, d, 0, restore...); regexp.MustCompile(`(connected|registered) again`).MatchString(r.Stdout) {
		t.Errorf("the restore waited for frameworks that it had stopped: %s", r)
	}
	r = suite.Must(t, d, 7, "plan", "-rollback")
	if suite.Want(t, r.Stderr, "restored a backup"); strings.Contains(r.Stderr, "removed this host") {
		t.Errorf("the rollback misreads the restore: %s", r)
	}
	l.await("the client to see the restored data", func() bool {
		there, _, err := client.Exists("/later")
		return err == nil && !there
	})
	l.await("the end of the later task", func() bool { return l.processes() == processes })
	restored()
	suite.On(t, s, "n2", "grep -q /later /srv/zookeeper-log/version-2.before-restore-*/log.*")
	suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, `app\.later`, "1 to add, 0 to change")
}
