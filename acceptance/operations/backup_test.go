//go:build acceptance

package acceptance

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
	"github.com/clusterform/clusterform/steps/lab"
)

// With this snapCount, the servers write snapshots and begin new logs while they are copied.
const backupHCL = `
clusterform {
  name = "backup"
}
` + packagesHCL + `
zookeeper "main" {
  hosts        = local.masters
  heap         = "128MB"
  data_log_dir = "/srv/zookeeper-log"
  config       = { snapCount = "200", preAllocSize = "1024" }
}

mesos "prod" {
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

const laterAppHCL = `
app "later" {
  platform = marathon.main
  command  = "sleep 2000"
  cpus     = 0.1
  memory   = "32MiB"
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
	write(l.t, l.d, "hosts.cf.hcl", harness.HostsHCL(&some, lab.UserOps, true)+
		"locals {\n  masters = [host."+strings.Join(masters, ", host.")+"]\n}\n")
}

func (l *backupLab) connect() *zk.Conn {
	var servers []string
	for _, h := range l.masters {
		servers = append(servers, address(l.t, l.s, h))
	}
	conn, _, err := zk.Connect(servers, 10*time.Second, zk.WithLogger(quiet{}))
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
	return on(l.t, l.s, "a1", list) + on(l.t, l.s, "a2", list)
}

// tasks returns the running tasks of the app web, as Marathon knows them.
func (l *backupLab) tasks() (ids []string) {
	var answer struct{ Tasks []struct{ ID, State string } }
	_ = fetch("http://"+address(l.t, l.s, l.masters[0])+":8080/v2/apps/web/tasks", &answer) // none without a leader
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
	want(l.t, must(l.t, l.d, 0, args...).Stdout, `zookeeper\.main +from m\d`,
		`mesos\.prod\.masters +from m\d`, "ledgers: 5")
	return before
}

