//go:build acceptance

package moving

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

const databaseJSON = `{"id": "/shop/db", "instances": 1, "cpus": 0.2, "mem": 256, "role": "apps",
"env": {"PGDATA": "/pgdata", "PGPORT": "31432"}, "taskKillGracePeriodSeconds": 10,
"requirePorts": true, "portDefinitions": [{"port": 31432, "name": "sql"}],
"healthChecks": [{"protocol": "TCP", "portIndex": 0, "intervalSeconds": 5, "timeoutSeconds": 4}],
"container": {"type": "DOCKER", "docker": {"image": %q}, "volumes": [
  {"containerPath": "data", "mode": "RW", "persistent": {"size": 200}},
  {"containerPath": "/pgdata", "mode": "RW", "hostPath": "data"},
  {"containerPath": "/uploads", "mode": "RW", "hostPath": "/srv/uploads"}]}}`

const copiedHCL = `
app "db" {
  platform = marathon.main
  marathon { json = file("db.json") }

  volume "/pgdata" {
    data = "copy"
    node = "w1"
  }
  volume "/uploads" {
    data = "copy"
    node = "w1"
  }
}
`

// unmovedHCL is the block without any line of the move.
const unmovedHCL = `
app "db" {
  platform = marathon.main
  marathon { json = file("db.json") }
}
`

const (
	makeUploads = `mkdir -p /srv/uploads/empty && cd /srv/uploads && head -c 50M /dev/urandom >'a b' && ln 'a b' hard &&
ln -s /etc/passwd soft && mkfifo pipe && chown -h 1234:4321 . hard soft && chmod 2750 . && chmod 4711 hard`
	// A running container can't get another volume, so a twin with the id of its task has it.
	addUnnamedVolume = `db=$(docker ps -q --filter name=mesos- --filter volume=/uploads) &&
docker run -di --name mesos-twin --network none -v /pgdata/more \
  -e "MESOS_TASK_ID=$(docker exec $db sh -c 'echo $MESOS_TASK_ID')" $(docker inspect -f '{{.Image}}' $db) sh &&
docker exec mesos-twin sh -c 'echo 1 >/pgdata/more/table'`
	listUploads = `cd /srv/uploads && find . -printf '%p %y %U:%G %m %n %l %Ts\n' | sort && sha256sum hard`
)

// TestAcceptanceDataToSwarm moves an adopted PostgreSQL while a client writes, and kills the run in each phase.
func TestAcceptanceDataToSwarm(t *testing.T) {
	suite.AskForResources(t)
	l := postDatabase(t, newDataLab(t, "swarm"))

	t.Log("the plan refuses what would lose data")
	l.declare(l.platform)
	l.wantPlan(7, "no app to copy from")
	l.declare("marathon.main")
	l.apply()
	l.declare(l.platform)
	l.on("w1", "mkdir -p /srv/uploads && touch /srv/uploads/foreign")
	l.wantPlan(7, "/srv/uploads on w1 holds other data")
	l.on("w1", "rm /srv/uploads/foreign && mount -t tmpfs -o size=10m small /srv")
	l.wantPlan(7, `needs 5\d MB.* 10 MB`)
	l.on("w1", "umount /srv")
	l.on("a1", addUnnamedVolume)
	l.wantPlan(7, "the unnamed volume at /pgdata/more")
	l.on("a1", "docker rm -fv mesos-twin && echo search marathon.mesos >>/etc/resolv.conf")
	l.wantPlan(0, `copies the volume /uploads: 5\d MB`, `leaves behind \S+shop_db#data#\S+ on a1`, "downtime",
		"a1 searches marathon.mesos")
	l.on("a1", `sed -i '$d' /etc/resolv.conf`)

	t.Log("the move is killed, and given up")
	l.killAt(`^copy /uploads while .*%`)
	l.client.await(t, l.from)
	l.killAt(`^compare /uploads`)
	l.declare("marathon.main")
	l.apply()
	l.client.await(t, l.from)
	l.on("a1", "rmdir /srv/uploads/empty")

	l.move(t, "^stop /shop/db", "^copy the rest of /pgdata", "^put /pgdata")
}

func TestAcceptanceDataToKubernetes(t *testing.T) {
	suite.AskForResources(t)
	l := postDatabase(t, newDataLab(t, "kubernetes"))
	l.declare("marathon.main")
	l.apply()
	l.move(t, "^copy the rest of /pgdata")
	suite.Want(t, l.Kubectl("m1", "get pvc -A"), `pgdata\S+ +Bound`)
}

// database is a PostgreSQL that clusterform didn't make, with a client.
type database struct {
	dataLab
	from, to string // addresses
	client   *orders
}