// TestAcceptanceBackup loses all three masters with their disks and restores onto new hosts. Then it
// restores over the running cluster.
func TestAcceptanceBackup(t *testing.T) {
	inTurn(t)
	mesos, marathon := packages(t)
	s := newLab(t, "accbackup", javaBase, "m1", "m2", "m3", "n1", "n2", "n3", "a1", "a2")
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	d := at(t, map[string]string{"key": key.String(),
		"main.cf.hcl": fmt.Sprintf(backupHCL, mesos.File, marathon, mesos.Version)})
	l := &backupLab{t: t, s: s, d: d}
	l.declare("m1", "m2", "m3")
	must(t, d, 0, "apply", "-auto-approve")
	operate(t, s, "PUT", "/weights", `[{"role":"db","weight":2.5}]`)
	agents := wantAgents(t, s, leader(t, s, l.masters...), "a1", "a2")
	processes, daemons := l.processes(), pids(t, s, l.masters...)
	tasks := l.tasks()
	if len(tasks) != 3 || strings.Count(processes, "\n") != 3 {
		t.Fatalf("three tasks must run: %v\n%s", tasks, processes)
	}

	// A backup stops nothing, and leaves nothing on the hosts. Login shells may print something.
	for _, h := range l.masters {
		on(t, s, h, "sed -i '1i printf welcome' ~"+lab.UserOps+"/.bashrc && "+
			"touch /var/lib/clusterform/backup/copy-zookeeper.tar.gz") // of a killed run
	}
	written := l.backUp("backup", "-recipient="+key.Recipient().String(), "-out=first.backup")
	if now := pids(t, s, l.masters...); now != daemons {
		t.Errorf("daemons restarted during the backup:\n%s\n%s", daemons, now)
	}
	for _, h := range l.masters {
		if left := on(t, s, h, "ls /var/lib/clusterform/backup"); strings.Contains(left, "copy-") {
			t.Errorf("the backup left files on %s:\n%s", h, left)
		}
	}
	want(t, must(t, d, 0, "backup", "verify", "-identity=key", "-json", "first.backup").Stdout, `"ledgers":5`)
	restore := []string{"restore", "-identity=key", "-auto-approve", "first.backup"}
	restored := func() {
		t.Helper()
		leads := leader(t, s, l.masters...)
		l.await("the tasks of the backup in Marathon and Mesos", func() bool {
			m, _ := metrics(address(t, s, leads))
			return slices.Equal(l.tasks(), tasks) && m["master/tasks_running"] == 3
		})
		for h, a := range wantAgents(t, s, leads, "a1", "a2") {
			if a.ID != agents[h].ID {
				t.Errorf("the agent %s was %s and is %s", h, agents[h].ID, a.ID)
			}
		}
		_, weights, _ := get("http://" + address(t, s, leads) + ":5050/weights")
		want(t, string(weights), `"weight":2.5`)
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
	want(t, must(t, d, 1, "backup", "-recipient="+key.Recipient().String(), "-out=second.backup").Stderr,
		"No member of zookeeper.main")
	if left, _ := filepath.Glob(filepath.Join(d.Path, "second.*")); left != nil {
		t.Errorf("a failed backup left %v", left)
	}
	l.declare("n1", "n2", "n3")

	// A run is killed when some members have the data. Only another restore may start them.
	text, code := followed(t, d, func(e line, p *os.Process) {
		if e.Type == "apply_complete" && strings.HasSuffix(e.Hook.Resource.Addr, ".restore.data") {
			p.Kill()
		}
	}, append(restore, "-json")...)
	if code >= 0 {
		t.Fatalf("the restore ended with %d before it was killed:\n%s", code, text)
	}
	want(t, must(t, d, 7, "plan", "-forget=m1,m2,m3").Stderr, `A restore of mesos\.prod\.masters didn't\s+finish`)
	r := must(t, d, 0, restore...)
	want(t, r.Stderr, `The backup is \d+ \w+ old`, "Former members must stay off")
	restored()
	must(t, d, 0, "apply", "-auto-approve", "-forget=m1,m2,m3")
	must(t, d, 0, "plan", "-detailed-exitcode")
	if now := l.processes(); now != processes {
		t.Errorf("these tasks ran:\n%sand these run now:\n%s", processes, now)
	}

	// The running cluster goes back too. A client that has seen later transactions can still connect.
	write(t, d, "later.cf.hcl", laterAppHCL)
	must(t, d, 0, "apply", "-auto-approve")
	client := l.connect()
	if _, err := client.Create("/later", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	daemons = pids(t, s, l.masters...)
	want(t, must(t, d, 1, "restore", "-identity=key", "first.backup").Stdout,
		`present\s+data\s+stays\s+in\s+/var/lib/zookeeper/version-2\.before-restore-`)
	if now := pids(t, s, l.masters...); now != daemons {
		t.Errorf("daemons restarted without consent:\n%s\n%s", daemons, now)
	}
	if r := must(t, d, 0, restore...); regexp.MustCompile(`(connected|registered) again`).MatchString(r.Stdout) {
		t.Errorf("the restore waited for frameworks that it had stopped: %s", r)
	}
	r = must(t, d, 7, "plan", "-rollback")
	if want(t, r.Stderr, "restored a backup"); strings.Contains(r.Stderr, "removed this host") {
		t.Errorf("the rollback misreads the restore: %s", r)
	}
	l.await("the client to see the restored data", func() bool {
		there, _, err := client.Exists("/later")
		return err == nil && !there
	})
	l.await("the end of the later task", func() bool { return l.processes() == processes })
	restored()
	on(t, s, "n2", "grep -q /later /srv/zookeeper-log/version-2.before-restore-*/log.*")
	want(t, must(t, d, 2, "plan", "-detailed-exitcode").Stdout, `app\.later`, "1 to add, 0 to change")
}

// TestAcceptanceSwarmBackup loses all managers, and restores onto a new one. The worker keeps its task.
func TestAcceptanceSwarmBackup(t *testing.T) {
	inTurn(t)
	spec := lab.Spec{Name: "accswarmbackup", InstallTools: true,
		Base: lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}}}
	for i := range 5 {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprint("s", i+1), Containers: true})
	}
	l := &swarmLab{t: t, s: newLabAs(t, spec), dir: at(t, nil), password: "sesame-one", unlocked: true}
	l.dir.Env = []string{"CLUSTERFORM_BACKUP_PASSPHRASE=sesame-backup"}
	on(t, l.s, "s2", importBusybox)
	l.apply("s1 s3 s4", "s2")
	on(t, l.s, "s1", strings.Replace(heartbeat, "--name one", "--name one --constraint node.role==worker", 1))
	l.await("s1", "docker service ls | grep 1/1")
	task := on(t, l.s, "s2", "docker ps -q")
	found := regexp.MustCompile(`swarm\.main +from (s\d)`).FindStringSubmatch(l.run(0, "backup", "-out=swarm.backup"))
	if found == nil {
		t.Fatal("the backup lacks the swarm")
	}
	source := found[1]
	want(t, l.run(7, "restore", "-auto-approve", "swarm.backup"), `single\s+member\s+with\s+the\s+address\s+`+
		address(t, l.s, source))

	others := slices.DeleteFunc([]string{"s1", "s3", "s4"}, func(h string) bool { return h == source })
	l.kill(others...)
	on(t, l.s, source, `systemctl stop docker.socket docker && rm -rf /var/lib/docker/swarm /var/lib/clusterform &&
systemctl start docker`)
	l.declare(source, "s2")
	l.run(0, "restore", "-auto-approve", "swarm.backup")
	l.await(source, "docker node ls | grep 's2 *Ready' && docker service ls | grep 1/1")
	l.apply(source+" s5", "s2", "-forget="+strings.Join(others, ","))
	l.run(0, "plan", "-detailed-exitcode")
	if now := on(t, l.s, "s2", "docker ps -q"); now != task {
		t.Errorf("the container %s ran, and now %s runs", task, now)
	}

	// New tasks get the secret from the restored log.
	on(t, l.s, source, "docker service scale -d one=2")
	l.await("s2", `[ "$(for c in $(docker ps -q); do docker exec $c busybox cat /run/secrets/db-1; done)" = `+
		"sesame-onesesame-one ]")

	// The running swarm goes back. The restore ends when the task of the backup is replaced.
	l.apply(source, "s2 s5")
	on(t, l.s, "s5", importBusybox)
	on(t, l.s, source, "docker service rm one && "+strings.Replace(heartbeat, "--name one", "--name two", 1))
	l.await("s2", `[ -z "$(docker ps -qf name=one)" ]`)
	want(t, l.run(0, "restore", "-auto-approve", "swarm.backup"), "starts one", "stops two")
	on(t, l.s, "s2", `[ -n "$(docker ps -qf name=one)" ]`)
}