func postDatabase(t *testing.T, l dataLab) database {
	from, to := suite.Address(t, l.S, "a1"), suite.Address(t, l.S, "w1")
	definition := fmt.Sprintf(databaseJSON, fixture.PostgresImage(t, l.Registry))
	l.on("a1", makeUploads)
	l.marathon("POST", "/v2/apps", definition)
	awaitDatabase(t, from, func() bool {
		_, err := sql(from, "create table orders (n int primary key)")
		return err == nil
	})
	client := placeOrders(t, from, to)
	suite.Write(t, l.Dir, "db.json", definition)
	return database{l, from, to, client}
}

func (l database) declare(platform string) {
	suite.Write(l.T, l.Dir, "db.cf.hcl", strings.Replace(copiedHCL, "marathon.main", platform, 1))
}

// move kills the run at some operations, and when the new app starts. The last run comes after that has written.
func (l database) move(t *testing.T, kills ...string) {
	t.Log("the move is killed, and goes on")
	l.declare(l.platform)
	for _, point := range kills {
		l.killAt(point)
	}
	l.killWhen(func(e suite.Event) bool {
		return strings.Contains(e.Message+e.Hook.Line, "0 of 1 ")
	})
	l.client.await(t, l.to)
	suite.Write(t, l.Dir, "db.cf.hcl", unmovedHCL)
	suite.Want(t, suite.OneLine(l.Run(7, "plan", "-target=app.db")), "It replaces "+l.platform)
	l.declare(l.platform)
	l.apply()
	l.client.await(t, l.to)
	l.Run(0, "plan", "-detailed-exitcode")
	if before, after := l.on("a1", listUploads), l.on("w1", listUploads); before != after {
		t.Errorf("the files differ:\n%s", suite.Difference(before, after))
	}
	suite.Want(t, l.marathon("GET", "/v2/apps/shop/db", ""), `"instances": ?0`)
	l.on("a1", "test -s /var/lib/mesos/volumes/roles/apps/*/global/pg_control")
	l.Run(0, "app", "exec", "db", "--", "sh", "-c", `test "$MESOS_SANDBOX/data/PG_VERSION" -ef /pgdata/PG_VERSION`)

	t.Log("the block loses the traces of the move")
	l.Run(0, "app", "rewrite")
	suite.Rewrite(t, l.Dir, "db.cf.hcl", `data = "copy"`, "")
	l.Run(0, "plan", "-detailed-exitcode")
	l.client.wantAllIn(t, l.to)
}

// churnHCL has an app that keeps rewriting every 100th page of two files of 1 GB.
const churnHCL = `
app "churn" {
  platform  = marathon.main
  image     = "${local.registry}/library/debian:12-slim"
  instances = 1
  cpus      = 0.2
  memory    = "256MB"
  command   = <<-SH
    exec perl -e '$SIG{TERM} = sub { $last = 1 };
      until ($done) {
        $done = $last;
        for $name (1, 2) {
          open F, "+<", "/data/$name" or die;
          for (0 .. 1310) { seek F, $_ * 819200, 0; print F pack("d", rand) x 1024 }
          close F;
        }
        sleep 5 unless $last;
      }'
  SH

  volume "/data" {
    host = "/srv/churn"
    data = "copy"
    node = "w1"
  }
  marathon { json = jsonencode({ taskKillGracePeriodSeconds = 10 }) }
}
`

// TestAcceptanceDataGap measures the time between the end of the old task and the request for the new one.
func TestAcceptanceDataGap(t *testing.T) {
	suite.AskForResources(t)
	l := newDataLab(t, "swarm")
	l.on("a1", "mkdir /srv/churn && for f in 1 2; do head -c 1G /dev/urandom >/srv/churn/$f; done && sync /srv/churn/*")
	suite.Write(t, l.Dir, "app.cf.hcl", churnHCL)
	l.apply()
	suite.Rewrite(t, l.Dir, "app.cf.hcl", "marathon.main", l.platform, "instances = 1", "instances = 0")
	start, began := time.Now(), map[string]time.Duration{}
	text, code := suite.FollowApply(t, l.Dir, func(e suite.Event, _ *os.Process) {
		if op := e.Hook.Operation; op != "" && began[op] == 0 {
			began[op] = time.Since(start)
			t.Logf("%5.1f s  %s", began[op].Seconds(), op)
		}
	})
	stopped, deployed := began["wait until nothing writes to /data"], began["deploy churn"]
	if code != 0 || stopped == 0 || deployed == 0 {
		t.Fatal(text)
	}
	const digests = "cksum /srv/churn/*"
	if before, after := l.on("a1", digests), l.on("w1", digests); before != after {
		t.Errorf("the files differ:\n%s", suite.Difference(before, after))
	}
	gap := deployed - stopped
	t.Logf("the gap is the app's stop and start plus %.1f s", gap.Seconds())
}
